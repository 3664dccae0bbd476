"""Answer the main questions of earlier reports, each in a sentence from today's table."""

import math
from collections.abc import Iterator

from bench._compat.retired.report_claims import (
    Best,
    Measure,
    Missing,
    SplitBrain,
    UnreliableFailover,
    WaitsForTimeout,
)
from bench._compat.retired.report_findings import most_reliable
from bench._compat.retired.report_links import (
    find_first_election,
    list_first,
    summarise_first,
)
from bench._compat.retired.report_outcomes import name_deployment
from bench._compat.retired.report_overlaps import split_brain_claims
from bench._compat.retired.report_ranking import count_correct
from bench._compat.retired.report_summary import list_slow_links
from bench._compat.retired.todays_table import get_standings, largest_sections
from bench._support.shell_commands import format_invocation
from bench.report.data.grouping import pick
from bench.report.data.measures import LEADERLESS
from bench.report.data.results import Results
from bench.report.systems.advice import AnsweredQuestion, answer_service, join_claims
from bench.report.systems.claims import Claim
from bench.report.table.sections import Section
from bench.report.table.warnings import describe_livelocks
from bench.trial.format_names_and_units import capitalize, link_delay

TEXTBOOK_QUESTION = (
    "Which textbook algorithm needs the least time and the fewest messages, "
    "on one machine, in a data centre, and between regions?"
)
LIVELOCK_QUESTION = "Does a leader stay in office?"
HANG_QUESTION = "What happens when the leader is paused or isolated?"

HANG_RUN = (
    f"{format_invocation()} run --detector heartbeat -n 5 "
    "-f pause:leader,for=600ms,partition:leader-alone,for=800ms"
)


def answer_questions(results: Results) -> list[AnsweredQuestion]:
    """Answer the questions on services, on algorithms, and on paused leaders.

    The first needs trials of real systems, and the second trials of algorithms.
    """
    answers = []
    if not results.systems.trials.empty:
        answers.append(answer_service(results))
    if not results.textbook.trials.empty:
        answers.append(_answer_textbook(results.textbook))
    if livelocks := describe_livelocks(results.textbook):
        answers.append(AnsweredQuestion(LIVELOCK_QUESTION, livelocks))
    return [*answers, _answer_hang(results)]


# -- textbook algorithms -------------------------------------------------------------------------


def _answer_textbook(results: Results) -> AnsweredQuestion:
    """Name the first places of the table: in latency on each kind of link, and in messages."""
    first = find_first_election(results)
    if first is None:
        return join_claims(TEXTBOOK_QUESTION, [Missing("first election")])
    sections = largest_sections(results)
    claims: list[Claim] = []
    for fault in dict.fromkeys([first.name, *list_slow_links(results)]):
        claims += _find_best(results, sections[fault], "latency")
    claims += _find_best(results, sections[first.name], "messages")
    if not claims:
        return join_claims(TEXTBOOK_QUESTION, [most_reliable(results, summarise_first(results))])
    if "leader-crash" in sections:
        claims += _warn_of_crashes(results, sections["leader-crash"])
    sentences = [capitalize(claim.words) for claim in claims]
    latency = get_standings(results, sections[first.name], "latency")
    if not latency.costs:
        sentences.append(f"Latency: {latency.obstacle}")
    return AnsweredQuestion(TEXTBOOK_QUESTION, ". ".join(sentences), claims=tuple(claims))


def _find_best(results: Results, section: Section, measure: Measure) -> Iterator[Best]:
    """Yield the first place of a column, if any algorithm competes."""
    standings = get_standings(results, section, measure)
    best = standings.costs[: standings.tied] or standings.costs
    if best:
        yield Best(
            measure=measure,
            election=section.conditions,
            n=section.n,
            place=f"on {name_deployment(results, section.conditions.name)}",
            delay=link_delay(section.conditions.fault) or math.nan,
            best=best,
            few=not standings.tied,
            fails_at=_find_failure(results, [cost.variant.name for cost in best], section.n),
            others_wait=standings.others_wait,
        )


def _find_failure(results: Results, names: list[str], n: int) -> int:
    """Return the smallest size above `n` at which one of these failed to elect, or 0."""
    cells = results.summary.reset_index()
    is_named = cells["algorithm"].isin(names)
    is_first = cells["fault"].isin(list_first(results))
    is_larger = cells["n"] > n
    has_failed = count_correct(cells) < cells["valid"]
    failures = cells[is_named & is_first & is_larger & has_failed]
    return min(failures["n"], default=0)


def _warn_of_crashes(results: Results, section: Section) -> Iterator[Claim]:
    """Yield warnings on how the same algorithms behave after a leader crash."""
    crash = section.conditions
    for name, cell in section.columns[LEADERLESS].items():
        if (
            pick(results.finished, algorithm=name, fault=crash.name, n=section.n)["waits"].mean()
            > 0.5
        ):
            yield WaitsForTimeout(results.variant(name), crash, section.n, cell.value)
    failed = pick(results.trials, fault=crash.name, n=section.n, invalid=False, elected=False)
    for has_crashed, names in failed.groupby(failed["faults_fired"] > 0)["algorithm"]:
        variants = tuple(map(results.variant, names.unique()))
        yield UnreliableFailover(variants, crash, section.n, another=bool(has_crashed))


# -- paused and isolated leaders -----------------------------------------------------------------


def _answer_hang(results: Results) -> AnsweredQuestion:
    """Answer whether split brain occurs when the leader is paused or isolated."""
    claims = split_brain_claims(results)
    if isinstance(claims[0], Missing):
        return join_claims(HANG_QUESTION, claims, HANG_RUN)
    times = [claim.words for claim in claims if isinstance(claim, SplitBrain)]
    if not times:
        return join_claims(HANG_QUESTION, claims)
    remarks = [capitalize(claim.words) for claim in claims if not isinstance(claim, SplitBrain)]
    if any(isinstance(claim, SplitBrain) and not claim.hangs for claim in claims):
        remarks.insert(0, "The overlap may last for as long as the partition")
    text = ". ".join([f"Two leaders overlap {' and '.join(times)}", *remarks])
    return AnsweredQuestion(HANG_QUESTION, text, claims=tuple(claims))
