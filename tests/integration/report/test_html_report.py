"""Runs of every schema have a page, also beside an older run, and what a user wrote stays text."""

import re
import shutil
from pathlib import Path
from typing import Any

import matplotlib as mpl
import pytest

from bench.report.data.load import load_results
from bench.report.html_report import build_report
from bench.report.plots import render
from bench.report.plots.drawing.style import FIGURES
from bench.report.systems.failover_matrix import list_matrices
from tests import ROOT
from tests.helpers.fake_runs import PAUSE, make_trial, noticed, write_run
from tests.helpers.fake_system_runs import results_of, systems, timed

pytestmark = pytest.mark.usefixtures("no_figures")


STORED = [*(ROOT / "tests" / "stored_runs").glob("schema-*"), ROOT / "results" / "systems"]


@pytest.mark.parametrize("run", STORED, ids=lambda run: run.name)
def test_runs_of_every_schema_open(tmp_path: Path, run: Path) -> None:
    folder = Path(shutil.copytree(run, tmp_path / "run"))
    results = load_results(folder)
    assert len(results.trials) == len((run / "trials.csv").read_text().splitlines()) - 1
    assert build_report(results).stat().st_size < 1_500_000


def test_what_was_tried_without_a_result_is_not_called_untried(tmp_path: Path) -> None:
    """Three servers of NATS that were 300 ms apart found no leader to strike."""
    rows = systems(("nats", "leader-crash", 1.0, 0, 0, 1.0), verdict="unknown", stop="error")
    for row in rows:
        row.error = "Nats has no leader after 60 s. nats-0: nothing"
    (matrix,) = list_matrices(results_of(tmp_path / "r", rows).systems)
    ((_, ((_, (spot,)),)),) = matrix.groups
    assert spot is not None
    assert (spot.text, spot.detail) == ("no result", "none of 3 trials is valid: Nats has no leader after 60 s")


def test_a_lock_that_changes_hands_for_ever_is_not_without_a_leader(tmp_path: Path) -> None:
    """Servers of ZooKeeper that were 300 ms apart ended sessions all the time: 15 leaders in 30 s."""
    crash = ("zookeeper-election", "leader-crash", 9.0, 0, 0, 1.0)
    rows = systems(crash, verdict="unknown", stop="horizon", leaders=1)
    (matrix,) = list_matrices(results_of(tmp_path / "r", rows).systems)
    ((_, ((_, (spot,)),)),) = matrix.groups
    assert spot is not None
    assert (spot.text, spot.detail) == ("unstable", "the leader kept changing in 3 of 3 trials")


def test_a_longer_fault_stands_after_a_shorter_one(tmp_path: Path) -> None:
    faults = ["churn", *(f"pause:leader,for={time}" for time in ("2s", "100ms", "1s", "500ms")), "loss:0.1"]
    rows = systems(*(("redis-lock", fault, 0.1, 0, 0, 1.0) for fault in faults))
    (matrix,) = list_matrices(results_of(tmp_path / "r", rows).systems)
    hangs = [f"pause for {time}" for time in ("100 ms", "500 ms", "1 s", "2 s")]
    assert matrix.heads == [*hangs, "churn", "loss:0.1"], "and faults without a head of their own as they ran"


def test_an_older_run_lies_under_a_newer_one(tmp_path: Path) -> None:
    old = results_of(tmp_path / "old", timed("bully", [9.1] * 5), [noticed(0, fault=PAUSE, overlap_s=0.5)] * 3)
    new = results_of(tmp_path / "new", timed("bully", [5.1] * 5), [noticed(0, fault=PAUSE, overlap_s=0.3)] * 3)
    page = build_report(new, old).read_text()
    assert "pale, or after “was”: before, in old" in page
    assert "Latency, before" in page
    overview = re.search('<section id="overview">.*?</table>', page, re.S)[0]
    assert re.findall(r"was [\d.]+ ?\w*", overview) == ["was 9.10"], "the messages are the same"


MINE = "./my lab/<b>elector</b> $5_$"


def test_what_a_user_wrote_stays_text(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(render, "FIGURES", [spec for spec in FIGURES if spec.stem == "messages_by_n"])
    monkeypatch.setitem(mpl.rcParams, "text.usetex", True)
    changes: dict[str, Any] = {"parameters": "word=</script><i>", "engine": "steam"}
    rows = [make_trial(0, MINE, **changes), make_trial(1, MINE, stop="error", error="</script><u>$x_$")]
    folder = write_run(tmp_path / "r $1_$", rows, command="run -a '<s>'")
    page = build_report(folder).read_text()
    assert not [tag for tag in ("<b>elector", "<i>", "<u>", "<s>") if tag in page]
    assert "./my lab/&lt;b&gt;elector" in page
    assert "elector&lt;/b&gt; $5_$" in (folder / "figures" / "messages_by_n.svg").read_text()
    assert "on steam" in page
