"""Check whether the rankings of `make bench` survive other seeds, the other engine, another δ, and other conditions.

A ranking is the first place of a column of the scorecard. Each run repeats the cells of the default profile that these
come from. A ranking holds in a run if the algorithm with the lowest median of the first run is still in the first place.
The table goes to results/rankings.md. The exit code is 1 if a ranking did not hold under the same conditions; the last
two columns show what changes with others. It takes a few minutes, and needs an idle machine.
"""

import sys
from collections.abc import Mapping
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from bench.report.data.load import load_results
from bench.report.data.results import Results
from bench.report.table.sections import rank
from bench.report.table.sheets import default_sheet, list_sheets
from bench.runs.settings import make_settings, read_profile
from bench.runs.start_or_resume import start_run
from bench.runs.sweep import sweep
from tests import ROOT
from tests.tools.docs.formatting import format_table

SEEDS = range(1, 6)
NODES = [16]  # the size that the report opens with
SIMULATED = {"engine": "simulate", "latency": "uniform:0.1ms:1ms"}
# Each column of the table, and the options of its runs
REPETITIONS: dict[str, list[dict[str, Any]]] = {
    "5 seeds": [{"seed": seed} for seed in SEEDS],
    "δ halved, doubled": [{"seed": 6, "delta": "25ms"}, {"seed": 7, "delta": "100ms"}],
    "simulated: 5 seeds, 3 δ": [
        SIMULATED | {"seed": seed, "delta": delta} for seed in SEEDS for delta in ("25ms", "50ms", "100ms")
    ],
}
OTHER_CONDITIONS: dict[str, dict[str, Any]] = {
    "simulated, links of 10 ms": SIMULATED | {"latency": "uniform:8ms:12ms"},
    "simulated, 4 nodes start": SIMULATED | {"initiators": "random:4"},
}

FirstPlaces = dict[tuple[str, str], list[str]]  # labels by measure and setup, the lowest median first


def measure(options: Mapping[str, Any], folder: Path) -> Results:
    """Run the first elections and the leader crashes of the default profile."""
    profile = read_profile("default")
    measured = [it for it in profile["also"] if "engine" not in it and NODES[0] in it["nodes"]]
    grids = [it for it in measured if it.get("faults", "none") in ("none", "leader-crash")]
    if "initiators" in options:
        grids = []
    also = [grid | {"nodes": NODES} for grid in grids]
    settings = make_settings({**profile, **options, "nodes": NODES, "also": also, "even_phases": True}, "default")
    run = start_run(settings, str(folder), "make rankings")
    for _ in sweep(run, settings, lambda _: None):
        pass
    run.close()
    return load_results(folder)


def find_first_places(options: Mapping[str, Any]) -> FirstPlaces:
    """Run the profile with some options, and return the first place of each column that has one."""
    with TemporaryDirectory() as folder:
        sheet = default_sheet(list_sheets(measure(options, Path(folder) / "run").textbook))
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
            held = sum(best[0] in run.get((topic, setup), ()) for run in runs)
            all_hold &= held == len(runs)
            row.append(f"{held} of {len(runs)}")
        for run in others.values():
            # Other initiators have one setup, which stands beside each first election
            alike = [key for key in run if key[0] == topic and key[1].partition(",")[0] == setup.partition(",")[0]]
            key = (topic, setup) if len(alike) != 1 else alike[0]
            row.append(", ".join(run.get(key, ())))
        rows.append(row)
    return format_table([f"ranking of {NODES[0]} nodes", "first place", *repeated, *others], rows), all_hold


def main() -> int:
    repeated = {name: [*map(find_first_places, runs)] for name, runs in REPETITIONS.items()}
    others = {name: find_first_places(options) for name, options in OTHER_CONDITIONS.items()}
    table, all_hold = tabulate(repeated, others)
    (ROOT / "results" / "rankings.md").write_text(f"{table}\n", encoding="utf-8")
    print(table)
    return int(not all_hold)


if __name__ == "__main__":
    sys.exit(main())
