"""What the page shows of many real systems, of an unknown engine, and of another run's advice."""

import os
import re
import subprocess
import sys
from pathlib import Path

import pytest

from bench.report.html_report import build_report
from bench.report.systems.failover_matrix import list_matrices
from bench.trial.format_names_and_units import ENGINE_LABELS
from tests import ROOT
from tests.helpers.fake_runs import make_trial, read, row_of, write_run
from tests.helpers.fake_system_runs import HANG, recipe, results_of, systems, timed

pytestmark = pytest.mark.usefixtures("no_figures")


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
    assert matrix.never.endswith("5 after a pause and 1 after a backend crash.")
    ((_, rows),) = matrix.groups
    assert [name for name, _ in rows] == [*"hdefg", *"abc"]
    page = build_report(results).read_text()
    assert page.index("5 of 8 had") < page.index("Too few trials to rank")


def test_a_system_that_never_elects_is_told_at_every_setting(tmp_path: Path) -> None:
    own = recipe("redis-lock", 60.0, 60.0, parameters="defaults=yes")
    for row in own[:3]:
        row.stop, row.verdict = "horizon", "no_leader"
    results = results_of(tmp_path / "r", recipe("redis-lock", 2.5, 2.6), own)
    usual, library = list_matrices(results.systems)
    assert (usual.settings, library.settings) == ("benchmark", "library defaults")
    assert re.match(r"redis-lock .* 2\.60 s", usual.winner)
    assert re.match(r"redis-lock: no leader .* 60\.0 s.*\(crash\)", library.never)
    page = build_report(results).read_text()
    assert page.count('class="never"') == 1
    assert page.count("“library defaults”</a>, redis-lock: no leader") == 1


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


def test_an_older_run_of_systems_lies_under_a_newer_one(tmp_path: Path) -> None:
    """Neither has an election of an algorithm."""
    old, new = (results_of(tmp_path / str(crash), recipe("etcd-lease", crash, 2.6)) for crash in (3.5, 2.5))
    row = row_of(build_report(new, old).read_text(), "everything", "etcd-lease", "leader-crash")
    assert (row["Leaderless, ms"], row["Leaderless, before"]) == ("2,501", "3,501")


def test_an_engine_that_nobody_listed_has_a_page(tmp_path: Path) -> None:
    results = read(tmp_path / "r", [make_trial(number, engine="steam", wall_s=None) for number in range(3)])
    assert ENGINE_LABELS["steam"] == "on steam"
    assert "3 elections on steam" in build_report(results).read_text()


def test_the_backend_of_a_notebook_does_not_matter(tmp_path: Path) -> None:
    folder = write_run(tmp_path / "r", [make_trial(0, verdict="no_leader")])  # matplotlib fails on import, if at all
    command = [sys.executable, "-m", "bench", "report", str(folder)]
    subprocess.run(
        command,
        cwd=ROOT,
        env=os.environ | {"MPLBACKEND": "inline"},  # which only notebooks have
        check=True,
        capture_output=True,
    )


def test_advice_from_another_run_is_given_on_request_alone(tmp_path: Path) -> None:
    book = results_of(tmp_path / "r", timed("bully", (5.0, 6, 7)))
    assert "Which election should my service use?" not in build_report(book).read_text()
    assert "Which election should my service use?</strong> " in build_report(book, advice=True).read_text()
    own = results_of(tmp_path / "s", systems(("etcd-lease", HANG, 2.5, 0, 0, 1.0)))
    assert "Which election should my service use?</strong> " in build_report(own).read_text()
