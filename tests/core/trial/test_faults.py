"""Faults from text to values: each text is read once, in the forms that people write."""

import pytest

from bench.engines.simulate.run_trial import Simulate
from bench.errors import BadInputError
from bench.runs.options.settings import make_settings
from bench.runs.plan.trial_numbering import Schedule
from bench.trial import resolve, scenario
from bench.trial.execution_record import Monitor
from bench.trial.failure_detector import HeartbeatTiming, parse_detector
from bench.trial.faults import parser as faults
from bench.trial.faults.catalogue import partition_of
from bench.trial.faults.parser import Fault, parse_faults, parse_joined
from bench.trial.faults.plan import PARTITIONS, Leader
from bench.trial.network.latency import seconds
from bench.trial.scenario import find_algorithm
from tests.helpers.commands import bench
from tests.helpers.cuts import cut_links


def test_a_plan_of_two_faults_is_read_once_from_its_options_to_its_trials(monkeypatch):
    read = []
    monkeypatch.setattr(faults, "parse_fault", lambda text, parse=faults.parse_fault: read.append(text) or parse(text))
    parse_joined.cache_clear()
    options = {"algorithms": "ring,bully", "nodes": "3,4", "faults": "leader-crash+delay:3ms", "engine": "simulate"}
    for planned in Schedule(make_settings(options | {"trials": "2"}, ""), {}):
        Simulate().run(planned.scenario)
    assert sorted(read) == ["delay:3ms", "leader-crash", "none"]  # none is for the check whether the ids fit


def test_the_parameters_of_a_trial_are_read_once(monkeypatch):
    read = []
    parse = resolve.parse_parameters
    monkeypatch.setattr(resolve, "parse_parameters", lambda node, texts: read.append(texts) or parse(node, texts))
    faults = parse_joined("leader-crash")
    trial = scenario.Scenario(algorithm="omega", ids=(2, 3, 1), seed=1, delta=0.001, horizon=1.0, faults=faults)
    assert Simulate().run(trial).stop == "settled"
    assert read == [{}]


@pytest.mark.parametrize(
    ("text", "value"),
    [
        *(
            ("5ms", 0.005),
            ("5 ms", 0.005),
            ("500µs", 5e-4),
            ("500μs", 5e-4),
            ("200us", 2e-4),
            ("1min", 60),
            ("2 h", 7200),
        ),
        *(("2m", 120), ("1m30s", 90), ("1h 5 min", 3900), (".05s", 0.05), ("5MS", 0.005)),
    ],
)
def test_times_are_read_as_people_write_them(text, value):
    assert seconds(text) == pytest.approx(value)


@pytest.mark.parametrize(
    "text", ["5", "ms", "-5ms", "5 x", "1e3s", "5ms5ms", "25h", "30s1m", "2 days", "", "23h 61 min"]
)
def test_other_times_are_refused(text):
    with pytest.raises(ValueError, match=r"write for example 5ms|longer than a day"):
        seconds(text)


def test_blanks_and_shares_in_faults():
    (leave, lossy) = parse_faults("none, leader-crash + loss:5%")
    assert leave == (Fault("none"),)
    assert [fault.values for fault in lossy] == [{}, {"": 0.05}]
    assert parse_joined("pause:leader,for=200ms")[0].values == {"": Leader(), "for": 0.2}


@pytest.mark.parametrize("n", [3, 4, 5, 8])
def test_every_partition_cuts_a_link_of_the_leader(n):
    for kind in PARTITIONS:
        for leader in range(n):
            cut = cut_links(kind, list(range(n)), leader)
            assert any(leader in link for link in cut), (kind, leader)


def test_a_cut_is_found_wherever_it_is_written():
    texts = ("partition:bridge,for=1s", "strike:cut,at=5ms", "strike:at=5ms,halves", "leader-crash")
    assert [*map(partition_of, texts)] == ["bridge", "leader-alone", "halves", "leader-alone"]


def test_a_timeout_alone_chooses_a_period_that_fits():
    assert parse_detector("heartbeat:timeout=250ms", 0.05) == HeartbeatTiming(0.05, 0.25)
    assert parse_detector("heartbeat:timeout=250ms", 1.0) == HeartbeatTiming(0.05, 0.25)
    assert parse_detector("heartbeat", 0.05) == HeartbeatTiming(0.05, 0.25)


@pytest.mark.parametrize("times", ["timeout=0ms", "period=0s", "period=5ms,timeout=0us"])
def test_a_heartbeat_time_of_zero_is_refused_and_not_the_default(times):
    with pytest.raises(ValueError, match="must be longer than 0"):
        parse_detector(f"heartbeat:{times}", 0.05)


def test_a_dead_leaders_heartbeat_in_flight_is_no_detection():
    monitor = Monitor((1, 2, 3), find_algorithm("raft").model)
    monitor.elect(1, 0, leader=3, term=1, check=())
    monitor.die(10, 2)
    monitor.elect(11, 0, leader=3, term=1, check=())  # it confirms what the node knew
    monitor.elect(12, 1, leader=3, term=1, check=())  # it is the first that the node hears
    assert monitor.first is None
    monitor.elect(50, 0, leader=0, term=1, check=())
    assert monitor.first == 50


@pytest.mark.parametrize(
    ("side", "together"),
    [("", {0, 1, 7}), (",side=first", {0, 1, 7}), (",side=next", {7, 8, 0}), (",side=spread", {7, 0, 4})],
)
def test_the_side_places_a_cut_among_the_live_nodes(side, together) -> None:
    live = [0, 1, 2, 4, 5, 6, 7, 8]
    (fault,) = parse_joined(f"partition:minority{side}")
    links = cut_links(partition_of(str(fault)), live, leader=7)
    assert {other for other in live if (7, other) not in links} == together


def test_a_fault_that_can_change_nothing_is_refused_or_named(tmp_path):
    with pytest.raises(BadInputError, match="write:50ms: ring writes nothing to stable storage"):
        make_settings({"algorithms": "ring,omega", "nodes": 3, "faults": "write:50ms"}, "")
    assert make_settings({"algorithms": "ring,raft", "nodes": 3, "faults": "write:50ms"}, "")
    deaf = {"algorithms": "tests.helpers.nodes:Deaf", "nodes": 3}
    with pytest.raises(BadInputError, match="leader-crash: nodes of Deaf have no link to some that may crash"):
        make_settings({**deaf, "faults": "leader-crash"}, "")
    assert make_settings({**deaf, "faults": "none"}, "")
    words = ("run", "--profile", "pipes", "-a", "ring", "-n", "3", "-t", "2", "-e", "simulate", "--no-report", "-o")
    told = [bench(*words, str(tmp_path / loss), "-f", f"loss:{loss}").stderr for loss in ("0.00001", "0.3")]
    assert "loss:0.00001: loss affected no message in any trial" in told[0]
    assert "affected no message" not in told[1]
