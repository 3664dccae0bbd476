"""Look up what the cells of a table were in an older run."""

from bench.report.data.measures import MESSAGES, Measure
from bench.report.data.results import Results
from bench.report.table.cells import Cell
from bench.report.table.sections import Section, list_sections


class Baseline:
    """The sections of an older run, if there is one.

    `overlay_runs` has paired its trials with the newer run's by their conditions, and has given
    them the same names.
    """

    def __init__(self, older: Results | None) -> None:
        sections = list_sections(older) if older else []
        self.sections = {section.key: section for section in sections}

    def _find(self, section: Section, measure: Measure, name: str) -> Cell | None:
        before = self.sections.get(section.key)
        return before.columns[measure].get(name) if before else None

    def compare(self, section: Section, measure: Measure, name: str) -> str | None:
        """Return the older value of a cell, or None if it is new or reads the same."""
        old = self._find(section, measure, name)
        new = section.columns[measure][name]
        if old is None or not old.quantity or old.text == new.text:
            return None
        return old.text

    def compare_outcome(self, section: Section, name: str) -> str | None:
        """Return how the trials of a cell ended before, or None if they ended alike."""
        old = self._find(section, MESSAGES, name)
        if old is None or old.ending.text == section.endings[name].text:
            return None
        return old.ending.text
