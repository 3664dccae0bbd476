"""Say which stored trials ran under a rule, mostly for faults, that a later schema corrected.

Those rules no longer exist, so such a trial cannot be repeated, and is not pooled with newer ones.
"""

from collections.abc import Iterable
from functools import cache
from itertools import permutations
from typing import NamedTuple

from bench.trial.execution_record import StopReason
from bench.trial.faults.parser import Fault, list_steady_delays
from bench.trial.faults.plan import Crash, Cut, Leave
from bench.trial.faults.spec import FaultSpec, read_fault
from bench.trial.row import Row, SystemTrial, list_cells

SLOW_ANSWER_S = 2.5  # a shorter pause of a real server was taken for one
# These crash nodes at any time, wherever they stand in the text
EARLY_CRASHES = ("crash", "crash-at", "winner-crash", "churn")
# The built-in algorithms that have changed their behaviour: with which schema, and how
CORRECTED_ALGORITHMS = {"zookeeper_fle": (8, "it now counts its quorums as ZooKeeper does")}


class StoredTrial(NamedTuple):
    """What the corrections depend on, from the columns of a row."""

    fault: str
    algorithm: str = ""
    link_delay: str = ""
    stop: str = ""
    has_processes: bool = False  # unless it was simulated
    is_real: bool = False  # a real system or a recipe
    has_requests: bool = False  # as only a recipe has
    no_quorum: bool = False
    lacks_failover: bool = False  # whether its leader was replaced, but it has no failover time


def correction_of(row: Row) -> str | None:
    """Return what has been corrected since a trial ran, or None if it would run the same today."""
    if row.schema >= max(CORRECTIONS):
        return None
    cells = list_cells(row)
    trial = StoredTrial(
        fault=row.fault,
        algorithm=row.algorithm,
        link_delay=cells.get("link_delay", ""),
        stop=row.stop,
        has_processes=row.wall_s is not None,
        is_real=isinstance(row, SystemTrial),
        has_requests=cells.get("requests") is not None,
        no_quorum=cells.get("no_quorum", False),
        lacks_failover=bool(cells.get("leader_changes")) and row.failover_s is None,
    )
    return describe_correction(trial, row.schema)


def describe_correction(trial: StoredTrial, schema: int) -> str | None:
    """Return the first correction that came after `schema` and concerns a trial, or None."""
    reasons = (corrected_in(later, trial) for later in CORRECTIONS if later > schema)
    return next(filter(None, reasons), None)


@cache
def corrected_in(schema: int, trial: StoredTrial) -> str | None:
    """Return what one schema has corrected of an older trial, or None."""
    since, change = CORRECTED_ALGORITHMS.get(trial.algorithm, (0, ""))
    return change if since == schema else CORRECTIONS[schema](trial)


def list_corrections(rows: Iterable[Row]) -> list[str]:
    """Return one line for each fault or algorithm whose stored trials would run differently."""
    algorithms = {change: name for name, (_, change) in CORRECTED_ALGORITHMS.items()}
    reasons = {}
    for row in rows:
        if reason := correction_of(row):
            reasons[algorithms.get(reason, row.fault)] = reason
    changed = "the suite's rules have changed since this run, so results may differ"
    return [f"{subject}: {changed}: {reason}" for subject, reason in reasons.items()]


def _corrected_in_schema_7(trial: StoredTrial) -> str | None:
    spec = read_fault(trial.fault)
    is_system = trial.is_real and not trial.has_requests
    cuts = [part for part in spec.parts if _does(part, Cut) or part.name == "service-cut"]
    pauses = spec.pauses or "random-pauses" in spec.names
    is_disturbed = len(cuts) > 1 or pauses or any(map(_restarts, spec.parts))
    ran_out = trial.stop == StopReason.HORIZON
    is_transient = (cuts or pauses or "false-suspicion" in spec.names) and not spec.loss
    is_short_pause = spec.pauses and spec.interruption_s < SLOW_ANSWER_S
    has_turns = len(spec.actions) > 2 or "cascade" in spec.names
    rules = {
        "a cut now takes its roles from the live nodes, and keeps its links": _cuts_late(spec),
        "a link that is down now stays down": cuts and is_disturbed and trial.has_processes,
        "a node that never resumes now counts as down": spec.never_resumes,
        "no model covers a cut without an end": any(map(_is_endless_strike, cuts)),
        "the horizon now covers all faults": ran_out and has_turns,
        "an algorithm must now recover after its faults": ran_out and is_transient,
        "a briefly paused server no longer counts as leading": is_system and is_short_pause,
    }
    return next((words for words, applies in rules.items() if applies), None)


def _corrected_in_schema_8(trial: StoredTrial) -> str | None:
    spec = read_fault(trial.fault)
    steady = [part.name for part in spec.link_faults]
    is_repeated = any(steady.count(name) > 1 for name in ("loss", "delay", "duplicate"))
    repeats_latency = list_steady_delays(spec.parts) == [trial.link_delay]
    is_untimed = spec.impairs_links and trial.lacks_failover
    ran_out = trial.stop == StopReason.HORIZON and not trial.no_quorum
    has_nodes = trial.has_processes and not trial.is_real
    rules = {
        "reorder now has the rate that was asked for": "reorder" in spec.names,
        "two link faults of one kind now both apply": is_repeated,
        "a delay that equals --latency now raises δ": repeats_latency,
        "a failover under a link fault now has a time": is_untimed,
        "the shutdown at the horizon no longer counts": ran_out and has_nodes,
    }
    return next((words for words, applies in rules.items() if applies), None)


# By the first schema without the old rules, what says which of them a trial ran under
CORRECTIONS = {7: _corrected_in_schema_7, 8: _corrected_in_schema_8}


def _cuts_late(spec: FaultSpec) -> bool:
    """Return whether a node may be down when a cut begins whose links depend on that."""
    for (place, cut), (other_place, crash) in permutations(enumerate(spec.parts), 2):
        is_early = crash.name in EARLY_CRASHES
        if not (_does(cut, Cut) and (is_early or _does(crash, Crash, Leave))):
            continue
        if cut.parameters.get("", "cut") in ("cut", "leader-alone", "one-way"):
            continue  # these have no role but the leader's
        is_timed = {"at", "flap"} & {*cut.parameters, *crash.parameters}
        if other_place < place or is_early or is_timed or spec.pauses:
            return True
    return False


def _does(fault: Fault, *kinds: type) -> bool:
    return any(isinstance(action, kinds) for action in read_fault(str(fault)).actions)


def _restarts(fault: Fault) -> bool:
    has_end = not fault.parameters.keys().isdisjoint(("after", "every", "for"))
    return fault.name == "churn" or (has_end and _does(fault, Crash))


def _is_endless_strike(fault: Fault) -> bool:
    return fault.name == "strike" and "for" not in fault.parameters
