"""The fault `drift`: when timers fire, where a lease fails, and who is blamed."""

import random

import pytest

from algorithms.model import Model, Node, View
from bench.engines.simulate.run_trial import Simulate
from bench.trial.faults.drift import DriftingClock
from bench.trial.faults.parser import parse_joined
from bench.trial.measure_row import make_row
from bench.trial.row import Trial
from bench.trial.stabilization import has_stabilized
from tests.helpers.process_trials import LEASE, scene

DELTA_NS = 1_000_000
ISOLATED = "partition:leader-alone,for=600ms"


class Driven:
    """A node whose timers are kept as an engine keeps them. Times are in delta."""

    def __init__(self, drift: float) -> None:
        self.node = Node(View(1, (), 1, ""))
        self.clock = DriftingClock(drift, 1, DELTA_NS)
        self.due = dict[str, float]()

    def end_event(self, now: float) -> dict[str, float]:
        self.clock.retime(self.node, round(now * DELTA_NS))
        for effect in self.node.effects:
            if hasattr(effect, "delay"):
                self.due[effect.name] = now + effect.delay
            elif hasattr(effect, "name"):
                self.due.pop(effect.name, None)
        self.node.effects.clear()
        return self.due


class Waits(Node):
    """Follows the highest id after 10 delta, and sends nothing."""

    model = Model("complete", "synchronous", "reliable", "none", knows=("neighbours",), start="all")

    def on_start(self) -> None:
        self.set_timer("wait", 10)

    def on_timeout(self, name: str) -> None:
        self.elect(max(self.id, *self.ports))


def simulate(algorithm: str, fault: str, seed: int = 1, **parameters: str) -> Trial:
    scenario = scene(algorithm, fault, delta=0.01, seed=seed, latency="0.01ms", parameters=parameters)
    return make_row(Simulate().run(scenario), scenario, "", 0, 0, "simulate")[0]


def test_a_timer_from_before_the_victory_is_slow_throughout() -> None:
    it = Driven(0.2)
    it.node.set_timer("hold", 12)
    it.node.set_timer("expired", 1.2)
    it.node.set_timer("cancelled", 12)
    assert it.end_event(0) == pytest.approx({"hold": 10, "expired": 1, "cancelled": 10})
    del it.due["expired"]
    it.node.cancel_timer("cancelled")
    it.node.set_timer("renew", 4)
    it.node.elect(1)
    assert it.end_event(1) == pytest.approx({"hold": 15, "renew": 6})


@pytest.mark.parametrize(
    "step_down",
    [Node.doubt, lambda node: node.elect(2), lambda node: setattr(node, "term", 2)],
    ids=["doubts", "follows another", "new term"],
)
def test_the_rest_of_a_timer_is_fast_once_its_node_steps_down(step_down) -> None:
    it = Driven(0.2)
    it.node.elect(1)
    it.node.set_timer("promise", 10)
    it.end_event(0)
    step_down(it.node)
    assert it.end_event(5) == pytest.approx({"promise": 5 + (10 - 5 * 0.8) / 1.2})


def test_timers_stay_within_the_drift_and_in_order_however_roles_change() -> None:
    rng = random.Random(1)
    for _ in range(100):
        it = Driven(0.3)
        delays = sorted(rng.uniform(0, 12) for _ in range(10))
        for now, delay in enumerate(delays):
            it.node.set_timer(str(now), delay)
            it.node.elect(rng.choice((1, 2)))
            it.end_event(now)
        due = list(it.due.values())
        assert due == sorted(due)
        assert all(delay / 1.3 - 1e-4 < due[now] - now < delay / 0.7 + 1e-4 for now, delay in enumerate(delays))


def test_an_election_that_would_take_the_fast_path_drifts_too() -> None:
    plain, drifting = (simulate(f"{__name__}:Waits", fault) for fault in ("none", "drift:0.25"))
    assert (drifting.elect_s, drifting.faults_fired) == (pytest.approx(plain.elect_s / 1.25), 1)


@pytest.mark.parametrize(("lease", "hold"), [(10, 9), (12, 8), (20, 7)])
def test_a_lease_fails_from_the_drift_that_theory_says(lease: int, hold: int) -> None:
    limit = (lease - hold) / (lease + hold)
    drift = limit + 0.02
    # The overlap if a rival asks as soon as its promise ends, in seconds
    longest = 0.01 * (hold / (1 - drift) - lease / (1 + drift))
    below, above = (
        [simulate(LEASE, f"{ISOLATED}+drift:{it}", seed, lease=str(lease), hold=str(hold)) for seed in range(20)]
        for it in (limit, drift)
    )
    assert {(row.violations, row.overlap_s) for row in below} == {(0, 0)}
    assert longest / 2 < max(row.overlap_s for row in above) < longest
    assert not any(row.is_broken for row in above)


def test_a_holder_that_outstays_its_grant_is_a_bug_unless_clocks_drift() -> None:
    faults = (ISOLATED, f"{ISOLATED}+drift:0", f"{ISOLATED}+drift:0.01")
    rows = [simulate(LEASE, fault, hold="25") for fault in faults]
    assert [(row.violations > 0, row.is_broken) for row in rows] == [(True, True), (True, True), (True, False)]


def test_drift_excuses_a_failed_election_only_if_the_model_needs_timing() -> None:
    late_heartbeats = simulate("raft", "drift:0.9+partition:halves,for=50ms")
    assert (late_heartbeats.stop, late_heartbeats.is_broken) == ("horizon", False)
    covered = {name: simulate(name, "drift:0.1").within_model for name in ("raft", "chang_roberts", "bully")}
    assert covered == {"raft": True, "chang_roberts": True, "bully": False}


@pytest.mark.parametrize(("drift", "is_due"), [("0", True), ("0.1", False)])
def test_no_recovery_is_due_after_a_partition_while_clocks_drift(drift: str, is_due: bool) -> None:
    scenario = scene("raft", f"{ISOLATED}+drift:{drift}", delta=0.01)
    assert has_stabilized(Simulate().run(scenario), scenario) is is_due


@pytest.mark.parametrize("text", ["drift", "drift:1", "drift:-0.1", "drift:nan", "drift:0.1,for=1s"])
def test_a_clock_neither_stops_nor_drifts_for_a_while(text: str) -> None:
    with pytest.raises(ValueError, match="write drift:DRIFT"):
        parse_joined(text)
