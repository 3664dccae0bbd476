"""Order the faults of real systems, and divide them into tables that fit a phone."""

from collections.abc import Iterator
from itertools import groupby

from bench.trial.faults.spec import read_fault

MAX_COLUMNS = 6
FAILOVER_TITLE = "Failover time after a fault of the leader"
DISTANCE_TITLE = "Failover time after a leader crash, by the delay between servers"
OTHER_TITLE = "Leaderless time in other cases"
TABLES = {  # by title, the faults in their order
    FAILOVER_TITLE: (
        "leader-crash",
        "pause:leader",
        "partition:leader-alone",
        "power-loss",
        "leader-leave",
    ),
    "Leaderless time after a fault of the backend": (
        "service-crash",
        "service-pause",
        "service-cut",
        "service-split",
        "lost-answer",
        "leader-crash+service-crash",
    ),
    DISTANCE_TITLE: tuple(f"leader-crash+delay:{delay}ms" for delay in (5, 50, 150, 300)),
    OTHER_TITLE: (
        "none",
        "rolling-update",
        "clock:all,ahead=1h",
        "clock:leader,back=1h",
        "starve:0.05",
    ),
}
FAULT_ORDER = [fault for faults in TABLES.values() for fault in faults]
CHART_FAULTS = ("leader-crash", "pause:leader", "partition:leader-alone")


def table_title(fault: str) -> str:
    """Return the title of the table that shows a fault."""
    kind = read_fault(fault).kind
    for title, faults in TABLES.items():
        if kind in faults:
            return title
    return OTHER_TITLE


def shows_failover(fault: str) -> bool:
    """Return whether a fault's column has the failover time, and not the leaderless time."""
    return table_title(fault) in (FAILOVER_TITLE, DISTANCE_TITLE)


def column_order(fault: str) -> tuple[int, float]:
    """Return the sort key of a fault: as in `FAULT_ORDER`, then by duration."""
    spec = read_fault(fault)
    rank = [*FAULT_ORDER, spec.kind].index(spec.kind)
    return rank, spec.duration.number if spec.duration else 0


def divide_columns(faults: list[str]) -> Iterator[tuple[str, list[int]]]:
    """Divide the sorted faults of a matrix into tables, and yield the title and columns of each."""
    for title, group in groupby(range(len(faults)), lambda column: table_title(faults[column])):
        columns = list(group)
        for first in range(0, len(columns), MAX_COLUMNS):
            yield title, columns[first : first + MAX_COLUMNS]


def list_chart_columns(faults: list[str]) -> list[int]:
    """Return the columns that the chart shows: the longest of each of `CHART_FAULTS`."""
    last = {read_fault(fault).kind: column for column, fault in enumerate(faults)}
    return [last[kind] for kind in CHART_FAULTS if kind in last]
