"""Write down what happened in a trial, so that its columns can be worked out on paper. Times are in ms."""

from collections.abc import Iterable

from bench.engines.processes.collect.build_execution import replay_injection
from bench.trial.execution_record import Execution, FiredFault, Monitor
from bench.trial.faults.catalogue import partition_of
from bench.trial.faults.parser import parse_joined
from bench.trial.measure_row import make_row
from bench.trial.row import Trial
from bench.trial.scenario import Scenario
from tests.helpers.cuts import resolve_cut

MS = 1_000_000


def make_scenario(algorithm: str = "raft", n: int = 3, fault: str = "none", **more) -> Scenario:
    """The node at position p has id p + 1, and δ is 1 ms."""
    usual = {"ids": tuple(range(1, n + 1)), "seed": 1, "delta": 0.001, "horizon": 20}
    return Scenario(algorithm=algorithm, faults=parse_joined(fault), **usual | more)


class History:
    """The events of a trial, in the order of their times. Nodes are named by position."""

    def __init__(self, *args, **more) -> None:
        self.scenario = make_scenario(*args, **more)
        self.monitor = Monitor(self.scenario.ids, self.scenario.node_class.model)
        self.fired: list[FiredFault] = []
        self.term = 0

    def elect(self, time: int, leader: int, voters: Iterable[int]) -> None:
        """The voters follow a leader in a new term. It leads if it is one of them."""
        self.term += 1
        self.follow(time, leader, voters)

    def follow(self, time: int, leader: int | None, nodes: Iterable[int]) -> None:
        """The nodes follow a leader in the latest term. None is no leader, or an unnamed one in an implicit election."""
        name = 0 if leader is None else self.scenario.ids[leader]
        for node in nodes:
            self.monitor.elect(time * MS, node, name, self.term, ())

    def inject(self, time: int, what: str, position: int, name: str = "", **more) -> None:
        if what == "cut":
            more.setdefault(
                "links", resolve_cut(partition_of(name or self.scenario.fault), self.scenario.live, position)
            )
        self.fired.append(FiredFault(name or self.scenario.fault, what, position, time * MS, **more))
        replay_injection(self.monitor, self.fired[-1])
        if what == "resume":
            self.monitor.resume(time * MS, position)

    def execution(self, end: int = 100, **more) -> Execution:
        live = tuple(position for position in self.scenario.live if position not in self.monitor.down)
        return Execution(monitor=self.monitor, fired=self.fired, end=end * MS, live=live, **more)

    def row(self, end: int = 100, **more) -> Trial:
        row, _ = make_row(self.execution(end, **more), self.scenario, "written", 7, 2, "paper")
        return row
