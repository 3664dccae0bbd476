"""The game: what it offers and promises is what `verify` finds."""

import random
from pathlib import Path
from typing import Any

import pytest

from bench.errors import BadInputError
from bench.play.game import LEADERLESS, SPLIT_BRAIN, Game
from bench.play.levels import LEVEL_OPTIONS, LEVELS
from bench.play.main import GamePage, show_game
from bench.verify.explorer.search import explore
from bench.verify.options import parse_verify_options
from bench.verify.replay_walk_shrink import follow_schedule
from tests.helpers.in_process import refusal


def open_game(**options: Any) -> Game:
    return GamePage(parse_verify_options(LEVEL_OPTIONS | options), {}).game


def finish(game: Game) -> None:
    while not game.search.is_over:
        game.search.advance(1000)


def solve(game: Game) -> list[str]:
    """The steps of a shortest way to two leaders, as the hints show it."""
    labels = []
    scene = game.describe_position(0)
    while True:
        choice = next(it for it in scene.choices if it.far[SPLIT_BRAIN] == scene.far[SPLIT_BRAIN] - 1)
        labels.append(choice.label)
        if choice.wrong:
            return labels
        scene = game.describe_position(choice.to)


@pytest.mark.parametrize(("level", "steps"), [(1, 3), (2, -1), (3, 9), (4, -1), (5, 8), (6, 8), (7, -1)])
def test_the_way_through_a_level_is_the_shortest_that_verify_finds(level: int, steps: int) -> None:
    options = LEVELS[level - 1].options
    game = open_game(**options)
    finish(game)
    assert game.describe_position(0).far[SPLIT_BRAIN] == steps
    found = explore(open_game(**options).system, 60_000)
    ways = [far for far in game.describe_position(0).far.values() if far > 0]
    assert len(found.counterexample) == min(ways, default=0)
    if steps > 0:
        labels = solve(game)
        assert len(labels) == steps
        assert follow_schedule(open_game(**options).system, labels).violation


def test_a_crash_may_leave_nobody_who_leads() -> None:
    """A ring without a re-election would wait for ever; with it, no order of messages ends without a leader."""
    game = open_game(algorithms="chang_roberts", crashes="1", late_timers=False)
    finish(game)
    assert game.search.is_complete
    assert game.describe_position(0).far == {SPLIT_BRAIN: -1, LEADERLESS: -1}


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

    monkeypatch.setattr("bench.play.game.MAX_SEARCHED", 100)
    with pytest.raises(BadInputError, match=r"--out: there are more than .* states; omit --out"):
        show_game(parse_verify_options(LEVEL_OPTIONS | {"algorithms": "raft"}), str(page), 0, browse=False)
    assert not page.exists()
