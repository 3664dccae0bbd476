"""The game in a real browser: a level can be solved by its hints, in the shortest number of steps."""

import signal
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest

from bench.play.levels import LEVELS
from tests import ROOT
from tests.browser.readable import find_small_targets, find_unreadable
from tests.helpers.commands import bench
from tests.helpers.nightly import parametrize

PHONE = (390, 844, "light", 12)
STEPS = (2, 0, 6, 7, 6, 5, 0)  # of the shortest way, once all nodes have started; 0 if there is none


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The levels as files, which need no server."""
    out = tmp_path_factory.mktemp("levels")
    bench("play", "-o", str(out))
    return out


def wait(tab: Any) -> None:
    tab.wait_for_function("scene && !scene.searching && document.querySelector('#status').textContent")


def solve(tab: Any) -> int:
    """Take the hints until the game is over; returns how many steps that took."""
    steps = 0
    while tab.locator("#hint").is_enabled():
        tab.click("#hint")
        tab.locator("button.hint").first.click()
        steps += 1
        tab.wait_for_function(f"taken.length === first + {steps} && scene.number === taken.at(-1).to")
    return steps


@parametrize("level", [1, 2], nightly=range(3, len(LEVELS) + 1))
def test_a_level_is_solved_by_its_hints(tab: Any, folder: Path, level: int) -> None:
    tab.goto((folder / f"{level}.html").as_uri())
    wait(tab)
    assert tab.locator("#after").is_hidden() == bool(STEPS[level - 1])
    assert solve(tab) == STEPS[level - 1]
    said = tab.inner_text("#status")
    assert said.startswith(f"You did it in {STEPS[level - 1]} steps" if STEPS[level - 1] else "Impossible")
    assert tab.inner_text("#after") == LEVELS[level - 1].after
    tab.click("#next" if level < len(LEVELS) else "#previous")
    wait(tab)
    assert "Level " in tab.inner_text("nav")


def test_an_address_leads_to_the_same_position_and_a_phone_shows_all(tab: Any, folder: Path) -> None:
    tab.set_viewport_size({"width": 390, "height": 844})
    tab.goto((folder / "3.html").as_uri())
    wait(tab)
    tab.locator("#choices button").first.click()
    tab.wait_for_function("taken.length === first + 1")
    address, story = tab.url, tab.inner_text("#story")
    assert tab.evaluate("document.documentElement.scrollWidth <= innerWidth")
    tab.goto("about:blank")
    tab.goto(address)
    wait(tab)
    assert story in tab.inner_text("#story")


def take(tab: Any, *choices: str) -> None:
    """Take the first choice that contains each text."""
    for text in choices:
        steps = tab.evaluate("taken.length")
        tab.locator("#choices button", has_text=text).first.click()
        tab.wait_for_function(f"taken.length === {steps + 1} && scene.number === taken.at(-1).to")


def test_two_crowns_that_do_not_count_are_explained(tab: Any, folder: Path) -> None:
    """Once the older leader has told the other, that one begins a newer election, and both wear a crown."""
    tab.goto((folder / "1.html").as_uri())
    wait(tab)
    take(tab, "timer of", "Coordinator 1")
    assert tab.locator(".node.leads").count() == 2
    assert tab.inner_text("#status").startswith("1 and 2 lead in different terms")
    assert tab.locator("#after, #onward").filter(visible=True).count() == 0


def test_keys_play_and_what_just_happened_is_marked(tab: Any, tmp_path: Path) -> None:
    (tmp_path / "systems").mkdir()
    (tmp_path / "systems" / "report.html").write_text("measured")
    bench("play", "-o", str(tmp_path / "play"))
    tab.goto((tmp_path / "play" / "1.html").as_uri())
    wait(tab)
    for key in ("1", "1"):
        steps = tab.evaluate("taken.length")
        tab.keyboard.press(key)
        tab.wait_for_function(f"taken.length === {steps + 1} && scene.number === taken.at(-1).to")
    assert tab.inner_text("#status").startswith("You did it in 2 steps")
    marked = tab.evaluate("[halo.getAttribute('cx'), halo.getAttribute('cy')].map(Number)")
    assert marked == tab.evaluate("[nodes[1].x, nodes[1].y]")
    tab.click("#measured a")
    assert tab.inner_text("body") == "measured"


def test_a_game_that_nobody_can_win_says_so_until_its_end(tab: Any, folder: Path) -> None:
    tab.goto((folder / "2.html").as_uri())
    wait(tab)
    said = tab.inner_text("#status")
    while tab.locator("#choices button").count():
        take(tab, "reaches")
        assert tab.inner_text("#status") == said
    tab.click("#onward")
    wait(tab)
    assert "Level 3 " in tab.inner_text("nav")


@parametrize(
    ("width", "height", "scheme", "letters"), [PHONE], nightly=[(1280, 800, "dark", 12), (1920, 1080, "light", 20)]
)
def test_people_can_read_a_game(browser: Any, folder: Path, width: int, height: int, scheme: str, letters: int) -> None:
    """On a phone with a finger, in a dark room, and from the last row."""
    page = browser.new_page(viewport={"width": width, "height": height}, color_scheme=scheme)
    for level in (1, 3):
        page.goto((folder / f"{level}.html").as_uri())
        wait(page)
        for _ in range(4):
            assert find_unreadable(page, letters) == []
            assert find_small_targets(page) == []
            if page.locator("#choices button").count():
                take(page, "")
    page.close()


def test_the_command_serves_a_game_and_leaves_nothing(browser: Any) -> None:
    command = [sys.executable, "-m", "bench", "play", "--no-browser", "raft", "-n", "5"]
    game = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, cwd=ROOT)
    assert game.stdout is not None
    page = browser.new_page()
    page.goto(game.stdout.readline().strip())
    page.locator("#choices button").first.click()
    page.wait_for_function("taken.length === first + 1")
    page.close()
    game.send_signal(signal.SIGINT)
    said = game.communicate(timeout=30)[0]
    assert (game.returncode, "Traceback" in said) == (0, False), said
