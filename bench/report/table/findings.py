"""State who is first in the columns of one size, each in one sentence."""

from collections.abc import Sequence
from itertools import product
from typing import NamedTuple

from bench.report.data.results import Results
from bench.report.table.cells import Cell
from bench.report.table.measures import HOPS, LATENCY, MEASURES, Caveat, Measure
from bench.report.table.outcomes import WORST_FIRST
from bench.report.table.sections import Section, rank
from bench.report.table.setups import Stage
from bench.trial.format_names_and_units import format_range, name_some

TOO_FEW = "but in too few trials to be sure"


class Finding(NamedTuple):
    """A statement such as `Fewest messages`, `leader crash`, `Raft`, `20, against 25 for Ring`."""

    topic: str
    condition: str  # an empty string if it is about the whole run
    answer: str
    detail: str
    more: str = ""  # how the detail goes on where there is room

    @property
    def line(self) -> str:
        """Return what follows its topic."""
        condition = f" ({self.condition})" if self.condition else ""
        return f"{self.answer}: {self.detail}{condition}"

    @property
    def sentence(self) -> str:
        condition = f" ({self.condition})" if self.condition else ""
        return f"{self.topic}{condition}: {self.answer}, {self.detail}{self.more}."


def choose_leading(sections: Sequence[Section]) -> list[Section]:
    """Return the first election and the leader crash that the findings are about."""

    def order(section: Section) -> tuple[bool, bool, bool]:
        setup = section.setup
        return not section.is_comparable, not setup.has_random_ids, setup.initiators != "all"

    scored = sorted((section for section in sections if section.is_scored), key=order)
    leading = {section.setup.stage: section for section in reversed(scored)}
    return [leading[stage] for stage in Stage if stage in leading]


def list_findings(results: Results, sections: Sequence[Section]) -> list[Finding]:
    """List the first place of each column of the leading sections, as far as they are ranked."""
    findings = []
    for measure, section in product(MEASURES, choose_leading(sections)):
        if measure in list_telling(section) and len(rank(section.columns[measure]).rivals) > 1:
            finding = _find_best(results, section, measure)
            # The titles of the others name their ids
            if section.setup.has_random_ids and not all(it.setup.has_random_ids for it in sections):
                finding = finding._replace(condition=f"{finding.condition}, random ids")
            findings.append(finding)
    return findings


def list_telling(section: Section) -> list[Measure]:
    """List the measures of the scorecard, but hops only if they stand in for the latency."""
    has_latency = bool(rank(section.columns[LATENCY]).rivals)
    return [measure for measure in section.scored if not (measure is HOPS and has_latency)]


def _find_best(results: Results, section: Section, measure: Measure) -> Finding:
    """Name the smallest value of a column, and compare it with the next."""
    column = section.columns[measure]
    rivals, best, _ = rank(column)

    def name(names: Sequence[str]) -> str:
        return name_some([results.variant(it).label for it in names])

    unit = " ms" if measure.is_time else ""  # the topic says what is counted
    smallest = column[rivals[0]]
    winners = [it for it in rivals if _read_alike(column[it], smallest)]
    others = [it for it in rivals if it not in winners]
    tied = [it for it in others if it in best and column[it].text != smallest.text]

    def format_cell(cell: Cell) -> str:
        # Where the first place needs an explanation, the second gets one in the same words
        is_explained = cell.explanation and (smallest.explanation or cell.text == smallest.text)
        return f"{cell.text}{unit} ({cell.aside})" if is_explained else cell.text + unit

    parts = [format_cell(smallest)]
    if measure.is_time:
        parts = [smallest.quantity, smallest.explanation]
    if len(tied) > 1:
        values = format_range([column[it].value for it in tied], measure.format)
        parts.append(f"but no clear difference from {name(tied)} at {values}{unit}")
    elif tied:
        parts.append(f"but no clear difference from {name(tied)} at {format_cell(column[tied[0]])}")
    elif others:
        parts.append(f"against {format_cell(column[others[0]])} for {name(others[:1])}")
    if not best:
        parts.append(TOO_FEW)
    detail = ", ".join(filter(None, parts))
    failed = [it for it, cell in column.items() if cell.ending.outcome.is_failure]
    if smaller := name([it for it in failed if column[it].value < smallest.value]):
        detail += f"; less, but with failed trials: {smaller}"
    if odd := name([it for it, cell in column.items() if cell.caveat is Caveat.DETECTION]):
        detail += f"; not comparable: {odd}"
    return Finding(measure.least, section.setup.title, name(winners), detail)


def _read_alike(cell: Cell, other: Cell) -> bool:
    return (cell.text, cell.explanation) == (other.text, other.explanation)


def choose_worst(sections: Sequence[Section]) -> Section | None:
    """Return the section with the worst outcome, of several the isolation of the leader.

    Return None if all trials had one leader.
    """

    def order(section: Section) -> tuple[int, bool]:
        worst = min(map(WORST_FIRST.index, section.outcomes))
        kind = section.setup.election.spec.kind
        return worst, kind != "partition:leader-alone"

    eventful = [section for section in sections if not section.is_uneventful]
    return min(eventful, key=order, default=None)


def describe_worst(results: Results, section: Section) -> str:
    """Say which algorithms had the worst outcome, as in `split brain for all but Raft`."""
    worst = min(section.outcomes, key=WORST_FIRST.index)
    outcomes = {results.variant(name).label: it.outcome for name, it in section.endings.items()}
    affected = [label for label, outcome in outcomes.items() if outcome is worst]
    spared = [label for label in outcomes if label not in affected]
    is_rare = all(it.share for it in section.endings.values() if it.outcome is worst)
    what = f"{worst.value} in some trials" if is_rare else worst.value
    if len(affected) > 2 and not spared:
        return f"{what} for all"
    if 0 < len(spared) < len(affected):
        return f"{what} for all but {name_some(spared)}"
    return f"{what} for {name_some(affected)}"


def capitalize(text: str) -> str:
    """Put the first letter in upper case, and leave the others as they are."""
    return text[:1].upper() + text[1:]
