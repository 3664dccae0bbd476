"""Test twelve informal statements about the five classic algorithms against the rows of a run.

They have no citable source, so the report does not show them. Earlier releases did, and programs
may still import this module.

A claim is confirmed if all of its tests hold, refuted if none does, and else partly true. The tests
ask the report's table, at the largest common n. What the table does not rank decides nothing.
"""

from collections.abc import Callable, Iterator, Sequence
from typing import NamedTuple

import pandas as pd

from bench._compat.retired.report_summary import estimate, list_sizes
from bench._compat.retired.todays_table import largest_sections, rank
from bench._support.formula_finder import CLASSES, MIN_SIZES, find_class
from bench._support.plural import pluralize
from bench._support.shell_commands import format_invocation
from bench.report.data.classification import Outcome
from bench.report.data.figure_subsets import (
    count_messages_by_kind,
    select_by_size,
    select_delayed,
    select_failure_patterns,
)
from bench.report.data.grouping import pick
from bench.report.data.measures import BUSIEST, HOPS, LATENCY, MESSAGES, Measure
from bench.report.data.results import Results
from bench.report.data.theory_bounds import predict_messages
from bench.report.plots.by_size import delay_slopes
from bench.report.table.growth import describe_growth
from bench.report.table.outcomes import list_endings
from bench.report.table.sections import Section
from bench.trial.format_names_and_units import (
    BASELINE_FAULTS,
    algorithm_label,
    format_count,
)

CLASSICS = ("bully", "ring", "lamport", "chang_roberts", "randomized")
UP_TO_N_LOG_N = ("constant", "log n", "√n", "n", "n log n")
ABOVE_N_LOG_N = [order for order in CLASSES if order not in UP_TO_N_LOG_N]
START_CLASSICS = f"{format_invocation()} run -a {','.join(CLASSICS)}"
PLAIN_RUN = f"{START_CLASSICS} -e simulate -n 4,8,16,32,64 -f none,leader-crash"
DELAY_RUN = f"{START_CLASSICS} -n 8 -f none,delay:5ms,delay:10ms,delay:20ms"
FAULT_RUN = f"{START_CLASSICS} -n 5,9 --detector heartbeat -f leader-crash,pause:leader,for=600ms"

SIGNS = {True: "✓", False: "✗", None: "–"}

# What was measured, and whether the claim's rule holds; None if the run cannot tell
Tests = Iterator[tuple[str, bool | None]]
TestMaker = Callable[[Results], Tests]


class TextbookClaim(NamedTuple):
    """An informal statement about an algorithm."""

    algorithm: str
    says: str
    rule: str  # what must hold for it, test by test
    command: str  # a run that has what the tests need
    measure: TestMaker  # the tests made on a run; none if it lacks the rows


CLAIMS: list[TextbookClaim] = []
# All claims share the table of a run. `Results` has no hash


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
        held = [holds for _, holds in tests if holds is not None]
        texts = [f"{SIGNS[holds]} {text}" for text, holds in tests]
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


def _list_sections(results: Results, *faults: str) -> list[Section]:
    """List the sections of some faults in the headline, one for each setup."""
    return [
        section
        for section in largest_sections(select_by_size(results)).values()
        if section.conditions.fault in faults
    ]


def _test_less(results: Results, measure: Measure, ones: Sequence[str], other: str) -> Tests:
    """Test whether any of `ones` beats `other`, in each first election and leader crash."""
    for section in _list_sections(results, *BASELINE_FAULTS):
        cells = section.columns[measure].items()
        column = {name: cell for name, cell in cells if name in (*ones, other) and cell.has_value}
        if other not in column or len(column) < 2:
            continue
        rivals, best, _ = rank(column)
        values = [f"{algorithm_label(name)} {cell.quantity}" for name, cell in column.items()]
        text = f"{', '.join(values)} (n = {section.n}, {section.conditions.heading})"
        if best and other in rivals:
            yield text, other not in best
        else:
            yield f"{text}: not ranked", None


def _test_growth(results: Results, name: str, measure: Measure, classes: Sequence[str]) -> Tests:
    """Test whether a measure of each first election grows like one of `classes`."""
    for section in _list_sections(results, "none"):
        trials = pick(results.finished, algorithm=name, fault=section.conditions.name)
        medians = estimate(trials, ["n"], measure.column)["value"]
        if len(medians) < MIN_SIZES:
            continue
        variant = results.variant(name)
        proven = (
            describe_growth(variant, section.conditions, trials) if measure is MESSAGES else None
        )
        order = (
            proven
            if proven in CLASSES
            else find_class(dict(zip(medians.index, medians, strict=True)))
        )
        text = (
            f"{measure.name}, growth: {order or 'sizes cannot tell'} ({section.conditions.heading})"
        )
        yield text, order in classes if order else None


# -- the claims ----------------------------------------------------------------------------------


@claim("bully", "exchanges many messages")
def _many_messages(results: Results) -> Tests:
    """Its messages grow faster than n log n; another classic sends fewer."""
    if len(list_sizes(select_by_size(results))) < MIN_SIZES:
        return
    yield from _test_growth(results, "bully", MESSAGES, ABOVE_N_LOG_N)
    yield from _test_less(results, MESSAGES, CLASSICS, "bully")


@claim("bully", "slow in large systems")
def _slow_when_large(results: Results) -> Tests:
    """Another classic is faster."""
    return _test_less(results, LATENCY, CLASSICS, "bully")


@claim("ring", "less traffic than Bully")
def _fewer_than_bully(results: Results) -> Tests:
    """It sends fewer messages than Bully."""
    return _test_less(results, MESSAGES, ["ring"], "bully")


@claim("ring", "slow where latency is high", DELAY_RUN)
def _slow_links(results: Results) -> Tests:
    """Each ms of delay on every link costs at least n ms."""
    slope = delay_slopes(select_delayed(results)).get("ring")
    if slope is not None:
        n = select_delayed(results).trials["n"].iloc[0]
        yield f"each ms of delay on a link costs {slope:.1f} ms at n = {n}", slope >= n


@claim("ring", "slow where the ring is long")
def _long_ring(results: Results) -> Tests:
    """Its hops and its latency grow at least like n; another classic is faster."""
    if len(list_sizes(select_by_size(results))) < MIN_SIZES:
        return
    for measure in (HOPS, LATENCY):
        yield from _test_growth(results, "ring", measure, ["n", "n log n", *ABOVE_N_LOG_N])
    yield from _test_less(results, LATENCY, CLASSICS, "ring")


@claim("ring", "must be reconfigured when a node fails")
def _reconfigured(results: Results) -> Tests:
    """After a leader crash the messages are exactly those of a ring of the n − 1 survivors; none
    goes to the dead."""
    for section in _list_sections(results, "leader-crash"):
        expected = predict_messages(results, "ring", section.conditions.name, list_sizes(results))[
            "mean"
        ]
        rows = pick(results.finished, algorithm="ring", fault=section.conditions.name)
        rows = rows[rows["n"].isin(expected.index)]
        if not rows.empty:
            exact = int((rows["messages"] == rows["n"].map(expected)).sum())
            yield f"{exact:,} of {len(rows):,} trials match the theorem", exact == len(rows)
            lost = rows["lost"].max()
            yield f"{format_count(lost)} messages to the dead at most", lost == 0


@claim("lamport", "fair")
def _fair(results: Results) -> Tests:
    """In a first election the highest id wins at most twice its even share; no node sends more than
    twice the mean."""
    for section in _list_sections(results, "none"):
        rows = pick(results.finished, algorithm="lamport", fault=section.conditions.name, dead="")
        if section.n not in set(rows["n"]):
            continue
        highest = rows["ids"].map(lambda ids: max(map(int, ids.split(","))))
        won = (rows["leader"] == highest).mean()
        even = (1 / rows["n"]).mean()
        text = f"the highest id won {won:.0%} of {len(rows):,} elections"
        yield f"{text}; its even share is {even:.0%}", won <= 2 * even
        busiest = estimate(rows, ["n"], BUSIEST.column)["value"][section.n]
        mean = section.columns[MESSAGES]["lamport"].value / section.n
        text = f"the busiest node sends {busiest:g} messages, the mean is {mean:.3g}"
        yield f"{text} (n = {section.n}, {section.conditions.heading})", busiest <= 2 * mean


@claim("lamport", "robust", FAULT_RUN)
def _robust(results: Results) -> Tests:
    """Under each fault, no trial has split brain or ends without a leader."""
    faulty = select_failure_patterns(results)
    own = faulty.select(faulty.trials["algorithm"] == "lamport")
    for fault, ending in list_endings(own, ["fault"]).items():
        holds = None if ending.outcome is Outcome.NOT_TESTED else not ending.outcome.is_failure
        yield f"{ending.text} ({results.conditions(str(fault)).title})", holds


@claim("chang_roberts", "more efficient than the simple ring")
def _more_efficient(results: Results) -> Tests:
    """It sends fewer messages than Ring, and is faster."""
    for measure in (MESSAGES, LATENCY):
        yield from _test_less(results, measure, ["chang_roberts"], "ring")


@claim("randomized", "simple")
def _simple(results: Results) -> Tests:
    """It sends no more kinds of message than any other."""
    for section in _list_sections(results, *BASELINE_FAULTS)[:1]:
        kinds = count_messages_by_kind(results, section.conditions.name)
        counts = kinds.loc[kinds["count"] > 0, "algorithm"].value_counts().filter(CLASSICS)
        if "randomized" in counts and len(counts) > 1:
            mine = counts.pop("randomized")
            text = f"{pluralize(mine, 'kind')} of message"
            yield f"{text}; the fewest of the others have {counts.min()}", mine <= counts.min()


@claim("randomized", "good at large scale")
def _large_scale(results: Results) -> Tests:
    """Its messages grow at most like n log n; no other classic is faster."""
    if len(list_sizes(select_by_size(results))) < MIN_SIZES:
        return
    yield from _test_growth(results, "randomized", MESSAGES, UP_TO_N_LOG_N)
    for text, is_beaten in _test_less(results, LATENCY, CLASSICS, "randomized"):
        yield text, None if is_beaten is None else not is_beaten


@claim("randomized", "uncertain in time")
def _uncertain(results: Results) -> Tests:
    """At some size, one election takes twice the messages of another; and twice the time."""
    for section in _list_sections(results, *BASELINE_FAULTS)[:1]:
        trials = pick(results.finished, algorithm="randomized", fault=section.conditions.name)
        for measure in (MESSAGES, LATENCY):
            cells = estimate(trials, ["n"], measure.column).dropna().query("least > 0")
            if not cells.empty:
                spread = cells["most"] / cells["least"]
                text = f"{measure.name}: trials differ by a factor of {spread.max():.1f}"
                yield (
                    f"{text} (n = {spread.idxmax()}, {section.conditions.heading})",
                    spread.max() >= 2,
                )
