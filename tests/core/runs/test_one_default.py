"""Without a profile, every entry point measures under the conditions of `make bench`."""

import shlex
import shutil

import pytest
from msgspec.structs import replace

from bench import api
from bench.commands.pytest_benchmark_helper import run_cell
from bench.oracle.checked_simulation import replay_command
from bench.report.narrative.run_metadata import format_repeat
from bench.run_options import RUN_OPTIONS
from bench.runs.engine_registry import get_engine
from bench.runs.options.settings import choose_settings, complete_options
from bench.runs.single_trial import bare_trial_settings, single_trial_settings
from bench.runs.storage.reader import read_manifest, read_rows
from tests import ROOT
from tests.helpers.in_process import refusal, succeed

pytestmark = pytest.mark.usefixtures("no_events")
CRASH = {"nodes": "5", "faults": "leader-crash", "engine": "simulate"}
RELEASE = ROOT / "tests" / "stored_runs" / "schema-10"  # a run of 0.10.0 without a profile
OVERVIEW = ROOT / "tests" / "stored_runs" / "overview-0.10.0"  # the same without -n and -f


def conditions(settings, algorithm):
    """Return what the grids of an algorithm have of links, detector, δ and parameters."""
    grids = [grid for grid in settings.grids if algorithm in grid.algorithms]
    return {(it.latency, it.detector, it.delta, str(it.parameters.get(algorithm))) for it in grids}


def test_a_bare_run_is_make_bench():
    assert choose_settings({}, "") == choose_settings({}, "default")


def test_a_plain_run_ranks_as_make_bench(tmp_path):
    options = {"algorithms": "chang_roberts,bully", "trials": 5, **CRASH}
    plain = api.run(**options, out=tmp_path / "plain").trials
    bench = api.run(**options, profile="default", out=tmp_path / "bench").trials
    assert plain["downtime_s"].tolist() == bench["downtime_s"].tolist()
    downtime = plain.groupby("algorithm")["downtime_s"].median()
    assert 0.2 < downtime["bully"] < downtime["chang_roberts"]


@pytest.mark.parametrize("fault", ["none", "leader-crash", "leader-crash+loss:0.05"])
def test_a_single_trial_is_one_of_the_run_with_its_options(fault):
    options = {"algorithms": "bully", "nodes": "5", "faults": fault}
    assert single_trial_settings(options) == choose_settings(options | {"trials": "1"}, "")


def test_the_pytest_helper_has_the_links_and_the_detector():
    (row,), _ = run_cell({"algorithms": "bully", "trials": "1", **CRASH})
    assert (row.link_delay, row.parameters) == ("20ms", "suspects=skip")
    assert row.detect_s > 0.2


def test_pipes_sets_no_condition():
    settings = choose_settings({"nodes": "4"}, "pipes")
    assert conditions(settings, "raft") == {("", "perfect", "auto", "None")}
    assert {(grid.clock, grid.trials) for grid in settings.grids} == {("wall", 30)}


@pytest.mark.parametrize(("project", "profile"), [(True, "pipes"), ("False", "default")])
def test_a_projection_implies_pipes(project, profile):
    assert choose_settings({"nodes": "4", "project": project}, "").profile == profile


@pytest.mark.parametrize("flag", [{"nodes": "8"}, {"faults": "leader-crash"}])
def test_one_question_gives_all_the_same_trials_and_no_note(flag, capsys):
    assert {grid.trials for grid in choose_settings(flag, "").grids} == {30}
    assert capsys.readouterr().err == ""
    assert {grid.trials for grid in choose_settings(flag, "default").grids} == {5, 7, 30}
    assert "further grids" in capsys.readouterr().err


def test_the_help_shows_what_a_plain_run_has():
    (grid,) = choose_settings({"faults": "leader-crash"}, "").grids
    for name in ("nodes", "trials", "latency", "delta", "detector", "clock", "profile", "ids", "seed"):
        option = RUN_OPTIONS[name]
        shown = str(option.flag.default or option.default).partition(";")[0]
        value = getattr(grid, name)
        assert shown == (",".join(map(str, value)) if name == "nodes" else str(value)), name


@pytest.mark.parametrize("profile", ["", "default"])
def test_a_real_system_takes_no_condition_from_the_algorithms_beside_it(profile):
    options = {"nodes": "3", "faults": "leader-crash", "param": ["raft.spread=4"]}
    alone = complete_options(options | {"algorithms": "bully,raft"}, profile)
    mixed = complete_options(options | {"algorithms": "bully,etcd,raft"}, profile)
    etcd = complete_options({"algorithms": "etcd", "nodes": "3", "faults": "leader-crash"}, profile)
    assert replace(mixed, also=mixed.also[:-1]) == alone
    assert mixed.also[-1] == etcd


def test_a_fault_of_one_kind_leaves_the_other_kind_out():
    settings = complete_options({"algorithms": "bully,etcd-lease", "faults": "service-crash"}, "")
    assert (settings.names, settings.profile) == (("etcd-lease",), "systems")


@pytest.mark.parametrize("algorithm", ["bully", "raft", "lamport"])
def test_a_printed_command_repeats_its_election(algorithm, tmp_path):
    grid = bare_trial_settings({"algorithms": algorithm, **CRASH, "faults": "none"})
    engine = get_engine("simulate")
    row, _ = engine.record(grid)
    words = shlex.split(replay_command(engine.make_only_scenario(grid, {}), "simulate"))
    succeed(*words[words.index("run") :], "--no-report", "-o", str(tmp_path / "again"))
    (again,) = read_rows(tmp_path / "again")
    assert (again.messages, again.quiet_s, again.parameters) == (row.messages, row.quiet_s, "")


# -- runs from before there was one default ----------------------------------------------------------


def interrupt(stored, out):
    """Return a copy of a run without the second half of its trials, except the few that take long."""
    head, *lines = (shutil.copytree(stored, out) / "trials.csv").read_bytes().splitlines(keepends=True)
    rows = zip(read_rows(stored), lines, strict=True)
    kept = [line for row, line in rows if row.trial < len(lines) // 2 or row.sent > 5000]
    (out / "trials.csv").write_bytes(b"".join([head, *kept]))
    return out


def list_conditions(run):
    return sorted((it.trial, it.link_delay, it.parameters, it.detector, it.seed, it.ids) for it in read_rows(run))


@pytest.mark.parametrize("stored", [RELEASE, OVERVIEW], ids=lambda it: it.name)
@pytest.mark.parametrize("repeats_flags", [False, True])
def test_a_plain_run_of_0_10_resumes_under_its_conditions(stored, repeats_flags, tmp_path):
    run = interrupt(stored, tmp_path / "run")
    _program, _run, *flags, _o, _out = shlex.split(read_manifest(run).command)
    succeed("run", "--resume", "--no-report", *(flags if repeats_flags else ()), "-o", str(run))
    assert list_conditions(run) == list_conditions(stored)


def test_it_resumes_with_pipes_but_not_with_other_flags(tmp_path):
    run = interrupt(RELEASE, tmp_path / "run")
    _program, *words, _out = shlex.split(read_manifest(run).command)
    assert "differs from the run to resume" in refusal(*words, str(run), "--resume", "--latency", "20ms")
    assert "differs from the run to resume" in refusal(*words, str(run), "--resume", "--profile", "default")
    succeed(*words, str(run), "--resume", "--profile", "pipes")
    assert list_conditions(run) == list_conditions(RELEASE)


def test_a_resumed_run_has_no_note_on_the_default_profile(tmp_path):
    start = ("run", "-a", "bully", "-n", "3", "-f", "leader-crash", "-t", "1", "-e", "simulate", "--no-report")
    succeed(*start, "--param", "heartbeat.timeout=50ms,80ms", "-o", str(tmp_path / "run"))
    run = interrupt(tmp_path / "run", tmp_path / "interrupted")
    resumed = succeed(*start, "--resume", "--param", "heartbeat.timeout=50ms,0.08s", "-o", str(run))
    assert "election-bench:" not in resumed.stderr


def test_its_page_offers_no_command_that_now_measures_something_else():
    assert " replay " in format_repeat(api.read(RELEASE))
    assert format_repeat(api.read(RELEASE.with_name("schema-12"))).startswith("election-bench run")
