"""Answer the reader's main questions, each in a sentence derived from the rows.

No algorithm is called the fastest unless its confidence interval is disjoint from all others. The
sentence also names those that are not clearly slower.
"""

import math

import pandas as pd

from bench._compat.retired.report_claims import (
    Best,
    Measure,
    MedianCost,
    Missing,
    SplitBrain,
    UnreliableFailover,
    WaitsForTimeout,
)
from bench._compat.retired.report_findings import most_reliable
from bench._compat.retired.report_links import (
    LINK_DELAYS,
    find_first_election,
    list_first,
    rate_places,
    summarise_first,
)
from bench._compat.retired.report_overlaps import split_brain_claims
from bench._compat.retired.report_ranking import eligible_cells, omits_waiting
from bench._support.shell_commands import format_invocation
from bench.report.data.grouping import ElectionKind, pick
from bench.report.data.ranking import has_too_few_trials, tied_for_best
from bench.report.data.results import Results
from bench.report.systems.advice import AnsweredQuestion, answer_service, join_claims
from bench.report.systems.claims import Claim
from bench.report.table.warnings import describe_livelocks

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
    """Name the fastest algorithm on each kind of link, and that with fewest messages.

    Those not clearly worse are named beside it.
    """
    claims: list[Claim] = []
    for place, times in rate_places(results).items():
        claims.append(_find_best(results, times, "latency", place))

    first = summarise_first(results)
    if first.empty and not claims:
        return join_claims(TEXTBOOK_QUESTION, [Missing("first election")])
    if not claims:
        nobody = most_reliable(results, first)
        text = f"{nobody.words} (first election, n = {nobody.n})"
        return AnsweredQuestion(TEXTBOOK_QUESTION, text, claims=(nobody,))
    messages = eligible_cells(first, "messages")
    if not messages.empty:
        messages = messages.assign(n=first["n"])
        claims.append(_find_best(results, messages, "messages"))
    claims += _warn_of_crashes(results)
    sentences = [claim.words[0].upper() + claim.words[1:] for claim in claims]
    return AnsweredQuestion(TEXTBOOK_QUESTION, ". ".join(sentences), claims=tuple(claims))


def _find_best(results: Results, values: pd.DataFrame, measure: Measure, place: str = "") -> Best:
    """Return the best algorithms by the report's ranking rule, with their costs."""
    few = has_too_few_trials(values)
    near = list(values.index) if few else tied_for_best(values)
    n = int(values["n"].iloc[0])
    rows = values.loc[near, ["time", "low", "high"]].itertuples(name=None)
    return Best(
        measure=measure,
        election=find_first_election(results) or ElectionKind("none"),
        n=n,
        place=place,
        delay=LINK_DELAYS.get(place, math.nan),
        best=tuple(MedianCost(results.variant(name), *row) for name, *row in rows),
        few=few,
        fails_at=_find_failure(results, near, n),
        others_wait=measure == "latency" and omits_waiting(summarise_first(results), values),
    )


def _find_failure(results: Results, names: list[str], n: int) -> int:
    """Return the smallest size above `n` at which one of these failed to elect, or 0."""
    cells = results.summary.reset_index()
    is_named = cells["algorithm"].isin(names)
    is_first = cells["fault"].isin(list_first(results))
    is_larger = cells["n"] > n
    has_failed = cells["sound"] < cells["valid"]
    failures = cells[is_named & is_first & is_larger & has_failed]
    return min(failures["n"], default=0)


def _warn_of_crashes(results: Results) -> list[Claim]:
    """Return warnings on how the same algorithms behave after a leader crash."""
    if "leader-crash" not in results.headline.faults:
        return []
    warnings: list[Claim] = []
    cells = results.headline.cells.at("leader-crash")
    crash = results.election("leader-crash")
    n = int(cells["n"].iloc[0])
    gaps = cells["leaderless"].dropna()  # trials of another host than most have no times
    if not gaps.empty:
        longest = str(gaps.idxmax())
        variant = results.variant(longest)
        if cells["timeouts"][longest] > 0:
            time = float(gaps.max())
            waited = pick(results.headline.trials, fault="leader-crash", n=n, algorithm=longest)
            delta = float(waited["delta_s"].max())
            warnings.append(WaitsForTimeout(variant, crash, n, time, delta))
    trials = results.headline.trials
    failed = pick(trials, fault="leader-crash", n=n, invalid=False, elected=False)
    injected = failed["faults_fired"] > 0
    for another, rows in ((True, failed[injected]), (False, failed[~injected])):
        variants = tuple(results.variant(name) for name in rows["algorithm"].unique())
        if variants:
            warnings.append(UnreliableFailover(variants, crash, n, another))
    return warnings


# -- paused and isolated leaders -----------------------------------------------------------------


def _answer_hang(results: Results) -> AnsweredQuestion:
    """Answer whether split brain occurs when the leader is paused or isolated."""
    claims = split_brain_claims(results)
    if isinstance(claims[0], Missing):
        return join_claims(HANG_QUESTION, claims, HANG_RUN)
    times = [claim.words for claim in claims if isinstance(claim, SplitBrain)]
    if not times:
        return join_claims(HANG_QUESTION, claims)
    remarks = [claim.words for claim in claims if not isinstance(claim, SplitBrain)]
    remarks = [remark[0].upper() + remark[1:] for remark in remarks]
    if any(isinstance(claim, SplitBrain) and not claim.hangs for claim in claims):
        remarks.insert(0, "The overlap may last for as long as the partition")
    text = ". ".join([f"Two leaders overlap {' and '.join(times)}", *remarks])
    return AnsweredQuestion(HANG_QUESTION, text, claims=tuple(claims))
