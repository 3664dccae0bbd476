"""Measure how often the table of a reference calls one of two equal algorithms better or worse.

    python -m bench.tools.studies.ratios [FOLDER]

It rewrites its table in bench/docs/studies/accuracy.md. With a folder, it keeps its runs there, and reuses them.
"""

import sys
from collections.abc import Iterator
from pathlib import Path
from tempfile import TemporaryDirectory

import numpy as np

from bench import api
from bench.report.data.load import load_results
from bench.report.data.measures import COMPARED_MESSAGES, DOWNTIME
from bench.report.data.ratio import Standing, estimate_ratio
from bench.report.data.statistic import Sample
from bench.tools.docs.formatting import format_table, rewrite_section
from tests import ROOT

PAGE = ROOT / "bench/docs/studies/accuracy.md"
FAULTS = ["none", "leader-crash", "pause:leader,for=1s", "leader-crash+loss:0.1"]
ENGINES = {
    "simulator": {"engine": "simulate", "trials": 1000},
    "virtual clock": {"clock": "virtual", "trials": 200},
    "wall clock": {"clock": "wall", "trials": 200},
}
TRIALS = (10, 30)
ROUNDS = 5
DRAWS = 1000  # for each cell and measure
SEED = 1


def list_pools(folder: Path, options: dict) -> Iterator[Sample]:
    """Yield the trials of each cell and measure of Raft, in their order."""
    if not folder.exists():
        api.run(algorithms="raft", nodes=5, faults=FAULTS, out=folder, **options)
    run = load_results(folder)
    elected = run.select(run.trials["elected"])
    for measure in (DOWNTIME, COMPARED_MESSAGES):
        yield from elected.tabulate(measure)["sample"]


def draw(pool: np.ndarray, size: int, has_rounds: bool, rng: np.random.Generator) -> Sample:
    """Draw a sample whose rounds are consecutive trials, so that it has the machine's drift."""
    starts = rng.integers(len(pool), size=(ROUNDS, 1))
    rows = (starts + np.arange(size // ROUNDS)).ravel() % len(pool)
    return make_sample(pool[rows], has_rounds)


def make_sample(values: np.ndarray, has_rounds: bool) -> Sample:
    rows = np.arange(len(values))
    columns = {"seed": rows, "round": rows * ROUNDS // len(values)}
    return Sample(values, rows, columns.__getitem__, has_rounds)


def count_false(pools: list[Sample], size: int) -> dict[str, list[float]]:
    """Return by rival the fraction of false verdicts in each pool."""
    rng = np.random.default_rng(SEED)
    rates = {"equal": [], "steady": []}
    for sample in pools:
        pool, has_rounds = sample.values, bool(sample.split_rounds())
        steady = make_sample(np.full(size, pool.mean()), has_rounds)
        found = {name: [] for name in rates}
        for _ in range(DRAWS):
            raft, equal = (draw(pool, size, has_rounds, rng) for _ in range(2))
            found["equal"].append(estimate_ratio(raft, equal).standing)
            found["steady"].append(estimate_ratio(raft, steady).standing)
        for name, standings in found.items():
            rates[name].append(np.mean([it in (Standing.BETTER, Standing.WORSE) for it in standings]))
    return rates


def main(folder: Path) -> None:
    rows = []
    for name, options in ENGINES.items():
        pools = list(list_pools(folder / name.replace(" ", "-"), options))
        for size in TRIALS:
            rates = count_false(pools, size).values()
            rows.append([name, size, *(f"{np.mean(it):.2%} ({max(it):.1%})" for it in rates)])
            print(*rows[-1], file=sys.stderr)
    table = format_table(["engine", "trials", "Raft / Raft", "steady rival / Raft"], rows)
    print(table)
    rewrite_section(PAGE, "ratios", f"{table}\n")


if __name__ == "__main__":
    with TemporaryDirectory() as temporary:
        main(Path(sys.argv[1] if sys.argv[1:] else temporary))
