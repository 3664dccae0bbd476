"""Sentences: reads the titles and notes of a report again, and says what the rows have against them.

A reader knows a sentence by its pattern, and nothing of the code that writes it. One that no reader knows is a finding,
so that a new sentence gets a reader.
"""

import math
import re
from collections import defaultdict
from collections.abc import Callable, Iterator
from itertools import chain, islice, product
from statistics import linear_regression, median_high, median_low
from typing import NamedTuple

from tests.tools.fuzz_claims.places import (
    LATENCY,
    Doubts,
    Trials,
    doubt_places,
    find_able,
    find_kind,
    find_places,
    has_heartbeats,
    is_span,
    keep_elected,
    measure,
    measure_all,
    name_algorithm,
    split_label,
    split_names,
    stands_for,
)
from tests.tools.fuzz_claims.rows import (
    Row,
    counts,
    elected_well,
    find,
    find_delay,
    find_median,
    is_broken,
    is_real,
    is_unseated,
    list_values,
)

Found = re.Match[str]
Reader = Callable[[Found, list[Row]], Doubts]
READERS: list[tuple[re.Pattern[str], Reader]] = []
MOST_CHOICES = 5000  # of sizes that are tried
NUMBER = r"-?[\d.,]*\d|∞|—"
AT = r"at n = (?P<n>[\d,]+) \((?P<label>.+)\)"


class Sentence(NamedTuple):
    """Something that is printed: the title of a figure, or a note."""

    text: str


def reads(*patterns: str) -> Callable[[Reader], Reader]:
    """Let a function read the sentences of these patterns; `#x` is a number with the name `x`."""

    def register(read: Reader) -> Reader:
        for pattern in patterns:
            full = re.sub(r"#(\w+)", lambda it: f"(?P<{it[1]}>{NUMBER})", pattern.replace("@", AT))
            READERS.append((re.compile(full), read))
        return read

    return register


def doubt_sentence(sentence: Sentence, rows: list[Row]) -> Doubts:
    for pattern, read in READERS:
        if found := pattern.fullmatch(sentence.text):
            yield from read(found, rows)
            return
    yield "nobody knows how to read it"


def doubt_here(found: Found, rows: list[Row], check: Callable[[Trials], Doubts]) -> Doubts:
    """Doubts about the election that a sentence names with its size."""
    label, _, _ = found["label"].partition(", ")  # then it says on which links
    yield from doubt_places(find_places(rows, label, int(found["n"].replace(",", ""))), check)


# -- who is the best -----------------------------------------------------------------------------


def name_others(names: list[str], values: dict[str, float]) -> list[str]:
    """Replace the end of `Bully and 7 others` by the algorithms with the lowest values."""
    first, last = names[0], names[-1]
    if others := re.fullmatch(r"(\d+) others", last):
        lowest = sorted(values.keys() - {first}, key=values.__getitem__)
        return [first, *lowest[: int(others[1])]]
    return names


def doubt_only(values: dict[str, float], label: str, said: str) -> Doubts:
    """Doubts about the only algorithm that can be compared, and the number that is said of it."""
    if [*values] != [name_algorithm(label)]:
        yield "others can be compared, too"
    if not stands_for(said, min(values.values(), default=math.nan)):
        yield "the median is another one"


def find_able_times(trials: Trials) -> dict[str, float]:
    """In how many ms those algorithms elect that may be the best."""
    return {name: 1e3 * time for name, time in find_able(trials, *LATENCY).items()}


def doubt_first_place(values: dict[str, float], found: Found) -> Doubts:
    """Doubts about those that share the first place, and the range of what they need."""
    first = name_others(split_names(found["names"]), values)
    if not {*first} <= values.keys():
        yield "one of them cannot be compared"
        return
    shared = [values[name] for name in first]
    if any(value < max(shared) for name, value in values.items() if name not in first):
        yield "another one needs less"
    if not is_span(found["low"], found["high"], shared):
        yield "the median is another one"


@reads("(?P<names>.+?) sends? the fewest messages @: #low(?: to #high)?")
def read_fewest(found: Found, rows: list[Row]) -> Doubts:
    yield from doubt_here(found, rows, lambda it: doubt_first_place(find_able(it, "messages"), found))


@reads("(?:Of those without a timeout, )?(?P<names>.+?) elects? fastest @: #low(?: to #high)? ms")
def read_fastest(found: Found, rows: list[Row]) -> Doubts:
    yield from doubt_here(found, rows, lambda it: doubt_first_place(find_able_times(it), found))


@reads("(?P<name>[^']+?) elects in #time ms @")
def read_only_time(found: Found, rows: list[Row]) -> Doubts:
    yield from doubt_here(found, rows, lambda it: doubt_only(find_able_times(it), found["name"], found["time"]))


@reads("(?!The busiest node)(?P<name>[^']+?) sends #count messages @")
def read_only_count(found: Found, rows: list[Row]) -> Doubts:
    yield from doubt_here(found, rows, lambda it: doubt_only(find_able(it, "messages"), found["name"], found["count"]))


@reads("No algorithm sends clearly fewer messages than the others @: #low(?: to #high)?")
def read_alike_counts(found: Found, rows: list[Row]) -> Doubts:
    def check(trials: Trials) -> Doubts:
        if not is_span(found["low"], found["high"], find_able(trials, "messages").values()):
            yield "they need more or less"

    yield from doubt_here(found, rows, check)


@reads("(?:No algorithm|Of those without a timeout, none) is clearly faster than the others @: #low(?: to #high)? ms")
def read_alike_times(found: Found, rows: list[Row]) -> Doubts:
    def check(trials: Trials) -> Doubts:
        if not is_span(found["low"], found["high"], find_able_times(trials).values()):
            yield "they need more or less"

    yield from doubt_here(found, rows, check)


@reads(r"Too few trials to rank \(each needs 5\) @")
def read_few(found: Found, rows: list[Row]) -> Doubts:
    def check(trials: Trials) -> Doubts:
        for columns in (LATENCY, ("messages",)):
            able = [trials[name] for name in find_able(trials, *columns)]
            if len(able) > 1 and min(len(list_values(mine, *columns)) for mine in able) < 5:
                return
        yield "there are enough"

    yield from doubt_here(found, rows, check)


@reads("No time can be compared, because these trials ran on another host than most @")
def read_no_time(found: Found, rows: list[Row]) -> Doubts:
    def check(trials: Trials) -> Doubts:
        if find_able(trials, *LATENCY):
            yield "one can"

    yield from doubt_here(found, rows, check)


@reads("Every algorithm sends periodic messages @")
def read_endless(found: Found, rows: list[Row]) -> Doubts:
    def check(trials: Trials) -> Doubts:
        if find_able(trials, "messages"):
            yield "one stops"

    yield from doubt_here(found, rows, check)


@reads("No algorithm ever elected (?P<what>a|just one) leader @")
def read_never(found: Found, rows: list[Row]) -> Doubts:
    def check(trials: Trials) -> Doubts:
        if any(all(map(elected_well, mine)) for mine in trials.values()):
            yield "one did every time"
        has_elected = any(row["verdict"] == "elected" for mine in trials.values() for row in mine)
        if has_elected != (found["what"] == "just one"):
            yield "some elected more or fewer"

    yield from doubt_here(found, rows, check)


@reads(
    "(?P<names>.+?) elected one leader in only #good of #valid trials @",
    "No algorithm elected one leader every time; (?P<names>.+?) did most often, in #good of #valid trials @",
)
def read_most_often(found: Found, rows: list[Row]) -> Doubts:
    first = split_names(found["names"])[0]

    def check(trials: Trials) -> Doubts:
        if any(all(map(elected_well, mine)) for mine in trials.values()):
            yield "one did every time"
        mine = trials.get(first, [])
        good = sum(row["verdict"] == "elected" for row in mine)
        # If each trial elected a leader, those are left out in which split brain within one election
        if good == len(mine):
            good = sum(map(elected_well, mine))
        if not (stands_for(found["good"], good) and stands_for(found["valid"], len(mine))):
            yield "it was another number of trials"

    yield from doubt_here(found, rows, check)


# -- the extremes --------------------------------------------------------------------------------


def doubt_range(values: dict[str, float], found: Found) -> Doubts:
    """Doubts about the lowest and the highest value of the algorithms."""
    if not is_span(found["low"], found["high"], values.values()):
        yield "the range is another one"


def doubt_most(values: dict[str, float], label: str, said: str) -> Doubts:
    """Doubts about who needs most, and the number that is said of it."""
    name = name_algorithm(label)
    if name not in values:
        yield "it has no such value"
    elif not math.isclose(values[name], max(values.values()), rel_tol=1e-9):
        yield "another one is the extreme"
    elif not stands_for(said, values[name]):
        yield "the number is another one"


@reads("The (?P<what>slowest trial|99th percentile) takes #low(?: to #high)? times the median @")
def read_tail(found: Found, rows: list[Row]) -> Doubts:
    def check(trials: Trials) -> Doubts:
        if found["what"] != "slowest trial":
            return
        ratios = dict[str, float]()
        for name, middle in measure_all(trials, *LATENCY).items():
            slowest = max(list_values(keep_elected(trials[name]), *LATENCY))
            ratios[name] = slowest / middle if middle else 1.0
        yield from doubt_range(ratios, found)

    yield from doubt_here(found, rows, check)


@reads("#low(?: to #high)?% of the messages announce the outcome @")
def read_announcements(found: Found, rows: list[Row]) -> Doubts:
    def check(trials: Trials) -> Doubts:
        shares = dict[str, float]()
        for name in measure_all(trials, "messages"):
            elected = keep_elected(trials[name])
            sent = sum(list_values(elected, "messages"))
            if sent:
                shares[name] = 100 * sum(list_values(elected, "announcements")) / sent
        yield from doubt_range(shares, found)

    yield from doubt_here(found, rows, check)


@reads("No message was sent @")
def read_silence(found: Found, rows: list[Row]) -> Doubts:
    def check(trials: Trials) -> Doubts:
        if any(measure_all(trials, "messages").values()):
            yield "there was one"

    yield from doubt_here(found, rows, check)


PHASES = {
    "detecting the fault": "detect_s",
    "electing": "elect_s",
    "agreeing": "agree_s",
    "reaching quiescence": "quiet_s",
}


def time_phases(trials: Trials) -> dict[str, dict[str, float]]:
    """How many ms each phase takes that was measured, by algorithm; without those that have none."""
    times = dict[str, dict[str, float]]()
    for name, mine in trials.items():
        medians = {phase: 1e3 * measure(mine, column) for phase, column in PHASES.items()}
        measured = {phase: time for phase, time in medians.items() if not math.isnan(time)}
        if measured:
            times[name] = measured
    return times


@reads("(?P<name>.+?) spends #share% of its #time ms on (?P<phase>.+?) @")
def read_phase(found: Found, rows: list[Row]) -> Doubts:
    name = name_algorithm(found["name"])

    def check(trials: Trials) -> Doubts:
        times = time_phases(trials)
        sums = {algorithm: sum(phases.values()) for algorithm, phases in times.items()}
        yield from doubt_most(sums, found["name"], found["time"])
        if sums.get(name):
            time = times[name].get(found["phase"], math.nan)
            if not stands_for(found["share"], 100 * time / sums[name]):
                yield "the share is another one"

    yield from doubt_here(found, rows, check)


@reads("No election ended in agreement @")
def read_no_phase(found: Found, rows: list[Row]) -> Doubts:
    def check(trials: Trials) -> Doubts:
        if time_phases(trials):
            yield "one did"

    yield from doubt_here(found, rows, check)


@reads("The busiest node sends #low(?: to #high)? messages @")
def read_busiest(found: Found, rows: list[Row]) -> Doubts:
    yield from doubt_here(found, rows, lambda it: doubt_range(measure_all(it, "max_sent_by_node"), found))


@reads("An election sends #low(?: to #high)? kB @", "A node uses #low(?: to #high)? ms of CPU time @")
def read_costs(found: Found, rows: list[Row]) -> Doubts:
    column, scale = "bytes", 1e-3
    if " CPU time" in found[0]:
        column, scale = "cpu_s", 1e3 / int(found["n"].replace(",", ""))

    def check(trials: Trials) -> Doubts:
        costs = {name: scale * cost for name, cost in measure_all(trials, column).items()}
        yield from doubt_range(costs, found)

    yield from doubt_here(found, rows, check)


@reads("An idle cluster of #n nodes sends #low(?: to #high)? messages/s")
def read_idle(found: Found, rows: list[Row]) -> Doubts:
    def check(trials: Trials) -> Doubts:
        yield from doubt_range(measure_all(trials, "idle_messages_s"), found)

    faults = {row["fault"] for row in rows if row.get("idle_messages_s")}
    yield from doubt_places([it for fault in faults for it in find_places(rows, fault, int(found["n"]))], check)


@reads(r"At n = (?P<n>\d+), the fewest messages cost more message delays or a timeout")
def read_trade_off(found: Found, rows: list[Row]) -> Doubts:
    def check(trials: Trials) -> Doubts:
        counts = find_able(trials, "messages")
        delays = find_able(trials, "message_delays")
        if delays.get(min(counts, key=counts.__getitem__)) == min(delays.values()):
            yield "one has both"

    yield from doubt_places(find_places(rows, "none", int(found["n"])), check)


# -- faults --------------------------------------------------------------------------------------


def list_parts(rows: list[Row]) -> list[list[Row]]:
    """What a sentence about promises may be of: all trials of algorithms, or only those with faults that disturb."""
    book = [row for row in rows if not is_real(row)]
    disturbed = [row for row in book if is_disturbed(row)]
    if any(row["wall_s"] for row in book):  # figures leave out simulated trials beside measured ones
        disturbed = [row for row in disturbed if row["wall_s"]]
    return [book, disturbed]


def is_disturbed(row: Row) -> bool:
    """Whether more happened than slow links, or a crash that a perfect detector reports."""
    if re.fullmatch(r"none:for=\w+", row["fault"]):  # it only watches an idle cluster
        return False
    if row["fault"] == "leader-crash":
        return row["detector"] != "perfect"
    return math.isnan(find_delay(row["fault"]))


@reads(
    "No property was violated: no trial failed",
    "No property was violated: #failed trials? failed, all outside their algorithms' fault model",
)
def read_kept_promises(found: Found, rows: list[Row]) -> Doubts:
    parts = list_parts(rows)
    if all(any(map(is_broken, part)) for part in parts):
        yield "one was broken"
    said = found.groupdict().get("failed") or "0"
    failed = [sum(counts(row) and not elected_well(row) for row in part) for part in parts]
    if not any(stands_for(said, number) for number in failed):
        yield "another number failed"


@reads("#broken trials? violated a safety or liveness property, which is a bug .+?: (?P<where>.+)")
def read_broken_promises(found: Found, rows: list[Row]) -> Doubts:
    broken = [list(filter(is_broken, part)) for part in list_parts(rows)]
    if not any(stands_for(found["broken"], len(part)) for part in broken):
        yield "it was another number of trials"
    cells = {(row["algorithm"], row["fault"]) for part in broken for row in part}
    # Such as "Bully under leader-crash, Ring under first election and 2 more"
    where = re.sub(r" and \d+ more$", "", found["where"])
    for place in re.split(", (?=[A-Z])", where):
        label, _, election = place.partition(" under ")
        fault, _ = split_label(election)
        if (name_algorithm(label), fault) not in cells:
            yield "it broke none there"


@reads("The median leaderless time reaches #time ms @")
def read_leaderless(found: Found, rows: list[Row]) -> Doubts:
    def check(trials: Trials) -> Doubts:
        if not stands_for(found["time"], 1e3 * max(measure_all(trials, "leaderless_s").values(), default=math.nan)):
            yield "the number is another one"

    yield from doubt_here(found, find_shown(rows), check)


@reads("No trial measured leaderless time")
def read_no_gap(_: Found, rows: list[Row]) -> Doubts:
    if all(row["leaderless_s"] for row in find(find_shown(rows)) if row["verdict"] == "elected"):
        yield "they all do"


def find_shown(rows: list[Row]) -> list[Row]:
    """The trials in figures: those of real systems at their usual settings, if any of these have times."""
    shown = [row for row in rows if not (is_real(row) and row["parameters"])]
    cells = defaultdict[tuple[str, ...], list[Row]](list)
    for row in find(shown, engine="systems"):
        cells[row["algorithm"], row["fault"], row["n"]].append(row)
    return shown if any(map(keep_elected, cells.values())) else rows


@reads("Two leaders overlapped for up to #time ms @")
def read_overlap(found: Found, rows: list[Row]) -> Doubts:
    def check(trials: Trials) -> Doubts:
        times = [time for mine in trials.values() for time in list_values(keep_elected(mine), "overlap_s")]
        if not stands_for(found["time"], 1e3 * max(times, default=math.nan)):
            yield "the number is another one"

    yield from doubt_here(found, rows, check)


@reads(r"Failure detection takes #detect ms, the election #elect ms \(medians, (?P<label>.+), n = (?P<n>\d+)\)")
def read_noticing(found: Found, rows: list[Row]) -> Doubts:
    def check(trials: Trials) -> Doubts:
        elected = list[Row]()
        for name in measure_all(trials, "leaderless_s"):
            elected += keep_elected(trials[name])
        if not stands_for(found["detect"], 1e3 * measure(elected, "detect_s")):
            yield "the median is another one"
        if not stands_for(found["elect"], 1e3 * measure(elected, *LATENCY)):
            yield "the median is another one"

    yield from doubt_here(found, rows, check)


@reads(r"Failure detection takes #detect ms, the election #elect ms \(medians over all faults\)")
def read_noticing_anywhere(found: Found, rows: list[Row]) -> Doubts:
    """Each fault is there at one of its sizes, and the sentence does not say at which."""
    elections = group_disturbed(rows)
    if any(fault == "leader-crash" for fault, *_ in elections):
        yield "the leader crashed, which says more"
    choices = product(*(sizes.values() for sizes in elections.values()))
    for chosen in islice(choices, MOST_CHOICES):
        elected = [*chain(*chosen)]
        notices = stands_for(found["detect"], 1e3 * find_median(elected, "detect_s"))
        if notices and stands_for(found["elect"], 1e3 * find_median(elected, *LATENCY)):
            return
    yield "the medians are others at every size"


def group_disturbed(rows: list[Row]) -> dict[tuple[object, ...], dict[str, list[Row]]]:
    """The trials that elected a leader though something went wrong, by election and size.

    A leader crash that a perfect detector reports is no such thing.
    """
    cells = defaultdict[tuple[object, ...], list[Row]](list)
    for row in find(rows):
        is_plain = row["fault"] == "leader-crash" and not has_heartbeats(row)
        disturbs = math.isnan(find_delay(row["fault"])) and not is_plain
        if disturbs and not is_real(row):
            election = (row["fault"], row["dead"], *find_kind(row))
            cells[election, row["n"], row["algorithm"], row["parameters"]].append(row)
    elections = defaultdict[tuple[object, ...], dict[str, list[Row]]](lambda: defaultdict(list))
    for (election, n, *_), trials in cells.items():
        if elected := keep_elected(trials):
            elections[election][n] += elected
    return elections


@reads(r"Leaderless time by \w+: #low (?P<low_unit>m?s) to #high (?P<high_unit>m?s)")
def read_swept_range(found: Found, rows: list[Row]) -> Doubts:
    cells = defaultdict[str, list[Row]](list)
    for row in find(rows):
        cells[str((row["algorithm"], row["fault"], row["n"], find_kind(row)))].append(row)
    # Of an even number of trials, this figure takes one of the two in the middle
    samples = filter(None, (list_values(keep_elected(cell), "leaderless_s") for cell in cells.values()))
    medians = [middle(sample) for sample in samples for middle in (median_low, median_high)]
    for end in ("low", "high"):
        scale = 1e3 if found[f"{end}_unit"] == "ms" else 1.0
        if not any(stands_for(found[end], scale * time) for time in medians):
            yield "no cell has that median"


@reads(
    r"Spurious elections by \w+",
    "(Failover time|Messages) by size and failure pattern",
    r"Messages against message delays at n = \d+",
    "Projected election latency by size",
)
def read_without_number(_: Found, __: list[Row]) -> Doubts:
    yield from ()


# -- slow links and short leases -----------------------------------------------------------------


@reads(r"Each ms of delay on a link costs #low(?: to #high)? ms at n = (?P<n>\d+)")
def read_slopes(found: Found, rows: list[Row]) -> Doubts:
    def check(trials: Trials) -> Doubts:
        slopes = dict(find_slopes(trials[""], int(found["n"])))
        yield from doubt_range(slopes, found)

    yield from doubt_places(group_slow(rows), check)


@reads(r"Latency on slow links at n = (?P<n>\d+)")
def read_no_slope(found: Found, rows: list[Row]) -> Doubts:
    def check(trials: Trials) -> Doubts:
        if any(find_slopes(trials[""], int(found["n"]))):
            yield "three delays were tried"

    yield from doubt_places(group_slow(rows), check)


def group_slow(rows: list[Row]) -> list[Trials]:
    """The trials of algorithms whose links are slow at most, apart for each kind of election, whatever the algorithm."""
    kinds = defaultdict[tuple[object, ...], list[Row]](list)
    for row in rows:
        if find_delay(row["fault"]) >= 0 and not is_real(row):
            kinds[find_kind(row)].append(row)
    return [{"": alike} for alike in kinds.values()]


def find_slopes(rows: list[Row], n: int) -> Iterator[tuple[str, float]]:
    """By how much the time of each algorithm grows with the delay of a link, if three were tried."""
    for name in {row["algorithm"] for row in rows}:
        medians = dict[float, float]()
        for fault in {row["fault"] for row in rows}:
            mine = list(find(rows, algorithm=name, n=n, fault=fault))
            if fault == "none":  # a simulation has delays of its own
                mine = [row for row in mine if row["wall_s"]]
            time = measure(mine, *LATENCY)
            if not math.isnan(time):
                medians[find_delay(fault)] = time
        if len(medians) >= 3:
            yield name, linear_regression([*medians], [*medians.values()]).slope


@reads("From a TTL of #ttl s on, no pause unseated a leader(?:; a crash then costs #low(?: to #high)? s)?")
def read_least_ttl(found: Found, rows: list[Row]) -> Doubts:
    ttl = float(found["ttl"])
    if ttl != find_least_calm(rows):
        yield "another time to live is the least"
        return
    crashes = defaultdict[str, list[Row]](list)
    for row in group_by_ttl(rows, "leader-crash")[ttl]:
        crashes[f"{row['algorithm']} {row['fault']}"].append(row)
    costs = measure_all(crashes, "leaderless_s")
    if not is_span(found["low"] or "—", found["high"], costs.values()):
        yield "a crash costs more or less"


@reads("Every TTL that was tried lost a leader to a pause")
def read_no_ttl(_: Found, rows: list[Row]) -> Doubts:
    if find_least_calm(rows) != math.inf:
        yield "another time to live is the least"


def find_least_calm(rows: list[Row]) -> float:
    """The shortest time to live from which on no pause unseated a leader; infinite if there is none."""
    pauses = group_by_ttl(rows, "pause:leader")
    least = math.inf
    for ttl in sorted(pauses, reverse=True):
        if any(map(is_unseated, pauses[ttl])):
            break
        least = ttl
    return least


def group_by_ttl(rows: list[Row], fault: str) -> defaultdict[float, list[Row]]:
    """The trials of leases under a fault, by the time to live that was chosen for them."""
    groups = defaultdict[float, list[Row]](list)
    for row in find(rows, engine="systems"):
        ttl = re.search(r"\bttl=([\d.]+)", row["parameters"])
        if ttl and row["fault"].startswith(fault):
            groups[float(ttl[1])].append(row)
    return groups


# -- what else stands below a title --------------------------------------------------------------


class Conditions(NamedTuple):
    """The small print of a figure."""

    text: str


def doubt_conditions(said: Conditions, rows: list[Row]) -> Doubts:
    for part in said.text.split(" · "):
        if found := re.fullmatch(r"([\d,]+)(?: to ([\d,]+))? trials? each", part):
            sizes = {int(text.replace(",", "")) for text in found.groups() if text}
            if not sizes <= {*count_elected(rows)}:
                yield "no cell has so many trials"
        elif found := re.fullmatch(r"engine: (.+?)( \(times of a network, not of a machine\))?", part):
            engines = set(found[1].split(", "))
            is_of_network = found[2] is not None
            if not engines <= {row["engine"] for row in rows}:
                yield "another engine ran it"
            if is_of_network != (engines == {"simulate"}):
                yield "these are not times of a network, or nobody says that they are"


def count_elected(rows: list[Row]) -> Iterator[int]:
    """In how many trials each algorithm elected a leader, by size and kind of election."""
    for label in {row["fault"] for row in rows}:
        for n in {row["n"] for row in rows}:
            for trials in find_places(rows, label, int(n)):
                for mine in trials.values():
                    elected = [row for row in mine if row["verdict"] == "elected"]
                    yield len(mine)  # a heat map shows those that failed, too
                    yield len(elected)
                    yield len(list_values(elected, *LATENCY))


# -- a run as a whole ----------------------------------------------------------------------------


@reads("This run was interrupted: #here of #planned planned trials are here.")
def read_cut_off(found: Found, rows: list[Row]) -> Doubts:
    if not (stands_for(found["here"], len(rows)) and stands_for(found["planned"], count_planned(rows))):
        yield "it was another number of trials"


@reads("")
def read_finished(_: Found, rows: list[Row]) -> Doubts:
    if len(rows) < count_planned(rows):
        yield "trials are missing"


def count_planned(rows: list[Row]) -> int:
    return int(rows[0]["planned"]) if rows else 0


@reads("This run was interrupted before its time budget ended.")
def read_cut_off_late(_: Found, rows: list[Row]) -> Doubts:
    if len(rows) < count_planned(rows):
        yield "trials are missing, and it does not say how many"
