"""Measure the round trip between each two hosts, from node to node as messages travel."""

from collections import Counter, defaultdict
from collections.abc import Sequence
from statistics import median

from algorithms.model import Model, Node, Port, Position
from bench.engines.processes.ipc.log_records import RECEIVE, SEND, read_records
from bench.engines.processes.measure_hop_bound import Ping, Pong, make_fault_free_scenario, observe
from bench.engines.processes.testbed import Testbed

ECHO = "bench.engines.hosts.round_trips:Echo"
PINGS = 7  # from each host to each other


class Echo(Node):
    """Every node pings each other one again and again, with one ping in flight on each link."""

    model = Model(topology="complete", timing="asynchronous", channels="reliable", failures="none")
    messages = (Ping, Pong)

    def init(self) -> None:
        self.answers = Counter[Port]()

    def on_start(self) -> None:
        self.broadcast(Ping())

    def on_ping(self, port: Port, msg: Ping) -> None:
        self.send(port, Pong(self.id))

    def on_pong(self, port: Port, msg: Pong) -> None:
        self.answers[port] += 1
        if self.answers[port] < PINGS:
            self.send(port, Ping())


def measure_round_trips(pool: Testbed, names: Sequence[str]) -> dict[str, dict[str, float]]:
    """Return the median round trip (s) from each host to each other, on the sender's clock."""
    observation = observe(pool, make_fault_free_scenario(ECHO, len(names)))
    ping, pong = range(len(Echo.messages))
    round_trips = {}
    for name, state in zip(names, observation.nodes, strict=True):
        sent: dict[Position, int] = {}
        times = defaultdict[Position, list[int]](list)
        for record in read_records(state.log):
            if (record.what, record.kind) == (SEND, ping):
                sent[record.peer] = record.time + record.work
            elif (record.what, record.kind) == (RECEIVE, pong):
                times[record.peer].append(record.time - sent[record.peer])
        round_trips[name] = {names[peer]: median(times[peer]) / 1e9 for peer in sorted(times)}
    return round_trips
