"""Take a short look at a sampled case, which settles it if it is unchanged or far worse."""

from collections.abc import Iterable, Mapping
from typing import NamedTuple

from msgspec.structs import replace

from bench.regress.sampled.cases import SampledCase
from bench.regress.sampled.grid import SERIES_FAULTS, SERIES_SIZES
from bench.regress.sampled.mean_comparison import (
    MAX_ENDLESS_TRIALS,
    Counts,
    CountSample,
    choose_message_limit,
    make_sample,
    simulate_trials,
    sum_means,
    sum_spreads,
)
from bench.regress.sampled.new_samples import CHECKED_TRIALS

DECISIVE_TRIALS = max(CHECKED_TRIALS)  # can show that a case is far worse
Samples = Mapping[SampledCase, CountSample]


class FirstLook(NamedTuple):
    """The first trials of a sampled case, to be run."""

    case: SampledCase
    before: CountSample

    def run(self) -> list[Counts]:
        """Run the trials of the checksum, and a few more if that has changed."""
        look = simulate_trials((self.case, range(self.before.first_trials)))
        now = make_sample(look)
        if now.repeats(self.before) or is_long_enough(now):
            return look
        return look + simulate_trials((self.case, range(len(look), DECISIVE_TRIALS)))


def is_long_enough(look: CountSample) -> bool:
    """Return whether a look has enough trials to show that a case is far worse."""
    return look.trials >= DECISIVE_TRIALS or look.unfinished >= MAX_ENDLESS_TRIALS


def find_tabulated(cases: Iterable[SampledCase]) -> set[SampledCase]:
    """Return the cases whose means the gate's table shows: the largest of each series."""
    largest = dict[tuple[str, str], SampledCase]()
    for case in sorted(cases, key=lambda case: case.n):
        is_plain = case.name == SampledCase(case.algorithm, case.n, case.fault).name
        if is_plain and case.fault in SERIES_FAULTS and case.n in SERIES_SIZES:
            largest[case.algorithm, case.fault] = case
    return set(largest.values())


def add_message_limits(samples: Samples) -> dict[SampledCase, CountSample]:
    """Give each case a limit on messages that none of the baseline's trials reaches.

    A case with a fault begins with a first election. So its limit is that of the algorithm's most
    expensive case with at most as many nodes.
    """
    # The limit is then over 30 standard deviations above the mean, where none of 900 trials can be
    # (Samuelson's inequality)
    usual = {case: sum_means(it) + 3 * sum_spreads(it) for case, it in samples.items()}
    limited = dict[SampledCase, CountSample]()
    for case, sample in samples.items():
        # An older baseline may lack the first election, and an unfinished trial has no count
        if case.has_fixed_ids or sample.unfinished:
            limited[case] = sample
            continue
        peers = [it for it in usual if it.algorithm == case.algorithm and it.n <= case.n]
        limit = choose_message_limit(max(usual[peer] for peer in peers), case.n)
        limited[replace(case, max_messages=limit)] = sample
    return limited
