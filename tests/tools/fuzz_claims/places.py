"""Places: finds the trials that a printed sentence or line speaks of, by the words in it."""

import math
import re
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator
from statistics import median

from algorithms import ALGORITHMS
from bench.trial.format_names_and_units import fault_title
from tests.tools.fuzz_claims.rows import Row, find, list_values

LATENCY = ("elect_s", "agree_s")
FAILS = "fails"
ENDINGS = ("recover", "resume", "heal", "restore", "trust")
LOG_PRECISION_S = 1e-6
LABELLED = {node_class.label: name for name, node_class in ALGORITHMS.items() if node_class.label}
LABELLED |= {it.label: name for name, node_class in ALGORITHMS.items() for it in node_class.named_variants}
Doubts = Iterator[str]
Trials = dict[str, list[Row]]  # by algorithm


def name_algorithm(label: str) -> str:
    """What column `algorithm` holds of an algorithm, by its name in a sentence."""
    name, bracket, settings = label.partition(" [")
    if name in LABELLED:
        name = LABELLED[name]
    elif name[:1].isupper():
        name = re.sub("[ –]", "_", name.lower())
    return name + bracket + settings


def split_label(label: str) -> tuple[str, list[str]]:
    """The fault and the conditions that the label of an election names."""
    label = re.sub(r",\n +", ",", label)
    fault, *conditions = label.split(" · ")
    return ("none" if fault == "first election" else fault), conditions


def starts_alone(row: Row) -> bool:
    """Whether one node alone started of several that could. With heartbeats every node has a timer, and may."""
    others = int(row["n"]) - int(row["faults_planned"]) - 1
    return "," not in row["initiators"] and row["detector"] == "perfect" and others > 0


def has_heartbeats(row: Row) -> bool:
    return row["detector"] not in ("perfect", "")


def find_kind(row: Row) -> tuple[object, ...]:
    """What trials have in common that may be compared, besides fault and size."""
    return row["engine"], starts_alone(row), has_heartbeats(row), row.get("link_delay", "")


def find_places(rows: Iterable[Row], label: str, n: int | None = None) -> list[Trials]:
    """The trials that a label may mean, apart for each kind of election."""
    rows = list(rows)
    fault, conditions = split_label(label)
    fault = {fault_title(it): it for it in {row["fault"] for row in rows}}.get(fault, fault)
    kinds = defaultdict[tuple[object, ...], Trials](lambda: defaultdict(list))
    for row in find(rows, fault=fault):
        is_at = n is None or row["n"] == str(n)
        if is_at and all(meets(row, condition) for condition in conditions):
            kinds[find_kind(row)][row["algorithm"]].append(row)
    return [dict(trials) for trials in kinds.values()]


def meets(row: Row, condition: str) -> bool:
    """Whether a trial meets a condition that a label names. Conditions of other kinds are not held against it."""
    if condition == "heartbeats":
        return has_heartbeats(row)
    if condition == "one initiator":
        return starts_alone(row | {"detector": "perfect"})  # a label says so also with heartbeats
    if condition == "bare pipes":
        return not row.get("link_delay")
    if "engine " in condition:
        return {*condition.split()} <= {"engine", row["engine"]}
    return True


def doubt_places(places: list[Trials], check: Callable[[Trials], Doubts]) -> Doubts:
    """What is wrong in all the elections that may be meant: if a sentence is right of one, it is right."""
    found = [list(check(trials)) for trials in places]
    if not found:
        yield "there are no such trials"
    elif all(found):
        yield from min(found, key=len)


# -- numbers -------------------------------------------------------------------------------------


def stands_for(text: str, value: float) -> bool:
    """Whether a number as people read it is this value, as far as its digits go."""
    if text in ("—", "", "∞"):
        return math.isnan(value) or (text == "∞" and math.isinf(value))
    if text == "<1":
        return 0 < value < 1
    number = float(text.replace(",", ""))
    _, _, decimals = text.partition(".")
    return math.isclose(number, value, rel_tol=1e-9, abs_tol=0.500001 * 10.0 ** -len(decimals))


def keep_elected(rows: list[Row]) -> list[Row]:
    """The trials that elected a leader, unless most did not."""
    elected = [row for row in rows if row["verdict"] == "elected"]
    return elected if 2 * len(elected) >= len(rows) else []


def measure(rows: Iterable[Row], *columns: str) -> float:
    """The median over trials that elected a leader; NaN if most of them did not."""
    values = list_values(keep_elected([*rows]), *columns)
    return median(values) if values else math.nan


def elects_by_heartbeats(rows: list[Row]) -> bool:
    """Whether there were heartbeats, and too few other messages to reach all nodes. Then their number says nothing."""
    others = max((int(row["n"]) - 1 for row in rows), default=0)
    return measure(rows, "messages") < others and measure(rows, "detector_messages") > 0


def awaits_fault_end(row: Row) -> bool:
    """Return whether a fault ended during the election, whose latency is then the length of that fault."""
    log = re.findall(r": (\w+)[^;]* after ([\d.]+)s", row.get("fault_log", ""))
    if not log or row["verdict"] != "elected" or not all(row.get(phase) for phase in LATENCY):
        return False
    # The phases count from the last crash, or else from the first fault
    crashes = [time for action, time in log if action == "crash"]
    origin = float(crashes[-1] if crashes else log[0][1])
    start = origin + float(row["detect_s"] or 0)
    agreement = start + float(row["elect_s"]) + float(row["agree_s"])
    return any(action in ENDINGS and start < float(time) < agreement + LOG_PRECISION_S for action, time in log)
