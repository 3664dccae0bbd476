"""Raft's election step by step, in situations that no engine can force, and compared with published measurements."""

import importlib
import math
from collections.abc import Callable, Iterator
from pathlib import Path
from statistics import median

import msgspec
import pytest

from algorithms.model import Node, Save, Send, SetTimer, View
from algorithms.quorum.raft import PreVote, Raft
from bench.engines.base.grid_scenario import make_grid_scenario
from bench.engines.processes.launcher_client import LauncherClient
from bench.engines.simulate.run_trial import Simulate
from bench.runs.options.profiles import read_profile
from bench.runs.options.settings import make_settings
from bench.tools.studies.raft_paper import PUBLISHED, split_probability
from bench.trial.execution_record import Execution
from bench.trial.measure_row import make_row
from bench.trial.row import Trial
from tests.helpers.raft_steps import grants, hear, server, take
from tests.helpers.timelines import simulate_timeline
from tests.tools.mutants.catalogue import ON_VOTE, plant


def votes_once_through_a_crash(node_class: type[Node]) -> bool:
    """A server saves its vote before it sends it, and does not vote again in that term after a crash."""
    node = server(node_class)
    hear(node, 3, "RequestVote", 1, 1, 1)
    effects = take(node)
    told = [type(it) for it in effects].index(Send)
    term, voted = msgspec.structs.astuple([it.record for it in effects[:told] if isinstance(it, Save)][-1])
    return (
        (term, voted) == (1, 3)
        and not grants(server(node_class, 1, voted), 4, 1)
        and grants(server(node_class, 1, voted), 3, 1)
    )


def votes_once_a_term(node_class: type[Node]) -> bool:
    node = server(node_class)
    return grants(node, 3, 1) and not grants(node, 4, 1)


def votes_for_itself(node_class: type[Node]) -> bool:
    node = server(node_class)
    node.fire("election")
    take(node)
    return not grants(node, 3, 1)


def votes_again_in_a_later_term(node_class: type[Node]) -> bool:
    node = server(node_class)
    return grants(node, 3, 1) and grants(node, 4, 2)


def counts_votes_of_this_term(node_class: type[Node]) -> bool:
    """Votes of an earlier candidacy do not make a leader."""
    node = server(node_class)
    node.fire("election")
    node.fire("election")
    for port in (1, 3, 4):
        hear(node, port, "Vote", 1, True)
    early = node.leader
    for port in (1, 3):
        hear(node, port, "Vote", 2, True)
    return early is None and node.leader == 2


def compares_terms_before_lengths(node_class: type[Node]) -> bool:
    """A log whose last entry is of an older term is behind, even if it is longer."""
    return [grants(server(node_class), 3, 1, log) for log in ((0, 9), (1, 1), (2, 0))] == [False, True, True]


def follows_no_earlier_leader(node_class: type[Node]) -> bool:
    """A leader of an earlier term is notified of the later one, and not followed."""
    node = server(node_class, 3)
    hear(node, 5, "Heartbeat", 2)
    return node.leader is None and "Appended(term=3)" in str(take(node))


def leading(node_class: type[Node], check_quorum: bool) -> Node:
    """Server 2 of five, elected by 1 and 3."""
    node = server(node_class, check_quorum=check_quorum)
    node.fire("election")
    for port in (1, 3):
        hear(node, port, "Vote", 1, True)
    take(node)
    return node


def leads_after(node_class: type[Node], *answers: tuple[int, ...], check_quorum: bool = True) -> bool:
    """Whether a leader still leads after these answers to each heartbeat."""
    node = leading(node_class, check_quorum)
    for ports in answers:
        node.fire("heartbeat")
        for port in ports:
            hear(node, port, "Appended", 1)
    node.fire("heartbeat")
    return node.leader == 2


def resigns_without_a_majority(node_class: type[Node]) -> bool:
    """A leader resigns after two heartbeats without a majority (votes count, too), but only with `check_quorum`."""
    beats = [leads_after(node_class, *[()] * silent) for silent in range(4)]
    return beats == [True, True, False, False] and leads_after(node_class, (), (), (), check_quorum=False)


def stays_with_a_majority(node_class: type[Node]) -> bool:
    """A majority may miss one heartbeat; a single server is its own majority."""
    alone = node_class(View(1, (), 1, ""), check_quorum=True)
    alone.on_start()
    for timer in ("election", *3 * ("heartbeat",)):
        alone.fire(timer)
    return alone.leader == 1 and leads_after(node_class, (4,), (5,))


def hears_no_candidate_while_it_is_led(node_class: type[Node]) -> bool:
    """A server that hears a leader refuses its vote to others, and does not enter their term."""
    node = server(node_class, check_quorum=True)
    hear(node, 1, "Heartbeat", 1)
    take(node)
    denied, term = not grants(node, 3, 2), node.epoch
    node.fire("lease")
    return denied and term == 1 and grants(node, 3, 2)


RULES: dict[Callable[[type[Node]], bool], tuple[str, str]] = {  # a rule, and an error that breaks it
    votes_once_through_a_crash: ("self.save(Voted(self.epoch, self.voted))\n            self._reset", "self._reset"),
    votes_once_a_term: ("self.voted = port", "pass"),
    votes_for_itself: ("self.voted = self.id", "pass"),
    votes_again_in_a_later_term: ("self.voted = 0\n        self.save", "self.save"),
    counts_votes_of_this_term: (f"{ON_VOTE}if msg == self.awaited:", f"{ON_VOTE}if msg.granted:"),
    compares_terms_before_lengths: (
        "(msg.log_term, msg.log_index) >= self.log",
        "(msg.log_index, msg.log_term) >= self.log[::-1]",
    ),
    resigns_without_a_majority: ("self.before = self.heard\n            self.heard = set()", "pass"),
    stays_with_a_majority: ("self.is_majority(len(self.heard | self.before))", "2 * len(self.heard) > self.n - 2"),
    hears_no_candidate_while_it_is_led: ("if not (self.check_quorum and self.is_led):", "if True:"),
    follows_no_earlier_leader: ("if msg.term == self.epoch:", "if True:"),
}


@pytest.mark.parametrize("rule", RULES)
def test_a_rule_holds_and_its_breach_is_seen(
    rule: Callable[[type[Node]], bool], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.syspath_prepend(tmp_path)
    module, _, name = plant(tmp_path, "quorum.raft", *RULES[rule]).partition(":")
    assert rule(Raft)
    assert not rule(getattr(importlib.import_module(module), name))


def test_a_pre_vote_is_granted_only_where_no_leader_is_heard() -> None:
    node = server(pre_vote=True)
    hear(node, 1, "AppendEntries", 1)
    take(node)
    hear(node, 3, "RequestPreVote", 1, 1, 1)
    assert [it.msg for it in take(node) if isinstance(it, Send)] == [PreVote(1, False)]
    node.fire("lease")
    hear(node, 3, "RequestPreVote", 1, 1, 1)
    assert [it.msg for it in take(node) if isinstance(it, Send)] == [PreVote(1, True)]
    assert node.epoch == 1


def test_a_pre_vote_is_granted_for_the_own_term_unless_the_vote_is_gone() -> None:
    node = server(pre_vote=True)
    hear(node, 1, "RequestVote", 2, 0, 0)  # its log is too old
    take(node)
    hear(node, 3, "RequestPreVote", 1, 1, 1)
    assert [it.msg for it in take(node) if isinstance(it, Send)] == [PreVote(1, True)]
    hear(node, 1, "RequestVote", 2, 1, 1)
    take(node)
    hear(node, 3, "RequestPreVote", 1, 1, 1)
    assert [it.msg for it in take(node) if isinstance(it, Send)] == [PreVote(2, False)]


@pytest.mark.parametrize(("asks", "term"), [(False, 2), (True, 1)])
def test_who_resigns_stands_again_and_with_pre_votes_leaves_the_term_alone(asks: bool, term: int) -> None:
    node = leading(Raft, True)
    node.pre_vote = asks  # type: ignore[attr-defined]
    for _ in range(3):
        node.fire("heartbeat")
    assert (node.leader, node.epoch) == (None, term)
    assert node.armed == {"election"}
    assert f"{'RequestPreVote' if asks else 'RequestVote'}(term={term}" in str(take(node))


def crashes(trials: int, where: LauncherClient | None = None, **given: object) -> Iterator[tuple[Execution, Trial]]:
    """Trials of the first part of the profile `raft-paper`, with other options."""
    options = {name: value for name, value in read_profile("raft-paper").items() if name != "also"}
    settings = make_settings(options | given, "")
    for rep in range(trials):
        scenario = make_grid_scenario(settings, "raft", settings.nodes[0], settings.faults[0], rep, 0.001)
        execution = (where or Simulate()).run(scenario)
        yield execution, make_row(execution, scenario, "", 0, rep, "")[0]


def test_split_votes_as_published() -> None:
    published = {(5, 4, 0.01): 0.0006, (5, 4, 0.1): 0.052, (5, 4, 0.2): 0.181, (5, 3, 0.2): 0.488, (9, 5, 0.2): 0.672}
    assert {point: round(split_probability(*point), 4 if point[2] < 0.1 else 3) for point in published} == published


def test_who_is_behind_never_leads_in_figure_16(engine: LauncherClient) -> None:
    param = ["raft.behind=2", "raft.timeout=50", "raft.spread=50"]
    for where, name in ((None, "simulate"), (engine, "processes")):
        for execution, row in crashes(3, where, engine=name, param=param):
            assert {reign.position for reign in execution.monitor.intervals} <= {2, 3, 4}
            # Half a timeout without heartbeats, and a disk. On a busy machine the last heartbeat may have come late
            assert row.leaderless_s > 0.025 + 0.010 or name == "processes"


def test_the_medians_of_figure_16_are_near_the_published() -> None:
    for lowest, highest in ((150, 155), (150, 300), (50, 100)):
        param = ["raft.behind=2", f"raft.timeout={lowest}", f"raft.spread={highest - lowest}"]
        times = [1e3 * row.leaderless_s for _, row in crashes(100, param=param)]
        assert median(times) == pytest.approx(PUBLISHED[lowest, highest][2], rel=0.2)


@pytest.mark.nightly
@pytest.mark.parametrize(("n", "survivors", "share"), [(5, 3, 0.2), (5, 4, 0.1), (9, 5, 0.2)])
def test_votes_split_as_often_as_ongaro_says(n: int, survivors: int, share: float) -> None:
    chance, trials = split_probability(n, survivors, share), 500
    param, faults = ["raft.timeout=100", "raft.spread=100"], f"leader-crash+delay:{100 * share:g}ms"
    rows = crashes(trials, nodes=[n], dead=list(range(n - survivors - 1)), param=param, faults=faults, latency="0")
    split = sum(row.epochs > 1 for _, row in rows)
    assert abs(split / trials - chance) <= 4 * math.sqrt(chance * (1 - chance) / trials)


@pytest.mark.parametrize("behind", [1, 2])
@pytest.mark.parametrize("pre_vote", ["off", "on"])
def test_a_leader_is_elected_although_the_only_initiator_has_an_older_log(behind, pre_vote) -> None:
    parameters = [f"raft.behind={behind}", f"raft.pre_vote={pre_vote}"]
    row = simulate_timeline("none", initiators="lowest", param=parameters).row
    assert row.is_elected
    assert row.leader > behind


@pytest.mark.parametrize("kind", ["RequestVote", "RequestPreVote"])
def test_a_refusal_postpones_no_timer_and_starts_none_at_a_leader(kind) -> None:
    for node in (server(), leading(Raft, check_quorum=False)):
        hear(node, 4, kind, 1, 0, 2)
        assert SetTimer not in map(type, take(node))
