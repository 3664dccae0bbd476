"""Write the opening lines: the range of the messages, and what each property showed.

Those on the properties come from the cells of the figure of the failure patterns alone.
"""

import math
from collections import defaultdict
from collections.abc import Hashable, Iterable, Iterator, Mapping, Sequence
from typing import NamedTuple

from bench._support.plural import pluralize
from bench.report.data.measures import ALL_MESSAGES, IDLE_MESSAGES, MESSAGES, Measure
from bench.report.data.results import Results
from bench.report.table.outcomes import BEFORE_FAULT, TO_THE_END, Symptom
from bench.report.table.overview import Overview, make_overview
from bench.report.table.pattern_cells import NOT_TIMED, Mark, PatternCell, Property, measure_cost
from bench.report.table.patterns import (
    Pattern,
    PatternChart,
    count_other_patterns,
    make_pattern_chart,
)
from bench.report.table.sections import Column, Section, list_sections
from bench.report.table.spurious_elections import describe_spurious_elections
from bench.report.table.winner_sentences import describe_winners
from bench.trial.format_names_and_units import (
    capitalize,
    capitalize_title,
    join_names,
    name_some,
    spell_number,
)

WITH_HEARTBEATS = "with the heartbeats and suspicions of the downtime"
WITHOUT_ELECTIONS = (
    "that is the idle traffic after the last election, without the messages of spurious elections"
)
NOTHING_FAILED = {
    Property.UNIQUENESS: "no trial had two leaders",
    Property.TERMINATION: "every trial ended with one leader",
}


class Finding(NamedTuple):
    """What was seen of one property."""

    topic: str
    text: str  # a sentence on each line

    @property
    def sentence(self) -> str:
        return f"{self.topic}: {' '.join(self.text.splitlines())}"


def list_findings(book: Results) -> list[Finding]:
    """Describe the messages and the three properties, and on a graph first who won."""
    chart = make_pattern_chart(book)
    if chart is None or book.valid.empty:
        return []
    findings = describe_chart(chart)
    overview = make_overview(book)
    assert overview is not None
    if spurious := list(describe_spurious_elections(overview)):
        findings.insert(0, Finding("Stability", "\n".join(spurious)))
    if messages := [*_describe_messages(book), *_describe_idle_traffic(book)]:
        findings.insert(0, Finding(MESSAGES.name, "\n".join(messages)))
    if winners := describe_winners(book):
        findings.insert(0, Finding("Who won", " ".join(map(capitalize, winners))))
    return findings


def _describe_messages(book: Results) -> Iterator[str]:
    """Give the range of the mean messages in a first election, or else under a fault.

    That of all messages follows if it has other algorithms at its ends. On an overlay it stands
    alone, since a message there may cross many links.
    """
    overview = make_overview(book)
    assert overview is not None
    section = _choose_counted(overview)
    if section is None:
        return
    counts = _list_counts(section, MESSAGES)
    totals = _list_counts(section, ALL_MESSAGES)
    labels = {name: overview.sheet.label(name) for name in (*overview.names, *counts, *totals)}
    among = f"among {pluralize(section.n, 'node')}"
    has_overlay = section.has_overlay(book.main)
    if totals and (has_overlay or not counts):
        measure = ALL_MESSAGES
        counts = totals
        per_link = ", each once for every link that it crosses" if has_overlay else ""
        text = f"{_format_ends(labels, totals)} {among}, {WITH_HEARTBEATS}{per_link}"
    else:
        measure = MESSAGES
        text = f"{_format_ends(labels, counts)} {among}"
        if any(cell.omitted for cell in section.show(MESSAGES).values()):
            text += f", {MESSAGES.omission}"
    cells = section.show(measure)
    clauses = [text, *_describe_left_out(labels, cells), *_describe_coverage(labels, cells)]
    reasons = defaultdict[str, list[str]](list)
    for name, label in labels.items():
        if name not in counts:
            is_spared = measure is ALL_MESSAGES and name in cells and cells[name].ending.is_spared
            reasons["no outage" if is_spared else "no count"].append(label)
    clauses += [f"{reason} for {name_some(own)}" for reason, own in reasons.items()]
    # One without a total, as when its trials had no outage, must not pass for another ranking
    ranked = {name: cell for name, cell in counts.items() if name in totals}
    if [*_find_ends(totals).values()] != [*_find_ends(ranked).values()]:
        clauses.append(f"{WITH_HEARTBEATS}, {_format_ends(labels, totals)}")
        clauses += _describe_coverage(labels, section.show(ALL_MESSAGES))
    yield f"{capitalize_title(section.title)}: {'; '.join(clauses)}."


def _choose_counted(overview: Overview) -> Section | None:
    """Return the section whose messages the opening lines give, if any has a count."""

    def order(section: Section) -> tuple[bool, bool]:
        is_silent = not any(cell.length for cell in _list_counts(section, MESSAGES).values())
        return is_silent, section.is_brief

    def count(section: Section) -> int:
        """Count the algorithms that have either measure."""
        return len(_list_counts(section, MESSAGES) | _list_counts(section, ALL_MESSAGES))

    sheet = overview.sheet
    counted = [it for it in (*sheet.leading, *sheet.sections) if MESSAGES in it.costs and count(it)]
    if not counted:
        return None
    conditions = min(counted, key=order).conditions
    # Algorithms differ most in large clusters, but the range must not lose one that stopped early
    sizes = [it for it in list_sections(overview.book.main) if it.conditions == conditions]
    return max(sizes, key=lambda it: (count(it), it.n))


def _describe_idle_traffic(book: Results) -> Iterator[str]:
    """Give the range of the idle traffic, unless the overview of a digest has it anyway."""
    overview = make_overview(book)
    assert overview is not None
    if overview.is_digest or not overview.idle:
        return
    section = overview.idle[0]
    cells = section.show(IDLE_MESSAGES)
    labels = {name: overview.sheet.label(name) for name in cells}
    rates = {name: PatternCell(it.text, it.value) for name, it in cells.items() if it.has_value}
    clauses = []
    if rates:
        nodes = pluralize(section.n, "node")
        clauses.append(f"{_format_ends(labels, rates, ' a second')} among {nodes}")
        if any(cells[name].ending.count_trials(Symptom.SPURIOUS_ELECTION) for name in rates):
            clauses.append(WITHOUT_ELECTIONS)
    clauses += _describe_left_out(labels, cells)
    failed = [name for name, cell in cells.items() if cell.has_failed]
    if failed:
        clauses.append(f"most trials of {name_some([labels[name] for name in failed])} failed")
    if others := [label for name, label in labels.items() if name not in (*rates, *failed)]:
        clauses.append(f"no heartbeats were measured for {name_some(others)}")
    yield f"{capitalize_title(section.short_title)}: {'; '.join(clauses)}."


def _describe_left_out(labels: Mapping[str, str], cells: Column) -> Iterator[str]:
    """Yield whose values leave out failed trials, beginning with the smallest value."""
    partial = [name for name, cell in cells.items() if cell.failed_share]
    partial.sort(key=lambda name: cells[name].value)
    if shares := [f"{labels[name]} ({cells[name].failed_share})" for name in partial]:
        yield f"this leaves out the failed trials of {name_some(shares)}"


def _describe_coverage(labels: Mapping[str, str], cells: Column) -> Iterator[str]:
    """Yield whose values cover only the trials that had an outage."""
    partial = {name: cell.outage_share for name, cell in cells.items() if cell.outage_share}
    if shares := [f"{labels[name]} ({share})" for name, share in partial.items()]:
        yield f"only the trials with an outage count for {name_some(shares)}"


def _list_counts(section: Section, measure: Measure) -> dict[str, PatternCell]:
    """Return a mean count of messages of the algorithms that have one."""
    cells = section.show(measure).items()
    return {name: measure_cost(cell) for name, cell in cells if cell.has_value}


def describe_chart(chart: PatternChart) -> list[Finding]:
    sentences = {
        Property.UNIQUENESS: _describe_property(chart, Property.UNIQUENESS),
        Property.FAULT_TOLERANCE: _describe_downtime(chart),
        Property.TERMINATION: _describe_property(chart, Property.TERMINATION),
    }
    return [Finding(row.value, "\n".join(own)) for row, own in sentences.items()]


def _describe_property(chart: PatternChart, row: Property) -> Iterator[str]:
    """Name the worst column, then any that adds an algorithm, then what is left or open."""
    named = set[Hashable]()
    cited = set[str]()  # conditions, of which several sizes count once
    for pattern in sorted(chart.patterns, key=lambda it: _weigh(it, row), reverse=True):
        marks = pattern.list_marks([row])
        # A fault must not take the blame for what also happens without one
        if marks - named or (marks and not pattern.has_fault):
            named |= marks
            cited.add(pattern.section.conditions.name)
            yield f"{pattern.title}: {'; '.join(_describe_marks(chart, pattern, row))}."
    # Otherwise the patterns that are not named would pass for harmless
    failed = [it for it in chart.patterns if it.list_marks([row])]
    if uncited := [it for it in failed if it.section.conditions.name not in cited]:
        yield _describe_uncited(uncited, row)
    early = [*_describe_early(chart, row)]
    yield from early
    tested = [own for own in chart.patterns if any(it.is_tested for it in own.cells[row].values())]
    if tested and not named and not early:
        text = NOTHING_FAILED[row]
        if chart.omits_cuts:
            text = f"apart from cut:every, {text}"
        elif row is Property.UNIQUENESS and not any(it.fault.partitions for it in tested):
            text += "; a partition was not tested"
        yield f"{capitalize(text)}."
    yield from _describe_gaps(chart, row)


def _describe_uncited(patterns: Sequence[Pattern], row: Property) -> str:
    """Count some columns that have marks, and say what failed in them."""
    others = count_other_patterns(len({it.section.conditions.name for it in patterns}))
    if row is Property.UNIQUENESS:
        return f"Two leaders also occurred under {others}."
    cells = [cell for pattern in patterns for cell in pattern.cells[row].values()]
    # Those that only wait for a majority list no symptom
    return f"{capitalize(others)} also had {_name_symptoms(cells) or Symptom.NO_LEADER.noun}."


def _describe_early(chart: PatternChart, row: Property) -> Iterator[str]:
    """Say what failed before the fault. No column is named, since none is to blame."""
    found = [it for pattern in chart.patterns for it in pattern.list_early(row)]
    clauses = []
    for symptom in Symptom:
        if own := [it for it in found if it.symptom is symptom]:
            who = _name_algorithms(chart, [*dict.fromkeys(it.name for it in own)])
            how_often = "" if all(it.is_always for it in own) else " sometimes"
            clauses.append(f"{who}{how_often} had {symptom.noun}")
    if clauses:
        yield f"{capitalize(BEFORE_FAULT)}: {'; '.join(clauses)}."


def _name_symptoms(cells: Iterable[PatternCell]) -> str:
    """Join the symptoms of some cells, worst first, or return an empty string."""
    seen = {symptom for cell in cells for symptom in cell.symptoms}
    return join_names((it.noun for it in Symptom if it in seen), "or") if seen else ""


def _weigh(pattern: Pattern, row: Property) -> tuple[int, int, float]:
    """Return how many algorithms have a mark in a column, how many always, and the longest bar."""
    marked = [cell for cell in pattern.cells[row].values() if cell.marked]
    lengths = [math.inf if cell.text == TO_THE_END else cell.length or 0.0 for cell in marked]
    return len(marked), sum(cell.is_always_marked for cell in marked), max(lengths, default=0.0)


def _describe_gaps(chart: PatternChart, row: Property) -> Iterator[str]:
    """Name the first column that did not test an algorithm which would otherwise look flawless."""
    named = {name for pattern in chart.patterns for name in _list_marked(pattern, row)}
    for pattern in chart.patterns:
        # That an algorithm did not run matters only where another one failed
        due = chart.labels if _list_marked(pattern, row) else pattern.cells[row]
        untested = [name for name in due if not pattern.get(row, name).is_tested]
        if set(untested) - named:
            named.update(untested)
            yield f"{pattern.title}: {_describe_untested(chart, untested)}."


def _describe_downtime(chart: PatternChart) -> Iterator[str]:
    """Give the range after a leader crash, or else under another fault, and who had no leader."""
    faulty = [pattern for pattern in chart.patterns if pattern.has_fault]
    if not faulty:
        yield "Not tested: add -f leader-crash."
        return

    def order(pattern: Pattern) -> tuple[int, ...]:
        """Put a leader crash first: at the table's size, of most algorithms, detected alike."""
        section = pattern.section
        if pattern.fault.is_leader_crash:
            return 0, section.n != chart.n, -len(section.keys), not section.is_comparable
        # A fault that ends before a failover shows only its own length
        is_too_short = not any(it.is_tested for it in pattern.cells[Property.UNIQUENESS].values())
        is_harmless = not _has_downtime(pattern)
        return 1, section.is_brief, is_harmless, is_too_short, section.conditions.is_first

    pattern = min(faulty, key=order)
    cells = {name: pattern.get(Property.FAULT_TOLERANCE, name) for name in chart.labels}
    # A median that includes trials without an outage would understate the others
    endings = pattern.section.endings
    partial = [name for name, ending in endings.items() if Symptom.OUTAGE in ending.notable]
    timed = {
        name: it for name, it in cells.items() if it.length is not None and name not in partial
    }
    clauses = []
    if timed:
        clauses.append(f"{_format_ends(chart.labels, timed, ' ms')} of {chart.time.name.lower()}")
    # Who is quickest depends on the size, and a title names only a size other than the table's
    if timed and chart.has_other_sizes and pattern.section.n == chart.n:
        clauses[0] += f" among {chart.n:,} nodes"
    for name in partial:
        clauses.append(f"{chart.labels[name]} had an {endings[name].describe(Symptom.OUTAGE)}")
    clauses += _describe_marks(chart, pattern, Property.FAULT_TOLERANCE)
    if untested := [name for name, cell in cells.items() if not cell.is_tested]:
        clauses.append(_describe_untested(chart, untested))
    yield f"{pattern.title}: {'; '.join(clauses) or NOT_TIMED.text}."


def _has_downtime(pattern: Pattern) -> bool:
    """Return whether a pattern cost some algorithm its leader, as a follower's crash does not."""
    cells = pattern.cells[Property.FAULT_TOLERANCE].values()
    return any(cell.length or cell.mark or cell.outages for cell in cells)


def _format_ends(
    labels: Mapping[str, str], cells: Mapping[str, PatternCell], unit: str = ""
) -> str:
    """Format the smallest and the largest value of some cells, each with its algorithms."""
    ends = []
    for text, names in _find_ends(cells).items():
        ends.append(f"{text}{unit} ({name_some([labels[name] for name in names])})")
    return " to ".join(ends)


def _find_ends(cells: Mapping[str, PatternCell]) -> dict[str, list[str]]:
    """Return the algorithms with the smallest and with the largest value, by its text."""
    ascending = sorted(cells.values(), key=lambda cell: cell.length or 0.0)
    texts = [cell.text for cell in (*ascending[:1], *ascending[-1:])]
    return {text: [name for name in cells if cells[name].text == text] for text in texts}


def _list_marked(pattern: Pattern, row: Property) -> list[str]:
    return [name for name, cell in pattern.cells[row].items() if cell.mark]


def _describe_marks(chart: PatternChart, pattern: Pattern, row: Property) -> Iterator[str]:
    """Yield a clause for the algorithms of a column that failed alike."""
    cells = {name: pattern.get(row, name) for name in chart.labels}
    groups = defaultdict[tuple[Mark, bool], list[str]](list)
    for name, cell in cells.items():
        if cell.mark and cell.marked:
            groups[cell.mark, not cell.is_always_marked].append(name)
    # One whose first elections all failed was not tested either
    are_tested = all(it.is_tested and (it.marked or not it.mark) for it in cells.values())
    clears_others = len(groups) == 1 and are_tested
    for (mark, is_occasional), names in groups.items():
        what = mark.value.replace("waits", "wait") if len(names) > 1 else mark.value
        if symptoms := _name_symptoms(cells[name] for name in names):
            cause = f" ({what})" if mark in (Mark.HORIZON, Mark.GUARD) else ""
            what = f"had {symptoms}{cause}"
        if is_occasional:
            what = f"sometimes {what}"
        yield f"{_name_algorithms(chart, names, clears_others)} {what}"


def _describe_untested(chart: PatternChart, names: Sequence[str]) -> str:
    are_all = len(names) == len(chart.labels)
    return "not tested" if are_all else f"not tested for {_name_algorithms(chart, names)}"


def _name_algorithms(chart: PatternChart, names: Sequence[str], clears_others: bool = False) -> str:
    """Name each of some algorithms; or the few others, if they are known not to have failed."""
    others = [label for name, label in chart.labels.items() if name not in names]
    if not others and len(names) > 2:
        return f"all {spell_number(len(names))}"
    if clears_others and 0 < 2 * len(others) < len(names):
        return f"all but {join_names(others)}"
    return join_names(label for name, label in chart.labels.items() if name in names)
