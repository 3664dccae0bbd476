"""Read the faults and conditions of `make bench`, which the `[measured]` cases share with it.

A baseline does not store the conditions. So a change of them needs an entry in `CHANGED_CASES`,
and a new fault needs one in `ADDED_CASES`.
"""

from functools import cache

from bench.runs.options.default_conditions import DEFAULT_CONDITIONS
from bench.runs.options.profiles import inherit, read_profile
from bench.trial.failure_detector import Detector
from bench.trial.faults.parser import format_joined, parse_faults
from bench.trial.network.latency import seconds

BENCH_PROFILE = "default"
BENCH_NODES = 5  # among which it injects every fault
BENCH_MOST_NODES = 64  # of its first elections
BENCH_DELTA = seconds(DEFAULT_CONDITIONS["delta"])
BENCH_LATENCY: str = DEFAULT_CONDITIONS["latency"]
EVERY_CUT = "cut:every"  # one trial of each of many faults, and so no sample


@cache
def list_bench_faults() -> tuple[str, ...]:
    """List the faults of all grids, each once."""
    profile = read_profile(BENCH_PROFILE)
    faults = list[str]()
    for own in ({}, *profile["also"]):
        faults += map(format_joined, parse_faults(inherit(profile, own)["faults"]))
    return tuple(fault for fault in dict.fromkeys(faults) if fault != EVERY_CUT)


def choose_bench_detector(fault: str) -> str:
    """Return the failure detector under a fault. A first election has nothing to detect."""
    return Detector.PERFECT if fault == "none" else str(DEFAULT_CONDITIONS["detector"])
