"""Benchmark an election in a pytest suite, with the `benchmark` fixture of pytest-benchmark."""

import warnings
from collections import Counter
from enum import Enum
from statistics import median_low
from typing import Any

import msgspec

from bench.commands.pytest_checks import describe_failed_trial, describe_split_brain
from bench.engines.base.interface import Job
from bench.engines.simulate.undeclared_values import warn_of_changed_values
from bench.errors import BadInputError, ElectionBenchWarning
from bench.runs.engine_registry import get_engine
from bench.runs.options.profiles import check_known
from bench.runs.parse_options import OPTIONS
from bench.runs.plan.trial_numbering import Schedule
from bench.runs.projection.find_costs import find_costs
from bench.runs.single_trial import single_trial_settings
from bench.runs.unattributed_waits import settle_clocks, warn_of_unattributed_wait
from bench.trial.execution_record import EventKind
from bench.trial.fault_log import has_ending, list_ending_times, list_targets
from bench.trial.row import Trial
from bench.trial.scenario import Scenario

# pytest then shows a failure at the line of the test, and not with the source of this module
__tracebackhide__ = True

# Columns whose medians go into `extra_info`
COUNTS = ("messages", "announcements", "bytes", "causal_depth")
# Seconds: one tick of the engines' clocks. pytest-benchmark reads any change from 0 as infinite,
# even that to 0
MIN_TIME = 1e-9


class Untimed(Enum):
    """Why a trial has no time. Each value follows the name of the fault in a warning."""

    NO_ELECTION = "found no target, or no election followed it"
    NO_WINNER = "caused no failover, and the final leader was elected before it"
    WON_AFTER_FAULT = "caused no failover, and the last election was won only after it had ended"


def benchmark_trials(
    benchmark: Any, options: dict[str, Any], allow_split_brain: bool | None
) -> list[Trial]:
    """Run the trials of one cell, and record the time of each as one round of `benchmark`."""
    if not isinstance(allow_split_brain, bool | None):
        right = "pass True or False, or leave it out to let the algorithm's model decide"
        raise BadInputError(f"allow_split_brain cannot be {allow_split_brain!r}; {right}")
    rows, scenario = run_cell(options)
    for row in rows:
        if failure := describe_failed_trial(row):
            raise AssertionError(failure)
    if failure := describe_split_brain(rows, scenario, allow_split_brain):
        raise AssertionError(failure)

    first = rows[0]
    info = benchmark.extra_info
    for column in ("algorithm", "n", "fault", "detector", "engine", "delta_s"):
        info[column] = getattr(first, column)
    for column in COUNTS:
        info[column] = median_low(getattr(row, column) for row in rows)
    info["messages_min"] = min(row.messages for row in rows)
    info["messages_max"] = max(row.messages for row in rows)

    measured = [measure_election(row) for row in rows]
    for reason, untimed in Counter(it for it in measured if isinstance(it, Untimed)).items():
        what = f"no time is recorded for {untimed} of {len(rows)} trials"
        warnings.warn(f"{what}: {first.fault} {reason.value}", ElectionBenchWarning, 3)
    times = [max(MIN_TIME, it) for it in measured if not isinstance(it, Untimed)]
    if times:
        record_times(benchmark, times)
    return rows


def run_cell(options: dict[str, Any]) -> tuple[list[Trial], Scenario]:
    """Run the trials of one algorithm, size and fault without storing them.

    Return their rows, and the scenario of the first.
    """
    options = dict(options)
    profile = options.pop("profile", "")
    check_known(options, "benchmark_election has been given", [*OPTIONS, "allow_split_brain"])
    settings = settle_clocks(single_trial_settings(options, profile), options)
    engine = get_engine(settings.engine)
    if engine.exclusive:
        raise BadInputError(f"{settings.algorithms[0]} is a real system; measure it with run()")
    manifest = {"cpu_costs": msgspec.to_builtins(find_costs(settings))}
    with engine.open([settings], manifest) as session:
        planned = Schedule(settings, {**manifest, **session.measure()})
        finished = session.run(Job("benchmark", frozenset()), planned)
        rows = [row for row, _, _ in finished if isinstance(row, Trial)]
    for row in rows:
        warn_of_changed_values(planned.make(row.trial).scenario, row)
        warn_of_unattributed_wait(row)
    rows.sort(key=lambda row: row.trial)
    return rows, planned.make(rows[0].trial).scenario


def measure_election(row: Trial) -> float | Untimed:
    """Return the seconds that the election of a trial took, or why it has no time.

    After a fault that ends, such as a pause, the last node agrees only when it has ended. Then the
    time is that until the successor took office, and AssertionError says that there was none.
    """
    if has_ending(row.fault_log):
        return time_to_successor(row)
    if not row.faults_fired and row.invalid_reason:
        return Untimed.NO_ELECTION
    won = time_to_winner(row)
    if won is not None:
        return won + (row.agree_s or 0.0)
    # The phases begin at the last crash, which may be that of a follower after the failover
    return Untimed.NO_ELECTION if row.failover_s is None else row.failover_s


def time_to_successor(row: Trial) -> float | Untimed:
    """Return the seconds from a fault that ends until a successor took office."""
    if row.failover_s is not None:
        return row.failover_s
    # An election is no failover if the fault did not disable the leader, as under a false suspicion
    won = time_to_winner(row)
    if list_targets(row.fault_log, EventKind.SUSPECT):
        return Untimed.NO_ELECTION if won is None else won
    if row.leader_changes == 0 and not row.overlap_s:
        hint = "there is no successor to time; aim the fault at the leader, or make it longer"
        raise AssertionError(f"trial {row.trial} (seed {row.seed}) replaced no leader: {hint}")
    if won is None:
        return Untimed.NO_WINNER
    # Such a time would be the length of the fault
    if won > max(list_ending_times(row.fault_log)):
        return Untimed.WON_AFTER_FAULT
    return won


def time_to_winner(row: Trial) -> float | None:
    """Return the seconds from the start or the fault until a node won, or None if none did."""
    if row.elect_s is None:
        return None
    return (row.detect_s or 0.0) + row.elect_s


def record_times(benchmark: Any, times: list[float]) -> None:
    """Record durations (s) that were measured elsewhere as the rounds of `benchmark`.

    A timer around a trial would include forking the nodes and reading their logs. pytest-benchmark
    has no public way to submit a duration, so the fixture gets a clock that each round advances.
    A disabled fixture, as under pytest-xdist, records nothing.
    """
    clock = [0.0]
    remaining = iter(times)

    def advance() -> None:
        # `--benchmark-cprofile` calls it once more
        clock[0] += next(remaining, 0.0)

    benchmark._timer = lambda: clock[0]
    benchmark.pedantic(advance, rounds=len(times))
