"""Keep the injections of a trial that are still to come, in the order of their times."""

from bisect import insort
from collections import deque
from collections.abc import Iterable, Mapping
from operator import itemgetter

from bench.trial.faults.plan import Injection


class InjectionSchedule:
    """The pending injections of a trial. Times are in ns of the engine's clock.

    Most have a time from the start. The others wait in a queue: when all nodes agree on a leader,
    the first of them is scheduled.
    """

    def __init__(self, injections: Iterable[Injection], began: int) -> None:
        planned = list(injections)
        self.waiting = [it for it in planned if it.waits]
        # An end that coincides with a later fault's own time stays there, or they would swap
        own_times = {it.at for it in planned if it.has_own_time and not it.follows}
        pinned = {it.part for it in planned if it.follows and it.at in own_times}
        self.with_followers = {it.part for it in planned if it.follows} - pinned
        self.set_times((began + int(it.at * 1e9), it) for it in planned if not it.waits)

    def set_times(self, timed: Iterable[tuple[int, Injection]]) -> None:
        """Replace the timed injections, and order them by time; ties keep the order of the plan."""
        self.timed = deque(sorted(timed, key=itemgetter(0)))

    def set_time(self, injection: Injection, base: int) -> None:
        """Schedule an injection at its planned offset from `base`."""
        insort(self.timed, (base + int(injection.at * 1e9), injection), key=itemgetter(0))

    @property
    def due(self) -> int | None:
        """Return the time of the next injection, or None if none is scheduled."""
        return self.timed[0][0] if self.timed else None

    @property
    def needs_agreement(self) -> bool:
        """Return whether the first in the queue only waits for agreement on a leader."""
        if not self.waiting:
            return False
        part = self.waiting[0].part
        # Until then, its own fault has to end, and nothing else may take the leader away
        earlier = (it for _, it in self.timed if not it.has_own_time)
        return not any(it.part == part or it.targets_leader for it in earlier)

    def schedule_next(self, now: int) -> None:
        """Schedule the first in the queue, and the rest of its fault, now that all nodes agree."""
        first = self.waiting.pop(0)
        self.set_time(first, now)
        rest = [it for it in self.waiting if it.part == first.part and not it.targets_leader]
        for other in rest:
            self.waiting.remove(other)
            self.set_time(other, now)

    def take_due(self) -> list[Injection]:
        """Remove and return all injections that share the next time."""
        due = self.due
        together = []
        while self.timed and self.due == due:
            _, injection = self.timed.popleft()
            together.append(injection)
        return together

    def postpone(self, late: Mapping[int, int]) -> None:
        """Delay what follows in each part of the plan that was injected `late` by so many ns."""
        if not any(delay for part, delay in late.items() if part in self.with_followers):
            return
        timed = []
        for time, injection in self.timed:
            if injection.follows and injection.part in self.with_followers:
                time += late.get(injection.part, 0)
            timed.append((time, injection))
        self.set_times(timed)
