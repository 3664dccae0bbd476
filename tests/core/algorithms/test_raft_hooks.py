"""What a subclass of Raft can change through its public methods, and what it cannot."""

from collections import Counter

import msgspec
import pytest
from election_bench import Pulse, Raft, replace

from algorithms.model import Message, Save, Send, SetTimer, View
from algorithms.quorum.raft import Heartbeat, PreVote, RequestVote, Vote, Voted
from bench.engines.base.grid_scenario import make_grid_scenario
from bench.engines.simulate.run_trial import Simulate
from bench.runs.options.settings import make_settings
from bench.trial.measure_row import make_row
from bench.trial.resolve import find_algorithm
from tests import ROOT
from tests.helpers.raft_steps import grants, hear, server, take
from tests.helpers.ranked_raft import Rank, Ranked

RANKED = "tests.helpers.ranked_raft:Ranked"
PRIORITY = f"{ROOT}/bench/docs/programs/priority.py:Priority"


class Abstains(Raft):
    willing = False

    def wants_candidacy(self):
        return self.willing


class Picky(Raft):
    def supports_candidate(self, candidate, payload):
        return candidate == 5


class Eager(Raft):
    def supports_candidate(self, candidate, payload):
        return True


class Quick(Raft):
    timeout = 100
    model = replace(Raft.model, pulse=Pulse(lambda p: 2, lambda p: 200, shortest=lambda p: 10))

    def time_until_candidacy(self):
        return 10


def sent(node):
    return [it.msg for it in take(node) if isinstance(it, Send)]


def run_trials(algorithm, fault, trials, engine=None, **options):
    given = {"algorithms": algorithm, "nodes": 5, "faults": fault, "seed": 1, **options}
    settings = make_settings(given | {"engine": "processes" if engine else "simulate"}, "")
    for rep in range(trials):
        scenario = make_grid_scenario(settings, algorithm, 5, settings.faults[0], rep, 0.02)
        yield make_row((engine or Simulate()).run(scenario), scenario, "", 0, rep, "")[0]


@pytest.mark.parametrize("pre_vote", [False, True])
def test_a_server_that_abstains_drops_its_leader_and_waits_again(pre_vote):
    node = server(Abstains, pre_vote=pre_vote)
    hear(node, 1, "Heartbeat", 1)
    take(node)
    node.fire("election")
    assert (node.leader, node.term, sent(node)) == (None, 1, [])
    assert "election" in node.armed


def test_a_leader_without_a_quorum_resigns_even_if_it_abstains():
    node = server(Abstains, check_quorum=True, willing=True)
    node.fire("election")
    for port in (1, 3):
        hear(node, port, "Vote", 1, True)
    node.willing = False
    for _ in range(3):
        node.fire("heartbeat")
    assert (node.leader, node.armed) == (None, {"election"})
    take(node)
    assert grants(node, 3, 2)


def test_a_refusal_covers_pre_votes_and_keeps_the_vote_free():
    node = server(Picky)
    for port in (3, 5):
        hear(node, port, "RequestPreVote", 0, 1, 1)
    assert sent(node) == [PreVote(0, False), PreVote(0, True)]
    assert [grants(node, port, 1) for port in (3, 5)] == [False, True]


def test_a_refusal_starts_the_timer_of_a_server_that_is_no_initiator():
    node = Picky(View(2, (1, 3, 4, 5), 5, "test"))
    assert not grants(node, 3, 1)
    assert node.armed == {"election"}


def test_a_refusal_does_not_put_off_the_own_candidacy():
    node = server(Picky)
    hear(node, 3, "RequestVote", 1, 1, 1)
    assert take(node) == [Save(Voted(1, 0)), Send(3, Vote(1, False))]


def test_support_grants_nothing_that_raft_refuses():
    node = server(Eager, term=2)
    assert not grants(node, 3, 1)
    assert not grants(node, 3, 2, log=(0, 9))
    assert [grants(node, port, 2) for port in (3, 4)] == [True, False]


def test_each_follower_gets_its_own_payload():
    node = server(Ranked)
    node.fire("election")
    assert {str(msg) for msg in sent(node)} == {"RequestVote(term=1, log_term=1, log_index=1, payload=0)"}
    for port in (1, 3):
        hear(node, port, "Vote", 1, True)
    node.fire("heartbeat")
    assert [msg.payload for msg in sent(node)] == 2 * [Rank(place, 1) for place in range(4)]


def test_a_payload_sets_the_very_next_timeout_unless_its_leader_is_stale():
    node = server(Ranked, term=2)
    hear(node, 1, "Heartbeat", 2, Rank(2, 2))
    assert SetTimer("election", 7.5) in take(node)
    hear(node, 3, "Heartbeat", 1, Rank(0, 1))
    assert node.rank == Rank(2, 2)


def test_a_voter_reads_the_payload():
    node = server(Ranked, rank=Rank(0, 2))
    for clock in (1, 2):
        hear(node, 3, "RequestVote", 3, 1, 1, clock)
    assert sent(node) == [Vote(3, False), Vote(3, True)]


def test_only_messages_with_a_payload_grow():
    class Extra(Message, frozen=True): ...

    class Child(Ranked):
        messages = (*Ranked.messages, Extra)

        def on_extra(self, port, msg): ...

        def payload_for_voter(self, voter) -> str:
            return "x"

    fields = {kind.__name__: msgspec.structs.fields(kind) for kind in Child.messages}
    payloads = {name: it.type for name in fields for it in fields[name] if it.name == "payload"}
    assert payloads == {"RequestVote": str, "RequestPreVote": str, "AppendEntries": Rank, "Heartbeat": Rank}
    assert "Extra" in fields
    assert Picky.messages == Raft.messages
    assert (RequestVote.__struct_fields__[-1], Heartbeat.__struct_fields__) == ("log_index", ("term",))


def test_a_payload_of_another_type_is_named():
    node = server(find_algorithm(RANKED), rank=Rank(0, "late"))
    with pytest.raises(TypeError, match=r"RequestVote\.payload cannot be sent: expected `int`"):
        node.fire("election")


def test_the_follower_with_the_shortest_assigned_timeout_takes_over():
    rows = run_trials(RANKED, "leader-crash", 5, ids="ascending")
    assert all(row.verdict == "elected" and row.leader in (1, 2) for row in rows)


def test_payloads_arrive_on_real_processes_with_their_type(engine):
    (row,) = run_trials(RANKED, "leader-crash", 1, engine)
    assert row.verdict == "elected"


@pytest.mark.parametrize("pre_vote", ["off", "on"])
@pytest.mark.parametrize("initiators", ["all", "one"])
@pytest.mark.parametrize(("fault", "winner"), [("none", 2), ("leader-crash", 4)])
def test_the_highest_live_priority_wins(fault, winner, initiators, pre_vote):
    options = {"properties": "priority=10/100/20/50/10", "ids": "ascending", "initiators": initiators}
    rows = run_trials(PRIORITY, fault, 10, param=[f"{PRIORITY}.pre_vote={pre_vote}"], **options)
    assert Counter((row.verdict, row.leader) for row in rows)["elected", winner] >= 9


def test_priority_zero_never_leads():
    (row,) = run_trials(PRIORITY, "none", 1, properties="priority=0/0/0/0/0")
    assert (row.leader or 0, row.messages, row.error) == (0, 0, "")


@pytest.mark.parametrize("option", ["pre_vote", "check_quorum"])
def test_a_server_hears_its_leader_only_for_the_timeout_of_its_variant(option):
    node = server(Quick, **{option: True})
    hear(node, 1, "Heartbeat", 1)
    assert SetTimer("lease", 10) in take(node)
    assert node.is_led
    node.fire("election")
    assert not node.is_led
