"""Give the nodes of a trial their clocks, and release the nodes when the trial is over."""

from collections.abc import Mapping

from algorithms.local_clock import LocalClock
from algorithms.model import Node, Position
from bench.trial.faults.drift import DriftingClock
from bench.trial.scenario import Scenario


class NodeRuntime:
    """What an engine keeps for all instances of the nodes of one trial.

    Parameters:
        starts: for each node with a clock of its own, the engine's time (ns) at which that starts.

    Attributes:
        clock: that of all other nodes, which starts at 0.
        drifting: those of `own_clocks` that drift, by position.
        release_hook: ends the asyncio program of an instance; None for other algorithms. It is
            called once the trial is over, and in a simulation also for instances that crashed.
    """

    def __init__(self, scenario: Scenario, starts: Mapping[Position, int]) -> None:
        delta_ns = int(scenario.delta * 1e9)
        self.clock = LocalClock(delta_ns)
        self.own_clocks: dict[Position, LocalClock] = {}
        self.drifting: dict[Position, DriftingClock] = {}
        for position, start in starts.items():
            if drift := scenario.plan.drift:
                clock = DriftingClock(drift, scenario.ids[position], delta_ns, start)
                self.own_clocks[position] = self.drifting[position] = clock
            else:
                self.own_clocks[position] = LocalClock(delta_ns, start)
        self.release_hook = getattr(scenario.node_class, "_release_program", None)
        self.unreleased: list[Node] = []

    def clock_of(self, position: Position) -> LocalClock:
        return self.own_clocks.get(position, self.clock)

    def restart(self, position: Position, now: int) -> None:
        """Prepare a node's clock for its restart at `now` (ns)."""
        self.clock_of(position).time = now
        if position in self.drifting:
            self.drifting[position].restart()

    def keep(self, node: Node) -> Node:
        """Hold a node until `release`, even if it crashes: collecting it could run its code."""
        self.unreleased.append(node)
        return node

    def release(self) -> None:
        """Release each node that has not been released yet."""
        while self.release_hook and self.unreleased:
            self.release_hook(self.unreleased.pop())
