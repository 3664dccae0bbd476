"""Generate the algorithms' results, for results.md and the README, from the stored runs.

Values and intervals come from the report's own table, so a page cannot disagree with the report.
"""

import math
from collections.abc import Callable
from functools import cache
from pathlib import Path
from statistics import median
from tempfile import TemporaryDirectory

import pandas as pd

from bench import api
from bench._support.escaping import escape_markdown
from bench.report.data.conditions import Stage
from bench.report.data.load import load_results
from bench.report.data.measures import DETECTION, DOWNTIME, LATENCY, MESSAGES, Measure
from bench.report.data.results import Results
from bench.report.table.caveats import list_caveats, name_those
from bench.report.table.cells import Caveat, Cell
from bench.report.table.details import make_detail_grid
from bench.report.table.outcomes import Outcome
from bench.report.table.sections import list_sections
from bench.report.table.sheets import Sheet, default_sheet, list_sheets
from bench.report.text.markdown_summary import format_grid
from bench.tools.docs.formatting import format_table
from bench.trial.format_names_and_units import (
    fault_title,
    format_ms,
    format_range,
    format_time,
    format_trial_counts,
    format_whole_ms,
)
from tests import ROOT

PARTITION = "partition:leader-alone"
RAFT_SETTINGS = {
    "without PreVote": "raft.pre_vote=off",
    "with PreVote, as in `make bench`": "raft.pre_vote=on",
}
RAFT_TRIALS = 50
WINDOWS = {"half a timeout (the default)": "timeout/2", "a whole timeout (etcd)": "timeout"}
WINDOW_TRIALS = 100


@cache
def reference() -> Results:
    """Load the trials of the reference run that ran on real processes."""
    return load_results(ROOT / "results" / "reference").textbook.main


@cache
def sheet() -> Sheet:
    """Return the table of the size that the report opens with."""
    return default_sheet(list_sheets(reference()))


def format_by_size(measure: Measure, initiators: str) -> str:
    """Tabulate a measure of a first election by algorithm and size."""
    sections = [it for it in list_sections(reference()) if it.conditions.stage is Stage.FIRST_ELECTION]
    sections = [it for it in sections if it.conditions.initiators == initiators]
    rows = []
    for name in sections[0].endings:
        cells = [section.show(measure)[name] for section in sections]
        rows.append([reference().variant(name).label, *map(format_cell, cells)])
    table = format_table([sections[0].conditions.heading, *(f"{it.n} nodes" for it in sections)], rows)
    busy = [str(it.n) for it in sections if name_those([it.columns[measure]], Caveat.CPU_BOUND)]
    where = f" (n = {', '.join(busy)})"
    caveats = list_caveats(reference(), [it.columns[measure] for it in sections], where=where)
    return "\n\n".join([table, *map(escape_markdown, caveats)])


def format_cell(cell: Cell) -> str:
    text = escape_markdown(f"{cell.text} ({cell.interval})" if cell.interval else cell.text)
    return f"**{text}**" if cell.is_best else text


def format_method() -> str:
    """Say how many trials the cells have, and when and where the run was recorded."""
    manifest = reference().manifest
    machine = manifest["machine"]
    counts = format_trial_counts([len(rows) for rows in reference().cell_rows.values()])
    return (
        f"Each cell has {counts} on real processes and the virtual clock, "
        "under [the conditions of `make bench`](../sweep.md#what-make-bench-runs).\n"
        f"Recorded on {manifest['created'][:10]} with Python {machine['python']}, "
        f"on {machine['cores']} cores ({machine['cpu']}), "
        f"of which other programs used {manifest['other_load']}."
    )


def format_loss() -> str:
    """Tabulate how the simulated trials with message loss ended."""
    simulated = load_results(ROOT / "results" / "reference").textbook.simulation
    lossy = simulated.select(simulated.find_trials(lambda election: "loss" in election.spec.values))
    outcomes = lossy.trials.groupby(["fault", "algorithm"])["outcome"].value_counts()
    rows = []
    for fault in lossy.faults:
        counts = [outcomes[fault, name] for name in lossy.algorithms]
        cells = [", ".join(f"{word} {count}" for word, count in own.items() if count) for own in counts]
        rows.append([fault_title(lossy.conditions(fault).fault), *cells])
    return format_table([f"Trials, {lossy.finished['n'].min()} nodes", *map(sheet().label, lossy.algorithms)], rows)


def format_failover() -> str:
    """Tabulate the leader crash."""
    _, crash = sheet().leading
    return format_grid(make_detail_grid(sheet(), crash))


def format_patterns() -> str:
    """Tabulate the downtime under the other failure patterns, and the longest time with two leaders."""
    names = reference().algorithms
    downtimes, overlaps = [], []
    for section in sheet().patterns:
        if section.conditions.is_first:
            continue
        downtimes.append([section.title, *(format_cell(section.columns[DOWNTIME][name]) for name in names)])
        longest = [section.endings[name].longest_overlap_s for name in names]
        overlaps.append([section.title, *(format_whole_ms(time) if time > 0 else "–" for time in longest)])
    tables = {"Downtime in ms": downtimes, "Longest time with two leaders in ms": overlaps}
    labels = [sheet().label(name) for name in names]
    return "\n\n".join(format_table([f"{title}, {sheet().n} nodes", *labels], rows) for title, rows in tables.items())


def format_prevote() -> str:
    """Simulate Raft with and without PreVote."""
    faults = f"leader-crash,{PARTITION},for=1s,partition:majority,for=1s"
    options = {"algorithms": "raft", "nodes": sheet().n, "faults": faults, "trials": RAFT_TRIALS, "engine": "simulate"}
    rows = []
    for title, setting in RAFT_SETTINGS.items():
        with TemporaryDirectory() as folder:
            run = api.run(param=setting, out=Path(folder, "run"), **options)
        sections = list_sections(run.textbook)
        cells = [section.columns[DOWNTIME]["raft"] for section in sections]
        rows.append([title, *("; ".join([cell.format(has_interval=True), *cell.remarks]) for cell in cells)])
    head = f"Downtime in ms, {sheet().n} nodes, {RAFT_TRIALS} trials"
    return format_table([head, *(section.title for section in sections)], rows)


def format_windows() -> str:
    """Simulate Raft with each quorum window: the stale leaders of a long one, and the lost leaders of a short one."""

    def simulate(window: str, fault: str, latency: str) -> pd.DataFrame:
        options = {"algorithms": "raft", "nodes": sheet().n, "trials": WINDOW_TRIALS, "engine": "simulate"}
        with TemporaryDirectory() as folder:
            param = f"raft.quorum_window={window}"
            return api.run(param=param, faults=fault, latency=latency, out=Path(folder, "run"), **options).trials

    rows = []
    for title, window in WINDOWS.items():
        cells = []
        for latency in ("20ms", "1ms"):
            overlaps = simulate(window, f"{PARTITION},for=1s", latency)["overlap_s"]
            stale = overlaps[overlaps > 0]
            cells.append(f"{len(stale)}, for {format_whole_ms(stale.median())} ms" if len(stale) else "0")
        terms = simulate(window, "loss:0.3,for=5s", "20ms")["term"]
        rows.append([title, *cells, str(sum(terms > 1))])
    isolated = "leader isolated for 1 s, links of {}: stale leader"
    head = [f"Trials of {WINDOW_TRIALS}, {sheet().n} nodes", isolated.format("20 ms"), isolated.format("1 ms")]
    return format_table([*head, "30% loss for 5 s: another election"], rows)


def format_headline() -> str:
    """State the findings of the README. If the reference run no longer shows one, an assertion fails."""
    every, crash = sheet().leading
    partitions = [it for it in sheet().patterns if it.conditions.spec.partitions]
    for section in partitions:
        assert [name for name, ending in section.endings.items() if ending.outcome is not Outcome.SPLIT_BRAIN] == [
            "raft"
        ]
    longest = max(ending.longest_overlap_s for section in partitions for ending in section.endings.values())
    downtimes = crash.columns[DOWNTIME]
    detection = [crash.columns[DETECTION][name].value / cell.value for name, cell in downtimes.items()]
    assert min(detection) > 0.5
    messages, time = every.show(MESSAGES), every.columns[LATENCY]
    return (
        "- **Without a quorum, a partition means split brain.** All five textbook algorithms elect a second leader, "
        f"even if the first keeps its majority: for up to {format_time(longest)} of a partition of 1 s "
        "on real processes. Raft keeps one.\n"
        f"- **Among {sheet().n} nodes, most of a failover is detection.** After a crash, the median downtime is "
        f"{format_range([cell.value for cell in downtimes.values()], format_ms)} ms. "
        f"Noticing the crash takes {100 * min(detection):.0f} to {math.floor(100 * max(detection))}% of it.\n"
        f"- **Few messages can cost time.** If all {sheet().n} nodes start, Chang–Roberts sends "
        f"{messages['chang_roberts'].quantity} on average, and Bully {messages['bully'].text}. But on links of 20 ms, "
        f"Chang–Roberts needs {time['chang_roberts'].quantity} until all know its leader, "
        f"and Bully {time['bully'].quantity}."
    )


def format_clocks() -> str:
    """Say how far the wall clock differed from the virtual one."""
    changes = [abs(it.wall_s / it.virtual_s - 1) for it in reference().metadata.clock_check]
    cores = reference().manifest["machine"]["cores"]
    return (
        f"In {len(changes)} trials of five nodes on {cores} idle cores, the two clocks differed by {median(changes):.1%} "
        f"in the median, and by at most {max(changes):.1%}."
    )


PARTS: dict[str, Callable[..., str]] = {
    "method": format_method,
    "messages": lambda: "\n\n".join(format_by_size(MESSAGES, starts) for starts in ("one", "all")),
    "latency": lambda: format_by_size(LATENCY, "all"),
    "loss": format_loss,
    "failover": format_failover,
    "patterns": format_patterns,
    "headline": format_headline,
    "clocks": format_clocks,
    "prevote": format_prevote,
    "windows": format_windows,
}


def write(part: str, *words: str, folder: Path) -> str:
    """Return a part of a page as Markdown."""
    return PARTS[part](*words)
