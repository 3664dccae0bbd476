"""Define the data that the HTML player and the GIF show of one trial.

A step is an event at a node and the node's reaction. Steps are shown at a constant pace, because a
trial spends most of its time waiting. A long wait is a step of its own.

The player reads every struct except `Playback` as an array, so the order of fields matters.
"""

import re
from bisect import bisect_right
from collections import defaultdict
from collections.abc import Mapping, Sequence

import msgspec

from algorithms.model import Id, Position
from bench.trial.events import Log, State
from bench.trial.execution_record import EventKind
from bench.trial.two_leaders import TwoLeaders

# Message fields that can serve as a label, in order of preference
LABEL_FIELDS = (
    "ids",
    "id",
    "leader",
    "coordinator",
    "label",
    "value",
    "number",
    "granted",
    "ballot",
    "view",
)


class PlaybackStep(msgspec.Struct, array_like=True):
    """An event at a node, the node's reaction, and its state afterwards."""

    node: Position  # -1 for a link fault or a wait
    time: float = 0  # ms of the measured interval
    text: str = ""  # the description, with nodes named by their ids
    # The leader that it follows; None if it is undecided, 0 if it only knows that it does not lead
    leader: Id | None = None
    term: int = 0  # number of the election that it is in, or 0
    state: str = ""  # `down`, `paused`, or an empty string
    # Its variables that have new values; None if they are not known
    changes: dict[str, str] | None = {}
    # `swallowed` if a message had no effect, `wait` for a long idle period, `wrong` for a
    # violation, which further lines of `text` describe, or an empty string
    mark: str = ""
    is_critical: bool = False  # whether it is on the critical path


class Flight(msgspec.Struct, array_like=True):
    """A message in flight."""

    source: Position
    target: Position
    sent: int  # the number of a step, from 1
    ended: int  # likewise; after the last step if it is still in flight at the end
    kind: int  # index into `Playback.kinds`
    text: str  # what it carries, if that is short
    counts: bool  # whether the trial's row counts it
    arrives: bool = False


class PendingTimer(msgspec.Struct, array_like=True):
    """A timer while it is pending."""

    node: Position
    name: str
    begin: float  # in steps; a heartbeat that is not shown may set it again between two steps
    end: float
    since: float  # when it was set, in ms like the steps
    due: float  # when it will fire


class LinkCut(msgspec.Struct, array_like=True):
    """The links (from, to) that a partition cuts, from one step to another."""

    begin: int
    end: int
    links: list[tuple[Position, Position]]


class CriticalHop(msgspec.Struct, array_like=True):
    """A link that the critical path takes, from the step in which its message is sent."""

    source: Position
    target: Position
    sent: int
    until: int  # the step with which the next outage begins, or one after the last step


class Leadership(msgspec.Struct, array_like=True):
    """Who leads from a step on, as the trial's row has it."""

    step: int  # its number, from 1; of several with one step, the last counts
    leaders: tuple[Id, ...] = ()  # a node that is paused or still catches up is not among them
    stale: tuple[Id, ...] = ()  # those of the `leaders` that are only stale leaders
    name: TwoLeaders | None = None  # of several leaders, if the row counts them
    text: str = ""  # names them or a stale leader, as in `split brain: 4 and 5 lead`


class Playback(msgspec.Struct, kw_only=True):
    """Everything that the player shows."""

    title: str
    subtitle: str
    ids: Sequence[Id]
    dead: Sequence[Position]  # those that are down from the start
    clock: str  # what times count
    setup: int  # how many steps belong to the first election, whose messages do not count
    opening: int  # the step at which the player opens: the fault that begins a failover, or 0
    # Kinds of messages, always in the same order for one algorithm, whether they were sent or not
    kinds: list[str]
    steps: list[PlaybackStep]  # the last one says how it ended
    leaderships: list[Leadership]  # in order; the first is of step 0
    flights: list[Flight]
    timers: list[PendingTimer]
    cuts: list[LinkCut]
    jumps: dict[str, list[int]]  # the steps that a reader can jump to, by name
    path: list[CriticalHop] = []


def message_label(text: str) -> str:
    """Return a short label for a message: `3` for `Election(id=3)`.

    Returns an empty string if the label would be longer than a few characters.
    """
    fields = dict(re.findall(r"(\w+)=(\(.*?\)|[^,)]*)", text))
    value = next((fields[name] for name in LABEL_FIELDS if name in fields), "")
    word = re.sub(r"[() ]", "", value).rstrip(",")
    word = word.replace("True", "✓").replace("False", "✗")
    return word if len(word) <= 9 else ""


def to_ms(log: Log, time: int) -> float:
    """Convert a time in a log (ns) to ms since the measured interval began."""
    return round((time - log.began) / 1e6, 3)


def list_timers(
    log: Log,
    states: Mapping[int, State],
    shown: Mapping[int, int],
    steps: Sequence[PlaybackStep],
) -> list[PendingTimer]:
    """Return the interval in which each timer was pending.

    Timers may be set and ended by events that no step shows.

    Parameters:
        states: the nodes' state changes, by event number.
        shown: the number of the step that shows an event, by event number.
    """
    if log.timeless:
        return []
    times = [step.time for step in steps]
    found = list[PendingTimer]()
    pending = defaultdict[Position, dict[str, PendingTimer]](dict)  # of each node, by name
    for number, event in enumerate(log.events):
        mine = pending[event.node]
        timers = states[number].timers if number in states else {}
        ended = list(timers)
        if event.what == EventKind.CRASH:
            ended = list(mine)
        if not ended and not timers:
            continue

        since = to_ms(log, event.time)
        place = shown.get(number, fractional_step(since, times))
        for name in ended:
            if name in mine:
                mine.pop(name).end = place
        for name, due in timers.items():
            if due:  # otherwise it was cancelled
                end = len(times)
                timer = PendingTimer(event.node, name, place, end, since, to_ms(log, due))
                mine[name] = timer
                found.append(timer)
    return [timer for timer in found if timer.begin < timer.end]


def fractional_step(time: float, times: Sequence[float]) -> float:
    """Return the fractional step number of a time; steps are numbered from 1."""
    after = bisect_right(times, time)
    if not 0 < after < len(times):
        return after
    begin = times[after - 1]
    end = times[after]
    return round(after + (time - begin) / (end - begin), 3)
