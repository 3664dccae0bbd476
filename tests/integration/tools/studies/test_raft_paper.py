"""The evaluation in the Raft paper: its profile runs all that the tables show."""

import re
from pathlib import Path

import pytest

from bench import api
from bench.runs.options.profiles import PROFILES
from bench.tools.studies.raft_paper import PUBLISHED, draw_curves, write_tables
from tests.helpers.commands import run_command


@pytest.mark.nightly
def test_a_short_run_of_the_profile_fills_both_tables(tmp_path: Path) -> None:
    profile = tmp_path / "short.toml"
    profile.write_text(re.sub(r"trials = \d+", "trials = 2", (PROFILES / "raft-paper.toml").read_text()))
    api.run(profile=str(profile), out=tmp_path / "run")
    curves, splits = (text.splitlines()[2:] for text in write_tables(tmp_path / "run").split("\n\n"))
    assert len(curves) == 2 * len(PUBLISHED)
    assert all("| 2 trials |" in line and "nan" not in line for line in curves[1::2])
    assert [line.split(" | ")[:3] for line in splits[:2]] == [["| 5", "4", "5%"], ["| 5", "4", "10%"]]
    assert len(splits) == 9
    assert len(draw_curves("\n\n".join(("a\nb\n" + "\n".join(curves), ""))).axes[0].lines) == 2 * len(PUBLISHED)


def test_a_folder_that_is_not_a_run_is_refused_in_a_line(tmp_path: Path) -> None:
    done = run_command("python", "-m", "bench.tools.studies.raft_paper", "nowhere", cwd=tmp_path)
    assert (done.returncode, done.stdout) == (2, "")
    assert done.stderr.count("\n") == 1
    assert "'nowhere' is not a run" in done.stderr
