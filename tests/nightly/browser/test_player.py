"""The player fits every further screen, light and dark."""

import pytest

from tests.browser import test_player as sample
from tests.browser.test_player import player as player

SIZES = ((1920, 1080), (1280, 800), (390, 844), (844, 390))
SCREENS = [(*size, scheme) for size in SIZES for scheme in ("light", "dark")]


@pytest.mark.parametrize(("width", "height", "scheme"), [screen for screen in SCREENS if screen not in sample.SCREENS])
def test_it_fits_the_screen(player, width, height, scheme):
    sample.test_it_fits_the_screen(player, width, height, scheme)
