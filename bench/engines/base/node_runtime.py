"""Give the nodes of a trial their clocks, and release the nodes when the trial is over."""

from collections.abc import Callable, Mapping

from algorithms.local_clock import LocalClock
from algorithms.model import Node, Position
from bench.trial.faults.drift import DriftingClock
from bench.trial.loader.import_graph import OURS
from bench.trial.loader.user_modules import package_of
from bench.trial.scenario import Scenario


class NodeRuntime:
    """What an engine keeps for all instances of the nodes of one trial.

    Parameters:
        starts: for each node with a clock of its own, the engine's time (ns) at which that starts.

    Attributes:
        clock: that of all other nodes, which starts at 0.
        drifting: those of `own_clocks` that drift, by position.
        release_hook: the nodes' `_release`, or None if they have nothing to release.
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
        self.release_hook = find_release_hook(scenario.node_class)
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


def find_release_hook(node_class: type[Node]) -> Callable[[Node], None] | None:
    """Return the method that overrides `Node._release`, if there is one.

    The hook is not public, so a user's method of that name is a helper, and no engine calls it.
    """
    if node_class._release is Node._release:  # the usual case, and each trial asks
        return None
    methods = [vars(base).get("_release") for base in node_class.__mro__]
    hook = next(it for it in methods if package_of(getattr(it, "__module__", "")) in OURS)
    return None if hook is Node._release else hook
