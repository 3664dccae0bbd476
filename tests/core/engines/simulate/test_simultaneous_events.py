"""On links of constant delay, the seed orders simultaneous events."""

from itertools import permutations

import pytest
from msgspec.structs import replace

from algorithms.model import Message, Model, Node, Port
from bench.engines.simulate.recording import Recording, record
from bench.engines.simulate.run_trial import Simulate, make_simulation
from bench.engines.simulate.simulation import Simulation
from bench.trial.measure_row import make_row
from tests.helpers.histories import make_scenario

LISTENER = f"{__name__}:Listener"
LOOPS = [make_simulation, Simulation, Recording]  # the fast one, the general one, and that of the fault model
SEEDS = range(60)


class Numbered(Message, frozen=True):
    sender: int
    number: int


class Listener(Node):
    """Sends three messages to every node, sets a timer of δ, and notes what happens."""

    model = Model("complete", "synchronous", "reliable", "crash")
    messages = (Numbered,)

    def init(self) -> None:
        self.heard: list[object] = []

    def on_start(self) -> None:
        self.set_timer("timer", 1)
        for number in range(3):
            self.broadcast(Numbered(self.id, number))

    def on_numbered(self, port: Port, msg: Numbered) -> None:
        self.heard.append((msg.sender, msg.number))

    def on_timeout(self, name: str) -> None:
        self.heard.append(name)

    def on_suspect(self, port: Port) -> None:
        self.heard.append("suspicion")


def listen(loop, seed, fault="none", latency="1ms", **more):
    """Return what happened at each of four nodes. A hop takes δ, so all of it happens at one instant."""
    simulation = loop(make_scenario(LISTENER, 4, fault, seed=seed, latency=latency, **more))
    nodes = list(simulation.nodes)
    simulation.run()
    return [node.heard for node in nodes]


def list_senders(heard):
    return tuple(dict.fromkeys(sender for sender, _ in heard[:9]))


@pytest.mark.parametrize("latency", ["1ms", "0", "uniform:1ms:1ms"])
def test_every_order_of_the_senders_occurs(latency):
    orders = {list_senders(listen(make_simulation, seed, latency=latency)[3]) for seed in SEEDS}
    assert orders == set(permutations((1, 2, 3)))


def test_two_nodes_can_hear_the_same_senders_in_opposite_orders():
    def is_first(heard):
        return heard.index((1, 0)) < heard.index((2, 0))

    trials = [listen(make_simulation, seed) for seed in SEEDS]
    assert len({(is_first(third), is_first(fourth)) for _, _, third, fourth in trials}) == 4


@pytest.mark.parametrize("loop", LOOPS)
def test_links_stay_fifo_and_timers_come_last(loop):
    for seed in SEEDS:
        for *messages, last in listen(loop, seed):
            assert last == "timer"
            for sender in list_senders(messages):
                assert [number for source, number in messages if source == sender] == [0, 1, 2]


def test_all_loops_have_the_same_order():
    for seed in SEEDS:
        fast, general, recorded = (listen(loop, seed) for loop in LOOPS)
        assert fast == general == recorded


def test_ring_has_split_brain_after_a_restart_of_all_nodes_as_on_real_processes():
    """Suspicions and messages reach the restarted nodes together, and their order decides."""
    scenario = make_scenario(
        "ring", 5, "crash:all,for=500ms", latency="20ms", delta=0.05, detector="heartbeat:probe=all"
    )
    rows = [make_row(Simulate().run(it), it, "", 0, 0, "simulate")[0] for it in reseed(scenario)]
    assert 0.3 < sum(bool(row.overlap_s) for row in rows) / len(rows) < 0.9


def reseed(scenario, seeds=SEEDS):
    return [replace(scenario, seed=seed) for seed in seeds]


@pytest.mark.parametrize("detector", ["perfect", "heartbeat:probe=all"])
@pytest.mark.parametrize(
    "fault", ["none", "leader-crash", "crash:all,for=9ms", "pause:leader,for=9ms", "churn:rate=90,for=100ms"]
)
@pytest.mark.parametrize("algorithm", ["ring", "zookeeper_fle"])
def test_a_recording_repeats_the_trial(algorithm, fault, detector):
    for it in reseed(make_scenario(algorithm, 5, fault, latency="400us", detector=detector), range(3)):
        run, recorded = (
            make_row(execution, it, "", 0, 0, "simulate") for execution in (Simulate().run(it), record(it)[0])
        )
        assert run == recorded


def test_a_message_that_was_sent_before_a_crash_is_lost_although_the_node_is_back():
    """A hop takes one period, so each of the three others always has one heartbeat in flight to the node."""
    scenario = make_scenario("bully", 4, "crash:f1,at=5ms,for=1us", latency="1ms", detector="heartbeat:direct")
    assert [Simulate().run(it).lost for it in reseed(scenario, range(3))] == [3, 3, 3]


@pytest.mark.parametrize(
    ("latency", "fault"), [("", "none"), ("exp:1ms", "none"), ("uniform:999us:1ms", "none"), ("0", "delay:exp:1ms")]
)
def test_random_delays_keep_the_order_of_scheduling(latency, fault):
    """Baselines rely on it."""
    simulation = Simulation(make_scenario("bully", 4, fault, latency=latency, detector="heartbeat"))
    simulation.start((0, 1, 2, 3))
    assert sorted(order for _, order, *_ in simulation.heap) == list(range(1, 9))
