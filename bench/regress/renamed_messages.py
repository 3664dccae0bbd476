"""Pair the message types of a baseline with today's, whatever their names and order.

A type is recognised by how often it is sent, and in response to what.
"""

import re
from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence, Set
from heapq import nsmallest

from msgspec.structs import replace

from bench.regress.baseline import Baseline, Entry, algorithm_label, identity_of
from bench.regress.gate import run_phase
from bench.regress.sampled.cases import VARIATION_NODES
from bench.regress.sampled.mean_comparison import ROUNDING
from bench.regress.sampled.samples import CountSample, make_sample, simulate_trials
from bench.regress.stored_cases import read_cases
from bench.trial.scenario import find_algorithm

BEAM_WIDTH = 100  # partial pairings that the search keeps: all of them, for up to four types
Pairing = dict[str, str]  # today's name of each former type
# Means summed over cases, by type or by type and cause, as in ("Ok", "Election")
Traffic = Mapping[tuple[str, ...], float]


def renamed_messages(stored: Baseline, label: str, algorithm: str) -> Pairing:
    """Map former message types to their new names, if there are as many types as before."""
    before = identity_of(stored.entries, label).messages
    now = tuple(kind.__name__ for kind in find_algorithm(algorithm).messages)
    if len(before) != len(now) or before == now:
        return {}

    matcher = TypeMatcher(before, now, *measure_traffic(stored, label, algorithm))
    pairing = matcher.find_nearest(fixed={})
    # Only the very same traffic shows that a name has passed from one type to another
    if matcher.distance(pairing) > ROUNDING:
        pairing = matcher.find_nearest(fixed={name: name for name in before if name in now})
    return {old: new for old, new in pairing.items() if old != new}


def list_sent_types(stored: Baseline, label: str) -> set[str]:
    """Return the names that an algorithm's samples count, among them each type that it sends."""
    samples = {case: it for case, it in stored.entries.items() if isinstance(it, CountSample)}
    own = [it for case, it in samples.items() if algorithm_label(case) == label]
    return {kind for sample in own for kind in sample.counts}


def measure_traffic(stored: Baseline, label: str, algorithm: str) -> tuple[Traffic, Traffic]:
    """Return the traffic of the baseline's small cases, and today's in the same trials."""
    samples = read_cases(algorithm, label, stored.entries).samples
    small = [case for case in samples if case.n <= VARIATION_NODES]
    # A crash at a message type needs its name, and unfinished trials are slow
    cases = [it for it in small if "crash-at:" not in it.fault and not samples[it].unfinished]
    parts = [(case, range(samples[case].trials)) for case in cases]
    now = map(make_sample, run_phase("cases that pair renamed messages", simulate_trials, parts))
    return sum_traffic(samples[case] for case in cases), sum_traffic(now)


def sum_traffic(samples: Iterable[CountSample]) -> Traffic:
    traffic = defaultdict[tuple[str, ...], float](float)
    for sample in samples:
        for count, mean in sample.counts.items():
            traffic[tuple(count.split(" after "))] += mean.mean
    return dict(traffic)


class TypeMatcher:
    """A beam search for the pairing under which the former traffic is most like today's."""

    def __init__(
        self, before: Sequence[str], now: Sequence[str], former: Traffic, current: Traffic
    ) -> None:
        self.before = before
        self.now = now
        self.former = former
        self.current = current

    def find_nearest(self, fixed: Pairing) -> Pairing:
        """Complete a pairing. Of equal ones, take that which keeps most names, then the order."""
        beam = [fixed]
        while len(beam[0]) < len(self.before):
            old = self.choose_next(paired=beam[0].keys())
            longer = list[Pairing]()
            for pairing in beam:
                longer += [pairing | {old: new} for new in self.now if new not in pairing.values()]
            beam = nsmallest(BEAM_WIDTH, longer, key=self.rank)
        return beam[0]

    def choose_next(self, paired: Set[str]) -> str:
        """Return the former type that makes most counts comparable, so that few pairings tie."""
        unpaired = [name for name in self.before if name not in paired]
        return max(unpaired, key=lambda name: len(self.list_comparable(paired | {name})))

    def list_comparable(self, paired: Set[str]) -> list[tuple[str, ...]]:
        """List the former counts whose types are all paired."""
        unpaired = set(self.before) - paired
        return [names for names in self.former if names[0] in paired and unpaired.isdisjoint(names)]

    def rank(self, pairing: Pairing) -> tuple[float, int]:
        renamed = sum(old != new for old, new in pairing.items())
        return round(self.distance(pairing), 6), renamed

    def distance(self, pairing: Pairing) -> float:
        """Return by how many messages the counts differ whose types are all paired."""
        distance = 0.0
        for names in self.list_comparable(pairing.keys()):
            today = tuple(pairing.get(name, name) for name in names)
            distance += abs(self.former[names] - self.current.get(today, 0))
        return distance


def rename_entries(stored: Baseline, former: str, label: str, kinds: Mapping[str, str]) -> Baseline:
    """Return a baseline in which one algorithm has another label, and other message types."""
    if former == label and not kinds:
        return stored
    entries = dict[str, Entry]()
    for case, entry in stored.entries.items():
        if algorithm_label(case) != former:
            entries[case] = entry
            continue
        name = case.removeprefix(former)
        name = re.sub(r"(?<=crash-at:)\w+", lambda kind: kinds.get(kind[0], kind[0]), name)
        entries[label + name] = (
            rename_counts(entry, kinds) if isinstance(entry, CountSample) else entry
        )
    conflicted = [label if other == former else other for other in stored.conflicted]
    return Baseline(entries, conflicted)


def rename_counts(sample: CountSample, kinds: Mapping[str, str]) -> CountSample:
    """Rename the message types in counts such as `Ok` and `Ok after Election`."""
    counts = {}
    for count, mean in sample.counts.items():
        parts = [kinds.get(part, part) for part in count.split(" after ")]
        counts[" after ".join(parts)] = mean
    sizes = sample.sizes and {kinds.get(kind, kind): it for kind, it in sample.sizes.items()}
    periodic = tuple(kinds.get(kind, kind) for kind in sample.periodic)
    return replace(sample, counts=counts, sizes=sizes, periodic=periodic)
