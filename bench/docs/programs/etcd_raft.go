// etcd_raft.go: elect with the Raft library of etcd, unmodified. As in etcd, a timeout has ten heartbeats.
//
// Build it beside go.mod with `go mod tidy && go build -o etcd etcd_raft.go`, and run
//
//	election-bench run --profile pipes -a ./etcd,raft -n 3,5,9 -f none,leader-crash -e simulate
//
// Debian has all that it imports in golang-etcd-server-dev, golang-github-gogo-protobuf-dev and
// golang-github-golang-protobuf-1-3-dev. `apt-get download` and `dpkg -x` unpack these three alone; with their dependencies
// they take 900 MB. Then build with `GO111MODULE=off GOPATH=.../usr/share/gocode`.
//
// The program keeps the states of its nodes itself, because the library does not show them.
//
// The library sends more messages than the textbook. Its leader announces itself twice: it appends an empty entry to its log,
// and once a majority has stored that, it tells everyone that the entry is committed (the case `MsgAppResp` of `stepLeader` in
// raft/raft.go). Servers that answered earlier get one more message, so there are 2(n-1) + ⌊n/2⌋ - 1 instead of n-1. And it
// draws a timeout as a whole number of ticks (`resetRandomizedElectionTimeout`): the fewer ticks there are, the more often two
// servers become candidates in the same one, and each rival costs up to 2(n-1) messages.
package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"hash/fnv"
	"io/ioutil"
	"log"
	"math/rand"
	"os"
	"strings"
	"sync"
	"unsafe"

	"go.etcd.io/etcd/raft"
	pb "go.etcd.io/etcd/raft/raftpb"
)

const fields = `["term","log_term","index","commit","reject","hint","entries"]`
const declaration = `{"protocol":1,"random":true,"label":"etcd/raft",
"model":{"topology":"complete","timing":"partially synchronous","channels":"lossy","failures":"minority",
 "knows":["n","neighbours"],"safety":"ever","pulse":{"period":{"timeout":0.1},"shortest":{"timeout":1},"timeout":{"timeout":2}}},
"messages":{"Vote":FIELDS,"VoteResp":FIELDS,"PreVote":FIELDS,"PreVoteResp":FIELDS,
 "App":FIELDS,"AppResp":FIELDS,"Heartbeat":FIELDS,"HeartbeatResp":FIELDS},
"announcements":["App"],"periodic":["AppResp","Heartbeat","HeartbeatResp"],
"parameters":{"timeout":{"default":20,"least":10,"meaning":"the shortest election timeout, in delta"},
 "ticks":{"default":10,"least":10,"meaning":"how many ticks of the clock a timeout has"},
 "pre_vote":{"default":false,"meaning":"whether a candidate asks first whether it could win"},
 "check_quorum":{"default":false,"meaning":"whether a leader resigns without a majority"}}}`

// The library seeds its random numbers from the clock. These take their place, so that the same seed gives the same election.
//
//go:linkname globalRand go.etcd.io/etcd/raft.globalRand
var globalRand unsafe.Pointer

type lockedRand struct {
	sync.Mutex
	rand *rand.Rand
}

type event struct {
	Node       int
	Event      string
	ID         uint64
	Ports      []uint64
	Seed       string
	Parameters struct {
		Timeout, Ticks float64
		PreVote        bool `json:"pre_vote"`
		CheckQuorum    bool `json:"check_quorum"`
	}
	Port    uint64
	Message []interface{}
	Record  []uint64
}

type node struct {
	*raft.RawNode
	born       event
	storage    *raft.MemoryStorage
	rand       *rand.Rand
	ticks      bool
	term, lead uint64
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

// start makes a node that has what it saved: term, vote, commit index, and the terms of the entries in its log.
func (n *node) start(saved []uint64) {
	n.storage = raft.NewMemoryStorage()
	voters := pb.ConfState{Voters: append([]uint64{n.born.ID}, n.born.Ports...)}
	check(n.storage.ApplySnapshot(pb.Snapshot{Metadata: pb.SnapshotMetadata{Index: 1, ConfState: voters}}))
	if saved != nil {
		check(n.storage.SetHardState(pb.HardState{Term: saved[0], Vote: saved[1], Commit: saved[2]}))
		check(n.storage.Append(entries(1, saved[3:])))
	}
	own, quiet := n.born.Parameters, log.New(ioutil.Discard, "", 0)
	var err error
	n.RawNode, err = raft.NewRawNode(&raft.Config{
		ID: n.born.ID, ElectionTick: int(own.Ticks), HeartbeatTick: int(own.Ticks / 10), Storage: n.storage,
		PreVote: own.PreVote, CheckQuorum: own.CheckQuorum,
		MaxSizePerMsg: 1 << 20, MaxInflightMsgs: 256, Logger: &raft.DefaultLogger{Logger: quiet},
	})
	check(err)
}

func entries(after uint64, terms []uint64) (made []pb.Entry) {
	for i, term := range terms {
		made = append(made, pb.Entry{Term: term, Index: after + 1 + uint64(i)})
	}
	return
}

func terms(entries []pb.Entry) []uint64 {
	made := []uint64{}
	for _, entry := range entries {
		made = append(made, entry.Term)
	}
	return made
}

func (n *node) message(from uint64, fields []interface{}) pb.Message {
	var number [6]uint64
	for i := range number {
		number[i] = uint64(fields[i+1].(float64))
	}
	sent := []uint64{}
	for _, term := range fields[7].([]interface{}) {
		sent = append(sent, uint64(term.(float64)))
	}
	return pb.Message{
		Type: pb.MessageType(pb.MessageType_value["Msg"+fields[0].(string)]), From: from, To: n.born.ID,
		Term: number[0], LogTerm: number[1], Index: number[2], Commit: number[3],
		Reject: number[4] > 0, RejectHint: number[5], Entries: entries(number[2], sent),
	}
}

func (n *node) handle(it event) (effects [][]interface{}) {
	tell := func(effect ...interface{}) { effects = append(effects, effect) }
	(*lockedRand)(globalRand).rand = n.rand
	switch it.Event {
	case "init":
		n.start(nil)
	case "recover":
		n.start(it.Record)
	case "message":
		n.Step(n.message(it.Port, it.Message)) // an error says that it is ignored
	case "timeout":
		n.Tick()
	}
	if it.Event == "timeout" || (it.Event != "init" && !n.ticks) {
		n.ticks = true
		tell("set_timer", "tick", n.born.Parameters.Timeout/n.born.Parameters.Ticks)
	}
	status := n.BasicStatus()
	if status.Term != n.term {
		tell("epoch", status.Term)
	}
	if status.Lead != n.lead || (status.Term != n.term && status.Lead != 0) {
		if status.Lead != 0 {
			tell("elect", status.Lead, status.Term)
		} else {
			tell("doubt")
		}
	}
	n.term, n.lead = status.Term, status.Lead
	for n.HasReady() {
		ready := n.Ready()
		check(n.storage.Append(ready.Entries))
		if !raft.IsEmptyHardState(ready.HardState) {
			check(n.storage.SetHardState(ready.HardState))
		}
		if ready.MustSync {
			hard, _, _ := n.storage.InitialState()
			last, _ := n.storage.LastIndex()
			log, _ := n.storage.Entries(2, last+1, 1<<20)
			tell("save", append([]uint64{hard.Term, hard.Vote, hard.Commit}, terms(log)...))
		}
		for _, m := range ready.Messages {
			reject := 0
			if m.Reject {
				reject = 1
			}
			kind := m.Type.String()[len("Msg"):]
			tell("send", m.To, []interface{}{kind, m.Term, m.LogTerm, m.Index, m.Commit, reject, m.RejectHint, terms(m.Entries)})
		}
		n.Advance(ready)
	}
	return
}

func main() {
	nodes, input, output := map[int]*node{}, bufio.NewReader(os.Stdin), json.NewEncoder(os.Stdout)
	fmt.Println(strings.NewReplacer("FIELDS", fields, "\n", "").Replace(declaration))
	for {
		line, err := input.ReadBytes('\n')
		if err != nil {
			return
		}
		var it event
		check(json.Unmarshal(line, &it))
		if it.Event == "init" {
			seed := fnv.New64()
			seed.Write([]byte(it.Seed))
			nodes[it.Node] = &node{born: it, rand: rand.New(rand.NewSource(int64(seed.Sum64())))}
		}
		check(output.Encode(map[string]interface{}{"effects": nodes[it.Node].handle(it)}))
	}
}
