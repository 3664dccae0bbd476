"""Check whether the findings of `make bench` hold with other seeds, detectors and partitions.

The first table repeats the profile's cells of five nodes with five seeds. The exit code is 1 if the story differs:
who had split brain in a partition, who always replaced a crashed leader, and who often failed under message loss.

The second part simulates the failure patterns with each heartbeat detector and each placement of a cut, and names the cells
that change. The exit code is also 1 if a cell of the profile depends on the placement.
Both go to results/studies/rankings.md.
"""

import sys
from collections.abc import Mapping, Sequence
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from msgspec.structs import replace

from bench.engines.base.interface import Settings
from bench.report.data.classification import Outcome, mark_outcome, mark_served
from bench.report.data.grouping import mark_faults
from bench.report.data.load import load_results
from bench.report.data.measures import DOWNTIME
from bench.report.data.results import Results
from bench.report.table.cells import Cell
from bench.report.table.findings import list_findings
from bench.report.table.sheets import list_sheets
from bench.runs.options.default_conditions import DEFAULT_CONDITIONS
from bench.runs.options.grids import join_grids
from bench.runs.options.settings import choose_settings
from bench.runs.start_or_resume import start_run
from bench.runs.sweep import sweep
from bench.tools.docs.formatting import format_table
from bench.trial.faults.catalogue import partition_of
from bench.trial.faults.plan import SIDES
from bench.trial.faults.spec import read_fault
from bench.trial.format_names_and_units import fault_title
from tests import ROOT
from tests.helpers.cuts import cut_links

SEEDS = range(1, 6)
NODES = [5]  # the size that the report opens with
SIMULATED = {"engine": "simulate"}
OFTEN = 0.1  # the fraction of failed trials that is no rare event
DETECTORS = ("heartbeat:probe=all", "heartbeat")
MATRIX_TRIALS = 25
TOLERANCE = 0.1  # by which a median may differ without counting as changed
SAME = "same"
PAGE = """# The findings of `make bench` under other settings

[The method](../../bench/docs/studies/accuracy.md#other-seeds-detectors-and-partitions) says what counts as a change.

## The findings, by seed

Each row is a separate run of the cells with 5 nodes, so its counts and times can differ from those of the reference run.

{seeds}

## The failure patterns

A row is a fault among {n} nodes, or one placement of a partition.
Its downtimes and outcomes are compared with those under the profile's settings.

{changes}
"""


def list_grids(options: Mapping[str, Any]) -> list[Settings]:
    """List the grids of the default profile that its report opens with, under some options."""
    settings = choose_settings(dict(options), "default")
    grids = [it for it in settings.grids if NODES[0] in it.nodes and it.initiators == "all"]
    return [replace(grid, nodes=tuple(NODES)) for grid in grids]


def measure(grids: Sequence[Settings]) -> Results:
    """Run some grids, and return the trials."""
    settings = join_grids(grids, project=False)
    with TemporaryDirectory() as parent:
        folder = Path(parent) / "run"
        run = start_run(settings, str(folder), "make study NAME=rankings")
        for _ in sweep(run, settings, lambda _: None):
            pass
        run.close()
        return load_results(folder).textbook


def read_story(book: Results) -> tuple[frozenset[str], ...]:
    """Return who had split brain in a partition, who always replaced a leader, and who often failed under loss."""
    measured = book.main.valid
    partitioned = measured[mark_faults(measured, lambda fault: fault.partitions)]
    crashed = measured[mark_faults(measured, lambda fault: fault.is_leader_crash)]
    lossy = book.valid[mark_faults(book.valid, lambda fault: "loss" in fault.values)]
    by_algorithm = [
        mark_outcome(partitioned, Outcome.SPLIT_BRAIN).groupby(partitioned["algorithm"]).any(),
        mark_served(crashed).groupby(crashed["algorithm"]).all(),
        (~lossy["elected"]).groupby(lossy["algorithm"]).mean() > OFTEN,
    ]
    return tuple(frozenset(marks.index[marks]) for marks in by_algorithm)


def tabulate_seeds() -> tuple[str, bool]:
    """Return the sentences of each seed as a table, and whether all tell the same story."""
    books = [measure(list_grids({"seed": seed})) for seed in SEEDS]
    findings = [list_findings(book) for book in books]
    rows = [[str(seed), *(it.text for it in own)] for seed, own in zip(SEEDS, findings, strict=True)]
    table = format_table(["seed", *(it.topic for it in findings[0])], rows)
    return table, len(set(map(read_story, books))) == 1


def list_placements(fault: str) -> dict[str, str]:
    """Return a fault for each side, if that changes which links it cuts. The default comes first."""
    if fault.startswith("partition:"):
        placed = {side: f"{fault},side={side}" for side in SIDES}
        live = list(range(NODES[0]))
        cuts = {frozenset(cut_links(partition_of(it), live, live[-1])) for it in placed.values()}
        if len(cuts) > 1:
            return placed
    return {"": fault}


def simulate_failovers(fault: str, detector: str) -> dict[str, Cell]:
    """Return the downtime cells of one failure pattern, by label. All patterns have the same seeds."""
    options = SIMULATED | {"faults": fault, "detector": detector, "trials": MATRIX_TRIALS}
    (sheet,) = list_sheets(measure(list_grids(options)))
    (section,) = sheet.sections
    return {sheet.label(name): cell for name, cell in section.columns[DOWNTIME].items()}


def describe_change(usual: Cell, cell: Cell) -> str:
    """Say how the downtime and the outcome of a cell changed, if they did."""
    changes = []
    is_far = abs(cell.value - usual.value) > TOLERANCE * usual.value
    # Raft's median jumps by a timeout if a few more trials have a split vote
    may_be_chance = cell.low <= usual.high and usual.low <= cell.high
    if usual.has_value != cell.has_value or (is_far and not may_be_chance):
        changes.append(f"{usual.text} → **{cell.quantity or 'none'}**")
    if cell.ending.outcome != usual.ending.outcome:
        changes.append(f"**{cell.ending.text}**")
    return ", ".join(changes)


def vary_fault(fault: str, usual_detector: str) -> tuple[list[list[str]], bool]:
    """Return a row for each placement of a fault, and whether only another detector changes cells.

    A row has the fault's title, the side, and what changed under each of `DETECTORS`.
    """
    usual = simulate_failovers(fault, usual_detector)
    rows = []
    holds = True
    for side, placed in list_placements(fault).items():
        row = [fault_title(fault), side]
        for detector in DETECTORS:
            changes = []
            for label, cell in simulate_failovers(placed, detector).items():
                if change := describe_change(usual[label], cell):
                    changes.append(f"{label} {change}")
                    holds &= detector != usual_detector
            row.append("; ".join(changes) or SAME)
        rows.append(row)
    return rows, holds


def list_faults() -> list[str]:
    """List the failure patterns of the default profile."""
    faults = dict.fromkeys(fault for grid in list_grids(SIMULATED) for fault in grid.faults)
    return [fault for fault in faults if read_fault(fault).node_faults]


def format_changes(rows: Sequence[Sequence[str]]) -> str:
    """List the cells that changed in these rows of `vary_fault`, by detector."""
    lines = []
    for column, detector in enumerate(DETECTORS, start=2):
        changed = [row for row in rows if row[column] != SAME]
        lines.append(f"- With `{detector}`, {len(changed) or 'none'} of {len(rows)} rows changed.")
        for row in changed:
            fault, side = row[:2]
            placed = f"{fault}, `side={side}`" if side else fault
            lines.append(f"    - {placed}: {row[column]}")
    return "\n".join(lines)


def vary_matrix() -> tuple[str, bool]:
    """Vary each failure pattern. Return what changed, and whether all cells held."""
    rows = []
    all_hold = True
    for fault in list_faults():
        own, holds = vary_fault(fault, DEFAULT_CONDITIONS["detector"])
        rows += own
        all_hold &= holds
    return format_changes(rows), all_hold


def main() -> int:
    seeds, all_hold = tabulate_seeds()
    changes, cells_hold = vary_matrix()
    page = PAGE.format(n=NODES[0], seeds=seeds, changes=changes)
    (ROOT / "results" / "studies" / "rankings.md").write_text(page, encoding="utf-8")
    print(page)
    return int(not (all_hold and cells_hold))


if __name__ == "__main__":
    sys.exit(main())
