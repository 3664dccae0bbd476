"""Measure the suite's overhead against reference programs.

Measurements alternate between the suite and the reference, so that drift affects both.

A hop is nearly all Python: 72% of its CPU time is spent in the interpreter and 17% in the kernel,
and no node takes a first-touch page fault. It takes 90 µs on a virtual machine with slow wake-ups,
and 24 µs on another. These changes were also tried there [measured]:

    all nodes on one core                       14 % less, but then no two nodes work at once
    each half of the ring on a core of its own   9 % less: not worth a rule for each topology
    Debian's Python 3.11, not one compiled here  9 % less
    Python 3.12 or 3.13                          no change
    reading 4 KiB at once instead of 64          no change
    reading into a reused buffer                 3 % less
"""

import os
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from functools import partial
from pathlib import Path
from statistics import median
from tempfile import TemporaryDirectory
from typing import NamedTuple

import psutil

from bench.commands.calibrate.reference_programs import (
    PIPES,
    ReferenceUnavailableError,
    compile_c,
    measure_command,
    measure_python,
)
from bench.engines.processes.launcher_client import LauncherClient
from bench.engines.processes.measure_hop_bound import (
    BURST,
    HOP_ALGORITHM,
    make_fault_free_scenario,
    measure_delta,
    measure_hop,
    observe,
    time_burst,
)

RING_SIZE = 64  # nodes of the ring and of the burst
Measurement = Callable[[], float]  # seconds, or bytes
MeasurementPair = Iterator[tuple[Measurement, Measurement]]  # yields once, then cleans up
UNIT_FACTORS = {"s": 1.0, "ms": 1e3, "µs": 1e6, "MB": 1e-6}


# -- what is measured: each function makes both sides ready ----------------------------------------


def hop_and_c(cold: bool) -> MeasurementPair:
    """Compare a hop (the median of 15 announcements) with 15 rounds of a ring in C.

    The C processes are warm or `cold`.
    """
    with TemporaryDirectory() as folder, LauncherClient((HOP_ALGORITHM,)) as engine:
        program = compile_c(PIPES, Path(folder))
        engine.open(RING_SIZE)
        yield (
            lambda: median(measure_hop(engine, RING_SIZE, 15)),
            lambda: measure_command(program, str(RING_SIZE), "15")[cold],
        )


def hop_and_multiprocessing() -> MeasurementPair:
    """Compare a hop with a ring written naively with `multiprocessing`."""
    with LauncherClient((HOP_ALGORITHM,)) as engine:
        engine.open(RING_SIZE)
        yield (
            lambda: median(measure_hop(engine, RING_SIZE, 15)),
            lambda: measure_python("circulate_naively", RING_SIZE, 15)[0],
        )


def start_and_forks(n: int) -> MeasurementPair:
    """Compare starting `n` nodes, up to the barrier, with forking as many processes."""
    with LauncherClient((HOP_ALGORITHM,)) as engine:
        yield lambda: engine.open(n).seconds, lambda: measure_python("fork_bare", n)[0]


def trials_and_fresh_clusters() -> MeasurementPair:
    """Compare the mean time of an 8-node trial on reused and on fresh processes."""
    scenario = make_fault_free_scenario(HOP_ALGORITHM, 8)

    def run(trials: int, fresh: bool) -> float:
        began = time.monotonic()
        for _ in range(trials):
            if fresh:
                engine.open(8)
            observe(engine, scenario)
        return (time.monotonic() - began) / trials

    with LauncherClient((HOP_ALGORITHM,)) as engine:
        yield partial(run, 100, False), partial(run, 5, True)


# -- the table -------------------------------------------------------------------------------------


class SpeedRow(NamedTuple):
    """One line of the table."""

    what: str
    against: str
    prepare: Callable[[], MeasurementPair]  # sets up both measurements
    repetitions: int  # after a warm-up
    unit: str  # of the numbers shown
    bound: float  # the goal for the ratio: a maximum, or a minimum if `faster`
    faster: bool = False  # the ratio is the suite's speedup, not its slowdown

    @property
    def goal(self) -> str:
        """Return the bound in words."""
        if self.faster:
            return f"at least {self.bound:g} times faster"
        return f"at most {self.bound:g}"


HOP_TITLE = f"one hop, {RING_SIZE}-node ring, full logging"
START_TITLE = "start of {} nodes, complete, to the barrier"
FORKS_TITLE = "a bare os.fork loop, same pipes"
SPEED_ROWS = {
    "hop": SpeedRow(HOP_TITLE, "C pipes, warm", partial(hop_and_c, False), 21, "µs", 10),
    "cold hop": SpeedRow(HOP_TITLE, "C pipes, cold", partial(hop_and_c, True), 21, "µs", 6),
    "naive": SpeedRow(
        HOP_TITLE,
        "naive multiprocessing, pickled objects",
        hop_and_multiprocessing,
        repetitions=21,
        unit="µs",
        bound=3,
        faster=True,
    ),
    "start 256": SpeedRow(
        START_TITLE.format(256),
        FORKS_TITLE,
        partial(start_and_forks, 256),
        repetitions=5,
        unit="s",
        bound=1.6,
    ),
    "trials": SpeedRow(
        "a trial, n = 8, processes reused",
        "a fresh cluster each trial",
        trials_and_fresh_clusters,
        repetitions=7,
        unit="ms",
        bound=8,
        faster=True,
    ),
}
SPEED_COLUMNS = ("what", "ours", "against", "theirs", "ratio", "goal", "met", "load")


def measure_row(row: SpeedRow) -> dict[str, str]:
    """Measure both sides alternately, and return the line of the table by column."""
    line = dict.fromkeys(SPEED_COLUMNS, "")
    line |= {"what": row.what, "against": row.against, "goal": row.goal}
    try:
        with contextmanager(row.prepare)() as (ours, theirs):
            ours()  # warm up both sides
            theirs()
            pairs = [(ours(), theirs()) for _ in range(row.repetitions)]
    except ReferenceUnavailableError as reason:
        return line | {"theirs": f"skipped: {reason}"}
    if row.faster:
        ratios = [their / our for our, their in pairs]
        is_met = median(ratios) >= row.bound
    else:
        ratios = [our / their for our, their in pairs]
        is_met = median(ratios) <= row.bound
    load, _, _ = os.getloadavg()
    return line | {
        "ours": format_median([our for our, _ in pairs], row.unit),
        "theirs": format_median([their for _, their in pairs], row.unit),
        "ratio": f"{median(ratios):.2f} ({min(ratios):.2f} to {max(ratios):.2f})",
        "met": "yes" if is_met else "NO",
        "load": f"{load:.1f}",
    }


def format_median(values: Sequence[float], unit: str) -> str:
    """Format the median of seconds or bytes in `unit`."""
    return f"{UNIT_FACTORS[unit] * median(values):,.4g} {unit}"


def measure_machine(sizes: Sequence[int], quick: bool = False) -> list[dict[str, str]]:
    """Return the rows of `election-bench calibrate`, with the delta for each of `sizes`.

    If `quick`, return only the deltas.
    """
    lines = [] if quick else [measure_row(row) for row in SPEED_ROWS.values()]
    with LauncherClient((BURST,)) as engine:
        for n, calibration in measure_delta(engine, sizes).items():
            lines.append(
                {
                    "what": f"δ for {n} nodes",
                    "ours": f"{1e3 * calibration.delta_s:.3g} ms",
                    "against": "n² messages at once",
                    "theirs": f"{1e3 * calibration.burst_s:.3g} ms",
                }
            )
        if not quick:
            with suppress(psutil.AccessDenied):  # macOS tells only root
                lines.append(measure_memory(engine))
    return [dict.fromkeys(SPEED_COLUMNS, "") | line for line in lines]


def measure_memory(engine: LauncherClient) -> dict[str, str]:
    """Return the line for the private memory (USS) of one node."""
    engine.open(256)
    time_burst(engine, 256)
    # Not the pids from `open`: a trial that was disturbed is repeated on new processes
    nodes = psutil.Process(engine.launcher).children()
    uss = [1e-6 * node.memory_full_info().uss for node in nodes]
    return {
        "what": "memory of one node of 256 (USS)",
        "ours": f"{median(uss):.3g} MB",
        "theirs": f"{min(uss):.3g} to {max(uss):.3g} MB",
    }
