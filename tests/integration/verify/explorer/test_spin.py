"""Spin is a referee that shares no code with `verify`: both find the same states, and the same mistake.

The folder `spin` has the models. Spin takes events of the nodes in any order, without a reduction.
"""

import re
import subprocess
from pathlib import Path

from bench.verify.explorer.search import find_error
from bench.verify.options import VerifyOptions, make_system
from tests.helpers.needs import need
from tests.helpers.nightly import parametrize

MODELS = Path(__file__).parent / "spin"


def ask_spin(model: str, folder: Path, n: int, *options: str) -> tuple[int, int]:
    """How many states and errors Spin finds with `n` nodes."""
    need("spin", "gcc")

    def run(*command: str) -> str:
        return subprocess.run(command, cwd=folder, check=True, capture_output=True, text=True).stdout

    run("spin", f"-DN={n}", *options, "-a", str(MODELS / f"{model}.pml"))
    run("gcc", "-w", "-DSAFETY", "-DNOREDUCE", "-o", "pan", "pan.c")
    said = run("./pan")
    found = [re.search(pattern, said) for pattern in (r"(\d+) states, stored", r"errors: (\d+)")]
    states, errors = (int(it[1]) for it in found if it)
    return states, errors


def search(algorithm: str, n: int) -> tuple[int, str]:
    """How many states `verify` finds without a reduction, and what is wrong."""
    ids = (1, *range(n, 1, -1))
    question = VerifyOptions(algorithms=(algorithm,), nodes=(n,), crashes=0, initiators="all")
    system = make_system(question, algorithm, ids)
    system.transitions.stop_reducing()
    found = find_error(system, 10_000)
    return found.states, found.violation


@parametrize("n", [3], nightly=[4])
@parametrize("algorithm", ["chang_roberts"], nightly=["dolev_klawe_rodeh"])
def test_spin_finds_the_same_states(algorithm: str, n: int, tmp_path: Path) -> None:
    states, errors = ask_spin(algorithm, tmp_path, n)
    # In Spin all nodes start in one step, and here in n
    assert search(algorithm, n) == (states + n - 1, None)
    assert errors == 0


def test_spin_finds_the_same_mistake(tmp_path: Path) -> None:
    _, errors = ask_spin("chang_roberts", tmp_path, 3, "-DPASSES_ALL")
    _, fault = search("tests.faulty_algorithms.verdicts:PassesAll", 3)
    assert (errors, fault[:11]) == (1, "two leaders")
