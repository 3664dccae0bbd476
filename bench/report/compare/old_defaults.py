"""Explain why the same command gave two runs other conditions: the defaults have changed."""

from bench._support.shell_commands import format_command
from bench.report.data.results import Results


def advise_old_defaults(first: Results, second: Results) -> str | None:
    """Say how to repeat a run with the defaults of an earlier release, if only one has them."""
    older, newer = (first, second) if first.metadata.old_defaults else (second, first)
    then, now = older.metadata.settings, newer.metadata.settings
    if not older.metadata.old_defaults or newer.metadata.old_defaults or not then or not now:
        return None
    if now.profile != "default":
        return None
    how = "add --profile pipes"
    # No profile has the conditions of such an overview
    if then.brief and then.latency:
        how = f"use {format_command('replay', older.folder, *then.algorithm_arguments)}"
    return f"{older.folder.name} has the defaults from before 0.11.0; to run with those, {how}"
