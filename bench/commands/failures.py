"""Print the trials of a run that violated a property, each failure once."""

from collections import defaultdict
from collections.abc import Hashable, Iterable

import click

from bench._support.plural import pluralize
from bench._support.shell_commands import format_command
from bench.engines.base.handler_errors import identify_error
from bench.runs.run_warnings import describe_failure
from bench.runs.storage.reader import stored_events
from bench.runs.storage.rerun_commands import format_replay
from bench.runs.storage.writer import Run
from bench.trial.row import Row, Trial
from bench.trial.undeclared_knowledge import list_knowledge_hints, list_timing_hints

MAX_LISTED_FAILURES = 10


def print_failures(run: Run, broken: Iterable[Row]) -> None:
    """Print each failure with the number of its trials, and a command that shows the smallest."""
    kept = set(stored_events(run.folder))
    groups = group_failures(broken)
    for rows in groups[:MAX_LISTED_FAILURES]:
        row = min(rows, key=lambda it: (it.trial not in kept, it.n, it.trial))
        where = f"trial {row.trial} ({row.algorithm}, n={row.n}, {row.fault})"
        if len(rows) > 1:
            where = f"{len(rows):,} trials failed like {where}"
        parts = [describe_failure(row).removeprefix(f"{row.algorithm}: ")]
        if isinstance(row, Trial):
            parts += list_knowledge_hints(row.algorithm)
            parts += list_timing_hints(row.algorithm, row.false_suspicions)
        if row.trial in kept:
            parts.append(f"inspect: {format_command('trace', run.folder, row.trial)}")
        elif replay := format_replay(run.folder, run.manifest, row.trial):
            parts.append(f"rerun: {replay}")
        click.echo(f"election-bench: {where}: {'; '.join(parts)}", err=True)
    if others := sum(map(len, groups[MAX_LISTED_FAILURES:])):
        click.echo(f"election-bench: and {pluralize(others, 'more trial')} failed", err=True)


def group_failures(broken: Iterable[Row]) -> list[list[Row]]:
    """Group the trials that failed in the same way, in the order of their numbers."""
    groups = defaultdict[Hashable, list[Row]](list)
    for row in sorted(broken, key=lambda it: it.trial):
        # The line that raises is the cause of an exception. Otherwise the fault is the best lead
        fault = None if row.error else row.fault
        groups[row.algorithm, fault, identify_error(describe_failure(row))].append(row)
    return list(groups.values())
