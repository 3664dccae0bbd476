"""A whole report: its page, its figures, and what it says of a run that did not finish."""

import re
from importlib import import_module
from itertools import combinations
from pathlib import Path
from typing import Any

import numpy as np
import pytest
from matplotlib.colors import to_rgb

from algorithms import ALGORITHMS
from bench import BadInputError
from bench._compat.retired.report_parts import plot_leaders_by_time
from bench._compat.retired.textbook_claims import CLAIMS, CLASSICS, judge_claims
from bench.engines.simulate.recording import record
from bench.report.data.load import load_results
from bench.report.data.results import Results
from bench.report.data.theory_bounds import predict
from bench.report.html_report import build_report, list_figures, summary_table
from bench.report.plots.by_size import (
    delay_slopes,
    plot_latency_by_delay,
)
from bench.report.plots.drawing.style import (
    COLOURS,
    FIGURES,
    MARKERS,
    ON_REQUEST,
    algorithm_style,
)
from bench.report.plots.headline import plot_messages_by_n
from bench.report.table.warnings import describe_violations
from bench.trial.events import make_log
from bench.trial.faults.parser import parse_joined
from bench.trial.format_names_and_units import link_delay
from bench.trial.row import Trial
from bench.trial.scenario import Scenario
from tests import ROOT
from tests.helpers.fake_runs import HALVES, PAUSE, grid, make_trial, noticed, read, row_of, write_run

FAULT_STEMS = [shown.stem for shown in FIGURES if shown.part == "patterns"]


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
    assert [algorithm_style(name)[:2] for name in CLASSICS] == list(zip(COLOURS, MARKERS, strict=True))[:5]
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


def test_the_page_stands_alone_and_holds_everything(built: Path) -> None:
    text = (built / "report.html").read_text()
    files = sorted(file.name for file in (built / "figures").iterdir())
    seen = [shown.stem for shown, _ in list_figures(load_results(built)) if shown.rank < ON_REQUEST]
    assert {"latency_by_n", "messages_by_n"} <= {*seen}
    assert files == sorted(f"{stem}.{kind}" for stem in seen for kind in ("svg", "png"))
    assert not addresses(text)
    identical = {"bytes_by_n", "cost_by_n"}  # made-up rows have the same costs
    assert set(re.findall('<figure id="(.*?)(?:-[a-z]+)?"', text)) == set(seen) - identical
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
@pytest.mark.parametrize(
    ("rows", "advice"),
    [
        ([], "go on with run --resume"),
        ([make_trial(0, stop="horizon", verdict="unknown")], "allow more time with --horizon"),
        ([make_trial(0, stop="error", verdict="unknown", error="boom")], "1 ended in an error (boom)"),
        ([make_trial(0, **LOST)], "; choose another target"),
        ([make_trial(0, verdict="split", elect_s=None, agree_s=None)], "1 ended in disagreement"),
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


def test_a_cell_holds_one_detector(tmp_path: Path) -> None:
    results = read(tmp_path / "r", with_faults())
    alone = read(tmp_path / "s", grid())
    assert results.faults == [*alone.faults, *(f"{fault} · heartbeats" for fault in ("leader-crash", PAUSE, HALVES))]
    assert results.at("leader-crash", 8).loc["bully", "messages_max"] == 64
    assert results.at("leader-crash · heartbeats", 8).loc["bully", "messages_min"] == 5000
    assert results.headline.summary.equals(alone.summary)
    assert results.headline.theory("bully", "leader-crash", [8])["mean"].tolist() == [56]
    assert results.theory("bully", "leader-crash · heartbeats", [8]).empty
    panels = plot_messages_by_n(results.headline).axes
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
    assert row_of(text, "everything", "Ring")["What went wrong"] == "1 ended in disagreement (trial 3)"
    assert row_of(text, "everything", "Bully")["What went wrong"] == "—"
    rows.append(noticed(4, fault=PAUSE, violations=2))
    results = read(tmp_path / "s", rows)
    told = describe_violations(results)
    assert re.fullmatch("1 trial violated .* in this suite: Bully under pause:leader.*", told)
    assert f'<p class="alarm">{told}.</p>' in build_report(results.folder).read_text()


def marks(svg: str) -> list[str]:
    """The texts that appear when a reader points at the marks of a figure."""
    return re.findall(r'class="mark"[^>]*>\s*<title>(.*?)</title>', svg)


def test_resting_on_a_mark_shows_its_values(built: Path) -> None:
    text = (built / "report.html").read_text()
    # The page leaves out the second panel of messages, whose curves coincide
    for stem, shown in (("latency_by_n", slice(None)), ("messages_by_n", slice(4))):
        beside = marks((built / "figures" / f"{stem}.svg").read_text())
        panels = re.findall(f'<figure id="{stem}(?:-[a-z]+)?".*?</figure>', text, re.S)
        assert marks("".join(panels)) == beside[shown]
        assert beside
    assert "Bully, n = 8: 64 messages" in marks(text)


def test_a_run_without_faults_says_nothing_of_them(built: Path) -> None:
    text = (built / "report.html").read_text()
    assert 'id="patterns"' not in text
    assert not any(f'id="{word}"' in text for word in FAULT_STEMS)


@pytest.mark.usefixtures("no_figures")
def test_a_run_cut_off_in_its_second_grid_says_so(tmp_path: Path) -> None:
    one = {"algorithms": ["bully"], "nodes": [8], "faults": ["none"], "trials": 7, "detector": "perfect"}
    settings = {**one, "also": [{**one, "nodes": [5, 9], "detector": "heartbeat"}]}
    text = build_report(write_run(tmp_path / "r", [make_trial(0)], finished=False, settings=settings)).read_text()
    assert "1 of 21 planned trials are here" in text
    assert '<th scope="row">Failure detector</th><td>perfect; heartbeat</td>' in text


def judged(results: Results) -> dict[tuple[str, str], str]:
    return {(claim.algorithm, claim.says): verdict for claim, _, verdict in judge_claims(results)}


def textbook(**changes: Any) -> list[Trial]:
    """Rows of the five classics at three sizes, with counts of the theorem, delays and a fault."""
    rows: list[Trial] = []
    cells = [(name, n, fault) for n in (4, 8, 16) for fault in ("none", "leader-crash") for name in CLASSICS]
    cells += [(name, 8, f"delay:{ms}ms") for ms in (2, 5, 20) for name in CLASSICS]
    for name, n, fault in cells:
        live = n - (fault == "leader-crash")
        lines = predict(name, "none" if "delay" in fault else fault, "all", [n])
        hops = {"ring": 2 * n, "chang_roberts": 2 * n}.get(name, 2) * (
            1e-3 + max(0.0, np.nan_to_num(link_delay(fault)))
        )
        counts = {
            "messages": round(lines["mean"].item()),
            "max_sent_by_node": 2 * live,
            "elect_s": hops,
            "agree_s": 0.0,
        }
        planned: dict[str, Any] = {"faults_planned": int(fault != "none"), "faults_fired": int(fault != "none")}
        if "delay" in fault:
            planned |= {"ids": ",".join(map(str, range(1, n + 1))), "initiators": ",".join(map(str, range(n)))}
        if name == "lamport":
            counts["leader"] = len(rows) % n + 1
        rows += [make_trial(len(rows) + k, name, n, fault, **(counts | planned | changes)) for k in range(5)]
    return rows


def test_claims_are_judged_by_their_rules(tmp_path: Path) -> None:
    results = read(tmp_path / "r", textbook())
    found = judged(results)
    assert len(found) == len(CLAIMS) == 12
    assert found["ring", "less traffic than Bully"] == "refuted"
    assert found["ring", "slow where latency is high"] == "confirmed"
    assert found["ring", "slow where the ring is long"] == "confirmed"
    assert found["ring", "must be reconfigured when a node fails"] == "confirmed"
    assert found["bully", "exchanges many messages"] == "confirmed"
    assert found["lamport", "fair"] == "confirmed"
    assert found["lamport", "robust"] == "not measured"
    assert found["chang_roberts", "more efficient than the simple ring"] == "partly"  # no faster in these rows
    assert delay_slopes(results.delayed)["ring"] == pytest.approx(16, rel=0.01)
    axis = plot_latency_by_delay(results.delayed).axes[0]
    assert axis.get_xlabel() == "link delay (ms)"
    assert "Ring, 16.0 hops" in {text.get_text() for text in axis.texts}
    heights = sorted(text.get_position()[1] for text in axis.texts if "hops" in text.get_text())
    assert min(np.diff(heights)) > 0.05, "Bully, Lamport and Randomized take as long, and all can be read"


def test_other_rows_turn_the_verdicts(tmp_path: Path) -> None:
    rows = textbook(lost=1, leader=16, ids="16,1,2,3")
    rows += [noticed(len(rows) + k, name, fault=HALVES) for k, name in enumerate(CLASSICS)]
    found = judged(read(tmp_path / "r", rows))
    assert found["ring", "must be reconfigured when a node fails"] == "partly"
    assert found["lamport", "fair"] == "partly"
    assert found["lamport", "robust"] == "confirmed"
    rows[-3] = noticed(rows[-3].trial, "lamport", fault=HALVES, verdict="split", within_model=False)
    found = judged(read(tmp_path / "s", rows))
    assert found["lamport", "robust"] == "refuted"
    assert set(judged(read(tmp_path / "t", [make_trial(0)])).values()) == {"not measured"}


def test_a_trial_in_which_nothing_follows_the_fault_has_an_axis_that_can_be_read() -> None:
    logs, fault = [], "leader-crash+loss:0.9"
    for number, name in enumerate(("bully", "sublinear")):
        scenario = Scenario(algorithm=name, ids=(1, 2, 3), seed=1, delta=1e-3, horizon=20.0, faults=parse_joined(fault))
        execution, events = record(scenario)
        logs.append(make_log(events, execution, make_trial(number, name, n=3, fault=fault), scenario))
    (axis,) = plot_leaders_by_time(logs).axes
    assert axis.get_xlim()[1] > 0.1


def test_every_figure_is_shown_with_a_caption() -> None:
    plots = ROOT / "bench" / "report" / "plots"
    files = (path for path in plots.glob("*.py") if path.stem not in ("paper", "timeline"))
    names = []
    for path in files:
        module = import_module(f"bench.report.plots.{path.stem}")
        names += [name for name, it in vars(module).items() if getattr(it, "__module__", None) == module.__name__]
    drawn = {name.removeprefix("plot_") for name in names if name.startswith("plot_")}
    captioned = {shown.stem for shown in FIGURES if shown.caption}
    assert drawn == captioned, "put @report_figure(part, caption) above it"
