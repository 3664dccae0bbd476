"""Name the faults of `try`, select them with `-f`, and estimate how long they take."""

from collections.abc import Collection
from typing import NamedTuple

from bench.services.probe.injection_points import RequestFault

# The values that findings and the Python API hold. The first six predate `-f`
CRASH, PAUSE, CUT, SHUTDOWN = "crash", "hang", "cut off", "SIGTERM"
RESTART, UPDATE = "service restart", "rolling update"
LONG_PAUSE = "long-pause"
FOLLOWER_CRASH = "follower-crash"
FOLLOWER_PAUSE = "follower-pause"
FOLLOWER_PARTITION = "follower-partition"
BACKEND_OUTAGE = "backend-outage"
MAJORITY_LOSS = "majority-loss"
STAGGERED_START = "staggered-start"
CLOCK_FORWARD = "clock-forward"
CLOCK_BACK = "clock-back"
LATE_CRASH = "late-crash"
REQUEST_FAULTS = "chosen moments"  # all faults at injection points
# Stands in for a fault when there is not exactly one leader in a fault-free period
NO_FAULT = "no fault"


class FaultKind(NamedTuple):
    """A fault's name in `-f` and in the table, and its typical duration."""

    name: str
    failovers: float  # how many failover times it takes
    seconds: float  # and how much time besides


STARTUP_TIME = 2.0  # seconds that the fresh replicas of each fault typically need
# In the order of injection
FAULTS = {
    CRASH: FaultKind("crash", 1, 3),
    PAUSE: FaultKind("pause", 2, 3),
    CUT: FaultKind("partition", 2, 3),
    SHUTDOWN: FaultKind("shutdown", 0.5, 3),
    RESTART: FaultKind("backend-restart", 2, 3),
    UPDATE: FaultKind("rolling-update", 0.5, 8),
    LONG_PAUSE: FaultKind(LONG_PAUSE, 2.5, 5),
    FOLLOWER_CRASH: FaultKind(FOLLOWER_CRASH, 0, 4),
    FOLLOWER_PAUSE: FaultKind(FOLLOWER_PAUSE, 2.5, 3),
    FOLLOWER_PARTITION: FaultKind(FOLLOWER_PARTITION, 2.5, 3),
    BACKEND_OUTAGE: FaultKind(BACKEND_OUTAGE, 3, 3),
    MAJORITY_LOSS: FaultKind(MAJORITY_LOSS, 2.5, 3),
    STAGGERED_START: FaultKind(STAGGERED_START, 3, 4),
    CLOCK_FORWARD: FaultKind(CLOCK_FORWARD, 2.5, 6),
    CLOCK_BACK: FaultKind(CLOCK_BACK, 2, 6),
    LATE_CRASH: FaultKind(LATE_CRASH, 3, 12),
    REQUEST_FAULTS: FaultKind("requests", 0, 0),  # `--for` sets their duration
}
BASIC_FAULTS = (CRASH, PAUSE, CUT, SHUTDOWN, RESTART, UPDATE, LATE_CRASH)
CLOCK_FAULTS = (CLOCK_FORWARD, CLOCK_BACK)
ISOLATING = (CUT, FOLLOWER_PARTITION, BACKEND_OUTAGE)
# Faults in which the holder of a lock may leave it behind, so that others wait for it
ABANDONING = (CRASH, PAUSE, SHUTDOWN, LATE_CRASH)
# Faults that depose a leader, which then returns with its state
DEPOSING = (PAUSE, LONG_PAUSE, CUT, RequestFault.PAUSE_BEFORE, RequestFault.PAUSE_AFTER)
# The rows of the faults at injection points
POINT_NAMES: dict[str, str] = {
    RequestFault.PAUSE_BEFORE: "pause at request",
    RequestFault.PAUSE_AFTER: "pause at reply",
    RequestFault.LATE_REPLY: "late reply",
    RequestFault.LOST_REPLY: "lost reply",
    RequestFault.KILL_BEFORE: "crash at request",
    RequestFault.BRIEF_PARTITION: "brief partition",
    RequestFault.SPLIT_CLUSTER: "backend partition",
}


def name_fault(fault: str) -> str:
    """Return the name under which users see a fault."""
    if fault in FAULTS:
        return FAULTS[fault].name
    return POINT_NAMES.get(fault, fault)


def parse_faults(text: str) -> tuple[str, ...]:
    """Return the faults that a list such as `crash,pause` names, in the order of injection.

    Raises:
        ValueError: if a name is unknown.
    """
    known = {kind.name: [fault] for fault, kind in FAULTS.items()}
    known |= {"basic": [*BASIC_FAULTS], "all": [*FAULTS]}
    chosen = set[str]()
    for word in text.split(","):
        name = word.strip()
        if name not in known and name not in FAULTS:
            raise ValueError(f"{name!r} is not a fault; choose from {', '.join(known)}")
        chosen.update(known.get(name, [name]))
    return tuple(fault for fault in FAULTS if fault in chosen)


def list_named(text: str | None) -> list[str]:
    """Return the faults that such a list names one by one, and not as `basic` or `all`."""
    words = {word.strip() for word in (text or "").split(",")}
    return [fault for fault, kind in FAULTS.items() if words & {fault, kind.name}]


def estimate_seconds(faults: Collection[str], failover: float) -> float:
    """Return how long `faults` take if a failover takes `failover` seconds."""
    kinds = [FAULTS[fault] for fault in faults]
    return sum(STARTUP_TIME + kind.failovers * failover + kind.seconds for kind in kinds)
