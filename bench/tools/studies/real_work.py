"""Compare the virtual clock with the wall clock, for handlers that do real work.

    python -m bench.tools.studies.real_work

Two nodes on two idle cores have a machine each, so there the wall clock is right. The study rewrites
its table in bench/docs/studies/accuracy.md. It needs an idle machine, and starts the busy programs itself.
"""

import sys
import warnings
from tempfile import TemporaryDirectory

import pandas as pd

from bench import api
from bench._support.host.info import count_cores, cpu_name
from bench.errors import ElectionBenchWarning
from bench.tools.docs.formatting import format_table, rewrite_section
from bench.tools.studies.virtual_clock import PAGE, busy_machine
from tests import ROOT

HANDLERS = {
    "Greeting": "does nothing",
    "Hashing": "hashes a password",
    "HashingInThread": "hashes it in a thread",
    "Spawning": "starts a Python",
    "Sleeping": "sleeps for 30 ms",
    "Syncing": "writes 4 kB, and calls `fsync`",
    "VeryBulky": "sends 500 kB",
}
WAITS = {
    "SleepingInCommand": "sleeps for 30 ms in `os.system`",
    "SleepingInThread": "sleeps for 30 ms in a new `ThreadPoolExecutor`",
    "SleepingInExecutor": "sleeps for 30 ms in a new `ProcessPoolExecutor`",
    "SleepingInPool": "sleeps for 30 ms in a new `multiprocessing.Pool`",
    "HashingInKeptExecutor": "hashes in a `ProcessPoolExecutor` that it keeps",
}
# Each is a run of its own, since a larger process takes longer to fork
RUNS = [
    {f"{ROOT}/tests/user_algorithms/costly.py:{name}": does for name, does in HANDLERS.items()},
    {f"tests.user_algorithms.waiting:{name}": does for name, does in WAITS.items()},
]
OPTIONS = {"profile": "pipes", "nodes": 2, "faults": "none", "latency": "1ms", "delta": "1s", "trials": 15}
ROUNDS = 4  # in which the three conditions take turns, since the speed of a machine drifts
TOLERATED_FRACTION = 0.1
TOLERATED_MS = 1.0


def measure_latencies(clock: str, seed: int) -> pd.Series:
    """Return the election latency (ms) of each trial, by what its handler does."""
    latencies = []
    for algorithms in RUNS:
        with TemporaryDirectory() as folder, warnings.catch_warnings(action="ignore", category=ElectionBenchWarning):
            run = api.run(algorithms=list(algorithms), clock=clock, seed=seed, out=f"{folder}/run", **OPTIONS)
        latencies.append(1e3 * run.trials.set_index("algorithm")["latency_s"].rename(algorithms))
    return pd.concat(latencies)


def measure_medians() -> pd.DataFrame:
    """Return the median latency (ms) of each handler on the idle wall clock, and on the virtual one."""
    rounds: dict[str, list[pd.Series]] = {"wall": [], "idle": [], "busy": []}
    for seed in range(1, ROUNDS + 1):
        print(f"round {seed} of {ROUNDS}", file=sys.stderr)
        rounds["wall"].append(measure_latencies("wall", seed))
        rounds["idle"].append(measure_latencies("virtual", seed))
        with busy_machine():
            rounds["busy"].append(measure_latencies("virtual", seed))
    medians = {name: pd.concat(parts).groupby(level=0).median() for name, parts in rounds.items()}
    return pd.DataFrame(medians).loc[[*HANDLERS.values(), *WAITS.values()]]


def is_close(virtual_ms: float, wall_ms: float) -> bool:
    return abs(virtual_ms - wall_ms) <= max(TOLERATED_MS, TOLERATED_FRACTION * wall_ms)


def format_medians(medians: pd.DataFrame) -> str:
    rows = []
    close = []
    for does, wall, *virtual in medians.itertuples():
        rows.append([does, f"{wall:.1f}", *(f"{it:.1f} ({it / wall - 1:+z.0%})" for it in virtual)])
        close += [is_close(it, wall) for it in virtual]
    heads = ["latency in ms, if the handler", "wall clock, idle", "virtual clock, idle", "virtual clock, busy"]
    tolerance = f"{TOLERATED_FRACTION:.0%} or {TOLERATED_MS:g} ms"
    agreement = f"{sum(close)} of {len(close)} medians are within {tolerance} of the wall clock's."
    return f"{format_table(heads, rows)}\n\n{agreement} Measured on {count_cores()} cores of {cpu_name()}.\n"


def main() -> int:
    if count_cores() < OPTIONS["nodes"]:
        print("this study needs a core for each of two nodes", file=sys.stderr)
        return 2
    text = format_medians(measure_medians())
    print(text)
    rewrite_section(PAGE, "real-work", text)
    return 0


if __name__ == "__main__":
    sys.exit(main())
