"""Compute what the page's table needs besides its texts: groups, bars and colours."""

import math
from typing import Any, NamedTuple

from bench.report.data.results import Results
from bench.report.plots.drawing.style import OUTCOME_COLOURS, SIGNS, algorithm_style
from bench.report.plots.drawing.svg_panels import THEME_COLOURS
from bench.report.table.baseline import Baseline
from bench.report.table.findings import choose_worst
from bench.report.table.ideas import IDEAS
from bench.report.table.measures import DETECTION, FAILOVER, MESSAGES
from bench.report.table.sections import Section
from bench.report.table.sheets import Sheet
from bench.trial.failure_detector import Detector


class Group(NamedTuple):
    """The columns of one section in the scorecard."""

    section: Section
    has_outcome: bool
    notes: list[str]  # the caveats of these columns

    @property
    def width(self) -> int:
        return len(self.section.scored) + self.has_outcome


class FailoverBar(NamedTuple):
    """The ends of a bar's parts and of its interval, in percent of the column's width."""

    detection: float
    total: float
    low: float
    high: float  # 0 without an interval
    text: str  # the detection time


def list_groups(sheet: Sheet) -> list[Group]:
    """List the sections of the scorecard, and the failure pattern that a finding is about."""
    sections = sheet.scorecard
    worst = choose_worst(sheet.sections)
    if sections and worst is not None and not worst.is_scored:
        sections.append(worst)
    groups = []
    for section in sections:
        notes = sheet.list_caveats([section]) if section.is_scored else []
        groups.append(Group(section, not section.is_uneventful, notes))
    return groups


def list_patterns(sheet: Sheet) -> list[Section]:
    """List the rows of the matrix: the failure patterns, after the scorecard's leader crash."""
    return [it for it in sheet.sections if not it.is_scored or not it.setup.is_first]


def explain_gap(results: Results, algorithm: str, fault: str) -> str:
    """Say why a cell of the matrix has no trials: its fault does not apply, or it was not run."""
    election = results.election(fault)
    cell = (results.engine, results.variant(algorithm).algorithm, election.fault, election.beats)
    for it in results.metadata.not_applicable:
        if (it.engine, it.algorithm, it.fault, it.detector != Detector.PERFECT) == cell:
            return it.reason
    return "not run"


def look_of(sheet: Sheet, name: str) -> dict[str, Any]:
    """Return the colour and sign of an algorithm, and the lines under its name."""
    variant = sheet.results.variant(name)
    colour, marker, _ = algorithm_style(name, sheet.results.variants)
    needs = ", ".join(sheet.list_needs(name))
    lines = [IDEAS.get(variant.algorithm), needs and f"needs {needs}"]
    is_repeated = variant.settings and variant.algorithm in sheet.results.algorithms
    return {
        "colour": THEME_COLOURS.get(colour, colour),
        "sign": SIGNS[marker],
        "lines": [] if is_repeated else list(filter(None, lines)),
    }


def failover_bar(section: Section, name: str) -> FailoverBar | None:
    """Return the bar of a failover time, on the scale of its column; None without a time."""
    cells = section.columns[FAILOVER]
    cell = cells[name]
    ends = [end for it in cells.values() for end in (it.value, it.high) if end > 0]
    if not cell.value > 0:
        return None

    def percent(seconds: float) -> float:
        return 0.0 if math.isnan(seconds) else round(100 * seconds / max(ends), 1)

    detection = section.columns[DETECTION][name]
    total = percent(cell.value)
    noticed = min(percent(detection.value), total)
    return FailoverBar(noticed, total, percent(cell.low), percent(cell.high), detection.quantity)


def make_helpers(older: Results | None) -> dict[str, Any]:
    """Return the functions and constants that the template of the table uses."""
    functions = [list_groups, list_patterns, explain_gap, look_of, failover_bar]
    helpers: dict[str, Any] = {function.__name__: function for function in functions}
    helpers["compare"] = Baseline(older).compare
    return helpers | {"messages": MESSAGES, "failover": FAILOVER, "colours": OUTCOME_COLOURS}
