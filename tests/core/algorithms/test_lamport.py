"""Lamport's clock mode: the clocks decide, and the mode has its own model and theorem."""

import pytest

from algorithms.complete.lamport import Coordinator, Election, Lamport, Object
from algorithms.model import Send, View, ascending, replace
from algorithms.reelection import Reelection
from bench.engines.base.node_factory import node_maker
from bench.engines.simulate.run_trial import Simulate
from bench.oracle.theorem_check import check_trial
from bench.trial.faults.parser import parse_joined
from bench.trial.scenario import Scenario

CRASH = Scenario(
    algorithm="lamport",
    parameters={"mode": "clock"},
    ids=ascending(6),
    seed=1,
    delta=0.001,
    horizon=60,
    faults=parse_joined("leader-crash"),
)


def list_successors() -> list[int | None]:
    return [check_trial(Simulate(), replace(CRASH, seed=seed)).row.leader for seed in range(20)]


def make_node() -> Lamport:
    return Lamport(View(5, (1, 2), 3, "1"), mode="clock")


def test_ids_decide_only_if_clocks_are_not_kept(monkeypatch):
    assert 5 not in list_successors()
    monkeypatch.setattr(Lamport, "state_for_next_election", lambda self: {})
    assert set(list_successors()) == {5}


def test_winners_change_if_clocks_tick_but_do_not_merge(monkeypatch):
    merged = list_successors()
    monkeypatch.setattr(
        Lamport, "merge", lambda self, timestamp: setattr(self, "logical_clock", self.logical_clock + 1)
    )
    assert list_successors() != merged


@pytest.mark.parametrize("initiators", ["one", "random:2", "all"])
def test_after_a_crash_the_stamps_give_the_winner_and_the_count(monkeypatch, initiators):
    stamps = {}  # of each node's last election
    freeze = Lamport._freeze_stamp

    def record(self):
        stamps[self.id] = (freeze(self), self.id)
        return self.stamp

    monkeypatch.setattr(Lamport, "_freeze_stamp", record)
    for seed in range(10):
        scenario = replace(CRASH, seed=seed, initiators=initiators)
        execution = Simulate().run(scenario)
        live = [stamps[scenario.ids[position]] for position in execution.live]
        lowest = min(stamps[scenario.ids[position]] for position in execution.initiators)
        j = sum(stamp >= lowest for stamp in live)
        checked = check_trial(Simulate(), scenario)
        assert not checked.wrong
        assert checked.row.leader == max(live)[1]
        assert checked.row.messages == (j + 1) * 4 + j * (j - 1) // 2


@pytest.mark.parametrize(("stamp", "sender", "replies"), [(2, 9, True), (3, 4, True), (3, 6, False), (4, 1, False)])
def test_only_a_higher_node_replies(stamp, sender, replies):
    node = make_node()
    node.logical_clock = 3
    node.on_election(1, Election(stamp, sender, 7))
    assert node.effects[:1] == ([Send(1, Object(8, 5))] if replies else [])


@pytest.mark.parametrize("msg", [Election(7, 9, 7), Object(7, 9), Coordinator(7, 9)])
def test_any_message_of_a_higher_node_is_merged_and_ends_a_candidacy(msg):
    node = make_node()
    node.on_start()
    assert node.armed
    node.deliver(0, 1, node.key, msg)
    assert (node.logical_clock, node.armed) == (8, frozenset())


@pytest.mark.parametrize(("stamp", "leader"), [(1, 5), (3, 9)])
def test_of_two_leaders_only_one_yields(stamp, leader):
    node = make_node()
    node.on_start()
    node.fire("objection")
    node.on_coordinator(1, Coordinator(stamp, 9))
    assert node.leader == leader


@pytest.mark.parametrize(("mode", "clock"), [("clock", 1), ("cascade", 0)])
def test_a_clock_outlasts_an_election_that_excludes_its_node(mode, clock):
    node = node_maker(replace(CRASH, parameters={"mode": mode}))(0, 0)
    assert isinstance(node, Reelection)
    node.on_start()
    node.enter((2, (0,)))
    node.enter((3, ()))
    assert isinstance(node.inner, Lamport)
    assert node.inner.logical_clock == clock


def test_a_changed_subclass_loses_the_claims_of_the_variant():
    class Silent(Lamport):
        def announce(self) -> None: ...

    (variant,) = Silent.named_variants
    assert variant.model.timing == "synchronous"
    assert not variant.claims.claims_counts


def test_a_variant_must_name_a_parameter():
    misspelt = replace(Lamport.named_variants[0], parameter="mood")
    with pytest.raises(TypeError, match="'mood', which is not one of its parameters"):
        type("Wrong", (Lamport,), {"named_variants": (misspelt,)})
