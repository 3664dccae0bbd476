"""Choose the cuts of the study, and list its trials of real servers."""

from collections.abc import Iterator
from enum import StrEnum
from itertools import product
from random import Random
from typing import NamedTuple

import networkx as nx

from bench.services.harness.options_and_rows import make_system_scenario
from bench.trial.faults.cut_shapes import leaves_majority, list_shapes, shuffle_followers
from bench.trial.faults.partitions import resolve_links
from bench.trial.faults.plan import Cut, Leader
from bench.trial.faults.whom import Roles
from bench.trial.network.link_sets import list_links
from bench.trial.network.partial_connectivity import PATTERNS
from bench.trial.scenario import Scenario

SEED = 1
TRIALS = 3
TIMEOUT = 2  # s that a follower of either system waits for its leader at most
CUT_TIMEOUTS = 15
PARAMETERS = {"zookeeper": {"tick": "400"}, "etcd": {}}
# Among five nodes: three published cuts, and six others of a pilot run
CHOSEN = (
    "leader-f1",
    "leader-f1/leader-f2",
    "leader-f1/leader-f2/leader-f3",
    "leader-f1/leader-f2/leader-f3/f1-f2/f1-f3",
    "leader-f1/leader-f2/f1-f3/f2-f3/f3-f4",
    "f1-f2/f1-f3/f1-f4/f2-f3/f2-f4/f3-f4",
    "quorum-loss",
    "howard-abraham-1",
    "howard-abraham-2",
)
# How many other shapes are drawn, by who has links to a majority. Most need an election
DRAWN = {"leader": 3, "a follower": 8, "no node": 1}


class Control(StrEnum):
    """What a control experiment changes, to test why ZooKeeper fails under `howard-abraham-2`."""

    NONE = ""
    SHORT_RTO = "short-rto"
    BETTER_VOTE = "better-vote"
    DEFAULT_TICK = "default-tick"


class Case(NamedTuple):
    """One trial of real servers."""

    system: str
    n: int
    shape: str
    rep: int
    control: Control = Control.NONE

    @property
    def name(self) -> str:
        return "_".join(map(str, self)).replace("/", "+").rstrip("_")

    @property
    def links(self) -> str:
        """Return the cut: a published one as it is, and any other with shuffled followers."""
        if self.shape in PATTERNS:
            return self.shape
        return shuffle_followers(self.shape, self.n, SEED + self.rep)

    @property
    def scenario(self) -> Scenario:
        if self.control == Control.DEFAULT_TICK:
            return make_system_scenario(self.system, {}, self.n, f"cut:{self.links},for=150s", SEED + self.rep, 0)
        fault = f"cut:{self.links},for={CUT_TIMEOUTS * TIMEOUT}s"
        # The horizon leaves over a minute after the cut
        return make_system_scenario(self.system, PARAMETERS[self.system], self.n, fault, SEED + self.rep, 100)


def graph_of_cut(cut: str, n: int) -> nx.Graph:
    """Return the links that are down. Node 0 is the leader, and a loop marks it."""
    down = list_links(resolve_links(Cut(Leader(), cut), Roles(range(n), range(n), 0)))
    return nx.Graph([(0, 0), *down])


def majority_holder(cut: str, n: int) -> str:
    """Return who has links to a majority, as a key of `DRAWN`."""
    lost = len(graph_of_cut(cut, n)[0]) - 1
    if 2 * (n - lost) > n:
        return "leader"
    return "a follower" if leaves_majority(shape_of(cut, n), n) else "no node"


def shape_of(cut: str, n: int) -> str:
    graph = graph_of_cut(cut, n)
    return next(shape for shape in list_shapes(n) if nx.is_isomorphic(graph, graph_of_cut(shape, n)))


def choose_cuts() -> list[tuple[int, str]]:
    """Return each cut with its number of nodes."""
    taken = {shape_of(cut, 5) for cut in CHOSEN}
    others = {shape: majority_holder(shape, 5) for shape in list_shapes(5) if shape not in taken}
    rng = Random(SEED)
    among_five = list(CHOSEN)
    for holder, count in DRAWN.items():
        among_five += rng.sample([shape for shape in others if others[shape] == holder], count)
    return [*product([3], list_shapes(3)), *product([5], among_five)]


def list_cases() -> Iterator[Case]:
    """Yield the trials by repetition, so that an interrupted study has every cut."""
    for rep, (n, shape), system in product(range(TRIALS), choose_cuts(), PARAMETERS):
        yield Case(system, n, shape, rep)
    for control, rep in product(Control, range(TRIALS)):
        if control != Control.NONE:
            yield Case("zookeeper", 5, "howard-abraham-2", rep, control)
