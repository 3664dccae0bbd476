"""Rings: golden vectors, exact bounds and means, and nodes without ids."""

from fractions import Fraction
from itertools import permutations
from statistics import fmean

import pytest

from algorithms import ALGORITHMS
from algorithms.model import NEXT, PREVIOUS, Arrangement, Node, View
from algorithms.reelection import Reelection
from algorithms.ring.itai_rodeh import ItaiRodeh, Leader
from bench.engines.base.node_factory import node_maker
from bench.engines.simulate.run_trial import Simulate
from bench.regress.oracle.checked_simulation import CheckedSimulator, NonconformingError
from bench.trial.network.topology import bidirectional_ring
from bench.trial.row import make_row
from bench.trial.scenario import Scenario
from bench.verify.conformance.main import checks

ADDED = (
    *("lelann", "hirschberg_sinclair", "franklin", "dolev_klawe_rodeh", "peterson", "higham_przytycka", "itai_rodeh"),
)
GOLDEN = [  # ids, then total / depth of each (LeLann with its announcement), and Higham-Przytycka's winner
    ((1, 2, 3, 4, 5), (30, 10), (54, 24), (25, 11), (20, 12), (15, 11), (19, 12), 4),
    ((5, 4, 3, 2, 1), (30, 10), (54, 24), (25, 11), (20, 12), (20, 13), (15, 11), 1),
    ((3, 1, 4, 5, 2), (30, 10), (58, 24), (35, 14), (30, 17), (20, 14), (23, 15), 2),
    ((4, 7, 2, 8, 1, 6, 3, 5), (72, 16), (88, 30), (56, 19), (48, 22), (40, 25), (37, 23), 2),
    ((1, 5, 2, 6, 3, 7, 4, 8), (72, 16), (88, 30), (56, 19), (48, 22), (40, 23), (36, 23), 4),
    ((2, 6, 1, 4, 3, 5), (42, 12), (70, 26), (42, 15), (36, 18), (30, 19), (28, 18), 2),
]


def everybody(ids: tuple[int, ...]) -> Arrangement:
    return Arrangement(ids=ids, initiators=tuple(range(len(ids))))


def scenario(name: str, ids: tuple[int, ...], **plan: object) -> Scenario:
    return Scenario(algorithm=name, ids=ids, **{"seed": 1, "delta": 0.001, "horizon": 60, **plan})  # type: ignore[arg-type]


@pytest.mark.parametrize(("ids", "vectors", "winner"), [(ids, vectors, winner) for ids, *vectors, winner in GOLDEN])
def test_golden_vectors(ids: tuple[int, ...], vectors: list[tuple[int, int]], winner: int) -> None:
    for name, (messages, depth) in zip(ADDED, vectors, strict=False):
        claims = ALGORITHMS[name].claims
        assert sum(claims.messages(everybody(ids)).values()) == messages
        assert claims.depth is None or claims.depth(everybody(ids)) == depth
        assert claims.leader is not None
        assert claims.leader(everybody(ids)) == (winner if name == "higham_przytycka" else max(ids))
        plan = scenario(name, ids, latency="1ms")  # in lockstep all depths equal the theory
        row, _ = make_row(Simulate().run(plan), plan, "", 0, 0, "")
        assert (row.messages, row.causal_depth, row.leader) == (messages, depth, claims.leader(everybody(ids)))


@pytest.mark.parametrize(
    ("draws", "messages", "depth", "winner"),
    [
        ({0: (2, 1), 1: (1,), 2: (2, 2), 3: (1,)}, 20, 12, 2),
        ({0: (3,), 1: (1,), 2: (2,), 3: (5,), 4: (4,)}, 19, 10, 3),
        ({0: (1, 2, 1), 1: (1, 1), 2: (1, 2, 2)}, 24, 12, 2),
    ],
)
def test_golden_vectors_of_draws(draws: dict[int, tuple[int, ...]], messages: int, depth: int, winner: int) -> None:
    claims, n = ItaiRodeh.claims, len(draws)
    arrangement = Arrangement(ids=tuple(range(n)), initiators=tuple(range(n)), draws=draws)
    assert claims.depth is not None
    assert claims.leader is not None
    assert sum(claims.messages(arrangement).values()) == messages
    assert (claims.depth(arrangement), claims.leader(arrangement)) == (depth, winner)


def test_hirschberg_sinclair_stays_below_its_bound() -> None:
    for n, most in zip(range(2, 8), (12, 26, 36, 60, 74, 85), strict=True):
        totals = [
            sum(ALGORITHMS["hirschberg_sinclair"].claims.messages(everybody((n, *rest))).values())
            for rest in permutations(range(1, n))
        ]
        assert max(totals) == most <= 8 * n * (1 + (n - 1).bit_length()) + n


@pytest.mark.parametrize(("n", "least", "most", "mean"), [(4, 12, 15, 14.33), (6, 18, 28, 27.54), (8, 24, 42, 36.65)])
def test_higham_przytycka_totals(n: int, least: int, most: int, mean: float) -> None:
    claims = ALGORITHMS["higham_przytycka"].claims
    totals = [sum(claims.messages(everybody((n, *rest))).values()) for rest in permutations(range(1, n))]
    assert (min(totals), max(totals)) == (least, most)
    assert fmean(totals) == pytest.approx(mean, abs=0.005)


@pytest.mark.parametrize(
    ("name", "per_round", "means"),
    [
        ("franklin", "Token", ("2", "2", "7/3", "8/3", "43/15")),
        ("peterson", "Token", ("2", "5/2", "17/6", "37/12", "397/120")),
    ],
)
def test_mean_rounds(name: str, per_round: str, means: tuple[str, ...]) -> None:
    for n, mean in enumerate(means, start=2):
        counts = [ALGORITHMS[name].claims.messages(everybody(ids))[per_round] for ids in permutations(range(1, n + 1))]
        assert Fraction(sum(counts), len(counts) * n * (2 if name == "franklin" else 1)) == Fraction(mean)


def test_two_nodes_tell_the_two_sides_of_their_ring_apart() -> None:
    for position, peer in ((1, 3), (3, 1)):
        links = bidirectional_ring(position, (0, 2), (5, 6, 7, 8), False)
        assert links == {NEXT: (peer, PREVIOUS), PREVIOUS: (peer, NEXT)}


def test_a_node_without_id_points_up_the_ring() -> None:
    plan = scenario("itai_rodeh", (40, 30, 20, 10), dead=(1,))
    for steady in (True, False):
        for position, hops, leader in ((2, 0, 20), (2, 1, 40), (2, 2, 10), (0, 1, 10), (3, 2, 40)):
            node = node_maker(plan, steady)(position, 0)
            assert isinstance(node, Node)
            assert node.view.id is None
            elector = node.inner if isinstance(node, Reelection) else node
            assert isinstance(elector, ItaiRodeh)
            assert (elector.id, elector.n) == (0, 3)
            elector.elect(hops)
            assert elector.leader == leader


def test_nodes_without_ids_need_a_ring() -> None:
    (check,) = (
        one
        for one in checks("tests.faulty_algorithms.broken:Nameless", CheckedSimulator())
        if one.name == "declaration"
    )
    assert check.run is not None
    with pytest.raises(NonconformingError, match="elect by distance"):
        check.run()


def test_an_anonymous_node_tells_the_hops_to_the_leader() -> None:
    node = ItaiRodeh(View(None, (NEXT,), 3, ""))
    node.deliver(0, PREVIOUS, (1, ()), Leader(2))
    assert node.leader == 2
    assert [getattr(effect, "msg", None) for effect in node.effects] == [None, Leader(3)]
