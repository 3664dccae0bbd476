"""Test twelve informal statements about the five classic algorithms against the rows of a run.

They have no citable source, so the report does not show them. Earlier releases did, and programs
may still import this module.

A claim is judged by the tests that its rule states. If all hold, it is confirmed; if some do,
partly; if none does, it is refuted. Unless the rule says otherwise, the tests use medians at the
largest n that all algorithms finished, and compare with the other classics.
"""

from collections.abc import Callable, Iterator
from itertools import islice
from statistics import median
from typing import NamedTuple

import numpy as np
import pandas as pd

from bench._compat.retired.report_outcomes import outcomes_by_fault
from bench._support.plural import pluralize
from bench._support.shell_commands import format_invocation
from bench._support.stats import fit_line
from bench.report.data.grouping import pick
from bench.report.data.results import Results
from bench.report.data.theory_bounds import predict_messages
from bench.report.plots.by_size import delay_slopes
from bench.trial.execution_record import TrialVerdict
from bench.trial.format_names_and_units import (
    BASELINE_FAULTS,
    algorithm_label,
    format_count,
    format_ms,
)

CLASSICS = ("bully", "ring", "lamport", "chang_roberts", "randomized")
STEEP = 1.5  # an exponent between that of n and that of n²
START_CLASSICS = f"{format_invocation()} run -a {','.join(CLASSICS)}"
PLAIN_RUN = f"{START_CLASSICS} -n 4,8,16,32,64 -f none,leader-crash"
DELAY_RUN = f"{START_CLASSICS} -n 8 -f none,delay:5ms,delay:10ms,delay:20ms"
FAULT_RUN = f"{START_CLASSICS} -n 5,9 --detector heartbeat -f leader-crash,pause:leader,for=600ms"

Tests = Iterator[tuple[str, bool]]  # what was measured, and whether the claim's rule holds
TestMaker = Callable[[Results], Tests]


class TextbookClaim(NamedTuple):
    """An informal statement about an algorithm."""

    algorithm: str
    says: str
    rule: str  # what must hold for it, test by test
    command: str  # a run that has what the tests need
    measure: TestMaker  # the tests made on a run; none if it lacks the rows


CLAIMS: list[TextbookClaim] = []


def claim(
    algorithm: str,
    says: str,
    command: str = PLAIN_RUN,
) -> Callable[[TestMaker], TestMaker]:
    """Register a function's tests as a claim; its docstring is the rule shown to users."""

    def register(measure: TestMaker) -> TestMaker:
        rule = " ".join(str(measure.__doc__).split())
        CLAIMS.append(TextbookClaim(algorithm, says, rule, command, measure))
        return measure

    return register


def judge_claims(results: Results) -> list[tuple[TextbookClaim, list[str], str]]:
    """Return every claim with its measurements and its verdict.

    The verdict is `confirmed`, `partly`, `refuted` or `not measured`.
    """
    judged = []
    for one in CLAIMS:
        tests = []
        if one.algorithm in results.algorithms:
            tests = list(one.measure(results))
        held = [holds for _, holds in tests]
        texts = [f"{'✓' if holds else '✗'} {text}" for text, holds in tests]
        judged.append((one, texts, _judge(held)))
    return judged


def _judge(held: list[bool]) -> str:
    """Return the verdict on a claim from the results of its tests."""
    if not held:
        return "not measured"
    if all(held):
        return "confirmed"
    return "partly" if any(held) else "refuted"


# -- what the tests compare ----------------------------------------------------------------------


class ClassicComparison(NamedTuple):
    """A median of an algorithm under one fault, beside those of the other classics."""

    mine: float
    others: "pd.Series[float]"  # by algorithm, at least one
    where: str  # the size and the fault


class FittedGrowth(NamedTuple):
    """How a median grows with n."""

    power: float  # of n, as fitted
    text: str


def _list_faults(results: Results) -> list[str]:
    """Return the first election and leader crash faults that ran.

    The leader crash that only one node detects is last.
    """
    ran = results.headline.ran
    return [fault for fault in ran if results.election(fault).fault in BASELINE_FAULTS]


def _finished_trials(results: Results, name: str, fault: str) -> pd.DataFrame:
    """Return the finished trials of an algorithm under a fault."""
    return pick(results.headline.finished, fault=fault, algorithm=name)


def _compare(
    results: Results, faults: list[str], name: str, column: str
) -> Iterator[ClassicComparison]:
    """Compare an algorithm with others under each fault under which the run has both.

    The column `tail` is the 95th percentile of the latency, as a multiple of its median.
    """
    for fault in faults:
        cells = results.headline.cells.at(fault)
        tail = cells["latency_p95"] / cells["latency"]
        cells = cells.assign(tail=tail)
        values = cells[column].dropna()
        classics = values[values.index.isin(CLASSICS)]
        others = classics.drop(name, errors="ignore")
        if name in values and not others.empty:
            n = cells["n"].iloc[0]
            where = f"n = {n}, {results.election(fault).label}"
            yield ClassicComparison(values[name], others, where)


def _fit_growth(results: Results, name: str, column: str) -> FittedGrowth | None:
    """Fit a power law to a first election's median, or return None with under three sizes."""
    for fault in _list_faults(results)[:1]:
        cells = results.headline.cells.over_n(name, fault)
        medians = cells[column].dropna()
        medians = medians[medians > 0]  # which have a logarithm
        medians = medians[medians.index > 1]
        if len(medians) > 2:
            sizes = np.log(medians.index).tolist()
            values = np.log(medians).tolist()
            power = fit_line(sizes, values).slope
            what = "messages grow" if column == "messages" else "latency grows"
            where = results.election(fault).label
            return FittedGrowth(power, f"{what} like n^{power:.2f} ({where})")
    return None


def _test_slower(results: Results, name: str) -> Tests:
    """Test whether an algorithm takes longer than the median of the others."""
    faults = _list_faults(results)[:2]
    for mine, others, where in _compare(results, faults, name, "latency"):
        rest = others.median()
        theirs = f"the others' {format_ms(rest)} ms"
        text = f"{format_ms(mine)} ms against {theirs} ({where})"
        yield text, mine > rest


def _test_less(results: Results, column: str, name: str, other: str) -> Tests:
    """Test whether an algorithm is below another in a column of the summary."""
    write: Callable[[float], str] = format_ms
    unit = "ms"
    if column == "messages":
        write = format_count
        unit = "messages"
    faults = _list_faults(results)
    for mine, others, where in _compare(results, faults, name, column):
        if other not in others:
            continue
        rest = others[other]
        ours = f"{write(mine)} {unit}"
        theirs = f"{algorithm_label(other)}'s {write(rest)}"
        yield f"{ours} against {theirs} ({where})", mine < rest


# -- Bully ---------------------------------------------------------------------------------------


@claim("bully", "exchanges many messages")
def _many_messages(results: Results) -> Tests:
    """Its messages grow at least like n^1.5; it sends no fewer than the median of the others."""
    growth = _fit_growth(results, "bully", "messages")
    if growth is None:
        return
    first = _list_faults(results)[:1]
    for mine, others, where in _compare(results, first, "bully", "messages"):
        yield growth.text, growth.power >= STEEP
        rest = others.median()
        ours = f"{format_count(mine)} messages"
        theirs = f"the others' {format_count(rest)}"
        yield f"{ours} against {theirs} ({where})", mine >= rest


@claim("bully", "slow in large systems")
def _slow_when_large(results: Results) -> Tests:
    """It takes longer than the median of the others: at first; after a leader crash."""
    return _test_slower(results, "bully")


# -- Ring ----------------------------------------------------------------------------------------


@claim("ring", "less traffic than Bully")
def _fewer_than_bully(results: Results) -> Tests:
    """It sends fewer messages than Bully: at first; after a leader crash that all notice;
    that one initiator."""
    return _test_less(results, "messages", "ring", "bully")


@claim("ring", "slow where latency is high", DELAY_RUN)
def _slow_links(results: Results) -> Tests:
    """Each ms of delay on every link costs at least n ms; at least twice the median of the
    others."""
    slopes = delay_slopes(results.delayed)
    classics = {name: slopes[name] for name in CLASSICS if name in slopes}
    mine = classics.pop("ring", None)
    if mine is None or not classics:
        return
    rest = median(classics.values())
    n = results.delayed.trials["n"].iloc[0]
    yield f"each ms of delay on a link costs {mine:.1f} ms at n = {n}", mine >= n
    yield f"twice the others' {rest:.1f} ms or more", mine >= 2 * rest


@claim("ring", "slow where the ring is long")
def _long_ring(results: Results) -> Tests:
    """Its latency grows at least like n^0.9; it takes longer than the median of the others."""
    growth = _fit_growth(results, "ring", "latency")
    if growth is not None:
        yield growth.text, growth.power >= 0.9
        yield from islice(_test_slower(results, "ring"), 1)


@claim("ring", "must be reconfigured when a node fails")
def _reconfigured(results: Results) -> Tests:
    """After a leader crash the messages are exactly those of a ring of the n − 1 survivors; none
    goes to the dead."""
    for fault in _list_faults(results)[:2]:
        if results.election(fault).fault != "leader-crash":
            continue
        rows = _finished_trials(results, "ring", fault)
        sizes = sorted(set(rows["n"]))
        theory = predict_messages(results.headline, "ring", fault, sizes)
        expected = theory["mean"]
        is_known = rows["n"].isin(expected.index)
        rows = rows[is_known]
        if rows.empty:
            continue
        is_exact = rows["messages"] == rows["n"].map(expected)
        exact = is_exact.sum()
        count = f"{exact:,} of {len(rows):,} trials"
        text = f"{count} sent exactly what a ring of the n − 1 survivors sends"
        yield text, exact == len(rows)
        lost = rows["lost"].max()
        yield f"{format_count(lost)} messages to the dead at most", lost == 0


# -- Lamport -------------------------------------------------------------------------------------


@claim("lamport", "fair")
def _fair(results: Results) -> Tests:
    """In a first election the highest id wins at most twice its even share; no node sends more than
    twice the mean."""
    faults = _list_faults(results)
    if not faults or results.election(faults[0]).fault != "none":
        return
    rows = _finished_trials(results, "lamport", faults[0])
    rows = pick(rows, dead="", verdict=TrialVerdict.ELECTED)
    if rows.empty:
        return
    highest = rows["ids"].map(_highest_id)
    has_won = rows["leader"] == highest
    won = has_won.mean()
    shares = 1 / rows["n"]
    even = shares.mean()
    text = f"the highest id won {won:.0%} of {len(rows):,} elections"
    yield f"{text}; its even share is {even:.0%}", won <= 2 * even

    n = rows["n"].max()
    largest = rows[rows["n"] == n]
    mean = largest["messages"] / n
    loads = largest["max_sent_by_node"] / mean
    load = loads.median()
    yield f"the busiest node sends {load:.1f} times the mean (n = {n})", load <= 2


def _highest_id(ids: str) -> int:
    """Return the highest id in a row's `ids` cell."""
    return max(int(identity) for identity in ids.split(","))


@claim("lamport", "robust", FAULT_RUN)
def _robust(results: Results) -> Tests:
    """With faults it elects in no smaller share of the trials than the median of the others; it is
    safe under all."""
    rows = results.disturbed
    if "lamport" not in rows.algorithms:
        return
    cells = outcomes_by_fault(rows).reset_index()
    is_classic = cells["algorithm"].isin(CLASSICS)
    classics = cells[is_classic].groupby("algorithm")
    sums = classics[["elected", "valid"]].sum()
    shares = sums["elected"] / sums["valid"]
    shares = shares.dropna()
    if "lamport" not in shares or len(shares) < 2:
        return
    mine = shares["lamport"]
    rest = shares.drop("lamport").median()
    elected, valid = sums.loc["lamport"]
    text = f"{elected:,} of {valid:,} trials with faults ended with one leader, {mine:.0%}"
    yield f"{text} against the others' {rest:.0%}", mine >= rest

    cells = cells[cells["algorithm"] == "lamport"]
    unsafe = cells.loc[~cells["safe"], "fault"]
    text = "safe under every fault of the run"
    if len(unsafe):
        labels = [rows.election(fault).label for fault in unsafe]
        text += f" (not under {', '.join(labels)})"
    yield text, unsafe.empty


# -- Chang and Roberts ---------------------------------------------------------------------------


@claim("chang_roberts", "more efficient than the simple ring")
def _more_efficient(results: Results) -> Tests:
    """It sends fewer messages than Ring, and is faster: at first; after a leader crash."""
    for column in ("messages", "latency"):
        yield from islice(_test_less(results, column, "chang_roberts", "ring"), 2)


# -- the randomized algorithm --------------------------------------------------------------------


@claim("randomized", "simple")
def _simple(results: Results) -> Tests:
    """It has no more kinds of message than any other."""
    trials = results.trials
    plain = trials[trials["fault"].isin(_list_faults(results))]
    kinds = results.kinds
    is_ours = kinds["class"] != "detector"
    was_sent = kinds["count"] > 0
    kinds = kinds[is_ours & was_sent]
    kinds = kinds.merge(plain[["trial", "algorithm"]], on="trial")
    kinds = kinds[kinds["algorithm"].isin(CLASSICS)]
    counts = kinds.groupby("algorithm")["kind"].nunique()
    if "randomized" not in counts or len(counts) < 2:
        return
    mine = counts["randomized"]
    fewest = counts.drop("randomized").min()
    text = f"{pluralize(mine, 'kind')} of message"
    yield f"{text}; the fewest of the others have {fewest}", mine <= fewest


@claim("randomized", "good at large scale")
def _large_scale(results: Results) -> Tests:
    """Its messages grow slower than n^1.5; it takes at most twice as long as the fastest."""
    growth = _fit_growth(results, "randomized", "messages")
    if growth is None:
        return
    first = _list_faults(results)[:1]
    for mine, others, where in _compare(results, first, "randomized", "latency"):
        yield growth.text, growth.power < STEEP
        best = min(mine, others.min())
        theirs = f"the fastest's {format_ms(best)} ms"
        text = f"{format_ms(mine)} ms against {theirs} ({where})"
        yield text, mine <= 2 * best


@claim("randomized", "uncertain in time")
def _uncertain(results: Results) -> Tests:
    """At one size, a trial sends at least twice what another does; p95 is further from the median
    than the others' is."""
    first = _list_faults(results)[:1]
    for mine, others, where in _compare(results, first, "randomized", "tail"):
        sizes = results.headline.cells.over_n("randomized", first[0])
        if sizes["finished"].max() < 3:
            continue
        spread = sizes["messages_max"] / sizes["messages_min"]
        spread = spread.replace(np.inf, np.nan)
        widest = spread.max()
        text = f"up to {widest:.1f} times as many messages in one trial as in another"
        yield f"{text} of n = {spread.idxmax()}", widest >= 2
        rest = others.median()
        text = f"p95 is {mine:.1f} times the median against the others' {rest:.1f} ({where})"
        yield text, mine > rest
