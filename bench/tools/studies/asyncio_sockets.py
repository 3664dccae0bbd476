"""Compare the failovers of two asyncio programs on real sockets with those in the suite.

    python -m bench.tools.studies.asyncio_sockets [--clusters N] [DIRECTORY]

It rewrites the figures of bench/docs/studies/asyncio-sockets.md, and needs Linux and an idle machine.
The trials are kept in DIRECTORY, and those that it already holds are reused.
"""

import json
import os
import subprocess
import sys
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory

import click
import numpy as np
import pandas as pd
from scipy.stats import bootstrap

from bench import api
from bench._support.host.info import count_cores, cpu_name
from bench.tools.docs.formatting import format_table, rewrite_section
from bench.tools.studies import loopback
from tests import ROOT
from tests.helpers.asyncio_programs import BALLOT, VOTE

PAGE = ROOT / "bench/docs/studies/asyncio-sockets.md"
PROGRAMS = {"datagrams": BALLOT, "streams": VOTE}
SOCKET_TRIALS = 360
ENGINE_TRIALS = {"simulate": 600, "processes": 100}
# The column, the statistic and the format of each figure
FIGURES = {
    "median failover time": ("failover_ms", np.median, "{:.0f} ms"),
    "median downtime": ("downtime_ms", np.median, "{:.0f} ms"),
    "mean messages": ("messages", np.mean, "{:.1f}"),
}
SPIN = """
import os, sys
os.sched_setscheduler(0, os.SCHED_IDLE, os.sched_param(0))
while os.getppid() == int(sys.argv[1]):
    pass
"""


@contextmanager
def keeping_cores_awake() -> Iterator[None]:
    """Fill each core's idle time. The idle core of a virtual machine took 3 to 11 ms to wake up."""
    with ExitStack() as stack:
        for _ in range(count_cores()):
            spinner = stack.enter_context(subprocess.Popen([sys.executable, "-c", SPIN, str(os.getpid())]))
            stack.callback(spinner.kill)
        yield


def run_clusters(algorithm: str, seeds: range) -> list[dict]:
    # An interpreter of its own, so that a node has none of the suite's modules, and is quick to fork
    command = [sys.executable, "-m", loopback.__name__, algorithm, *map(str, seeds)]
    output = subprocess.run(command, cwd=ROOT, check=True, stdout=subprocess.PIPE).stdout
    return [json.loads(line) for line in output.splitlines()]


def measure_sockets(folder: Path, clusters: int, name: str) -> pd.DataFrame:
    file = folder / f"{name}-sockets.csv"
    if not file.exists():
        shares = [range(first, SOCKET_TRIALS, clusters) for first in range(clusters)]
        with ThreadPoolExecutor(clusters) as pool:
            parts = pool.map(partial(run_clusters, PROGRAMS[name]), shares)
            pd.concat(map(pd.DataFrame, parts)).to_csv(file, index=False)
    return in_ms(pd.read_csv(file))


def measure_engine(folder: Path, algorithm: str, engine: str) -> pd.DataFrame:
    out = folder / f"{algorithm.rpartition(':')[2]}-{engine}"
    if not out.exists():
        print(out.name, file=sys.stderr)
        conditions = {"nodes": loopback.NODES, "faults": "leader-crash", "latency": f"{loopback.DELAY_S}s"}
        api.run(algorithms=algorithm, engine=engine, trials=ENGINE_TRIALS[engine], out=out, **conditions)
    return in_ms(api.read(out).trials)


def in_ms(trials: pd.DataFrame) -> pd.DataFrame:
    return trials.copy().assign(failover_ms=1e3 * trials["failover_s"], downtime_ms=1e3 * trials["downtime_s"])


def format_difference(suite: pd.Series, real: pd.Series, statistic) -> str:
    """Format by how much the suite's figure exceeds the real one, with a 95% interval."""

    def excess(one, other, axis=-1):
        return statistic(one, axis=axis) / statistic(other, axis=axis) - 1

    samples = (suite.to_numpy(float), real.to_numpy(float))
    low, high = bootstrap(samples, excess, method="percentile", random_state=1).confidence_interval
    return f"{excess(*samples):+z.0%} ({low:+z.0%} to {high:+z.0%})"


def compare(figure: str, real: pd.DataFrame, engines: list[pd.DataFrame]) -> list[str]:
    """Return the cells of a figure: on sockets, and on each engine with its difference."""
    column, statistic, form = FIGURES[figure]
    cells = [form.format(statistic(real[column]))]
    for trials in engines:
        cells += [form.format(statistic(trials[column])), format_difference(trials[column], real[column], statistic)]
    return cells


def format_study(folder: Path, clusters: int) -> str:
    print("on sockets", file=sys.stderr)
    with keeping_cores_awake(), ThreadPoolExecutor() as pool:
        real = dict(zip(PROGRAMS, pool.map(partial(measure_sockets, folder, clusters), PROGRAMS), strict=True))
    suite = {name: [measure_engine(folder, PROGRAMS[name], it) for it in ENGINE_TRIALS] for name in PROGRAMS}
    rows = [[f"{name}: {it}", *compare(it, real[name], suite[name])] for name in PROGRAMS for it in FIGURES]

    to_running = real["streams"].eval("messages = messages - to_stopped")
    rows.append(["streams: mean messages to running nodes", *compare("mean messages", to_running, suite["streams"])])

    heads = ["", "sockets", "simulator", "difference", "real processes", "difference"]
    simulated, on_processes = ENGINE_TRIALS.values()
    trials = f"{SOCKET_TRIALS} trials on sockets, {simulated} in the simulator and {on_processes} on real processes"
    late_ms = 1e3 * pd.concat(real.values())["late_s"].mean()
    machine = f"{count_cores()} cores of {cpu_name()}, where a sleeping process woke {late_ms:.1f} ms late on average"
    return f"\n{format_table(heads, rows)}\n\nEach program had {trials}.\nMeasured on {machine}.\n\n"


@click.command()
@click.option("--clusters", default=4, type=click.IntRange(1), help="Of each program on sockets at a time.")
@click.argument("directory", required=False, type=Path)
def main(clusters: int, directory: Path | None) -> None:
    with TemporaryDirectory() as temporary:
        folder = directory or Path(temporary)
        folder.mkdir(parents=True, exist_ok=True)
        text = format_study(folder, clusters)
    print(text)
    rewrite_section(PAGE, "asyncio-sockets", text)


if __name__ == "__main__":
    main()
