"""Runs on the two clocks: their rows, reports, merges and comparisons, and how they end."""

import json
import os
import shutil
import signal
import subprocess
import sys
import time
from functools import partial

import pandas as pd
import psutil
import pytest

from bench import api
from bench._support.host import other_load
from bench._support.host.platforms import IS_LINUX
from bench._support.host.stalls import MACHINE_OVERLOADED
from bench.engines.processes.launcher_client import LauncherClient
from bench.errors import BadInputError, HarnessError
from bench.report.compare.compare import compare_results
from bench.report.compare.comparison import TIME_COLUMNS
from bench.report.compare.paired_cells import overlay_runs
from bench.report.narrative.clocks import describe_clock_check
from bench.report.narrative.run_metadata import format_busy_machine
from bench.report.table.sheets import default_sheet, list_sheets
from bench.report.table.warnings import list_warnings
from bench.runs.single_trial import rerun_trial
from bench.runs.storage.manifest import ClockPair
from tests import ROOT
from tests.helpers.in_process import succeed
from tests.helpers.nightly import parametrize
from tests.helpers.virtual_trials import plan, run_real
from tests.helpers.waiting import is_running, wait_until
from tests.helpers.written_runs import run_of, trials

OPTIONS = {
    "profile": "pipes",
    "algorithms": "ring",
    "nodes": 5,
    "faults": "none",
    "trials": 12,
    "latency": "2ms",
    "delta": "1s",
}
RUN = [sys.executable, "-m", "bench", "run", "--no-report"]
COSTLY = "tests.user_algorithms.costly"


@pytest.fixture(scope="module")
def virtual(tmp_path_factory):
    return api.run(**OPTIONS, clock="virtual", check_clock=True, out=tmp_path_factory.mktemp("runs") / "virtual")


@pytest.fixture(scope="module")
def wall(tmp_path_factory):
    return api.run(**OPTIONS, out=tmp_path_factory.mktemp("runs") / "wall")


def test_a_merge_keeps_the_clocks_apart(virtual, wall):
    trials = api.read(virtual.folder, wall.folder).trials
    assert set(zip(trials["fault"], trials["option_clock"], strict=True)) == {
        ("none", "wall"),
        ("none · clock virtual", "virtual"),
    }


def test_each_column_names_its_clock(virtual, wall):
    merged = api.read(virtual.folder, wall.folder).textbook
    assert [it.heading.rpartition(", ")[2] for it in merged.list_conditions()] == ["wall clock", "virtual clock"]
    assert merged.variant("ring").label == "Ring"
    assert "clock" not in virtual.textbook.list_conditions()[0].heading


@pytest.mark.nightly
@pytest.mark.filterwarnings("ignore::bench.errors.UnrepeatableWarning")
def test_an_algorithm_on_the_wall_clock_stands_beside_the_others_and_each_names_its_own(tmp_path):
    own = "tests.user_algorithms.clock_reading:ReadsRealTime"
    succeed(*f"run --profile default -a {own},ring -n 3 -f none -t 1 --no-report".split(), "-o", str(tmp_path / "run"))
    run = api.read(tmp_path / "run")
    assert set(run.trials["fault"]) == {"none"}
    labels = {run.textbook.variant(name).label for name in run.textbook.algorithms}
    assert labels == {"ReadsRealTime · wall clock", "Ring · virtual clock"}


def test_a_merge_has_the_load_of_its_run_on_the_wall_clock(virtual, wall, tmp_path):
    for run, load in ((virtual, 1.9), (wall, 0.1)):
        path = shutil.copytree(run.folder, tmp_path / run.folder.name) / "manifest.json"
        path.write_text(json.dumps(json.loads(path.read_text()) | {"other_load": load}))
    assert api.read(tmp_path / "virtual", tmp_path / "wall").metadata.other_load == 0.1


def test_an_older_run_has_the_wall_clock(wall, tmp_path):
    manifest = json.loads((wall.folder / "manifest.json").read_text()) | {"schema": 8}
    del manifest["settings"]["clock"], manifest["settings"]["check_clock"]
    (tmp_path / "manifest.json").write_text(json.dumps(manifest))
    rows = pd.read_csv(wall.folder / "trials.csv", dtype=str).drop(columns="option_clock").assign(schema=8)
    rows.to_csv(tmp_path / "trials.csv", index=False)
    shutil.copy(wall.folder / "kinds.csv", tmp_path)
    assert set(api.read(tmp_path).trials["option_clock"]) == {"wall"}
    assert not rerun_trial(tmp_path, 0, "")[1].virtual_clock


def test_a_trial_replays_on_its_own_clock(virtual):
    row, scenario = rerun_trial(virtual.folder, 0, "")
    assert (row.option_clock, scenario.virtual_clock) == ("virtual", True)
    for command in ("replay", "trace"):
        assert "virtual clock" in succeed(command, str(virtual.folder), "0").output


def test_the_table_shows_a_size_that_did_not_overload_the_machine(tmp_path):
    overloaded = trials(n=64, stop="killed", verdict="unknown", error=MACHINE_OVERLOADED)
    results = run_of(tmp_path / "run", trials(n=3), overloaded)
    assert default_sheet(list_sheets(results)).n == 3


def test_compare_pairs_the_clocks_only_for_counts_and_outcomes(virtual, wall):
    assert any(it.what in TIME_COLUMNS for it in compare_results(virtual, virtual).changes)
    across = compare_results(wall, virtual)
    assert across.changes
    assert not any(it.what in TIME_COLUMNS for it in across.changes)
    assert "only counts and outcomes" in succeed("compare", str(wall.folder), str(virtual.folder)).output
    assert any("older run used the wall clock" in it.text for it in list_warnings(overlay_runs(virtual, wall)))


def test_only_the_wall_clock_suffers_from_load(virtual, wall):
    def warn(run):
        loaded = api.read(run.folder)
        loaded.metadata.other_load = 2.0
        return format_busy_machine(loaded)

    assert warn(wall)
    assert not warn(virtual)
    assert not virtual.trials["cpu_bound"].any()


@pytest.mark.usefixtures("no_figures")
def test_the_check_is_on_the_page_and_in_no_row(virtual):
    (pair,) = virtual.metadata.clock_check
    assert pair.virtual_s == pytest.approx(virtual.trials["latency_s"][pair.trial], rel=0.001)
    assert virtual.trials["option_clock"].tolist() == ["virtual"] * 12
    succeed("report", str(virtual.folder))
    page = (virtual.folder / "report.html").read_text()
    assert "on real processes · virtual clock" in page
    assert "1 trial among five nodes ran again on the wall clock" in page


def test_the_check_gives_the_median_and_the_range():
    pairs = [ClockPair(0, 2.0, wall_s) for wall_s in (2.02, 1.96, 2.2, None)]
    assert describe_clock_check(pairs).endswith("a median of +1.0% (-2.0% to +10.0%); 1 did not finish there")


@pytest.mark.nightly
def test_the_check_cannot_fail_a_run(tmp_path, monkeypatch):
    def fail(*_):
        raise HarnessError("planted")

    monkeypatch.setattr("bench.engines.processes.scheduler.run_cell", fail)
    manifest = api.run(**OPTIONS, clock="virtual", check_clock=True, out=tmp_path / "run").metadata
    assert manifest.finished
    assert [it.wall_s for it in manifest.clock_check] == [None]


def test_real_time_stops_a_handler_that_hangs():
    (scenario,) = plan(f"{COSTLY}:Hanging")
    with LauncherClient((scenario.algorithm,)) as launcher, pytest.raises(BadInputError, match="on_start"):
        launcher.run(scenario)


@pytest.mark.nightly
def test_messages_that_multiply_end_a_trial_before_its_horizon():
    (scenario,) = plan(f"{COSTLY}:Multiplying", nodes=3, detector="heartbeat:period=1s", horizon="1h")
    with LauncherClient((scenario.algorithm,)) as launcher:
        row, _ = run_real(launcher, scenario)
    assert row.stop == "horizon"
    assert row.observed_s < scenario.horizon / 10


@pytest.mark.nightly
def test_a_ring_keeps_only_its_own_pipes():
    (scenario,) = plan("chang_roberts", nodes=100)
    with LauncherClient((scenario.algorithm,)) as launcher:
        pids = launcher.open(100, ring=True, is_virtual=True).pids
        row, _ = run_real(launcher, scenario)
        assert max(psutil.Process(pid).num_fds() for pid in pids) < 12
    assert row.is_elected


@parametrize("number", [signal.SIGINT], nightly=[signal.SIGKILL])
def test_no_process_outlives_a_virtual_run(number, tmp_path):
    words = [
        "--profile",
        "default",
        "-a",
        "bully",
        "-n",
        "5",
        "-f",
        "pause:leader,for=9s",
        "-t",
        "9000",
        "-o",
        tmp_path,
    ]
    rows = tmp_path / "trials.csv"
    restore = partial(signal.signal, signal.SIGINT, signal.SIG_DFL)
    with psutil.Popen([*RUN, *words], cwd=ROOT, preexec_fn=restore) as run:
        try:
            wait_until(lambda: rows.exists() and rows.read_text().count("\n") > 1)
            # A load is known only after a second
            began = time.monotonic()
            wait_until(lambda: time.monotonic() > began + 1)
            children = run.children(recursive=True)
        finally:
            run.send_signal(number)
    assert len(children) > 5
    wait_until(lambda: not any(map(is_running, children)), "the end of all processes")
    if number == signal.SIGINT:
        assert "other_load" in json.loads((tmp_path / "manifest.json").read_text())


def test_the_nodes_of_an_interrupted_run_are_no_other_load(monkeypatch):
    machine = psutil.cpu_times()
    monkeypatch.setattr(psutil, "cpu_times", lambda: machine)  # so only our share changes
    own = os.times()
    monkeypatch.setattr(os, "times", lambda: own)
    before = other_load.read_foreign_cpu_seconds()
    (scenario,) = plan(f"{COSTLY}:Working")
    launcher = LauncherClient((scenario.algorithm,))
    launcher.run(scenario)
    launcher.close(graceful=False)
    assert other_load.read_foreign_cpu_seconds() < before


@pytest.mark.nightly
@pytest.mark.skipif(not IS_LINUX, reason="only Linux reports the wait for a core")
@pytest.mark.timing(reason="it overloads a core, and so would disturb other tests")
def test_an_overload_is_not_blamed_on_the_algorithm(tmp_path):
    words = [
        "--profile",
        "pipes",
        "-a",
        "ring",
        "-n",
        "96",
        "-f",
        "leader-crash",
        "-t",
        "1",
        "--latency",
        "200us",
        "--delta",
        "1ms",
        "--detector",
        "heartbeat:probe=all",
    ]
    one_core = partial(os.sched_setaffinity, 0, [min(os.sched_getaffinity(0))])
    done = subprocess.run(
        [*RUN, *words, "-o", tmp_path], cwd=ROOT, preexec_fn=one_core, capture_output=True, text=True, check=False
    )
    assert "this machine was overloaded" in done.stderr
    assert "--clock virtual" in done.stderr
    assert "--delta auto" in done.stderr
    assert "horizon" not in done.stderr
    assert api.read(tmp_path).trials[["invalid", "broken"]].to_numpy().tolist() == [[True, False]]
