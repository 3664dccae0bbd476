// hashicorp_control.go: a check of the adapter. The library runs on its own in-memory transport, without the suite.
// It prints the failover time after the leader is cut off and shut down, in timeouts.

//go:debug default=go1.25
//go:debug randseednop=0
package main

import (
	"fmt"
	"io"
	"math/rand"
	"sort"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

func failover(n int) (float64, int) {
	var all raft.Configuration
	var links []*raft.InmemTransport
	var nodes []*raft.Raft
	for i := 0; i < n; i++ {
		address, link := raft.NewInmemTransport(raft.ServerAddress(strconv.Itoa(i)))
		links, all.Servers = append(links, link), append(all.Servers, raft.Server{ID: raft.ServerID(address), Address: address})
	}
	for _, link := range links {
		for _, other := range links {
			link.Connect(other.LocalAddr(), other)
		}
		config, store, snapshots := raft.DefaultConfig(), raft.NewInmemStore(), raft.NewInmemSnapshotStore()
		config.LocalID, config.LogOutput, config.LogLevel = raft.ServerID(link.LocalAddr()), io.Discard, "ERROR"
		raft.BootstrapCluster(config, store, store, snapshots, link, all)
		node, _ := raft.NewRaft(config, &raft.MockFSM{}, store, store, snapshots, link)
		nodes = append(nodes, node)
	}
	leader := func() (int, int) {
		for ; ; time.Sleep(10 * time.Millisecond) {
			for i, node := range nodes {
				if node.State() == raft.Leader {
					term, _ := strconv.Atoi(node.Stats()["term"])
					return i, term
				}
			}
		}
	}
	old, before := leader()
	time.Sleep(time.Second + time.Duration(rand.Int63n(int64(time.Second))))
	for _, link := range links {
		link.Disconnect(links[old].LocalAddr())
	}
	nodes[old].Shutdown()
	start := time.Now()
	_, after := leader()
	took := time.Since(start).Seconds()
	for _, node := range nodes {
		node.Shutdown()
	}
	time.Sleep(time.Minute)
	return took, after - before
}

const trials = 1000
const low = 468 // the index of the lower end of the median's 95% interval

func measure(t *testing.T) {
	rand.Seed(1) // the library draws from this generator, in an order that its goroutines decide
	for _, n := range []int{3, 5} {
		times, terms := make([]float64, trials), 0
		for i := range times {
			synctest.Test(t, func(*testing.T) { took, used := failover(n); times[i], terms = took, terms+used })
		}
		sort.Float64s(times)
		fmt.Printf("%d servers: median %.2f T (%.2f to %.2f), %.2f terms\n", n, times[trials/2], times[low], times[trials-1-low], float64(terms)/trials)
	}
}

func main() {
	testing.Main(func(string, string) (bool, error) { return true, nil }, []testing.InternalTest{{Name: "control", F: measure}}, nil, nil)
}
