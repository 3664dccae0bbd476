"""The program fails cleanly while it starts."""

import os
import subprocess
import sys
from pathlib import Path

from tests import ROOT
from tests.helpers.nightly import parametrize


def test_an_interrupt_before_there_is_a_command_shows_no_traceback() -> None:
    code = "import os, bench.__main__ as it; it.run_cli = lambda: os.kill(os.getpid(), 15); it.main()"
    ended = subprocess.run([sys.executable, "-c", code, "list"], capture_output=True, text=True, check=False, cwd=ROOT)
    assert (ended.returncode, ended.stderr) == (130, "election-bench: interrupted\n")


@parametrize("module", ["cli"], nightly=["commands/catalogue"])
def test_a_module_that_a_full_disk_cut_off_is_no_interrupt(module: str, tmp_path: Path) -> None:
    environment = {**os.environ, "PYTHONPYCACHEPREFIX": str(tmp_path), "PYTHONDONTWRITEBYTECODE": ""}
    command = [sys.executable, "-m", "bench", "list", "faults"]
    subprocess.run(command, cwd=ROOT, env=environment, capture_output=True, check=True)
    (compiled,) = tmp_path.rglob(f"bench/{module}.*.pyc")
    compiled.write_bytes(compiled.read_bytes()[:1000])
    ended = subprocess.run(command, cwd=ROOT, env=environment, capture_output=True, text=True, check=False)
    told = "a module is damaged, perhaps by a full disk; delete the directories named __pycache__"
    assert (ended.returncode, ended.stderr.strip()) == (3, f"election-bench: the harness failed: {told}")
