"""Check that the rankings of `make bench` survive other seeds, the other engine and another δ.

A ranking is whatever names an algorithm in a headline, in bold in a scorecard, or in the title of a plot. Each run
repeats the cells of the default profile that these come from. The table goes to results/rankings.md, and the exit code
is 1 if a ranking did not hold. It takes about ten minutes, and needs an idle machine.
"""

import re
import sys
from collections.abc import Mapping
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, NamedTuple

from bench.report.data.load import load_results
from bench.report.data.results import Results
from bench.report.data.scorecard import list_scorecards
from bench.report.narrative.scorecard_table import list_columns
from bench.report.narrative.trade_off import describe_failover, list_headlines
from bench.runs.settings import make_settings, read_profile
from bench.runs.start_or_resume import start_run
from bench.runs.sweep import sweep
from tests import ROOT
from tests.tools.docs.formatting import format_table
from tests.tools.fuzz_claims.printed import list_heads

SEEDS = range(1, 6)
SCORECARD_FAULTS = r"leader-crash(?=,|$)|partition:leader-alone,for=\w+"
SIMULATED = {"engine": "simulate", "latency": "uniform:0.1ms:1ms"}
RANKING_TITLES = ("messages_by_n", "latency_by_n", "messages_by_delays")  # the others name no algorithm
# Each column of the table, and the options of its runs
VARIATIONS: dict[str, list[dict[str, Any]]] = {
    "5 seeds": [{"seed": seed} for seed in SEEDS],
    "δ halved, doubled": [{"seed": 6, "delta": "25ms"}, {"seed": 7, "delta": "100ms"}],
    "simulated: 5 seeds, 3 δ": [
        SIMULATED | {"seed": seed, "delta": delta} for seed in SEEDS for delta in ("25ms", "50ms", "100ms")
    ],
}


class Ranking(NamedTuple):
    """A statement without its figures, which may vary."""

    where: str  # the size of a scorecard, or the name of a plot
    text: str

    @property
    def is_about_cpu_time(self) -> bool:
        return self.where == "latency_by_n"


def measure(options: Mapping[str, Any], folder: Path) -> Results:
    """Run the first grid of the default profile, and its crashes and partitions of the leader."""
    profile = read_profile("default")
    grids = []
    for grid in profile["also"]:
        faults = re.findall(SCORECARD_FAULTS, grid.get("faults", ""))
        if faults and "engine" not in grid:
            grids.append(grid | {"faults": faults})
    settings = make_settings({**profile, **options, "also": grids, "even_phases": True}, "default")
    run = start_run(settings, str(folder), "make rankings")
    for _ in sweep(run, settings, lambda _: None):
        pass
    run.close()
    return load_results(folder)


def list_rankings(results: Results) -> list[Ranking]:
    """Return what the report of a run says of the algorithms."""
    book = results.textbook.primary
    rankings = []
    for card in list_scorecards(book):
        said = [*list_headlines(book, card), (describe_failover(card) or "").partition(":")[0]]
        for column in list_columns(book, card):
            cells = zip(card.scores, column.cells, strict=True)
            if best := [score.variant.label for score, cell in cells if cell.tone == "best"]:
                said.append(f"Bold under “{column.head}”: {', '.join(best)}")
        rankings += [Ranking(str(card.n), text.removesuffix(".")) for text in said if text]
    for stem, heading in list_heads(results):
        if stem in RANKING_TITLES:
            rankings.append(Ranking(stem, re.sub(r" \(first election.*", "", heading.title)))
    return rankings


def tabulate(found: Mapping[str, list[list[Ranking]]]) -> tuple[str, bool]:
    """Count in how many runs each ranking of the first holds. Return the table, and whether all held in all."""
    places: dict[str, list[Ranking]] = {}  # the same sentence may stand at several sizes
    for ranking in next(iter(found.values()))[0]:
        places.setdefault(ranking.text, []).append(ranking)
    rows = []
    all_hold = True
    for text, alike in places.items():
        row = [text, ", ".join(ranking.where for ranking in alike)]
        for place, runs in enumerate(found.values()):
            if place and alike[0].is_about_cpu_time:
                row.append("CPU time")
                continue
            held = sum(set(alike) <= set(run) for run in runs)
            all_hold &= held == len(runs)
            row.append(f"{held} of {len(runs)}")
        rows.append(row)
    return format_table(["ranking", "nodes, or plot", *found], rows), all_hold


def main() -> int:
    found: dict[str, list[list[Ranking]]] = {}
    for variation, runs in VARIATIONS.items():
        for options in runs:
            with TemporaryDirectory() as folder:
                rankings = list_rankings(measure(options, Path(folder) / "run"))
            found.setdefault(variation, []).append(rankings)
            first = next(iter(found.values()))[0]
            print(options, [f"{it.where}: {it.text}" for it in rankings if it not in first], file=sys.stderr)
    table, all_hold = tabulate(found)
    (ROOT / "results" / "rankings.md").write_text(f"{table}\n")
    print(table)
    return int(not all_hold)


if __name__ == "__main__":
    sys.exit(main())
