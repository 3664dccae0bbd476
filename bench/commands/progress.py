"""Show the progress of a run and its remaining time."""

import math
import sys
import time
from collections.abc import Container, Sequence
from typing import TYPE_CHECKING

import click

from bench._support.plural import pluralize
from bench._support.progress_clock import note_progress, progress_by_clock
from bench.engines.base.interface import Planned, Settings
from bench.runs.plan.duration_estimate import Estimate, estimate_report, read_pace
from bench.runs.plan.time_budget import MIN_TRIALS, TimeBudget
from bench.runs.plan.trial_numbering import Schedule

if TYPE_CHECKING:
    from rich.progress import Progress as Bar

MIN_PACE_SAMPLE_S = 0.5  # shorter batches say too little about an engine's speed
DEFAULT_PROJECTION_SECONDS = 22.0  # unless an earlier run on this machine measured it
# The start of processes, which no estimate has, can be most of a shorter run
MIN_ANNOUNCED_S = 3.0
# Trials finish in bursts, so the measured rate begins with so many seconds at the predicted one
PRIOR_S = 1.0


def format_duration(seconds: float) -> str:
    """Format a duration, such as `7 s`, `3 min 20 s` or `1 h 5 min`."""
    whole = math.ceil(seconds)
    if whole < 60:
        return f"{whole} s"
    if whole < 3600:
        return f"{whole // 60} min {whole % 60} s"
    return f"{whole // 3600} h {whole % 3600 // 60} min"


def describe_plan(trials: int, seconds: float, budget: TimeBudget | None = None) -> str:
    """Describe the size and the expected duration of a run in one line."""
    plan = f"{pluralize(trials, 'trial')}, about {format_duration(seconds)}"
    if budget is None:
        return plan
    given = format_duration(budget.given)
    if seconds > budget.given:
        reason = f"each combination gets at least {MIN_TRIALS}"
        if budget.report:
            reason += f", and the report takes about {format_duration(budget.report)}"
        return f"{plan} instead of {given}, because {reason}"
    return f"{plan}; then more, up to {given} in total"


def estimate_tail(settings: Settings, report: bool) -> float:
    """Predict the seconds that a run needs after its last trial, for projections and report."""
    seconds = estimate_report(settings) if report else 0.0
    if settings.project:
        seconds += read_pace("projection", usual=DEFAULT_PROJECTION_SECONDS)
    return seconds


def forecast(
    settings: Settings, done: Container[int], budget: TimeBudget | None = None, report: bool = True
) -> str:
    """Describe the remaining work of a run without running it."""
    trials = 0
    seconds = estimate_tail(settings, report)
    for engine in {grid.engine for grid in settings.grids}:
        planned = Schedule(settings, {}).select(engine).without(done)
        missing, _ = planned.split_runnable()
        trials += len(missing)
        seconds += Estimate(missing, read_pace(engine)).remaining_seconds()
    return describe_plan(trials, seconds, budget)


class Countdown:
    """The time left until a deadline, computed whenever it is formatted."""

    until: float | None = None

    def __format__(self, spec: str) -> str:
        if self.until is None:
            return format("", spec)
        left = max(0.0, self.until - time.monotonic())
        return format(f"{format_duration(left)} left", spec)


class Progress:
    """The progress of a whole run, over all of its engines, always on stderr.

    On a terminal it is one bar with the remaining time, otherwise a line now and then. The run is
    expected to take `tail` seconds after its last trial.
    """

    def __init__(self, label: str, budget: TimeBudget | None = None, tail: float = 0.0) -> None:
        self.budget = budget
        self.tail = tail
        self.left = Countdown()
        if budget:
            self.left.until = budget.end
        self.estimates = list[Estimate]()  # of all engines
        # The estimates of the engines that have not begun
        self.waiting = dict[str, Estimate]()
        # The current batch of trials, and when it began
        self.missing: Sequence[Planned] = []
        self.began = time.monotonic()
        self.estimate = Estimate()
        self.finished = 0  # trials
        # The time and `done_seconds` at the first finished trial, which also paid for the start
        self.first: tuple[float, float] | None = None
        self.slowdown = 1.0  # the ratio of actual to predicted time since then
        self.paces = dict[str, float]()  # the ratio of actual to expected time of each engine
        self.bar: Bar | None = None
        if sys.stderr.isatty():
            self.draw_bar(label)
        else:
            click.echo(f"{label}: calibrating", err=True)
            if command := click.get_current_context(silent=True):
                command.with_resource(progress_by_clock())
            note_progress("calibrating")

    def draw_bar(self, label: str) -> None:
        """Start the progress bar."""
        from rich.console import Console
        from rich.progress import BarColumn, TextColumn
        from rich.progress import Progress as Bar
        from rich.table import Column

        one_line = Column(no_wrap=True, overflow="ellipsis")
        self.bar = Bar(
            BarColumn(24),
            TextColumn("{task.fields[count]} {task.fields[left]:>12}"),
            TextColumn("{task.description}", table_column=one_line),
            console=Console(stderr=True),
            transient=True,
        )
        self.task = self.bar.add_task(f"{label}: calibrating", total=None, count="", left=self.left)
        self.bar.start()

    def plan(self, batches: Sequence[Schedule]) -> None:
        """Estimate the trials of all engines before the first runs. The machine is calibrated."""
        total = sum(map(len, batches))
        for missing in filter(None, batches):
            engine = missing[0].engine
            self.waiting[engine] = Estimate(missing, read_pace(engine))
        self.estimates = list(self.waiting.values())
        seconds = self.remaining_seconds()
        if total and self.bar is None and seconds < MIN_ANNOUNCED_S and not self.budget:
            click.echo(pluralize(total, "trial"), err=True)
        elif total and self.bar is None:
            click.echo(describe_plan(total, seconds, self.budget), err=True)
        elif total and self.budget and self.bar is not None:
            self.bar.console.print(describe_plan(total, seconds, self.budget), highlight=False)

    def done_seconds(self) -> float:
        """Return the seconds that were predicted for the finished trials."""
        return sum(it.pace * it.done for it in self.estimates)

    def remaining_seconds(self) -> float:
        """Return the seconds that were predicted for the other trials, and for what follows."""
        return sum(it.remaining_seconds() for it in self.estimates) + self.tail

    def begin(self, missing: Schedule) -> None:
        """Start an engine's next batch of trials."""
        if not missing:
            return
        self.measure_pace()
        self.missing = missing
        self.began = time.monotonic()
        # Only a time budget gives an engine further batches, and then it says how long they take
        estimate = self.waiting.pop(missing[0].engine, None)
        self.estimate = estimate or Estimate()
        if estimate is None and self.bar is None:
            click.echo(f"{pluralize(self.finished, 'trial')}, {self.left}", err=True)
        self.show()

    def measure_pace(self) -> None:
        """Record the ratio of actual to expected time for the finished batch."""
        if self.missing and self.estimate.done > MIN_PACE_SAMPLE_S:
            taken = time.monotonic() - self.began
            self.paces[self.missing[0].engine] = round(taken / self.estimate.done, 3)

    def finish(self, planned: Planned) -> None:
        """Count a finished trial."""
        self.finished += 1
        self.estimate.finish(planned)
        if self.estimate in self.estimates:  # the further turns of a time budget have no prediction
            self.measure_slowdown()
        self.show(planned)

    def measure_slowdown(self) -> None:
        """Compare the time since the first finished trial with the prediction for that work."""
        now = time.monotonic()
        self.first = self.first or (now, self.done_seconds())
        since, done_before = self.first
        predicted = self.done_seconds() - done_before
        self.slowdown = (now - since + PRIOR_S) / (predicted + PRIOR_S)

    def show(self, latest: Planned | None = None) -> None:
        """Show the trial that finished last, and the remaining time."""
        self.left.until = time.monotonic() + self.slowdown * self.remaining_seconds()
        if self.budget:
            self.left.until = max(self.left.until, self.budget.end)
        if self.bar is not None:
            scenario = (latest or self.missing[0]).scenario
            self.update_bar(f"n={scenario.n} {scenario.algorithm} {scenario.fault}")
        note_progress(self)

    def update_bar(self, description: str) -> None:
        assert self.bar is not None
        done = self.percent
        self.bar.update(
            self.task, completed=done, total=100, count=f"{done:3}%", description=description
        )

    @property
    def fraction(self) -> float:
        """Return the finished work over all work, both in predicted seconds.

        A count would mislead, because some trials take a thousand times as long as others.
        """
        done = self.done_seconds()
        total = done + self.remaining_seconds()
        finished = done / total if total else 1.0
        if self.budget is None:
            return finished
        # After its first turn, the work of such a run is to use up its time
        spent = 1 - self.budget.remaining_seconds() / self.budget.given
        is_first_turn = self.estimate in self.estimates
        return min(finished, spent) if is_first_turn else spent

    @property
    def percent(self) -> int:
        """Return `fraction` rounded down, but not for the rounding errors of its sums."""
        return math.floor(round(100 * self.fraction, 6))

    def __str__(self) -> str:
        """Say how far the run is, and the time left unless that prediction has passed."""
        if self.left.until is None or self.left.until < time.monotonic():
            return f"{self.percent}% done"
        return f"{self.percent}% done, about {self.left}"

    def describe(self, what: str) -> None:
        """Show what the command is doing after the last trial."""
        if self.budget is None and not self.tail:
            self.left.until = None
        if self.bar is not None:
            self.update_bar(what)
        note_progress(what or self)

    def close(self) -> None:
        """Restore the terminal."""
        if self.bar is not None:
            self.bar.stop()
