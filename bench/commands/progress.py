"""Show the progress of a run and its remaining time."""

import math
import sys
import time
from collections.abc import Container, Sequence
from typing import TYPE_CHECKING

import click

from bench._support.plural import pluralize
from bench.engines.base.interface import Planned, Settings
from bench.runs.plan.duration_estimate import Estimate, read_pace
from bench.runs.plan.time_budget import MIN_TRIALS, TimeBudget
from bench.runs.plan.trial_numbering import Schedule

if TYPE_CHECKING:
    from rich.progress import Progress as Bar

MIN_PACE_SAMPLE_S = 0.5  # shorter batches say too little about an engine's speed
LINE_INTERVAL_S = 5.0  # between two lines of progress in a pipe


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
        return f"{plan} instead of {given}, because each combination gets at least {MIN_TRIALS}"
    return f"{plan}; then more, up to {given} in total"


def forecast(settings: Settings, done: Container[int], budget: TimeBudget | None = None) -> str:
    """Describe the remaining work of a run without running it."""
    trials = 0
    seconds = 0.0
    for engine in {grid.engine for grid in settings.grids}:
        planned = Schedule(settings, {}).select(engine).without(done)
        missing, _ = planned.split_runnable()
        trials += len(missing)
        seconds += Estimate(missing, read_pace(engine)).remaining_seconds(0)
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
    """The progress display, always on stderr.

    On a terminal it is a bar with the remaining time, otherwise one line per cell.
    """

    def __init__(self, label: str, budget: TimeBudget | None = None) -> None:
        self.budget = budget
        self.left = Countdown()
        if budget:
            self.left.until = budget.end
        # The engine's current batch of trials, and when it began
        self.missing: Sequence[Planned] = []
        self.began = time.monotonic()
        self.estimate = Estimate()
        # Finished trials: in total, and before this batch
        self.finished = 0
        self.before = 0
        # Engines that have started, and the ratio of actual to expected time of each
        self.begun = set[str]()
        self.paces = dict[str, float]()
        self.printed = self.began  # when the last line was printed
        self.bar: Bar | None = None
        if sys.stderr.isatty():
            self.draw_bar(label)
        else:
            click.echo(f"{label}: calibrating", err=True)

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

    def begin(self, missing: Schedule) -> None:
        """Start an engine's next batch of trials. The machine is calibrated by now."""
        if not missing:
            return
        self.measure_pace()
        engine = missing[0].engine
        is_new = engine not in self.begun
        self.begun.add(engine)
        self.missing = missing
        self.before = self.finished
        # An estimate takes a second, too long to repeat for every batch
        self.estimate = Estimate(missing, read_pace(engine)) if is_new else Estimate()
        self.began = time.monotonic()
        if is_new:
            plan = describe_plan(len(missing), self.estimate.remaining_seconds(0), self.budget)
            click.echo(plan, err=True)
        elif self.bar is None:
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
        self.show(planned)

    def show(self, latest: Planned | None = None) -> None:
        """Show the trial that finished last, and the remaining time."""
        over = self.finished - self.before
        if over == len(self.missing):
            return
        now = time.monotonic()
        self.left.until = now + self.estimate.remaining_seconds(now - self.began)
        if self.budget:
            self.left.until = max(self.left.until, self.budget.end)
        if self.bar is not None:
            scenario = (latest or self.missing[0]).scenario
            total = self.before + len(self.missing)
            self.bar.update(
                self.task,
                completed=self.finished,
                total=total,
                count=f"{self.finished:{len(str(total))}}/{total}",
                description=f"n={scenario.n} {scenario.algorithm} {scenario.fault}",
            )
        elif self.estimate.left:
            self.print_line(over, now)

    def print_line(self, over: int, now: float) -> None:
        """Print how far the run is, at most once per `LINE_INTERVAL_S`."""
        if now < self.printed + LINE_INTERVAL_S:
            return
        self.printed = now
        count = f"{over:,} of {len(self.missing):,} trials after {now - self.began:.0f} s"
        click.echo(f"{count}, about {self.left}", err=True)

    def describe(self, what: str) -> None:
        """Show what the command is doing after the last trial."""
        if self.budget is None:
            self.left.until = None
        if self.bar is not None:
            self.bar.update(self.task, completed=self.finished, description=what)

    def close(self) -> None:
        """Restore the terminal."""
        if self.bar is not None:
            self.bar.stop()
