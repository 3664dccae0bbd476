"""From Python, the suite measures the class that it was given, and leaves the interpreter as it was."""

import importlib
import json
import sys

import numpy as np
import pytest

from algorithms import ALGORITHMS
from bench import api
from bench.errors import BadInputError, ElectionBenchWarning
from bench.runs.start_or_resume import resume_run
from bench.runs.storage.reader import read_manifest
from tests.helpers.nightly import parametrize
from tests.helpers.projects import CALLER, write_files

SOURCE = CALLER.format("from lab import common\nfrom election_bench import number\nSEEN = [1]").replace(
    "range(copies())", "range(int(self.copies * self.rounds * common.FACTOR * SEEN[0]))"
)
SOURCE = SOURCE.replace("    messages =", "    copies = 1\n    rounds = number(1, 1, 'calls')\n    messages =")

WAYS = {  # to a constant: the code that defines `copies`, and how the caller sets that to 2
    "decorator": (
        "import functools\ndef d(f): return functools.wraps(f)(lambda: f())\nK = 1\n@d\ndef copies(): return K",
        "call.K",
    ),
    "late import": ("def copies():\n    from lab import common\n    return common.FACTOR", "common.FACTOR"),
    "namesakes": (
        "import lab.common, lab.other.common as c\ndef copies(): return lab.common.FACTOR * c.FACTOR",
        "common.FACTOR",
    ),
    "object": ("class Cfg: k = 1\nCFG = Cfg()\ndef copies(): return CFG.k", "call.Cfg.k"),
    "table": (
        "from functools import partial\nK = 1\nT = {0: partial(lambda: K)}\ndef copies(): return T[0]()",
        "call.K",
    ),
}


@pytest.fixture
def call(tmp_path, monkeypatch):
    """The user's module, imported as a program would."""
    write_files(tmp_path, {"lab/__init__.py": "", "lab/common.py": "FACTOR = 1", "lab/call.py": SOURCE})
    monkeypatch.chdir(tmp_path)
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.setenv("PYTHONDONTWRITEBYTECODE", "1")
    monkeypatch.setattr(sys, "dont_write_bytecode", True)
    yield importlib.import_module("lab.call")
    for name in [name for name in sys.modules if name.partition(".")[0] == "lab"]:
        del sys.modules[name]


def count(algorithm, engine="simulate", **more):
    run = api.run(
        profile="pipes", algorithms=algorithm, nodes=2, faults="none", trials=1, engine=engine, delta="50ms", **more
    )
    return int(run.trials["messages"].max())


def edit(tmp_path, old, new):
    file = tmp_path / "lab/call.py"
    file.write_text(file.read_text().replace(old, new))


@parametrize("engine", ["processes"], nightly=["simulate"])
def test_constants_that_the_caller_has_set_are_measured_and_recorded(call, tmp_path, monkeypatch, engine):
    call.Caller.copies = np.int64(2)
    call.Caller.rounds = 3
    monkeypatch.setattr(call.common, "FACTOR", 5)
    call.SEEN[0] = 7
    assert count(call.Caller, engine, out="run") == 2 * (2 * 3 * 5 * 7)
    assert "Caller.copies = 2" in json.loads((tmp_path / "run/manifest.json").read_text())["sources"]["lab.call:Caller"]
    with pytest.raises(BadInputError, match=r"Caller\.copies = 2 has changed"):
        resume_run(read_manifest(tmp_path / "run").settings, tmp_path / "run")


@pytest.mark.nightly
def test_a_value_that_the_caller_has_set_is_the_default_of_a_property(call, tmp_path):
    edit(tmp_path, "import number", "import number, per_node")
    edit(tmp_path, "copies = 1", "copies = per_node(1, 'of each call')")
    node_class = importlib.reload(call).Caller
    node_class.copies = np.int64(3)
    assert [count(node_class), count(node_class, properties={"copies": 2})] == [6, 4]


def test_a_name_means_the_file_and_not_the_imported_module(call, tmp_path):
    edit(tmp_path, "copies = 1", "copies = 5")
    assert count("lab.call:Caller") == 10


@pytest.mark.nightly
def test_a_name_means_the_file_as_it_is_now(call, tmp_path):
    call.Caller.copies = 2
    assert [count(call.Caller), count("lab.call:Caller"), count("lab/call.py")] == [4, 2, 2]
    edit(tmp_path, "copies = 1", "copies = 5")
    assert [count(call.Caller), count("lab.call:Caller"), count("lab/call.py")] == [4, 10, 10]


@parametrize("change", ["edit"], nightly=["patch", "old class"])
def test_other_code_than_the_file_has_gives_a_warning(call, tmp_path, change):
    given = call.Caller
    if change == "patch":
        given.on_start = lambda self: None
    else:
        edit(tmp_path, "range(int(", "range(3 * int(")
    if change == "old class":
        importlib.reload(call)
    with pytest.warns(ElectionBenchWarning, match=r"measuring call\.py as it is on disk: Caller\.on_start") as said:
        assert count(given) == (2 if change == "patch" else 6)
    assert [it.filename for it in said] == [__file__]


@parametrize("algorithm", ["lab/call.py"], nightly=[None, "lab.call:Caller", "lab.call:Missing"])
def test_the_interpreter_is_left_as_it_was(call, algorithm):
    def describe():
        modules = {name: it for name, it in sys.modules.items() if "lab" in name.replace(",", ".").split(".")}
        spaces = [dict(vars(it)) for it in (*modules.values(), call.Caller)]
        return modules, spaces, type(call.SEEN), list(sys.path), list(sys.meta_path)

    count("bully")  # libraries add their own finders
    before = describe()
    if algorithm == "lab.call:Missing":
        with pytest.raises(BadInputError):
            count(algorithm)
    else:
        count(algorithm or call.Caller)
    assert describe() == before


def test_a_patched_built_in_algorithm_gives_a_warning(call, monkeypatch):
    monkeypatch.setattr(ALGORITHMS["ring"], "on_start", lambda self: None)
    with pytest.warns(ElectionBenchWarning, match=r"do not see that Ring\.on_start has been replaced"):
        api.run(algorithms=ALGORITHMS["ring"], nodes=2, faults="none", trials=1, engine="simulate")


@pytest.mark.nightly
@pytest.mark.parametrize("way", WAYS)
def test_a_constant_is_found_however_the_class_reads_it(call, tmp_path, way):
    code, constant = WAYS[way]
    write_files(tmp_path, {"lab/call.py": CALLER.format(code), "lab/other/common.py": "FACTOR = 1"})
    importlib.reload(call)
    call.heard = object()  # no global of the class, although it has an attribute of this name
    call.Caller.limit = (float("inf"), frozenset({1}))
    exec(f"{constant} = 2", {"call": call, "common": sys.modules["lab.common"]})
    assert count(call.Caller) == 4


@parametrize(("engine", "faults"), [("simulate", "none")], nightly=[("processes", "leader-crash")])
def test_pairs_in_a_bare_list_run_with_one_warning(call, tmp_path, engine, faults):
    edit(tmp_path, "    id: int", "    id: int\n    path: list")
    edit(tmp_path, "Call(self.id)", "Call(self.id, [(self.id, 0)])")
    with pytest.warns(ElectionBenchWarning, match=r"Call\.path: \[\(\d, 0\)\] arrives as") as said:
        run = api.run(
            profile="pipes", algorithms="lab/call.py", nodes="3,4", faults=faults, trials=2, engine=engine, delta="50ms"
        )
    assert len(said) == 1
    assert set(run.trials["verdict"]) == {"elected"}


@pytest.mark.nightly
def test_a_worker_does_not_repeat_the_warning_of_a_clock(call, tmp_path):
    edit(tmp_path, "Call(self.id)", "Call(self.id + 0 * int(time.process_time()))")
    edit(tmp_path, "SEEN = [1]", "import time\nSEEN = [1]")
    with pytest.warns(ElectionBenchWarning, match="process_time may give other results") as said:
        count("lab/call.py")
    assert len(said) == 1


@parametrize("engine", ["simulate"], nightly=["processes"])
def test_a_class_may_come_from_a_directory_without_init_inside_a_package(call, tmp_path, engine):
    write_files(tmp_path, {"lab/bare/inner/deep.py": SOURCE})
    importlib.invalidate_caches()
    deep = importlib.import_module("lab.bare.inner.deep")
    modules = {name: it for name, it in sys.modules.items() if name.partition(".")[0] == "lab"}
    deep.Caller.copies = 3
    assert count(deep.Caller, engine) == 6
    assert {name: sys.modules[name] for name in modules} == modules
    assert sys.modules["lab"].bare.inner.deep is deep
