"""The name to import: `election_bench` offers everything, whatever else is called `bench` or `algorithms`."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

from bench._support import own_packages as finder
from tests import ROOT
from tests.helpers.nightly import parametrize

RUN = """
import bench, election_bench as eb
what = dict(algorithms="bully,rollcall.py:RollCall", nodes=4, faults="none", trials=2, delta="1s")
print(bench.speed, *eb.run(**what, engine="{engine}", out="out").trials["verdict"])
"""
ROLLCALL = (ROOT / "bench" / "docs" / "programs" / "rollcall.py").read_text()


def run_python(code: str, folder: Path) -> list[str]:
    """Run a script in a folder that is the first on its path, and return the lines that it prints."""
    (folder / "script.py").write_text(code)
    path = {"PYTHONPATH": f"{ROOT / 'bench' / 'package'}"}
    done = subprocess.run(
        [sys.executable, "script.py"], cwd=folder, env=os.environ | path, capture_output=True, text=True, check=False
    )
    assert done.returncode == 0, done.stderr
    return done.stdout.splitlines()


@pytest.fixture
def crowded(tmp_path: Path) -> Path:
    """A folder that has packages of our names."""
    (tmp_path / "bench.py").write_text("speed = 1\n")
    (tmp_path / "algorithms").mkdir()
    (tmp_path / "algorithms" / "__init__.py").write_text("sort = sorted\n")
    (tmp_path / "rollcall.py").write_text(ROLLCALL)
    return tmp_path


@parametrize("engine", ["processes"], nightly=["simulate"])
def test_other_packages_of_our_names_are_not_in_the_way(crowded: Path, engine: str) -> None:
    assert run_python(RUN.format(engine=engine), crowded) == ["1 elected elected elected elected"]


def test_ones_own_package_is_still_there_if_it_was_imported_first(crowded: Path) -> None:
    code = (
        "import algorithms, bench, election_bench as eb\nprint(bench.speed, algorithms.sort('ba'), eb.Node.__module__)"
    )
    assert run_python(code, crowded) == ["1 ['a', 'b'] algorithms.node"]


@parametrize("imports", ["algorithms, election_bench"], nightly=["election_bench, algorithms"])
def test_both_packages_named_algorithms_work(crowded: Path, imports: str) -> None:
    for name in ("sorting", "model", "graph"):  # we have the last two, too
        (crowded / "algorithms" / f"{name}.py").write_text("mine = True\n")
    code = f"""
import warnings, {imports}
from algorithms import graph, model, sort, sorting
what = dict(algorithms="bully,flood_max", nodes=4, faults="none", trials=1, engine="simulate", out="out")
verdicts = election_bench.run(**what).trials["verdict"]
print(graph.mine, model.mine, sorting.mine, *verdicts, "empty slice" in str(warnings.filters))
"""
    assert run_python(code, crowded) == ["True True True elected elected False"]


def test_an_overwritten_package_is_named(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "algorithms").mkdir()
    (tmp_path / "algorithms" / "__init__.py").write_text("sort = sorted\n")
    monkeypatch.setattr(finder, "ROOT", str(tmp_path))
    with pytest.raises(ImportError, match=r"another distribution has overwritten .*/algorithms; install"):
        finder.Finder.find_spec("algorithms")


def test_each_module_is_loaded_once_whatever_its_name(tmp_path: Path) -> None:
    code = """
import election_bench
import algorithms.model, bench.services.model
assert election_bench.Recipe is bench.services.model.Recipe
assert election_bench.Node is algorithms.model.Node
assert all(hasattr(election_bench, name) for name in dir(election_bench))
print("same")
"""
    assert run_python(code, tmp_path) == ["same"]


@pytest.mark.nightly
def test_it_leaves_the_random_numbers_of_a_script_alone(tmp_path: Path) -> None:
    (tmp_path / "dicey.py").write_text(
        ROLLCALL.replace("from", "import random, numpy as np\nfrom", 1).replace(
            "self.called = True", "self.called = random.random() + np.random.rand() > 0"
        )
    )
    code = """
import random, numpy as np
random.seed(1), np.random.seed(1)
before = random.getstate(), str(np.random.get_state())
import election_bench as eb
eb.run(algorithms="dicey.py:RollCall", nodes=4, faults="none", trials=2, engine="simulate", out="out")
print((random.getstate(), str(np.random.get_state())) == before)
"""
    assert run_python(code, tmp_path) == ["True"]
