"""A run and its replay agree, although their interpreters have different hash seeds."""

import json
import os
import subprocess
from pathlib import Path

from tests import ROOT
from tests.helpers.commands import COMMAND
from tests.integration.trial.guards.test_detect_nondeterminism import CHANCY


def test_a_seed_means_one_result_in_every_process(tmp_path: Path) -> None:
    (tmp_path / "chancy.py").write_text(CHANCY.format("random.Random(self.id)"))
    shown = []
    for seed, words in enumerate(
        ("run -e simulate -n 5 -f none -t 1 --no-report --json -o run", "replay run 0 --json")
    ):
        command = [*COMMAND, *words.split(), "-a", "chancy.py:Chancy"]
        environment = os.environ | {"PYTHONHASHSEED": str(seed + 1), "PYTHONPATH": str(ROOT)}
        done = subprocess.run(command, cwd=tmp_path, env=environment, capture_output=True, text=True, check=True)
        shown.append(json.loads(done.stdout))
    assert shown[0]["messages"] == shown[1]["messages"] > 0
