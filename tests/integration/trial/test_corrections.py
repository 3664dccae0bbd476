"""A merge and `compare` obey each correction."""

import msgspec
import pytest

from algorithms import ALGORITHMS
from bench.engines.base.interface import Settings
from bench.regress.sampled.cases import parse_case_name
from bench.regress.stored_cases import as_stored_trial
from bench.report.compare.compare import compare_runs
from bench.report.data.load import load_results
from bench.runs.past.stored_trials import TrialReader
from bench.runs.storage.manifest import Manifest
from bench.trial.corrections import CORRECTIONS, list_corrections
from bench.trial.row import SCHEMA
from tests.helpers.fake_runs import write_run
from tests.helpers.written_runs import FAILED, SIMULATED, system_trials, trials

FAULTS = [
    "pause:leader,for=1s",
    "leader-crash+partition:majority,for=1s",
    "cut:leader-f1,for=1s+cut:f1-f2,for=2s",
    "strike:pause,at=300ms",
    "strike:cut,at=300ms",
    "reorder:0.5",
    "loss:0.1+loss:0.1",
]
# Each correction is tested with the first of these that it concerns
EXAMPLES = [
    *trials(list(ALGORITHMS), **SIMULATED),
    *trials(fault=FAULTS),
    *trials(fault=["cascade:2", "partition:halves,for=1s"], **FAILED),
    *trials(fault=["leader-crash", "delay:5ms"], link_delay="5ms"),
    *trials(fault="loss:0.9,on=leader,for=1s", leader_changes=1),
    *trials(fault=["none", "false-suspicion"], detector="heartbeat:period=50ms,timeout=250ms"),
    *trials("ring", n=160, topology="unidirectional ring", delta_s=0.05, in_flight=23_000, **SIMULATED | FAILED),
    *trials(log_lost=5),
    *trials(link_delay="20ms", option_clock="virtual"),
    *trials("mine.py:Mine", link_delay="20ms", option_clock="virtual"),
    *trials("flood_max", topology="line", fault="delay:1s,on=leader", detector="heartbeat:period=50ms,timeout=250ms"),
    *trials("raft", fault="observe:for=1s"),
    *trials(fault=["pause:f1,for=7s+crash:leader,at=6s", "winner-crash"]),
    *trials("flood_max", topology="star", fault="crash:0", disconnected=True),
    *trials(fault="churn:rate=3,for=1s", detector="heartbeat:period=50ms,timeout=250ms"),
    *trials(
        fault="leader-crash+loss:0.1", detector="heartbeat:period=50ms,timeout=250ms", **FAILED | {"within_model": True}
    ),
    *trials("raft", parameters="behind=1", option_initiators="lowest"),
    *trials(n=3, link_delay="five-regions"),
    *trials("flood_max", topology="grid", dead="1"),
    *trials("raft", option_ids="worst"),
    *trials("paxos", fault="leader-crash"),
    *trials(dead="1", **FAILED | {"within_model": True}),
    *trials("raft", fault="none:for=60s", spurious_elections=7),
    *system_trials(fault="pause:leader,for=1s"),
    *system_trials("postgres-lock", version="postgresql 15.8, psycopg 3.2.1"),
]
SEARCHED = {"worst": ["raft"]}


def make_settings(row, **old):
    latency = getattr(row, "link_delay", "")
    ids = getattr(row, "option_ids", "") or "random"
    return Settings(
        algorithms=(row.algorithm,), nodes=(row.n,), faults=(row.fault,), trials=1, latency=latency, ids=ids, **old
    )


def store(folder, row, schema, **old):
    row = msgspec.structs.replace(row, schema=schema, seed=sum(folder.name.encode()))
    return write_run(folder, [row], settings=msgspec.to_builtins(make_settings(row, **old)), searched=SEARCHED)


def find_example(correction):
    for row in EXAMPLES:
        reader = TrialReader(Manifest(settings=make_settings(row, old_network=True), searched=SEARCHED))
        if correction.concerns(reader.read_row(row)):
            return row
    pytest.fail("add a trial that this correction concerns to EXAMPLES")


def judge(*runs):
    """Return whether a merge keeps two runs apart, and whether `compare` blames the suite."""
    is_apart = load_results(*runs).trials["fault"].nunique() == 2
    return is_apart, any("the suite itself" in note for note in compare_runs(*runs).notes)


@pytest.mark.parametrize("correction", [it for it in CORRECTIONS if not it.columns], ids=lambda it: it.reason)
def test_older_trials_stay_apart_and_blame_no_algorithm(correction, tmp_path, monkeypatch):
    assert correction.since <= SCHEMA, "raise SCHEMA"
    # No other one may stand in for it
    monkeypatch.setattr("bench.report.data.corrected_trials.CORRECTIONS", [correction])
    row = find_example(correction)
    setting = {correction.undone_by.value: True} if correction.undone_by else {}
    old = store(tmp_path / "old", row, correction.since - 1, **setting)
    new = store(tmp_path / "new", row, correction.since)
    assert judge(old, new) == (True, True)
    # A resumed run has today's schema, but keeps its old setting
    resumed = store(tmp_path / "resumed", row, SCHEMA, **setting)
    assert judge(new, resumed) == (bool(setting), bool(setting))


@pytest.mark.parametrize("correction", [it for it in CORRECTIONS if it.columns], ids=lambda it: it.reason)
def test_older_trials_pool_without_their_outdated_columns(correction, tmp_path, monkeypatch):
    monkeypatch.setattr("bench.report.data.corrected_trials.CORRECTIONS", [CORRECTIONS[0], correction])
    columns = list(correction.columns)
    row = msgspec.structs.replace(find_example(correction), **dict.fromkeys(columns, 1))
    old = store(tmp_path / "old", row, correction.since - 1)
    new = store(tmp_path / "new", row, correction.since)
    assert judge(old, new) == (False, False)
    assert load_results(old, new).trials[columns].count(axis=1).tolist() == [0, len(columns)]
    assert load_results(old).trials[columns].count(axis=1).tolist() == [len(columns)]


def test_each_has_its_own_reason():
    """A loaded run names the corrections that a trial predates by their reasons."""
    assert len({it.reason for it in CORRECTIONS}) == len(CORRECTIONS)


def test_the_oldest_come_first():
    schemas = [it.since for it in CORRECTIONS]
    assert schemas == sorted(schemas)


@pytest.mark.parametrize(("heartbeats", "differs"), [(0, False), (9, True)])
def test_the_rows_show_heartbeats_that_no_manifest_declares(heartbeats, differs, tmp_path):
    (row,) = trials("mine.py:Mine", detector_messages=heartbeats)
    assert judge(store(tmp_path / "old", row, 5), store(tmp_path / "new", row, 8)) == (differs, differs)


def test_an_old_setting_does_not_hide_a_later_correction(tmp_path):
    (row,) = trials("raft", fault="reorder:0.5")
    old = store(tmp_path / "old", row, 5, old_rules=True)
    resumed = store(tmp_path / "resumed", row, 8, old_rules=True)
    rules = load_results(old, resumed, store(tmp_path / "new", row, 8)).trials["rules"]
    assert rules.tolist() == ["before schema 6 and before schema 8", "before schema 6", ""]


@pytest.mark.parametrize(
    ("algorithm", "case", "is_corrected"),
    [
        ("bully", " under churn:rate=60,for=50ms heartbeats", True),
        ("bully", " under churn:rate=60,for=50ms", False),
        ("bully", " under crash-recover:after=20ms heartbeats", False),
        ("mine.py:Mine", " under none with initiators=one", False),
        ("raft", "[behind=2] under none", False),
    ],
)
def test_the_gate_exempts_only_the_cases_that_may_have_changed(algorithm, case, is_corrected):
    stored = as_stored_trial(parse_case_name(algorithm, f"{case} n=7"), 8, frozenset(["quorum/raft.py"]))
    assert bool(list_corrections(stored)) == is_corrected
