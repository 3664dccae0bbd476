"""The explorer: its results for the catalogue, that it misses nothing, and that it finds planted errors."""

import random
from pathlib import Path
from typing import Any

import pytest

from algorithms.complete.bully import Bully
from algorithms.model import Message, Node
from algorithms.quorum.raft import Raft, Voted
from algorithms.quorum.viewstamped import Viewstamped
from algorithms.reelection import Reelection
from algorithms.ring.chang_roberts import ChangRoberts
from bench.errors import BadInputError
from bench.trial.events import Event
from bench.trial.scenario import find_algorithm
from bench.verify.counterexample import make_counterexample_log
from bench.verify.explorer.enumerate_moves import StateSpace
from bench.verify.explorer.model.canonical_form import freeze
from bench.verify.explorer.model.states import MAX_ON_LINK, MAX_STEPS, Change, Move, SystemState
from bench.verify.explorer.search import NONTERMINATION, UNDECIDED, SearchResult, explore, search
from bench.verify.main import run_verify
from bench.verify.options import VerifyOptions, choose_arrangements, make_system
from bench.verify.replay_walk_shrink import find_by_random_walks, follow_schedule, random_walk
from tests.helpers.commands import bench
from tests.helpers.nightly import parametrize
from tests.helpers.state_spaces import LIMIT, make

# algorithm, n, crashes, ids
EXHAUSTED = (
    ("bully", 3, 1, "all"),
    ("chang_roberts", 3, 2, "all"),
    ("chang_roberts", 4, 1, "ascending"),
    ("randomized", 2, 1, "all"),
    ("invitation", 2, 1, "all"),
)
# algorithm, n, crashes, recoveries, last election if timers are late
RECOVERED = (
    ("bully", 2, 1, 1, 0),
    ("chang_roberts", 2, 2, 1, 0),
    ("chang_roberts", 2, 2, 2, 0),
    ("ring", 2, 2, 2, 0),
    ("lamport", 2, 2, 2, 0),
    ("randomized", 2, 2, 2, 0),
    ("raft", 3, 2, 1, 0),
    ("omega", 3, 1, 1, 0),
)
# algorithm, n, crashes, recoveries, losses, last election if timers are late
LOST = (
    ("raft", 3, 1, 0, 3, 0),
    ("omega", 3, 1, 0, 1, 0),
)
# algorithm, ids, crashes, parameters
REDUCED = (
    ("bully", (1, 2, 3), 1, {}),
    ("ring", (2, 3, 1), 1, {}),
    ("chang_roberts", (1, 2), 2, {"recoveries": 1}),
    ("viewstamped", (1, 2, 3), 0, {"losses": 1}),
)

# algorithm, n, crashes, ids
EXHAUSTED_AT_NIGHT = (
    ("bully", 3, 2, "all"),
    ("bully", 4, 0, "all"),  # with a crash it takes more than 15 minutes and 3 GB
    ("randomized", 3, 2, "all"),
    ("invitation", 3, 1, "all"),
    ("ring", 3, 1, "all"),
    ("ring", 3, 2, "all"),
    ("chang_roberts", 4, 1, "descending"),
    ("lelann", 4, 1, "ascending"),
    ("peterson", 4, 1, "all"),
)
# algorithm, n, crashes, recoveries
RECOVERED_AT_NIGHT = (
    ("invitation", 2, 1, 1),
    ("bully", 3, 1, 1),
    ("bully", 3, 2, 1),
    ("randomized", 3, 1, 1),
)
# algorithm, n, crashes, recoveries, losses, last election if timers are late
LOST_AT_NIGHT = (
    ("raft", 3, 1, 1, 1, 0),
    ("raft", 3, 1, 0, 1, 1),
    ("viewstamped", 3, 0, 0, 2, 0),
    ("viewstamped", 3, 0, 0, 3, 0),
    ("viewstamped", 3, 1, 0, 1, 0),
    ("viewstamped", 3, 0, 0, 0, 1),
    ("paxos", 3, 0, 0, 1, 0),
    ("zookeeper_fle", 3, 0, 0, 1, 0),
)
# algorithm, ids, crashes, parameters
REDUCED_AT_NIGHT = (
    ("ring", (2, 3, 1), 2, {}),
    ("ring", (3, 1, 4, 2), 0, {}),
    ("ring", (1, 2), 2, {"recoveries": 1}),
    ("lamport", (1, 2, 3), 1, {}),
    ("lamport", (1, 2, 3), 2, {}),
    ("lamport", (1, 2, 3), 1, {"mode": "collect"}),
    ("lamport", (1, 2, 3), 1, {"clock": "random:2"}),
    ("lelann", (2, 3, 1), 2, {}),
    ("peterson", (3, 1, 4, 2), 1, {}),
    ("chang_roberts", (3, 1, 2), 2, {}),
    ("chang_roberts", (3, 1, 2), 2, {"variant": "relay"}),
    ("chang_roberts", (3, 1, 4, 2), 1, {}),
    ("chang_roberts", (3, 1, 4, 2), 1, {"variant": "relay"}),
    ("viewstamped", (1, 2, 3), 1, {}),
    ("zookeeper_fle", (1, 2, 3), 1, {}),
    ("zookeeper_fle", (1, 2, 3), 0, {"losses": 1}),
    ("randomized", (1, 2, 3), 1, {}),
    ("randomized", (1, 2, 3), 2, {}),
    ("randomized", (1, 2, 3), 1, {"range": "2"}),
    ("randomized", (1, 2, 3), 2, {"redraw": "all"}),
)


def exhaust(
    algorithm: str, n: int, crashes: int, ids: str = "all", recoveries: int = 0, epochs: int = 0, losses: int = 0
) -> None:
    """Explore every execution of a system, and check that nothing is wrong in any."""
    question = VerifyOptions(
        algorithms=(algorithm,),
        nodes=(n,),
        crashes=crashes,
        recoveries=recoveries,
        losses=losses,
        late=epochs > 0,
        epochs=epochs,
    )
    arrangements = choose_arrangements(find_algorithm(algorithm), n, ids, 1)
    found = [explore(make_system(question, algorithm, ids), LIMIT) for ids in arrangements]
    assert [it.violation or "given up" for it in found if not it.exhausted] == []
    assert all(it.steps > n and (it.ends or find_algorithm(algorithm).model.pulse) for it in found)


@parametrize(("algorithm", "n", "crashes", "ids"), EXHAUSTED, nightly=EXHAUSTED_AT_NIGHT)
def test_every_interleaving_elects_one_leader(algorithm: str, n: int, crashes: int, ids: str) -> None:
    exhaust(algorithm, n, crashes, ids)


@parametrize(
    ("algorithm", "n", "crashes", "recoveries", "epochs"),
    RECOVERED,
    nightly=[(*case, 0) for case in RECOVERED_AT_NIGHT],
)
def test_a_node_that_comes_back_disturbs_no_election(
    algorithm: str, n: int, crashes: int, recoveries: int, epochs: int
) -> None:
    exhaust(algorithm, n, crashes, "all", recoveries, epochs)


@parametrize(("algorithm", "n", "crashes", "recoveries", "losses", "epochs"), LOST, nightly=LOST_AT_NIGHT)
def test_lost_messages_are_made_up_for(
    algorithm: str, n: int, crashes: int, recoveries: int, losses: int, epochs: int
) -> None:
    exhaust(algorithm, n, crashes, "all", recoveries, epochs, losses)


def find_locals(system: StateSpace, state: SystemState) -> list[int]:
    """The numbers of the states that the nodes are in."""
    return [system.network.local_of(state, position) for position in range(system.n)]


def watch(system: StateSpace) -> tuple[SearchResult, set[object], set[object]]:
    """Search a system; also returns the states that nodes were in, and those of all nodes at the end of each execution."""
    ends, seen = list[SystemState](), set[int]()
    judge, begin, apply = (
        system.properties.agreement_violation,
        system.reduction.forget_inferences,
        system.transitions.apply,
    )

    def collect(state: SystemState) -> str:
        ends.append(state)
        return judge(state)

    def forget() -> None:
        ends.clear()
        seen.clear()
        begin()

    def note(state: SystemState, move: Move, change: Change) -> SystemState:
        seen.add(change.response.local)
        return apply(state, move, change)

    system.properties.agreement_violation, system.reduction.forget_inferences, system.transitions.apply = (
        collect,
        forget,
        note,
    )  # type: ignore[method-assign]
    found = search(system, LIMIT)
    forms = [None, *(frozen for frozen, *_ in system.nodes.forms.by_number[1:])]
    nodes = {forms[number] for number in seen.union(find_locals(system, system.initial))}
    return found, nodes, {tuple(forms[max(it, 0)] for it in find_locals(system, end)) for end in ends}


@parametrize(
    ("algorithm", "ids", "crashes", "parameters", "initiators"),
    [(*system, initiators) for system in REDUCED for initiators in ("all", "one")],
    nightly=[
        *((*system, initiators) for system in REDUCED + REDUCED_AT_NIGHT for initiators in ("all", "one", "0,1")),
        ("lamport", (1, 2, 3, 4), 1, {}, "one"),
        ("chang_roberts", (1, 2, 3, 4, 5), 1, {}, "all"),
        ("ring", (1, 2, 3, 4), 1, {}, "all"),
    ],
)
def test_the_reduction_misses_nothing(
    algorithm: str, ids: tuple[int, ...], crashes: int, parameters: dict[str, Any], initiators: str
) -> None:
    """With and without the reduction, the search finds the same states of nodes, ends and longest execution."""
    reduced, whole = (make(algorithm, ids, crashes, initiators, **parameters) for _ in range(2))
    whole.transitions.reduce = False
    (some, *seen), (every, *all_seen) = watch(reduced), watch(whole)
    assert seen == all_seen
    assert (some.longest, some.violation) == (every.longest, every.violation)
    assert some.states <= every.states


def test_the_reduction_saves_most_of_a_ring() -> None:
    """Without crashes one order is as good as all, if links keep theirs."""
    found = search(make("lelann", (3, 1, 4, 2)), LIMIT)
    assert found.states == found.longest + 1


@parametrize(
    ("algorithm", "says", "steps"),
    [
        ("Blurts", "nothing more happens, and not all have the same live leader", 9),
        ("Waits", "nothing more happens, and not all have the same live leader", 9),
        ("Turns", NONTERMINATION, 0),
        ("Raises", "it raised RuntimeError: planted", 4),
        ("Strays", "port 99", 4),
        ("TwoLeaders", "elects ", 2),
    ],
    nightly=[("Chatters", NONTERMINATION, 0)],
)
def test_a_planted_fault_is_caught_by_a_shortest_execution(algorithm: str, says: str, steps: int) -> None:
    system = make(f"tests.helpers.nodes:{algorithm}", (1, 2, 3))
    found = explore(system, LIMIT)
    assert says in found.violation
    way = follow_schedule(system, found.counterexample)
    assert says == NONTERMINATION or says in way.violation
    assert len(way.steps) == steps or says == NONTERMINATION
    if steps:  # one step less, and nothing is wrong yet
        assert not follow_schedule(system, way.schedule.split()[:-1]).violation


@pytest.mark.parametrize("algorithm", ["Floods", "FloodsForEver"])
def test_an_algorithm_that_floods_is_given_up_before_it_fills_the_memory(algorithm: str) -> None:
    found = explore(make(f"tests.helpers.nodes:{algorithm}", (1, 2, 3)), LIMIT)
    assert found.violation == NONTERMINATION
    assert len(found.counterexample) < 10 * MAX_ON_LINK < MAX_STEPS


@pytest.mark.parametrize("crashes", [0, 1, 2])
def test_an_end_is_judged_whether_or_not_more_might_crash(crashes: int) -> None:
    """Without a crash all nodes wait forever; after two crashes the last one leads."""
    assert "nothing more happens" in explore(make("tests.helpers.nodes:Waits", (1, 2, 3), crashes), LIMIT).violation


def test_a_node_may_crash_when_it_has_elected_and_told_nobody() -> None:
    way = follow_schedule(make("lamport", (1, 2), 1, "0"), ["0!", "1<0", "0<1/0", "1?0"])
    happened = [[event.what for event in step.events] for step in way.steps[2:]]
    assert (happened, way.violation) == ([["receive", "elect", "crash"], ["suspect", "epoch", "save", "elect"]], None)


def test_a_broken_combinator_is_caught(monkeypatch: pytest.MonkeyPatch) -> None:
    """Nodes in a past election must be notified: otherwise a node that was left out waits forever."""
    monkeypatch.setattr(Reelection, "on_suspect", lambda self, port: None)
    assert "nothing more happens" in explore(make("chang_roberts", (1, 2, 3), 1), LIMIT).violation


def test_what_is_wrong_behind_a_dropped_frame_can_be_replayed(monkeypatch: pytest.MonkeyPatch) -> None:
    """In the third election each node elects itself. Frames are dropped before that, but not in it."""

    def elect(self: Node, leader: int, term: int = 0) -> None:
        Node.elect(self, self.id if self.view.seed.endswith("/3") else leader, term)

    monkeypatch.setattr(ChangRoberts, "elect", elect)
    system = make("chang_roberts", (1, 2, 3, 4), 2)
    assert search(system, LIMIT).violation
    found = explore(system, LIMIT)
    way = follow_schedule(system, found.counterexample)
    assert "two leaders in one election" in way.violation


def forget_epoch(self: Bully, record: Message | None) -> None:
    self._hold_election()


def forget_vote(self: Raft, record: Message | None) -> None:
    self._reset_election_timer()


@parametrize(
    ("node_class", "forget", "epochs", "says", "schedule"),
    [
        (
            Bully,
            forget_epoch,
            0,
            "two leaders in one election: node 1 has 2, node 2 elects 3",
            "0! 1! 2x 0?2 1<0 0<1 1?2 1@answer 2+",
        ),
    ],
    nightly=[
        (
            Raft,
            forget_vote,
            1,
            "node 2 elects 3, but 1 is already elected",
            "0! 1! 2! 0@election 1<0 0<1/0 0+ 2@election 0<2 2<0:2",
        )
    ],
)
def test_who_forgets_what_it_saved_is_caught(
    node_class: type[Node],
    forget: Any,
    epochs: int,
    says: str,
    schedule: str,
    monkeypatch: pytest.MonkeyPatch,
    tmp_path: Path,
) -> None:
    """A shortest execution in which a node recovers and takes part in the same election again."""
    monkeypatch.setattr(node_class, "on_recover", forget)
    system = make(node_class.__name__.lower(), (1, 2, 3), 1, recoveries=1, epochs=epochs)
    found = explore(system, LIMIT)
    assert found.violation
    way = follow_schedule(system, found.counterexample)
    assert (way.violation, way.schedule) == (says, schedule)
    said: list[str] = []
    question = VerifyOptions(
        algorithms=(node_class.__name__.lower(),),
        nodes=(3,),
        recoveries=1,
        late=epochs > 0,
        epochs=epochs,
        schedule=schedule,
        out=tmp_path,
    )
    assert run_verify(question, said.append) == 1
    assert f"--crashes 1 --recoveries 1 {'--late-timers --epochs 1 ' * epochs}--replay" in said[-1]
    assert (tmp_path / f"{node_class.__name__.lower()}-n3.svg").stat().st_size > 1000


def ask_nobody_again(self: Viewstamped) -> None:
    pass


def take_silence_for_a_yes(self: Viewstamped, name: str) -> None:
    self.changes |= set(self.ports)
    self.followers |= set(self.ports)
    self.follow()
    self.lead()


@parametrize(
    ("method", "wrong", "says", "schedule"),
    [
        (
            "wait",
            ask_nobody_again,
            "nothing more happens, and not all have the same live leader: node 0 has 2, node 1 has 2, node 2 has none",
            "0! 1! 2! 0<1 0<2 1<0 1<0 0<1 1<2 2<0 1<2 2<1 2-1",
        )
    ],
    nightly=[
        (
            "on_timeout",
            take_silence_for_a_yes,
            "node 2 elects 3, but 2 is already elected",
            "0! 1! 2! 0<1 0<2 1<0 1<0 0<1 1<2 2<0 1<2 2<1 2-1 2@wait",
        )
    ],
)
def test_what_only_a_loss_reveals_is_caught(
    method: str, wrong: Any, says: str, schedule: str, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    """All orders of messages and all crashes end well, but not the loss of the leader's announcement."""
    monkeypatch.setattr(Viewstamped, method, wrong)
    assert not explore(make("viewstamped", (1, 2, 3), 1), LIMIT).violation
    system = make("viewstamped", (1, 2, 3), losses=1)
    found = explore(system, LIMIT)
    way = follow_schedule(system, found.counterexample)
    assert (way.violation, way.schedule) == (says, schedule)
    assert way.steps[12].events == [Event(0, 1, "drop", 2, text="StartView(view=1)")]
    said: list[str] = []
    question = VerifyOptions(
        algorithms=("viewstamped",), nodes=(3,), crashes=0, losses=1, schedule=schedule, out=tmp_path
    )
    assert run_verify(question, said.append) == 1
    assert f"--crashes 0 --losses 1 --replay '{schedule}'\n" in said[-1]
    assert "loses StartView(view=1) to 3 on the way" in (tmp_path / "viewstamped-n3.txt").read_text()
    _, hunted = find_by_random_walks(make("viewstamped", (1, 2, 3), losses=1), 1_000, 1)
    assert hunted is not None
    assert hunted.violation
    assert sum(event.what == "drop" for step in hunted.steps for event in step.events) == 1
    assert follow_schedule(make("viewstamped", (1, 2, 3), losses=1), hunted.schedule.split()) == hunted


def test_a_message_may_overtake_the_news_of_a_recovery() -> None:
    system = make("invitation", (1, 2), crashes=1, recoveries=1)
    events = make_counterexample_log(follow_schedule(system, ["0!", "1!", "0<1", "1x", "1+", "0<1:2"]), system).events
    sent, received = ([it.message for it in events if it.what == what] for what in ("send", "receive"))
    assert received[-1] in sent[-2:]


def test_who_is_dead_is_not_followed() -> None:
    """Two answers of a crashed leader arrive when all suspect it: no node would look for another leader any more."""
    schedule = (
        "0! 1! 2! 0<2 0<1 1<0 1<0 0<1 1<2 2<0 2<0 2<1 2<1 0@finalize 2<0 1@finalize 2<1 2@finalize 0-2 1-2 "
        "0@resend 1<0 0<1 1<0 2<0 0<2 2<0 2<1 2x 0?2 0<2 1?2 1<2"
    )
    way = follow_schedule(make("zookeeper_fle", (1, 2, 3), 1, losses=2), schedule.split())
    assert (way.violation, way.open) == (None, True)


def test_what_is_saved_counts_from_then_on(monkeypatch: pytest.MonkeyPatch) -> None:
    """A crash may come after a vote is saved but before it is sent, or before both."""
    system = make("raft", (1, 2, 3), 1, recoveries=1, epochs=1)
    saved = []
    monkeypatch.setattr(Raft, "on_recover", lambda self, record: saved.append(record))
    follow_schedule(system, ["0!", "1!", "2!", "0@election", "1<0/1", "1+"])
    follow_schedule(system, ["0!", "1!", "2!", "0@election", "1<0/2", "1+"])
    follow_schedule(system, ["0!", "1!", "2!", "0@election", "1x", "1+"])
    assert saved == [Voted(1, 0), Voted(1, 1), None]


def test_who_never_comes_to_agree_is_found() -> None:
    """An algorithm with heartbeats in which each node trusts itself forever."""
    found = explore(make("tests.helpers.nodes:Stubborn", (1, 2, 3)), LIMIT)
    assert found.violation == UNDECIDED


@pytest.mark.nightly
def test_bully_elects_two_leaders_when_timers_are_late(tmp_path: Path) -> None:
    said: list[str] = []
    question = VerifyOptions(algorithms=("bully",), nodes=(3,), late=True, epochs=2, out=tmp_path)
    assert run_verify(question, said.append) == 0  # its model is synchronous: that is a result, not an error
    text = "\n".join(said)
    assert "two leaders in one election: node 3 has 3, node 1 elects 1" in text
    assert "outside the model" in text
    assert (tmp_path / "bully-n3.svg").stat().st_size > 1000
    assert "two leaders in one election: node 3 has 3" in (tmp_path / "bully-n3.html").read_text()
    command = text.partition("again: election-bench ")[2].partition(" --replay ")
    schedule = command[2].partition("\n")[0].strip("'")
    assert schedule == "0! 1! 2! 0@answer"
    again = bench(*command[0].split(), "--replay", schedule, "-o", str(tmp_path))
    assert "WRONG: two leaders in one election" in again.stdout


def test_a_violation_ends_with_1_and_bad_input_with_2(tmp_path: Path) -> None:
    out = ("-o", str(tmp_path / "out"))
    broken = bench("verify", "-a", "tests.helpers.nodes:Blurts", *out, code=1)
    assert "WRONG: " in broken.stdout
    wrong = bench("verify", "-a", "bully", "--replay", "0! 0<7", code=2)
    assert wrong.stderr.startswith("election-bench: --replay: step 2 cannot be '0<7'; possible there: ")
    assert bench("verify", "-a", "bully", "--ids", "1,2", code=2).stderr.startswith("election-bench: --ids: ")
    for graph in ("nonsense", "hypercube"):
        words = ("-a", "flood_max", "-n", "3", "--topology", graph)
        refused = bench("verify", *words, code=2).stderr
        assert refused.startswith("election-bench: --topology: ")
        assert refused == bench("run", "-e", "simulate", *words, code=2).stderr
    assert bench("verify", "-a", "bully", "--crashes", "x", code=2).stderr.startswith("election-bench: --crashes: ")
    assert bench("verify", "-a", "raft,ring", "--losses", "1", code=2).stderr == (
        "election-bench: --losses: ring is for reliable channels; leave it out, or choose among "
        "raft, zookeeper_fle, paxos, viewstamped, omega\n"
    )
    for words, says in (
        (("-a", "bully", "--topology", "tree"), "--topology: bully "),
        (("-a", "sublinear", "--initiators", "one"), "--initiators: "),
        (("-a", "tests.helpers.nodes:Deaf"), "--crashes: nodes of Deaf have no link to some that may crash"),
        (("-a", "bully", "--crashes", "0", "--recoveries", "1"), "--recoveries: without a crash"),
        (("-a", "bully", "--hunt", "5", "--replay", "0!"), "--hunt: --replay follows one execution"),
        (("-a", "bully", "--hunt", "5", "--limit", "9"), "--limit: only a search"),
        (("-a", "sublinear", "--recoveries", "1"), "--recoveries: all nodes of sublinear must start at the same time"),
        (("-a", "omega,bully", "--early-timers", "1"), "--early-timers: bully is synchronous: its timers are exact"),
        (
            ("-a", "omega", "--early-timers", "1", "--late-timers"),
            "--early-timers: all timers may be early already",
        ),
        (("-a", "bully", "--timelines", "x"), "--timelines: "),
        (("-a", "bully", "--timelines", "-1"), "--timelines: "),
        (("--conformance", "bully", "--timelines", "5"), "--timelines: --conformance makes its own elections"),
        (("--conformance", "bully", "-n", "4"), "--nodes: --conformance makes its own elections"),
    ):
        assert bench("verify", *words, code=2).stderr.startswith(f"election-bench: {says}")
    given_up = bench("verify", "-a", "ring", "--limit", "100", *out, code=3)
    assert "INCONCLUSIVE: stopped after 100 states" in given_up.stdout


def test_a_hunt_finds_a_planted_fault_and_shrinks_it() -> None:
    ids, shrunk = tuple(range(1, 9)), 0
    for seed in range(5):
        system = make("tests.helpers.nodes:Blurts", ids, 1, "0,1")
        walk, way = find_by_random_walks(system, 20, seed)
        assert way is not None
        assert "nothing more happens" in way.violation
        again = find_by_random_walks(make("tests.helpers.nodes:Blurts", ids, 1, "0,1"), 20, seed)
        assert again == (walk, way)
        assert follow_schedule(system, way.schedule.split()) == way
        first = random_walk(system, random.Random(f"{seed}/{walk}"))
        assert len(way.steps) <= len(first.steps)
        shrunk += len(first.steps) - len(way.steps)
    assert shrunk > 0


@parametrize("algorithm", ["bully"], nightly=["ring", "chang_roberts"])
def test_a_hunt_finds_nothing_in_the_catalogue(algorithm: str) -> None:
    assert find_by_random_walks(make(algorithm, (3, 1, 4, 2, 6, 5), 2), 20, 1) == (20, None)


def test_bad_initiators_are_refused() -> None:
    with pytest.raises(BadInputError, match="initiators"):
        run_verify(VerifyOptions(algorithms=("ring",), nodes=(3,), initiators="7"))


def count_pairs(system: StateSpace) -> int:
    """How many pairs of a state and an event were met."""
    return sum(len(it.outcomes) for it in system.nodes.locals[1:]) + sum(map(len, system.nodes.returns.values()))


def name_of(system: StateSpace, move: Move) -> tuple[object, ...]:
    """A step, named by its meaning in any system."""
    return move.position, None if move.event < 0 else system.nodes.events.by_number[move.event], move.link, move.kept


@pytest.mark.nightly
@pytest.mark.parametrize(
    ("algorithm", "ids", "crashes", "initiators"),
    [
        ("lamport", (1, 2, 3), 1, "all"),
        ("lamport", (1, 2, 3), 2, "all"),
        ("randomized", (1, 2, 3), 1, "all"),
        ("randomized", (1, 2, 3), 2, "all"),
        ("chang_roberts", (3, 1, 4, 2), 1, "all"),
        ("chang_roberts", (3, 1, 4, 2), 2, "one"),
        ("ring", (2, 3, 1, 4), 2, "one"),
        ("lamport", (1, 2, 3, 4), 1, "one"),
    ],
)
def test_normal_forms_do_all_that_the_states_do(
    algorithm: str, ids: tuple[int, ...], crashes: int, initiators: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Step by step, a normal form allows the same as its state: impossible events change nothing."""
    small, whole = make(algorithm, ids, crashes, initiators), make(algorithm, ids, crashes, initiators)
    monkeypatch.setattr(small, "find_persistent", lambda state, live: [])
    found, whole.transitions.reduce = search(small, LIMIT), False
    pairs = count_pairs(small)

    def places(system: StateSpace, state: SystemState) -> list[object]:
        return [freeze(system.nodes.locals[number].node) if number else None for number in find_locals(system, state)]

    todo = [(whole.initial, small.initial)]
    related = set(todo)
    while todo:
        state, form = todo.pop()
        offered = {name_of(small, move): move for move in small.moves(form)}
        for move in whole.moves(state):
            same = offered.get(name_of(whole, move))
            assert same or (move.event >= 0 and move.kept < 0)
            after = whole.transitions.step(state, move), small.transitions.step(form, same) if same else form
            if after not in related:
                assert places(whole, after[0]) == places(small, after[1])
                related.add(after)
                todo.append(after)
    assert count_pairs(small) == pairs
    assert len({form for _, form in related}) == found.states
