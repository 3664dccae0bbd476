"""Group the sections of a run by size."""

from collections.abc import Sequence
from typing import NamedTuple

from bench.report.data.conditions import Conditions, Stage
from bench.report.data.measures import DOWNTIME, FAILOVER, MESSAGES, Measure
from bench.report.data.results import Results, once
from bench.report.table.condition_phrases import describe_conditions
from bench.report.table.grids import Grid, make_grid
from bench.report.table.growth import describe_growth
from bench.report.table.outcomes import MEANINGS, Outcome
from bench.report.table.sections import Section, list_sections, order_algorithms
from bench.trial.format_names_and_units import capitalize_title
from bench.trial.labels import list_needs


class Sheet(NamedTuple):
    """What a report says about one size."""

    results: Results
    n: int
    sections: list[Section]

    @property
    def conditions(self) -> str:
        """Return what all sections share; each title has the other conditions."""
        return describe_conditions(self.results, self.sections)

    @property
    def time(self) -> Measure:
        """Return the time that it shows for a fault."""
        return DOWNTIME if self.results.has_downtime else FAILOVER

    @property
    def scorecard(self) -> list[Section]:
        """Return its first elections and leader crashes, whose values are ranked."""
        return [section for section in self.sections if section.is_scored]

    @property
    def patterns(self) -> list[Section]:
        """Return the other sections: the failure patterns."""
        return [section for section in self.sections if not section.is_scored]

    @property
    def leading(self) -> list[Section]:
        """Return the first election and the leader crash that a summary shows."""

        def order(section: Section) -> tuple[bool, bool, bool]:
            own = section.conditions
            return not section.is_comparable, not own.has_random_ids, own.initiators != "all"

        scored = self.scorecard
        by_stage = ([it for it in scored if it.conditions.stage is stage] for stage in Stage)
        return [min(sections, key=order) for sections in by_stage if sections]

    def list_algorithms(self, sections: Sequence[Section]) -> list[str]:
        """List the algorithms that ran in some sections."""
        ran = {name for section in sections for name in section.endings}
        return [name for name in order_algorithms(self.results) if name in ran]

    def label(self, name: str) -> str:
        return self.results.variant(name).label

    def list_needs(self, name: str) -> list[str]:
        """List what an algorithm assumes, as far as the run recorded it."""
        variant = self.results.variant(name)
        if known := variant.built_in:
            return list_needs(known.model)
        return self.results.metadata.needs.get(variant.algorithm, [])

    def list_growth(self, section: Section) -> dict[str, str]:
        """Return how the messages of a section grow with n, by algorithm, where that is known."""
        names = [name for name, cell in section.columns[MESSAGES].items() if cell.has_value]
        orders = _list_growth(self.results, section.conditions) if section.is_scored else {}
        return {name: orders[name] for name in names if orders.get(name)}

    def list_outcomes(self, sections: Sequence[Section]) -> dict[Outcome, str]:
        """Return the outcomes that occur in some sections, with their meanings."""
        seen = {outcome for section in sections for outcome in section.outcomes}
        texts = " ".join(it.text for section in sections for it in section.endings.values())
        return {it: meaning for it, meaning in MEANINGS.items() if it in seen or it.value in texts}


def list_sheets(results: Results) -> list[Sheet]:
    """Return a sheet for each size of some algorithms' trials, ascending."""
    sections = list_sections(results)
    # An idle cluster has a plot of its own
    elections = [section for section in sections if section.conditions.stage is not Stage.IDLE]
    shown = elections or sections
    sheets = []
    for n in sorted({section.n for section in shown}):
        own = [section for section in shown if section.n == n]
        own.sort(key=lambda it: (it.conditions.stage, it.is_scored and not it.is_comparable))
        sheets.append(Sheet(results, n, own))
    return sheets


def default_sheet(sheets: Sequence[Sheet]) -> Sheet:
    """Return the sheet with the most cells that have valid trials; of several, the largest size."""

    def extent(sheet: Sheet) -> tuple[int, int]:
        endings = (it for section in sheet.sections for it in section.endings.values())
        return sum(ending.trials > 0 for ending in endings), sheet.n

    return max(sheets, key=extent)


def make_growth_grid(sheets: Sequence[Sheet]) -> Grid | None:
    """Tabulate how the messages grow under each pattern, or return None if that is never known."""
    # The largest size stands for a pattern
    largest = {it.conditions: (sheet, it) for sheet in sheets for it in sheet.scorecard}
    ordered = sorted(largest.values(), key=lambda it: it[1].conditions.stage)
    orders = {it.title: sheet.list_growth(it) for sheet, it in ordered}
    orders = {title: own for title, own in orders.items() if own}
    if not orders:
        return None
    sheet = sheets[0]
    names = sheet.list_algorithms([section for _, section in largest.values()])
    rows = [[sheet.label(it), *(own.get(it, "") for own in orders.values())] for it in names]
    return make_grid(["", *map(capitalize_title, orders)], rows)


@once
def _list_growth(results: Results, conditions: Conditions) -> dict[str, str]:
    """Describe how the messages grow under some conditions, by algorithm."""
    own = results.finished["fault"] == conditions.name
    counts = results.finished.loc[own, ["algorithm", "n", "dead", "messages"]]
    by_name = {str(name): trials for name, trials in counts.groupby("algorithm")}
    return {
        name: describe_growth(results.variant(name), conditions, it) for name, it in by_name.items()
    }
