"""The options that `play` suggests when its search is given up."""

from unittest.mock import patch

import pytest

from bench.play.main import GamePage, GameSite
from bench.play.search import MAX_SEARCHED
from tests.helpers.in_process import succeed

TOO_LARGE = ("bully", "randomized", "sublinear", "invitation", "paxos", "viewstamped", "zookeeper_fle")


def open_page(*words: str) -> GamePage:
    with patch("bench.play.main.show_game") as show_game:
        succeed("play", *words)
    return GameSite(show_game.call_args.args[0]).get_page(1)


@pytest.mark.nightly
@pytest.mark.parametrize("algorithm", ["raft", *TOO_LARGE])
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


def test_the_help_names_the_limit() -> None:
    text = " ".join(succeed("play", "--help").output.split())
    assert f"up to {MAX_SEARCHED:,} states" in text
