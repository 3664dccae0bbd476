"""Print one trial as text, or write it to a file in any supported format."""

from pathlib import Path

import click

from bench._support.atomic_write import replace_file
from bench._support.plural import pluralize
from bench._support.shared_paths import Viewpoint, share_text, sharing
from bench.errors import BadInputError
from bench.trace.causes import list_causes
from bench.trace.exports import format_perfetto, format_shiviz
from bench.trace.narration import (
    describe_without_heartbeats,
    find_hidden_heartbeats,
    group_violations,
)
from bench.trial.critical_path.find_path import find_critical_path
from bench.trial.events import LINK_EVENTS, MESSAGE_EVENTS, Log
from bench.trial.labels import NAMED_OPTIONS
from bench.trial.row import DEADLOCK

SUFFIXES = {
    ".txt": "text",
    ".html": "a player to step through, in a browser",
    ".gif": "the same, animated",
    ".svg": "space-time diagram",
    ".png": "space-time diagram",
    ".pdf": "space-time diagram",
    ".json": "Perfetto or chrome://tracing",
    ".log": "ShiViz",
}


def format_trace(log: Log) -> str:
    """Return a trial as text, one line per event.

    A line has the time in ms since the measured interval began, the node, the event and the
    message's identifier. Heartbeats are left out, but not their effects. The critical path and
    the messages by type follow.
    """
    scenario = log.scenario
    has_variants = log.label or scenario.algorithm in NAMED_OPTIONS
    algorithm = log.variant_label if has_variants else scenario.algorithm
    what = f"{algorithm}, n={scenario.n}, {scenario.fault}, {log.engine}"
    if scenario.virtual_clock:
        what += ", virtual clock"
    counts = f"{pluralize(log.messages, 'message')}, {pluralize(log.violations, 'violation')}"
    lines = [f"{what}, seed {scenario.seed}: {log.ending}, {counts}"]
    path = find_critical_path(log)
    if hidden := len(find_hidden_heartbeats(log, path)):
        lines.append(f"{hidden} heartbeats are not shown, nor timers without another effect")
    lines.append(f"{log.clock:>20}")

    names = [f"node {identity}" for identity in scenario.ids]
    width = max(map(len, names))
    violations = group_violations(log)
    for event, words in describe_without_heartbeats(log, path):
        time = (event.time - log.began) / 1e6
        name = ""
        if event.node >= 0 and event.what not in LINK_EVENTS:
            name = names[event.node]
        which = ""
        if event.what in MESSAGE_EVENTS:
            source, number = event.message
            which = f"  [{scenario.ids[source]}#{number}]"
        lines.append(f"{time:14.6f}  {name:{width}}  {words}{which}")
        lines += [f"{'':14}  {wrong}" for wrong in violations.get(id(event), ())]
    return "\n".join([*lines, *list_causes(log, path), *_list_closing_lines(log)]) + "\n"


def _list_closing_lines(log: Log) -> list[str]:
    """Return the very last lines: what the log lacks, and a deadlock or an error."""
    lines = []
    if log.left_out:
        lines.append(f"{log.left_out} later events were not kept")
    if unmarked := log.violations - len(log.wrong_steps):
        lines.append(f"this log does not have the step of {pluralize(unmarked, 'violation')}")
    if log.is_deadlock:
        lines.append(DEADLOCK)
    if log.error:
        lines.append(f"the trial ended with an error: {log.error}")
    return lines


def show(log: Log, out: Path | None, viewpoint: Viewpoint | None = None) -> None:
    """Print a trial as text, or write it to a file and print the path of that file."""
    if out is None:
        click.echo(format_trace(log), nl=False)
    else:
        with sharing(viewpoint):
            save(log, out)
        click.echo(out.absolute())


def save(log: Log, out: Path) -> None:
    """Write a trial to a file, in the format that its suffix names.

    Plotting libraries are loaded only if they are needed.

    Raises:
        BadInputError: if the file cannot be written.
    """
    try:
        match out.suffix:
            case ".txt":
                data = share_text(format_trace(log)).encode()
            case ".html":
                from bench.trace.player import format_player

                data = format_player(log).encode()
            case ".gif":
                from bench.trace.gif import render_gif

                data = render_gif(log)
            case ".json":
                data = format_perfetto(log)
            case ".log":
                data = share_text(format_shiviz(log)).encode()
            case _:
                from bench.plotting.figure_style_and_save import save_figure
                from bench.trace.diagram import plot_space_time

                save_figure(plot_space_time(log), out)
                return
        replace_file(out, data)
    except OSError as error:
        raise BadInputError(f"--out: cannot write to {str(out)!r}: {error.strerror}") from None
