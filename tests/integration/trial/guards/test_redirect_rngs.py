"""Each node draws its own numbers from `random` and `numpy.random`, wherever the call is."""

import random
from collections import defaultdict
from pathlib import Path

import numpy as np
from election_bench import run

from bench.engines.base.validate_grid import uses_stable_storage
from bench.engines.processes.launcher_client import LauncherClient
from bench.engines.simulate.run_trial import Simulate
from bench.trial.resolve import SHARED_RNGS, find_algorithm
from bench.trial.scenario import Scenario
from tests.helpers.commands import bench
from tests.helpers.nightly import parametrize

BIDDER = """import os
from election_bench import Message, Model, Node
from helper import Dice


class Bid(Message, frozen=True):
    id: int
    high: bool


class Bidder(Node):
    model = Model("complete", "asynchronous", "reliable", "none", knows=("n",), start="all")
    messages = (Bid,)

    def init(self):
        self.bids = {}

    def on_start(self):
        bid = Bid(self.id, self.draw() > 0.5)
        self.broadcast(bid)
        self.on_bid(0, bid)

    def on_bid(self, port, msg):
        self.draw()
        self.bids[msg.id] = msg.high
        if len(self.bids) == self.n:
            self.elect(max(self.bids, key=lambda it: (self.bids[it], it)))

    def draw(self):
        value = Dice().roll()
        with open(os.path.join(os.path.dirname(__file__), "draws"), "a") as file:
            print(self.id, value, file=file)
        return value
"""
# What the helper's module begins with, and the body of its method
FOUND = {
    "module": ("import random", "return random.uniform(0, 1)"),
    "by name": ("from random import random", "return random()"),
    "gauss": ("import random", "return random.gauss(0.5, 1)"),
    "shared instance": ("import random\nRNG = random.Random()", "return RNG.random()"),
    "numpy": ("import numpy as np", "return np.random.uniform()"),
    "late numpy": ("", "from numpy.random import uniform; return uniform()"),
    "generator": ("import numpy as np\nRNG = np.random.default_rng()", "return RNG.random()"),
}
HIDDEN = {
    "library": ("import statistics", "return statistics.NormalDist().samples(1)[0]"),
    "computed name": ("import numpy as np", "return getattr(np, 'random').uniform()"),
}
NO_DRAW = ("import random\nimport numpy as np", "return float(np.mean([0, 1]))")


def write_bidder(directory: Path, head: str, body: str) -> str:
    (directory / "helper.py").write_text(f"{head}\nclass Dice:\n    def roll(self):\n        {body}\n")
    (directory / "bidder.py").write_text(BIDDER)
    return f"{directory}/bidder.py:Bidder"


def collect_draws(engine, algorithm: str, seed: int) -> dict[str, list[str]]:
    """Run a trial of three nodes, and return the four draws of each."""
    file = Path(algorithm).with_name("draws")
    file.write_text("")
    engine.run(Scenario(algorithm=algorithm, ids=(1, 2, 3), seed=seed, delta=0.05, horizon=20))
    draws = defaultdict(list)
    for line in file.read_text().splitlines():
        node, value = line.split()
        draws[node].append(value)
    assert len({value for values in draws.values() for value in values}) == 12, draws
    return draws


@parametrize("way", ["by name", "generator"], nightly=FOUND)
def test_a_node_draws_the_same_numbers_on_both_engines(tmp_path: Path, way: str) -> None:
    algorithm = write_bidder(tmp_path, *FOUND[way])
    simulated = collect_draws(Simulate(), algorithm, 1)
    assert collect_draws(Simulate(), algorithm, 2) != simulated
    with LauncherClient((algorithm,)) as processes:
        assert collect_draws(processes, algorithm, 1) == simulated


@parametrize("way", ["library"], nightly=HIDDEN)
def test_a_draw_that_the_code_does_not_show_is_seeded_too(tmp_path: Path, way: str) -> None:
    algorithm = write_bidder(tmp_path, *HIDDEN[way])
    with LauncherClient((algorithm,)) as processes:
        for engine in (Simulate(), processes):
            first, other, again = (collect_draws(engine, algorithm, seed) for seed in (1, 2, 1))
            assert first == again != other


def test_a_seed_that_a_handler_sets_counts(tmp_path: Path) -> None:
    algorithm = write_bidder(tmp_path, "from random import seed, uniform", "seed(7); return uniform(0, 1)")
    Simulate().run(Scenario(algorithm=algorithm, ids=(1, 2), seed=1, delta=0.05, horizon=20))
    values = (tmp_path / "draws").read_text().split()[1::2]
    assert set(map(float, values)) == {random.Random(7).random()}


@parametrize(("way", "code"), [("by name", 0), ("library", 3)], nightly=[("no draw", 0), ("numpy", 3)])
def test_verify_passes_only_if_it_can_choose_all_draws(tmp_path: Path, way: str, code: int) -> None:
    algorithm = write_bidder(tmp_path, *(FOUND | HIDDEN | {"no draw": NO_DRAW})[way])
    source = BIDDER.replace("        self.draw()\n", "")
    source = source.replace("high: bool", "high: float").replace(" > 0.5", "")
    (tmp_path / "bidder.py").write_text(source[: source.index("        with open")] + "        return value\n")
    bench("verify", "-a", algorithm, "-n", "2", "--timelines", "0", cwd=tmp_path, code=code)


def test_an_algorithm_that_draws_nothing_keeps_its_handlers(tmp_path: Path) -> None:
    algorithm = write_bidder(tmp_path, *NO_DRAW)
    assert find_algorithm(algorithm).on_start.__name__ == "on_start"
    assert algorithm not in SHARED_RNGS


def test_a_write_in_a_handler_that_draws_is_still_found(tmp_path: Path) -> None:
    algorithm = write_bidder(tmp_path, *FOUND["module"])
    (tmp_path / "bidder.py").write_text(BIDDER.replace("self.broadcast(bid)", "self.save(bid)"))
    assert uses_stable_storage(find_algorithm(algorithm))


@parametrize("engine", ["simulate"], nightly=["processes"])
def test_a_run_leaves_the_rngs_of_its_caller_alone(tmp_path: Path, engine: str) -> None:
    algorithm = write_bidder(tmp_path, "import random, numpy as np", "return random.random() * np.random.rand()")
    before = random.getstate(), np.random.get_state()[1].tolist()
    run(algorithms=algorithm, nodes=3, faults="none", trials=1, engine=engine, out=tmp_path / "run")
    assert (random.getstate(), np.random.get_state()[1].tolist()) == before


def test_a_helper_that_cannot_be_hashed_is_searched_like_any_other(tmp_path: Path) -> None:
    helper = """import dataclasses, random

@dataclasses.dataclass(frozen=True)
class Pick:
    values: list

    def __call__(self):
        return random.choice(self.values)

pick = Pick([0.25, 0.75])"""
    algorithm = write_bidder(tmp_path, helper, "return pick()")
    find_algorithm(algorithm)
    assert algorithm in SHARED_RNGS
