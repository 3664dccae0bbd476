"""Apply the fault `drift` to the clock and the timers of one node, alike for every engine."""

from typing import NamedTuple

from algorithms.local_clock import LocalClock
from algorithms.model import CancelTimer, Elect, Id, Node, SetTimer


class RunningTimer(NamedTuple):
    """A timer that has not expired."""

    begin: int  # ns
    delay: float  # from then, in delta on the node's clock
    due: int  # ns


class DriftingClock(LocalClock):
    """The clock of one node: slow by the fraction `drift` while it leads, and else as much fast.

    A lease is counted from before its request. So for the worst case, the timers that are running
    when a node takes office have been slow since they were set. Each timer stays within the drift,
    and none overtakes a shorter one that was set before it.
    """

    def __init__(self, drift: float, own_id: Id, delta_ns: int, start: int = 0) -> None:
        super().__init__(delta_ns, start)
        self.drift = drift
        self.own_id = own_id
        self.slow_ns = 0  # for how long it was slow, until the event at `retimed`
        self.retimed = start
        self.restart()

    def restart(self) -> None:
        """Forget the node's role and timers, as in a crash. The clock has run on meanwhile."""
        self.epoch = 0
        self.leads = False
        self.timers: dict[str, RunningTimer] = {}

    def count_slow(self) -> int:
        """Return for how many ns the clock has been slow, until the current event."""
        if self.leads:
            return self.slow_ns + self.time - self.retimed
        return self.slow_ns

    def count_elapsed(self) -> float:
        slow = self.count_slow()
        fast = self.time - self.start - slow
        return slow * (1 - self.drift) + fast * (1 + self.drift)

    @property
    def rate(self) -> float:
        return 1 - self.drift if self.leads else 1 + self.drift

    def retime(self, node: Node, now: int) -> None:
        """Rewrite the timers in the effects of a node's event at `now` (ns) to real time."""
        self.slow_ns = self.count_slow()
        self.retimed = self.time
        self.timers = {name: timer for name, timer in self.timers.items() if timer.due > now}
        moved = self.follow_role(node, now)
        for index, effect in enumerate(node.effects):
            if isinstance(effect, SetTimer):
                node.effects[index] = self.set_timer(effect.name, now, effect.delay, now)
            elif isinstance(effect, CancelTimer):
                self.timers.pop(effect.name, None)
        # In front, so that the node's own effects replace or cancel them
        node.effects[:0] = moved

    def follow_role(self, node: Node, now: int) -> list[SetTimer]:
        """Note whether a node leads after its event, and return the timers that this moves."""
        leads = self.leads and node.epoch == self.epoch
        self.epoch = node.epoch
        for effect in node.effects:
            if isinstance(effect, Elect):
                leads = effect.leader == self.own_id
        if leads == self.leads:
            return []
        rate_before = self.rate
        self.leads = leads
        moved = []
        for name, timer in sorted(self.timers.items(), key=lambda it: it[1].due):
            if leads:
                moved.append(self.set_timer(name, timer.begin, timer.delay, now))
            else:
                left = (timer.due - now) / self.delta_ns * rate_before
                moved.append(self.set_timer(name, now, left, now))
        return moved

    def set_timer(self, name: str, begin: int, delay: float, now: int) -> SetTimer:
        """Return the effect at `now` (ns) for a timer that has run at this rate since `begin`."""
        wait = delay / self.rate - (now - begin) / self.delta_ns
        self.timers[name] = RunningTimer(begin, delay, now + int(wait * self.delta_ns))
        return SetTimer(name, wait)
