"""A parameter declares the value with which it is measured, and subclasses and copies inherit it."""

import importlib
import inspect
import shutil

import pytest

from algorithms import ALGORITHMS
from algorithms.model import number
from bench import api
from bench.report.table.caveats import describe_measured_values
from bench.runs.options.settings import choose_settings

pytestmark = pytest.mark.usefixtures("no_events")
CRASH = {"nodes": "5", "faults": "leader-crash", "engine": "simulate"}
MEASURED_RAFT = {"pre_vote": "on", "check_quorum": "on", "heartbeat": "1"}


def write_raft(folder, body="pass", after=""):
    path = folder / "myraft.py"
    path.write_text(f"from election_bench import Raft\n\n\nclass MyRaft(Raft):\n    {body}\n\n\n{after}\n")
    return f"{path}:MyRaft"


def list_parameters(algorithm, profile="", **options):
    settings = choose_settings(CRASH | {"algorithms": algorithm} | options, profile)
    return [grid.parameters.get(algorithm, {}) for grid in settings.grids]


@pytest.mark.parametrize("profile", ["", "default", "quick", "full", "faults"])
def test_the_profiles_of_make_bench_take_them(profile):
    assert list_parameters("raft", profile) == [MEASURED_RAFT]
    assert list_parameters("omega", profile) == [{"timeout": "5"}]


@pytest.mark.parametrize("profile", ["pipes", "families", "scale"])
def test_other_profiles_take_the_defaults(profile):
    assert list_parameters("raft", profile) == [{}]


@pytest.mark.parametrize("name", ["bully", "lamport", "randomized", "raft", "omega"])
def test_a_copy_gives_the_results_of_the_original(name, tmp_path):
    copy = shutil.copy(inspect.getsourcefile(ALGORITHMS[name]), tmp_path / f"my_{name}.py")
    trials = api.run(algorithms=[name, str(copy)], trials=3, **CRASH, out=tmp_path / "run").trials
    original, own = (rows[["messages", "downtime_s"]].to_numpy().tolist() for _, rows in trials.groupby("algorithm"))
    assert original == own


@pytest.mark.parametrize(
    ("body", "after", "expected"),
    [
        ("pass", "", MEASURED_RAFT),
        ("pre_vote = False", "", {"check_quorum": "on", "heartbeat": "1"}),
        ("pass", "MyRaft.pre_vote = False", {"check_quorum": "on", "heartbeat": "1"}),
        ("heartbeat = 2", "", {"pre_vote": "on", "check_quorum": "on"}),
        ("timeout = 1.5", "", MEASURED_RAFT | {"heartbeat": "0.3"}),
    ],
)
def test_a_subclass_inherits_them_unless_it_has_its_own(body, after, expected, tmp_path):
    assert list_parameters(write_raft(tmp_path, body, after)) == [expected]


@pytest.mark.usefixtures("with_workers")
def test_a_value_that_a_program_assigns_to_its_class_wins(tmp_path, monkeypatch):
    (tmp_path / "assigned_raft.py").write_text("from election_bench import Raft\n\n\nclass Mine(Raft):\n    pass\n")
    monkeypatch.syspath_prepend(tmp_path)
    mine = importlib.import_module("assigned_raft").Mine
    mine.pre_vote = False
    results = api.run(algorithms=mine, trials=1, **CRASH, out=tmp_path / "run")
    assert results.metadata.settings.parameters == {
        results.metadata.settings.names[0]: {"check_quorum": "on", "heartbeat": "1"}
    }


def test_a_typed_value_replaces_only_its_own():
    found = list_parameters("raft", param=["raft.pre_vote=off,on"])
    assert found == [MEASURED_RAFT | {"pre_vote": "off"}, MEASURED_RAFT]


def test_make_bench_cuts_three_variants_of_raft():
    cuts = [grid for grid in choose_settings({}, "").grids if grid.faults == ("cut:every",)]
    plain = {"heartbeat": "1", "pre_vote": "off"}
    assert [grid.parameters["raft"] for grid in cuts] == [MEASURED_RAFT, plain, plain | {"pre_vote": "on"}]


def test_a_profile_may_sweep_from_the_default(tmp_path):
    profile = tmp_path / "mine.toml"
    profile.write_text('measured_values = true\nparam = ["bully.suspects=ask", "bully.suspects=skip"]\n')
    assert list_parameters("bully", str(profile)) == [{"suspects": "ask"}, {"suspects": "skip"}]


def test_the_summary_names_those_of_a_users_class(tmp_path):
    algorithms = ["raft", write_raft(tmp_path, "pre_vote = False")]
    results = api.run(algorithms=algorithms, trials=1, **CRASH, out=tmp_path / "run")
    (line,) = describe_measured_values(results)
    assert line.startswith("myraft.py:MyRaft is measured with check_quorum=on and heartbeat=1,")
    textbook = api.run(algorithms=algorithms, trials=1, profile="pipes", **CRASH, out=tmp_path / "pipes")
    assert not list(describe_measured_values(textbook))


def test_a_measured_value_may_be_written_as_a_number():
    assert number(3, 1, "how long to wait", measured=5).measured == "5"


def test_a_value_that_the_parameter_refuses_cannot_be_declared():
    with pytest.raises(TypeError, match=r"measured cannot be '0.5'; the parameter accepts a number >= 1"):
        number(3, 1, "how long to wait", measured="0.5")
