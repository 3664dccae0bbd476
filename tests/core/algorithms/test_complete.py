"""Complete graphs: the cost of captures and merges, and how an implicit election is judged."""

import sys
from random import Random

import pytest

from algorithms import ALGORITHMS
from algorithms.complete.invitation import Invitation
from algorithms.complete.sublinear import Best, Rank
from algorithms.model import Message, Send, View
from bench.engines.simulate.run_trial import Simulate
from bench.errors import BadInputError
from bench.runs.options.settings import make_settings
from bench.trial.execution_record import Execution, Monitor
from bench.trial.faults.parser import parse_joined
from bench.trial.judge_election import compute_outcome
from bench.trial.measure_row import make_row
from bench.trial.network.topology import Distances, complete
from tests.helpers.complete_graphs import kinds_of, scenario


@pytest.mark.parametrize("n", [2, 3, 4, 5, 8, 16, 64])
def test_a_single_initiator_captures_everybody(n: int) -> None:
    for start in (0, n - 1):
        plan = scenario("afek_gafni", tuple(range(1, n + 1)), initiators=str(start), latency="1ms")
        row, kinds = make_row(Simulate().run(plan), plan, "", 0, 0, "")
        counts = {kind.kind: kind.count for kind in kinds}
        assert counts == {"Capture": n - 1, "Ask": 0, "Yield": 0, "Accept": n - 1, "Leader": n - 1}
        assert (row.causal_depth, row.leader) == (2 * n - 1, start + 1)


@pytest.mark.parametrize("n", [2, 3, 5, 8, 16])
def test_one_merge_of_all(n: int) -> None:
    """(n - 1) + 4(a - 1), for any initiator and any dead nodes; several initiators only ask and answer more."""
    ids = tuple(Random(n).sample(range(1, n + 1), n))
    for start in range(n):
        for dead in [(), *(((start + 1) % n,) for _ in range(n > 2)), *(((start + 1) % n, (start + 2) % n),) * (n > 3)]:
            live = n - len(dead)
            plan = scenario("invitation", ids, initiators=str(start), dead=tuple(sorted(dead)), latency="1ms")
            counts, row = kinds_of(plan)
            asked = {"AreYouCoordinator": n - 1, "Answer": live - 1}
            assert counts == {**asked, "Invitation": live - 1, "Accept": live - 1, "Ready": live - 1}
            assert (row.verdict, row.leader, row.messages) == ("elected", ids[start], n - 1 + 4 * (live - 1))
            assert row.causal_depth == 5
    counts, row = kinds_of(scenario("invitation", ids))
    assert row.leader == n
    asked = {"AreYouCoordinator": n * (n - 1), "Answer": n * (n - 1)}
    assert counts == {**asked, "Invitation": n - 1, "Accept": n - 1, "Ready": n - 1}


def test_a_member_is_invited_through_its_coordinator() -> None:
    """Two groups of two: they merge at the cost of one merge, and one invitation is forwarded."""
    plan = scenario("invitation", (1, 2, 3, 4), faults=parse_joined("partition:halves,for=300ms"), latency="1ms",
        detector="heartbeat:period=1ms,timeout=5ms")  # fmt: skip
    passed = []

    def observe(now: int, source: int, target: int, msg: Message, depth: int) -> None:
        if isinstance(msg, Invitation) and msg.coordinator != plan.ids[source]:
            passed.append((source, target))

    execution = Simulate().run(plan, observe)
    assert make_row(execution, plan, "", 0, 0, "")[0].verdict == "elected"
    assert passed


def test_an_implicit_election_is_judged_by_who_declares_itself() -> None:
    for minds, implicit, verdict in (
        ((1, 0, 0), True, "elected"),
        ((0, 0, 0), True, "no_leader"),
        ((1, 2, 0), True, "split"),
        ((1, None, 0), True, "split"),
        ((0, 1, 1), True, "split"),  # the node that the others follow says no
        ((1, 0, 0), False, "split"),
    ):
        execution = Execution(monitor=Monitor((1, 2, 3), ALGORITHMS["sublinear"].model), live=(0, 1, 2))
        for position, leader in enumerate(minds):
            if leader is not None:
                execution.monitor.elect(0, position, leader, 1, 0)
        assert compute_outcome(execution, (1, 2, 3), implicit).verdict == verdict, minds


def test_who_starts_late_is_not_elected() -> None:
    node = ALGORITHMS["sublinear"](View(None, (1, 2), 3, "seed"))
    node.deliver(1, 1, (1, ()), Rank(5))
    node.fire("answer")
    node.deliver(2, 2, (1, ()), Rank(7))
    assert [(it.port, it.msg) for it in node.effects if isinstance(it, Send)] == [(1, Best(5)), (2, Best(0))]


def test_everybody_starts_at_once() -> None:
    options = {"algorithms": "sublinear", "nodes": "4", "faults": "none", "trials": "1"}
    with pytest.raises(BadInputError, match="--initiators: all nodes of sublinear start at the same time"):
        make_settings(options | {"initiators": "one"}, "")
    with pytest.raises(BadInputError, match="--detector: all nodes of sublinear start together"):
        make_settings(options | {"detector": "heartbeat"}, "")


def test_links_of_a_complete_graph_are_worked_out_when_asked() -> None:
    for position in range(5):
        links = Distances(position, 5)
        assert dict(links) == complete(position, (), (5, 4, 3, 2, 1), False)
        assert dict(links) == {port: ((position + port) % 5, 5 - port) for port in range(1, 5)}
        assert all(
            complete(peer, (), (5, 4, 3, 2, 1), False)[back] == (position, port) for port, (peer, back) in links.items()
        )
        with pytest.raises(KeyError):
            links[0]
    assert sys.getsizeof(complete(0, (), tuple(range(1, 65_537)), False)) < 100
