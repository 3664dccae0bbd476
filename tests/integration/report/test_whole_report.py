"""A whole report: its page, its figures, and what it says of unfinished, odd and very large runs."""

import re
import zlib
from base64 import b64decode
from importlib import import_module
from itertools import combinations
from os.path import relpath
from pathlib import Path
from typing import Any

import numpy as np
import pytest
from matplotlib.backends.backend_agg import FigureCanvasAgg
from matplotlib.colors import to_rgb
from matplotlib.figure import Figure
from matplotlib.lines import Line2D
from matplotlib.text import Text

from algorithms import ALGORITHMS
from bench import api
from bench.engines.simulate.recording import record
from bench.errors import BadInputError
from bench.plotting.figure_style_and_save import save_figure
from bench.report.data.figure_subsets import select_by_size, select_failure_patterns
from bench.report.data.load import load_results
from bench.report.data.results import Results
from bench.report.data.theory_bounds import predict_messages
from bench.report.page.html_report import build_report
from bench.report.plots import filters
from bench.report.plots.drawing.layout import make_figure
from bench.report.plots.drawing.style import COLOURS, MARKERS, algorithm_style
from bench.report.plots.figure_spec import FigureSpec, Place
from bench.report.plots.page import FIGURES
from bench.report.plots.render import list_figures
from bench.report.plots.theory import plot_bounds_by_n
from bench.report.plots.timeline import Strip, plot_timelines
from bench.report.table.warnings import describe_violations
from bench.report.text.terminal_summary import summary_table
from bench.runs.storage.reader import events_path, read_events
from bench.trace.player import format_player
from bench.trial.events import encode_events, make_log
from bench.trial.faults.parser import parse_joined
from bench.trial.row import Trial
from bench.trial.scenario import Scenario
from tests import ROOT
from tests.helpers.fake_runs import HALVES, PAUSE, grid, make_trial, noticed, read, row_of, view_of, write_run
from tests.helpers.figures import draw_only, list_shown, plot
from tests.helpers.nightly import parametrize
from tests.helpers.written_runs import run_of, trials

FAULT_STEMS = [
    *(f"{what}_by_pattern" for what in ("downtime", "failover", "messages")),
    *(f"{what}_by_fault" for what in ("verdicts", "leaderless", "noticing", "overlap")),
]
# What any run of made-up rows has
STEMS = [
    *(f"{what}_by_n" for what in ("messages", "latency", "bounds", "bytes", "cost", "resources")),
    *("latency_by_share", "phases_by_algorithm", "messages_by_kind"),
]


@pytest.fixture
def small(tmp_path: Path) -> Path:
    return write_run(tmp_path / "results" / "small", grid())


@pytest.fixture(scope="module")
def built(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A small run with its report."""
    folder = write_run(tmp_path_factory.mktemp("built") / "results" / "small", grid())
    build_report(folder)
    return folder


def addresses(page: str) -> list[str]:
    """Everything in a page that a browser might load from a network."""
    return re.findall("http[^'\"]*", page)


def test_an_algorithm_looks_the_same_everywhere() -> None:
    styles = [algorithm_style(name) for name in ALGORITHMS]
    assert len({(style.colour, style.marker) for style in styles}) == len(ALGORITHMS)
    assert [style[:2] for style in styles[:5]] == list(zip(COLOURS, MARKERS, strict=True))[:5]
    assert algorithm_style("my.own:Election") == algorithm_style("my.own:Election")
    assert algorithm_style("my.own:Election").marker not in MARKERS
    assert algorithm_style("my.own:Election").colour not in COLOURS, "one's own algorithm is the one that is seen"


def see(colour: str, missing: str) -> np.ndarray[Any, np.dtype[np.float64]]:
    """A colour as CIELAB coordinates, as seen by an eye without the `missing` cones (Machado et al. 2009)."""
    rgb = np.array(to_rgb(colour))
    linear = np.where(rgb <= 0.04045, rgb / 12.92, ((rgb + 0.055) / 1.055) ** 2.4)
    eye = {
        "no": np.eye(3),
        "green": [[0.367322, 0.860646, -0.227968], [0.280085, 0.672501, 0.047413], [-0.01182, 0.04294, 0.968881]],
        "red": [[0.152286, 1.052583, -0.204868], [0.114503, 0.786281, 0.099216], [-0.003882, -0.048116, 1.051998]],
    }[missing]
    seen = np.clip(np.asarray(eye) @ linear, 0, 1)
    xyz = np.array([[0.4124, 0.3576, 0.1805], [0.2126, 0.7152, 0.0722], [0.0193, 0.1192, 0.9505]]) @ seen
    x, y, z = np.where((part := xyz / [0.9505, 1, 1.089]) > 0.008856, np.cbrt(part), 7.787 * part + 16 / 116)
    return np.array([116 * y - 16, 500 * (x - y), 200 * (y - z)])


@pytest.mark.parametrize("missing", ["no", "green", "red"])
def test_colours_are_told_apart_by_any_eye(missing: str) -> None:
    colours = [see(colour, missing) for colour in COLOURS]
    assert min(float(np.linalg.norm(one - other)) for one, other in combinations(colours, 2)) > 15


def draw_equal_curves(folder: Path) -> list[Line2D]:
    """Draw three algorithms of a user that send the same messages, and one that sends more."""
    rows = [trials(f"own.py:{name}", n=[4, 8]) for name in "ABC"]
    run = run_of(folder, *rows, trials("own.py:D", n=[4, 8], messages=999))
    (axes,) = api.draw(run, "messages_by_n").axes
    return [line for line in axes.lines if len(line.get_xdata()) > 1]


def test_three_algorithms_of_a_user_have_clearly_different_colours(tmp_path: Path) -> None:
    colours = [line.get_color() for line in draw_equal_curves(tmp_path / "r")[:3]]
    for missing, least in {"no": 60, "green": 15, "red": 15}.items():
        seen = [see(colour, missing) for colour in colours]
        assert min(np.linalg.norm(one - other) for one, other in combinations(seen, 2)) > least, missing


@pytest.mark.nightly
def test_equal_curves_show_in_stripes(tmp_path: Path) -> None:
    *equal, apart = draw_equal_curves(tmp_path / "r")
    assert not apart.is_dashed()
    figure = apart.figure
    for text in figure.findobj(Text):
        text.set_visible(False)
    for line in figure.findobj(Line2D):
        line.set(marker="", visible=line in equal)
    canvas = FigureCanvasAgg(figure)
    canvas.draw()
    pixels = np.asarray(canvas.buffer_rgba())[..., :3] / 255
    counts = [np.isclose(pixels, to_rgb(line.get_color()), atol=0.02).all(axis=-1).sum() for line in equal]
    assert min(counts) > 0.2 * sum(counts)


def test_the_page_stands_alone_and_holds_everything(built: Path) -> None:
    text = (built / "report.html").read_text()
    files = sorted(file.name for file in (built / "figures").iterdir())
    seen = list_shown(load_results(built))
    assert {"latency_by_n", "messages_by_n"} <= {*seen}
    assert files == sorted(f"{stem}.{kind}" for stem in seen for kind in ("svg", "png"))
    assert not addresses(text)
    identical = {"resources_by_n"}  # made-up rows have the same costs
    replaced = {"latency_by_n", "messages_by_n"}
    assert set(re.findall('<figure id="(.*?)(?:-[0-9]+)?"', text)) == set(seen) - identical - replaced
    for stem in seen:
        assert f'href="figures/{stem}.svg"' in text
        assert "http" not in (built / "figures" / f"{stem}.svg").read_text().split("<defs>", 1)[1]
    assert "election-bench report results/small" in text
    assert "What went wrong</th>" not in text
    assert "forwards only higher ids" in text
    row = row_of(text, "everything", "Bully", "64")
    assert (row["Messages"], row["Latency, ms"]) == ("64", "60.0")


LOST: dict[str, Any] = {"fault": "crash:rank=2", "faults_planned": 1, "faults_fired": 0}


@pytest.mark.usefixtures("no_figures")
@parametrize(
    ("rows", "advice"),
    [([], "go on with run --resume")],
    nightly=[
        ([make_trial(0, stop="horizon", verdict="unknown")], "allow more time with --horizon"),
        ([make_trial(0, stop="error", verdict="unknown", error="boom")], "an exception in 1 trial: boom"),
        ([make_trial(0, **LOST)], "; choose another target"),
        ([make_trial(0, verdict="split", elect_s=None, agree_s=None)], "disagreement in 1"),
    ],
)
def test_a_run_without_finished_trials_says_why_and_what_to_change(
    tmp_path: Path, rows: list[Trial], advice: str
) -> None:
    settings = {"algorithms": ["bully"], "nodes": [8], "faults": ["none"], "trials": 7}
    folder = write_run(tmp_path / "r", rows, finished=False, settings=settings)
    text = build_report(folder).read_text()
    assert "No trial of this run" in text
    assert advice in text
    assert f"{len(rows)} of 7 planned trials are here" in text
    assert advice in str(summary_table(folder).caption)


@pytest.mark.parametrize(
    ("name", "text", "problem"),
    [
        ("manifest.json", None, "is not a run"),
        ("manifest.json", '{"schema": 99}', "schema 99"),
        ("trials.csv", "a\n1\n", "cannot read"),
    ],
)
def test_a_bad_folder_is_refused_in_one_line(small: Path, name: str, text: str | None, problem: str) -> None:
    (small / name).unlink()
    if text is not None:
        (small / name).write_text(text)
    for function in (build_report, summary_table):
        with pytest.raises(BadInputError, match=problem) as caught:
            function(small)
        assert str(small) in str(caught.value)
        assert "\n" not in str(caught.value)


def with_faults(trials: int = 3) -> list[Trial]:
    """The rows of `grid`, and those of a second grid with faults that heartbeats notice."""
    rows = grid()
    for fault in ("leader-crash", PAUSE, HALVES):
        overlap = 0.0 if fault == "leader-crash" else 0.35
        for _ in range(trials):
            for algorithm in ("bully", "chang_roberts"):
                rows.append(noticed(len(rows), algorithm, 8, fault, overlap_s=overlap, messages=5000))
    return rows


@pytest.mark.nightly
def test_a_cell_holds_one_detector(tmp_path: Path) -> None:
    results = read(tmp_path / "r", with_faults())
    alone = read(tmp_path / "s", grid())
    assert results.faults == [*alone.faults, *(f"{fault} · heartbeats" for fault in ("leader-crash", PAUSE, HALVES))]
    assert results.summary.loc[("bully", "leader-crash", 8), "messages_max"] == 64
    assert results.summary.loc[("bully", "leader-crash · heartbeats", 8), "messages_min"] == 5000
    assert select_by_size(results).summary.equals(alone.summary)
    assert predict_messages(select_by_size(results), "bully", "leader-crash", [8])["mean"].tolist() == [56]
    assert predict_messages(results, "bully", "leader-crash · heartbeats", [8]).empty
    panels = plot("messages_by_n", select_by_size(results)).axes
    assert [axis.get_title(loc="left") for axis in panels] == [
        "First election, all nodes start",
        "Leader crash, all nodes notice",
    ]


@pytest.mark.usefixtures("no_figures")
def test_an_error_of_ours_is_told_from_a_result(tmp_path: Path) -> None:
    rows = [noticed(number, fault=PAUSE, overlap_s=0.3) for number in range(3)]
    rows.append(noticed(3, "ring", fault=PAUSE, verdict="split", within_model=False))
    text = build_report(write_run(tmp_path / "r", rows)).read_text()
    assert 'class="alarm"' not in text
    assert row_of(text, "everything", "Ring")["What went wrong"] == "disagreement in 1 of 1 (trial 3)"
    assert row_of(text, "everything", "Bully")["What went wrong"] == "split brain in 3 of 3 (trials 0, 1, 2)"
    rows.append(noticed(4, fault=PAUSE, violations=2))
    results = read(tmp_path / "s", rows)
    told = describe_violations(results)
    assert re.fullmatch("1 trial violated .* in this suite: Bully under “leader paused.*", told)
    assert f'<p class="alarm">{told}.</p>' in build_report(results.folder).read_text()


def marks(svg: str) -> list[str]:
    """The texts that appear when a reader points at the marks of a figure."""
    return re.findall(r'class="mark"[^>]*>\s*<title>(.*?)</title>', svg)


def test_resting_on_a_mark_shows_its_values(built: Path) -> None:
    text = (built / "report.html").read_text()
    beside = marks((built / "figures" / "patterns_by_n.svg").read_text())
    (panels,) = re.findall('<figure id="patterns_by_n".*?</figure>', text, re.S)
    assert marks(panels) == beside
    assert beside
    assert "Bully, n = 8: 64 messages" in marks(text)


@pytest.mark.nightly
def test_a_run_without_faults_says_nothing_of_them(tmp_path: Path) -> None:
    text = build_report(write_run(tmp_path / "r", [row for row in grid() if row.fault == "none"])).read_text()
    assert 'id="failure_patterns"' not in text
    assert not any(f'id="{word}"' in text for word in FAULT_STEMS)


@pytest.mark.usefixtures("no_figures")
def test_a_run_cut_off_in_its_second_grid_says_so(tmp_path: Path) -> None:
    one = {"algorithms": ["bully"], "nodes": [8], "faults": ["none"], "trials": 7, "detector": "perfect"}
    settings = {**one, "also": [{**one, "nodes": [5, 9], "detector": "heartbeat"}]}
    text = build_report(write_run(tmp_path / "r", [make_trial(0)], finished=False, settings=settings)).read_text()
    assert "1 of 21 planned trials are here" in text
    assert '<th scope="row">Failure detector</th><td>perfect; heartbeat</td>' in text


def test_a_trial_in_which_nothing_follows_the_fault_has_an_axis_that_can_be_read() -> None:
    logs, fault = [], "leader-crash+loss:0.9"
    for number, name in enumerate(("bully", "sublinear")):
        scenario = Scenario(algorithm=name, ids=(1, 2, 3), seed=1, delta=1e-3, horizon=20.0, faults=parse_joined(fault))
        execution, events = record(scenario)
        logs.append(make_log(events, execution, make_trial(number, name, n=3, fault=fault), scenario))
    (axis,) = plot_timelines({fault: [Strip(log.scenario.algorithm, log, False) for log in logs]}, "").axes
    assert axis.get_xlim()[1] > 0.1


def test_every_function_that_plots_a_figure_has_an_entry() -> None:
    plots = ROOT / "bench" / "report" / "plots"
    files = (path for path in plots.glob("*.py") if path.stem != "paper")
    names = []
    for path in files:
        module = import_module(f"bench.report.plots.{path.stem}")
        names += [name for name, it in vars(module).items() if getattr(it, "__module__", None) == module.__name__]
    listed = {
        getattr(it.kind, "func", it.kind).__name__ for it in FIGURES if isinstance(it, FigureSpec) and callable(it.kind)
    }
    assert {name for name in names if name.startswith("plot_")} - {"plot_timelines"} == listed, "add it to page.py"


@pytest.mark.nightly
def test_figures_say_what_is_seen_and_in_which_units(small: Path) -> None:
    results = load_results(small)
    figure = plot("messages_by_n", results)
    panels = figure.axes
    assert [axis.get_title(loc="left") for axis in panels] == [
        "First election, all nodes start",
        "Leader crash, all nodes notice",
    ]
    assert panels[0].get_xscale() == panels[0].get_yscale() == "log"
    assert panels[0].get_xticks().tolist() == [8, 4]
    assert "Means of 4 trials on real processes" in figure.texts[1].get_text()
    assert [axis.get_ylabel() for axis in plot("latency_by_n", results).axes] == [
        "latency (ms), log scale",
        "failover (ms), log scale",
    ]
    phases = {axis.get_xlabel() for axis in api.draw(results, "phases_by_algorithm").axes}
    assert phases == {"detect (ms)", "elect (ms)", "agree (ms)", "quiet (ms)"}
    assert [axis.get_xlabel() for axis in api.draw(results, "latency_by_share").axes] == ["latency (ms)"] * 2
    shown = {text.get_text() for text in plot("messages_by_kind", results).axes[0].texts}
    mean = 10 + sum(row.trial for row in grid() if (row.algorithm, row.n, row.fault) == ("bully", 8, "none")) / 4
    assert any(text.endswith(f"= {mean:g} Election + {mean:g} Ok + 8 Coordinator") for text in shown)


def test_theory_is_drawn_where_the_numbers_are(small: Path) -> None:
    ends = {}  # by algorithm, of its first panel
    for panel in plot_bounds_by_n(load_results(small)).axes:
        lines = [np.asarray(line.get_ydata(), dtype=float) for line in panel.lines]
        ends.setdefault(panel.lines[0].get_gid(), {round(float(line[-1]), 2) for line in lines if len(line) > 2})
    bounds = {7, 21.74}  # n - 1, and n times the n-th harmonic number
    assert ends["of:bully"] == {63}  # its three coincide and are drawn once
    assert ends["of:chang_roberts"] == {23, 29.74, 44} | bounds


ODD = [
    make_trial(0, n=1, messages=0, elect_s=0.0, agree_s=0.0, leaderless_s=0.0),
    make_trial(1, "my.own:Election", fault="delay:5ms", n=1),
]
ODDER = [
    [make_trial(0, "my.own:Election", fault="leader-crash")],
    [make_trial(0, fault="leader-crash+loss:0.02", leaderless_s=0.0, detect_s=None, elect_s=None, quiet_s=None)],
    [make_trial(0)],
    [make_trial(0), make_trial(1, fault="leader-crash", stop="horizon", verdict="unknown")],
    [make_trial(0, fault="crash:rank=1"), make_trial(1, fault="crash:rank=2"), make_trial(2, fault="crash:random=2")],
    [make_trial(0, fault="pause:leader,for=1s", stop="horizon", verdict="unknown"), make_trial(1)],
    [make_trial(0, fault="cascade:2", faults_fired=0), make_trial(1, "ring", fault="cascade:2")],
    [make_trial(0, fault="none", detector="heartbeat:period=50ms,timeout=250ms", wall_s=None)],
    [make_trial(0, cpu_s=None, max_rss_kb=None, ctx_switches=None, wall_s=None)],
    [make_trial(number, fault=f"delay:{number}ms") for number in range(1, 4)],
]


@pytest.mark.nightly
@pytest.mark.parametrize("rows", [ODD, *ODDER])
def test_small_and_odd_runs_have_a_report(tmp_path: Path, rows: list[Trial]) -> None:
    folder = write_run(tmp_path / "r", rows)
    text = build_report(folder, every=True).read_text()
    shown = list_shown(load_results(folder))
    assert {"messages_by_n", "latency_by_n"} <= set(shown)
    assert text.count("<figure id=") <= len(shown), "the page has no plot of a single value"
    assert set(STEMS) <= {file.stem for file in (folder / "figures").glob("*.svg")}


@pytest.mark.usefixtures("no_figures")
def test_the_manifest_is_told(tmp_path: Path) -> None:
    manifest = {"command": "election-bench run -a bully <&>", "hop_s": 2.5e-5, "policy": "SCHED_BATCH"}
    calibration = {"16": {"delta_s": 0.06, "burst_s": 0.002}, "8": {"delta_s": 0.05}}
    folder = write_run(tmp_path / "r", [make_trial(0)], calibration=calibration, **manifest)
    text = build_report(folder).read_text()
    assert "election-bench run -a bully &#39;&lt;&amp;&gt;&#39;" in text
    assert "25.0 µs" in text
    assert "SCHED_BATCH" in text
    assert f"<code>election-bench report {relpath(folder)}</code>" in text, "it is not in results/"
    assert text.index("<b>8</b></th><td>50.0</td><td>—</td>") < text.index("<b>16</b></th><td>60.0</td><td>2.00</td>")


def test_a_figure_is_saved_without_a_date(small: Path) -> None:
    for name in ("one.svg", "one.v2.png"):
        save_figure(plot("messages_by_n", load_results(small)), small / name)
    assert "<metadata>" not in (small / "one.svg").read_text()
    assert (small / "one.v2.png").read_bytes().startswith(b"\x89PNG")


def test_of_many_faults_the_plain_ones_are_shown_over_n(tmp_path: Path) -> None:
    many = [noticed(rank, fault=f"crash:rank={rank}") for rank in range(1, 8)]
    results = read(tmp_path / "r", [*many, noticed(8)])
    assert select_by_size(results).faults == ["leader-crash · heartbeats"]
    assert len(select_failure_patterns(results).faults) == 8
    assert len(select_by_size(read(tmp_path / "s", many[:3])).faults) == 3
    assert len(select_by_size(read(tmp_path / "t", many)).faults) == 7


@pytest.mark.nightly
def test_the_figures_of_faults_show_every_trial(tmp_path: Path) -> None:
    results = read(tmp_path / "r", with_faults(20))
    panels = api.draw(results, "leaderless_by_fault").axes
    faults = ["Leader crash", "Leader paused for 600 ms", "Partition in halves for 800 ms"]
    assert [panel.get_title(loc="left") for panel in panels] == [f"{fault}, n = 8" for fault in faults]
    for panel in panels:
        assert panel.get_xlabel() == "leaderless (ms)"
        dots = {line.get_color(): len(line.get_xdata()) for line in panel.lines if line.get_marker() == "."}
        assert dots == {algorithm_style(name).colour: 20 for name in ("bully", "chang_roberts")}
    labels = [axis.get_xlabel() for axis in api.draw(results, "noticing_by_fault").axes]
    assert labels == ["detection (ms)"] * 3 + ["latency (ms)"] * 3
    assert [axis.texts[0].get_text() for axis in api.draw(results, "overlap_by_fault").axes] == ["350", "350"]


LONG = ("leader-crash+delay:uniform:1ms:5ms", "partition:leader-alone,for=800ms", "crash:random=1,within=1ms", HALVES)


def make_crowded(folder: Path) -> Results:
    """A run of all algorithms under faults with long names, some of it inside the model and most of it unsafe."""
    cells = [(name, n, fault) for fault in LONG for n in (5, 9) for name in ALGORITHMS for _ in range(51)]
    cells = [(name, n, fault) for name, n, fault in cells if n == 5 or fault != LONG[0]]
    changes: list[dict[str, Any]] = [
        {"within_model": number % 2 == 0, "violations": number % 2} for number in range(len(cells))
    ]
    rows = [make_trial(number, *cell, **changes[number]) for number, cell in enumerate(cells)]
    return read(folder, rows)


@pytest.mark.nightly
def test_no_label_covers_another_or_is_cut(tmp_path: Path) -> None:
    crowded = make_crowded(tmp_path / "r")
    for stem in ("verdicts_by_fault", "messages_by_kind", "failure_patterns"):
        figure = plot(stem, crowded)
        figure.draw_without_rendering()
        texts = [text for text in figure.findobj(Text) if text.get_visible() and re.search("[a-z✓✗]", text.get_text())]
        drawn = [(text.get_text(), text.get_window_extent()) for text in texts]
        assert len(drawn) > 50
        whole = figure.bbox.padded(1)
        assert [
            one for one, box in drawn if not (whole.fully_contains(*box.min) and whole.fully_contains(*box.max))
        ] == []
        assert [(a, b) for (a, one), (b, other) in combinations(drawn, 2) if one.padded(-0.5).overlaps(other)] == []


def test_who_sends_nothing_has_an_empty_bar(tmp_path: Path) -> None:
    folder = write_run(tmp_path / "r", [make_trial(0), make_trial(1, "omega", messages=0)])
    rows = (folder / "kinds.csv").read_text().splitlines(keepends=True)
    (folder / "kinds.csv").write_text("".join(row for row in rows if not row.startswith("1,")))
    shown = {text.get_text() for text in plot("messages_by_kind", load_results(folder)).axes[0].texts}
    assert {"Omega", "none besides heartbeats"} <= shown


@pytest.mark.nightly
@pytest.mark.usefixtures("few_figures")
def test_the_same_rows_give_the_same_bytes(small: Path) -> None:
    def build() -> list[bytes]:
        return [
            build_report(small).read_bytes(),
            *(file.read_bytes() for file in sorted((small / "figures").iterdir())),
        ]

    assert len(once := build()) == 3
    assert build() == once


def test_a_run_with_faults_has_more_figures(tmp_path: Path) -> None:
    results = read(tmp_path / "r", with_faults())
    stems = {*STEMS, *FAULT_STEMS, "patterns_by_n", "failover_by_trial", "failure_patterns"}
    stems.remove("downtime_by_pattern")  # which these rows lack
    assert {shown.stem for shown, _ in list_figures(results)} == stems


@pytest.mark.nightly
def test_a_run_with_faults_says_more(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    draw_only(monkeypatch, "messages_by_n", "failure_patterns")
    results = read(tmp_path / "r", with_faults())
    text = build_report(results.folder).read_text()
    assert all(f'id="{word}"' in text for word in ("messages_by_n", "everything"))
    assert '<figure id="failure_patterns"' in text
    assert "<dt><code>-f pause</code></dt>" in text
    assert not addresses(text)


@pytest.mark.nightly
def test_a_figure_that_is_no_query_is_one_function(small: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    def plot_trials_by_n(results: Results) -> Figure:
        figure, (axis,) = make_figure("Trials are many", "", [], 1, (4, 3))
        axis.plot(results.trials["n"], results.trials["trial"], "o")
        return figure

    entry = FigureSpec(
        "trials_by_n", filters.elections, kind=plot_trials_by_n, place=Place.OPENING, caption="A caption of its own."
    )
    monkeypatch.setattr("bench.report.plots.render.FIGURES", [entry])
    text = build_report(small).read_text()
    assert '<figure id="trials_by_n"' in text
    assert "A caption of its own." in text
    assert {"trials_by_n.svg", "trials_by_n.png"} <= {file.name for file in (small / "figures").iterdir()}


@pytest.mark.nightly
def test_a_hundred_thousand_rows_of_the_whole_catalogue_have_a_page_that_can_be_sent(tmp_path: Path) -> None:
    faults = ("none", "leader-crash", *(f"leader-crash+loss:0.{percent:02}" for percent in range(1, 11)))
    cells = [(name, n, fault) for name in ALGORITHMS for n in (5, 9, 16) for fault in faults]
    rows, chance = list[Trial](), np.random.default_rng(1)
    for name, n, fault in cells:
        for time in 1e-3 * chance.lognormal(size=127):
            times = {"elect_s": time, "agree_s": time, "leaderless_s": time, "overlap_s": time / 9}
            rows.append(make_trial(len(rows), name, n, fault, **times))
    assert len(rows) > 100_000
    assert build_report(write_run(tmp_path / "r", rows)).stat().st_size < 3_000_000


def test_the_leader_timeline_comes_from_the_events(tmp_path: Path) -> None:
    scenario = Scenario(
        algorithm="bully", ids=(1, 2, 3), seed=1, delta=0.05, horizon=20.0, faults=parse_joined("leader-crash")
    )
    execution, events = record(scenario)
    row = make_trial(3, n=3, fault="leader-crash")
    folder = write_run(tmp_path / "r", [make_trial(2, n=3), row])
    (folder / "events").mkdir()
    events_path(folder, 3).write_bytes(encode_events(make_log(events, execution, row, scenario)))
    plays = view_of(build_report(folder).read_text())
    parts = (plays["begin"], plays["between"]["leader-crash"]["bully"][1], plays["end"])
    played = "".join(zlib.decompress(b64decode(part)).decode() for part in parts)
    assert played == format_player(read_events(folder, 3))
    (axis,) = api.draw(load_results(folder), "leaders_by_time").axes
    assert [bar.get_url().partition(",")[0] for bar in axis.patches][-4:] == [
        "one leader: node 3",
        "no leader",
        "downtime: node 2 without a majority",
        "one leader: node 2",
    ]


def test_a_fault_after_which_nobody_sends_is_shown(tmp_path: Path) -> None:
    rows = [make_trial(0, messages=64), make_trial(1, messages=6400), make_trial(2, fault="crash:rank=2", messages=0)]
    (axis,) = plot("messages_by_n", read(tmp_path / "r", rows)).axes
    assert [text.get_text() for text in axis.texts] == ["3,232", "0"]
    assert axis.get_xlim()[0] <= 0
