"""Write and read the column `fault_log`, which says what each fault of a trial did.

An entry is `leader-crash: crash 3 (leader) after 0.001200s`, and semicolons separate the entries.

`ENDINGS` lists the actions that end a fault. Ask `has_ending` or `list_ending_times`, so that the
report, `compare` and `benchmark_election` agree on when a fault ended.
"""

import re
from collections.abc import Iterable
from functools import lru_cache
from typing import NamedTuple

from algorithms.model import Position
from bench.trial.execution_record import EventKind, FiredFault, takes_node_down

ENTRY = re.compile(
    r"(?P<fault>.*): (?P<action>[a-z ]+?)(?P<server> server)?"
    r"(?: (?P<position>\d+))?(?: \((?P<role>[^)]*)\))?"
    r"(?: after (?:(?P<time>-?\d+\.\d+)s|\S+))?"
)
REMOVALS = (EventKind.CRASH, EventKind.PAUSE, EventKind.CUT)
ENDINGS = (EventKind.RECOVER, EventKind.RESUME, EventKind.HEAL, EventKind.RESTORE, EventKind.TRUST)


class LoggedFault(NamedTuple):
    """One entry of a fault log."""

    fault: str  # as it was typed
    action: str  # such as `crash` or `heal`
    position: Position | None  # of its target, if it has one
    hit_leader: bool
    on_server: bool  # whether the target is a server of the backend, and not a node
    time: float = 0.0  # s after the measured interval began

    @property
    def removes_leader(self) -> bool:
        """Return whether it crashed, paused or isolated a leader."""
        return self.hit_leader and self.action in REMOVALS


def format_fault_log(fired: Iterable[FiredFault], since: int) -> str:
    """Format what the faults did, with times after `since` (ns)."""
    return "; ".join(format_injection(one, since) for one in fired)


# Loading a run asks several questions of each row
@lru_cache(maxsize=1 << 16)
def read_fault_log(text: str) -> tuple[LoggedFault, ...]:
    """Parse a fault log. A stored run may be damaged, so what is no entry is left out."""
    entries = []
    for found in filter(None, map(ENTRY.fullmatch, text.split("; "))):
        position = int(found["position"]) if found["position"] else None
        hit_leader = found["role"] == "leader"
        on_server = bool(found["server"])
        time = float(found["time"] or 0)
        entries.append(
            LoggedFault(found["fault"], found["action"], position, hit_leader, on_server, time)
        )
    return tuple(entries)


def list_targets(text: str, action: str) -> list[Position]:
    """List the nodes that an action, such as a crash, has hit according to a fault log."""
    entries = [it for it in read_fault_log(text) if it.action == action and not it.on_server]
    return [it.position for it in entries if it.position is not None]


def has_ending(text: str) -> bool:
    """Return whether a fault ended during the trial, according to its fault log."""
    return any(entry.action in ENDINGS for entry in read_fault_log(text))


def list_ending_times(text: str) -> list[float]:
    """List when faults ended, in s after the last crash or else the first fault.

    The phases of an election are measured from there.
    """
    entries = read_fault_log(text)
    origins = [*entries[:1], *(it for it in entries if it.action == EventKind.CRASH)]
    return [it.time - origins[-1].time for it in entries if it.action in ENDINGS]


def count_most_down(text: str) -> int:
    """Count the most nodes that had crashed and not recovered at one time, by a fault log."""
    down = set[Position | None]()
    most = 0
    for entry in read_fault_log(text):
        if takes_node_down(entry.fault, entry.action):
            down.add(entry.position)
        elif entry.action == EventKind.RECOVER:
            down.discard(entry.position)
        most = max(most, len(down))
    return most


def format_injection(fired: FiredFault, since: int) -> str:
    """Format a fault log entry: action, target, role, and time after `since` (ns)."""
    whom = ""
    if fired.position >= 0:
        whom = f" {fired.position}"
        if fired.role:
            whom += f" ({fired.role})"
    after = (fired.time - since) / 1e9
    return f"{fired.name}: {fired.what}{whom} after {after:.6f}s"
