"""From Python: each way to a constant that the caller has set, and a warning on both engines."""

import importlib
import sys

import pytest

from bench import api
from bench.errors import ElectionBenchWarning
from tests.helpers.projects import CALLER, write_files
from tests.integration.trial.test_python_caller import call as call
from tests.integration.trial.test_python_caller import count, edit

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


@pytest.mark.parametrize("way", WAYS)
def test_a_constant_is_found_however_the_class_reads_it(call, tmp_path, way):
    code, constant = WAYS[way]
    write_files(tmp_path, {"lab/call.py": CALLER.format(code), "lab/other/common.py": "FACTOR = 1"})
    importlib.reload(call)
    call.heard = object()  # no global of the class, although it has an attribute of this name
    call.Caller.limit = (float("inf"), frozenset({1}))
    exec(f"{constant} = 2", {"call": call, "common": sys.modules["lab.common"]})
    assert count(call.Caller) == 4


@pytest.mark.parametrize(("engine", "faults"), [("simulate", "none"), ("processes", "leader-crash")])
def test_pairs_in_a_bare_list_run_with_one_warning(call, tmp_path, engine, faults):
    edit(tmp_path, "    id: int", "    id: int\n    path: list")
    edit(tmp_path, "Call(self.id)", "Call(self.id, [(self.id, 0)])")
    with pytest.warns(ElectionBenchWarning, match=r"Call\.path: \[\(\d, 0\)\] arrives as") as said:
        run = api.run(algorithms="lab/call.py", nodes="3,4", faults=faults, trials=2, engine=engine, delta="50ms")
    assert len(said) == 1
    assert set(run.trials["verdict"]) == {"elected"}
