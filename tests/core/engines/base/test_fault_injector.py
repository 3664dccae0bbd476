"""The director: which nodes act on a crash, on every engine."""

import pytest
from msgspec.structs import replace

from algorithms.model import Model, Node
from bench.engines.processes.launcher_client import LauncherClient
from bench.engines.simulate.run_trial import Simulate
from bench.trial.faults.catalogue import FAULTS, FaultContext, FaultEffects, fault
from bench.trial.faults.plan import Cut, Heal, Leader, Nobody, SameNode
from bench.trial.measure_row import make_row
from bench.trial.scenario import Scenario
from bench.verify.explorer.search import explore
from bench.verify.replay_walk_shrink import follow_schedule
from tests.helpers.nightly import parametrize
from tests.helpers.process_trials import scene, trial
from tests.helpers.state_spaces import LIMIT, make

QUIET = "tests.helpers.nodes:KeepsQuiet"
HEARTBEAT = "heartbeat:period=20ms,timeout=200ms"


@pytest.mark.parametrize("detector", ["perfect", HEARTBEAT])
def test_no_node_follows_a_crashed_leader_forever(engine: LauncherClient, detector: str) -> None:
    """The node that acts first elects itself and tells nobody, so each other node has to act as well."""
    for one in (Simulate(), engine):
        row = trial(one, scene(QUIET, "leader-crash", detector=detector, initiators="1"))
        assert (one.name, row.verdict, row.false_suspicions, row.within_model) == (one.name, "elected", 0, True)


@pytest.mark.parametrize(("initiators", "times"), [("all", 1), ("0,1", 1), ("one", 2)])
def test_the_explorer_lets_the_same_nodes_act(initiators: str, times: int) -> None:
    """If node 1 does not act on the crash of node 2 at once, it is reminded when nothing else happens."""
    steps = ["0!", "1!", "2!", "1<0", "2<0", "2x", "0?2", "1?2"]
    way = follow_schedule(make(QUIET, (1, 2, 3), 1, initiators), steps, lenient=True)
    assert (way.violation, way.schedule.count("1?2")) == (None, times)


@pytest.mark.parametrize(("fault", "times"), [("leader-crash", 2), ("leader-crash", 3), ("pause:leader,for=300ms", 2)])
def test_each_fault_of_a_trial_takes_another_leader_away(engine: LauncherClient, fault: str, times: int) -> None:
    """Two crashes of the leader at one moment would be one crash."""
    detector = HEARTBEAT if "pause" in fault else "perfect"
    for one in (Simulate(), engine):
        execution = one.run(scene("bully", "+".join([fault] * times), n=6, detector=detector))
        struck = [fired for fired in execution.fired if fired.planned]
        assert [fired.role for fired in struck] == ["leader"] * times, one.name
        assert len({fired.time for fired in struck}) == times
        if "crash" in fault:
            assert len({fired.position for fired in struck}) == times


@pytest.mark.parametrize("before", ["", "crash:leader,for=3s+"])
@pytest.mark.parametrize(
    "fault",
    [
        "crash:leader,for={}",
        "crash:leader/f1,for={}",
        "crash:f1,at=1s,for={}",
        "crash-recover:after={}",
        "pause:leader,for={}",
        "partition:leader-alone,for={}",
        "cut:leader-f1,for={},flap=300ms",
        "loss:0.9,on=leader,for={}",
    ],
)
def test_a_fault_that_is_written_twice_acts_alike_however_it_is_spelled(before: str, fault: str) -> None:
    rows = []
    for second in ("2s", "2000ms"):
        text = f"{before}{fault.format('2s')}+{fault.format(second)}"
        row = trial(Simulate(), scene("raft", text, n=7))
        rows.append(replace(row, fault="", fault_log=row.fault_log.replace("2000ms", "2s")))
    assert rows[0] == rows[1]
    assert rows[0].faults_fired >= 2


def test_each_of_two_equal_crashes_restarts_its_own_victim() -> None:
    execution = Simulate().run(scene("raft", "crash:leader,for=2s+crash:leader,for=2s", n=5))
    assert [fired.what for fired in execution.fired] == ["crash", "crash", "recover", "recover"]
    first, second, *recoveries = execution.fired
    for crash, recovery in zip((first, second), recoveries, strict=True):
        assert recovery.position == crash.position
        assert recovery.time - crash.time == pytest.approx(2e9, abs=1)


def test_what_ends_a_fault_comes_as_long_after_it_as_planned() -> None:
    execution = Simulate().run(scene("raft", "leader-crash+crash-recover:after=700ms+crash-recover:after=700ms"))
    told = [(fired.what, fired.position) for fired in execution.fired]
    (_, first), (_, second), (_, third) = (one for one in told if one[0] == "crash")
    assert told == [("crash", first), ("crash", second), ("recover", second), ("crash", third), ("recover", third)]
    times = [fired.time for fired in execution.fired]
    assert [round((times[at + 1] - times[at]) / 1e6) for at in (1, 3)] == [700, 700]


def flicker(it: FaultContext) -> FaultEffects:
    """the links of the leader break three times"""
    for turn, target in enumerate((Leader(), SameNode(), SameNode())):
        yield it.inject(Cut(target, "leader-alone"), after=turn * 0.1)
        yield it.inject(Heal(Nobody()), after=turn * 0.1 + 0.05, planned=False)


def test_a_fault_strikes_the_same_node_again_after_its_links_were_healed(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(FAULTS, "flicker", None)  # so that it is forgotten afterwards
    fault("flicker", needs_heartbeats=True, covers="lossy", settled=True)(flicker)
    execution = Simulate().run(scene("raft", "flicker", detector=HEARTBEAT))
    assert [fired.what for fired in execution.fired] == ["cut", "heal"] * 3
    assert len({fired.position for fired in execution.fired if fired.what == "cut"}) == 1


def test_faults_that_leave_the_leader_where_it_is_strike_together() -> None:
    partition, crash = (
        Simulate().run(scene("raft", "partition:halves,for=300ms+leader-crash", detector=HEARTBEAT)).fired[:2]
    )
    assert (partition.what, crash.what, crash.role, crash.time) == ("cut", "crash", "leader", partition.time)


class ElectsTheDead(Node):
    """Follows node 3, whether that is alive or not."""

    model = Model("complete", "asynchronous", "reliable", "none")

    def on_start(self) -> None:
        self.elect(3)


def test_nobody_is_reminded_of_a_leader_that_never_lived_if_nothing_fails() -> None:
    algorithm = f"{__name__}:{ElectsTheDead.__name__}"
    scenario = Scenario(algorithm=algorithm, ids=(1, 2, 3), seed=1, delta=0.05, horizon=10, initiators="0,1", dead=(2,))
    with LauncherClient((algorithm,)) as processes:
        for one in (Simulate(), processes):
            row, _ = make_row(one.run(scenario), scenario, "", 0, 0, one.name)
            assert row.verdict == "no_leader"


@parametrize(
    ("algorithm", "recoveries"),
    [("bully", 0)],
    nightly=[("lamport", 0), ("invitation", 0), ("chang_roberts", 1), ("afek_gafni", 1)],
)
def test_all_survivors_agree_if_only_one_acts_on_a_crash_at_first(algorithm: str, recoveries: int) -> None:
    found = explore(make(algorithm, (1, 2, 3), 2, "one", recoveries), LIMIT)
    assert (found.violation, found.exhausted) == (None, True)
