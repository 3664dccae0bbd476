"""Fit the costs of the CPU model to the CPU time of trials on real processes.

The CPU time of a trial is modelled as a linear function of its nodes, messages, context switches
and bytes. Non-negative least squares on the relative error gives the four costs, separately for
first elections and for elections after a fault. They are then scaled for each algorithm and size,
so that they add up to its CPU time: handlers differ, and so do cache misses. No latency is read.
"""

from collections import defaultdict
from collections.abc import Iterable, Sequence
from itertools import combinations
from operator import mul
from statistics import median

from bench.engines.simulate.cpu_scheduler import FittedCosts
from bench.runs.engine_registry import ENGINES, get_engine
from bench.trial.failure_detector import Detector
from bench.trial.faults.spec import read_fault
from bench.trial.row import Row, Trial
from bench.trial.scenario import CpuCosts


def is_usable(row: Row) -> bool:
    """Return whether the CPU time of a trial is that of one election and nothing else.

    Delayed links cost the harness time, and so do heartbeats that run beside other trials.
    """
    is_measured = row.engine in ENGINES and not get_engine(row.engine).repeatable
    if not is_measured or not isinstance(row, Trial) or not row.is_elected:
        return False
    fault = read_fault(row.fault).key
    is_plain = fault in ("none", "leader-crash") and row.detector == Detector.PERFECT
    return is_plain and not row.link_delay and bool(row.cpu_s) and row.ctx_switches is not None


def fit_costs(rows: Iterable[Row]) -> list[FittedCosts]:
    """Return the costs of every algorithm and size that has usable trials."""
    usable = [row for row in rows if isinstance(row, Trial) and is_usable(row)]
    fitted = []
    for after_fault in (False, True):
        trials = [row for row in usable if (row.fault != "none") == after_fault]
        if trials:
            fitted += fit_phase(trials, after_fault)
    return fitted


def fit_phase(trials: Sequence[Trial], after_fault: bool) -> list[FittedCosts]:
    """Fit common costs to all trials, and scale them for each algorithm and size."""
    rates = [work_per_second(trial) for trial in trials]
    common = solve_nonnegative(rates)
    explained = defaultdict[tuple[str, int], list[float]](list)  # fractions of the CPU time
    for trial, rate in zip(trials, rates, strict=True):
        explained[trial.algorithm, trial.n].append(sum(map(mul, rate, common)))
    fitted = []
    for (algorithm, n), fractions in explained.items():
        costs = CpuCosts(*(cost / median(fractions) for cost in common))
        fitted.append(FittedCosts(algorithm, n, after_fault, costs))
    return fitted


def work_per_second(trial: Trial) -> list[float]:
    """Return what a trial did per second of CPU time, in the order of the fields of `CpuCosts`."""
    assert trial.cpu_s
    work = (trial.n, trial.sent, trial.ctx_switches or 0, trial.bytes)
    return [amount / trial.cpu_s for amount in work]


def solve_nonnegative(rows: Sequence[Sequence[float]]) -> list[float]:
    """Return the x ≥ 0 that brings each row · x closest to 1, by least squares.

    With so few unknowns, it can try every subset of them that may be positive.
    """
    import numpy as np

    matrix = np.array(rows)
    ones = np.ones(len(matrix))
    unknowns = matrix.shape[1]
    candidates = []
    for size in range(1, unknowns + 1):
        for subset in map(list, combinations(range(unknowns), size)):
            solution = np.zeros(unknowns)
            solution[subset] = np.linalg.lstsq(matrix[:, subset], ones, rcond=None)[0]
            if solution.min() >= 0:
                candidates.append(solution)
    best = min(candidates, key=lambda solution: float(np.linalg.norm(matrix @ solution - ones)))
    return [float(value) for value in best]
