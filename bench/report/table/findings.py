"""State the few findings of a size, each about one measure and with its condition."""

from collections import defaultdict
from collections.abc import Iterable, Sequence
from itertools import chain
from typing import NamedTuple

from bench._support.plural import pluralize
from bench.report.data.results import Results
from bench.report.table.effects import changes_only_time, get_family
from bench.report.table.measures import HOPS, LATENCY, MEASURES, Caveat, Measure
from bench.report.table.outcomes import WORST_FIRST, Outcome
from bench.report.table.sections import Column, Section, list_uncertain, rank
from bench.report.table.setups import EXTREME_IDS, Stage
from bench.trial.format_names_and_units import format_range, join_names

MAX_FINDINGS = 3
MAX_PER_MEASURE = 2  # setups
MAX_NAMED_IN_NOTE = 3
MAX_NAMED = 6  # algorithms; a finding counts the others


class Finding(NamedTuple):
    """A statement such as `Fewest messages`, `first election, all start`, `Ring`, `32 messages`."""

    topic: str
    condition: str
    answer: str
    detail: str

    @property
    def sentence(self) -> str:
        return f"{self.topic} ({self.condition}): {self.answer}. {self.detail}."

    def adding(self, text: str) -> "Finding":
        """Return it with one more sentence in its detail."""
        return self._replace(detail=f"{self.detail}. {capitalize(text)}")


def list_findings(results: Results, sections: Sequence[Section]) -> list[Finding]:
    """List the findings of the sections of one size: on measures, and on the worst outcome."""
    worst = choose_worst(sections)
    # A failure in the scorecard matters more than a third ranking
    has_scored_failure = any(it.is_scored and not it.is_uneventful for it in sections)
    topics = _choose_topics(sections, MAX_FINDINGS - has_scored_failure)
    # Every measure gets a finding before one gets a second
    spare = MAX_FINDINGS - len(topics) - (worst is not None)
    findings = []
    for measure, (first, *others) in topics.items():
        findings.append(_find_best(results, first, measure))
        for section in others:
            if spare > 0:
                findings.append(_find_best(results, section, measure))
                spare -= 1
            else:
                findings[-1] = findings[-1].adding(_contrast(results, section, measure, first))

    if omitted := _describe_omitted(sections, list(chain(*topics.values()))):
        findings[-1] = findings[-1].adding(f"see the table for {omitted}")
    if worst is None:
        return findings

    # A failure is always stated
    if len(findings) < MAX_FINDINGS:
        return [*findings, _find_outcome(results, worst)]
    findings[-1] = findings[-1].adding(f"{worst.setup.title}: {_describe_worst(results, worst)}")
    return findings


def _choose_topics(sections: Sequence[Section], limit: int) -> dict[Measure, list[Section]]:
    """Return the measures that get a finding, each with the sections that it is about."""
    topics = {}
    for measure in MEASURES:
        scored = [section for section in sections if measure in section.scored]
        if measured := [section for section in scored if section.has_values(measure)]:
            topics[measure] = measured[:MAX_PER_MEASURE]
    # Hops stand in for a latency that ranks nothing
    if any(rank(section.columns[LATENCY]).best for section in topics.get(LATENCY, [])):
        topics.pop(HOPS, None)
    time_leads = changes_only_time(sections)

    def order(measure: Measure) -> tuple[bool, Stage]:
        return time_leads and not measure.is_time, min(measure.stages)

    chosen = sorted(list(topics)[:limit], key=order)
    return {measure: topics[measure] for measure in chosen}


def _contrast(results: Results, section: Section, measure: Measure, stated: Section) -> str:
    """Name the first place of a further setup, as in `all start: Ring, 32 messages`."""
    said = stated.setup.title.split(", ")
    words = [word for word in section.setup.title.split(", ") if word not in said]
    finding = _find_best(results, section, measure, is_brief=True)
    is_ranked = bool(rank(section.columns[measure]).best)
    # After a finding without a ranking, nothing has said that this is a first place
    if is_ranked and not rank(stated.columns[measure]).best:
        return finding.sentence.removesuffix(".")
    detail = finding.detail if is_ranked else "not ranked"
    return f"{', '.join(words) or finding.condition}: {finding.answer}, {detail}"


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
    """Join the labels of the first algorithms, and count the others."""
    labels = [results.variant(name).label for name in names[:MAX_NAMED]]
    if len(names) > MAX_NAMED:
        labels.append(f"{len(names) - MAX_NAMED} more")
    return join_names(labels)


def _find_best(
    results: Results, section: Section, measure: Measure, is_brief: bool = False
) -> Finding:
    """Name the first place of a column, or else give the range of its values.

    A brief finding names only those unranked algorithms that seem to win.
    """
    column = section.columns[measure]
    ranking = rank(column)
    rivals, best, obstacle = ranking

    def format_values(names: Iterable[str]) -> str:
        values = [column[name].value for name in names]
        return f"{format_range(values, measure.format)} {measure.unit}"

    if not best:
        detail = results.join_names(column) if len(column) == 1 else obstacle
        return Finding(measure.name, section.setup.title, format_values(column), detail)

    uncertain = list_uncertain(column, ranking)
    ahead = [name for name in best if name not in uncertain]

    answer = name_some(results, ahead) if best != rivals else "No clear difference"
    details = [format_values(ahead)]
    if uncertain:
        who = name_some(results, uncertain)
        details.append(f"tied only by a wide interval: {who} ({format_values(uncertain)})")

    # A reader would otherwise wonder why a lower value in the table did not win
    excluded = [name for name in column if name not in rivals]
    if is_brief:
        highest = max(column[name].value for name in best)
        excluded = [name for name in excluded if column[name].value <= highest]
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


def _describe_worst(results: Results, section: Section) -> str:
    """Say which algorithms had the worst outcome, as in `split brain for all but Raft`."""
    worst = min(section.outcomes, key=WORST_FIRST.index)
    affected = [name for name, ending in section.endings.items() if ending.outcome is worst]
    spared = [name for name in section.endings if name not in affected]
    if 0 < len(spared) < len(affected):
        return f"{worst.value} for all but {name_some(results, spared)}"
    return f"{worst.value} for {name_some(results, affected)}"


def list_caveats(
    results: Results, columns: Sequence[Column], max_named: int = MAX_NAMED_IN_NOTE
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
