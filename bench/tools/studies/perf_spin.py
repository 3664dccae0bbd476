"""Compare the CPU time of `verify` with that of Spin on the same state space."""

import os
import resource
import subprocess
import sys
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory

from bench.commands.calibrate.measure_overhead import MeasurementPair
from bench.commands.calibrate.reference_programs import ReferenceUnavailableError, measure_command
from tests import ROOT

NOTHING_WRONG = (0, 3)  # 3: not all was searched
MODEL = ROOT / "tests" / "integration" / "verify" / "explorer" / "spin" / "chang_roberts.pml"


def measure_children(command: tuple[str, ...], folder: Path) -> float:
    """Measure the CPU time of a command and all that it starts, in seconds."""
    environment = {name: value for name, value in os.environ.items() if name != "PYTHONDONTWRITEBYTECODE"}
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    done = subprocess.run(command, cwd=folder, env=environment, capture_output=True, text=True, check=False)
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    if done.returncode not in NOTHING_WRONG:
        raise RuntimeError(f"{' '.join(command)} ended with {done.returncode}: {done.stderr}")
    return after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime


def measure_suite(words: str, source: Path) -> float:
    """Measure the CPU time of `election-bench` with these words."""
    with TemporaryDirectory() as out:
        command = (sys.executable, "-m", "bench", *words.split(), "--out", f"{out}/new")
        return measure_children(command, source)


def verify_and_spin(nodes: int) -> MeasurementPair:
    """Measure the CPU time in which `verify` and Spin search all elections of Chang–Roberts on one ring."""
    ids = ",".join(map(str, (1, *range(nodes, 1, -1))))
    words = f"verify -a chang_roberts -n {nodes} --crashes 0 --initiators all --ids {ids} --timelines 0"
    with TemporaryDirectory() as name:
        folder = Path(name)
        try:
            subprocess.run(("spin", f"-DN={nodes}", "-a", str(MODEL)), cwd=folder, check=True, capture_output=True)
        except OSError:
            raise ReferenceUnavailableError("Spin is not installed") from None
        searcher = folder / "pan"
        measure_command("gcc", "-w", "-O2", "-DSAFETY", "-DNOREDUCE", "-o", searcher, folder / "pan.c")
        search = (str(searcher), "-m100000")
        yield partial(measure_suite, words, ROOT), partial(measure_children, search, folder)
