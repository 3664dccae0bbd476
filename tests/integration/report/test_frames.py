"""Test that a run is read in chunks, compactly if it is large, and refused if it cannot fit into memory."""

import re
from pathlib import Path

import pandas as pd
import pytest

from bench import api
from bench.errors import BadInputError, ElectionBenchWarning
from bench.report.compare.compare import compare_runs
from bench.report.data import frames
from bench.report.data.load import load_results
from bench.report.page.all_cells import tabulate_everything
from bench.report.page.html_report import build_report
from bench.report.plots.render import list_figures
from bench.runs.storage.reader import read_kinds, read_rows
from tests.helpers.fake_runs import grid, make_trial, write_run
from tests.helpers.fake_system_runs import recipe
from tests.helpers.in_process import invoke
from tests.helpers.projected_run import projected_run


def test_chunks_give_the_same_frames_as_whole_tables(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Only the last chunks have gaps in columns of counts and booleans."""
    rows = [*grid(), *recipe("etcd-lease", 2.5, 2.6)]
    for number, row in enumerate(rows):
        row.trial = number
    folder = write_run(tmp_path / "run", rows)
    whole = frames.make_frames(read_rows(folder), read_kinds(folder))
    monkeypatch.setattr(frames, "CHUNK_ROWS", 16)
    streamed = frames.stream_frames(folder, finished=True, compact=False)
    assert streamed is not None
    pd.testing.assert_frame_equal(streamed.trials, whole.trials)
    pd.testing.assert_frame_equal(streamed.kinds, whole.kinds)


@pytest.mark.parametrize("name", ["trials.csv", "kinds.csv"])
@pytest.mark.parametrize("damage", ["duplicate", "garbage"])
def test_an_irregular_table_is_left_to_the_tolerant_reader(tmp_path: Path, name: str, damage: str) -> None:
    folder = write_run(tmp_path / "run", [make_trial(0), make_trial(1)])
    lines = (folder / name).read_bytes().splitlines(keepends=True)
    (folder / name).write_bytes(b"".join([*lines, lines[1] if damage == "duplicate" else b"1,2\n"]))
    assert frames.stream_frames(folder, finished=True, compact=False) is None
    assert len(load_results(folder).trials) == 2


def test_compact_frames_keep_large_counts_exact() -> None:
    rows = [make_trial(0, messages=2**24 + 1, bytes=2**40, leader=None), make_trial(1, leader=2**24 + 1)]
    trials = frames.make_frames(rows, [], compact=True).trials
    assert (trials["messages"][0], trials["bytes"][0], int(trials["leader"][1])) == (2**24 + 1, 2**40, 2**24 + 1)


def test_a_run_that_cannot_fit_is_refused_before_it_is_read(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    folder = write_run(tmp_path / "run", [make_trial(0)])
    with (folder / "trials.csv").open("ab") as file:
        file.write(b"unread\n" * 99_999)
    monkeypatch.setattr(frames, "read_memory", lambda: (16e9, 0.1e9))
    with pytest.raises(BadInputError, match=r"^100,000 trials need at least 0\.15 GB .* 0\.10 GB are available"):
        build_report(folder)
    assert not (folder / "report.html").exists()


def test_neither_long_rows_nor_empty_ones_get_a_run_refused(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    folder = write_run(tmp_path / "run", [make_trial(number, n=1000) for number in range(10)])
    available = frames.count_stored_bytes(folder)
    monkeypatch.setattr(frames, "read_memory", lambda: (16e9, available))
    with (folder / "trials.csv").open("ab") as file:
        file.write(b",,,\r\n" * 1000)
    assert len(load_results(folder).trials) == 10


def test_a_run_that_may_not_fit_is_read_with_a_warning(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    folder = write_run(tmp_path / "run", [make_trial(number) for number in range(10)])
    monkeypatch.setattr(frames, "read_memory", lambda: (16e9, 20 * frames.MIN_TRIAL_BYTES))
    with pytest.warns(ElectionBenchWarning, match="^10 trials may need"):
        assert len(load_results(folder).trials) == 10
    with pytest.raises(BadInputError, match=r"^30 trials need at least"):
        compare_runs(folder, write_run(tmp_path / "other", [make_trial(number) for number in range(20)]))


def test_a_merge_that_cannot_fit_is_refused_before_it_is_read(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    folders = [str(write_run(tmp_path / name, [make_trial(0)])) for name in "ab"]
    monkeypatch.setattr(frames, "read_memory", lambda: (16e9, 4000))
    assert "2 trials need at least" in str(invoke("report", *folders, "-o", str(tmp_path / "both")).exception)
    assert not (tmp_path / "both").exists()


def read_scorecards(results) -> str:
    cards = build_report(results).read_text().partition('<section id="growth"')[0]
    return re.sub(r' style="[^"]*"', "", cards)  # the last digit of a bar's width may differ


@pytest.mark.nightly
@pytest.mark.usefixtures("no_figures")
def test_compact_frames_are_smaller_and_say_the_same(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    folder = projected_run(tmp_path / "run")
    monkeypatch.setattr(frames, "MIN_COMPACT_BYTES", 0)
    full, compact = load_results(folder), load_results(folder, compact=True)
    assert compact.trials.memory_usage().sum() < 0.65 * full.trials.memory_usage().sum()
    assert tabulate_everything(compact) == tabulate_everything(full)
    assert read_scorecards(compact) == read_scorecards(full)


@pytest.mark.nightly
def test_every_figure_can_be_drawn_from_compact_frames(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    folder = projected_run(tmp_path / "run")
    monkeypatch.setattr(frames, "MIN_COMPACT_BYTES", 0)
    compact = load_results(folder, compact=True)
    assert api.figures(compact) == api.figures(load_results(folder))
    assert all(spec.plot(part).axes for spec, part in list_figures(compact))
