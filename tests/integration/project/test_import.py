"""The name to import: `election_bench` offers everything, whatever else is called `bench` or `algorithms`."""

import os
import subprocess
import sys
from pathlib import Path

import election_bench
import pytest

from algorithms import model
from bench.trial.loader.checksums import hash_sources
from tests import ROOT
from tests.helpers.nightly import parametrize

RUN = """
import bench, election_bench as eb
what = dict(algorithms="bully,rollcall.py:RollCall", nodes=4, faults="none", trials=2, delta="1s")
print(bench.speed, *eb.run(**what, engine="{engine}", out="out").trials["verdict"])
"""
BULLY = (ROOT / "algorithms" / "complete" / "bully.py").read_text()
ROLLCALL = (ROOT / "bench" / "docs" / "programs" / "rollcall.py").read_text()


def run_python(code: str, folder: Path) -> list[str]:
    """Run a script in a folder that is the first on its path, and return the lines that it prints."""
    (folder / "script.py").write_text(code)
    folders = filter(None, [str(ROOT / "bench" / "package"), os.environ.get("PYTHONPATH")])
    path = {"PYTHONPATH": os.pathsep.join(folders)}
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


@pytest.fixture
def library(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Put another `algorithms`, which shares some names of modules with ours, on the path of all interpreters."""
    package = tmp_path / "library" / "algorithms"
    for name in ("__init__", "model", "effects", "node", "graph/__init__", "complete/__init__", "complete/bully"):
        (package / name).parent.mkdir(parents=True, exist_ok=True)
        (package / f"{name}.py").write_text("mine = True\n")
    (package / "sorting.py").write_text("from algorithms.model import mine\n")
    monkeypatch.setenv("PYTHONPATH", str(package.parent))


@pytest.mark.usefixtures("library")
def test_a_copy_of_a_built_in_algorithm_gets_our_model_and_the_rest_of_the_other_package(tmp_path: Path) -> None:
    (tmp_path / "mine.py").write_text(f"{BULLY}\nfrom algorithms.sorting import mine\n")
    code = """
import election_bench as eb
print(*eb.run(algorithms="mine.py", nodes=3, faults="none", trials=1, delta="1s", initiators="all").trials["verdict"])
"""
    assert run_python(code, tmp_path) == ["elected"]


@pytest.mark.usefixtures("library")
def test_the_other_package_changes_no_checksum_and_hides_no_class(tmp_path: Path) -> None:
    code = """
import election_bench as eb, inspect, pickle
from bench.trial.loader.checksums import hash_sources
print(hash_sources("bully"), hash_sources("flood_max"), sep="\\n")
print(pickle.loads(pickle.dumps(eb.Message)) is eb.Message, inspect.getfile(eb.Node))
"""
    expected = [str(hash_sources("bully")), str(hash_sources("flood_max")), f"True {ROOT / 'algorithms' / 'node.py'}"]
    assert run_python(code, tmp_path) == expected


def test_other_imports_are_left_alone(crowded: Path) -> None:
    code = """
import builtins, sys
before = builtins.__import__, list(sys.path)
import election_bench, algorithms, colorsys, rollcall
print(before == (builtins.__import__, sys.path))
for module in (algorithms, colorsys, rollcall):
    print(type(module.__loader__).__name__, module.__builtins__ is vars(builtins))
"""
    assert run_python(code, crowded) == ["True", *["SourceFileLoader True"] * 3]


def test_the_import_loads_no_algorithm_and_no_library(tmp_path: Path) -> None:
    code = "import election_bench, sys\nprint({'algorithms', 'msgspec', 'pandas'} & sys.modules.keys())"
    assert run_python(code, tmp_path) == ["set()"]


def test_all_of_the_model_is_public() -> None:
    assert set(model.__all__) - set(election_bench.__all__) == set()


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
