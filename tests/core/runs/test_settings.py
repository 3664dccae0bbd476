"""Options as people type them: what can mean only one thing is accepted, and nothing is ignored."""

import tomllib

import pytest

from algorithms import ALGORITHMS
from bench.api import format_options
from bench.errors import BadInputError
from bench.regress import main as regress
from bench.runs.options.profiles import PROFILE_KEYS, check_profile_table, read_profile
from bench.runs.options.settings import choose_settings, make_settings
from bench.runs.options.stored_settings import check_resumed, settings_of
from bench.runs.parse_options import OPTIONS, collect_parameters
from bench.runs.plan.trial_numbering import Schedule
from bench.runs.storage.manifest import Manifest
from tests import ROOT
from tests.helpers.in_process import refusal, succeed


def test_names_are_found_in_any_spelling_that_can_mean_one_thing():
    settings = make_settings({"algorithms": "Bully, Chang-Roberts,chang–roberts,Redis Lock", "nodes": "4, 8"}, "")
    assert settings.names == ("bully", "chang_roberts", "redis-lock")
    assert settings.nodes == (4, 8)


def test_every_command_takes_all_algorithms_by_one_word():
    assert make_settings({"algorithms": "all,redis-lock,bully", "nodes": "4"}, "").names == (*ALGORITHMS, "redis-lock")
    assert regress.read_names("Chang-Roberts, all")[:2] == ("chang_roberts", "bully")
    assert refusal("verify", "-a", "all", "-n", "0").startswith("--nodes: ")


@pytest.mark.parametrize(
    ("options", "says"),
    [
        ({"nodes": "4,096"}, "--nodes: '096' begins with 0; commas separate numbers, so write 4096 and not 4,096"),
        ({"algorithms": ""}, "--algorithms: nothing is given"),
        ({"trial": 2}, "run has been given 'trial', which is not an option; did you mean 'trials'?"),
        ({"los": 0.5}, "run has been given 'los', which is not an option; did you mean 'loss'?"),
        ({"algorithms": "etcd-lease", "delta": "5ms"}, "--delta: etcd-lease has no such option"),
    ],
)
def test_what_would_be_ignored_or_misread_is_refused(options, says):
    with pytest.raises(BadInputError) as refused:
        choose_settings({"algorithms": "ring", "nodes": "3"} | options, "")
    assert str(refused.value).startswith(says)


def test_options_that_are_given_hold_in_every_grid_of_a_profile():
    settings = choose_settings({"trials": "2", "seed": "7"}, "default")
    assert len(settings.grids) > 4
    assert {(grid.trials, grid.seed) for grid in settings.grids} == {(2, 7)}
    assert {grid.nodes for grid in choose_settings({"nodes": "4"}, "default").grids} == {(4,)}


def test_a_profile_strikes_only_what_is_there():
    lock = make_settings(read_profile("systems") | {"algorithms": "redis-lock"}, "", chosen=False)
    assert lock.faults[-1] == "service-crash"
    with pytest.raises(BadInputError, match="service-crash"):
        choose_settings({"algorithms": "etcd", "faults": "service-crash"}, "")
    settings = make_settings({"algorithms": "etcd", "nodes": 3, "faults": "none,service-crash"}, "", chosen=False)
    assert settings.faults == ("none",)


def test_a_zero_is_not_nothing():
    assert make_settings({"algorithms": "ring", "nodes": [4], "dead": 0, "engine": "simulate"}, "").dead == (0,)
    assert make_settings({"algorithms": "ring", "nodes": 4, "latency": 0, "engine": "simulate"}, "").latency == "0"


def test_lists_given_several_times_are_joined():
    words = ("run", "-a", "bully", "-a", "ring", "-n", "3", "-n", "4", "-f", "none", "-e", "simulate", "--dry-run")
    assert succeed(*words, "-t", "2").stdout.startswith("8 trials")


def test_a_file_is_one_algorithm_however_its_path_is_typed(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "mine.py").write_text((ROOT / "algorithms/complete/bully.py").read_text())
    names = f"./mine.py:Bully,mine.py:Bully,{tmp_path}/mine.py:Bully,bully"
    param = "mine.py:Bully.coordinator=lower"
    settings = make_settings({"algorithms": names, "nodes": "4", "param": param}, "")
    assert settings.algorithms == ("./mine.py:Bully", "bully")
    assert settings.parameters == {"./mine.py:Bully": {"coordinator": "lower"}}
    manifest = Manifest(settings=settings)
    check_resumed(settings_of(manifest, "mine.py:Bully"), {"algorithms": "mine.py:Bully,bully"}, None)


@pytest.mark.parametrize(
    ("line", "says"),
    [
        ("[also]\nnodes = [8]", ("also", "[[also]]")),
        ("also = 3", ("also", "[[also]]")),
        ("trials = 2.5", ("trials", "trials = 20")),
        ("trials = true", ("trials", "trials = 20")),
        ("trials = 0", ("trials", "at least 1")),
        ("loss = 3", ("loss", "PROBABILITY")),
        ("delta = 50", ("delta", '"50ms"')),
        ("nodes = [[4]]", ("nodes", "[4, 8]")),
        ("param = {a = 1}", ("param", "raft.timeout=")),
        ("[[also]]\nseed = -1", ("seed", "at least 0")),
    ],
)
def test_a_wrong_value_in_a_profile_is_named_with_file_key_and_remedy(tmp_path, line, says):
    path = tmp_path / "mine.toml"
    path.write_text(f'algorithms = "bully"\n{line}\n')
    key, remedy = says
    with pytest.raises(BadInputError) as refused:
        read_profile(str(path))
    assert f"mine.toml': {key}" in str(refused.value)
    assert remedy in str(refused.value)


def test_each_option_has_an_example_that_it_accepts():
    for name, option in (OPTIONS | PROFILE_KEYS).items():
        check_profile_table(tomllib.loads(f"{name} = {option.example}"), "example")


def test_loss_keeps_the_length_of_a_fault_free_trial():
    options = {"algorithms": "raft", "nodes": 3, "faults": "none,none:for=10s", "loss": 0.02}
    settings = make_settings(options, "")
    assert settings.faults == ("loss:0.02", "none:for=10s+loss:0.02")
    assert Schedule(settings, {})[-1].scenario.horizon > 30


@pytest.mark.parametrize(
    ("algorithm", "name", "values", "words"),
    [
        ("raft", "raft.pre_vote", True, "on"),
        ("raft", "raft.pre_vote", [False, True, "on"], "off,on"),
        ("bully", "heartbeat.direct", True, "on"),
        ("redis-lock", "redis-lock.defaults", True, "yes"),
    ],
)
def test_a_switch_takes_the_truth_values_of_python(algorithm, name, values, words):
    usual = {"algorithms": algorithm, "nodes": 3, "faults": "leader-crash"}
    given, typed = (format_options(usual | {"param": {name: it}}) for it in (values, words))
    assert make_settings(given, "") == make_settings(typed, "")
    check_resumed(make_settings(typed, ""), given, None)


def test_only_a_switch_takes_a_truth_value():
    raft = {"raft": ALGORITHMS["raft"]}
    assert collect_parameters(["raft.pre_vote=True"], raft) == {"raft": {"pre_vote": "on"}}
    with pytest.raises(BadInputError, match="timeout cannot be 'True'"):
        collect_parameters(["raft.timeout=True"], raft)
