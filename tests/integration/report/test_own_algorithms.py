"""Users' algorithms have their label, and a look that no other algorithm of the run has."""

from pathlib import Path

import pytest
from matplotlib.colors import to_hex

from bench import api
from bench.report.data.load import load_results
from bench.report.plots.drawing.style import algorithm_style
from bench.runs.storage.reader import read_events
from bench.trace.playback import make_playback
from bench.trace.print_or_export import format_trace
from tests import ROOT
from tests.helpers.commands import bench
from tests.helpers.fake_runs import make_trial, read

SOURCE = f"""{(ROOT / "bench/docs/programs/rollcall.py").read_text()}
class Labelled(RollCall):
    label = "Quorum Call"
class Heir(Labelled):
    pass
class Copied(RollCall):
    label = "LeLann"
"""


@pytest.mark.nightly
def test_a_label_is_stored_and_shown_also_in_joined_runs(tmp_path: Path) -> None:
    for run, names in (("one", "a.py:Heir,a.py:Copied"), ("two", "a.py:Labelled,b.py:Labelled")):
        for file in ("a.py", "b.py"):
            (tmp_path / file).write_text(SOURCE)
        bench(*f"run -a {names} -n 3 -e simulate -f none -t 1 --no-report -o {run}".split(), cwd=tmp_path)
    book = load_results(tmp_path / "one", tmp_path / "two").textbook
    labels = {book.variant(name).label for name in book.algorithms}
    assert labels == {"Heir", "Copied", "Quorum Call [a.py]", "Quorum Call [b.py]"}


def test_a_trace_shows_the_label_without_the_code(tmp_path: Path) -> None:
    (tmp_path / "a.py").write_text(SOURCE)
    run = [
        "run",
        "-a",
        "a.py:Labelled",
        "-n",
        "3",
        "-e",
        "simulate",
        "-f",
        "none",
        "-t",
        "1",
        "--no-report",
        "-o",
        "run",
    ]
    bench(*run, cwd=tmp_path)
    (tmp_path / "a.py").unlink()
    log = read_events(tmp_path / "run", 0)
    assert make_playback(log).title.startswith("Quorum Call, ")
    assert format_trace(log).startswith("Quorum Call, ")


@pytest.mark.nightly
def test_nine_algorithms_have_nine_looks_in_a_figure_and_in_the_page(tmp_path: Path) -> None:
    names = [f"own.py:Mine{number}" for number in range(9)]
    rows = [make_trial(k, names[k % 9], n=(4, 8)[k % 2], messages=12) for k in range(18)]
    figure = api.draw(read(tmp_path / "run", rows), "messages_by_n")
    points = [line for axis in figure.axes for line in axis.lines if len(line.get_xdata()) > 1]
    drawn = {(to_hex(line.get_color()).upper(), line.get_marker()) for line in points}
    assert len(drawn) == 9
    assert drawn == {algorithm_style(name, names)[:2] for name in names}


def test_an_algorithm_alone_keeps_its_look() -> None:
    for name in (f"own.py:Mine{number}" for number in range(9)):
        assert algorithm_style(name, ["bully", name]) == algorithm_style(name)
