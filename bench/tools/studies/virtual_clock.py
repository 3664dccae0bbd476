"""Compare leader crashes on the virtual clock with their simulation, on an idle and on a busy machine.

    python -m bench.tools.studies.virtual_clock

It rewrites its table in bench/docs/studies/accuracy.md, and exits 1 if a trial ends otherwise than in the
simulator. It needs an idle machine, and starts the busy programs itself.
"""

import subprocess
import sys
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from tempfile import TemporaryDirectory

import pandas as pd

from bench import api
from bench._support.host.info import count_cores, cpu_name
from bench.tools.docs.formatting import format_table, rewrite_section
from bench.trial.format_names_and_units import algorithm_label
from tests import ROOT

PAGE = ROOT / "bench/docs/studies/accuracy.md"
TRIALS = {5: 9, 8: 9, 16: 9, 32: 9, 64: 5, 128: 1, 256: 1}  # by nodes
MAX_BUSY_NODES = 32
BUSY_PROGRAMS = 8
# It ends with its parent, however that ends
BUSY_PROGRAM = "import os\nparent = os.getppid()\nwhile os.getppid() == parent: sum(range(10_000))"
VERDICT = ["verdict", "outcome", "violations", "within_model"]


@contextmanager
def busy_machine() -> Iterator[None]:
    with ExitStack() as programs:
        for _ in range(BUSY_PROGRAMS):
            program = programs.enter_context(subprocess.Popen([sys.executable, "-c", BUSY_PROGRAM]))
            programs.callback(program.kill)
        yield


def run_crashes(sizes: list[int], engine: str) -> pd.DataFrame:
    """Return the trials of the default profile's algorithms, by size, algorithm and repetition."""
    runs = []
    for n in sizes:
        print(f"{n} nodes: {engine}", file=sys.stderr)
        with TemporaryDirectory() as folder:
            options = {"nodes": n, "faults": "leader-crash", "trials": TRIALS[n], "engine": engine}
            runs.append(api.run(profile="default", out=f"{folder}/run", **options).trials)
    return pd.concat(runs).set_index(["n", "algorithm", "rep"])


def median_downtimes(trials: pd.DataFrame) -> pd.Series:
    return trials.groupby(["n", "algorithm"], sort=False)["downtime_s"].median()


def list_rows(trials: pd.DataFrame, expected: pd.DataFrame, label: str) -> Iterator[list[str]]:
    """Yield for each size the median downtimes, and by how much they exceed the `expected` ones."""
    others = median_downtimes(expected)
    for n, times in median_downtimes(trials).groupby("n"):
        cells = [f"{1e3 * time:,.0f} ({time / others[cell] - 1:+z.1%})" for cell, time in times.items()]
        yield [f"{n} nodes, {label}", *cells]


def list_differing(real: pd.DataFrame, simulated: pd.DataFrame, columns: list[str]) -> pd.DataFrame:
    """Return the real trials that differ from their simulation in one of these columns."""
    differs = real[columns].to_numpy() != simulated.loc[real.index, columns].to_numpy()
    return real.loc[differs.any(axis=1), columns]


def main() -> int:
    simulated = run_crashes(list(TRIALS), "simulate")
    idle = run_crashes(list(TRIALS), "processes")
    with busy_machine():
        busy = run_crashes([n for n in TRIALS if n <= MAX_BUSY_NODES], "processes")

    real = pd.concat([idle, busy])
    other_verdicts = list_differing(real, simulated, VERDICT)
    verdicts = len(real) - len(other_verdicts)
    counts = len(real) - len(list_differing(real, simulated, ["messages"]))
    heads = ["downtime, ms", *map(algorithm_label, idle.index.unique("algorithm"))]
    table = format_table(heads, [*list_rows(idle, simulated, "idle"), *list_rows(busy, idle, "busy")])
    agreement = f"Of {len(real)} trials, {verdicts} have the simulator's verdict, and {counts} its message count."
    text = f"{table}\n\n{agreement} Measured on {count_cores()} cores of {cpu_name()}.\n"
    print(text)
    rewrite_section(PAGE, "virtual-clock", text)
    if other_verdicts.empty:
        return 0
    print(f"These trials end otherwise than in the simulator:\n{other_verdicts.to_string()}")
    return 1


if __name__ == "__main__":
    sys.exit(main())
