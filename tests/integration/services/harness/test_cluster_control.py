"""What the director sees of real processes, and does to them; here of a group that follows a script."""

import time
from collections.abc import Callable
from types import SimpleNamespace
from typing import Any

import pytest

from bench.engines.base.fault_injector import FaultInjector
from bench.services.harness.cluster_control import GroupControl
from bench.services.harness.trial_worker import DetectorlessScenario
from bench.services.probe import leader_faults as probe
from bench.services.probe.failover_measurements import FaultFinding
from bench.services.probe.fault_names import UPDATE
from bench.services.probe.judge_findings import Limits
from bench.services.probe.leader_faults import ProbeControl
from bench.services.workload.leader_observer import Pace
from bench.services.workload.program_replicas import Exit
from bench.services.workload.program_spec import Program
from bench.trial.execution_record import FiredFault, LeadershipInterval
from bench.trial.faults.plan import Crash, Injection, Leader, Leave, NodeAt, Plan, Recover, SameNode
from tests.helpers.try_results import SOUND


def make_group(find_leaders: Callable[[Any], set[int]]) -> Any:
    """Three processes that can end, and lead as `find_leaders` says."""
    group: Any = SimpleNamespace(pids=dict.fromkeys(range(3), 0), terminating={}, began=0, signalled_ns=0)
    group.count_requests, group.poll_leaders = lambda: 0, lambda: find_leaders(group)
    group.crash = group.leave = lambda who: group.pids.pop(who)
    group.measure_cost = group.recover = group.set_clock = group.clear = group.starve = group.lose_answer = lambda *_: (
        None
    )
    return group


def direct(group: Any, *strikes: Injection) -> tuple[str, set[int], list[FiredFault]]:
    """Play strikes on a group."""
    stage = GroupControl(group, settle_time=0.05, horizon=2)
    scenario = DetectorlessScenario(algorithm="", ids=(1, 2, 3), seed=0, delta=0, horizon=0)
    director = FaultInjector(scenario, Plan(strikes, settled=True), stage)
    return director.run(), stage.leaders, director.fired


def test_a_trial_names_all_that_lead_at_its_end() -> None:
    assert direct(make_group(lambda _: {2}))[:2] == ("settled", {2})
    assert direct(make_group(lambda _: set()))[:2] == ("horizon", set())
    assert direct(make_group(lambda _: {0, 1, 2}))[:2] == ("horizon", {0, 1, 2})


def test_a_strike_finds_a_leader_that_is_silent_for_a_moment(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("bench.services.harness.cluster_control.STEADY_STATE_TIME", 0.2)
    since = time.monotonic()
    (fired,) = direct(
        make_group(lambda _: set() if 0.4 < time.monotonic() - since < 0.6 else {2}), Injection("it", Crash(Leader()))
    )[2]
    assert (fired.position, fired.role) == (2, "leader")


def test_a_stage_notices_that_it_stood_still() -> None:
    """As a virtual machine does that is halted for a while."""
    begun = time.monotonic()

    def lead(group: Any) -> set[int]:
        if group.signalled_ns == 0 and time.monotonic() > begun + 0.1:
            group.signalled_ns = 1
            time.sleep(0.3)
        return {2}

    stage = GroupControl(make_group(lead), settle_time=0.05, horizon=2)
    assert stage.wait(None, True) == "settled"
    assert 0.3e9 <= stage.max_stall_ns <= (time.monotonic() - begun) * 1e9


def test_a_leader_that_works_on_after_it_was_asked_to_leave_has_not_handed_over(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr("bench.services.harness.cluster_control.STEADY_STATE_TIME", 0.1)
    asked = list[float]()

    def lead(_: Any) -> set[int]:
        return {2} if not asked or time.monotonic() < asked[0] + 0.5 else {1}

    def leave(who: int) -> None:
        asked.append(time.monotonic())
        group.terminating[who] = asked[0]

    group = make_group(lead)
    group.leave = leave
    assert direct(group, Injection("it", Leave(Leader())))[:2] == ("settled", {1})
    group.terminating, group.poll_leaders = {}, lambda: {2}
    assert direct(group, Injection("it", Leave(Leader())))[:2] == ("horizon", {2})


@pytest.mark.timing(reason="the recovery must come within 150 ms of its planned time")
def test_a_fault_that_strikes_late_lasts_as_long_as_planned(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("bench.services.harness.cluster_control.STEADY_STATE_TIME", 0.1)
    group = make_group(lambda _: {2})

    def crash(who: int) -> None:
        time.sleep(0.2)  # to find all that the process has started
        group.signalled_ns = time.monotonic_ns()
        group.pids.pop(who)

    group.crash, group.recover = crash, lambda who: group.pids.setdefault(who, 0)
    first, last = direct(group, Injection("it", Crash(Leader())), Injection("it", Recover(SameNode()), at=0.3))[2]
    assert 0.3 <= (last.time - first.time) / 1e9 < 0.45


def test_a_copy_that_ends_by_itself_is_replaced_as_soon_as_it_runs() -> None:
    group, now = make_group(lambda _: {0}), time.monotonic_ns()
    group.began, group.supervise = now - 9_000_000_000, lambda: None
    group.detector = SimpleNamespace(
        intervals=[LeadershipInterval(0, (0, ""), now)], pace=Pace()
    )  # so the first copy needed 9 s until it led
    group.starts = dict.fromkeys(range(3), now)
    group.exits = [Exit(1, now, "with exit code 1", "busy")]
    group.ignores_sigterm, unheard = False, [True, False]  # it has just started, and then it handles SIGTERM
    group.drops_sigterm = lambda _: unheard.pop(0)
    group.tolerated_overlap = 0
    group.program = Program(command=["sh"])
    stage = ProbeControl(group, timeout=1, target=NodeAt(1))
    assert not stage.is_ready(1)
    assert stage.is_ready(1)
    assert not stage.is_ready(2)
    del group.pids[1]
    assert not stage.is_ready(1)


@pytest.mark.parametrize(
    ("last_sent", "term", "is_over"),
    [(4, 2, False), (6, 2, True), (0, 2, True), (6, 1, False)],
    ids=["backs-off", "sent-a-request", "no-backend", "only-a-stale-leader-is-left"],
)
def test_an_old_leader_is_watched_until_it_can_know_its_loss(last_sent: int, term: int, is_over: bool) -> None:
    group = make_group(lambda _: {1})
    group.detector = SimpleNamespace(intervals=[], pace=Pace(), terms={0: 2, 1: term}, is_resting=lambda _: False)
    group.starts, group.tolerated_overlap, group.program = {0: 0}, 0, Program(command=["sh"])
    group.proxy = SimpleNamespace(last_sent_ns=[last_sent])
    stage = ProbeControl(group, timeout=1, target=Leader())
    stage.injected = FiredFault("pause", "pause", 0, 5, confirmed=5)
    stage.victim, stage.leaders = 0, {1}
    stage.failover_ns = stage.watch_until = 10  # that TTL has long passed
    assert stage.is_settled(0) == is_over


def test_an_update_replaces_the_leader_last(monkeypatch: pytest.MonkeyPatch) -> None:
    struck = []

    def run_fault_on(_copies: object, _fault: str, whom: NodeAt, *_: float) -> FaultFinding:
        struck.append(whom.position)
        return SOUND

    monkeypatch.setattr(probe, "run_fault_on", run_fault_on)
    group = make_group(lambda _: {1})
    group.outputs, group.detector = [None] * 3, SimpleNamespace(operations=[])
    group.program = Program(command=["sh"], leads="leader")
    assert probe.run_fault(group, UPDATE, Limits(patience=1, leaderless=1, resolution=0.1)) == SOUND
    assert struck == [0, 2, 1]
