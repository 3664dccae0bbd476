"""State who is first in the columns of one size, each in one sentence."""

from collections.abc import Iterator, Sequence
from itertools import product
from typing import NamedTuple

from bench.report.data.results import Results
from bench.report.table.caveats import name_those
from bench.report.table.cells import Cell
from bench.report.table.measures import HOPS, LATENCY, MEASURES, Caveat, Measure
from bench.report.table.outcomes import WORST_FIRST
from bench.report.table.sections import Column, Section, rank
from bench.report.table.setups import Stage
from bench.trial.format_names_and_units import name_some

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
    column = {results.variant(name).label: it for name, it in section.columns[measure].items()}
    rivals, best, _ = rank(column)
    smallest = column[rivals[0]]
    winners = [name for name in rivals if _read_alike(column[name], smallest)]
    others = {name: column[name] for name in rivals if name not in winners}

    parts = [smallest.quantity, smallest.explanation] if measure.is_time else [_format(smallest)]
    if others:
        parts.append(_compare(smallest, others, best))
    if not best:
        parts.append(TOO_FEW)
    detail = "; ".join([", ".join(filter(None, parts)), *_list_excluded(smallest, column)])
    return Finding(measure.least, section.setup.title, name_some(winners), detail)


def _compare(smallest: Cell, others: Column, best: Sequence[str]) -> str:
    """Name those of the ascending `others` that share the first place, or else the first one."""
    tied = [name for name, cell in others.items() if name in best and cell.text != smallest.text]
    if len(tied) > 1:
        low, high = (_format(others[name], is_explained=False) for name in (tied[0], tied[-1]))
        values = " to ".join(dict.fromkeys([low, high]))
        return f"but no clear difference from {name_some(tied)} at {values}"
    name = next(iter(tied or others))
    # Where the first place needs an explanation, the second gets one, too
    value = _format(others[name], bool(smallest.explanation) or others[name].text == smallest.text)
    return (
        f"but no clear difference from {name} at {value}" if tied else f"against {value} for {name}"
    )


def _format(cell: Cell, is_explained: bool = True) -> str:
    """Format a value. Only a time has a unit, since the topic says what is counted."""
    value = cell.quantity if cell.measure.is_time else cell.text
    return f"{value} ({cell.aside})" if is_explained and cell.aside else value


def _list_excluded(smallest: Cell, column: Column) -> Iterator[str]:
    """Name the cells that a reader would otherwise miss in a ranking."""
    failed = [name for name, cell in column.items() if cell.ending.outcome.is_failure]
    if smaller := [name for name in failed if column[name].value < smallest.value]:
        yield f"less, but with failed trials: {name_some(smaller)}"
    if odd := name_those([column], Caveat.DETECTION):
        yield f"not comparable: {odd}"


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
