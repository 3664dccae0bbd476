"""Look up what the cells of a table were in an older run."""

from bench.report.data.measures import MESSAGES
from bench.report.data.results import Results
from bench.report.data.statistic import MEAN
from bench.report.table.cells import Cell
from bench.report.table.sections import Section, list_sections


class Baseline:
    """The sections of an older run, if there is one.

    `overlay_runs` has paired its trials with the newer run's by their conditions, and has given
    them the same names.
    """

    def __init__(self, older: Results | None) -> None:
        self.results = older
        sections = list_sections(older) if older else []
        self.sections = {section.key: section for section in sections}

    def _find(self, section: Section, name: str, new: Cell) -> Cell | None:
        """Return the older cell that has the same measure and statistic."""
        before = self.sections.get(section.key)
        if before is None:
            return None
        column = (before.means if new.statistic == MEAN else before.columns)[new.measure]
        return column.get(name)

    def compare(self, section: Section, name: str, new: Cell) -> str | None:
        """Return the older value of a cell, or None if it is new or reads the same."""
        old = self._find(section, name, new)
        if old is None or not old.quantity or old.text == new.text:
            return None
        return old.text

    def compare_outcome(self, section: Section, name: str) -> str | None:
        """Return how the trials of a cell ended before, or None if they ended alike."""
        old = self._find(section, name, section.show(MESSAGES)[name])
        if old is None or old.ending.text == section.endings[name].text:
            return None
        return old.ending.text
