"""Classify what held while a cut lasted, by one rule for algorithms and real systems.

To add an outcome, add a member of `CutOutcome` and its rule here, and its look to
`report/table/cut_chart.py`.
"""

from collections.abc import Hashable, Iterable, Iterator, Sequence
from itertools import groupby, pairwise
from typing import NamedTuple

from algorithms.model import Position
from bench.trial.availability import (
    ClusterState,
    elects_by_majority,
    ends_in_deadlock,
    group_changes,
)
from bench.trial.execution_record import FOREVER, EventKind, Execution, FiredFault, StoredWord
from bench.trial.faults.cut_shapes import leaves_majority, read_links
from bench.trial.scenario import Scenario
from bench.trial.two_leaders import TwoLeaders, name_two_leaders

STEP_DOWN_TIMEOUTS = 2  # within which an old leader may step down, as etcd's does
MIN_CUT_TIMEOUTS = 4  # a shorter cut ends before a failover and that step could
ROUNDING_NS = 10  # a cut's begin and end are each rounded to whole ns, so it may be that much short
MIN_LOSSES = 4  # of repeated elections; a leader stops serving and then steps down, which is two


class CutOutcome(StoredWord):
    """The values of the column `cut_outcome`, best first."""

    UNDISTURBED = "undisturbed"
    RECOVERS = "recovers"
    STALE_LEADER = "stale leader"
    KEEPS_CHANGING = "leaders keep changing"  # reports say `REPEATED_ELECTIONS`
    NO_LEADER = "no leader"
    SPLIT_BRAIN = "split brain"

    @property
    def is_failure(self) -> bool:
        return self not in (CutOutcome.UNDISTURBED, CutOutcome.RECOVERS)


REPEATED_ELECTIONS = "repeated elections"  # which the same node may win every time
FAILURES = [outcome for outcome in CutOutcome if outcome.is_failure]
ExampleRank = tuple[int, int, int]


def rank_example(outcome: str, shape: str, n: int, trial: int) -> ExampleRank | None:
    """Return a key that is least for the worst outcome with fewest links; None if all is well."""
    if outcome not in FAILURES or not leaves_majority(shape, n):
        return None
    return -FAILURES.index(CutOutcome(outcome)), len(read_links(shape)), trial


class Leadership(NamedTuple):
    """Who leads from a time (ns) on."""

    time: int
    leaders: frozenset[Position]  # the nodes that act as leader
    serving: Hashable | None  # identifies the leader that a majority follows


def classify_cut(
    history: Iterable[Leadership], begin: int, end: int, timeout: float, has_quorum: bool
) -> CutOutcome | None:
    """Return the outcome of a cut from `begin` to `end` (ns), or None if it is too short to tell.

    The `history` starts before the cut. `timeout` (s) is the longest that a node waits for its
    leader. If a leader `has_quorum`, it cannot commit alone, so a second one is only stale.
    Otherwise any overlap is split brain, also while the links heal, as in the column `overlap_s`.
    """
    history = list(history)
    states = _select_during(history, begin, end)
    if not states or end - begin + ROUNDING_NS < MIN_CUT_TIMEOUTS * timeout * 1e9:
        return None
    tolerated = STEP_DOWN_TIMEOUTS * timeout * 1e9
    overlaps = list(_measure_overlaps(states, end))
    losses = [after.time for before, after in pairwise(states) if _is_loss(before, after)]
    thirds = {3 * (time - begin) // (end - begin) for time in losses}
    is_unsettled = len(losses) >= MIN_LOSSES and {1, 2} <= thirds
    was_served = all(it.serving == states[0].serving for it in states)

    has_two = any(len(it.leaders) > 1 for it in _select_during(history, begin, FOREVER))
    name = name_two_leaders(has_quorum)
    # The first rule that holds decides
    rules = {
        CutOutcome.SPLIT_BRAIN: has_two and name is TwoLeaders.SPLIT_BRAIN,
        CutOutcome.KEEPS_CHANGING: is_unsettled,
        CutOutcome.NO_LEADER: states[-1].serving is None,
        CutOutcome.STALE_LEADER: max(overlaps, default=0) > tolerated,
        CutOutcome.UNDISTURBED: was_served and not overlaps,
    }
    return next((outcome for outcome, holds in rules.items() if holds), CutOutcome.RECOVERS)


def _select_during(history: Iterable[Leadership], begin: int, end: int) -> list[Leadership]:
    """Return the state just before a cut, and all while it lasts."""
    states = list[Leadership]()
    for state in history:
        if state.time < begin:
            states = [state._replace(time=begin)]
        elif state.time < end:
            states.append(state)
    return states


def _is_loss(before: Leadership, after: Leadership) -> bool:
    """Return whether a leader stopped serving, or stepped down."""
    stopped = before.serving is not None and before.serving != after.serving
    return stopped or not before.leaders <= after.leaders


def _measure_overlaps(states: Sequence[Leadership], end: int) -> Iterator[int]:
    """Yield the length (ns) of each period with several leaders."""
    periods = pairwise([*states, Leadership(end, frozenset(), None)])
    for has_two, group in groupby(periods, key=lambda it: len(it[0].leaders) > 1):
        if has_two:
            yield sum(after.time - before.time for before, after in group)


def find_only_cut(fired: Sequence[FiredFault]) -> tuple[FiredFault, FiredFault] | None:
    """Return the start and the end of a trial's cut, if it had exactly one, and that healed."""
    cuts = [it for it in fired if it.what == EventKind.CUT]
    heals = [it for it in fired if it.what == EventKind.HEAL]
    return (cuts[0], heals[0]) if len(cuts) == len(heals) == 1 else None


def measure_cut_outcome(execution: Execution, scenario: Scenario) -> CutOutcome | None:
    """Return the outcome of an algorithm's trial with one cut; None for any other."""
    found = find_only_cut(execution.fired)
    if found is None or scenario.heartbeats is None or execution.history_is_partial:
        return None
    cut, heal = found
    history = _list_leaderships(execution, scenario)
    # With two leaders in one term, a quorum has protected nothing
    has_quorum = elects_by_majority(scenario) and not execution.monitor.violations
    outcome = classify_cut(history, cut.time, heal.time, scenario.heartbeats.timeout, has_quorum)
    # Leaders that step down into a deadlock do not keep changing
    is_stuck = ends_in_deadlock(execution, scenario) and execution.end <= heal.time
    if is_stuck and outcome == CutOutcome.KEEPS_CHANGING:
        return CutOutcome.NO_LEADER
    return outcome


def _list_leaderships(execution: Execution, scenario: Scenario) -> Iterator[Leadership]:
    state = ClusterState(scenario, elects_by_majority(scenario), scenario.node_class.model)
    for time, changes in group_changes(execution.monitor, execution.fired):
        for change in changes:
            state.apply(change)
        serving = state.serving()
        yield Leadership(
            time, frozenset(state.leading.keys() - state.paused), serving and serving.position
        )
