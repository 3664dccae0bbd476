"""Check that nodes are pure, picklable and deterministic, by probing a simulation."""

import copy
import io
import os
import pickle
import random
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from hashlib import blake2b
from typing import Any

from algorithms.local_clock import LocalClock
from algorithms.model import Node
from bench._support.host.fresh_interpreter import SpawnedProcess, discard_output
from bench._support.host.worker_pool import worker_main
from bench.engines.base.node_factory import seed_process
from bench.oracle.checked_simulation import (
    RUNAWAY_EVENTS,
    CheckedSimulation,
    RunawayError,
    blame_algorithm,
    raise_nonconforming,
)
from bench.oracle.random_scenarios import draw_scenarios
from bench.oracle.theorem_check import Runner, measure_trial
from bench.trial.execution_record import Execution
from bench.trial.guards.forbid_shared_state import SHARED_STATE_HINT
from bench.trial.guards.seed_rngs import draw_from_global_rngs, seed_global_rngs
from bench.trial.loader.tracebacks import name_error
from bench.trial.scenario import Scenario

CONTAINERS = (list, dict, set)
EVENT_METHODS = ("deliver", "fire", "on_start")
COMPARED = ("effects", "leader", "epoch", "armed")  # what an event changes in a node
GIVEN_BY_ENGINE = ("effects", "links")  # containers that an engine gives to a node


class NodeProbe:
    """Stands in for a node in a simulation: `take` receives its events, and lets it handle them."""

    def __init__(self, node: Node, take: Callable[..., Any]) -> None:
        self.node = node
        self.take = take

    def __getattr__(self, name: str) -> Any:
        if name in EVENT_METHODS:
            return partial(self.take, self, name)
        return getattr(self.node, name)


def run_probed(scenario: Scenario, take: Callable[..., Any]) -> tuple[list[Node], Execution]:
    """Run a trial with probes in place of its nodes; also returns the nodes."""
    watch = CheckedSimulation(scenario, RUNAWAY_EVENTS // 10)  # each event costs a copy of the node
    nodes = [node for node in watch.nodes if node is not None]
    seats: list[Any] = watch.nodes  # a probe is not a node, but answers like one
    for position, node in enumerate(watch.nodes):
        if node is not None:
            seats[position] = NodeProbe(node, take)
    return nodes, watch.run()


# -- purity --------------------------------------------------------------------------------------


def handle_twice(probe: NodeProbe, event: str, *arguments: Any) -> Any:
    """Let a copy of the node handle each event after it, and compare.

    Both draw the same numbers from the global RNGs, and each gets its own copy of a message.
    """
    twin = copy.deepcopy(probe.node)
    copies = copy.deepcopy(arguments)
    seed = str(random.random())
    seed_global_rngs(seed)
    result = getattr(probe.node, event)(*arguments)
    seed_global_rngs(seed)
    getattr(twin, event)(*copies)
    for what in COMPARED:
        ours = getattr(probe.node, what)
        theirs = getattr(twin, what)
        if ours != theirs:
            raise ValueError(f"the same event in the same state gave {what} {ours}, then {theirs}")
    return result


def check_purity(algorithm: str, engine: Runner) -> None:
    """Check that handlers are functions of state and event, and nodes share no state."""
    for scenario in draw_scenarios(algorithm, 20, 1, "simulate", faults=("none",), alive=2):
        with blame_algorithm(scenario, "simulate"):
            nodes, _ = run_probed(scenario, handle_twice)
        one, other = nodes[:2]
        for name, value in vars(one).items():
            is_own = isinstance(value, CONTAINERS) and name not in GIVEN_BY_ENGINE
            if is_own and value is vars(other).get(name):
                raise_nonconforming(f"two nodes share {name}", SHARED_STATE_HINT, scenario)


# -- pickling ------------------------------------------------------------------------------------


def copy_by_pickling(node: Node) -> Any:
    """Pickle a node and load it again. Its class may be that of a variant, which has no name.

    The copy has the same clock, which the engine sets.
    """
    shared: list[object] = []

    class Pickler(pickle.Pickler):
        def persistent_id(self, value: object) -> int | None:
            is_node_class = isinstance(value, type) and issubclass(value, Node)
            if not is_node_class and not isinstance(value, LocalClock):
                return None
            shared.append(value)
            return len(shared) - 1

    class Unpickler(pickle.Unpickler):
        def persistent_load(self, place: int) -> object:
            return shared[place]

    file = io.BytesIO()
    Pickler(file).dump(node)
    return Unpickler(io.BytesIO(file.getvalue())).load()


def handle_after_pickling(probe: NodeProbe, event: str, *arguments: Any) -> Any:
    """Pickle the node and load it again before each event."""
    probe.node = copy_by_pickling(probe.node)
    return getattr(probe.node, event)(*arguments)


def check_pickling(algorithm: str, engine: Runner) -> None:
    """Check that a node can be pickled between any two events without effect."""
    for scenario in draw_scenarios(algorithm, 10, 2, "simulate", faults=("none",), alive=2):
        with blame_algorithm(scenario, "simulate"):
            _, execution = run_probed(scenario, handle_after_pickling)
            thawed = measure_trial(execution, scenario, "simulate")
            plain = measure_trial(CheckedSimulation(scenario).run(), scenario, "simulate")
        if thawed != plain:
            what = "a node that is pickled between events behaves differently"
            hint = "keep all state in attributes that pickle (no closures, no generators)"
            raise_nonconforming(what, hint, scenario)


# -- determinism ---------------------------------------------------------------------------------


def has_hidden_draws(algorithm: str) -> bool:
    """Return whether one of ten trials advances a global RNG, as a call of a library may."""
    for scenario in draw_scenarios(algorithm, 10, 3, "simulate"):
        seed_process(scenario)
        untouched = draw_from_global_rngs()
        with suppress(Exception):  # other checks report a trial that fails
            CheckedSimulation(scenario).run()
        if draw_from_global_rngs() != untouched:
            return True
    return False


def fingerprint(algorithm: str) -> str:
    """Return a digest of all deliveries and rows of ten simulated trials."""
    digest = blake2b(digest_size=8)
    for scenario in draw_scenarios(algorithm, 10, 3, "simulate"):
        # A trial that does not end has a trace, too, and other checks say whose fault it is
        with blame_algorithm(scenario, "simulate"), suppress(RunawayError):
            watch = CheckedSimulation(scenario)

            def observe(*delivery: object, watch: CheckedSimulation = watch) -> None:
                watch.count_event()
                digest.update(repr(delivery).encode())

            watch.observer = observe
            measured = measure_trial(watch.run(), scenario, "simulate")
            digest.update(repr(measured).encode())
    return digest.hexdigest()


def fingerprint_silently(algorithm: str) -> str:
    """Return the fingerprint or the error, in a process whose prints the parent has seen before."""
    discard_output()
    try:
        return fingerprint(algorithm)
    except Exception as error:
        return name_error(error)


def fingerprint_in_subprocess(algorithm: str, hash_seed: int) -> str:
    """Return the fingerprint of an algorithm in a fresh process with this hash seed."""
    task = (fingerprint_silently, [algorithm], os.getpid())
    process = SpawnedProcess(worker_main, *task, PYTHONHASHSEED=str(hash_seed))
    try:
        answers: list[str] = process.pipe.recv()
        return answers[0]
    except (EOFError, OSError):
        return "no output"
    finally:
        process.end()


def check_determinism(algorithm: str, engine: Runner) -> None:
    """Check that the same scenario gives the same trace.

    It runs twice here, and in fresh processes with different hash seeds.
    """
    prints = [fingerprint(algorithm), fingerprint(algorithm)]
    prints += [fingerprint_in_subprocess(algorithm, seed) for seed in (1, 2)]
    if len(set(prints)) > 1:
        what = f"the same scenario gives different traces: {', '.join(prints)}"
        hint = "iterate over no set or hash without sorted(), and draw from self.rng alone"
        raise_nonconforming(what, hint, algorithm)
