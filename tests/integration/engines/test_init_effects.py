"""What a node does in `init` takes effect with its first event, on every engine."""

from collections.abc import Iterator

import pytest

from algorithms.model import Message, Model, Node, Port
from bench.engines.processes.launcher_client import LauncherClient
from bench.engines.simulate.recording import record
from bench.engines.simulate.run_trial import Simulate
from bench.trial.faults.parser import parse_joined
from bench.trial.measure_row import make_row
from bench.trial.scenario import Scenario
from bench.verify.explorer.enumerate_moves import StateSpace
from bench.verify.explorer.model.states import Scope
from bench.verify.explorer.search import explore


class Claim(Message, frozen=True):
    id: int


class Hello(Message, frozen=True):
    """It gives each node a first event, and changes nothing there."""


class SendsEarly(Node):
    """The highest id claims the lead. It is not the first node, so one node alone does not show that."""

    model = Model("complete", "asynchronous", "reliable", "none", knows=("n", "neighbours"))
    messages = (Claim, Hello)

    def init(self) -> None:
        if self.id > max(self.ports):
            self.claim()

    def claim(self) -> None:
        self.broadcast(Claim(self.id))
        self.elect(self.id)

    def on_start(self) -> None:
        self.broadcast(Hello())

    def on_hello(self, port: Port, msg: Hello) -> None:
        pass

    def on_claim(self, port: Port, msg: Claim) -> None:
        if self.leader is not None:
            raise ValueError("what it did in init took effect twice")
        self.elect(msg.id)


class WaitsEarly(SendsEarly):
    """The same after a timer."""

    def init(self) -> None:
        if self.id > max(self.ports):
            self.set_timer("claim", 0.1)

    def on_timeout(self, name: str) -> None:
        self.claim()


class ElectsLater(SendsEarly):
    """Its first event may change nothing at the highest node, except that its claim leaves."""

    def claim(self) -> None:
        self.broadcast(Claim(self.id))

    def on_claim(self, port: Port, msg: Claim) -> None:
        super().on_claim(port, msg)
        if self.id == 1:
            self.send(port, msg)


EARLY = [f"{__name__}:{kind.__name__}" for kind in (SendsEarly, WaitsEarly)]


@pytest.fixture(scope="module")
def processes() -> Iterator[LauncherClient]:
    with LauncherClient(tuple(EARLY)) as engine:
        yield engine


@pytest.mark.parametrize(("fault", "leader", "messages"), [("none", 3, 8), ("leader-crash", 2, 3)])
@pytest.mark.parametrize("algorithm", EARLY)
def test_all_engines_elect(processes: LauncherClient, algorithm: str, fault: str, leader: int, messages: int) -> None:
    scenario = Scenario(algorithm=algorithm, ids=(1, 2, 3), seed=1, delta=0.05, horizon=10, faults=parse_joined(fault))
    recorded, _ = record(scenario)
    for execution in (Simulate().run(scenario), recorded, processes.run(scenario)):
        row, _ = make_row(execution, scenario, "", 0, 0, "")
        assert (row.verdict, row.leader, row.messages) == ("elected", leader, messages)


@pytest.mark.parametrize("crashes", [0, 1])
@pytest.mark.parametrize("algorithm", EARLY)
def test_a_search_finds_nothing_wrong(algorithm: str, crashes: int) -> None:
    scenario = Scenario(algorithm=algorithm, ids=(1, 2, 3), seed=1, delta=0.05, horizon=10)
    assert explore(StateSpace(scenario, Scope(crashes=crashes)), 100_000).violation is None


def test_a_search_lets_it_take_effect_once() -> None:
    algorithm = f"{__name__}:ElectsLater"
    scenario = Scenario(algorithm=algorithm, ids=(1, 2, 3), seed=1, delta=0.05, horizon=10, initiators="0,1")
    assert explore(StateSpace(scenario, Scope(crashes=0)), 100_000).violation is None
