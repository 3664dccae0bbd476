"""The suite helps all algorithms alike: each test is a way in which it once helped only some."""

import pytest

from bench import api

OWN_HEARTBEATS = """
from election_bench import Model, Node, Periodic, Pulse

class Beat(Periodic, frozen=True):
    id: int

class Highest(Node):
    model = Model("complete", "partially synchronous", "lossy", "crash", start="all", safety="eventual",
                  pulse=Pulse(period=lambda _: 2, timeout=lambda _: 8))
    messages = (Beat,)

    def on_start(self):
        self.elect(self.id)
        self.on_timeout("beat")

    def on_timeout(self, name):
        self.broadcast(Beat(self.id))
        self.set_timer("beat", 2)

    def on_beat(self, port, msg):
        if msg.id > self.leader:
            self.elect(msg.id)
"""

BULLY_STARTED_BY_ALL = """
from msgspec.structs import replace
from algorithms.complete.bully import Bully

class Together(Bully):
    model = replace(Bully.model, start="all")

    def on_start(self):
        super().on_start()
"""


@pytest.fixture
def run(tmp_path, no_events):
    """Return a function that simulates eight nodes under the conditions of `make bench`, and returns the rows."""
    folders = (tmp_path / str(number) for number in range(100))
    usual = {"profile": "default", "engine": "simulate", "nodes": 8, "faults": "leader-crash", "trials": 12}
    return lambda **options: api.run(**usual | options, out=next(folders)).trials


def test_a_heartbeat_does_not_decide_an_election_that_lost_a_message(run):
    """Randomized needs all of its 42 draws, which arrive in 1% of the trials."""
    trials = run(algorithms="randomized", faults="leader-crash+loss:0.1")
    assert (trials["verdict"] == "elected").sum() <= 1


def test_the_detector_and_raft_suspect_after_the_same_silence(run):
    trials = run(algorithms="randomized,raft")
    # The last heartbeat left at most a period before the crash, and took 20 ms
    silence = trials["detect_s"] + trials["heartbeat_s"] - 0.020
    assert trials["timeout_s"].tolist() == pytest.approx([0.25] * len(trials))
    assert (silence >= trials["timeout_s"]).all()


def test_bully_does_not_wait_for_the_node_that_it_suspects(run):
    assert not run(algorithms="bully", trials=3)["waited_s"].any()


def test_lamports_first_election_costs_more_than_with_fresh_clocks(run):
    trials = run(algorithms="lamport", faults="none", initiators="spread")
    assert trials["messages"].median() > 2 * 7


def test_randomized_needs_no_second_round(run):
    assert set(run(algorithms="randomized", faults="none")["messages"]) == {8 * 7}


def test_the_wait_for_a_first_timeout_is_detection_with_or_without_a_crash(run):
    trials = run(algorithms="raft", faults="none,leader-crash", initiators="spread")
    assert (trials["detect_s"] > 0.2).all()
    assert trials.groupby("fault")["latency_s"].min().tolist() == pytest.approx([0.1, 0.1]), "five hops, with PreVote"


def test_an_isolated_raft_leader_steps_down_before_the_partition_heals(run):
    trials = run(algorithms="raft", faults="partition:leader-alone,for=2s")
    assert (trials["overlap_s"] < 0.5).all()


@pytest.mark.parametrize("algorithm", ["flood_max", "echo_extinction"])
def test_the_leaves_of_a_tree_get_no_link_when_its_root_crashes(run, algorithm):
    options = {"nodes": 3, "ids": "1,2,3", "faults": "crash:rank=3", "trials": 1}
    (row,) = run(algorithms=algorithm, topology="tree", **options).itertuples()
    assert (row.verdict, row.within_model) == ("split", False)


@pytest.mark.nightly
def test_what_runs_alone_also_runs_beside_an_algorithm_that_needs_the_detector(run, tmp_path):
    (tmp_path / "highest.py").write_text(OWN_HEARTBEATS)
    trials = run(algorithms=f"{tmp_path}/highest.py,bully", faults="partition:leader-alone,for=100ms", trials=1)
    assert trials["algorithm"].nunique() == 2


@pytest.mark.nightly
def test_a_simultaneous_start_is_no_reason_to_leave_out_what_is_never_rerun(run, tmp_path):
    file = tmp_path / "together.py"
    file.write_text(BULLY_STARTED_BY_ALL)
    trials = run(algorithms=[file, "bully", "sublinear"], nodes=4, trials=2)
    own = trials[trials["algorithm"] == f"{file}:Together"]
    assert own["verdict"].tolist() == ["elected"] * 2
    assert own["detector"].str.startswith("heartbeat").all()
    assert trials.loc[trials["algorithm"] == "sublinear", "detector"].tolist() == ["perfect"] * 2
