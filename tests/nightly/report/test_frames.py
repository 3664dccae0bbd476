"""Compact frames give the same report and figures as whole ones."""

import re
from pathlib import Path

import pytest

from bench import api
from bench.report.all_cells import list_everything
from bench.report.data import frames
from bench.report.data.load import load_results
from bench.report.html_report import build_report
from bench.report.plots.render import list_figures
from tests.helpers.projected_run import projected_run


def read_scorecards(results) -> str:
    cards = build_report(results).read_text().partition('<section id="growth"')[0]
    return re.sub(r' style="[^"]*"', "", cards)  # the last digit of a bar's width may differ


@pytest.mark.usefixtures("no_figures")
def test_compact_frames_are_smaller_and_say_the_same(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    folder = projected_run(tmp_path / "run")
    monkeypatch.setattr(frames, "MIN_COMPACT_BYTES", 0)
    full, compact = load_results(folder), load_results(folder, compact=True)
    assert compact.trials.memory_usage().sum() < 0.65 * full.trials.memory_usage().sum()
    assert list_everything(compact) == list_everything(full)
    assert read_scorecards(compact) == read_scorecards(full)


def test_every_figure_can_be_drawn_from_compact_frames(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    folder = projected_run(tmp_path / "run")
    monkeypatch.setattr(frames, "MIN_COMPACT_BYTES", 0)
    compact = load_results(folder, compact=True)
    assert api.figures(compact) == api.figures(load_results(folder))
    assert all(spec.plot(part).axes for spec, part in list_figures(compact))
