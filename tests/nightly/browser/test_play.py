"""The further levels of the game are solved by their hints, and it can be read on large screens."""

import pytest

from bench.play.levels import LEVELS
from tests.browser import test_play as sample
from tests.browser.test_play import folder as folder


@pytest.mark.parametrize("level", range(3, len(LEVELS) + 1))
def test_a_level_is_solved_by_its_hints(tab, folder, level):
    sample.test_a_level_is_solved_by_its_hints(tab, folder, level)


@pytest.mark.parametrize(("width", "height", "scheme", "letters"), [(1280, 800, "dark", 12), (1920, 1080, "light", 20)])
def test_people_can_read_a_game(browser, folder, width, height, scheme, letters):
    sample.test_people_can_read_a_game(browser, folder, width, height, scheme, letters)
