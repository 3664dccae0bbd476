"""Lines: reads the lines of printed tables again, each cell by the head of its column."""

import re
from collections.abc import Callable, Iterable
from math import comb
from statistics import fmean, median
from typing import NamedTuple

from bench.report.data.grouping import needs_quorum
from bench.trial.faults.spec import read_fault
from tests.tools.fuzz_claims.places import (
    FAILS,
    LATENCY,
    Doubts,
    Trials,
    awaits_fault_end,
    doubt_places,
    elects_by_heartbeats,
    find_places,
    keep_elected,
    measure,
    name_algorithm,
    split_label,
    stands_for,
)
from tests.tools.fuzz_claims.rows import Row, counts, had_effect, is_real, list_values


class Line(NamedTuple):
    """A line of a table about one algorithm or system."""

    name: str
    label: str  # of the election
    n: int
    cells: dict[str, str]  # by the head of the column


Check = Callable[[str, list[Row]], bool]  # whether a cell is right


def doubt_line(line: Line, rows: list[Row]) -> Doubts:
    """Doubts about each cell that somebody can read."""
    places = find_places(rows, line.label, line.n) + find_void(rows, line.label)
    yield from doubt_places(places, lambda it: doubt_one(line, it))


def doubt_one(line: Line, trials: Trials) -> Doubts:
    """Doubts about what is said of one algorithm or system."""
    mine = trials.get(name_algorithm(line.name), [])
    mine = [row if had_effect(row) else row | {"failover_time_s": ""} for row in mine]
    for head, text in line.cells.items():
        # Rows do not say for how long a fault of the backend has to last
        if re.search("service-(crash|pause|cut)", line.label) and re.search(
            "(?i)failover|split brain|two leaders|wrong", head
        ):
            continue
        if head == "Messages" and is_idle(line.label):
            if text != "—":
                yield "the messages of the first election are not the cost of an idle cluster"
            continue
        if (head, text) == ("Messages", "—") and elects_by_heartbeats(mine):
            continue
        if head in ("Latency, ms", "Latency, interval") and any(map(awaits_fault_end, mine)):
            if text not in ("—", FAILS):
                yield "the latency is the length of the fault"
            continue
        if (head, text) == ("Latency, interval", "—") and hides_interval(line.cells.get("Latency, ms", "—"), mine):
            continue
        if text == "not tested" and head != "Outcome":
            if any(map(had_effect, keep_elected(mine))):
                yield "it was tested"
        elif head in CHECKS and not CHECKS[head](text, mine):
            yield f"{head.lower()} is wrong"


def is_idle(label: str) -> bool:
    """Whether no fault is injected while a cluster is watched, so that its cost is a rate."""
    fault, _ = split_label(label)
    return read_fault(fault).only_watches


def find_void(rows: list[Row], label: str) -> list[Trials]:
    """No trials, if there are some that do not count: they have a line, too, which says so."""
    fault, _ = split_label(label)
    return [{}] if any(row["fault"] == fault and not counts(row) for row in rows) else []


# -- cells ---------------------------------------------------------------------------------------


def is_share(text: str, rows: Iterable[Row]) -> bool:
    """Whether so many trials of so many elected a leader."""
    ends = [row["verdict"] == "elected" for row in rows]
    return text.replace(",", "") == f"{sum(ends)}/{len(ends)}"


def is_median(*columns: str, scale: float = 1e3) -> Check:
    def check(text: str, rows: list[Row]) -> bool:
        if text == FAILS:
            elected = sum(row["verdict"] == "elected" for row in rows)
            return 2 * elected < len(rows)
        value = scale * measure(rows, *columns)
        if text in ("", "—") and not value > 0:
            return True
        return stands_for(text, value)

    return check


def is_mean_count(text: str, rows: list[Row]) -> bool:
    """Whether this is the mean of the messages, over the trials that elected a leader."""
    sent = list_values(keep_elected(rows), "messages")
    if not any(sent) or text == FAILS:
        return is_median("messages", scale=1)(text, rows)
    return stands_for(text, fmean(sent))


def list_overlaps(rows: list[Row]) -> list[float]:
    """For how many seconds two led in the trials that had the cell's outcome."""
    failed = [row for row in rows if row["verdict"] != "elected"]
    # To end without one leader is worse than to have a stale one
    if failed and needs_quorum(failed[0]["algorithm"].split()[0]):
        return list_values(failed, "two_s")
    had_two = [row for row in rows if float(row["two_s"] or 0) or row["verdict"] == "split"]
    return list_values(had_two, "two_s")


def is_overlap(text: str, rows: list[Row]) -> bool:
    time = median(list_overlaps(rows) or [0])
    return stands_for(text, 1e3 * time) if time else text == "—"


def is_split_brain(text: str, rows: list[Row]) -> bool:
    """Whether two led for so many seconds, in so many trials."""
    overlaps = list_overlaps(rows)
    time = median(overlaps or [0])
    said, _, share = text.removesuffix(" (stale leader)").partition(" in ")
    if not time:
        return said in ("0.00", "not tested")
    is_counted = share == ("" if len(overlaps) == len(rows) else f"{len(overlaps)} of {len(rows)}")
    return is_counted and (time < 0.01 if said == "<0.01" else stands_for(said, time))


def is_interval(text: str, rows: list[Row]) -> bool:
    """Whether these values have the median between them in 95 of 100 samples, or all of a few."""
    values = sorted(1e3 * time for time in list_values(keep_elected(rows), *LATENCY))
    if len(values) < 5:
        return text in ("", "—")
    samples = list_round_medians(keep_elected(rows)) or values
    rank = find_rank(len(samples))
    lowest, highest = min(samples[rank - 1], median(values)), max(samples[-rank], median(values))
    if text in ("", "—"):
        return lowest == highest
    low, _, high = text.partition("–")
    return stands_for(low, lowest) and stands_for(high, highest)


def hides_interval(latency: str, rows: list[Row]) -> bool:
    """Return whether both ends of the interval round to the printed median, so that it is left out."""
    return latency != FAILS and is_interval(f"{latency}–{latency}", rows)


def list_round_medians(rows: list[Row]) -> list[float]:
    """Return the median latency (ms) of each round, ascending; none without enough rounds."""
    rounds = {row.get("round") for row in rows} - {"", None}
    medians = [1e3 * measure([row for row in rows if row["round"] == number], *LATENCY) for number in rounds]
    return sorted(medians) if len(medians) >= 5 else []


def find_rank(size: int) -> int:
    """The highest rank whose value is above the true median in fewer than 2.5 of 100 samples; at least 1.

    The third-lowest value, for example, is above the median if at most two values are below it. Each value is below it
    with a probability of one half.
    """
    rank = 1
    while sum(comb(size, below) for below in range(rank + 1)) < 0.025 * 2**size:
        rank += 1
    return rank


def is_spread(*columns: str, scale: float = 1e3) -> Check:
    """Whether these are the lowest and the highest value."""

    def check(text: str, rows: list[Row]) -> bool:
        values = [scale * value for value in list_values(keep_elected(rows), *columns)]
        if text in ("", "—"):
            return len(set(values)) < 2
        low, _, high = text.partition("–")
        return bool(values) and stands_for(low, min(values)) and stands_for(high, max(values))

    return check


TRUE = ("1", "True")


def is_served(row: Row) -> bool:
    """Whether a quorum followed a leader at the end; older rows say only whether all nodes did, or some."""
    stored = row.get("serves_at_end")
    return stored in TRUE if stored else row["verdict"] in ("elected", "split")


def is_reason(text: str, rows: list[Row]) -> bool:
    """Whether the numbers of trials are right that ended in an error, without a leader or with several."""

    def count(words: str) -> int:
        return sum(int(number.replace(",", "")) for number in re.findall(words, text))

    leaderless, early, disagreeing = (
        count(rf"{word} in ([\d,]+) of") for word in ("no leader", "failed first election", "disagreement")
    )
    if rows and is_real(rows[0]):
        # Split brain stands for a trial that ended with several leaders
        lacking = sum(row["verdict"] != "elected" for row in rows)
        is_explained = leaderless + early <= lacking <= leaderless + early + count(r"split brain in ([\d,]+) of")
        return is_explained and count(r"([\d,]+) not tested") == sum(not had_effect(row) for row in rows)
    unserved = [row for row in rows if not is_served(row)]
    unsettled = [
        row
        for row in rows
        if is_served(row) and row["verdict"] != "elected" and row["stop"] != "error" and not row.get("guard")
        if row.get("livelock") not in TRUE and row.get("agreed_at_stop") not in TRUE
    ]
    before_fault = [
        row for row in (*unserved, *unsettled) if int(row["faults_planned"]) > int(row["faults_fired"]) == 0
    ]
    return (count(r"([\d,]+) ended in an error"), leaderless, disagreeing, early) == (
        sum(row["stop"] == "error" for row in rows),
        sum(row not in before_fault for row in unserved),
        sum(row not in before_fault for row in unsettled),
        len(before_fault),
    )


def is_with_range(text: str, rows: list[Row]) -> bool:
    """Whether these are the median without a leader, and the shortest and the longest time, in seconds."""
    if text in ("", FAILS):
        return is_median("leaderless_s")(text, rows)
    found = re.fullmatch(r"([\d.]+) \(([\d.]+)–([\d.]+)\)", text)
    values = list_values(keep_elected(rows), "leaderless_s")
    if not found or not values:
        return text == "—" and not values
    ends = (measure(rows, "leaderless_s"), min(values), max(values))
    return all(map(stands_for, found.groups(), ends))


CHECKS: dict[str, Check] = {
    "Elected": is_share,
    "Messages": is_mean_count,
    "Idle messages/s": lambda text, rows: text == "—" or is_median("idle_messages_s", scale=1)(text, rows),
    "Latency, ms": is_median(*LATENCY),
    "Latency, interval": lambda text, rows: any(map(is_real, rows)) or is_interval(text, rows),
    "Failover, ms": lambda text, rows: text == "—" or is_median("failover_time_s")(text, rows),
    "Leaderless, ms": is_median("leaderless_s"),
    "Two leaders, ms": lambda text, rows: not any(map(is_real, rows)) or is_overlap(text, rows),
    "Leaderless range": lambda text, rows: text == "—" or is_spread("leaderless_s")(text, rows),  # only of real systems
    "What went wrong": is_reason,
    "elected": is_share,
    "failover, s": is_median("failover_time_s", scale=1),
    "leaderless, s": is_with_range,
    "split brain, s": is_split_brain,
}
