"""Look up the report's figures by name, and see where a run puts them."""

from pathlib import Path

import pytest
from matplotlib.figure import Figure

from bench.report.data.results import Results
from bench.report.plots import render
from bench.report.plots.figure_spec import FigureSpec, Place
from bench.report.plots.page import FIGURES
from tests.helpers.crash_trials import crashes
from tests.helpers.written_runs import run_of

# Of two entries with one name, the later one is for any run
SPECS = {entry.stem: entry for entry in FIGURES if isinstance(entry, FigureSpec)}


def plot(stem: str, part: Results) -> Figure:
    """Draw these very trials, without the figure's filter."""
    return SPECS[stem].plot(part)


def draw_only(monkeypatch: pytest.MonkeyPatch, *stems: str) -> None:
    monkeypatch.setattr(render, "FIGURES", [SPECS[stem] for stem in stems])


def list_shown(results: Results) -> dict[str, Place]:
    """Return the place of each figure that is drawn for the page, from the top down."""
    return {spec.stem: spec.place for spec, _ in render.list_figures(results) if spec.place is not Place.ON_REQUEST}


def list_open(results: Results) -> list[str]:
    return [stem for stem, place in list_shown(results).items() if place.is_open]


def run_many_patterns(folder: Path) -> Results:
    """Write a run of 20 patterns with long titles, in which Bully has split brain and Raft a stale leader."""
    kinds = ("pause:leader", "partition:leader-alone", "partition:halves", "partition:minority")
    faults = [f"{kind},for={seconds}s" for kind in kinds for seconds in range(1, 6)]
    rows = [crashes(name, fault=fault, overlap_s=1.2) for fault in faults for name in ("bully", "raft")]
    return run_of(folder, *rows)
