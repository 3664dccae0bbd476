"""The defaults of `play`, and the options that it suggests when its search is given up."""

from unittest.mock import patch

import pytest

from algorithms import ALGORITHMS
from bench.play.main import GamePage, GameSite
from bench.play.search import MAX_SEARCHED
from bench.play.smaller_games import DEFAULTS
from tests.helpers.in_process import succeed
from tests.helpers.nightly import parametrize

TOO_LARGE = ("invitation", "paxos", "viewstamped", "zookeeper_fle")  # even with one term and no crash


def open_page(*words: str) -> GamePage:
    with patch("bench.play.main.show_game") as show_game:
        succeed("play", *words)
    return GameSite(show_game.call_args.args[0]).get_page(1)


@parametrize("algorithm", list(DEFAULTS), nightly=[it for it in ALGORITHMS if it not in TOO_LARGE])
def test_the_search_finishes_with_the_defaults(algorithm: str) -> None:
    page = open_page(algorithm)
    page.search()
    assert page.game.search.is_complete


@pytest.mark.parametrize("words", [("--epochs", "2"), ("--isolations", "1"), ("--replay", "")])
def test_any_option_of_the_game_keeps_the_usual_defaults(words: tuple[str, str]) -> None:
    page = open_page("raft", *words)
    assert (page.game.system.rules.epochs, page.heading["before"]) == (2, "")


@parametrize("algorithm", ["paxos"], nightly=TOO_LARGE)
def test_the_search_finishes_with_the_suggested_options(algorithm: str) -> None:
    page = open_page(algorithm)
    page.search_and_advise()
    flags = page.game.describe_position(0).finishes_with
    assert flags
    smaller = open_page(algorithm, *flags.split())
    smaller.search()
    assert smaller.game.search.is_complete


def test_options_that_play_would_refuse_are_not_suggested(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("bench.play.search.MAX_SEARCHED", 1000)
    assert open_page("raft", "--epochs", "2").find_smaller() == "-n 2"
    assert open_page("raft", "--ids", "3,1,2").find_smaller() == ""


def test_the_help_names_the_limit_and_the_defaults() -> None:
    text = " ".join(succeed("play", "--help").output.split())
    assert f"up to {MAX_SEARCHED:,} states" in text
    assert all(name in text.partition("If you set no option")[2].partition(".")[0] for name in DEFAULTS)
