"""The game: it offers the steps of `verify`, and names two leaders as the report does."""

import random
from pathlib import Path
from typing import Any

import pytest

from bench.errors import BadInputError
from bench.play.game import Game, ShownPosition
from bench.play.goals import Goal
from bench.play.levels import LEVEL_OPTIONS, LEVELS
from bench.play.main import GamePage, GameSite, show_game
from bench.play.smaller_games import Setup
from bench.verify.explorer.search import explore
from bench.verify.options import parse_verify_options
from bench.verify.replay_walk_shrink import follow_schedule
from tests.helpers.in_process import refusal
from tests.helpers.nightly import parametrize
from tests.helpers.play import STALE_RAFT

RAISES = """from election_bench import Raft

class Raises(Raft):
    def on_start(self):
        1 / 0
"""


def open_game(**options: Any) -> Game:
    return GamePage(parse_verify_options(LEVEL_OPTIONS | options), {}).game


def finish(game: Game) -> None:
    while not game.search.is_over:
        game.search.advance(1000)


def solve(game: Game, goal: Goal) -> list[str]:
    """The steps of a shortest way to a goal, as the hints show it."""
    labels = []
    scene = game.describe_position(0)
    while far := scene.far[goal]:
        choice = next(it for it in scene.choices if it.far[goal] == far - 1)
        labels.append(choice.label)
        scene = game.describe_position(choice.to)
    return labels


def reach(game: Game, steps: str) -> ShownPosition:
    return game.describe_position(game.follow(steps.split())[-1])


@pytest.mark.parametrize(
    ("level", "split_brain", "violation"),
    [(1, 3, 3), (2, -1, -1), (3, 9, 9), (4, -1, -1), (5, 8, 8), (6, 8, 8), (7, 8, -1)],
)
def test_the_way_to_a_violation_is_the_shortest_that_verify_finds(level: int, split_brain: int, violation: int) -> None:
    options = LEVELS[level - 1].options
    game = open_game(**options)
    finish(game)
    far = game.describe_position(0).far
    assert (far[Goal.SPLIT_BRAIN], far[Goal.VIOLATION]) == (split_brain, violation)
    found = explore(open_game(**options).system, 60_000)
    rejected = [goal for goal in (Goal.VIOLATION, Goal.LEADERLESS) if far[goal] != -1]
    lengths = [len(solve(game, goal)) for goal in rejected]
    assert lengths == [far[goal] for goal in rejected]
    assert len(found.counterexample) == min(lengths, default=0)
    if violation > 0:
        assert follow_schedule(open_game(**options).system, solve(game, Goal.VIOLATION)).violation


@parametrize("level", [1, 3], nightly=range(1, len(LEVELS) + 1))
def test_without_a_quorum_or_in_one_term_any_two_leaders_win(level: int) -> None:
    game = GameSite(None).get_page(level).game
    finish(game)
    for scene in map(game.describe_position, game.search.seen):
        leaders = [seat for seat, id in zip(scene.seats, game.system.ids, strict=True) if seat.leader == id]
        assert (scene.far[Goal.SPLIT_BRAIN] == 0) == (len(leaders) > 1) == scene.verdict.startswith("split brain")
        assert not any(seat.stale for seat in scene.seats)


def test_bully_has_split_brain_in_two_terms_which_verify_accepts() -> None:
    steps = "0! 0@answer 1<0:2"
    scene = reach(open_game(**LEVELS[0].options), steps)
    assert (scene.verdict, scene.far[Goal.SPLIT_BRAIN]) == ("split brain, 1 and 2 lead in terms 1 and 2", 0)
    assert not scene.is_violated
    assert not follow_schedule(open_game(**LEVELS[0].options).system, steps.split()).violation


def test_an_older_leader_of_raft_is_stale_and_no_win() -> None:
    game = open_game(algorithms="raft")
    scene = reach(game, STALE_RAFT)
    assert [(seat.leader, seat.term, seat.stale) for seat in scene.seats[::2]] == [(1, 1, True), (3, 2, False)]
    assert scene.verdict == "1 is a stale leader in term 1, not split brain"
    assert game.list_goals(scene.number) == []


def test_a_leader_stays_stale_when_its_successor_crashes() -> None:
    scene = reach(open_game(algorithms="raft", crashes="1"), f"{STALE_RAFT} 2x")
    assert [seat.stale for seat in scene.seats] == [True, False, False]
    assert scene.verdict == "1 is a stale leader in term 1, and no leader has a quorum"


@pytest.mark.parametrize("steps", ["2@election", "1x"])
def test_one_candidate_or_one_crash_makes_no_leader_stale(steps: str) -> None:
    scene = reach(open_game(algorithms="raft", crashes="1"), f"0! 1! 2! 0@election 2<0 0<2 {steps}")
    assert (scene.seats[0].leader, scene.seats[0].stale, scene.verdict) == (1, False, "")


def test_two_leaders_of_one_term_are_split_brain_even_one_after_the_other() -> None:
    game = open_game(**LEVELS[4].options, crashes="1")
    finish(game)
    verdicts = {
        game.describe_position(it).verdict for it, far in game.search.distances[Goal.SPLIT_BRAIN].items() if not far
    }
    assert "split brain, 1 and 3 lead in term 1" in verdicts
    assert "split brain, node 3 elects 3, but 1 is already elected" in verdicts


def test_an_exception_ends_the_game_but_is_no_split_brain(tmp_path: Path) -> None:
    program = tmp_path / "raises.py"
    program.write_text(RAISES)
    scene = reach(open_game(algorithms=f"{program}:Raises"), "0!")
    assert scene.verdict.startswith("a node failed, it raised ZeroDivisionError")
    assert [goal for goal, far in scene.far.items() if far == 0] == [Goal.VIOLATION]
    assert scene.choices == []


def test_a_crash_may_leave_nobody_who_leads() -> None:
    """A ring without a re-election would wait for ever; with it, no order of messages ends without a leader."""
    game = open_game(algorithms="chang_roberts", crashes="1", late_timers=False)
    finish(game)
    assert game.search.is_complete
    assert game.describe_position(0).far == dict.fromkeys(Goal, -1)


def test_each_step_that_is_offered_is_possible_and_leads_where_it_says() -> None:
    game = open_game(algorithms="raft", nodes="5", crashes="1")
    rng = random.Random(7)
    scene = game.describe_position(0)
    labels = []
    for _ in range(40):
        choice = rng.choice(scene.choices)
        labels.append(choice.label)
        assert game.follow(labels)[-1] == choice.to
        scene = game.describe_position(choice.to)
        waiting = {(it.source, it.target) for it in scene.waiting}
        assert {(it.source, it.node) for it in scene.choices if it.what == "message"} <= waiting


def test_memory_stays_bounded_however_long_somebody_plays(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("bench.play.game.MAX_POSITIONS", 500)
    game = open_game(algorithms="raft", nodes="5", crashes="1")
    rng = random.Random(7)
    scene = game.describe_position(0)
    while len(game.numbers.by_number) <= 500:
        scene = game.describe_position(rng.choice(scene.choices).to if scene.choices else 0)
    with pytest.raises(ValueError, match="start it again"):
        game.describe_position(0)


def test_what_cannot_be_played_is_refused_and_writes_nothing(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    page = tmp_path / "game.html"
    for words, says in (
        (("-n", "4"), "--nodes: the levels have fixed settings"),
        (("bulli",), "--algorithms: no algorithm 'bulli'"),
        (("bully", "-n", "2,3"), "play one algorithm"),
        (("bully", "-n", "2", "--replay", "1x1"), "--replay: step 1 cannot be '1x1'"),
    ):
        assert refusal("play", *words).startswith(says)

    monkeypatch.setattr("bench.play.search.MAX_SEARCHED", 100)
    with pytest.raises(BadInputError, match=r"--out: there are more than .* states; omit --out"):
        show_game(Setup(parse_verify_options(LEVEL_OPTIONS | {"algorithms": "raft"})), str(page), 0, browse=False)
    assert not page.exists()
