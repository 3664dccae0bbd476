"""The survivors of many storms agree on one leader, and the study runs as a program."""

import subprocess
import sys

import pytest

from tests import ROOT
from tests.integration.tools.studies.test_survivors import check
from tests.tools.studies.survivors import TRIALS


@pytest.mark.parametrize("algorithm", TRIALS)
def test_survivors_of_many_storms_agree_on_one_leader(algorithm: str) -> None:
    check(algorithm, TRIALS[algorithm] // 10)


def test_the_study_runs_on_all_cores_as_a_program() -> None:
    code = "import runpy, tests.tools.studies.survivors as it; it.TRIALS['bully'] = 20; "
    code += "runpy.run_module('tests.tools.studies.survivors', run_name='__main__')"
    told = subprocess.run(
        [sys.executable, "-W", "ignore", "-c", code, "bully"], capture_output=True, text=True, cwd=ROOT
    )
    assert (told.returncode, told.stdout.split(" | ")[:3]) == (0, ["bully", "0 to 19", "0"]), told.stderr
