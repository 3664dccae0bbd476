"""Check the virtual clock: repeat a few of a run's trials on the wall clock.

The repetitions are no rows of the run, and cannot fail it. Only their times go into its manifest.
"""

from collections.abc import Iterable
from contextlib import suppress

from msgspec import UNSET
from msgspec.structs import replace

from bench.engines.base.interface import Job, Planned, Session
from bench.errors import ElectionBenchError
from bench.runs.plan.trial_numbering import Schedule
from bench.runs.storage.manifest import ClockPair
from bench.trial.faults.spec import read_fault
from bench.trial.row import Row, Trial

CHECKED_NODES = 5  # so few that they seldom wait for a core
CHECKED_FAULTS = ("none", "leader-crash")
MAX_CHECKED_TRIALS = 12
MAX_HORIZON_S = 10.0  # long timeouts cost real time here


def check_clock(session: Session, schedule: Schedule, rows: Iterable[Row]) -> list[ClockPair]:
    """Repeat some of the finished `rows` on the wall clock, and return the times on both clocks."""
    virtual = choose_trials(schedule, rows)
    planned = [on_wall_clock(schedule.make(trial)) for trial in virtual]
    wall = dict[int, float | None]()
    with suppress(ElectionBenchError, OSError):
        for row, _, _ in session.run(Job("", frozenset()), planned):
            wall[row.trial] = read_time(row)
    return [ClockPair(trial, time, wall.get(trial)) for trial, time in virtual.items()]


def choose_trials(schedule: Schedule, rows: Iterable[Row]) -> dict[int, float]:
    """Return the time (s) of the first trial of each algorithm and fault, by its number."""
    chosen = dict[tuple[str, str], tuple[int, float]]()
    for row in sorted(rows, key=lambda it: it.trial):
        is_wanted = schedule.grid_of(row.trial).check_clock
        is_plain = row.n == CHECKED_NODES and read_fault(row.fault).key in CHECKED_FAULTS
        if is_wanted and is_plain and (time := read_time(row)):
            chosen.setdefault((row.algorithm, row.fault), (row.trial, time))
    return dict(list(chosen.values())[:MAX_CHECKED_TRIALS])


def on_wall_clock(planned: Planned) -> Planned:
    horizon = min(planned.scenario.horizon, MAX_HORIZON_S)
    scenario = replace(planned.scenario, virtual_clock=UNSET, horizon=horizon)
    return replace(planned, scenario=scenario)


def read_time(row: Row) -> float | None:
    """Return the downtime (s) under a fault, or else the election latency, if there is one."""
    if not isinstance(row, Trial) or row.elect_s is None or row.agree_s is None:
        return None
    return row.downtime_s if row.faults_fired else row.elect_s + row.agree_s
