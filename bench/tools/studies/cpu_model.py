"""Measure the error of the simulator's CPU model, and write its table to the page on accuracy.

    python -m bench.tools.studies.cpu_model [DIRECTORY]

It needs two idle cores for under three minutes. Real runs that DIRECTORY already holds are reused.
"""

import os
import subprocess
import sys
from functools import partial
from pathlib import Path
from statistics import median
from tempfile import TemporaryDirectory
from typing import NamedTuple

from bench.runs.projection.projections import CellKey, median_latencies
from bench.runs.storage.reader import read_manifest, read_rows
from bench.tools.docs.formatting import rewrite_section

PAGE = Path(__file__).parents[3] / "bench/docs/studies/accuracy.md"
GROUPS = {
    "design": "bully,ring,lamport,chang_roberts,randomized",
    "held-out": "hirschberg_sinclair,peterson,franklin,afek_gafni,echo_extinction",
}
PLAIN = ("-n", "4,16,64", "-f", "none,leader-crash", "-t", "7")
RECORDINGS = {  # cores and options, by directory
    "one": (1, PLAIN),
    "two": (2, PLAIN),
    "slow": (2, ("-n", "4,8", "-f", "delay:20ms", "-t", "3")),
}


class Comparison(NamedTuple):
    """A recording, and the one whose CPU time is used to predict it."""

    label: str
    measured: str
    costs: str


COMPARISONS = (
    Comparison("one core", "one", "one"),
    Comparison("two cores", "two", "two"),
    Comparison("20 ms links, costs from the run without delay", "slow", "two"),
    Comparison("one core, costs from the run on two", "one", "two"),
)


def run(cores: int, *options: object) -> None:
    """Run `election-bench run` on so many cores."""
    allowed = sorted(os.sched_getaffinity(0))[:cores]
    conditions = ("--profile", "pipes", "--delta", "50ms")
    command = [sys.executable, "-m", "bench", "run", "--no-report", *conditions, *map(str, options)]
    subprocess.run(command, check=True, stdout=subprocess.DEVNULL, preexec_fn=partial(os.sched_setaffinity, 0, allowed))


def record(folder: Path, algorithms: str) -> None:
    """Make the runs on real processes that `folder` lacks."""
    for name, (cores, options) in RECORDINGS.items():
        if not (folder / name).exists():
            run(cores, "-a", algorithms, *options, "-o", folder / name)


def measure_errors(measured: Path, costs: Path) -> dict[CellKey, float]:
    """Simulate the trials of a real run, and return the relative error of each cell's median."""
    manifest = read_manifest(measured)
    grid = manifest.settings
    with_costs = read_manifest(costs).settings.algorithms
    algorithms = [name for name in grid.algorithms if name in with_costs]
    with TemporaryDirectory() as out:
        run(
            2,
            "-e",
            "simulate",
            "--cores",
            manifest.machine.cores,
            "--costs",
            costs,
            "-a",
            ",".join(algorithms),
            "-n",
            ",".join(map(str, grid.nodes)),
            "-f",
            ",".join(grid.faults),
            "-t",
            grid.trials,
            "-o",
            out,
        )
        simulated = median_latencies(read_rows(Path(out)))
    real = median_latencies(read_rows(measured))
    return {cell: simulated[cell] / real[cell] - 1 for cell in simulated if cell in real}


def format_line(label: str, group: str, errors: dict[CellKey, float]) -> str:
    """Return a line of the table."""
    sizes = [abs(error) for error in errors.values()]
    algorithm, n, fault = worst = max(errors, key=lambda cell: abs(errors[cell]))
    where = f"{algorithm}, n = {n}, {'first election' if fault == 'none' else fault}"
    within = sum(size <= 0.3 for size in sizes)
    return f"| {label} | {group} | {median(sizes):.0%} | {within} of {len(sizes)} | {errors[worst]:+.0%} ({where}) |"


def make_table(folder: Path) -> str:
    """Record what is missing, and return the table of errors with the runs behind it."""
    for group, algorithms in GROUPS.items():
        record(folder / group, algorithms)
    lines = ["| real processes | algorithms | median error | cells within 30% | worst error |", "|---|---|---|---|---|"]
    for label, measured, costs in COMPARISONS:
        for group in GROUPS:
            errors = measure_errors(folder / group / measured, folder / group / costs)
            lines.append(format_line(label, group, errors))
    lines.append("")
    for group in GROUPS:
        manifest = read_manifest(folder / group / "two")
        grid = manifest.settings
        trials = f"n = {', '.join(map(str, grid.nodes))}; {grid.trials} trials a cell"
        lines.append(f"- {group}: {', '.join(grid.algorithms)}; {trials}; {manifest.machine.cpu}.")
    return "\n".join(lines)


def main(folder: Path) -> None:
    table = make_table(folder)
    print(table)
    rewrite_section(PAGE, "cpu-model", f"\n{table}\n\n")


if __name__ == "__main__":
    with TemporaryDirectory() as temporary:
        main(Path(sys.argv[1] if sys.argv[1:] else temporary))
