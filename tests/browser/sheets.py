"""What the page must say of real systems in each sheet and in its table, from `trials.csv` alone.

This shares only the rule on faults without effect with the report. `read_cells` turns trials into cells. The
functions `expect_…` say what stands in a cell, above a sheet, and in a row of the table.
"""

import csv
import re
from collections import Counter, defaultdict
from collections.abc import Collection
from pathlib import Path
from statistics import median
from typing import NamedTuple

from bench.runs.storage.reader import read_rows
from bench.services import missing_effect
from bench.trial.row import SystemTrial
from tests.browser.oracle import Sample, conjugate, find_best, join, sample

HEADS = {
    "leader-crash": "leader crash",
    "pause:leader": "leader paused",
    "partition:leader-alone": "leader isolated",
    "leader-leave": "graceful shutdown",
    "power-loss": "power loss",
    "service-crash": "backend crash",
    "service-pause": "backend pause",
    "service-cut": "backend partition",
    "service-split": "leader isolated with its server",
    "lost-answer": "lost reply",
    "none": "first election",
    "leader-crash+service-crash": "leader and backend crash",
    "rolling-update:every=10s": "rolling update",
    "clock:all,ahead=1h": "all clocks jump ahead",
    "clock:leader,back=1h": "leader’s clock jumps back",
    "starve:0.05": "5% CPU quota",
    **{f"delay:{ms}ms+leader-crash": f"crash at {ms} ms delay" for ms in (5, 50, 150, 300)},
}
OF_THE_LEADER = ("leader-crash", "pause:leader", "partition:leader-alone", "leader-leave", "power-loss")
WITH_QUORUM = ("etcd", "zookeeper", "nats", "ovsdb", "pysyncobj", "ceph-mon")
# Behind these there is a single server
ALONE = ("kube-scheduler", "kubernetes-lease", "postgres-leader", "postgres-lock", "redis-leader", "redis-lock")
UNITS = {"ms": 0.001, "s": 1.0}
NO_TIME = 0.0005  # seconds; anything shorter is rounded to nothing
LEAST_STRUCK = 3  # trials that a lock needs after a crash, and after a hang
Row = dict[str, str]
Sheet = tuple[str, str]  # settings and size
Key = tuple[str, str]  # system and fault


class Ends(NamedTuple):
    """How the trials of one system under one fault ended."""

    rows: list[Row]  # that count
    good: list[Row]  # that ended with one leader

    def collect(self, column: str, rows: list[Row]) -> list[float]:
        return [float(row[column]) for row in rows if row[column]]

    @property
    def fails(self) -> bool:
        return 2 * len(self.good) < len(self.rows)

    @property
    def tested(self) -> list[Row]:
        return [row for row in self.good if not row["untested"]]

    @property
    def untested(self) -> int:
        return len(self.good) - len(self.tested)

    def typical(self, column: str) -> float | None:
        values = self.collect(column, self.good)
        return median(values) if values and not self.fails else None

    @property
    def overlaps(self) -> list[float]:
        return [time for time in self.collect("overlap_s", self.rows) if time > 0]

    def share(self, count: int) -> str:
        return f" in {count} of {len(self.rows)}" if count < len(self.rows) else ""

    def total(self, column: str) -> float:
        return sum(self.collect(column, self.rows))


Cells = dict[Key, Ends]  # of a sheet


# -- from trials to cells -----------------------------------------------------


def counts(row: Row) -> bool:
    """Whether a trial says anything."""
    missed = row["verdict"] == "elected" and int(row["faults_fired"]) < int(row["faults_planned"])
    disturbed = row["error"].startswith(("the clock of this machine was set", "this machine stood still"))
    return not (row["stop"] in ("error", "killed") or disturbed or missed)


def read_cells(folder: Path) -> dict[Sheet, Cells]:
    """How each system did under each fault, by sheet."""
    with (folder / "trials.csv").open(newline="") as file:
        rows = list(csv.DictReader(file))
    sheets = defaultdict[Sheet, Cells](dict)
    for row, typed in zip(rows, read_rows(folder), strict=True):
        assert isinstance(typed, SystemTrial)
        row["untested"] = missing_effect(typed) or ""
        cells = sheets[row["parameters"], row["n"]]
        ends = cells.setdefault((row["algorithm"], row["fault"]), Ends([], []))
        if not counts(row):
            continue
        ends.rows.append(row)
        if row["verdict"] == "elected":
            ends.good.append(row)
    return sheets


# -- the words for figures and faults -----------------------------------------


def write_digits(value: float) -> str:
    """Three of them, unless there are more before the point or three zeros behind it."""
    if value >= 999.5 or not value:
        return f"{value:,.0f}"
    if value > 0.1:
        return f"{value:#.3g}".rstrip(".")
    return f"{value:.3f}"


def write_ms(seconds: float) -> str:
    return write_digits(1e3 * seconds)


def write_time(seconds: float) -> str:
    return f"{write_digits(seconds)} s" if seconds >= 0.9995 else f"{write_ms(seconds)} ms"


def find_length(fault: str) -> float:
    """How long a fault lasts, in seconds; 0 if it has no end."""
    _, _, text = fault.partition("for=")
    if not text:
        return 0
    unit = "ms" if text.endswith("ms") else "s"
    return float(text.removesuffix(unit)) * UNITS[unit]


def leave_out_times(fault: str) -> str:
    return re.sub("[:,](for|every)=[^,+]+", "", fault)


def cut_length(fault: str) -> tuple[str, str]:
    """A fault without its length, and that."""
    bare, _, length = fault.replace(",for=", ":for=").partition(":for=")
    return bare, length


def name_fault(fault: str) -> str:
    """The head of its column, with its length."""
    bare, length = cut_length(fault)
    if bare not in HEADS:
        return fault
    head = HEADS[bare] + (" every 10 s" if bare.startswith("rolling-update") else "")
    return f"{head} for {length.removesuffix('s')} s" if length else head


def name_column(fault: str, cells: Collection[Key]) -> str:
    """The head of a column; it has the length of the fault if a system met several in the same sheet."""
    bare, length = cut_length(fault)
    met = Counter(who for who, other in cells if cut_length(other)[0] == bare)
    head = HEADS.get(bare, bare)
    if length and max(met.values()) > 1:
        return f"{head} for {length.removesuffix('s')} s"
    return head


# -- a cell -------------------------------------------------------------------


def find_verdict(row: Row) -> str:
    """How a trial ended; older ones do not say how many led then."""
    is_told = row["verdict"] != "unknown" or row["leaders"] or float(row["leaderless_s"]) < 0.98 * float(row["wall_s"])
    return row["verdict"] if is_told else "no_leader"


def collect_times(fault: str, ends: Ends) -> list[float]:
    """The failover times after a fault of the leader, as far as they were recorded; else the leaderless times."""
    leaderless = ends.collect("leaderless_s", ends.good)
    if cut_length(fault)[0] not in OF_THE_LEADER and not fault.startswith("delay"):
        return leaderless
    was_held = 0 < 0.98 * find_length(fault) <= median(leaderless)
    return collect_failovers(fault, ends.tested) or (leaderless if was_held else [])


def collect_failovers(fault: str, rows: list[Row]) -> list[float]:
    hits_leader = cut_length(fault)[0] in OF_THE_LEADER or "leader-crash" in fault
    times = []
    for row in rows:
        leaderless = float(row["leaderless_s"])
        led_on = fault.startswith("partition") or (fault.startswith("pause") and leaderless < NO_TIME)
        if row.get("failover_s"):
            times.append(max(leaderless, float(row["failover_s"])))
        elif hits_leader and not led_on:
            times.append(leaderless)
    return times


def write_bound(ends: Ends, verdict: str, column: str) -> str:
    """How long the trials with a verdict had lasted at least when they ended."""
    rows = [row for row in ends.rows if find_verdict(row) == verdict]
    return f"> {write_time(min(ends.collect(column, rows)))}"


def expect_cell(who: str, fault: str, ends: Ends) -> list[str]:
    """The text of a cell, what it adds, and how long two led."""
    if not ends.rows:
        return ["no result", "", ""]
    verdicts = Counter(find_verdict(row) for row in ends.rows)
    failed = len(ends.rows) - len(ends.good)
    two = ""
    if ends.overlaps:
        two = f"{name_harm(who)} {write_time(median(ends.overlaps))}{ends.share(len(ends.overlaps))}"
    if ends.fails:
        text, note = expect_failure(ends, verdicts, failed)
        return [text, note, "" if note == "split brain" else two]
    times = collect_times(fault, ends)
    notes = []
    if times and 0 < 0.98 * find_length(fault) <= ends.typical("leaderless_s"):
        notes.append("as long as the fault")
    if ends.untested == len(ends.rows) and not notes:
        return ["not tested", "", ""]
    if ends.untested:
        notes.append(f"{ends.untested} of {len(ends.rows)}: split brain not tested")
    if verdicts["no_leader"]:
        notes.append(f"{failed} of {len(ends.rows)}: {write_bound(ends, 'no_leader', 'leaderless_s')}")
    elif failed:
        notes.append(f"{failed} of {len(ends.rows)}: {'two leaders at the end' if verdicts['split'] else 'unstable'}")
    return [write_time(median(times)) if times else "?", "; ".join(notes), two]


def name_harm(who: str) -> str:
    return "stale leader" if who in WITH_QUORUM else "split brain"


def expect_failure(ends: Ends, verdicts: Counter[str], failed: int) -> list[str]:
    """The same if most trials did not end with one leader: what happened in most of these."""
    if 2 * verdicts["split"] > failed:
        return [write_bound(ends, "split", "overlap_s"), "split brain"]
    if 2 * verdicts["no_leader"] > failed:
        return [write_bound(ends, "no_leader", "leaderless_s"), "no leader"]
    return ["unstable", ""]


# -- the sentence above a sheet -----------------------------------------------


class Candidate(NamedTuple):
    """A lock or lease that somebody could choose."""

    objection: str  # why it is out of the question, or nothing
    time: Sample | None  # the longer one of those after a crash and a hang, if it has both


def is_spared(who: str, fault: str) -> bool:
    """Whether a fault cannot strike the contenders of a recipe."""
    if fault == "service-split" or fault.startswith("delay"):
        return who in ALONE
    return fault.startswith("clock") and who.endswith("-leader")


def find_objection(mine: dict[str, Ends], crash: Ends, hang: Ends, due: set[str]) -> str:
    """The first reason not to choose a lock or lease, which should have met all faults that are `due`."""
    if crash.rows != crash.good or hang.rows != hang.good:
        return "a crash or a pause did not always end with one leader"
    if any(ends.total("stale_accepted") for ends in mine.values()):
        return "a resource would have accepted operations of a stale leader"
    unfenced = [row for ends in mine.values() for row in ends.rows if not row["stale_accepted"]]
    if any(float(row["overlap_s"]) >= 0.15 for row in unfenced):
        return "split brain lasted 0.15 s or more"
    if len(crash.good) < LEAST_STRUCK:
        return "fewer than three leader crashes were measured"
    if len(hang.good) < LEAST_STRUCK:
        return "fewer than three pauses of the leader were measured"
    tried = {leave_out_times(fault) for fault, ends in mine.items() if len(ends.rows) > ends.untested}
    return "" if tried == due else "not tried under every fault"


def judge(cells: Cells) -> dict[str, Candidate]:
    """Each lock and lease: only these ask something of a service while nothing happens."""
    asked = {who for (who, _), ends in cells.items() if ends.collect("idle_requests_s", ends.rows)}
    faults = {leave_out_times(fault) for who, fault in cells if who in asked}
    found = {}
    for who in asked:
        mine = {fault: ends for (other, fault), ends in cells.items() if other == who}
        hangs = [fault for fault in mine if fault.startswith("pause:leader")]
        crash = mine.get("leader-crash", Ends([], []))
        hang = mine[max(hangs, key=find_length)] if hangs else Ends([], [])
        due = {fault for fault in faults if not is_spared(who, fault)}
        time = None
        if all(ends.good and not ends.fails for ends in (crash, hang)):
            time = max(sample(ends.collect("leaderless_s", ends.good)) for ends in (crash, hang))
        found[who] = Candidate(find_objection(mine, crash, hang, due), time)
    return found


def find_times_after_crash(cells: Cells) -> dict[str, Sample]:
    """Those of all systems that always had one leader again."""
    times = {}
    for (who, fault), ends in cells.items():
        if fault == "leader-crash" and ends.good == ends.rows:
            values = ends.collect("leaderless_s", ends.good)
            if values:
                times[who] = sample(values)
    return times


def expect_sentence(cells: Cells) -> tuple[str, set[str]]:
    """The sentence that names the fastest systems, and those that are in bold for it."""
    judged = judge(cells)
    times = {who: one.time for who, one in judged.items() if not one.objection}
    if times:
        among = "Of the locks and leases, " if len(judged) < len({who for who, _ in cells}) else ""
        said, best = expect_soonest(times, "after a crash or a pause")
        slowest = max(times[who].middle for who in best)
        return among + said + expect_rivals(judged, slowest), set(best)
    times = find_times_after_crash(cells)
    if times:
        said, best = expect_soonest(times, "after a crash")
        return said, set(best)
    return "", set()


def expect_soonest(times: dict[str, Sample], what: str) -> tuple[str, list[str]]:
    """The sentence about the best ones, and their names."""
    best = find_best(times, write_time).names
    who = join(best) if len(best) < 4 else f"{best[0]} and {len(best) - 1} others (in bold)"
    slowest = max(times[who].middle for who in best)
    medians = "a median of" if len(best) == 1 else "medians of up to"
    return f"{who} {conjugate('fail', len(best))} over fastest {what}, with {medians} {write_time(slowest)}.", best


def expect_rivals(judged: dict[str, Candidate], slowest: float) -> str:
    """The sentences about those that are as fast as the best ones, and out of the question."""
    rivals = defaultdict[str, list[str]](list)
    for who, (objection, time) in judged.items():
        if objection and time and time.middle <= slowest:
            rivals[objection].append(who)
    said = ""
    for objection, names in sorted(rivals.items()):
        said += f" {join(names)} {'is' if len(names) == 1 else 'are'} as fast, but {objection}."
    return said


# -- a row of the table -------------------------------------------------------


def expect_row(at: Sheet, who: str, fault: str, ends: Ends) -> dict[str, str]:
    """A row of the table, without its empty cells."""
    settings, size = at
    row = {
        "Algorithm": who,
        "Settings": settings,
        "Election": name_fault(fault),
        "Nodes": size,
        "Elected": f"{len(ends.good)}/{len(ends.rows)}",
        "Outcome": expect_outcome(who, ends),
        "Two leaders, ms": write_ms(median(ends.overlaps)) if ends.overlaps else "",
        "Two leaders in total, worst trial": write_ms(max(ends.overlaps)) if ends.overlaps else "",
        **expect_times(fault, ends),
        "Requests/s, idle": expect_requests(ends),
        **expect_harm(ends),
        "What went wrong": expect_symptoms(who, ends),
    }
    return {head: text for head, text in row.items() if text}


def count_leaderless(ends: Ends) -> dict[str, int]:
    """How many trials had no leader, before their fault and after it."""
    rows = [row for row in ends.rows if row["verdict"] not in ("elected", "split")]
    early = sum(int(row["faults_planned"]) > int(row["faults_fired"]) == 0 for row in rows)
    return {"failed first election": early, "no leader": len(rows) - early}


def expect_symptoms(who: str, ends: Ends) -> str:
    """Everything that went wrong, without the numbers of the trials."""
    counts = {name_harm(who): len(ends.overlaps), **count_leaderless(ends)}
    parts = [f"{word} in {count} of {len(ends.rows)}" for word, count in counts.items() if count]
    if ends.untested:
        parts.append(f"{ends.untested} not tested")
    return "; ".join(parts)


def expect_outcome(who: str, ends: Ends) -> str:
    """The worst thing that happened in any trial."""
    counts = {
        name_harm(who): len(ends.overlaps),
        **count_leaderless(ends),
        "not tested": ends.untested,
        "one leader": len(ends.rows),
    }
    return next((word + ends.share(count) for word, count in counts.items() if count), "not tested")


def expect_times(fault: str, ends: Ends) -> dict[str, str]:
    """How long nobody led, and clients could not write."""
    if ends.fails:
        return {"Leaderless, ms": "fails"}
    nobody, writes = (ends.typical(column) for column in ("leaderless_s", "outage_s"))
    times = ends.collect("leaderless_s", ends.good) or [0]
    least, most = write_ms(min(times)), write_ms(max(times))
    failovers = collect_failovers(fault, ends.tested)
    return {
        "Failover, ms": write_ms(median(failovers)) if failovers else "",
        "Leaderless, ms": "" if nobody is None else write_ms(nobody),
        "Leaderless range": "" if least == most else f"{least}–{most}",
        "Writes fail, ms": "" if writes is None else write_ms(writes),
    }


def expect_harm(ends: Ends) -> dict[str, str]:
    """What was lost, and what a resource accepted of a former leader, in all trials together."""
    lost, late = ends.total("acked_lost"), ends.total("stale_acts")
    return {
        "Writes lost": f"{lost:,.0f}" if lost else "",
        "Stale operations accepted": f"{ends.total('stale_accepted'):,.0f} of {late:,.0f}" if late else "",
    }


def expect_requests(ends: Ends) -> str:
    idle = ends.typical("idle_requests_s")
    return "" if idle is None else f"{idle:,.1f}".removesuffix(".0")
