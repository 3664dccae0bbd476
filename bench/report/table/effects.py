"""Tell which measures change with what a run varies, so that a constant one does not lead."""

from collections import defaultdict
from collections.abc import Hashable, Iterable, Sequence

import numpy as np

from bench.report.data.measures import MESSAGES, Measure
from bench.report.table.cells import Cell
from bench.report.table.sections import Section


def differ(cells: Iterable[Cell]) -> bool:
    """Return whether the intervals of two cells lie apart. Without one, the value stands in."""
    measured = [cell for cell in cells if cell.has_value]
    lows = [np.fmin(cell.low, cell.value) for cell in measured]
    highs = [np.fmax(cell.high, cell.value) for cell in measured]
    return bool(measured and max(lows) > min(highs))


def get_family(section: Section) -> Hashable:
    """Return what sections share that differ only in conditions, such as the cores or the ids."""
    return section.conditions.fault, section.conditions.beats, section.n


def list_changed(sections: Sequence[Section]) -> set[Measure]:
    """Return the measures of the overview that the conditions change for some algorithm."""
    series = defaultdict[tuple[Measure, str, Hashable], list[Cell]](list)
    for section in sections:
        for measure in section.scored:
            for name, cell in section.columns[measure].items():
                series[measure, name, get_family(section)].append(cell)
    return {measure for (measure, _, _), cells in series.items() if differ(cells)}


def changes_only_time(sections: Sequence[Section]) -> bool:
    """Return whether the conditions change a time, but not the messages."""
    changed = list_changed(sections)
    return MESSAGES not in changed and any(measure.is_time for measure in changed)
