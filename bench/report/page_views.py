"""Compute what the page needs besides its texts: places, groups, bars and colours."""

import math
import re
from collections.abc import Iterable, Iterator, Sequence
from typing import Any, NamedTuple

from bench.report.data.measures import DETECTION, MESSAGES
from bench.report.data.results import Results
from bench.report.plots.drawing.style import (
    ON_OUTCOME,
    OUTCOME_COLOURS,
    SIGNS,
    SPLIT_BRAIN_SHADES,
    algorithm_style,
    outcome_colour,
)
from bench.report.plots.drawing.svg_panels import THEME_COLOURS
from bench.report.plots.render import RenderedFigure
from bench.report.systems.failover_matrix import Matrix
from bench.report.systems.matrix_cells import MatrixCell
from bench.report.table.baseline import Baseline
from bench.report.table.cells import Cell
from bench.report.table.condition_phrases import Phrases, list_conditions
from bench.report.table.ideas import describe_idea
from bench.report.table.outcomes import Ending, Outcome
from bench.report.table.sections import Section
from bench.report.table.sheets import Sheet
from bench.trial.failure_detector import Detector

MAX_PANELS_ABREAST = 2
MAX_OPEN_PANELS = 4  # of a figure; more would push the scorecard far down
MAX_LIGHT_HEAT = 69  # percent; a darker cell has white text
MAX_PORTRAIT_FAULTS = 9
WORD_COLUMNS = ("Algorithm", "Settings", "Election", "Outcome", "What went wrong")


class Group(NamedTuple):
    """The columns of one section in the scorecard."""

    section: Section
    has_outcome: bool
    growth: dict[str, str]  # of the messages, by algorithm
    violators: set[str]

    @property
    def title(self) -> str:
        return self.section.title

    @property
    def width(self) -> int:
        return len(self.section.scored) + self.has_outcome


class PatternMatrix(NamedTuple):
    """The rows, the columns and the legend of a matrix of failure patterns."""

    rows: list[Section]
    lossy: Section | None  # a further row, from the simulation
    labels: dict[str, str]  # of the columns, by algorithm
    outcomes: dict[Outcome, str]  # with their meanings


class FailoverBar(NamedTuple):
    """The ends of a bar's parts and of its interval, in percent of the column's width."""

    detection: float
    total: float
    low: float
    high: float  # 0 without an interval
    text: str  # the detection time

    @property
    def election(self) -> float:
        return round(self.total - self.detection, 1)

    @property
    def spread(self) -> float:
        return round(self.high - self.low, 1)


# -- figures -------------------------------------------------------------------------------------


def place_figures(
    figures: Iterable[RenderedFigure], sheet: Sheet | None
) -> dict[str, list[RenderedFigure]]:
    """Return the figures that the page shows, by their place on it.

    The page opens with the panels of one election from the two plots by size, and has their other
    panels further down.
    """
    names = ("top", "opening", "main", "further", "theory", "more", "simulation")
    places: dict[str, list[RenderedFigure]] = {name: [] for name in names}
    for figure in figures:
        if figure.panels:
            places[_choose_place(figure)].append(figure)
    leading = [section.conditions.name for section in sheet.leading] if sheet else []
    for number, figure in enumerate(places["opening"]):
        shown = [panel.shows for panel in figure.panels]
        first = next((name for name in leading if name in shown), shown[0])
        opening = [panel for panel in figure.panels if panel.shows == first]
        places["opening"][number] = figure._replace(
            panels=opening, notes=figure.notes_by_fault[first]
        )
        if others := [panel for panel in figure.panels if panel.shows != first]:
            places["further"].append(figure._replace(panels=others))
    return places


def _choose_place(figure: RenderedFigure) -> str:
    if figure.is_simulation:
        return "simulation"
    if figure.stem == "by_parameter":
        return "top"
    if not figure.is_folded:
        is_opening = re.fullmatch(r"(messages|latency|leader_\w+)_by_n", figure.stem)
        return "opening" if is_opening else "main"
    return "theory" if figure.stem == "bounds_by_n" else "more"


def count_columns(figure: RenderedFigure) -> int:
    return min(len(figure.panels), MAX_PANELS_ABREAST)


# -- the table of algorithms ---------------------------------------------------------------------


def list_groups(sheet: Sheet) -> list[Group]:
    """List the sections of the scorecard."""
    groups = []
    for section in sheet.scorecard:
        violators = list_violators(sheet, section)
        has_outcome = bool(violators) or not section.is_uneventful
        groups.append(Group(section, has_outcome, sheet.list_growth(section), violators))
    return groups


def label_rows(sheet: Sheet, groups: list[Group]) -> dict[str, str]:
    """Return the algorithms of the scorecard with their labels."""
    names = sheet.list_algorithms([group.section for group in groups])
    return {name: sheet.label(name) for name in names}


def tooltip_of(cell: Cell) -> str:
    median = f"median of {cell.trials}"
    return f"{median}; 95% interval {cell.interval}" if cell.interval else median


def view_matrix(sheet: Sheet, simulated: Sheet | None) -> PatternMatrix:
    """Return a cold start and all faults of a sheet, and the middle loss that was `simulated`."""
    rows = [it for it in sheet.sections if not it.is_scored or not it.conditions.is_first]
    if sheet.results.has_downtime:
        rows = [it for it in sheet.leading if it.conditions.is_first] + rows
    names = sheet.list_algorithms(rows)
    lossy = None
    if simulated:
        rates = sorted(filter(_read_loss, simulated.sections), key=_read_loss)
        lossy = rates[len(rates) // 2]
        names += simulated.list_algorithms([lossy])
    labels = {name: sheet.label(name) for name in names}
    return PatternMatrix(rows, lossy, labels, sheet.list_outcomes([*rows, *filter(None, [lossy])]))


def _read_loss(section: Section) -> float:
    loss = section.conditions.spec.values.get("loss")
    return loss.number if loss else 0.0


def name_row(section: Section) -> str:
    """Return the title of a matrix's row. Beside faults, a first election is a cold start."""
    title = section.format_row_title()
    return re.sub("^first election(, all start)?", "cold start", title)


def list_differences(sheet: Sheet, usual: Phrases, sections: Sequence[Section] = ()) -> str:
    """Return the conditions of a sheet, or some sections, that the page's table does not have."""
    own = list_conditions(sheet.results, sections or sheet.sections)
    return f"{'; '.join(text for topic, text in own.items() if usual.get(topic) != text)}."


def list_violators(sheet: Sheet, section: Section) -> set[str]:
    """Return the algorithms that violated a property in a section. Only their cells are red."""
    trials = sheet.results.trials
    is_here = (trials["fault"] == section.conditions.name) & (trials["n"] == section.n)
    return set(trials.loc[is_here & trials["broken"], "algorithm"])


def paint(ending: Ending, is_violation: bool) -> str:
    """Return the style of a cell or badge that shows how its trials ended."""
    if is_violation:
        return "background: var(--wrong); color: var(--page)"
    return f"background: {outcome_colour(ending.outcome, ending.overlap_s)}"


def explain_gap(results: Results, algorithm: str, fault: str) -> str:
    """Say why a cell of the matrix has no trials: its fault does not apply, or it was not run."""
    conditions = results.conditions(fault)
    stored = conditions.delayed_fault or conditions.fault
    engines = results.trials.loc[results.trials["fault"] == fault, "engine"]
    engine = next(iter(engines), results.engine)
    cell = (engine, results.variant(algorithm).algorithm, stored, conditions.beats)
    for it in results.metadata.not_applicable:
        if (it.engine, it.algorithm, it.fault, it.detector != Detector.PERFECT) == cell:
            return it.reason
    return "not run"


def look_of(sheet: Sheet, name: str) -> dict[str, Any]:
    """Return the colour and sign of an algorithm, and the lines under its name."""
    variant = sheet.results.variant(name)
    colour, marker, _ = algorithm_style(name, sheet.results.variants)
    needs = ", ".join(sheet.list_needs(name))
    lines = [describe_idea(variant), needs and f"needs {needs}"]
    is_setting = variant.settings and not variant.named
    is_repeated = is_setting and variant.algorithm in sheet.results.algorithms
    return {
        "colour": THEME_COLOURS.get(colour, colour),
        "sign": SIGNS[marker],
        "lines": [] if is_repeated else list(filter(None, lines)),
    }


def failover_bar(section: Section, name: str) -> FailoverBar | None:
    """Return the bar of a fault's time, on the scale of its column; None without a time."""
    cells = section.columns[section.time]
    cell = cells[name]
    ends = [end for it in cells.values() for end in (it.value, it.high) if 0 < end < math.inf]
    if not 0 < cell.value < math.inf:
        return None

    def percent(seconds: float) -> float:
        return 0.0 if math.isnan(seconds) else round(100 * min(1, seconds / max(ends)), 1)

    detection = section.columns[DETECTION][name]
    total = percent(cell.value)
    noticed = min(percent(detection.value), total)
    return FailoverBar(noticed, total, percent(cell.low), percent(cell.high), detection.quantity)


# -- real systems --------------------------------------------------------------------------------


def shade_of(cell: MatrixCell) -> str:
    """Return the class that keeps the text of a cell readable."""
    if cell.failure:
        return "never"
    return "deep" if cell.heat > MAX_LIGHT_HEAT else ""


def list_other_failures(
    matrix: Matrix, matrices: list[Matrix]
) -> Iterator[tuple[dict[str, object], str, str]]:
    """Yield the address, the name and the failures of each other matrix that has some."""
    for other in matrices:
        if other is matrix or not other.never:
            continue
        where = f"the settings “{other.settings}”"
        if other.settings == matrix.settings:
            where = f"{other.n} nodes"
        yield {"settings": other.settings, "size": other.n}, where, other.never


# -- styles --------------------------------------------------------------------------------------


def classes(*always: str, **conditions: object) -> str:
    """Join CSS classes: those of `always`, and those whose condition holds."""
    chosen = [name for name, holds in conditions.items() if holds]
    return " ".join([*always, *chosen])


def align(head: str) -> dict[str, str]:
    """Return the attributes of the cells of a column, which set words apart from numbers."""
    return {"class": "words"} if head in WORD_COLUMNS else {}


def format_run_styles(matrices: list[Matrix]) -> str:
    """Return the CSS that depends on the run, or that the page shares with its plots."""
    rules = []
    for outcome, colour in OUTCOME_COLOURS.items():
        rules.append(f".{outcome.key} {{ background: {colour}; color: {ON_OUTCOME}; }}")
    # Otherwise the browser shrinks every printed page
    if matrices and len(matrices[0].heads) > MAX_PORTRAIT_FAULTS:
        rules.append("@page { size: A4 landscape; }")
    return "\n".join(rules)


def make_helpers(older: Results | None) -> dict[str, Any]:
    """Return the functions and constants that the templates use."""
    functions = [
        *(classes, align, count_columns, shade_of, list_other_failures, list_violators, paint),
        *(list_groups, label_rows, list_differences, view_matrix, name_row, explain_gap),
        *(look_of, tooltip_of, failover_bar),
    ]
    helpers: dict[str, Any] = {function.__name__: function for function in functions}
    return helpers | {
        "baseline": Baseline(older),
        "messages": MESSAGES,
        "shades": SPLIT_BRAIN_SHADES,
        "max_open_panels": MAX_OPEN_PANELS,
    }
