"""Name the clocks of real processes, and say where the virtual one cannot serve."""

from enum import StrEnum

from bench.engines.base.interface import Settings
from bench.engines.base.overlay import has_delays
from bench.trial.network.latency import compute_mean_delay, is_model
from bench.trial.resolve import is_users_code
from bench.trial.scenario import find_algorithm, is_program

UNATTRIBUTED_WAIT = "cannot attribute a handler's wait for a process or thread, as in os.system"


class Clock(StrEnum):
    """The values of `--clock`."""

    WALL = "wall"  # real time, which includes the wait for a core
    VIRTUAL = "virtual"  # as if each node had a machine: link delays, timers and its own work


def explain_wall_clock(grid: Settings) -> str | None:
    """Return why a grid cannot run on the virtual clock, with a hint, or None if it can."""
    latency = grid.link_latency
    if not has_delays(grid) or (is_model(latency) and compute_mean_delay(latency, 1.0) == 0):
        return "it needs a delay on all links; add for example --latency 20ms"
    if program := next(filter(is_program, grid.algorithms), None):
        return f"it cannot count the CPU time of the external program {program}; use --clock wall"
    from bench._support.host.work_meter import can_measure_work  # Windows cannot import it

    if not can_measure_work():
        return "this system does not report CPU time precisely enough; use --clock wall"
    return None


def explain_real_time(algorithm: str) -> str | None:
    """Return where an algorithm reads the real time, which the virtual clock skips, or None."""
    if not is_users_code(algorithm) or is_program(algorithm):
        return None
    from bench.trial.guards.real_time import find_real_time  # most runs need none

    use = find_real_time(find_algorithm(algorithm))
    return use and f"the algorithm reads the real time ({use.place})"


def describe_short_times(algorithm: str) -> str:
    """Say what it means that an algorithm had an `UNATTRIBUTED_WAIT` on the virtual clock."""
    wrong = f"the times of {algorithm} may be too short on the virtual clock"
    return f"{wrong}: it {UNATTRIBUTED_WAIT}; use --clock wall"


def counts_only_cpu_time() -> bool:
    """Return whether the virtual clock of this system misses sleep and I/O, as that of macOS."""
    from bench._support.host.work_meter import can_measure_blocking

    return not can_measure_blocking()
