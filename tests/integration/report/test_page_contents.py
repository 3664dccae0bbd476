"""Runs of every schema have a page, also beside an older run, and what a user wrote stays text."""

import os
import re
import shutil
import subprocess
import sys
from pathlib import Path
from typing import Any

import matplotlib as mpl
import pytest

from bench.report.data.load import load_results
from bench.report.page.html_report import build_report
from bench.report.systems.failover_matrix import list_matrices
from bench.trial.format_names_and_units import ENGINE_LABELS
from tests import ROOT
from tests.helpers.fake_runs import PAUSE, make_trial, noticed, read, row_of, write_run
from tests.helpers.fake_system_runs import HANG, recipe, results_of, systems, timed
from tests.helpers.figures import draw_only
from tests.helpers.nightly import parametrize

pytestmark = pytest.mark.usefixtures("no_figures")


STORED = [*(ROOT / "tests" / "stored_runs").glob("schema-*"), ROOT / "results" / "systems"]


@parametrize("run", [ROOT / "tests" / "stored_runs" / "schema-1"], nightly=STORED, ids=lambda run: run.name)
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
    hangs = [f"leader paused for {time}" for time in ("100 ms", "500 ms", "1 s", "2 s")]
    assert matrix.heads == [*hangs, "churn", "first election, 10% loss"], "and other faults as they ran"


@pytest.mark.nightly
def test_an_older_run_lies_under_a_newer_one(tmp_path: Path) -> None:
    old = results_of(tmp_path / "old", timed("bully", [9.1] * 5), [noticed(0, fault=PAUSE, overlap_s=0.5)] * 3)
    new = results_of(tmp_path / "new", timed("bully", [5.1] * 5), [noticed(0, fault=PAUSE, overlap_s=0.3)] * 3)
    page = build_report(new, old.folder).read_text()
    assert "Pale marks, and values after “was”, are those of the run “old”." in page
    assert "Latency, before" in page
    overview = re.search('<section id="overview">.*?</table>', page, re.S)[0]
    assert re.findall(r"was [\d.]+ ?\w*", overview) == ["was 9.10"], "the messages are the same"


MINE = "./my lab/<b>elector</b> $5_$"


def test_what_a_user_wrote_stays_text(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    draw_only(monkeypatch, "messages_by_n")
    monkeypatch.setitem(mpl.rcParams, "text.usetex", True)
    changes: dict[str, Any] = {"parameters": "word=</script><i>", "engine": "steam"}
    rows = [make_trial(0, MINE, **changes), make_trial(1, MINE, stop="error", error="</script><u>$x_$")]
    folder = write_run(tmp_path / "r $1_$", rows, command="run -a '<s>'")
    page = build_report(folder).read_text()
    assert not [tag for tag in ("<b>elector", "<i>", "<u>", "<s>") if tag in page]
    assert "./my lab/&lt;b&gt;elector" in page
    assert "elector&lt;/b&gt; $5_$" in (folder / "figures" / "messages_by_n.svg").read_text()
    assert "on steam" in page


@pytest.mark.nightly
def test_of_many_services_the_page_says_how_many_fail_and_shows_these_first(tmp_path: Path) -> None:
    """It named each by its whole path in a sentence of its own, and so filled several screens."""
    paths = [f"shops/{name}/service.toml" for name in "abcdefgh"]
    good = [systems((path, "leader-crash", 1.0, 0, 0, 1.0)) for path in paths]
    bad = [
        systems((path, fault, 1.0, 0, 0, 1.0), verdict="split", stop="horizon")
        for path, fault in [(path, "pause:leader,for=6s") for path in paths[3:]] + [(paths[7], "service-crash")]
    ]
    results = results_of(tmp_path / "r", *good, *bad)
    (matrix,) = list_matrices(results.systems)
    assert matrix.never.startswith("5 of 8")
    assert matrix.never.endswith("5 under “leader paused” and 1 under “backend crash”.")
    ((_, rows),) = matrix.groups
    assert [name for name, _ in rows] == [*"hdefg", *"abc"]
    page = build_report(results).read_text()
    assert page.index("5 of 8 had") < page.index("Too few trials to rank")


@pytest.mark.nightly
def test_a_system_that_never_elects_is_told_at_every_setting(tmp_path: Path) -> None:
    own = recipe("redis-lock", 60.0, 60.0, parameters="defaults=yes")
    for row in own[:3]:
        row.stop, row.verdict = "horizon", "no_leader"
    results = results_of(tmp_path / "r", recipe("redis-lock", 2.5, 2.6), own)
    usual, library = list_matrices(results.systems)
    assert (usual.settings, library.settings) == ("benchmark", "library defaults")
    assert re.match(r"redis-lock .* 2\.60 s", usual.winner)
    assert re.match(r"redis-lock: no leader .* 60\.0 s.*\(leader crash\)", library.never)
    page = build_report(results).read_text()
    assert page.count('class="never"') == 1
    assert page.count("“library defaults”</a>, redis-lock: no leader") == 1


@pytest.mark.nightly
def test_many_that_are_as_fast_are_named_at_a_glance(tmp_path: Path) -> None:
    near = [recipe(name, 2.5, 2.6, reps=5) for name in ("redlock", "etcd-lease", "nats-kv", "postgres-lock")]
    results = results_of(tmp_path / "r", *near, recipe("kubernetes-lease", 3.5, 3.6, reps=5))
    (matrix,) = list_matrices(results.systems)
    assert matrix.winner.startswith("redlock and 3 others (in bold)")
    assert matrix.answer.startswith("Recommended: redlock.")
    assert matrix.best == ["redlock", "etcd-lease", "nats-kv", "postgres-lock"]
    assert build_report(results).read_text().count('<th scope="row" class="best">') == 2 * 4, (
        "in the chart and the table"
    )


@pytest.mark.nightly
def test_an_older_run_of_systems_lies_under_a_newer_one(tmp_path: Path) -> None:
    """Neither has an election of an algorithm."""
    old, new = (results_of(tmp_path / str(crash), recipe("etcd-lease", crash, 2.6)) for crash in (3.5, 2.5))
    row = row_of(build_report(new, old.folder).read_text(), "everything", "etcd-lease", "leader crash")
    assert (row["Leaderless, ms"], row["Leaderless, before"]) == ("2,501", "3,501")


def test_an_engine_that_nobody_listed_has_a_page(tmp_path: Path) -> None:
    results = read(tmp_path / "r", [make_trial(number, engine="steam", wall_s=None) for number in range(3)])
    assert ENGINE_LABELS["steam"] == "on steam"
    assert "3 elections on steam" in build_report(results).read_text()


@pytest.mark.nightly
def test_the_backend_of_a_notebook_does_not_matter(tmp_path: Path) -> None:
    folder = write_run(tmp_path / "r", [make_trial(0, verdict="no_leader")])  # matplotlib fails on import, if at all
    command = [sys.executable, "-m", "bench", "report", str(folder)]
    notebook = os.environ | {"MPLBACKEND": "inline"}  # a backend that only notebooks have
    done = subprocess.run(command, cwd=ROOT, env=notebook, check=False, capture_output=True, text=True)
    assert (done.returncode, done.stderr) == (0, "")
    assert (folder / "report.html").is_file()


@pytest.mark.nightly
def test_advice_from_another_run_is_given_on_request_alone(tmp_path: Path) -> None:
    book = results_of(tmp_path / "r", timed("bully", (5.0, 6, 7)))
    assert "Which election should my service use?" not in build_report(book).read_text()
    assert "Which election should my service use?</strong> " in build_report(book, advice=True).read_text()
    own = results_of(tmp_path / "s", systems(("etcd-lease", HANG, 2.5, 0, 0, 1.0)))
    assert "Which election should my service use?</strong> " in build_report(own).read_text()
