"""The figure of the failure patterns draws each cell as a text and a bar, and wraps its columns."""

import pytest

from bench import api
from bench.report.plots.failure_patterns import PAGE_WIDTH, PHONE_WIDTH, plot_failure_patterns
from bench.report.table.pattern_cells import Property
from bench.report.table.patterns import make_pattern_chart
from tests.helpers.crash_trials import crashes
from tests.helpers.fake_runs import PAUSE
from tests.helpers.figures import run_many_patterns
from tests.helpers.written_runs import run_of

ROWS = [row.value for row in Property]


@pytest.fixture(scope="module")
def band(tmp_path_factory):
    run = run_of(
        tmp_path_factory.mktemp("patterns") / "run",
        crashes("bully", [0.1] * 4, leaderless=1, messages=10),
        crashes("raft", [0.2] * 5, messages=20),
        crashes("bully", [0.3] * 3, leaderless=2, fault=PAUSE, messages=40, overlap_s=0.6),
        crashes("raft", [0.4] * 5, fault=PAUSE, messages=80, overlap_s=0.15),
    )
    (axes,) = api.draw(run, "failure_patterns").axes
    return axes


def read_lines(axes):
    """Return the texts and the bars beside each property and algorithm, by where they are drawn."""
    lines = {}
    texts = sorted(axes.texts, key=lambda it: it.get_position())
    bars = sorted(axes.patches, key=lambda it: it.get_x())
    row = None
    for y in sorted({it.get_position()[1] for it in texts}):
        label, *others = (it.get_text() for it in texts if it.get_position()[1] == y)
        if label in ROWS:
            row = label
        if row:
            lines[row, label] = (others, [bar for bar in bars if bar.get_bbox().containsy(y)])
    return lines


def test_each_cell_has_its_text(band):
    lines = read_lines(band)
    assert {row: [lines[row, label][0] for label in ("Bully", "Raft")] for row in ROWS} == {
        "Fault tolerance": [["100", "300"], ["200", "400"]],
        "Uniqueness": [["–", "600"], ["–", "stale 150"]],
        "Termination": [["1 of 5", "2 of 5"], ["–", "–"]],
        "Cost": [["10", "40"], ["20", "80"]],
    }


@pytest.mark.parametrize(
    ("row", "ratios"),
    [("Fault tolerance", [1, 3, 2, 4]), ("Uniqueness", [1, 0.25]), ("Termination", [1, 2]), ("Cost", [1, 4, 2, 8])],
)
def test_the_bars_of_a_property_are_in_proportion(band, row, ratios):
    widths = [bar.get_width() for label in ("Bully", "Raft") for bar in read_lines(band)[row, label][1]]
    assert [width / widths[0] for width in widths] == pytest.approx(ratios)


def test_only_a_stale_leader_is_hollow_and_the_figure_says_so(band):
    lines = read_lines(band)
    (hollow,) = (bar for bar in band.patches if not bar.get_fill())
    assert lines["Uniqueness", "Raft"][1] == [hollow]
    assert "hollow: a stale leader" in lines["Uniqueness", "Uniqueness"][0][0]
    assert any(note.startswith("Stale leader: ") for note in band.figure.notes)


@pytest.mark.nightly
@pytest.mark.parametrize("width", [PAGE_WIDTH, PHONE_WIDTH])
def test_twenty_patterns_wrap_and_keep_their_order(tmp_path, width):
    book = run_many_patterns(tmp_path / "run").textbook
    figure = plot_failure_patterns(book, width)
    assert figure.get_figwidth() == width
    assert len(figure.axes) >= 3
    bold = [it.get_text() for axes in figure.axes for it in axes.texts if it.get_weight() == "bold"]
    titles = [pattern.title for pattern in make_pattern_chart(book).patterns]
    assert " ".join(text for text in bold if text not in ROWS) == " ".join(titles)
    bars = [bar for axes in figure.axes for bar in read_lines(axes)["Fault tolerance", "Raft"][1]]
    assert [bar.get_width() for bar in bars] == [bars[0].get_width()] * 20
    assert max(bar.get_bbox().x1 for bar in bars) < width
