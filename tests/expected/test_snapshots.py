"""Keep one snapshot of each kind of text output. Other tests assert on values, so rewording changes only these."""

from collections.abc import Callable
from contextlib import chdir
from pathlib import Path

import pytest
from rich.console import Console

from bench.report.compare.compare import compare_results
from bench.report.compare.output import format_markdown
from bench.report.data.load import load_results
from bench.report.data.measures import LATENCY
from bench.report.plots.latex import caption_figure, format_figure, list_algorithm_tables
from bench.report.plots.paper import tabulate_fault
from bench.report.plots.render import list_figures
from bench.report.text.terminal_summary import summary_table
from tests.conftest import Expect
from tests.helpers.fake_runs import PAUSE, grid, make_trial, noticed, read
from tests.helpers.projected_run import projected_run

SNAPSHOTS = Path(__file__).parent / "snapshots"


def strip_lines(text: str) -> str:
    return "".join(f"{line.rstrip()}\n" for line in text.splitlines())


def capture_summary(run: Path) -> str:
    console = Console(width=80, color_system=None)
    with console.capture() as captured:
        console.print(summary_table(run))
    return captured.get()


def summary(folder: Path) -> str:
    rows = grid(trials=5)
    rows.append(noticed(len(rows), fault=PAUSE, overlap_s=0.3))
    return capture_summary(read(folder, rows).folder)


def projected_summary(folder: Path) -> str:
    return capture_summary(projected_run(folder))


def figure_headings(folder: Path) -> str:
    headings = [
        (spec.stem, spec.plot(part).heading) for spec, part in list_figures(load_results(projected_run(folder)))
    ]
    return "\n".join(f"{stem}: {heading.title}\n    {heading.subtitle}" for stem, heading in headings)


def comparison(folder: Path) -> str:
    results = folder / "results"
    before = read(results / "before", [make_trial(k) for k in range(12)])
    after = read(results / "after", [make_trial(k, violations=int(k == 3)) for k in range(12)])
    with chdir(folder):
        return format_markdown(compare_results(before, after))


def paper(folder: Path) -> str:
    results = read(folder, grid(trials=5)).textbook
    table = list_algorithm_tables(results)[0]
    figure = format_figure("latency", caption_figure(tabulate_fault(results, "none", LATENCY)))
    return "\n".join([figure, table.format_float(), table.tabular])


def test_the_summary_of_make_bench_is_as_in_its_snapshot(small_bench: Path, expect: Expect) -> None:
    expect(SNAPSHOTS / "make_bench.txt", strip_lines(capture_summary(small_bench)))


@pytest.mark.parametrize("write", [summary, projected_summary, figure_headings, comparison, paper])
def test_the_text_is_as_in_its_snapshot(write: Callable[[Path], str], tmp_path: Path, expect: Expect) -> None:
    expect(SNAPSHOTS / f"{write.__name__}.txt", strip_lines(write(tmp_path / "run")))
