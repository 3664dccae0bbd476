"""Describe the pauses and outages that are too rare to wait for in a simulation."""

from enum import StrEnum
from itertools import count, groupby
from statistics import median
from typing import NamedTuple

from bench._support.stats import poisson_interval
from bench.trial.network.measurements import Probe

MIN_SPIKE_MS = 200  # a reply that is this much later than usual was held up by an outage
MIN_SPIKE_TRIPS = 5  # and so many usual round trips later


class Cause(StrEnum):
    """What silences a healthy leader."""

    PAUSES = "pauses"  # its process stops
    OUTAGES = "outages"  # its links are down


class RareEvent(NamedTuple):
    """A pause or an outage that each node has."""

    cause: Cause
    length_s: float
    per_hour: float


class Outage(NamedTuple):
    """Consecutive probes that were lost, and how late the reply after them was."""

    lost: int
    late_s: float


def find_outages(probes: list[Probe]) -> list[Outage]:
    """Return the bursts of loss and the spikes of latency that independent loss cannot explain."""
    usual = median(trip for trip in probes if trip is not None)
    spike = usual + max(MIN_SPIKE_MS, MIN_SPIKE_TRIPS * usual)
    gaps = []
    for is_gap, group in groupby(probes, lambda trip: trip is None or trip > spike):
        if is_gap:
            gap = list(group)
            slowest = max(trip or usual for trip in gap)
            # Scattered losses among late replies are congestion, and no longer silence
            runs = [len(list(run)) for trip, run in groupby(gap) if trip is None]
            gaps.append(Outage(max(runs, default=0), (slowest - usual) / 1e3))
    shortest = shortest_burst([gap.lost for gap in gaps if gap.lost], len(probes))
    return [gap for gap in gaps if gap.late_s or gap.lost >= shortest]


def shortest_burst(runs: list[int], probes: int) -> int:
    """Return from which length on `runs` of lost probes are too many to be independent losses."""
    replies = probes - sum(runs)
    # The chance to lose the probe after a reply, which long bursts do not inflate
    loss = len(runs) / replies
    for length in count(2):
        seen = sum(run >= length for run in runs)
        at_least, _ = poisson_interval(seen)
        if not seen or at_least > 2 * replies * loss**length:
            break
    return length
