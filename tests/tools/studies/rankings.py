"""Check whether the rankings of `make bench` survive other seeds, the other engine, another δ, and other conditions.

A ranking is the first place of a column of the scorecard. Each run repeats the cells of the default profile that these
come from. A ranking holds in a run if an algorithm that was first in the first run is still in the first place.
The exit code is 1 if a ranking did not hold under the same conditions; the last two columns show what changes with others.

A second table simulates the fault matrix with each heartbeat detector and each placement of a cut, and names the cells that
change. The exit code is also 1 if a cell of the profile depends on the placement.
Both tables go to results/rankings.md. It takes a few minutes, and needs an idle machine.
"""

import sys
from collections.abc import Mapping, Sequence
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from msgspec.structs import replace

from bench.engines.base.interface import Settings
from bench.report.data.load import load_results
from bench.report.table.cells import Cell
from bench.report.table.measures import FAILOVER
from bench.report.table.sections import rank
from bench.report.table.sheets import Sheet, default_sheet, list_sheets
from bench.runs.profiles import read_profile
from bench.runs.settings import choose_settings, join_grids
from bench.runs.start_or_resume import start_run
from bench.runs.sweep import sweep
from bench.trial.faults.catalogue import partition_of
from bench.trial.faults.plan import SIDES, cut_links
from bench.trial.faults.spec import read_fault
from bench.trial.format_names_and_units import fault_title
from tests import ROOT
from tests.tools.docs.formatting import format_table

SEEDS = range(1, 6)
NODES = [8]  # the size that the report opens with
SIMULATED = {"engine": "simulate"}
# Each column of the table, and the options of its runs
REPETITIONS: dict[str, list[dict[str, Any]]] = {
    "5 seeds": [{"seed": seed} for seed in SEEDS],
    # δ must stay well above the delay of a link
    "δ of 40 and 100 ms": [{"seed": 6, "delta": "40ms"}, {"seed": 7, "delta": "100ms"}],
    "simulated: 5 seeds, 3 δ": [
        SIMULATED | {"seed": seed, "delta": delta} for seed in SEEDS for delta in ("40ms", "50ms", "100ms")
    ],
}
OTHER_CONDITIONS: dict[str, dict[str, Any]] = {
    "simulated, links of up to 1 ms": SIMULATED | {"latency": "uniform:0.1ms:1ms"},
    "simulated, 4 nodes start": SIMULATED | {"initiators": "random:4"},
}
DETECTORS = ("heartbeat:probe=all", "heartbeat")
MATRIX_TRIALS = 25
TOLERANCE = 0.1  # by which a median may differ without counting as changed

FirstPlaces = dict[tuple[str, str], list[str]]  # labels by measure and setup, the lowest median first


def list_grids(options: Mapping[str, Any]) -> list[Settings]:
    """List the grids of the default profile that its report opens with, under some options."""
    settings = choose_settings(dict(options), "default")
    grids = [it for it in settings.grids if it.engine == settings.engine and it.latency and NODES[0] in it.nodes]
    return [replace(grid, nodes=tuple(NODES)) for grid in grids]


def measure(grids: Sequence[Settings]) -> Sheet:
    """Run some grids, and return their table."""
    settings = join_grids(grids, project=False)
    with TemporaryDirectory() as parent:
        folder = Path(parent) / "run"
        run = start_run(settings, str(folder), "make rankings")
        for _ in sweep(run, settings, lambda _: None):
            pass
        run.close()
        return default_sheet(list_sheets(load_results(folder).textbook))


def find_first_places(options: Mapping[str, Any]) -> FirstPlaces:
    """Run the first elections and the leader crash, and return the first place of each column that has one."""
    sheet = measure([it for it in list_grids(options) if {*it.faults} <= {"none", "leader-crash"}])
    found = {}
    for section in sheet.scorecard:
        for it in section.scored:
            column = section.columns[it]
            best = sorted(rank(column).best, key=lambda name: column[name].value)
            if best:
                found[it.least, section.setup.title] = [sheet.label(name) for name in best]
    print(options, found, file=sys.stderr)
    return found


def tabulate(repeated: Mapping[str, list[FirstPlaces]], others: Mapping[str, FirstPlaces]) -> tuple[str, bool]:
    """Count in how many runs each ranking of the first holds. Return the table, and whether all held in all."""
    rows = []
    all_hold = True
    for (topic, setup), best in next(iter(repeated.values()))[0].items():
        row = [f"{topic}: {setup}", ", ".join(best)]
        for runs in repeated.values():
            # A report claims no order among those that share the first place
            held = sum(not set(best).isdisjoint(run.get((topic, setup), ())) for run in runs)
            all_hold &= held == len(runs)
            row.append(f"{held} of {len(runs)}")
        for run in others.values():
            # Other initiators have one setup, which stands beside each first election
            alike = [key for key in run if key[0] == topic and key[1].partition(",")[0] == setup.partition(",")[0]]
            key = (topic, setup) if len(alike) != 1 else alike[0]
            row.append(", ".join(run.get(key, ())))
        rows.append(row)
    return format_table([f"ranking of {NODES[0]} nodes", "first place", *repeated, *others], rows), all_hold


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
    """Return a row of the fault matrix, by label. All rows have the same seeds."""
    sheet = measure(list_grids(SIMULATED | {"faults": fault, "detector": detector, "trials": MATRIX_TRIALS}))
    (section,) = sheet.sections
    return {sheet.label(name): cell for name, cell in section.columns[FAILOVER].items()}


def describe_change(usual: Cell, cell: Cell) -> str:
    """Say how the failover time and the outcome of a cell changed, if they did."""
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
    """Return the table's rows for a fault, and whether only another detector changes cells."""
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
            row.append("; ".join(changes) or "same")
        rows.append(row)
    return rows, holds


def list_faults() -> list[str]:
    """List the failure patterns of the fault matrix."""
    faults = dict.fromkeys(fault for grid in list_grids({}) for fault in grid.faults)
    return [fault for fault in faults if read_fault(fault).node_faults]


def tabulate_matrix() -> tuple[str, bool]:
    """Vary each fault of the matrix. Return the table, and whether all cells held."""
    rows = []
    all_hold = True
    for fault in list_faults():
        own, holds = vary_fault(fault, read_profile("default")["detector"])
        rows += own
        all_hold &= holds
    return format_table([f"failover of {NODES[0]} nodes", "side", *(f"`{it}`" for it in DETECTORS)], rows), all_hold


def main() -> int:
    repeated = {name: [*map(find_first_places, runs)] for name, runs in REPETITIONS.items()}
    others = {name: find_first_places(options) for name, options in OTHER_CONDITIONS.items()}
    table, all_hold = tabulate(repeated, others)
    matrix, cells_hold = tabulate_matrix()
    table += f"\n\n{matrix}"
    (ROOT / "results" / "rankings.md").write_text(f"{table}\n", encoding="utf-8")
    print(table)
    return int(not (all_hold and cells_hold))


if __name__ == "__main__":
    sys.exit(main())
