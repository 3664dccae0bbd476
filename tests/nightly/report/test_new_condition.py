"""A new condition takes the lines that CONTRIBUTING.md shows, and stored runs still compare."""

import re
import shutil
import subprocess
import sys

from bench import api
from tests import ROOT

# For each file of the recipe, the line after which the new one goes
ANCHORS = {
    "bench/run_options.py": "RUN_OPTIONS = {\n",
    "bench/engines/base/options.py": "    horizon: str\n",
    "bench/engines/base/interface.py": '    horizon: str = DEFAULTS["horizon"]\n',
    "bench/api.py": "    horizon: str | None = None,\n",
    "bench/trial/row.py": '    option_horizon: str = ""\n',
}
BASE = {"algorithms": "bully", "engine": "simulate", "nodes": 3, "faults": "none", "trials": 2}
PROGRAM = f"""
from pathlib import Path
from bench import api
from bench.report.compare.compare import compare_runs
run = api.run(**{BASE}, skew="1ms,2ms", out="swept")
print(run.faults, api.table(run, "messages", x="skew")["skew_ms"].tolist())
api.run(**{BASE}, out="plain")
print(compare_runs(Path("stored"), Path("plain")).missing)
"""


def test_the_recipe_adds_a_condition(tmp_path):
    for package in ("bench", "algorithms"):
        shutil.copytree(ROOT / package, tmp_path / package, ignore=shutil.ignore_patterns("docs"))
    recipe = (ROOT / "CONTRIBUTING.md").read_text("utf-8")
    for name, anchor in ANCHORS.items():
        (lines,) = re.findall(rf"^# {name}\b.*\n((?:[^#`\n].*\n)+)", recipe, re.MULTILINE)
        path = tmp_path / name
        added = "".join(f"    {line}\n" for line in lines.splitlines())
        path.write_text(path.read_text("utf-8").replace(anchor, anchor + added), "utf-8")
    api.run(**BASE, out=tmp_path / "stored")
    command = [sys.executable, "-X", "utf8", "-c", PROGRAM]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, encoding="utf-8", check=False)
    assert done.stdout == "['none · skew 1ms', 'none · skew 2ms'] [1.0, 2.0]\n0\n", done.stderr
