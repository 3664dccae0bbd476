"""Find where a user's algorithm reads the real time, which the virtual clock does not keep."""

from algorithms.model import Node
from bench.trial.guards.detect_nondeterminism import REAL_TIME_CLOCKS, is_hashable_function
from bench.trial.guards.reachable_values import Reference, list_reachable

# Arguments of `time.clock_gettime`, which also reads CPU clocks
REAL_TIME_IDS = ("CLOCK_MONOTONIC", "CLOCK_MONOTONIC_RAW", "CLOCK_REALTIME", "CLOCK_BOOTTIME")


def find_real_time(node_class: type[Node]) -> Reference | None:
    """Return a clock that the class can reach through the user's own code, if there is one."""
    return next(filter(is_real_time, list_reachable(node_class)), None)


def is_real_time(reference: Reference) -> bool:
    value, name, _ = reference
    is_function = is_hashable_function(value)
    return (is_function and value in REAL_TIME_CLOCKS) or name.endswith(REAL_TIME_IDS)
