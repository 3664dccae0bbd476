"""Random plans of faults, and on real processes the faults that take time: recoveries, pauses, partitions."""

import msgspec
import pytest
from hypothesis import given
from hypothesis import strategies as st

from bench.engines.processes.ipc import shared_memory as shm
from bench.engines.processes.launcher_client import LauncherClient
from bench.trial.failure_detector import parse_detector
from bench.trial.faults.catalogue import FAULTS
from bench.trial.faults.parser import format_joined, parse_faults, parse_joined
from bench.trial.faults.plan import Plan
from bench.trial.faults.planner import make_plan
from bench.trial.scenario import find_algorithm
from tests.conftest import SILENT, list_examples
from tests.helpers.nightly import parametrize
from tests.helpers.process_trials import LEASE, check_drift, scene, trial

CRASHES = (  # inside every model
    *("leader-crash", "crash:random=2,within=1ms", "crash:rank=1,within=1ms", "cascade:2", "crash-recover:after=5ms"),
    *("crash-recover:after=80ms", "rolling:every=20ms", "churn:rate=50,for=100ms"),
)


def test_a_node_comes_back_with_what_it_saved() -> None:
    with LauncherClient(("tests.helpers.nodes:Remembers",)) as engine:
        row = trial(engine, scene("tests.helpers.nodes:Remembers", "crash-recover:after=20ms", n=3))
    assert (row.verdict, row.faults_fired) == ("elected", 2)


@pytest.mark.timing(reason="a successor must win before the horizon, and no stalled node may be suspected")
@pytest.mark.parametrize(("fault", "leaders"), [("partition:leader-alone,for=9s", 2), ("pause:leader,for=9s", 1)])
def test_an_isolated_leader_counts_at_the_end_and_a_paused_one_does_not(
    engine: LauncherClient, fault: str, leaders: int
) -> None:
    row = trial(engine, msgspec.structs.replace(scene("bully", fault, 3, "heartbeat"), horizon=1.5))
    assert (row.stop, row.leaders) == ("horizon", leaders)


def test_a_late_message_counts_although_it_came_before_the_fault_and_its_receiver_crashed() -> None:
    """Violations count from the start, so what excuses them must, too."""
    with LauncherClient(("tests.helpers.nodes:StallsOnce",)) as engine:
        row = trial(engine, scene("tests.helpers.nodes:StallsOnce", "leader-crash", n=3))
    assert row.max_hop_s > row.delta_s


@pytest.mark.timing(reason="a rival must win while the holder's slow timer runs")
def test_drift_lets_a_lease_outlast_its_grant() -> None:
    with LauncherClient((LEASE,)) as engine:
        check_drift(lambda scenario: trial(engine, scenario))


def test_a_write_delays_the_messages_after_it() -> None:
    with LauncherClient(("raft",)) as engine:
        assert trial(engine, scene("raft", "write:30ms", n=3)).max_hop_s >= 0.03


@parametrize("algorithm", ["bully"], nightly=["lamport", "chang_roberts", "franklin", "itai_rodeh"])
def test_every_crash_and_recovery_ends_with_one_leader(engine: LauncherClient, algorithm: str) -> None:
    for n in (3, 6):
        for fault in CRASHES:
            row = trial(engine, scene(algorithm, fault, n, seed=n))
            assert (row.verdict, row.faults_fired) == ("elected", row.faults_planned), (fault, row)


@pytest.mark.timing(reason="all followers must time out within a pause of 625 ms")
def test_a_paused_leader_leads_nobody_until_it_wakes_up(engine: LauncherClient) -> None:
    """After SIGCONT the old leader gives way or, in Bully, takes over. On bare pipes, that need not overlap at all."""
    for algorithm in ("chang_roberts", "lamport", "bully"):
        row = trial(engine, scene(algorithm, "pause:leader,for=625ms", detector="heartbeat", delta=0.05))
        assert (row.verdict, row.faults_fired) == ("elected", 1)
        assert row.overlap_s < 0.625, "less than the pause"
        assert row.false_suspicions >= 4
        assert row.churn
        assert row.leader != 5 or algorithm == "bully"
        assert row.leaderless_s > 0.15, "the others have to notice it"
        assert row.within_model == (algorithm != "bully")


def test_a_partition_has_a_leader_on_each_side_until_it_heals(engine: LauncherClient) -> None:
    for kind in ("leader-alone", "minority", "halves"):
        row = trial(engine, scene("chang_roberts", f"partition:{kind},for=600ms", detector="heartbeat", delta=0.02))
        assert (row.verdict, row.faults_fired, row.violations) == ("elected", 1, 0)
        assert row.overlap_s > 0
        assert row.dropped > 0
        assert not row.within_model


@parametrize("seeds", [2], nightly=[6])
def test_a_partition_that_leaves_them_split_is_over_when_nothing_more_happens(
    engine: LauncherClient, seeds: int
) -> None:
    stops = [
        trial(
            engine,
            scene("lamport", "partition:halves,for=400ms", 9, "heartbeat:period=20ms,timeout=120ms", seed=seed),
        ).stop
        for seed in range(seeds)
    ]
    assert set(stops) <= {"quiescent", "settled"}


@pytest.mark.timing(reason="a node that waits 250 ms for a core is falsely suspected")
def test_heartbeats_find_a_dead_leader_and_a_dead_follower(engine: LauncherClient) -> None:
    for fault in ("leader-crash", "crash:rank=3,within=1ms"):
        row = trial(engine, scene("ring", fault, detector="heartbeat", delta=0.05))
        times = parse_detector("heartbeat", 0.05)
        assert times is not None
        assert row.detect_s is not None
        assert row.detect_s > times.timeout / 2
        assert row.detector_messages > 0
        assert row.false_suspicions == 0


@parametrize("algorithm", ["higham_przytycka"], nightly=SILENT)
def test_a_crash_at_every_send_of_four_ends_with_one_leader(engine: LauncherClient, algorithm: str) -> None:
    """Each send of each node and kind: before it leaves, and after."""
    calm = scene(algorithm, "none", 4)
    observation = engine.observe(calm)
    node_class, struck = find_algorithm(algorithm), 0
    for position, state in enumerate(observation.nodes):
        for kind, message in enumerate(node_class.messages):
            for nth in range(1, state.after[shm.SENT_BY_KIND + kind] + 1):
                for when in ("before", "after"):
                    fault = f"crash-at:{message.__name__},nth={nth},{when},node={position}"
                    row = trial(engine, scene(algorithm, fault, 4))
                    if row.faults_fired:  # if the schedule decides which messages are sent, the fault may not fire
                        struck += 1
                        assert row.verdict == "elected", (fault, row)
    total = sum(sum(state.after[shm.SENT_BY_KIND : shm.SENT_BY_KIND + shm.MAX_KINDS]) for state in observation.nodes)
    assert struck >= total  # of twice as many: some do not fire, depending on the schedule


EXAMPLES = [text for fault in FAULTS if fault != "none" for text in list_examples(fault)[2:]]


@given(st.lists(st.sampled_from(EXAMPLES), min_size=1, max_size=3))
def test_a_plan_is_read_as_it_is_written(words: list[str]) -> None:
    text = "+".join(words).replace(",after", ",when=after").replace(",before", ",when=before")
    assert format_joined(parse_joined("+".join(words))) == text
    assert format_joined(parse_joined(text)) == text
    assert parse_faults(f"none,{text},leader-crash") == [
        parse_joined("none"),
        parse_joined(text),
        parse_joined("leader-crash"),
    ]
    plan = make_plan(parse_joined(text), (3, 1, 2, 5, 4), (), 7, 0.05)
    assert plan == make_plan(parse_joined(text), (3, 1, 2, 5, 4), (), 7, 0.05)
    assert msgspec.json.decode(msgspec.json.encode(plan), type=Plan) == plan
    assert [strike.at for strike in plan.injections] == sorted(strike.at for strike in plan.injections)


@pytest.mark.timing(reason="each side must elect its leader before the partition heals")
def test_a_partition_lasts_although_another_ends(engine: LauncherClient) -> None:
    both = "partition:halves,for=600ms+partition:leader-alone,for=50ms"
    row = trial(engine, scene("chang_roberts", both, detector="heartbeat", delta=0.02))
    assert (row.verdict, row.faults_fired) == ("elected", 2)
    assert row.overlap_s > 0.1, "a leader on each side"
