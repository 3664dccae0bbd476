"""Find the step of a playback from which each period of leadership is shown."""

from bisect import bisect_left
from collections import defaultdict
from collections.abc import Iterable, Sequence
from operator import attrgetter

from algorithms.model import Id
from bench.trace.leadership import list_shown_periods, name_overlap
from bench.trace.playback_schema import Leadership, PlaybackStep, to_ms
from bench.trial.events import FAULT_EVENTS, Event, Log
from bench.trial.execution_record import EventKind
from bench.trial.leader_periods import Period
from bench.trial.two_leaders import TwoLeaders

# Each of these has a step, also if it answers a heartbeat that has none
LEADERSHIP_EVENTS = (EventKind.ELECT, EventKind.EPOCH, *FAULT_EVENTS)
MAX_NAMED = 3  # leaders in a note; more are only counted

Change = tuple[Event, int]  # one of the `LEADERSHIP_EVENTS`, and the number of its step


def list_leaderships(
    log: Log, steps: Sequence[PlaybackStep], changes: Iterable[Change]
) -> list[Leadership]:
    """Return who leads from which step on."""
    ids = log.scenario.ids
    by_time = defaultdict[float, list[Change]](list)
    for event, step in changes:
        by_time[event.effect_time].append((event, step))

    shown = [Leadership(0)]
    last_state: tuple[object, ...] = (), (), None, False
    for period in list_shown_periods(log):
        before = shown[-1]
        name = name_overlap(log, period)
        state = period.leaders, period.stale, name, period.lacks_quorum
        if state == last_state:
            continue
        last_state = state
        # An instant may have many steps. The period begins once all nodes concerned have had theirs
        concerned = {*period.leaders} ^ {*before.leaders}
        together = by_time[period.begin]
        own = [step for event, step in together if event.node >= 0 and ids[event.node] in concerned]
        if concerned and own:
            step = max(own)
        else:
            step = _find_first_step(log, steps, together, period)
        # Real handlers may finish in another order than they began. An overlap still gets a step
        earliest = before.step + 1 if before.name and not name else before.step
        step = min(max(step, earliest), len(steps))
        is_watched = period.begin >= log.watched_from
        has_note = name or ((period.stale or period.lacks_quorum) and is_watched)
        text = _describe(period, ids, steps[:step]) if has_note else ""
        shown.append(Leadership(step, period.leaders, period.stale, name, text))
    return shown


def _find_first_step(
    log: Log, steps: Sequence[PlaybackStep], together: Sequence[Change], period: Period
) -> int:
    """Return the step of a period whose leaders are those of the last, in other roles."""
    if together:
        return together[0][1]
    return bisect_left(steps, to_ms(log, int(period.begin)), key=attrgetter("time")) + 1


def _describe(period: Period, ids: Sequence[Id], steps: Sequence[PlaybackStep]) -> str:
    """Say what is wrong with the leaders of a period; `steps` are those up to its start."""
    if period.two_leaders is TwoLeaders.SPLIT_BRAIN:
        return f"split brain: {_list_nodes(period.leaders)} lead"
    notes = [_name_stale(period.stale, ids, steps)] if period.stale else []
    if period.lacks_quorum:
        notes.append("no leader has a quorum")
    return "; ".join(notes)


def _name_stale(leaders: Sequence[Id], ids: Sequence[Id], steps: Sequence[PlaybackStep]) -> str:
    if len(leaders) == 1:
        (stale,) = leaders
        position = ids.index(stale)
        term = next((it.term for it in reversed(steps) if it.node == position), 0)
        return f"stale leader: {stale}, term {term}" if term else f"stale leader: {stale}"
    return f"stale leaders: {_list_nodes(leaders)}"


def _list_nodes(nodes: Sequence[Id]) -> str:
    if len(nodes) > MAX_NAMED:
        return f"{len(nodes)} nodes"
    *others, last = sorted(nodes)
    return f"{', '.join(map(str, others))} and {last}"
