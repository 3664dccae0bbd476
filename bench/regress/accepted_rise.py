"""Write the line of the baseline that tells a reviewer what `--because` has accepted."""

from collections.abc import Iterable
from typing import NamedTuple

from bench.regress.baseline import algorithm_label
from bench.regress.case_result import CaseResult
from bench.regress.election_table import read_both
from bench.regress.sampled.mean_comparison import MeanChange
from bench.regress.sampled.samples import Measure


class Rise(NamedTuple):
    """A count of one case that is higher than in the baseline."""

    result: CaseResult
    change: MeanChange

    def __str__(self) -> str:
        name = self.result.name
        return f"{name.removeprefix(algorithm_label(name)).strip()}: {self.change}"


def format_accepted(because: str, results: Iterable[CaseResult]) -> str:
    """Format a reason with the worst case of one algorithm, and its counts before and now.

    Failed elections and traffic have no common scale, so each has its own worst case.
    """
    failures = list[Rise]()
    traffic = list[Rise]()
    for result in results:
        if (change := compare_failures(result)) and change.rise > 0 and result.because:
            failures.append(Rise(result, change))
        if (change := compare_traffic(result)) and change.rise > 0:
            traffic.append(Rise(result, change))
    worst = list[Rise]()
    if failures:
        worst.append(max(failures, key=lambda it: it.change.rise))
    # Beside a case that has failed the gate, a mean that rose by chance would only mislead
    if decisive := [it for it in traffic if it.result.because]:
        worst.append(max(decisive, key=compute_factor))
    elif traffic and not failures:
        worst.append(max(traffic, key=compute_factor))
    return f"{because} (worst: {'; '.join(map(str, worst))})" if worst else because


def compute_factor(rise: Rise) -> float:
    return rise.change.now / max(rise.change.before, 1)


def compare_failures(result: CaseResult) -> MeanChange | None:
    """Return the change in the fraction of failed elections; a new case had none."""
    before, now = result.sample_before, result.count.sample
    if now is None:
        return None
    return MeanChange("failed", before.failed if before else 0, now.failed)


def compare_traffic(result: CaseResult) -> MeanChange | None:
    """Return the change of the measure that has risen, or else of the messages."""
    count, measure = result.count, result.move.measure
    if measure == Measure.FAILED or (result.violation and not result.move.is_rise):
        return None
    before, now = count.before, count.now
    if measure != Measure.MESSAGES:
        before, now = read_both(result)
    return None if before is None or now is None else MeanChange(measure, before, now)
