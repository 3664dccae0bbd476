"""Explain a wait for a timer of the algorithm: detection, a poll, or the timer itself."""

from itertools import groupby

from bench.trial.critical_path.parts import (
    NEXT_HEARTBEAT,
    Lost,
    MissingCauseError,
    PartKind,
    name_timer,
)
from bench.trial.critical_path.timer_roles import Silence
from bench.trial.critical_path.trail import Trail
from bench.trial.execution_record import EventKind


class TimerWaits:
    """Adds such waits to a trail. Each `explain_...` returns the event before its parts.

    Attributes:
        repair: as in `PathWalker`.
        send: the message that the timer to be explained sent on the path, if any.
        lost: the messages for whose loss the timers before that send make up.
    """

    def __init__(self, trail: Trail, repair: int | None) -> None:
        self.trail = trail
        self.causes = trail.causes
        self.order = trail.causes.order
        self.events = trail.events
        self.repair = repair
        self.send: int | None = None
        self.lost: Lost = ()

    def note_reaction(self, index: int) -> None:
        """Note what a node did on the path, before the timers that led to it are explained."""
        self.send = index if self.events[index].what == EventKind.SEND else None
        self.lost = ()

    def explain_timer(self, index: int) -> int:
        timers = self.causes.timers
        origin = self.order.find_origin(index)
        if origin is None:
            raise MissingCauseError("this older log does not say which step set a timer")
        self.trail.add_wait(index)
        name = name_timer(self.events[index])
        if (receipt := timers.find_polled(index, self.trail.begin)) is not None:
            arrived = self.events[receipt].time
            self.trail.add(PartKind.POLL, f"until the next {name}", arrived, index)
            return receipt
        if silence := timers.find_silence(index):
            return self.explain_silence(silence)

        kind = PartKind.TIMER
        is_heartbeat = self.send is not None and self.order.is_periodic(self.events[self.send])
        lost = self.find_losses(index)
        # Timers that ran before the winner could win, or a message could pass, are no cause
        repair = self.find_repair(index, lost)
        if repair is not None and origin.time < self.events[repair].time:
            if is_heartbeat:
                kind, name = PartKind.DETECTION, NEXT_HEARTBEAT
            self.trail.add(kind, name, self.events[repair].time, index, lost[-1:])
            return repair
        self.trail.add(kind, name, origin.time, index, lost)
        return self.trail.add_work(origin.step)

    def find_losses(self, timer: int) -> Lost:
        """Return the lost messages for which a timer, or a later tick of it, makes up."""
        losses = self.causes.losses
        if self.send is not None:
            self.lost = losses.list_repeated(self.send, self.trail.begin)
            self.send = None
        lost = [it for it in self.lost if it.time < self.events[timer].time]
        if timer in self.order.effective:
            setter = self.causes.timers.find_wait(timer).setter
            in_round = losses.list_in_failed_round(timer, setter, self.trail.begin)
            lost = [it for it in lost if it not in in_round] + list(in_round)
        self.lost = tuple(lost)
        return self.lost

    def find_repair(self, timer: int, lost: Lost) -> int | None:
        """Return the last end of a fault before which a timer fired in vain, if any."""
        faults = self.causes.faults
        ends = [] if self.repair is None or self.repair > timer else [self.repair]
        for send in lost[-1:]:
            last = faults.find_last((send.node, send.peer), timer, since=send.time)
            if last is not None and self.events[last].what in (EventKind.HEAL, EventKind.RESTORE):
                ends.append(last)
        return max(ends, default=None)

    def explain_silence(self, silence: Silence) -> int:
        """Add the time in which a node's own timers noticed that another sent no heartbeat."""
        last = silence.timers[0]
        link = silence.peer, self.events[last].node
        # Not the lost round of a node that noticed the silence earlier: it seldom would have won
        lost = self.causes.losses.list_missed(link, self.events[silence.since].time, last)
        for name, alike in groupby(silence.timers, lambda it: name_timer(self.events[it])):
            ticks = list(alike)
            since = self.events[self.causes.timers.setters[ticks[-1]]].time
            if ticks[-1] == silence.timers[-1]:
                since = self.trail.find_silence_start(silence.since)
            repeats = f" ×{len(ticks)}" if len(ticks) > 1 else ""
            self.trail.add(PartKind.DETECTION, name + repeats, since, ticks[0], lost)
        return silence.since
