"""Doubts: for each kind of claim, how the rows of a run show that it is wrong. A doubt is a reason in fixed words."""

import math
from collections import Counter, defaultdict
from collections.abc import Callable, Iterable, Iterator
from typing import Any, NamedTuple

from bench.report.compare.comparison import Comparison
from bench.report.systems import claims
from tests.tools.fuzz_claims.lines import Line, doubt_line, find_void
from tests.tools.fuzz_claims.places import (
    LATENCY,
    Trials,
    awaits_fault_end,
    doubt_places,
    elects_by_heartbeats,
    find_places,
    measure,
    starts_alone,
)
from tests.tools.fuzz_claims.rows import (
    Row,
    counts,
    elected_well,
    find,
    find_length,
    find_median,
    is_real,
    is_unseated,
    list_values,
    name_one,
)

Doubts = Iterator[str]


def doubt(claim: object, rows: list[Row]) -> list[str]:
    """What is wrong with a claim, by the rows of its run; nothing if it is true."""
    return list(dict.fromkeys(DOUBTS[type(claim)](claim, rows)))


def is_near(one: float, other: float) -> bool:
    return math.isclose(one, other, rel_tol=1e-6, abs_tol=1e-9)


def name_bare(row: Row) -> tuple[str, str]:
    """The algorithm of a trial and its settings, whatever else ran."""
    name, _, _ = row["algorithm"].partition(" [")
    return name, row["parameters"]


# -- real systems --------------------------------------------------------------------------------


def name_again(name: str) -> str:
    """The name in the rows of a lock or lease that a sentence names with its settings, such as `etcd-lease (ttl=2)`."""
    return name.replace(" (", " [").replace(")", "]")


def doubt_advice(claim: claims.Advice, rows: list[Row]) -> Doubts:
    if claim.source:  # it speaks of other rows
        return
    mine = list(find(rows, algorithm=name_again(claim.name)))
    crash = list(find(mine, fault="leader-crash", n=claim.n))
    if not is_near(claim.crash, find_median(crash, "leaderless_s")):
        yield "the median is another one"
    hangs = find_longest(find(mine, n=claim.n))
    if not is_near(claim.hang, find_median(hangs, "leaderless_s")):
        yield "the median is another one"
    if 2 * sum(map(is_unseated, hangs)) < len(hangs):
        yield "the leader woke before another one led"
    if claim.late is not None and not all(row["stale_acts"] for row in mine):
        yield "nobody counted late acts"
    if claim.late not in (None, sum(list_values(mine, "stale_acts"))):
        yield "there were other late acts"


def doubt_not_faster(claim: claims.NotFaster, rows: list[Row]) -> Doubts:
    if not set(map(name_again, claim.names)) <= {row["algorithm"] for row in rows}:
        yield "it did not run"


def doubt_refused(claim: claims.NotRecommended, rows: list[Row]) -> Doubts:
    for name in claim.names:
        match claim.reason:
            case "its paused leader was not replaced":
                hangs = find_longest(find(rows, algorithm=name_again(name)))
                if all(map(is_unseated, hangs)):
                    yield f"another one led while the leader of {name} hung"
            case "fewer than three pauses of the leader were measured":
                mine = [row for row in rows if row["algorithm"] == name_again(name)]
                if hung_often(mine):
                    yield f"the leader of {name} hung often enough"


def hung_often(rows: list[Row]) -> bool:
    """Whether the leader of a system hung three times at each size at which it crashed."""
    # Trials on another host than most have no times
    measured = [row for row in rows if row["stop"] == "settled" and row["leaderless_s"]]
    sizes = {row["n"] for row in measured if row["fault"] == "leader-crash"}
    hangs = Counter(row["n"] for row in find_longest(measured))
    return bool(sizes) and all(hangs[n] >= 3 for n in sizes)


def find_hangs(rows: Iterable[Row]) -> list[Row]:
    """The trials in which the leader hung."""
    return [row for row in rows if row["fault"].startswith("pause:leader")]


def find_longest(rows: Iterable[Row]) -> list[Row]:
    """The trials in which the leader hung for longest."""
    hangs = find_hangs(rows)
    longest = max((find_length(row["fault"]) for row in hangs), default=0.0)
    return [row for row in hangs if find_length(row["fault"]) == longest]


def doubt_soonest(claim: claims.FastestFailover, rows: list[Row]) -> Doubts:
    table = list(find(rows, engine="systems", n=claim.n, parameters=claim.settings))
    if claim.of:  # locks and leases: only they ask a service
        table = [row for row in table if row["idle_requests_s"]]
    times = find_worst_times(table, with_hangs="pause" in claim.what)

    winners = [times.get(name_one(name, claim.settings), math.inf) for name in claim.names]
    if not is_near(max(winners), claim.time):
        yield "the time is another one"

    # These may be sooner, because the sentence says why they are not recommended
    refused = {name_one(name, claim.settings) for other in claim.others for name in other.names}
    rivals = [time for name, time in times.items() if name not in refused]
    if min(rivals, default=math.inf) < min(winners):
        yield "another system of the table is sooner"


def find_worst_times(table: list[Row], with_hangs: bool) -> dict[str, float]:
    """For how long nobody led after a crash, or after a hang if that is longer, by system.

    Those that did not always elect one leader again are left out.
    """
    times = dict[str, float]()
    for name in {row["algorithm"] for row in table}:
        mine = [row for row in table if row["algorithm"] == name]
        crashes = [row for row in mine if row["fault"] == "leader-crash"]
        if not crashes or not all(map(elected_well, [*crashes, *find_hangs(mine)])):
            continue
        medians = [find_median(crashes, "leaderless_s")]
        if with_hangs:
            medians.append(find_median(find_longest(mine), "leaderless_s"))
        # One that never hung, or only on another host, cannot be compared by that
        if not any(map(math.isnan, medians)):
            times[name] = max(medians)
    return times


# -- the page ------------------------------------------------------------------------------------


class Bar(NamedTuple):
    """A value that the page draws: the median of some columns; NaN if most trials failed."""

    algorithm: str
    fault: str
    heartbeats: bool
    n: int
    columns: tuple[str, ...]
    value: float
    trials: int | None = None  # that count, if the page says how many


def doubt_bar(claim: Bar, rows: list[Row]) -> Doubts:
    alike = find(rows, algorithm=claim.algorithm, fault=claim.fault, n=claim.n)
    book = [row for row in alike if not is_real(row)]
    cell = [row for row in book if (row["detector"] != "perfect") == claim.heartbeats]
    # The page has a bar for each of these kinds, and this does not say which one it is
    kinds = {(row["engine"], starts_alone(row)) for row in cell}
    if len(kinds) > 1:
        return
    if claim.trials not in (None, len(cell)):
        yield "there were other trials"
    value = measure(cell, *claim.columns)
    if claim.columns == LATENCY and any(map(awaits_fault_end, cell)):
        value = math.nan
    says_nothing = value == 0 or claim.columns == ("messages",)
    if math.isnan(claim.value) and says_nothing and elects_by_heartbeats(cell):
        return
    if not is_same_bar(claim.value, value):
        yield "the median is another one"


def is_same_bar(one: float, other: float) -> bool:
    """Whether the values are the same, as far as a bar can show it. There is none for NaN."""
    if math.isnan(one):
        return math.isnan(other)
    return math.isclose(one, other, rel_tol=1e-4, abs_tol=1e-9)


class Scored(NamedTuple):
    """What the table says of the trials of one algorithm, besides its values."""

    algorithm: str
    election: str  # the label
    n: int
    outcome: str
    is_best: bool  # by any measure


def doubt_scored(claim: Scored, rows: list[Row]) -> Doubts:
    def check(trials: Trials) -> Doubts:
        mine = trials.get(claim.algorithm, [])
        has_rivals = any(row["violations"] != "0" for row in mine)
        has_two = any(float(row["two_s"] or 0) > 0 for row in mine)
        has_failed = any(row["verdict"] != "elected" for row in mine)
        if claim.outcome == "one leader" and (has_rivals or has_two or has_failed or not mine):
            yield "not every trial had one leader"
        if claim.outcome == "not tested" and (has_rivals or has_two or has_failed):
            yield "it was tested"
        if claim.outcome == "split brain" and not (has_rivals or has_two):
            yield "no two led"
        if claim.outcome == "stale leader" and (has_rivals or has_failed or not has_two):
            yield "it was no stale leader"
        if claim.outcome == "no leader" and not has_failed and all(row["livelock"] != "True" for row in mine):
            yield "every trial had a leader"
        if claim.is_best and (has_rivals or has_failed or len(mine) < 5):
            yield "the best one failed, or has too few trials"

    book = [row for row in rows if not is_real(row)]
    yield from doubt_places([*find_places(book, claim.election, claim.n), *find_void(book, claim.election)], check)


# -- a run as a whole ----------------------------------------------------------------------------


class Ended(NamedTuple):
    """How a run ended: what was said if nothing in it counts, and then the exit code is not 0."""

    nothing: str


def doubt_ended(claim: Ended, rows: list[Row]) -> Doubts:
    if bool(claim.nothing) == any(map(counts, rows)):
        yield "it seems to have succeeded, though no trial counts, or the other way round"


class Unfinished(NamedTuple):
    """What is said of an interrupted run; an empty string of one that finished."""

    text: str


def doubt_unfinished(claim: Unfinished, rows: list[Row]) -> Doubts:
    planned = int(rows[0]["planned"]) if rows else 0
    if len(rows) < planned and f"{len(rows):,} of {planned:,}" not in claim.text:
        yield "trials are missing"


# -- two runs ------------------------------------------------------------------------------------


class Laid(NamedTuple):
    """A time of an older run that lies under one of a newer run, to be compared with it."""

    algorithm: str
    fault: str
    n: int


def doubt_change(claim: Comparison | Laid, before: list[Row], rows: list[Row]) -> Doubts:
    """What is wrong with a claim about two runs, by the rows of both."""
    if isinstance(claim, Comparison):
        yield from doubt_comparison(claim, before, rows)
        return
    new = list(find(rows, algorithm=claim.algorithm, fault=claim.fault, n=claim.n))
    # The other run may have had more settings, and then names them
    names = set(map(name_bare, new))
    old = [row for row in find(before, fault=claim.fault, n=claim.n) if name_bare(row) in names]
    for tell in (starts_alone, tell_order, lambda row: row["engine"]):
        if {tell(row) for row in old}.isdisjoint(map(tell, new)):
            yield "these were other elections"


def doubt_comparison(claim: Comparison, before: list[Row], rows: list[Row]) -> Doubts:
    if claim.fails:
        return
    now = group_alike(rows)
    for kind, old in group_alike(before).items():
        new = now.get(kind, [])
        has_failed = bool(new) and not any(row["verdict"] == "elected" for row in new)
        if has_failed and all(map(elected_well, old)):
            yield "nothing is worse, though every trial fails now"


def group_alike(rows: list[Row]) -> dict[tuple[object, ...], list[Row]]:
    """The trials that count, by what two runs must have in common to be compared."""
    groups = defaultdict[tuple[object, ...], list[Row]](list)
    for row in find(rows):
        groups[row["algorithm"], row["fault"], row["n"], starts_alone(row)].append(row)
    return groups


def tell_order(row: Row) -> bool:
    """Whether the ids are in order."""
    ids = [int(text) for text in row["ids"].split(",")]
    return ids == sorted(ids)


DOUBTS: dict[type[Any], Callable[[Any, list[Row]], Doubts]] = {
    claims.Advice: doubt_advice,
    claims.NotFaster: doubt_not_faster,
    claims.NotRecommended: doubt_refused,
    Scored: doubt_scored,
    Unfinished: doubt_unfinished,
    Line: doubt_line,
    Bar: doubt_bar,
    Ended: doubt_ended,
    claims.FastestFailover: doubt_soonest,
}
