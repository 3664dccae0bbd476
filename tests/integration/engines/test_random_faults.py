"""Endurance: many elections under random faults, on both engines; none may fail within its model."""

import os
import random
import re
import time
from collections import Counter
from collections.abc import Iterator

import pytest

from algorithms import ALGORITHMS
from bench.engines.processes.launcher_client import LauncherClient
from bench.engines.simulate.run_trial import Simulate
from bench.oracle.theorem_check import Runner
from bench.trial.failure_detector import parse_detector
from bench.trial.faults.catalogue import PARTITIONS
from bench.trial.faults.parser import parse_joined
from bench.trial.measure_row import make_row
from bench.trial.scenario import Scenario, find_algorithm
from tests.conftest import SILENT
from tests.helpers.nightly import parametrize

CRASHES = (
    *(
        "leader-crash",
        "crash:random=1,within=1ms",
        "crash:random=2,within=500us",
        "crash:rank=1,within=300us",
        "cascade:2",
    ),
    *(
        "crash-recover:after=5ms",
        "crash-recover:after=40ms",
        "rolling:every=8ms",
        "churn:rate=100,for=60ms",
        "crash-at",
    ),
    *(
        "leader-crash+delay:uniform:100us:1ms",
        "crash:random=1,within=2ms+delay:500us",
        "crash-recover:after=3ms+crash-at",
    ),
)
WITH_HEARTBEATS = (
    *("leader-crash", "crash:random=1,within=1ms", "cascade:2", "crash-recover:after=5ms", "crash-recover:after=150ms"),
    *("rolling:every=60ms", "churn:rate=20,for=300ms", "crash-at"),
)
ASYNCHRONOUS = ("pause:leader,for=150ms", "pause:0,for=100ms", "false-suspicion:for=20ms")

QUORUM = tuple(name for name in SILENT if ALGORITHMS[name].model.safety == "ever")  # with terms, without heartbeats
HOSTILE = (  # faults for algorithms that need a detector
    *("leader-crash", "crash:random=1,within=10ms", "cascade:2", "crash-recover:after=30ms", "rolling:every=60ms"),
    *("churn:rate=30,for=300ms", "crash-at", "crash-recover:after=3ms+crash-at", "loss:0.1", "loss:0.3"),
    *("duplicate:0.3", "reorder:0.3", "leader-crash+loss:0.1", "leader-crash+duplicate:0.5+reorder:0.3"),
    *("crash-recover:after=20ms+loss:0.1", "rolling:every=30ms+loss:0.05+duplicate:0.1+reorder:0.1"),
    *("churn:rate=60,for=300ms+loss:0.1", "leader-crash+delay:exp:20ms"),
)
HOSTILE_WITH_HEARTBEATS = (
    *(f"partition:{cut},for=200ms" for cut in PARTITIONS),
    *("pause:leader,for=150ms", "pause:0,for=200ms", "false-suspicion:for=20ms", "leader-crash", "cascade:2"),
    *("crash-recover:after=5ms", "rolling:every=100ms", "churn:rate=20,for=300ms"),
    *("partition:leader-alone,for=200ms+loss:0.1", "partition:halves,for=200ms+duplicate:0.2+reorder:0.2"),
    *("pause:leader,for=200ms+crash-at", "partition:leader-alone,for=200ms+crash-recover:after=100ms"),
)

SCALE = int(os.environ.get("ENDURANCE", "1"))


def draw(count: int, heartbeats: int, seed: int) -> Iterator[Scenario]:
    """`count` scenarios, `heartbeats` of them with heartbeats, size by size so that real clusters are reused."""
    rng, names = random.Random(seed), SILENT
    for block, n in enumerate((3, 4, 5, 7)):
        for i in range(count // 4):
            name = names[i % len(names)]
            node_class = find_algorithm(name)
            beats = (
                i < heartbeats // 4 and node_class.model.start == "any"
            )  # algorithms whose nodes must all start together cannot handle later events
            synchronous = node_class.model.timing == "synchronous"
            fault = rng.choice((*WITH_HEARTBEATS, *(() if synchronous else ASYNCHRONOUS)) if beats else CRASHES)
            kind = rng.choice(node_class.messages).__name__
            at = f"crash-at:{kind},nth={rng.randint(1, 3)},{rng.choice(['before', 'after'])}"
            delta = (0.04 if synchronous else 0.01) if beats else 0.05
            ids = rng.sample(range(1, n + 1), n)
            yield Scenario(
                algorithm=name,
                ids=tuple(ids),
                seed=rng.randrange(2**40) + block,
                delta=delta,
                horizon=20,
                faults=parse_joined(fault.replace("crash-at", at)),
                detector=str(parse_detector("heartbeat", delta)) if beats else "perfect",
            )


def draw_hostile(count: int, seed: int) -> Iterator[Scenario]:
    """`count` scenarios of algorithms with terms, under all kinds of faults, half of them with heartbeats."""
    rng = random.Random(seed)
    for n in (3, 4, 5, 7):
        for i in range(count // 4):
            name, beats = QUORUM[i % len(QUORUM)], rng.random() < 0.5
            kind = rng.choice(find_algorithm(name).messages).__name__
            at = f"crash-at:{kind},nth={rng.randint(1, 4)},{rng.choice(['before', 'after'])}"
            fault = rng.choice(HOSTILE_WITH_HEARTBEATS if beats else HOSTILE).replace("crash-at", at)
            yield Scenario(
                algorithm=name,
                ids=tuple(rng.sample(range(1, n + 1), n)),
                seed=rng.randrange(2**40),
                delta=0.01,
                horizon=20,
                faults=parse_joined(fault),
                detector=str(parse_detector("heartbeat", 0.01)) if beats else "perfect",
            )


def endure_hostility(engine: Runner, count: int, seed: int) -> str:
    """Run them all: never two leaders of one term, and one leader in the end if a majority can communicate in time."""
    began, verdicts = time.monotonic(), Counter[str]()
    for scenario in draw_hostile(count, seed):
        row, _ = make_row(engine.run(scenario), scenario, "", 0, 0, engine.name)
        where = (scenario.algorithm, scenario.n, scenario.fault, scenario.detector, scenario.seed, row)
        assert (row.unaccounted, row.violations, row.error) == (0, 0, ""), where
        assert not row.within_model or row.verdict == "elected", where
        assert row.within_model or row.stop == "horizon" or row.verdict == "no_leader", where
        verdicts[f"{row.verdict}, {row.stop}"] += 1
    told = ", ".join(f"{number} {verdict}" for verdict, number in verdicts.most_common())
    return f"{count} of majorities on {engine.name}, {told}, {time.monotonic() - began:.0f} s"


def endure(engine: Runner, count: int, heartbeats: int, seed: int) -> str:
    """Run them all and summarise the outcome; every trial within its model must keep the algorithm's promise."""
    began, outside, missed = time.monotonic(), 0, 0
    for scenario in draw(count, heartbeats, seed):
        row, _ = make_row(engine.run(scenario), scenario, "", 0, 0, engine.name)
        where = (scenario.algorithm, scenario.n, scenario.fault, scenario.detector, scenario.seed, row)
        assert row.unaccounted == 0, where
        assert not row.within_model or row.stop in ("quiescent", "settled"), where
        assert not row.within_model or (row.verdict, row.violations, row.in_flight) == ("elected", 0, 0), where
        outside += not row.within_model
        missed += row.faults_fired < row.faults_planned
    taken = time.monotonic() - began
    return f"{count} on {engine.name}, {heartbeats} with heartbeats, {outside} outside, {missed} missed, {taken:.0f} s"


@parametrize(("count", "heartbeats", "seed"), [(160, 48, 1)], nightly=[(4_000 * SCALE, 1_200 * SCALE, 2)])
def test_random_elections_in_virtual_time(count, heartbeats, seed) -> None:
    print(endure(Simulate(), count, heartbeats, seed))


@parametrize(("count", "seed"), [(120, 1)], nightly=[(3_500, 100 + piece) for piece in range(SCALE)])
def test_never_two_leaders_of_one_term_in_virtual_time(count, seed) -> None:
    print(endure_hostility(Simulate(), count, seed))


# Algorithms with terms and majorities: under any timing, loss, partition and recovery

TERMS = tuple(
    name
    for name, node_class in ALGORITHMS.items()
    if node_class.model.safety == "ever" and node_class.model.pulse is not None
)
STORMS = (  # {5} stands for 5 delta
    *("leader-crash", "cascade:2", "crash-recover:after={1}", "crash-recover:after={8}", "crash-recover:after={40}"),
    *("rolling:every={3}", "rolling:every={12}", "rolling:every={40}", "churn:rate={1/8},for={150}"),
    *("pause:leader,for={4}", "pause:leader,for={30}", "pause:0,for={20}", "leader-crash+slow:node=0,factor=20"),
    *(f"partition:{cut},for={{{time}}}" for cut in PARTITIONS for time in (12, 50)),
    *(
        "loss:0.05",
        "loss:0.3",
        "duplicate:0.3",
        "reorder:0.3",
        "leader-crash+loss:0.1",
        "crash-at",
        "crash-at+loss:0.1",
    ),
    *("leader-crash+delay:uniform:{1}:{4}", "cascade:2+write:{3}", "partition:bridge,for={60}+rolling:every={20}"),
    *(
        "partition:halves,for={60}+pause:leader,for={30}",
        "rolling:every={12}+loss:0.1",
        "churn:rate={1/5},for={80}+loss:0.1",
    ),
)


def draw_storms(count: int, seed: int, delta: float) -> Iterator[Scenario]:
    """`count` scenarios of algorithms with terms, size by size, each with a random storm and random parameters."""
    rng = random.Random(seed)

    def measure(match: re.Match[str]) -> str:
        up, _, below = match[1].partition("/")
        return f"{float(up) / (float(below) * delta):.3f}" if below else f"{round(float(up) * delta * 1e6)}us"

    for n in (3, 4, 5, 7):
        for i in range(count // 4):
            node_class = ALGORITHMS[TERMS[i % len(TERMS)]]
            storms = STORMS if node_class.model.spares(n) > 1 else [it for it in STORMS if "cascade" not in it]
            fault = rng.choice(storms)
            kind = rng.choice(node_class.messages).__name__
            at = f"crash-at:{kind},nth={rng.randint(1, 3)},{rng.choice(['before', 'after'])}"
            switches = {name: it for name, it in node_class.parameters.items() if it.variants}
            yield Scenario(
                algorithm=TERMS[i % len(TERMS)],
                ids=tuple(rng.sample(range(1, n + 1), n)),
                seed=rng.randrange(2**40),
                delta=delta,
                horizon=20,
                parameters={name: rng.choice((it.default, *it.variants)) for name, it in switches.items()},
                faults=parse_joined(re.sub(r"\{(.*?)\}", measure, fault.replace("crash-at", at))),
            )


def endure_storms(engine: Runner, count: int, seed: int, delta: float) -> str:
    """Run them all: never two leaders of one term, every message accounted for, and in the end one leader."""
    began, outside, terms = time.monotonic(), 0, 0
    for scenario in draw_storms(count, seed, delta):
        row, _ = make_row(engine.run(scenario), scenario, "", 0, 0, engine.name)
        where = (scenario.algorithm, scenario.n, scenario.fault, scenario.parameters, scenario.seed, row)
        assert (row.error, row.violations, row.unaccounted) == ("", 0, 0), where
        assert not row.within_model or (row.verdict, row.stop, row.in_flight) == ("elected", "settled", 0), where
        outside += not row.within_model
        terms += row.epochs
    taken = time.monotonic() - began
    return f"{count} storms on {engine.name}, {terms} terms, {outside} outside, {taken:.0f} s"


@parametrize(("count", "seed"), [(200, 3)], nightly=[(1_500 * SCALE, 4)])
def test_hundreds_of_storms_in_virtual_time(count, seed) -> None:
    print(endure_storms(Simulate(), count, seed, 0.001))


@pytest.mark.nightly
def test_many_elections_on_real_processes() -> None:
    with LauncherClient(SILENT) as engine:
        print(endure(engine, 320 * SCALE, 32 * SCALE, 1))


@pytest.mark.nightly
@pytest.mark.parametrize("piece", range(SCALE))
def test_never_two_leaders_of_one_term_on_real_processes(piece: int) -> None:
    with LauncherClient(QUORUM) as engine:
        print(endure_hostility(engine, 176, 100 + piece))


@pytest.mark.nightly
@pytest.mark.parametrize("seed", range(5, 5 + SCALE))
def test_many_storms_on_real_processes(seed: int) -> None:
    with LauncherClient(TERMS) as engine:
        print(endure_storms(engine, 200, seed, 0.005))
