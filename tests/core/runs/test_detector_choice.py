"""Which trials get `heartbeat:direct`, and what becomes of the runs from before it."""

from pathlib import Path

import election_bench as eb
import pytest

from bench.engines.base.interface import Job
from bench.errors import BadInputError, ElectionBenchWarning
from bench.report.compare.compare import compare_runs
from bench.report.data.load import load_results
from bench.report.table.cells import Detection
from bench.runs.engine_registry import get_engine
from bench.runs.merge import store_joined
from bench.runs.options.settings import choose_settings
from bench.runs.options.stored_settings import check_resumed
from bench.runs.plan.trial_numbering import Schedule
from bench.runs.run_warnings import RunWarnings
from bench.runs.single_trial import single_trial_settings
from bench.runs.storage.reader import read_manifest
from bench.trial.failure_detector import parse_detector

CUT = "cut:leader-f1,for=30ms"
DIRECT = "heartbeat:direct"
OPTIONS = {"algorithms": "paxos", "nodes": "5", "faults": CUT, "engine": "simulate", "trials": "1"}
STORED = OPTIONS | {"algorithms": "paxos,raft", "faults": f"none,{CUT}", "trials": "3"}


@pytest.mark.parametrize(
    ("profile", "flags", "detectors"),
    [
        ("", {}, [DIRECT]),
        ("pipes", {}, [DIRECT]),
        ("default", {}, [DIRECT]),
        ("pipes", {"faults": f"leader-crash+{CUT}"}, [DIRECT]),
        ("pipes", {"faults": "loss:0.5,on=leader"}, [DIRECT]),
        ("pipes", {"faults": "delay:9ms,for=1s"}, [DIRECT]),
        ("default", {"faults": "loss:0.1,duplicate:0.5,on=leader"}, ["heartbeat:probe=all"]),
        ("pipes", {"faults": f"none,partition:bridge,{CUT}"}, ["perfect", "heartbeat", DIRECT]),
        ("pipes", {"nodes": "16,17"}, [DIRECT, "heartbeat"]),
        ("pipes", {"detector": "heartbeat"}, ["heartbeat"]),
        ("default", {"detector": "heartbeat:probe=all"}, ["heartbeat:probe=all"]),
        ("default", {"param": ["heartbeat.timeout=1s,2s"]}, [f"{DIRECT},timeout=1s", f"{DIRECT},timeout=2s"]),
        ("pipes", {"param": ["heartbeat.probe=all"]}, ["heartbeat:probe=all"]),
        ("pipes", {"detector": "heartbeat:period=1ms,direct,heartbeat"}, ["heartbeat:period=1ms,direct", "heartbeat"]),
    ],
)
def test_the_detector_of_each_grid(profile, flags, detectors) -> None:
    assert [grid.detector for grid in choose_settings(OPTIONS | flags, profile).grids] == detectors


@pytest.mark.parametrize("profile", ["", "pipes"])
def test_a_single_trial_gets_it(profile) -> None:
    assert single_trial_settings(OPTIONS, profile).detector == DIRECT


def test_only_a_default_detector_is_replaced_under_a_cut(tmp_path) -> None:
    named = "heartbeat:period=2ms,probe=all"
    path = tmp_path / "cuts.toml"
    profile = f'algorithms = "paxos"\nnodes = 3\nengine = "simulate"\nfaults = "{CUT}"\ndetector = "{named}"'
    path.write_text(profile)
    assert choose_settings({}, str(path)).detector == named
    path.write_text(f"gives_way = true\n{profile}")
    assert choose_settings({}, str(path)).detector == f"{DIRECT},period=2ms"


@pytest.mark.parametrize(
    ("flags", "hints"),
    [
        ({"faults": "partition:bridge,for=9ms", "nodes": "3,5"}, 1),
        ({"faults": "partition:bridge,for=9ms", "detector": f"heartbeat,{DIRECT}"}, 0),
        ({"faults": "partition:bridge,for=9ms", "algorithms": "raft"}, 0),
        ({"faults": "partition:halves,for=9ms"}, 0),
        ({"nodes": "17"}, 1),
        ({"detector": "heartbeat"}, 0),
    ],
)
def test_a_run_points_to_it(flags, hints) -> None:
    schedule = Schedule(choose_settings(OPTIONS | flags, "pipes"), {})
    engine = get_engine("simulate")
    warnings = RunWarnings()
    for planned in schedule.pick(list(schedule.numbers)):
        row, _, _ = engine.finish(Job("", shown=frozenset()), planned, *engine.play(planned.scenario))
        warnings.note(planned, row)
    assert sum(DIRECT in line for line in warnings.messages()) == hints


def test_a_report_names_it() -> None:
    assert Detection(timing=parse_detector(DIRECT, 0.05)).words == "direct heartbeats every 50 ms, timeout 250 ms"


@pytest.fixture(scope="module")
def runs(tmp_path_factory) -> tuple[Path, Path]:
    """An older run and a new one, from the same call."""
    folder = tmp_path_factory.mktemp("detectors")
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr("bench.trial.detector_choice.MAX_DIRECT_NODES", 0)
        eb.run(profile="pipes", **STORED, out=folder / "old")
    eb.run(profile="pipes", **STORED, out=folder / "new")
    return folder / "old", folder / "new"


def test_the_command_that_started_a_run_resumes_it(runs) -> None:
    _, new = runs
    check_resumed(read_manifest(new).settings, STORED, "pipes")


def test_a_detector_that_the_user_chose_is_another_condition(runs, tmp_path) -> None:
    eb.run(profile="pipes", **OPTIONS, detector="heartbeat", out=tmp_path / "chosen")
    with pytest.raises(BadInputError, match=r"--detector differs .*heartbeat:direct"):
        compare_runs(tmp_path / "chosen", runs[1])


def test_a_merge_keeps_the_detectors_apart(runs, tmp_path) -> None:
    with pytest.warns(ElectionBenchWarning, match="left out 6 of 12"):  # those without a fault
        store_joined(runs, str(tmp_path / "both"), "").close()
    trials = load_results(tmp_path / "both").trials.query("algorithm == 'paxos'")
    assert trials.groupby("fault")["detector"].nunique().tolist() == [1, 1, 1]
