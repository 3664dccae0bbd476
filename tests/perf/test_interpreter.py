"""Interpreter behaviour that speed depends on: which modules are loaded, garbage collection, specialised bytecode."""

import subprocess
import sys
from pathlib import Path

from tests import ROOT


def test_a_node_process_carries_no_heavy_library() -> None:
    modules = "bench.engines.processes.control.launcher, bench.engines.processes.measure_hop_bound"
    code = f"import sys, {modules}; print(*sys.modules)"
    loaded = subprocess.run(
        [sys.executable, "-c", code], capture_output=True, text=True, check=True, cwd=ROOT
    ).stdout.split()
    assert "bench.engines.processes.node.worker" in loaded
    large = {"pandas", "numpy", "matplotlib", "scipy", "click", "rich", "jinja2", "psutil", "networkx"}
    assert not large.intersection(loaded)
    assert not {"hashlib", "tomllib", "charset_normalizer", "difflib", "importlib.metadata"}.intersection(loaded)


def test_a_command_freezes_its_modules_for_the_garbage_collector() -> None:
    code = "import atexit, gc, bench.__main__ as it; atexit.register(lambda: print(gc.get_freeze_count())); it.main()"
    for words in ("trace -a ring -n 3 -e simulate", "list", "compare nothing nowhere"):
        command = [sys.executable, "-c", code, *words.split()]
        told = subprocess.run(command, capture_output=True, text=True, check=False, cwd=ROOT).stdout
        assert int(told.split()[-1]) > 10_000, words


def test_a_run_without_a_report_loads_no_library_of_reports(tmp_path: Path) -> None:
    words = ("run", "-a", "ring", "-n", "3", "-f", "none", "-t", "1", "--delta", "1s", "--no-report", "-o")
    command = [sys.executable, "-X", "importtime", "-m", "bench", *words, str(tmp_path / "run")]
    told = subprocess.run(command, capture_output=True, text=True, check=True, cwd=ROOT).stderr
    loaded = {line.rpartition("|")[2].strip() for line in told.splitlines()}
    assert "bench.runs.sweep" in loaded
    assert not {
        "pandas",
        "numpy",
        "matplotlib",
        "scipy",
        "rich",
        "jinja2",
        "bench.report.page.html_report",
    }.intersection(loaded)


def test_nodes_are_forked_after_their_bytecode_is_specialised() -> None:
    code = """
import dis, os
from bench.engines.processes.control.launcher import warm_up_interpreter
from bench.engines.processes.node.worker import Worker
def learnt(): return sum(it.opname not in dis.opmap for it in dis.get_instructions(Worker.dispatch, adaptive=True))
print(learnt()); held = os.listdir("/dev/fd"); warm_up_interpreter(); print(learnt(), held == os.listdir("/dev/fd"))
"""
    told = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True, cwd=ROOT).stdout
    before, after, let_go = told.split()
    assert int(before) == 0
    assert int(after) > 10
    assert let_go == "True"


def test_to_verify_needs_no_library_for_figures() -> None:
    code = "import sys, bench.verify.conformance.main, bench.verify.main; print(*sys.modules)"
    loaded = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True, cwd=ROOT).stdout
    assert not {"pandas", "numpy", "matplotlib", "scipy"}.intersection(loaded.split())


def test_a_simulation_loads_no_other_engine() -> None:
    code = (
        "import sys; from bench.runs.engine_registry import get_engine, select_engine; "
        "select_engine('bully', get_engine('simulate')); "
        "sys.exit('bench.services.harness.systems_engine' in sys.modules)"
    )
    assert subprocess.run([sys.executable, "-c", code], cwd=ROOT, check=False).returncode == 0
