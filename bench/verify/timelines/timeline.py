"""Define a timeline: the faults of one trial, each with its nodes, its start and its length."""

from enum import StrEnum
from typing import NamedTuple

from bench.trial.faults.parser import Fault, Faults

TICKS_PER_DELTA = 50  # all times of a timeline are whole ticks
SLOW_FACTOR_S = 1e-4  # what a factor of 1 means in the fault `slow`


class Kind(StrEnum):
    """What a fault does. The value names several of them."""

    CRASH = "crashes"
    RESTART = "restarts"
    PAUSE = "pauses"
    ISOLATION = "partitions"
    LINK = "cut links"
    ONE_WAY = "one-way cuts"
    LOSS = "loss"
    DELAY = "delays"
    DUPLICATION = "duplication"
    REORDERING = "reordering"
    SLOW = "slow nodes"
    NONE = "none"  # the trial only keeps running


TAKES_DOWN = (Kind.CRASH, Kind.RESTART)
CUTS = (Kind.ISOLATION, Kind.LINK, Kind.ONE_WAY)
RATES = {Kind.LOSS: "loss", Kind.DUPLICATION: "duplicate", Kind.REORDERING: "reorder"}
FAULT_NAMES = {
    **dict.fromkeys(TAKES_DOWN, "crash"),
    **dict.fromkeys(CUTS, "cut"),
    **RATES,
    Kind.PAUSE: "pause",
    Kind.DELAY: "delay",
    Kind.SLOW: "slow",
    Kind.NONE: "none",
}


class TimedFault(NamedTuple):
    """One fault of a timeline."""

    kind: Kind
    targets: tuple[str, ...] = ()  # nodes or links, such as `leader` and `0-to-2`; none means all
    at: int | None = None  # None if it is in force throughout
    length: int | None = None  # None if it does not end
    amount: int = 0  # the percentage of a rate, or the ticks of a delay

    def is_active(self, time: int) -> bool:
        """Return whether it is in force at a time, including the instant of its end."""
        begin = self.at or 0
        return begin <= time and (self.length is None or time <= begin + self.length)


Timeline = tuple[TimedFault, ...]


def to_faults(timeline: Timeline, delta: float) -> Faults:
    """Return a timeline as `run --faults` takes it; `delta` is in seconds."""
    return tuple(to_fault(fault, delta) for fault in timeline) or (Fault("none"),)


def to_fault(fault: TimedFault, delta: float) -> Fault:
    tick = delta / TICKS_PER_DELTA
    targets = "/".join(fault.targets)

    def format_ticks(ticks: int | None) -> str:
        return "" if ticks is None else f"{ticks * tick * 1e3:.9g}ms"

    if fault.kind in RATES:
        texts = {"": f"{fault.amount / 100:g}", "on": targets}
    elif fault.kind == Kind.DELAY:
        texts = {"": format_ticks(fault.amount), "on": targets}
    elif fault.kind == Kind.SLOW:
        texts = {"node": targets, "factor": f"{fault.amount * tick / SLOW_FACTOR_S:g}"}
    else:
        texts = {"": targets}
    texts |= {"at": format_ticks(fault.at), "for": format_ticks(fault.length)}
    return Fault(FAULT_NAMES[fault.kind], {key: text for key, text in texts.items() if text})


def count_most_down(timeline: Timeline) -> int:
    """Count the nodes that may be down at one time, as if no two crashes hit the same node."""
    crashes = [fault for fault in timeline if fault.kind in TAKES_DOWN]
    most = 0
    for crash in crashes:
        down = sum(len(it.targets) for it in crashes if it.is_active(crash.at or 0))
        most = max(most, down)
    return most


def measure_length(timeline: Timeline) -> int:
    """Return the ticks until the last fault has ended, and its delayed messages have arrived."""
    end = max(((it.at or 0) + (it.length or 0) for it in timeline), default=0)
    return end + sum(it.amount for it in timeline if it.kind == Kind.DELAY)
