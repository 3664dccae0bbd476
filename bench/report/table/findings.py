"""State the few findings of a size, each about one measure and with its condition."""

import math
from collections import defaultdict
from collections.abc import Iterable, Sequence
from typing import NamedTuple

from bench._support.plural import pluralize
from bench.report.data.results import Results
from bench.report.table.effects import changes_only_time, get_family
from bench.report.table.measures import MEASURES, Caveat, Measure
from bench.report.table.outcomes import WORST_FIRST, Outcome
from bench.report.table.sections import Column, Section, rank
from bench.report.table.setups import EXTREME_IDS
from bench.trial.format_names_and_units import format_range, join_names

MAX_FINDINGS = 4
MAX_PER_MEASURE = 2
MAX_NAMED = 3  # algorithms; of more, a finding gives the number


class Finding(NamedTuple):
    """A statement such as `Fewest messages`, `first election, all start`, `Ring`, `32 messages`."""

    topic: str
    condition: str
    answer: str
    detail: str

    @property
    def sentence(self) -> str:
        return f"{self.topic} ({self.condition}): {self.answer}. {self.detail}."


def list_findings(results: Results, sections: Sequence[Section]) -> list[Finding]:
    """List the findings of the sections of one size: on measures, and on the worst outcome."""
    time_leads = changes_only_time(sections)
    topics = list[tuple[Section, Measure]]()
    for measure in sorted(MEASURES, key=lambda measure: time_leads and not measure.is_time):
        scored = [section for section in sections if measure in section.scored]
        measured = [section for section in scored if section.has_values(measure)]
        topics += [(section, measure) for section in measured[:MAX_PER_MEASURE]]
    worst = choose_worst(sections)
    # A failure always gets a place
    outcomes = [] if worst is None else [_find_outcome(results, worst)]
    topics = topics[: MAX_FINDINGS - len(outcomes)]
    findings = [_find_best(results, section, measure) for section, measure in topics]
    if omitted := _describe_omitted(sections, [section for section, _ in topics]):
        last = findings[-1]
        findings[-1] = last._replace(detail=f"{last.detail}. See the table for {omitted}")
    return findings + outcomes


def _describe_omitted(sections: Sequence[Section], stated: Sequence[Section]) -> str:
    """Count the setups that have no finding, although others of the same fault have one."""
    families = set(map(get_family, stated))
    covered = {section.setup for section in stated}
    related = [section.setup for section in sections if get_family(section) in families]
    omitted = [setup for setup in related if setup not in covered]
    if not omitted:
        return ""
    said = {word for setup in covered for word in setup.election.conditions}
    words = dict.fromkeys(word for setup in omitted for word in setup.election.conditions)
    new = [EXTREME_IDS.get(word, word) for word in words if word not in said]
    count = pluralize(len(omitted), "more setup")
    return f"{count}, with {join_names(new)}" if new else count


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


def name_some(results: Results, names: Sequence[str]) -> str:
    """Join the labels of a few algorithms, or count many."""
    if len(names) > MAX_NAMED:
        return f"{len(names)} algorithms"
    return results.join_names(names)


def _find_best(results: Results, section: Section, measure: Measure) -> Finding:
    """Name the first place of a column, or else give the range of its values."""
    column = section.columns[measure]
    rivals, best, obstacle = rank(column)

    def format_values(names: Iterable[str]) -> str:
        values = [column[name].value for name in names]
        return f"{format_range(values, measure.format)} {measure.unit}"

    if not best:
        detail = results.join_names(column) if len(column) == 1 else obstacle
        return Finding(measure.name, section.setup.title, format_values(column), detail)

    details = [format_values(best)]
    behind = [name for name in rivals if name not in best]
    if not behind:
        answer = "No clear difference"
    elif len(best) <= MAX_NAMED:
        answer = results.join_names(best)
    else:
        answer = f"{len(best)} of {len(rivals)} tie"
        details.append(f"behind: {name_some(results, behind)}")

    # A wide interval ties for the first place even if its median is above that of a loser
    beaten = min((column[name].value for name in behind), default=math.inf)
    if uncertain := [name for name in best if column[name].value > beaten]:
        who = name_some(results, uncertain)
        details.append(f"tied only by a wide interval: {who} ({format_values(uncertain)})")

    # A reader would otherwise wonder why a lower value in the table did not win
    excluded = [name for name in column if name not in rivals]
    if excluded:
        details.append(f"not ranked: {name_some(results, excluded)} ({format_values(excluded)})")
    return Finding(measure.least, section.setup.title, answer, "; ".join(details))


def _find_outcome(results: Results, section: Section) -> Finding:
    """Say which algorithms had which outcome, the worst first."""
    names = defaultdict[Outcome, list[str]](list)
    for name, ending in section.endings.items():
        names[ending.outcome].append(name)
    worst, *others = sorted(names, key=WORST_FIRST.index)
    answer = f"{capitalize(worst.value)}: {name_some(results, names[worst])}"
    parts = [f"{outcome.value}: {name_some(results, names[outcome])}" for outcome in others]
    affected = sum(section.endings[name].affected for name in names[worst])
    trials = sum(section.endings[name].trials for name in names[worst])
    if trials:
        parts.insert(0, f"in {affected:,} of {trials:,} trials")
    detail = "; ".join(parts) or "no trial is valid"
    return Finding("Outcome", section.setup.title, answer, capitalize(detail))


def list_caveats(
    results: Results, columns: Sequence[Column], max_named: int = MAX_NAMED
) -> list[str]:
    """Explain the marks in some columns, as in `† Raft: includes a timeout`."""
    detectors = defaultdict[tuple[Caveat, str], set[str]](set)
    for column in columns:
        for name, cell in column.items():
            if cell.caveat:
                detectors[cell.caveat, name].add(cell.detector)

    # An algorithm gets one note for a mark, also if a sweep changes its timing at every value
    names = defaultdict[tuple[Caveat, str], list[str]](list)
    for (caveat, name), timings in detectors.items():
        detector = f"{len(timings)} timings" if len(timings) > 1 else min(timings)
        names[caveat, caveat.text.format(detector=detector)].append(name)

    notes = []
    for caveat, text in sorted(names, key=lambda key: list(Caveat).index(key[0])):
        labels = [results.variant(name).label for name in names[caveat, text]]
        who = f"{join_names(labels)}: " if len(labels) <= max_named else ""
        notes.append(f"{caveat.mark} {who}{text}")
    return notes


def capitalize(text: str) -> str:
    """Put the first letter in upper case, and leave the others as they are."""
    return text[:1].upper() + text[1:]
