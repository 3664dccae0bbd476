"""A script that measures a class of its own."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

from tests import ROOT
from tests.helpers.projects import CALLER
from tests.integration.trial.loader.test_origin import own_imports as own_imports


@pytest.mark.parametrize(("guard", "says"), [('__name__ == "__main__"', "6 messages"), ("True", "cannot see a class")])
def test_a_script_can_measure_its_own_class_under_a_guard(tmp_path: Path, guard: str, says: str) -> None:
    imports = "from bench.api import name_class\nfrom tests.helpers.projects import count_calls\ncopies = lambda: 3"
    script = tmp_path / "study.py"
    script.write_text(f"{CALLER.format(imports)}\nif {guard}:\n    print(count_calls(name_class(Caller)), 'messages')")
    environment = os.environ | {"PYTHONPATH": str(ROOT)}
    done = subprocess.run([sys.executable, script], capture_output=True, text=True, env=environment, check=False)
    assert says in done.stdout + done.stderr
