"""A new condition is one column, as CONTRIBUTING.md shows it."""

import shutil
import subprocess
import sys

from tests import ROOT

LAST_OPTION = '    option_delta: str = ""\n'
PROFILE = """
algorithms = ["bully"]
engine = "simulate"
nodes = [3]
faults = "none"
trials = 2
horizon = "1s"
[[also]]
horizon = "2s"
"""
PROGRAM = """
from bench import api
run = api.run(profile="two.toml", out="run")
print(run.faults, api.table(run, "messages", x="horizon")["horizon_ms"].tolist())
"""


def test_a_new_condition_is_one_column(tmp_path):
    for package in ("bench", "algorithms"):
        shutil.copytree(ROOT / package, tmp_path / package, ignore=shutil.ignore_patterns("docs"))
    row = tmp_path / "bench" / "trial" / "row.py"
    row.write_text(row.read_text("utf-8").replace(LAST_OPTION, LAST_OPTION + '    option_horizon: str = ""\n'), "utf-8")
    (tmp_path / "two.toml").write_text(PROFILE)
    command = [sys.executable, "-X", "utf8", "-c", PROGRAM]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, encoding="utf-8", check=False)
    assert done.stdout == "['none · horizon 1s', 'none · horizon 2s'] [1000.0, 2000.0]\n", done.stderr
