"""The rate of a storm stops a trial, and its length does not."""

import pytest

from algorithms.model import Message, Model, Node
from bench.engines.extremes.search import count_messages
from bench.engines.simulate.run_trial import Simulate
from bench.oracle.checked_simulation import CheckedSimulation, RunawayError
from bench.regress.exact_checks import describe_failure
from bench.trial.execution_record import classify
from bench.trial.limits import RateGuard
from tests.helpers.histories import make_scenario

DELTA_NS = 1_000_000
REFUSING = "tests.faulty_algorithms.storm:Refusing"
ECHOING = f"{__name__}:Echoing"


class Greeting(Message, frozen=True):
    pass


class Echo(Message, frozen=True):
    pass


class Echoing(Node):
    model = Model("complete", "asynchronous", "reliable", "none")
    messages = (Greeting, Echo)

    def on_start(self):
        self.broadcast(Greeting())

    def on_greeting(self, port, msg):
        self.send(port, Echo())

    on_echo = on_greeting


def find_stop(rates, algorithm="bully", **more):
    """Return after how many δ the guard stops five nodes, of which the first sends so many messages in each δ."""
    guard = RateGuard(make_scenario(algorithm, 5, **more), now=0)
    sent = 0
    for deltas, rate in enumerate(rates, 1):
        sent += rate
        if guard.is_exceeded([sent, 0, 0, 0, 0], deltas * DELTA_NS):
            return deltas
    return None


def test_a_node_may_keep_to_the_rate_forever():
    assert find_stop([100] * 50_000) is None


def test_a_burst_may_fill_the_capacity():
    """That is 30,000 + 50 · 5² messages, and 100 drain meanwhile."""
    assert find_stop([31_350]) is None
    assert find_stop([31_351]) == 1


def test_a_quiet_time_earns_no_credit():
    assert find_stop([1100] * 100) == 32
    assert find_stop([10] * 10_000 + [1100] * 100) == 10_032


def test_each_injection_may_cost_an_election():
    assert find_stop([35_000], fault="cascade:3") is None


def test_fast_heartbeats_allow_fast_retries():
    assert find_stop([1000] * 100, "raft") is not None
    assert find_stop([1000] * 100, "raft", parameters={"heartbeat": "0.1"}) is None


def test_heartbeats_count_only_beyond_flooding():
    def find_beats_stop(rate, **more):
        guard = RateGuard(make_scenario("raft", 5, **more), now=0)
        beat, *_ = guard.periodic or [None]
        counts = ({beat: rate * deltas} for deltas in range(1, 1001))
        return any(guard.is_exceeded([0] * 5, at * DELTA_NS, it.copy) for at, it in enumerate(counts, 1))

    assert not find_beats_stop(20 * 5**3)
    assert find_beats_stop(22 * 5**3)
    assert not find_beats_stop(22 * 5**3, fault="pause:leader,for=1s")


def test_nodes_that_refuse_each_other_are_stopped_long_before_the_horizon():
    """They would send over a million messages until then."""
    scenario = make_scenario(REFUSING, 5, "partition:leader-alone,for=1s", delta=0.05, latency="20ms")
    execution = Simulate().run(scenario)
    assert execution.guard == "20 messages per link and δ (mostly Expelled)"
    assert sum(execution.sent.values()) < 80_000


def test_a_ping_pong_on_links_without_delay_is_stopped():
    """It would need 10¹⁰ hops to reach its horizon."""
    execution = Simulate().run(make_scenario(ECHOING, 2, latency="0"))
    assert execution.guard.endswith("(mostly Echo)")


def test_a_long_partial_partition_is_no_storm():
    scenario = make_scenario(
        "bully", 5, "partition:bridge,for=11s", ids=(3, 5, 1, 2, 4), latency="400us", detector="heartbeat:probe=all"
    )
    execution = Simulate().run(scenario)
    assert execution.guard == ""
    assert sum(count for kind, count in execution.sent.items() if classify(kind) != "detector") > 32_500, "the capacity"


def test_the_budgets_of_the_checks_stay_and_name_the_most_frequent_type():
    scenario = make_scenario(ECHOING, 2, latency="0", limit=250_000)
    execution = CheckedSimulation(scenario).run()
    assert execution.received > 240_000
    assert describe_failure(execution, scenario) == "do not terminate (mostly Echo)"
    with pytest.raises(RunawayError, match="mostly Echo"):
        CheckedSimulation(make_scenario(ECHOING, 2), budget=100).run()
    assert count_messages(make_scenario(ECHOING, 2), limit=100).mostly == " (mostly Echo)"
