"""Run or replay trials, and print the outcome."""

import math
import time
from collections import Counter
from collections.abc import Iterable, Sequence
from itertools import chain
from pathlib import Path
from typing import TYPE_CHECKING, Any, TextIO

import click
import msgspec

from bench._support.ci_output import append_markdown
from bench._support.plural import pluralize
from bench._support.shell_commands import format_command
from bench.commands.progress import Progress, estimate_tail
from bench.engines.base.clock import Clock
from bench.engines.base.interface import Planned, Settings
from bench.errors import HarnessError
from bench.runs.past.stored_trials import describe_corrections
from bench.runs.plan.time_budget import TimeBudget
from bench.runs.run_warnings import RunWarnings, describe_failure, format_exclusions
from bench.runs.single_trial import repeat_with_log, rerun_trial
from bench.runs.start_or_resume import describe_source_changes
from bench.runs.storage.reader import read_manifest, read_rows, stored_events
from bench.runs.storage.rerun_commands import format_replay, format_resume
from bench.runs.storage.writer import Run
from bench.runs.sweep import store_projections, sweep
from bench.trial.events import Log
from bench.trial.row import Row, SystemTrial, Trial, list_cells
from bench.trial.tolerated_failure_rate import FailureRateTracker
from bench.trial.undeclared_knowledge import list_knowledge_hints, list_timing_hints

if TYPE_CHECKING:
    from bench.engines.base.run_on_dask import Cluster
    from bench.report.data.results import Results

MAX_LISTED_FAILURES = 10  # failed trials that are listed by number
MAX_SUMMARY_WIDTH = 100  # columns

# Columns of a row that `replay` shows
REPLAY_COLUMNS = (
    "verdict",
    "stop",
    "leader",
    "term",
    "violations",
    "within_model",
    "faults_planned",
    "faults_fired",
    "fault_log",
    "cut_outcome",
    "messages",
    "announcements",
    "stale_messages",
    "lost",
    "dropped",
    "epochs",
    "timeouts",
    "churn",
    "false_suspicions",
    "leaderless_s",
    "overlap_s",
    "outage_s",
    "acked_lost",
    "stale_s",
    "stale_accepted",
    "error",
    "guard",
)
RARE_COLUMNS = ("cut_outcome", "guard")  # are shown only if they have a value


class RunVerdict:
    """The verdict on a run, accumulated from its rows."""

    def __init__(self, earlier: Iterable[Row]) -> None:
        self.notices = RunWarnings()
        self.failure_rate = FailureRateTracker()
        self.broken: list[Row] = []
        # Trial counts by the reason why they are invalid; valid trials have None
        self.invalid_reasons = Counter[str | None]()
        # The table of real systems is printed even without a report
        self.has_real_systems = False
        # A resumed run is judged as a whole
        for row in earlier:
            self.judge(row)

    def judge(self, row: Row) -> None:
        """Add a row to the verdict."""
        if row.is_broken:
            self.broken.append(row)
        self.failure_rate.note(row)
        self.invalid_reasons[row.invalid_reason or None] += 1

    def no_valid_trial_reason(self) -> str | None:
        """Return why no trial is valid, or None if one is or none has run."""
        if not self.invalid_reasons or self.invalid_reasons[None]:
            return None
        reasons = [
            f"{count:,} {reason}" for reason, count in self.invalid_reasons.items() if reason
        ]
        return f"no trial of this run is valid: {'; '.join(reasons)}"

    def note(self, planned: Planned, row: Row) -> None:
        """Record a trial that has just ended."""
        self.judge(row)
        self.notices.note(planned, row)
        if isinstance(row, SystemTrial):
            self.has_real_systems = True


# -- a run ---------------------------------------------------------------------------------------


# One argument for each option that the settings do not store
def run_and_show(  # noqa: PLR0913
    run: Run,
    settings: Settings,
    as_json: TextIO | None,
    report: bool,
    cluster: "Cluster | None",
    budget: TimeBudget | None,
    markdown: Path | None = None,
    show_projections: bool = False,
) -> int:
    """Run the missing trials and print the outcome, or only the new rows `as_json`.

    Returns the exit code.
    """
    progress = Progress(run.folder.name, budget, estimate_tail(settings, report))
    start = time.monotonic()
    verdict = RunVerdict(read_rows(run.folder) if run.done else [])
    try:
        for planned, row in sweep(run, settings, progress.begin, cluster, budget, progress.plan):
            progress.finish(planned)
            if as_json:
                click.echo(msgspec.json.encode(list_cells(row)), file=as_json)
            verdict.note(planned, row)
        progress.measure_pace()
        if settings.project:
            progress.describe("simulating a machine for each node")
            began = time.monotonic()
            store_projections(run, settings)
            progress.paces["projection"] = round(time.monotonic() - began, 3)
    except (KeyboardInterrupt, HarnessError) as end:
        progress.close()
        return report_early_stop(run, end, budget)
    progress.describe("drawing figures and report" if report else "")
    taken = time.monotonic() - start
    run.manifest.pace |= progress.paces
    run.write_manifest()
    needs_table = (verdict.has_real_systems or show_projections) and not as_json
    path, results = write_report(run, report, read=report or needs_table or bool(markdown))
    progress.close()
    if markdown and results:
        from bench.report.text.markdown_summary import list_markdown_parts

        append_markdown(markdown, list_markdown_parts(results))

    click.echo(f"{pluralize(progress.finished, 'trial')} after {taken:.1f} s", err=True)
    is_brief = settings.brief and report and not as_json
    print_warnings(run, settings, verdict.notices, is_brief)
    if not as_json:
        show_summary(run.folder, path, results, report, is_brief, show_projections)
    broken = [*verdict.broken, *verdict.failure_rate.excess_failures()]
    print_failures(run, broken)
    no_valid_trial = verdict.no_valid_trial_reason()
    if no_valid_trial:
        click.echo(f"election-bench: {no_valid_trial}", err=True)
    return 1 if broken or no_valid_trial else 0


def print_warnings(
    run: Run, settings: Settings, notices: RunWarnings, is_brief: bool = False
) -> None:
    """Print warnings about the trials, about changed code, and about what was skipped."""
    changes = chain(*(describe_source_changes(run.manifest, name) for name in settings.names))
    for notice in (*notices.messages(is_brief), *dict.fromkeys(changes)):
        click.echo(f"election-bench: {notice}", err=True)
    for reason in run.manifest.skipped:
        click.echo(f"SKIPPED {reason}", err=True)
    if is_brief:
        return
    for line in format_exclusions(run.manifest.not_applicable):
        click.echo(line, err=True)


def write_report(run: Run, report: bool, read: bool) -> tuple[Path, "Results | None"]:
    """Write the report of a run if `report` is set.

    Returns the path of the report or the rows, and the results if they were `read`.
    """
    rows = run.folder / "trials.csv"
    if not read:
        return rows, None
    began = time.monotonic()
    from bench.report.data.load import load_results

    results = load_results(run.folder, compact=True)
    if not report:
        return rows, results
    from bench.report.page.html_report import build_report

    path = build_report(results)
    # In seconds
    run.manifest.pace["report"] = round(time.monotonic() - began, 3)
    run.write_manifest()
    return path, results


def show_summary(  # noqa: PLR0913 (a switch for each part)
    folder: Path,
    path: Path,
    results: "Results | None",
    report: bool,
    is_brief: bool = False,
    show_projections: bool = False,
) -> None:
    """Print the summary tables, the path of the result, and how to inspect a trial."""
    if results is not None:
        from bench._support.text_tables import console, print_rows
        from bench.report.systems.text_table import LATE_ACTS, SYSTEM_COLUMNS, list_systems
        from bench.report.text.terminal_summary import print_projections, summary_table

        systems = list_systems(results)
        if systems:
            print_rows(SYSTEM_COLUMNS, systems)
            print(LATE_ACTS)
        if report:
            terminal = console()
            terminal.print_trimmed(summary_table(results, min(terminal.width, MAX_SUMMARY_WIDTH)))
        if show_projections:
            print_projections(results)
    if report:
        click.echo(f"values as CSV: {folder / 'summary.csv'}")
    if report and (folder / "figures").is_dir():
        click.echo(f"plots as PNG: {folder / 'figures'}")
    click.echo(f"{'report' if report else 'rows'}: {path}")
    kept = stored_events(folder)
    if kept and not is_brief:
        shown = format_command("trace", folder, kept[0], "-o", "trial.svg")
        click.echo(f"one trial: {shown} (trials with stored events: {len(kept)})")


def report_early_stop(run: Run, end: BaseException, budget: TimeBudget | None) -> int:
    """Print why a run stopped early and how to resume it, and return the exit code.

    A run with a time budget resumes with the rest of that budget.
    """
    rest: tuple[str, ...] = ()
    if budget and budget.remaining_seconds():
        rest = ("--for", f"{math.ceil(budget.remaining_seconds())}s")
    resume = format_resume(run.folder, run.manifest, *rest)
    if isinstance(end, HarnessError):
        reason = f"the harness failed: {end}"
        code = 3
    else:
        reason = f"interrupted with {pluralize(len(run.done), 'trial')} kept"
        code = 130
    click.echo(f"election-bench: {reason}; resume with: {resume}", err=True)
    return code


def print_failures(run: Run, broken: Sequence[Row]) -> None:
    """List the first trials that violated a property, with commands to trace and replay."""
    kept = stored_events(run.folder)
    for row in broken[:MAX_LISTED_FAILURES]:
        where = f"trial {row.trial} ({row.algorithm}, n={row.n}, {row.fault})"
        parts = [describe_failure(row)]
        if isinstance(row, Trial):
            parts += list_knowledge_hints(row.algorithm)
            parts += list_timing_hints(row.algorithm, row.false_suspicions)
        if row.trial in kept:
            parts.append(f"inspect: {format_command('trace', run.folder, row.trial)}")
        if replay := format_replay(run.folder, run.manifest, row.trial):
            parts.append(f"rerun: {replay}")
        click.echo(f"election-bench: {where}: {'; '.join(parts)}", err=True)
    if len(broken) > MAX_LISTED_FAILURES:
        click.echo(
            f"election-bench: and {len(broken) - MAX_LISTED_FAILURES} more such trials", err=True
        )


# -- one trial -----------------------------------------------------------------------------------


def replay_and_show(
    folder: Path, trial: int, named: str, as_json: TextIO | None, out: Path | None = None
) -> int:
    """Replay one stored trial, print it beside the stored row, and return the exit code.

    With `out`, also write its trace to that file.
    """
    from bench.trace.causes import TOO_MANY_EVENTS, list_causes
    from bench.trace.print_or_export import save

    if out is None:
        row, _, log = repeat_with_log(folder, trial, named, wants_log=not as_json)
    else:
        kept = list[Log]()
        row, _ = rerun_trial(folder, trial, named, keep=kept.append)
        (log,) = kept
        save(log, out)
        click.echo(f"trace: {out.absolute()}", err=True)
    stored = next((row for row in read_rows(folder) if row.trial == trial), row)
    edits = describe_source_changes(read_manifest(folder), row.algorithm)
    for change in (*edits, *describe_corrections(read_manifest(folder), [stored])):
        click.echo(f"election-bench: {change}", err=True)
    if as_json:
        click.echo(msgspec.json.encode(list_cells(row)), file=as_json)
        return int(row.is_broken)
    is_virtual = isinstance(row, Trial) and row.option_clock == Clock.VIRTUAL
    clock = "virtual clock" if is_virtual else ""
    what = (row.algorithm, f"n={row.n}", row.fault, row.detector, clock, f"seed {row.seed}")
    click.echo(", ".join(filter(None, what)))
    for column in REPLAY_COLUMNS:
        if hasattr(row, column) and (column not in RARE_COLUMNS or getattr(stored, column)):
            now = read_cell(row, column)
            before = read_cell(stored, column)
            difference = f"   (stored: {before})" if before != now else ""
            click.echo(f"  {column:18} {now}{difference}")
    if isinstance(row, Trial):
        click.echo("\n".join(list_causes(log)) if log else TOO_MANY_EVENTS)
    return int(row.is_broken)


def read_cell(row: Row, column: str) -> Any:
    """Return a column of a row, or an empty string if it is None."""
    value = getattr(row, column)
    return "" if value is None else value
