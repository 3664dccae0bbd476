"""In every ordinary layout, every process runs the code that the user gave, or refuses to run."""

import importlib
import os
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from bench._support.host.worker_pool import map_in_order
from bench.engines.base.run_on_dask import read_sources
from bench.engines.processes.launcher_client import LauncherClient
from bench.errors import BadInputError, HarnessError, LoadError
from bench.trial.loader.checksums import find_sources
from bench.trial.loader.infer_class_name import add_class_name
from bench.trial.loader.name_classes import name_class
from bench.trial.loader.origin import adopt, origins
from bench.trial.loader.user_classes import load_class
from bench.trial.resolve import find_algorithm, list_origins, refresh
from tests import ROOT
from tests.helpers.projects import CALLER, count_calls, make_scenario, write_files

LAZY = "def copies():\n    from proj.common import copies\n    return copies()"
ON_PATH = "import os, sys; sys.path.insert(0, os.path.dirname(__file__) + '/../lib'); from common import copies"
PACKAGE = {"proj/__init__.py": "", "proj/algos/__init__.py": ""}
EXPORTING = PACKAGE | {"proj/__init__.py": "from .algos.call import Caller"}
LAYOUTS = {  # the algorithm's file, its import, the file that this means, and other files
    "package": ("proj/algos/call.py", "from proj.common import copies", "proj/common.py", PACKAGE),
    "relative": ("proj/algos/call.py", "from ..common import copies", "proj/common.py", PACKAGE),
    "exported": ("proj/algos/call.py", "from ..common import copies", "proj/common.py", EXPORTING),
    "dotted": ("proj/call.py", "import proj.common; copies = proj.common.copies", "proj/common.py", {}),
    "from its package": ("proj/call.py", "from . import copies", "proj/__init__.py", {}),
    "in __init__": ("proj/__init__.py", "from .common import copies", "proj/common.py", {}),
    "named as its package": ("proj/proj.py", "from proj.common import copies", "proj/common.py", PACKAGE),
    "namespace": ("proj/algos/call.py", "from proj.common import copies", "proj/common.py", {}),
    "relative namespace": ("algos/call.py", "from ..common import copies", "common.py", {}),
    "src": ("src/proj/call.py", "from proj.common import copies", "src/proj/common.py", {}),
    "tests and src": ("tests/call.py", "from proj.common import copies", "src/proj/common.py", {"pyproject.toml": ""}),
    "top of the project": ("scripts/call.py", "from common import copies", "common.py", {}),
    "in a function": ("proj/algos/call.py", LAZY, "proj/common.py", PACKAGE),
    "computed": ("call.py", "copies = __import__('com' + 'mon').copies", "common.py", {}),
    "sys.path": ("algos/call.py", ON_PATH, "lib/common.py", {}),
    "algorithms": ("algorithms/call.py", "from algorithms.common import copies", "algorithms/common.py", {}),
    "bench": ("call.py", "from bench import copies", "bench/__init__.py", {}),
    "unused package": ("proj/call.py", "from common import copies", "proj/common.py", {"proj/__init__.py": "1 / 0"}),
}


@pytest.fixture(autouse=True)
def own_imports(monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    monkeypatch.setattr(sys, "path", [*sys.path])
    yield
    forget_package()
    forget_algorithms()


def forget_package() -> None:
    for name in [name for name in sys.modules if name.partition(".")[0] == "proj"]:
        del sys.modules[name]


def forget_algorithms() -> None:
    origins.clear()
    load_class.cache_clear()
    find_algorithm.cache_clear()


def write_checkout(folder: Path, layout: str, copies: int) -> str:
    """Write a project whose nodes send each message `copies` times, and return its algorithm."""
    file, line, helper, others = LAYOUTS[layout]
    write_files(folder, {**others, file: CALLER.format(line), helper: f"def copies(): return {copies}"})
    return f"{folder / file}:Caller"


@pytest.mark.parametrize("layout", LAYOUTS)
def test_two_checkouts_run_their_own_modules(tmp_path: Path, layout: str, monkeypatch: pytest.MonkeyPatch) -> None:
    old = write_checkout(tmp_path / "v1.0", layout, 1)
    new = write_checkout(tmp_path / "new", layout, 2)
    monkeypatch.chdir(tmp_path / "new")
    sys.path.append(os.getcwd())
    assert [count_calls(name) for name in (new, old, new)] == [4, 2, 4]
    assert tmp_path / "v1.0" / LAYOUTS[layout][2] in find_sources(old).values()
    assert find_sources(old).keys() == find_sources(new).keys()


@pytest.mark.parametrize("layout", LAYOUTS)
def test_another_machine_needs_only_what_is_sent(tmp_path: Path, layout: str, monkeypatch: pytest.MonkeyPatch) -> None:
    name = write_checkout(tmp_path / "client", layout, 3)
    find_algorithm(name)
    sent = [origin.for_other_machine() for origin in list_origins([name, "bully"])]
    write_files(tmp_path / "worker", read_sources([name]))
    (tmp_path / "client").rename(tmp_path / "gone")
    monkeypatch.chdir(tmp_path / "worker")
    forget_algorithms()
    adopt(sent)
    assert count_calls(name) == 6


def test_a_file_is_sent_byte_for_byte(tmp_path: Path) -> None:
    content = b"pass\r\n# Z\xfcrich\r\n"
    (tmp_path / "mine.py").write_bytes(content)
    (text,) = read_sources([f"{tmp_path}/mine.py:Mine"]).values()
    assert text.encode(errors="surrogateescape") == content


def test_a_relative_name_follows_the_working_directory(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    for copies in (1, 2):
        write_checkout(tmp_path / str(copies), "package", copies)
        monkeypatch.chdir(tmp_path / str(copies))
        refresh()
        assert count_calls("proj/algos/call.py:Caller") == 2 * copies


def test_a_module_is_loaded_again_if_one_that_it_imports_was_edited(tmp_path: Path) -> None:
    sys.path.insert(0, str(tmp_path))
    for copies in (1, 10):
        write_checkout(tmp_path, "package", copies)
        refresh()
        assert count_calls("proj.algos.call:Caller") == 2 * copies


def test_classes_of_one_name_stay_apart_in_other_processes(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    write_checkout(tmp_path, "package", 9)
    monkeypatch.chdir(tmp_path)
    classes = []
    for copies in (1, 2):
        write_checkout(tmp_path / str(copies), "package", copies)
        forget_package()
        sys.path.insert(0, str(tmp_path / str(copies)))
        classes.append(importlib.import_module("proj.algos.call").Caller)
        del sys.path[0]
    names = tuple(map(name_class, classes))
    assert list(map(count_calls, names)) == list(map_in_order(count_calls, names)) == [2, 4]
    with LauncherClient(names) as pool:
        assert [count_calls(name, pool.run) for name in names] == [2, 4]


def test_other_processes_refuse_code_that_was_edited(tmp_path: Path) -> None:
    name = write_checkout(tmp_path, "package", 1)
    find_algorithm(name)
    write_checkout(tmp_path, "package", 2)
    with LauncherClient((name,)) as pool, pytest.raises(HarnessError, match=r"common\.py has changed"):
        pool.run(make_scenario(name))
    with pytest.raises(LoadError, match=r"common\.py has changed"):
        list(map_in_order(count_calls, [name]))


def test_a_late_import_refuses_code_that_was_edited(tmp_path: Path) -> None:
    loaded = find_algorithm(write_checkout(tmp_path, "in a function", 1))
    write_checkout(tmp_path, "in a function", 2)
    with pytest.raises(LoadError, match=r"common\.py has changed"):
        sys.modules[loaded.__module__].copies()


def test_a_directory_that_all_users_share_is_not_searched(tmp_path: Path) -> None:
    write_files(tmp_path, {"mine/call.py": CALLER.format("import planted"), "planted.py": "", "setup.py": ""})
    tmp_path.chmod(0o1777)
    with pytest.raises(LoadError, match="No module named 'planted'"):
        find_algorithm(f"{tmp_path}/mine/call.py:Caller")


def test_a_class_in_a_function_is_refused() -> None:
    class Local: ...

    with pytest.raises(BadInputError, match="move it to the top level"):
        name_class(Local)


@pytest.mark.parametrize(
    ("text", "added"),
    [(CALLER, ":Caller"), (f"#!/bin/python\n{CALLER}", ":Caller"), ("#!/bin/python\nclass Mine(Node): ...", "")],
    ids=["class", "class with #!", "program"],
)
def test_an_executable_file_may_hold_a_class(tmp_path: Path, text: str, added: str) -> None:
    file = tmp_path / "call.py"
    file.write_text(text)
    file.chmod(0o755)
    assert add_class_name(str(file)) == f"{file}{added}"


@pytest.mark.nightly
@pytest.mark.parametrize(("guard", "says"), [('__name__ == "__main__"', "6 messages"), ("True", "cannot see a class")])
def test_a_script_can_measure_its_own_class_under_a_guard(tmp_path: Path, guard: str, says: str) -> None:
    imports = "from bench.api import name_class\nfrom tests.helpers.projects import count_calls\ncopies = lambda: 3"
    script = tmp_path / "study.py"
    script.write_text(f"{CALLER.format(imports)}\nif {guard}:\n    print(count_calls(name_class(Caller)), 'messages')")
    environment = os.environ | {"PYTHONPATH": str(ROOT)}
    done = subprocess.run([sys.executable, script], capture_output=True, text=True, env=environment, check=False)
    assert says in done.stdout + done.stderr
