"""A profile is plain data: a flag changes its own option, and nothing else."""

import shutil

import pytest

from algorithms import ALGORITHMS
from bench.errors import BadInputError
from bench.runs.options.default_conditions import DEFAULT_CONDITIONS
from bench.runs.options.profiles import PROFILES, read_profile
from bench.runs.options.settings import choose_settings, make_settings
from bench.runs.options.timeout_room import read_measured
from tests import ROOT

LCR = f"{ROOT}/bench/docs/programs/lcr.py:LCR"


def list_cells(flags, profile="default"):
    """Return the number of trials and the conditions of each cell."""
    return [
        (name, n, fault, grid.engine, grid.initiators, grid.trials, grid.latency, grid.delta, grid.detector, own)
        for grid in choose_settings(flags, profile).grids
        for name, own in ((name, grid.parameters.get(name)) for name in grid.algorithms)
        for n in grid.nodes
        for fault in grid.faults
    ]


@pytest.mark.parametrize("profile", ["default", "quick", "full", "faults"])
def test_four_profiles_have_the_default_conditions(profile):
    assert read_profile(profile).keys().isdisjoint(DEFAULT_CONDITIONS)


def test_a_grid_with_its_own_parameters_has_the_other_measured_values_too():
    lacking = set()
    for name, _, fault, *_, own in list_cells({}):
        node_class = ALGORITHMS[name]
        defaults = {key: it.default for key, it in node_class.parameters.items()}
        used = defaults | (own or {})
        lacking |= {(fault, name, key) for key, text in read_measured(node_class).items() if used[key] != text}
    assert lacking == {("cut:every", "raft", "check_quorum"), ("cut:every", "raft", "pre_vote")}


@pytest.mark.parametrize("flags", [{"delta": "50ms"}, {"latency": "20ms"}, {"detector": "heartbeat:probe=all"}])
def test_repeating_a_value_of_the_profile_changes_nothing(flags):
    assert list_cells(flags) == list_cells({})


@pytest.mark.parametrize("flags", [{}, {"nodes": "5"}, {"algorithms": "lamport"}, {"engine": "simulate"}])
def test_a_copy_of_a_profile_behaves_like_it(tmp_path, flags):
    copy = shutil.copy(PROFILES / "default.toml", tmp_path / "copy.toml")
    assert list_cells(flags, str(copy)) == list_cells(flags)


def test_choosing_algorithms_keeps_their_cells():
    cells = list_cells({"algorithms": f"{LCR},lamport"})
    of_lamport = [cell for cell in list_cells({}) if cell[0] == "lamport"]
    *kept, added = [cell for cell in cells if cell[0] == "lamport"]
    assert (kept, added[2]) == (of_lamport, "cut:every")
    assert {cell[1:5] for cell in cells if cell[0] == LCR} == {cell[1:5] for cell in (*kept, added)}


@pytest.mark.parametrize("flags", [{}, {"param": "lamport.clock=random:9"}])
def test_the_default_profile_cuts_those_that_handle_failures_themselves(flags):
    cut = [(name, own) for name, _, fault, *_, own in list_cells(flags) if fault == "cut:every"]
    assert sorted(name for name, _ in cut) == ["bully", "paxos", "raft", "raft", "raft", "zookeeper_fle"]
    rafts = {(own["pre_vote"], own.get("check_quorum", "off")) for name, own in cut if name == "raft"}
    assert rafts == {("off", "off"), ("on", "off"), ("on", "on")}


def test_a_further_grid_ignores_only_the_parameters_of_the_algorithms_that_it_omits(tmp_path):
    path = tmp_path / "mine.toml"
    top = 'algorithms = ["bully", "raft"]\nnodes = [3]\nparam = ["bully.suspects=skip", "raft.pre_vote=on"]\n'
    further = '[[also]]\nmeasured_values = false\nalgorithms = ["raft"]\nnodes = [4]\n'
    path.write_text(top + further)
    assert choose_settings({}, str(path)).grids[-1].parameters == {"raft": {"pre_vote": "on"}}
    path.write_text(top + further + 'param = ["omega.timeout=5"]\n')
    with pytest.raises(BadInputError, match="'omega', which is not among"):
        choose_settings({}, str(path))


@pytest.mark.parametrize("flags", [{"nodes": "5", "faults": "leader-crash"}, {"engine": "simulate"}, {"seed": "2"}])
def test_other_flags_keep_the_conditions(flags):
    grids = [it for it in choose_settings(flags, "default").grids if "leader-crash" in it.faults]
    assert {(it.latency, it.delta, it.detector) for it in grids} == {("20ms", "50ms", "heartbeat:probe=all")}
    assert {it.parameters["bully"]["suspects"] for it in grids if "bully" in it.algorithms} == {"skip"}


def test_a_parameter_replaces_only_its_own_value():
    (grid,) = choose_settings({"algorithms": "raft", "faults": "none", "param": "raft.heartbeat=2"}, "default").grids
    assert grid.parameters == {"raft": {"check_quorum": "on", "pre_vote": "on", "heartbeat": "2"}}


def test_fewer_trials_must_name_an_algorithm(tmp_path):
    path = tmp_path / "mine.toml"
    path.write_text('algorithms = "bully"\nfewer_trials = { bulyl = 2 }\n')
    with pytest.raises(BadInputError, match="fewer_trials: no algorithm 'bulyl'"):
        read_profile(str(path))


@pytest.mark.parametrize("flags", [{"detector": "perfect"}, {"ids": "worst"}])
def test_a_further_grid_that_a_flag_makes_impossible_is_left_out(capsys, flags):
    assert 0 < len(list_cells(flags, "quick")) < len(list_cells({}, "quick"))
    assert "the run leaves out partition:leader-alone,for=1s and 1 other fault" in capsys.readouterr().err


def test_a_further_grid_that_is_impossible_by_itself_is_refused(tmp_path):
    path = tmp_path / "mine.toml"
    path.write_text('algorithms = "bully"\nnodes = [4]\n[[also]]\nids = "worst"\ninitiators = "spread"\n')
    with pytest.raises(BadInputError, match="no single worst case"):
        choose_settings({"trials": "2"}, str(path))


@pytest.mark.parametrize(("latency", "warns"), [("40ms", False), ("100ms", True)])
def test_links_that_are_slower_than_the_profiles_delta_get_a_warning(capsys, latency, warns):
    choose_settings({"latency": latency, "nodes": "4"}, "default")
    assert ("δ is 150ms; --delta sets another" in capsys.readouterr().err) == warns


@pytest.mark.parametrize("profile", ["quick", "default", "full", "faults"])
def test_profiles_are_good_settings(profile: str) -> None:
    settings = make_settings(DEFAULT_CONDITIONS | read_profile(profile), profile)
    assert {"bully", "ring", "lamport", "chang_roberts", "randomized", "raft"} <= set(settings.names)
    with pytest.raises(BadInputError):
        make_settings(read_profile(profile) | {"nodes": "0"}, profile)
