"""Compare elections over TCP, on links with real delays, with their simulation, and write the table of methods.

    python -m bench.tools.studies.hosts [DIRECTORY]

It needs network and time namespaces, and an idle machine for two minutes. Runs that DIRECTORY holds are reused.
"""

import subprocess
import sys
from concurrent.futures import ProcessPoolExecutor
from multiprocessing import get_context
from pathlib import Path
from statistics import median
from tempfile import TemporaryDirectory

from bench.runs.projection.projections import median_latencies
from bench.runs.storage.reader import read_manifest, read_rows
from bench.tools.docs.formatting import rewrite_section
from bench.trial.format_names_and_units import algorithm_label
from tests import ROOT
from tests.helpers.dask_cluster import namespace_hosts

PAGE = ROOT / "bench/docs/studies/accuracy.md"
ALGORITHMS = ("bully", "ring", "lamport", "chang_roberts", "randomized", "raft")
FAULTS = {"none": "first election", "leader-crash": "after a crash"}
DELTAS = {"10ms": "30ms", "50ms": "100ms"}  # by the delay of a hop
HOSTS = 5
TRIALS = 5


def run(delay: str, *options: object) -> None:
    grid = ("-a", ",".join(ALGORITHMS), "-n", HOSTS, "-f", ",".join(FAULTS), "-t", TRIALS, "--delta", DELTAS[delay])
    command = [sys.executable, "-m", "bench", "run", "--profile", "pipes", "--no-report", *grid, *options]
    subprocess.run(list(map(str, command)), check=True, stdout=subprocess.DEVNULL)


def measure(delay: str, out: Path) -> None:
    """Make a run across namespaces; this process cannot leave them again."""
    with TemporaryDirectory() as logs, namespace_hosts(Path(logs), HOSTS, delay) as (address, _):
        run(delay, "-e", "hosts", "--cluster", address, "-o", out)


def read_round_trip(folder: Path) -> float:
    """Return the median round trip between the hosts of a run, in ms."""
    hosts = read_manifest(folder).parse_hosts().values()
    return 1e3 * median(time for host in hosts for time in host.round_trips_s.values())


def make_table(folder: Path) -> str:
    heads = []
    cells = {algorithm: [algorithm_label(algorithm)] for algorithm in ALGORITHMS}
    notes = []
    for delay in DELTAS:
        real = folder / delay
        simulated = folder / f"{delay}-simulated"
        if not real.exists():
            with ProcessPoolExecutor(1, get_context("spawn")) as process:
                process.submit(measure, delay, real).result()
        round_trip = read_round_trip(real)
        if not simulated.exists():
            model = ("--cores", "each", "--costs", real, "--latency", f"{round_trip / 2:.3f}ms")
            run(delay, "-e", "simulate", *model, "-o", simulated)
        measured, modelled = (median_latencies(read_rows(it)) for it in (real, simulated))
        errors = []
        for fault, label in FAULTS.items():
            heads.append(f"{delay.replace('ms', ' ms')} a hop, {label}")
            for algorithm in ALGORITHMS:
                one, other = (1e3 * it[algorithm, HOSTS, fault].median for it in (measured, modelled))
                cells[algorithm].append(f"{one:.1f} / {other:.1f}")
                errors.append(abs(other / one - 1))
        clock_error = 1e3 * median(row.clock_error_s for row in read_rows(real))
        found = f"the simulation is off by {median(errors):.1%} in the median, and by {max(errors):.1%} at worst"
        setting = f"Round trip {round_trip:.1f} ms, δ {DELTAS[delay][:-2]} ms, clock error {clock_error:.1f} ms"
        notes.append(f"- {setting}: {found}.")
    rows = [["", *heads], ["---", *["---:"] * len(heads)], *cells.values()]
    machine = f"- {TRIALS} trials a cell; {read_manifest(real).machine.cpu}."
    return "\n".join([*(f"| {' | '.join(row)} |" for row in rows), "", *notes, machine])


def main(folder: Path) -> None:
    table = make_table(folder)
    print(table)
    rewrite_section(PAGE, "hosts", f"\n{table}\n\n")


if __name__ == "__main__":
    with TemporaryDirectory() as temporary:
        main(Path(sys.argv[1] if sys.argv[1:] else temporary))
