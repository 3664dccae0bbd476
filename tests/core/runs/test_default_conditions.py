"""A condition comes from the flags, else from the profile, else from the default conditions."""

import json
import re
from contextlib import chdir

import pytest
from msgspec.structs import replace

from bench.errors import BadInputError
from bench.runs.options.default_conditions import DEFAULT_CONDITIONS
from bench.runs.options.profiles import PROFILES, read_profile
from bench.runs.options.settings import choose_settings, complete_options
from bench.runs.storage.reader import read_manifest, read_rows
from tests import ROOT
from tests.helpers.in_process import refusal, succeed
from tests.helpers.stored_runs import copy_as_unedited, cut_off

pytestmark = pytest.mark.usefixtures("no_events")
CRASH = {"engine": "simulate", "algorithms": "bully,raft", "nodes": "5", "faults": "leader-crash", "trials": "10"}
# The example of `profiles.md`, as 0.11.0 ran it with these flags
RELEASE = ROOT / "tests" / "stored_runs" / "profile-0.11.0"
FLAGS = ("-e", "simulate", "-t", "2", "--no-report", "-o")


@pytest.fixture
def write(tmp_path):
    """Return a function that writes a profile, and returns its path."""

    def write_profile(top, *further):
        tables = ["".join(f"{key} = {json.dumps(it)}\n" for key, it in table.items()) for table in (top, *further)]
        (tmp_path / "mine.toml").write_text("[[also]]\n".join(tables))
        return str(tmp_path / "mine.toml")

    return write_profile


def list_grids(flags, profile):
    return [replace(grid, also=(), profile="") for grid in choose_settings(flags, profile).grids]


@pytest.mark.parametrize(
    "options",
    [
        {},
        {"engine": "processes"},
        {"engine": "processes", "latency": ""},
        {"faults": "none,cut:leader-f1"},
        {"faults": "none", "detector": "heartbeat"},
        {"faults": "none", "param": "heartbeat.timeout=1s"},
        {"faults": "leader-crash+delay:200ms"},
        {"faults": "leader-crash,pause:leader", "detector": "auto"},
        {"algorithms": "sublinear,bully"},
        {"delta": "5ms"},
        {"latency": "80ms"},
        {"topology": "torus", "nodes": "16"},
        {"param": "raft.timeout=50ms,100ms"},
        {"param": "raft.timeout=1"},
        {"param": "heartbeat.direct=on"},
        {"engine": "processes", "project": True},
    ],
    ids=str,
)
def test_the_same_options_give_the_same_run_as_flags_and_in_a_profile(options, write, capsys):
    options = CRASH | options
    with_flags = list_grids(options, ""), capsys.readouterr().err
    assert (list_grids({}, write(options)), capsys.readouterr().err) == with_flags


def test_a_flag_comes_before_the_profile_and_that_before_the_default(write):
    (grid,) = list_grids({"latency": "3ms"}, write(CRASH | {"latency": "7ms", "delta": "40ms"}))
    assert (grid.latency, grid.delta, grid.detector) == ("3ms", "40ms", "heartbeat:probe=all")
    assert grid.parameters["raft"]["pre_vote"] == "on"


def test_a_profile_inherits_no_grid_and_no_number_of_trials(write):
    settings = choose_settings({}, write({"algorithms": "ring", "nodes": 4, "faults": "leader-crash"}))
    assert (settings.also, settings.trials, settings.brief) == ((), 20, False)


def test_a_default_gives_way_in_all_grids_that_have_it(write):
    profile = write(CRASH, {"latency": "80ms"}, {"latency": "200ms", "delta": "10ms"})
    grids = list_grids({}, profile)
    assert [(it.latency, it.delta) for it in grids] == [("20ms", "130ms"), ("80ms", "130ms"), ("200ms", "10ms")]


def test_the_conditions_of_a_profile_give_way_only_if_it_says_so(write):
    own = CRASH | {"latency": "10ms", "delta": "40ms"}
    assert choose_settings({"delta": "5ms"}, write(own)).latency == "10ms"
    assert choose_settings({"latency": "80ms"}, write(own)).delta == "40ms"
    assert choose_settings({"delta": "5ms"}, write(own | {"gives_way": True})).latency == "2ms"
    assert choose_settings({"latency": "80ms"}, write(own | {"gives_way": True})).delta == "120ms"


def test_a_real_system_in_a_profile_takes_no_condition(write):
    options = {"algorithms": "bully,etcd-lease", "nodes": 3, "faults": "leader-crash"}
    bully, etcd = complete_options({}, write(options)).grids
    assert (bully.latency, bully.clock) == ("20ms", "virtual")
    assert etcd == complete_options({}, write(options | {"algorithms": "etcd-lease"}))
    assert (etcd.latency, etcd.clock, etcd.delta) == ("", "wall", "auto")


@pytest.mark.parametrize("name", ["pipes", "families", "scale", "raft-paper"])
def test_pipes_and_the_studies_spell_out_their_conditions(name):
    assert read_profile(name).keys() >= DEFAULT_CONDITIONS.keys()


def test_auto_is_no_detector_of_a_list():
    with pytest.raises(BadInputError, match="--detector: no detector 'auto'"):
        choose_settings(CRASH | {"detector": "auto,heartbeat"}, "")


def read_example():
    return re.search(r"# mine.toml\n(.*?)```", (ROOT / "bench/docs/profiles.md").read_text("utf-8"), re.S)[1]


def list_results(run):
    return sorted((it.trial, it.fault, it.delta_s, it.messages, it.quiet_s, it.downtime_s) for it in read_rows(run))


def test_with_the_lines_of_pipes_an_older_profile_gives_the_rows_of_0_11(tmp_path):
    pipes = (PROFILES / "pipes.toml").read_text("utf-8").splitlines(keepends=True)
    lines = [line for line in pipes if line.split(" ")[0] in DEFAULT_CONDITIONS]
    (tmp_path / "mine.toml").write_text("".join(lines) + read_example(), encoding="utf-8")
    with chdir(tmp_path):
        succeed("run", "--profile", "mine.toml", *FLAGS, "run")
    assert read_manifest(tmp_path / "run").settings == read_manifest(RELEASE).settings
    assert list_results(tmp_path / "run") == list_results(RELEASE)


def test_a_run_of_an_older_profile_resumes_under_its_stored_conditions(tmp_path):
    (tmp_path / "mine.toml").write_text(read_example(), encoding="utf-8")
    cut_off(copy_as_unedited(RELEASE, tmp_path / "run"), lines=10)
    resume = ("run", "--resume", "--profile", str(tmp_path / "mine.toml"), *FLAGS, str(tmp_path / "run"))
    assert "differs from the run" in refusal(*resume, "--latency", "20ms")
    succeed(*resume)
    assert list_results(tmp_path / "run") == list_results(RELEASE)


def test_compare_names_the_conditions_that_an_older_profile_has_gained(tmp_path):
    (tmp_path / "mine.toml").write_text(read_example(), encoding="utf-8")
    succeed("run", "--profile", str(tmp_path / "mine.toml"), "-a", "bully", *FLAGS, str(tmp_path / "run"))
    assert "--latency differs" in refusal("compare", str(RELEASE), str(tmp_path / "run"))
