"""Simulate with an event budget, and report violations with a command to reproduce them."""

import random
from collections import defaultdict
from collections.abc import Hashable, Iterator
from contextlib import contextmanager
from traceback import walk_tb
from typing import Any, NoReturn

import msgspec

from algorithms.model import Id, Node, Port, Position
from bench._support.shell_commands import format_command
from bench.engines.base.handler_errors import name_error
from bench.engines.base.node_factory import NetworkView
from bench.engines.simulate.event_loop import EventLoop, Observer
from bench.engines.simulate.run_trial import Simulate
from bench.engines.simulate.simulation import Simulation
from bench.errors import AlgorithmError, BadInputError, ElectionBenchError, HarnessError
from bench.oracle.random_scenarios import SEEDS
from bench.trial.execution_record import Execution, Monitor, StopReason
from bench.trial.limits import name_unending
from bench.trial.loader.tracebacks import find_user_line
from bench.trial.network.topology import choose_graph
from bench.trial.properties import format_properties
from bench.trial.scenario import Scenario, trial_seed

RUNAWAY_EVENTS = 20_000  # after this many events, a simulated trial counts as non-terminating
DECLARE_IDS = "if ids must be small, declare max_id in the Model"


class NonconformingError(ElectionBenchError, AssertionError):
    """An algorithm violates a rule of the suite, or one of its declared properties.

    Attributes:
        what: the violation, without the hint.
        again: the command that reproduces it.
    """

    def __init__(self, what: str, hint: str = "", again: str = "") -> None:
        message = what
        if hint:
            message += f"; {hint}"
        if again:
            message += f". See it again: {again}"
        super().__init__(message)
        self.what = what
        self.again = again


class RunawayError(ElectionBenchError):
    """A trial does not terminate."""


# -- reporting violations ------------------------------------------------------------------------


def replay_command(scenario: Scenario, engine: str) -> str:
    """Return the `run` command that reproduces a scenario."""
    name = scenario.algorithm
    words: list[object] = ["-a", name, "-n", scenario.n, "-e", engine, "-f", scenario.fault]
    words += ["-t", 1, "-s", find_seed(scenario)]
    words += ["--ids", ",".join(map(str, scenario.ids)), "--initiators", scenario.initiators]
    words += ["--delta", f"{scenario.delta * 1e3:g}ms", "--horizon", f"{scenario.horizon:g}s"]
    if scenario.dead:
        words += ["--dead", ",".join(map(str, scenario.dead))]
    if scenario.detector_timing is not None:
        words += ["--detector", scenario.detector]
    if scenario.latency:
        words += ["--latency", scenario.latency]
    # With the option, heartbeats would cross the graph, so the default is not spelled out
    if scenario.node_class.model.is_on_graph and scenario.topology != "grid":
        words += ["--topology", choose_graph(scenario.node_class.model, scenario.topology)]
    if scenario.node_properties:
        words += ["--property", format_properties(scenario.node_properties)]
    for key, value in scenario.parameters.items():
        words += ["--param", f"{name}.{key}={value}"]
    # This profile adds no condition and no parameter of its own
    return format_command("run", "--profile", "pipes", *words)


def find_seed(scenario: Scenario) -> int:
    """Find the `--seed` from which the scenario's trial seed was derived."""
    for seed in range(SEEDS):
        if trial_seed(seed, scenario.n, 0) == scenario.seed:
            return seed
    return scenario.seed


def raise_nonconforming(
    what: str,
    hint: str,
    where: Scenario | str,
    engine: str = "simulate",
) -> NoReturn:
    """Raise a violation with a hint and the command that reproduces it.

    `where` is a scenario, or the name of an algorithm whose conformance checks show it.
    """
    if isinstance(where, str):
        again = format_command("verify", "--conformance", where)
    else:
        again = replay_command(where, engine)
    raise NonconformingError(what, hint, again)


@contextmanager
def blame_algorithm(scenario: Scenario, engine: str) -> Iterator[None]:
    """Convert an exception of the algorithm into a reproducible `NonconformingError`."""
    try:
        yield
    except (NonconformingError, HarnessError, BadInputError, MemoryError):
        # These already name the cause. A handler that never returns is a BadInputError, too
        raise
    except RunawayError as error:
        what = str(error)
        raise_nonconforming(what, "end the election, or send less", scenario, engine)
    except (Exception, SystemExit) as error:
        if not is_from_algorithm(error):
            raise
        what = str(error) if isinstance(error, AlgorithmError) else f"it raised {name_error(error)}"
        hint = "let every handler cope with every message in every state"
        raise_nonconforming(what, hint, scenario, engine)


def is_from_algorithm(error: BaseException) -> bool:
    """Return whether an exception arose in an algorithm's code or effects, and not in the suite."""
    modules = [frame.f_globals["__name__"] for frame, _ in walk_tb(error.__traceback__)]
    in_handler = any(name.startswith((EventLoop.__module__, "algorithms.")) for name in modules)
    return in_handler or isinstance(error, AlgorithmError) or bool(find_user_line(error))


# -- the checked simulation ----------------------------------------------------------------------


class HistoryMonitor(Monitor):
    """A monitor that also records every leader ever followed, by term and excluded nodes."""

    def __init__(self, scenario: Scenario, node_class: type[Node]) -> None:
        super().__init__(scenario.ids, node_class.model)
        self.leaders_seen: dict[tuple[int, Hashable], set[Id]] = defaultdict(set)

    def elect(self, time: int, position: Position, leader: Id, term: int, check: Hashable) -> None:
        if leader:
            self.leaders_seen[term, check].add(leader)
        super().elect(time, position, leader, term, check)


class CheckedSimulation(Simulation):
    """A simulation that is checked after every step, and stopped if it does not terminate.

    After `budget` events it raises `RunawayError`. If the scenario has a message limit, it ends as
    on any engine instead: with an error, or at the horizon if there are more events than that.
    """

    def __init__(self, scenario: Scenario, budget: int = RUNAWAY_EVENTS) -> None:
        super().__init__(scenario, self.count_event)
        self.left = scenario.limit or budget
        self.raised: BaseException | None = None  # by a handler, if that has ended the trial
        self.monitor = HistoryMonitor(scenario, self.node_class)
        self.execution.monitor = self.monitor

    @property
    def is_stopped(self) -> bool:
        """Return whether the trial has used up its budget."""
        return self.left < 0

    def count_event(self, *_: object) -> None:
        """Charge one event to the budget."""
        self.left -= 1
        if self.left < 0:
            mostly = name_unending(self.count_by_kind())
            raise RunawayError(f"it does not end, even after thousands of events{mostly}")

    def run(self) -> Execution:
        try:
            return super().run()
        except (Exception, SystemExit) as error:
            if not self.scenario.limit or isinstance(
                error, BadInputError | HarnessError | MemoryError
            ):
                raise
            if isinstance(error, RunawayError):
                self.execution.stop = StopReason.HORIZON
                self.execution.error = ""
            elif not is_from_algorithm(error):
                raise
            else:
                self.execution.stop = StopReason.ERROR
                self.execution.error = name_error(error)
                self.raised = error
            return self.conclude(self.execution)

    def handle_local_event(  # noqa: PLR0913 (as in `EventLoop`)
        self, now: int, order: int, node: Node, position: Position, what: int, detail: Any
    ) -> bool:
        self.count_event()
        return super().handle_local_event(now, order, node, position, what, detail)


class CheckedSimulator(Simulate):
    """The simulator, with a limit on the events of a trial."""

    def run(self, scenario: Scenario, observer: Observer | None = None) -> Execution:
        return CheckedSimulation(scenario).run()


def relabel_ports(scenario: Scenario) -> Simulation:
    """Build a fault-free simulation whose ports have random labels, in another order."""
    simulation = CheckedSimulation(scenario)
    rng = random.Random(f"{scenario.seed}/labels")
    around = NetworkView(scenario, scenario.node_class, simulation.runtime)
    nodes = {position: node for position, node in enumerate(simulation.nodes) if node is not None}
    labels = dict[Position, dict[Port, Port]]()  # by position and original label
    for position, node in nodes.items():
        drawn = rng.sample(range(1000), len(node.ports))
        labels[position] = dict(zip(node.ports, drawn, strict=True))

    for position, node in nodes.items():
        links = {}
        for port, label in labels[position].items():
            peer, port_there = node.links[port]
            # A node that is down has no labels, and receives nothing
            links[label] = (peer, labels[peer][port_there] if peer in labels else port_there)
        surroundings = around.surroundings_of(position, links)
        view = msgspec.structs.replace(node.view, ports=tuple(links), surroundings=surroundings)
        other = simulation.node_class(view, **around.add_properties(scenario.values, position))
        other.links = links
        other.suspected = frozenset(labels[position][port] for port in node.suspected)
        other.key = node.key
        other.circle = node.circle
        other.place = node.place
        simulation.nodes[position] = other
        if simulation.runtime.release_hook:
            simulation.runtime.keep(other)
    return simulation
