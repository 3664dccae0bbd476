"""Measure the most quoted cells of real systems again, and publish them.

python -m bench.tools.studies.systems [--for 19m] [--only NAME,...]

It runs the profile `systems-core` into `results/systems-core`, in the order of the profile, and continues there when it
is started again. When the time is up, each cell that has all of its trials joins that cell in `results/systems`, and
the report, the picture and the pages are rewritten. The machine should be idle.
"""

import argparse
import time
from collections import defaultdict
from collections.abc import Sequence
from contextlib import closing
from pathlib import Path
from subprocess import run
from sys import executable

import msgspec

from bench._support.host.adaptive_pool import run_concurrently
from bench.engines.base.interface import Planned, Settings
from bench.report.page.html_report import build_report
from bench.runs.options.profiles import read_profile
from bench.runs.options.settings import make_settings
from bench.runs.plan.trial_numbering import Schedule
from bench.runs.start_or_resume import git_revision, start_run
from bench.runs.storage.reader import read_rows
from bench.runs.storage.writer import Run
from bench.services import STAND_IN
from bench.services.harness.options_and_rows import SystemWorker, make_system_row, skip_reason
from bench.trial.execution_record import StopReason
from bench.trial.format_names_and_units import split_duration
from bench.trial.network.latency import seconds
from bench.trial.row import Row, SystemTrial
from tests import ROOT

PROFILE = "systems-core"
STORED = ROOT / "results" / "systems"
MIN_TRIALS = 5
FIRST_TRIAL = 100_000  # numbers from here on were measured again
SIDE_BY_SIDE = 4  # a trial uses about 0.15 of a core [measured]
IDLE_PERCENT = 70  # more trials start only while the machine is this idle

Cell = tuple[str, str, int, str]


def cell_of(row: Row) -> Cell:
    """Return a row's cell without the fault's duration: the report gives each duration of one system a column."""
    fault, _ = split_duration(row.fault)
    return row.algorithm, row.parameters, row.n, fault


def uses_stand_in(row: Row) -> bool:
    return isinstance(row, SystemTrial) and STAND_IN in row.version


def list_due(settings: Settings, done: Sequence[int], only: Sequence[str]) -> list[Planned]:
    """List the trials that are missing and can run here, and print why others cannot."""
    due = []
    reasons = dict[str, None]()
    for planned in Schedule(settings, {}):
        if planned.trial in done or (only and planned.scenario.algorithm not in only):
            continue
        if reason := skip_reason(planned.scenario):
            reasons[reason] = None
        else:
            due.append(planned)
    for reason in reasons:
        print("SKIPPED", reason)
    return due


def measure(new: Run, due: list[Planned], deadline: float, side_by_side: int) -> list[Planned]:
    """Run trials until the monotonic `deadline`, and return those that were disturbed or could not start."""
    again = []
    results = run_concurrently([one.scenario for one in due], SystemWorker, side_by_side, IDLE_PERCENT)
    with closing(results):  # type: ignore[type-var]  # it is a generator
        for index, result in results:
            one = due[index]
            row = make_system_row(result, one.scenario, STORED.name, one.trial, one.rep)
            if row.disturbed or row.stop == StopReason.ERROR or row.faults_fired < row.faults_planned:
                again.append(one)
            else:
                new.append(row, [])
            print(*cell_of(row), row.verdict, row.failover_s, f"load {row.load}", row.error, flush=True)
            if time.monotonic() > deadline:
                break
    return again


def is_superseded(old: Row, new: Row) -> bool:
    """Return whether a row found nothing under a fault that now has another duration."""
    found_nothing = old.verdict == "elected" and not old.overlap_s
    return found_nothing and old.fault != new.fault


def merge_rows(old: Sequence[Row], new: Sequence[Row], min_trials: int) -> list[Row]:
    """Add the cells of which `new` has enough trials.

    Figures of a stand-in are never added, and all of them go once the real server was measured.
    """
    cells = defaultdict[Cell, list[Row]](list)
    for row in new:
        if not uses_stand_in(row):
            cells[cell_of(row)].append(row)
    complete = {cell: rows for cell, rows in cells.items() if len(rows) >= min_trials}
    measured = {name for name, *_ in complete}

    kept = []
    for row in old:
        if uses_stand_in(row) and row.algorithm in measured:
            continue
        if cell_of(row) not in complete or not is_superseded(row, complete[cell_of(row)][0]):
            kept.append(row)
    first = max(FIRST_TRIAL, *(row.trial + 1 for row in kept))
    added = sorted((row for rows in complete.values() for row in rows), key=lambda row: row.trial)
    return kept + [msgspec.structs.replace(row, trial=first + at) for at, row in enumerate(added)]


def publish(new: Run, folder: Path, min_trials: int) -> None:
    """Merge the new rows into the stored run, and rewrite its report."""
    with closing(Run.resume(folder)) as stored:
        rows = merge_rows(read_rows(folder), read_rows(new.folder), min_trials)
        stored.write_tables(rows, [])
        stored.manifest.trials = len(rows)
        stored.manifest.other_keys["remeasured"] = {
            "created": new.manifest.created,
            "command": new.manifest.command,
            "revision": git_revision(),
            "first_trial": FIRST_TRIAL,
        }
        stored.write_manifest()
        for backup in folder.glob("*.csv.*"):  # git has the former rows
            backup.unlink()
    print(sum(row.trial >= FIRST_TRIAL for row in rows), "trials were measured again:", build_report(folder))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument(
        "--for", dest="duration", type=seconds, default="19m", help="stop after this long (%(default)s)"
    )
    parser.add_argument("--only", default="", metavar="NAMES", help="only these systems")
    parser.add_argument("--trials", type=int, default=MIN_TRIALS, help="of each cell (%(default)s)")
    parser.add_argument("--side-by-side", type=int, default=SIDE_BY_SIDE, metavar="TRIALS", help="(%(default)s)")
    parser.add_argument("--out", type=Path, default=ROOT / "results" / PROFILE, help="for the new rows")
    options = parser.parse_args()

    deadline = time.monotonic() + options.duration
    settings = make_settings(read_profile(PROFILE) | {"trials": options.trials}, PROFILE, chosen=False)
    if (options.out / "manifest.json").exists():
        new = Run.resume(options.out)
    else:
        new = start_run(settings, str(options.out), "python -m bench.tools.studies.systems")
    due = list_due(settings, list(new.done), options.only.split(",") if options.only else [])
    while due and time.monotonic() < deadline:
        again = measure(new, due, deadline, options.side_by_side)
        due = again if len(again) < len(due) else []
    publish(new, STORED, options.trials)
    run([executable, "-m", "bench.tools.docs.pages", "choose", "systems"], cwd=ROOT, check=True)


if __name__ == "__main__":
    main()
