"""Every column that loading adds has values that are worked out from a written run, and no row is lost."""

import math

import pytest

from bench.errors import BadInputError
from bench.report.data import frames
from bench.report.data.load import load_results
from bench.trial.row import COLUMNS, KindCount
from tests.helpers.fake_runs import HEARTBEAT, make_trial, write_run
from tests.helpers.written_runs import KILLED, SIMULATED, plain, run_of, system_trials, trials

CRASH, PAUSE = "x: crash 7 (leader) after 0s", "x: pause 6 (leader) after 1s"

# The trials of a run, its manifest, and the columns that it must have
CASES = {
    "outcomes": (
        [
            *trials(verdict=["elected", "split"], elect_s=1.0, agree_s=0.5),
            *trials(**KILLED),
            *trials(faults_planned=1),
            *trials("ring", verdict=["elected", "no_leader", "no_leader"], within_model=False),
            *system_trials(),
        ],
        {},
        {
            "invalid_reason": ["", "", "killed from outside", "whose fault found no target", "", "", "", ""],
            "invalid": [False, False, True, True, False, False, False, False],
            "elected": [True, False, False, False, True, False, False, True],
            "finished": [True, False, False, False, False, False, False, True],
            "broken": [False, True, False, False, False, False, False, False],
            "real": [False] * 7 + [True],
            "has_quorum": [False] * 7 + [True],
            "outcome": ["one leader", "disagreement", None, None, "one leader", "no leader", "no leader", "one leader"],
            "symptoms": ["", "disagreement", "", "", "", "no leader", "no leader", ""],
            "latency_s": [1.5, None, None, 1, 1, None, None, None],
        },
    ),
    "downtime": (
        trials(verdict=["elected", "split", "split"], serves_at_end=[True, True, False], downtime_s=2.0),
        {},
        {"outcome": ["one leader", "disagreement", "no leader"], "downtime_s": [2, 2, math.inf]},
    ),
    "half of the nodes are down": (
        trials(n=4, dead=["", "3", "2,3", "3"], fault_log=[CRASH, "", "", CRASH]),
        {},
        {"no_majority": [False, False, True, True]},
    ),
    "a successor must lead before the pause ends": (
        [*system_trials(fault="pause:leader,for=6s", failover_s=[5.0, 7.0], overlap_s=0.0), *trials()],
        {},
        {"untested": [False, True, False]},
    ),
    "too much bad luck": (
        [*trials("sublinear", 5, verdict="no_leader", unlucky=True, within_model=False), *trials()],
        {},
        {"broken": [True] * 5 + [False]},
    ),
    "initiators": (
        [
            *trials(n=3, initiators=["0,1,2", "0,1", "0", ""]),
            *trials(n=4, dead=["2,3", "3", "3"], faults_planned=[0, 1, 0], initiators="0,1"),
        ],
        {},
        {"starts": ["all", "some", "one", "some", "all", "all", "some"]},
    ),
    "swept parameters": (
        [
            *trials(parameters=["a=1,b=7,mode=on,t=2s", "a=2.5,b=7,mode=off,t=3", ""]),  # δ is 50 ms
            *trials(detector=["heartbeat:period=1ms,timeout=5ms", "heartbeat:period=1ms,timeout=10ms"]),
        ],
        {},
        {
            "param_a": [1, 2.5, None, None, None],
            "param_t_s": [2, 0.15, None, None, None],
            "param_detector_timeout_s": [None, None, None, 0.005, 0.01],
        },
    ),
    "a recovery before, during and after an election from 3 to 4 s": (
        trials(
            ["bully", "ring", "ring", "raft"],
            fault="crash-recover:after=1s",
            detect_s=1.0,
            fault_log=[f"f: crash 1 (leader) after 2.0s; f: recover 1 after {it}s" for it in (2.5, 3.5, 4.5, 4.5)],
        ),
        {},
        {"awaits_fault_end": [False, True, True, False], "latency_s": [1, 1, 1, 1]},
    ),
    "timeouts": (
        trials(waited_s=[0.1, 0.0, None, None], timeouts=[1, 1, 1, 0]),
        {},
        {"waits": [True, False, True, False]},
    ),
    "conditions": (
        [
            *trials(initiators=["0", "0,1", "0,1"], option_ids="random", option_initiators=["all", "spread", "0,1"]),
            *trials(fault="leader-crash", detector=HEARTBEAT, initiators="0"),  # an older row
        ],
        {},
        {"initiated_by": ["one", "one", "0,1", "one"], "option_ids": ["random"] * 4, "section": ["main"] * 4},
    ),
    "a single initiator": (
        trials(
            initiators=["0", "2", "1", "1"],
            option_initiators=["0", "2", "spread", "spread"],
            option_ids=["random", "random", "random", "ascending"],
        ),
        {},
        {"initiator": ["", "2", "", "spread"]},
    ),
    "the default graph was named": (
        trials(topology="grid", detector=[HEARTBEAT, HEARTBEAT, "perfect"], overlay=["", "ring", ""]),
        {"settings": {"algorithms": ["flood_max"], "nodes": [4], "routed": True}},
        {"routing": ["over the graph", "", ""]},
    ),
    "rules that were corrected": (
        [
            *trials(fault="leader-crash", schema=[4, 6, 7]),
            *trials(fault="partition:minority,for=1s", schema=6),  # no newer trial to tell it from
        ],
        {},
        {"rules": ["before schema 5", "before schema 7", "", ""]},
    ),
    "failover": (
        [
            *trials(fault_log=[CRASH, PAUSE, f"{CRASH}; {PAUSE}"], failover_s=2.0, leaderless_s=5.0, observed_s=9.0),
            *trials(fault_log=f"{CRASH}; {PAUSE}", failover_s=6.0, leaderless_s=5.0, observed_s=9.0),
            *trials(fault_log=CRASH, leaderless_s=5.0, observed_s=9.0),  # no successor
            # Older runs lack both columns
            *trials(fault_log=[CRASH, PAUSE, ""], fault=["churn", "churn", "leader-crash"], leaderless_s=5.0),
            *system_trials(fault_log=PAUSE, failover_s=[2.0, None], leaderless_s=5.0),
        ],
        {},
        {"failover_time_s": [2, 2, 5, 6, None, 5, None, 5, 5, 5], "leader_faults": [1, 1, 2, 2, 1, 1, 1, 0, 1, 1]},
    ),
    "a paused leader led before schema 5": (
        [
            *trials(fault=["pause:leader", "pause:leader", "churn"], schema=[4, 5, 4], leaderless_s=1.0, overlap_s=2.0),
            *system_trials(fault="pause:leader", schema=4, overlap_s=2.0),
        ],
        {},
        {"leaderless_s": [None, 1, 1, 1], "overlap_s": [None, 2, 2, 2], "overlap_anywhere": [None, 2, 2, 2]},
    ),
    "hosts": (
        [
            *trials(host=["b", "b", "a"], overlap_s=2.0, heartbeat_s=3.0, timeout_s=4.0),
            *trials(host="a", n=4, overlap_s=2.0, heartbeat_s=3.0, timeout_s=4.0),
            *trials(count=3, **SIMULATED),
        ],
        {},
        {
            "on_other_host": [False, False, True] + [False] * 4,
            "latency_s": [1, 1, None, 1, 1, 1, 1],
            "overlap_s": [2, 2, None, 2, 0, 0, 0],
            "overlap_anywhere": [2] * 4 + [0] * 3,
            "timeout_s": [4] * 4 + [None] * 3,
            "wall_s": [0.01] * 4 + [None] * 3,
        },
    ),
    "two of three cores are free": (
        trials(elect_s=4.0, cpu_s=[4.0, 3.9, 4.0], detector_messages=[0, 0, 1]),
        {"machine": {"cores": 3}, "other_load": 1.0},
        {"cpu_bound": [True, False, False]},
    ),
    "no core is free": (
        trials(elect_s=4.0, cpu_s=[0.21, 0.19]),
        {"machine": {"cores": 1}, "other_load": 9.0},
        {"cpu_bound": [True, False]},
    ),
    "heartbeats": (
        [*trials(detector=[HEARTBEAT, "perfect"], wall_s=2.0, detector_messages=900), *system_trials()],
        {},
        {
            "traffic": [900 / 40 / 15, None, None],  # 40 periods, in which 8 idle nodes send 15 messages each
            "fault": ["none · heartbeats", "none", "leader-crash"],
            "fault_spec": ["none", "none", "leader-crash"],
            "cpu_bound": [False] * 3,
        },
    ),
}


@pytest.mark.parametrize("case", CASES)
def test_the_added_columns(tmp_path, case) -> None:
    rows, manifest, expected = CASES[case]
    loaded = run_of(tmp_path / "run", rows, **manifest).trials
    assert plain(loaded[[*expected]]) == expected
    pinned = {column for _, _, columns in CASES.values() for column in columns}
    assert set(loaded) - set(COLUMNS) - pinned == set(), "give each new column a case"


@pytest.mark.parametrize(("manifest", "order"), [({}, [1, 0]), ({"order": {"seed": 1, "rounds": 2}}, [0, 1])])
def test_shuffled_trials_are_sorted(tmp_path, manifest, order) -> None:
    run = load_results(write_run(tmp_path / "run", [make_trial(1), make_trial(0)], **manifest))
    assert run.trials["trial"].to_dict() == dict(enumerate(order))


def test_runs_are_read_as_one(tmp_path) -> None:
    folders = []
    for name in ("bully", "ring"):
        settings = {"algorithms": [name], "nodes": [8], "faults": ["none"], "trials": 1}
        folders.append(write_run(tmp_path / name, [make_trial(0, name)], settings=settings))
    run = load_results(*folders)
    assert (run.folder.name, run.algorithms, {*run.kinds["trial"]}) == ("bully and ring", ["bully", "ring"], {0, 1})


def test_a_run_that_lacks_a_row_is_refused_only_if_it_must_be_complete(tmp_path) -> None:
    folder = write_run(tmp_path / "run", [make_trial(0)], finished=True, trials=2)
    assert len(load_results(folder).trials) == 1
    with pytest.raises(BadInputError):
        load_results(folder, complete=True)


# -- frames ----------------------------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("damage", "finished", "rows"),
    [
        (lambda text: text, True, 3),
        (lambda text: text.rstrip(), True, 3),
        (lambda text: text.rstrip(), False, 2),  # it was killed while it wrote the last one
        (lambda text: text + text.splitlines(keepends=True)[1], True, None),
        (lambda text: text + "1,2\n", True, None),
        (lambda text: text.replace("0.002", "soon"), True, None),
    ],
    ids=["whole", "no last newline", "killed", "duplicate", "garbage", "bad cell"],
)
def test_only_a_regular_table_is_read_in_chunks(tmp_path, monkeypatch, damage, finished, rows) -> None:
    monkeypatch.setattr(frames, "CHUNK_ROWS", 2)
    table = write_run(tmp_path / "run", [make_trial(number) for number in range(3)]) / "trials.csv"
    table.write_text(damage(table.read_text()))
    found = frames.stream_frames(table.parent, finished, compact=False)
    assert (found and [*found.trials["trial"].items()]) == (rows and [*enumerate(range(rows))])


@pytest.mark.parametrize(
    ("compact", "types"),
    [(False, "int64 int64 int64 float64 float64 int64"), (True, "int32 int32 int64 float32 float32 int32")],
)
def test_a_compact_frame_has_32_bits_where_no_count_changes(compact, types) -> None:
    rows = trials(messages=2**24, bytes=2**24 + 1, leader=[None, 3])
    found = frames.make_frames(rows, [KindCount(0, "Ok", "election", 1, 9)], compact)
    numbers = [*found.trials[["n", "messages", "bytes", "leader", "elect_s"]].dtypes, found.kinds["count"].dtype]
    assert " ".join(map(str, numbers)) == types
    assert ("churn" in found.trials, [*found.trials["version"]]) == (not compact, ["", ""])


def test_only_a_large_run_is_compacted(tmp_path, monkeypatch) -> None:
    folder = write_run(tmp_path / "run", [make_trial(0)])
    size = (folder / "trials.csv").stat().st_size + (folder / "kinds.csv").stat().st_size
    assert "churn" in frames.stream_frames(folder, True, compact=True).trials
    monkeypatch.setattr(frames, "MIN_COMPACT_BYTES", size)
    assert "churn" not in load_results(folder, compact=True).trials


@pytest.mark.parametrize(("more", "outcome"), [("", "not tested"), ("+crash:f2,at=0s", "one leader")])
def test_no_successor_is_due_if_the_faults_together_leave_no_majority(tmp_path, more, outcome) -> None:
    rows = trials("raft", n=5, fault=f"cut:leader/f1,for=1s{more}", failover_s=1.1, overlap_s=0.0)
    assert run_of(tmp_path / "run", rows).trials["outcome"].tolist() == [outcome]
