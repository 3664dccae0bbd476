"""Compare the samples of a case with the baseline: by itself, and together with the other cases."""

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from itertools import product
from typing import NamedTuple

from bench.regress.exact_cases import CaseResult, Status
from bench.regress.oracle.checked_simulation import replay_command
from bench.regress.oracle.lease_trials import find_split_brain
from bench.regress.oracle.theorem_check import sends_only_heartbeats
from bench.regress.root_cause import find_increase
from bench.regress.sampled.cases import SampledCase, list_periodic_kinds
from bench.regress.sampled.defects import describe_defect, find_rerun
from bench.regress.sampled.mean_comparison import MeanChange
from bench.regress.sampled.message_attribution import SPLIT_BRAIN
from bench.regress.sampled.new_samples import LeftOut
from bench.regress.sampled.paired_comparison import (
    Direction,
    Pairs,
    has_moved,
    moves_both_ways,
    select_moved,
)
from bench.regress.sampled.samples import HEARTBEAT_MEASURES, CountSample, Measure
from bench.regress.sampled.traffic import (
    Changes,
    count_shown,
    have_heartbeats_fallen,
    judge_means,
    list_pairs,
    read_quality,
    split_both,
)
from bench.trial.scenario import find_algorithm
from bench.trial.traffic_rule import find_setback

LEASE_SIZES = (3, 7)  # among more nodes, the first successor stands sooner
NEVER_ELECTS = "no election succeeds"
TRAFFIC = (Measure.MESSAGES, Measure.PAYLOAD, *HEARTBEAT_MEASURES)


class Comparison(NamedTuple):
    """The two samples of a case, and what has decisively changed between them."""

    label: str
    case: SampledCase
    before: CountSample
    now: CountSample
    pairs: dict[Measure, Pairs]
    changes: Changes
    together: dict[tuple[Measure, Direction], str]  # how a group of cases has moved with it

    @property
    def setback(self) -> str | None:
        """Return how its elections got worse, so that less traffic is no improvement."""
        return find_setback(read_quality(self.before), read_quality(self.now))

    @property
    def has_improved(self) -> bool:
        """Return whether the case is clearly better, by itself or as one of a group."""
        in_group = any((it, Direction.FALL) in self.together for it in (Measure.FAILED, *TRAFFIC))
        return in_group or bool(self.select(Direction.FALL) and not self.setback)

    def add_change(self, measure: Measure, direction: Direction) -> None:
        """Count the move of a total as decisive, unless that of its types already is."""
        if not any(it.rise * direction > 0 for it in self.changes[measure]):
            self.changes[measure].append(self.pairs[measure].change)

    def select(self, direction: Direction) -> dict[Measure, list[MeanChange]]:
        """Return the changes that make the case worse or better, in the order of `Measure`."""
        selected = dict[Measure, list[MeanChange]]()
        for measure in (Measure.FAILED, *TRAFFIC):
            if moved := [it for it in self.changes[measure] if it.rise * direction > 0]:
                selected[measure] = moved
        return selected


# -- deciding ------------------------------------------------------------------------------------


def compare_samples(
    label: str, case: SampledCase, before: CountSample, now: CountSample, limit: float
) -> Comparison:
    """Test one case by itself: its means by `limit` standard errors, and its trials in pairs."""
    changes = judge_means(case, before, now, limit)
    pairs = list_pairs(case, before, now)
    if case.correction:
        # The suite may have moved any count. But a correct algorithm still elects a leader
        failed = [it for it in changes[Measure.FAILED] if it.rise > 0 and case.is_within_model]
        changes = defaultdict(list, {Measure.FAILED: failed})
        pairs = {}
    compared = Comparison(label, case, before, now, pairs, changes, {})
    for measure, direction in product(pairs, Direction):
        if has_moved([pairs[measure]], direction):
            compared.add_change(measure, direction)
    return compared


def compare_together(comparisons: Collection[Comparison]) -> None:
    """Test the cases of one algorithm together, and add the changes that only this shows.

    Those that are better are then left out, or one large saving could hide many rises.
    """
    undecided = [it for it in comparisons if not it.has_improved]
    by_fault = defaultdict[tuple[str, str], list[Comparison]](list)
    for compared in undecided:
        by_fault[compared.case.fault, compared.case.detector].append(compared)
    for group, measure in product([undecided, *by_fault.values()], Measure):
        compare_group([it for it in group if measure in it.pairs], measure)
    compare_constants(undecided)
    if any(it.has_improved for it in undecided):
        compare_together(undecided)


def compare_group(group: Sequence[Comparison], measure: Measure) -> None:
    """If a measure has moved over some cases, add that to those which contribute most."""
    cases = [compared.pairs[measure] for compared in group]
    for direction in Direction:
        if len(cases) > 1 and has_moved(cases, direction):
            for place in select_moved(cases, direction):
                group[place].add_change(measure, direction)
            move = describe_sum(cases)
            for compared in group:
                compared.together.setdefault((measure, direction), move)


def compare_constants(comparisons: Collection[Comparison]) -> None:
    """Compare exactly what never varied, unless other random numbers may have made it vary."""
    for measure in Measure:
        if moves_both_ways([it.pairs[measure] for it in comparisons if measure in it.pairs]):
            return
    for compared, measure, direction in product(comparisons, TRAFFIC, Direction):
        if measure in compared.pairs and compared.pairs[measure].departs_from_constant(direction):
            compared.add_change(measure, direction)


def describe_sum(cases: Sequence[Pairs]) -> str:
    """Describe the move of one measure in some cases, as in `12 -> 14 messages, +16.7 %`."""
    changes = [pairs.change for pairs in cases]
    before = sum(change.before for change in changes) / len(changes)
    now = sum(change.now for change in changes) / len(changes)
    return f"over {len(cases)} cases together, {MeanChange(changes[0].kind, before, now)}"


# -- results -------------------------------------------------------------------------------------


def make_result(label: str, case: SampledCase, sample: CountSample | LeftOut) -> CaseResult:
    """Return the result of a case, as if the baseline lacked it."""
    result = CaseResult(label + case.name, None, proven=False, algorithm=case.algorithm)
    result.when = str(case)
    result.has_declared_parameters = case.has_declared_parameters
    result.counts_heartbeats = sends_only_heartbeats(find_algorithm(case.algorithm))
    if isinstance(sample, LeftOut):
        result.left_out = sample.reason
    else:
        result.sample = sample
        result.messages = count_shown(case.algorithm, sample)
    return result


def report_comparison(compared: Comparison) -> CaseResult:
    """Return the result of a case that the baseline has."""
    label, case, before, now, _, changes, together = compared
    result = make_result(label, case, now)
    result.varies = True
    result.sample_before = before
    result.mean_before = count_shown(case.algorithm, before)
    rises, falls = compared.select(Direction.RISE), compared.select(Direction.FALL)
    setback = compared.setback
    result.remark = explain_difference(result, rises, falls, setback)
    result.worse = describe_changes(rises)
    result.slower = next((str(it) for it in changes[Measure.DOWNTIME] if it.rise > 0), None)
    if case.correction:
        result.not_compared = case.correction
        result.remark = f"not compared: {case.correction}"
    elif not setback:
        result.better = describe_changes(falls)
        result.saves_heartbeats = have_heartbeats_fallen(case, before, now)
    moves = product(rises, [Direction.RISE]) if rises else product(falls, [Direction.FALL])
    result.has_improved = compared.has_improved
    result.together = next((together[move] for move in moves if move in together), None)
    if now.storm:
        mark_stopped(result, now.storm)
    elif rises:
        explain_rise(result, compared, *next(iter(rises.items())))
    elif before.failed == 1:
        result.not_compared = NEVER_ELECTS if now.failed == 1 else "the baseline has only failures"
    return result


def compare_sampled_case(
    label: str, case: SampledCase, before: CountSample, now: CountSample, limit: float
) -> CaseResult:
    """Return the result of a case, as far as it decides by itself."""
    return report_comparison(compare_samples(label, case, before, now, limit))


def describe_changes(changes: Mapping[Measure, list[MeanChange]]) -> list[str]:
    return [str(change) for own in changes.values() for change in own]


def explain_difference(
    result: CaseResult, rises: Collection[Measure], falls: Collection[Measure], setback: str | None
) -> str | None:
    """Say why the messages that the table shows decide nothing, or return None if they do."""
    shown = Measure.HEARTBEATS if result.counts_heartbeats else Measure.MESSAGES
    if shown in rises:
        return None
    if shown in falls:
        return f"but {setback}" if setback else None
    return "counts as unchanged" if result.counts_heartbeats else "within noise"


def explain_rise(
    result: CaseResult, compared: Comparison, measure: Measure, rises: Sequence[MeanChange]
) -> None:
    """Name the first measure that has risen, which explains the others, and its cause."""
    if measure != Measure.FAILED:
        result.measure = measure
        old, new = split_both(result.algorithm, compared.before, compared.now)
        is_heartbeat = measure in HEARTBEAT_MEASURES
        parts = (old.heartbeats, new.heartbeats) if is_heartbeat else (old.election, new.election)
        result.increase = find_increase(measure, rises, *parts)
    elif compared.now.fails_only_at_limit:
        mark_stopped(result, compared.now.stopped_after)
    else:
        result.measure = measure
        result.remark = None  # it is about the messages, but would seem to excuse the failures


def mark_stopped(result: CaseResult, messages: int) -> None:
    """Make a case worse, because elections were stopped after so many messages."""
    result.worse = [f"stopped after {messages:,} messages"]
    result.is_stopped = True
    result.messages = messages
    result.remark = "with heartbeats" if list_periodic_kinds(result.algorithm) else None


def withhold_praise(results: Iterable[CaseResult]) -> Iterator[CaseResult]:
    """Yield the results; none is better if its algorithm is slower in another one.

    A node that hesitates to stand for election also saves the needless ones under packet loss.
    """
    slower = set[str]()
    improved = list[CaseResult]()
    for result in results:
        if result.slower:
            slower.add(result.algorithm)
        if result.status == Status.BETTER:
            improved.append(result)
        else:
            yield result
    for result in improved:
        if result.algorithm in slower:
            result.better = []
            result.remark = result.remark or "but another case is slower"
        yield result


# -- defects -------------------------------------------------------------------------------------


def check_defects(
    result: CaseResult, case: SampledCase, sample: CountSample, recorded: Collection[str]
) -> None:
    """Mark a case as broken if a trial had a defect that is not `recorded`."""
    result.defects |= sample.defects.keys()
    # A record excuses no new case in which every election fails
    if result.sample_before is None and sample.failed == 1:
        recorded = ()
    defects = [it for it in sample.defects if it not in recorded or it == SPLIT_BRAIN]
    if not defects:
        return
    defects.sort(key=lambda defect: defect != SPLIT_BRAIN)
    result.wrong = [describe_defect(case, sample, defect) for defect in defects]
    result.is_recordable = SPLIT_BRAIN not in defects
    result.increase = None
    result.together = None
    result.rerun = find_rerun(case, defects[0], sample.defects[defects[0]])


def check_lease(algorithm: str) -> Iterator[CaseResult]:
    """Yield a broken case if a lease has two holders in one of its worst cases."""
    for n in find_algorithm(algorithm).model.possible_sizes(LEASE_SIZES):
        if found := find_split_brain(SampledCase(algorithm, n, "none").scenario(0)):
            yield CaseResult(
                f" lease n={n}",
                None,
                ["split brain: two leaders at the same time, which its model rules out"],
                proven=False,
                when=f"an election of {n} nodes in which {found.when}",
                rerun=replay_command(found.scenario, "simulate"),
            )
            return
