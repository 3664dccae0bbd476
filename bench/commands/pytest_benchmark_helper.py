"""Benchmark an election in a pytest suite, with the `benchmark` fixture of pytest-benchmark."""

from statistics import median_low
from typing import Any

import msgspec

from bench.engines.base.interface import Job
from bench.engines.simulate.undeclared_values import warn_of_changed_values
from bench.errors import BadInputError
from bench.runs.engine_registry import get_engine
from bench.runs.plan.trial_numbering import Schedule
from bench.runs.profiles import check_known
from bench.runs.projection.find_costs import find_costs
from bench.runs.single_trial import single_trial_settings
from bench.trial.execution_record import EventKind
from bench.trial.fault_log import read_fault_log
from bench.trial.row import Trial
from bench.trial.undeclared_knowledge import add_knowledge_hint

# Columns whose medians go into `extra_info`
COUNTS = ("messages", "announcements", "bytes", "causal_depth")
# Seconds: one tick of the engines' clocks. pytest-benchmark reads any change from 0 as infinite,
# even that to 0
MIN_TIME = 1e-9


def benchmark_trials(benchmark: Any, options: dict[str, Any]) -> list[Trial]:
    """Run the trials of one cell, and record the time of each as one round of `benchmark`."""
    if benchmark.disabled:
        options = options | {"trials": "1"}
    rows = run_cell(options)
    for row in rows:
        if row.is_broken or not row.is_elected:
            reason = row.error or f"{row.verdict}, {row.violations} safety violations"
            reason = add_knowledge_hint(reason, row.algorithm)
            raise AssertionError(f"trial {row.trial} (seed {row.seed}) failed: {reason}")

    first = rows[0]
    info = benchmark.extra_info
    for column in ("algorithm", "n", "fault", "detector", "engine", "delta_s"):
        info[column] = getattr(first, column)
    for column in COUNTS:
        info[column] = median_low(getattr(row, column) for row in rows)
    info["messages_min"] = min(row.messages for row in rows)
    info["messages_max"] = max(row.messages for row in rows)
    record_times(benchmark, [max(MIN_TIME, measure_election(row)) for row in rows])
    return rows


def run_cell(options: dict[str, Any]) -> list[Trial]:
    """Run the trials of one algorithm, size and fault without storing them."""
    options = dict(options)
    profile = options.pop("profile", "")
    check_known(options, "benchmark_election has been given")
    settings = single_trial_settings(options, profile)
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
    return sorted(rows, key=lambda row: row.trial)


def measure_election(row: Trial) -> float:
    """Return the seconds that the election of a trial took.

    After a fault that ends, such as a pause, the last node agrees only when it has ended. Then the
    time is that until the successor took office.
    """
    endings = (EventKind.RESUME, EventKind.HEAL, EventKind.RESTORE, EventKind.RECOVER)
    if not any(entry.action in endings for entry in read_fault_log(row.fault_log)):
        return time_to_agreement(row)
    if row.failover_s is None:
        hint = "there is no election to time; aim the fault at the leader, or make it longer"
        raise AssertionError(f"trial {row.trial} (seed {row.seed}) replaced no leader: {hint}")
    return row.failover_s


def time_to_agreement(row: Trial) -> float:
    """Return the seconds from the start, or from the fault, until all live nodes agreed."""
    return (row.detect_s or 0.0) + (row.elect_s or 0.0) + (row.agree_s or 0.0)


def record_times(benchmark: Any, times: list[float]) -> None:
    """Record durations (s) that were measured elsewhere as the rounds of `benchmark`.

    A timer around a trial would include forking the nodes and reading their logs. pytest-benchmark
    has no public way to submit a duration, so the fixture gets a clock that each round advances.
    """
    clock = [0.0]
    remaining = iter(times)

    def advance() -> None:
        # `--benchmark-cprofile` calls it once more
        clock[0] += next(remaining, 0.0)

    benchmark._timer = lambda: clock[0]
    benchmark.pedantic(advance, rounds=len(times))
