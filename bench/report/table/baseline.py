"""Look up what the cells of a table were in an older run."""

from typing import NamedTuple

from bench.report.data.ranking import is_slower
from bench.report.data.results import Results
from bench.report.table.measures import Measure
from bench.report.table.sections import Section, list_sections


class Change(NamedTuple):
    """An older value that reads differently."""

    was: str
    tone: str  # `good` or `bad` if the intervals do not overlap, else an empty string


class Baseline:
    """The sections of an older run, if there is one."""

    def __init__(self, older: Results | None) -> None:
        sections = list_sections(older) if older else []
        self.sections = {(it.setup.title, it.n): it for it in sections}

    def compare(self, section: Section, measure: Measure, name: str) -> Change | None:
        """Return how a cell has changed, or None if it is new or reads the same."""
        before = self.sections.get((section.setup.title, section.n))
        old = before.columns[measure].get(name) if before else None
        new = section.columns[measure][name]
        if old is None or not old.has_value or old.text == new.text:
            return None
        if is_slower(new.low, old.high):
            return Change(old.text, "bad")
        return Change(old.text, "good" if is_slower(old.low, new.high) else "")
