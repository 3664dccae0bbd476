"""The game in a real browser: its verdicts, its hints, and its use by pointer and keyboard."""

import signal
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any
from unittest.mock import patch

import pytest

from bench.live.private_http_server import PageServer
from bench.play.levels import LEVEL_OPTIONS, LEVELS
from bench.play.main import GameSite
from bench.play.smaller_games import Setup
from bench.verify.options import parse_verify_options
from tests import ROOT
from tests.browser.readable import find_small_targets, find_unreadable, watch_alert
from tests.helpers.commands import bench
from tests.helpers.in_process import succeed
from tests.helpers.nightly import parametrize
from tests.helpers.play import STALE_RAFT

PHONE = (390, 844, "light", 12)
SMALL_PHONE = {"width": 375, "height": 667}
STEPS = (2, 0, 6, 7, 6, 5, 0)  # of the shortest way, once all nodes have started; 0 if there is none


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The levels as files, which need no server."""
    out = tmp_path_factory.mktemp("levels")
    bench("play", "-o", str(out))
    return out


@pytest.fixture
def served(browser: Any) -> Iterator[Any]:
    """Level 3 from a server, which has finished its search."""
    site = GameSite(None)
    site.get_page(3).search()
    with PageServer(site.respond) as server:
        page = browser.new_page()
        page.goto(f"{server.address}3/")
        wait(page)
        yield page
        page.close()


@pytest.fixture
def raft(browser: Any) -> Iterator[Any]:
    """Raft with a stale leader, on a phone. The search stands still, so the page keeps asking for its result."""
    options = parse_verify_options(LEVEL_OPTIONS | {"algorithms": "raft", "crashes": "1"})
    site = GameSite(Setup(options))
    site.stop_searches()
    with PageServer(site.respond) as server:
        page = browser.new_page(viewport=SMALL_PHONE)
        page.goto(f"{server.address}1/#{STALE_RAFT}")
        page.wait_for_selector("#choices button")
        yield page
        page.close()


def open_level(tab: Any, folder: Path, level: int) -> None:
    tab.goto((folder / f"{level}.html").as_uri())
    wait(tab)


def wait(tab: Any) -> None:
    tab.wait_for_function("() => scene && !scene.searching && document.querySelector('#status').textContent")


def solve(tab: Any) -> int:
    """Take the hints until the game is over; returns how many steps that took."""
    steps = 0
    while tab.locator("#hint").is_enabled():
        tab.click("#hint")
        if tab.locator("#after").is_visible():  # the answer: there is no way
            break
        tab.locator("button.hint").first.click()
        steps += 1
        tab.wait_for_function(f"taken.length === first + {steps} && scene.number === taken.at(-1).to")
    return steps


@parametrize("level", [1, 2], nightly=range(3, len(LEVELS) + 1))
def test_a_level_is_solved_by_its_hints(tab: Any, folder: Path, level: int) -> None:
    open_level(tab, folder, level)
    assert tab.locator("#after").is_hidden()
    assert solve(tab) == STEPS[level - 1]
    said = tab.inner_text("#status")
    assert said.startswith(f"You did it in {STEPS[level - 1]} steps" if STEPS[level - 1] else "Impossible")
    assert tab.inner_text("#after") == LEVELS[level - 1].after
    tab.click("#next" if level < len(LEVELS) else "#previous")
    wait(tab)
    assert "Level " in tab.inner_text("nav")


def test_an_address_leads_to_the_same_position_and_a_phone_shows_all(tab: Any, folder: Path) -> None:
    tab.set_viewport_size({"width": 390, "height": 844})
    open_level(tab, folder, 3)
    tab.locator("#choices button").first.click()
    tab.wait_for_function("taken.length === first + 1")
    address, story = tab.url, tab.inner_text("#story")
    assert tab.evaluate("document.documentElement.scrollWidth <= innerWidth")
    tab.goto("about:blank")
    tab.goto(address)
    wait(tab)
    assert story in tab.inner_text("#story")


def test_an_open_tab_follows_a_shared_address_with_its_goal(tab: Any, folder: Path) -> None:
    open_level(tab, folder, 3)
    take(tab, "", "")
    tab.select_option("#goal", "nobody")
    address, story = tab.url, tab.inner_text("#story")
    tab.reload()
    wait(tab)
    assert (tab.input_value("#goal"), tab.inner_text("#story")) == ("nobody", story)
    tab.select_option("#goal", "two")
    press(tab, "Home")
    tab.goto(address)
    tab.wait_for_selector("#story li")
    assert (tab.input_value("#goal"), tab.inner_text("#story")) == ("nobody", story)
    assert tab.is_hidden("#notice")


def test_an_address_that_is_cut_off_leads_as_far_as_it_goes(tab: Any, folder: Path) -> None:
    open_level(tab, folder, 3)
    take(tab, "", "")
    address = tab.url[: tab.url.rindex("%") + 2]
    tab.goto("about:blank")
    tab.goto(address)
    tab.wait_for_selector("#notice:has-text('cut off')")
    assert tab.locator("#story li").count() == 1
    take(tab, "")
    assert tab.is_hidden("#notice")


def test_a_digit_chooses_no_move_that_is_hidden(browser: Any) -> None:
    site = GameSite(Setup(parse_verify_options(LEVEL_OPTIONS | {"algorithms": "raft", "crashes": "0", "losses": "1"})))
    site.stop_searches()
    with PageServer(site.respond) as server:
        page = browser.new_page(bypass_csp=True)
        page.goto(f"{server.address}1/#0! 1! 2! 0@election")
        page.wait_for_selector("summary")
        key = str(page.locator("#choices button:visible").count() + 1)
        asked = page.evaluate("requests")
        page.keyboard.press(key)
        assert page.evaluate("requests") == asked
        page.click("summary")
        press(page, key)
        page.close()


@pytest.mark.parametrize(
    "options",
    [
        {"algorithms": "bully", "crashes": "1"},
        {"algorithms": "raft", "crashes": "1", "recoveries": "1", "losses": "1", "duplicates": "1"},
        {"algorithms": "randomized"},
    ],
    ids=lambda it: it["algorithms"],
)
def test_no_two_moves_have_the_same_words(browser: Any, options: dict[str, str]) -> None:
    site = GameSite(Setup(parse_verify_options(LEVEL_OPTIONS | options)))
    site.stop_searches()
    walk = """async () => {
      const repeated = [];
      for (let number = 0; number < 150; number++) {
        const texts = (await load(number)).choices.map(choice => makeButton(choice).textContent);
        repeated.push(...texts.filter((text, at) => texts.indexOf(text) < at));
      }
      return repeated;
    }"""
    with PageServer(site.respond) as server:
        page = browser.new_page()
        page.goto(f"{server.address}1/")
        assert page.evaluate(walk) == []
        page.close()


def take(tab: Any, *choices: str) -> None:
    """Take the first choice that contains each text."""
    for text in choices:
        steps = tab.evaluate("taken.length")
        tab.locator("#choices button", has_text=text).first.click()
        tab.wait_for_function(f"taken.length === {steps + 1} && scene.number === taken.at(-1).to")


def test_two_leaders_of_bully_win_in_different_terms_too(tab: Any, folder: Path) -> None:
    """Once the older leader has told the other, that one begins a newer election. `verify` accepts that."""
    open_level(tab, folder, 1)
    take(tab, "timer of", "Coordinator 1")
    assert tab.locator(".node.leads").count() == 2
    assert tab.inner_text("#status").startswith("You did it in 2 steps: split brain, 1 and 2 lead")
    assert tab.locator("#after, #onward").filter(visible=True).count() == 2
    assert "--replay" not in tab.inner_text("body")


def test_an_older_leader_of_raft_is_drawn_as_stale_and_is_no_win(raft: Any) -> None:
    assert raft.inner_text("#status").startswith("1 is a stale leader in term 1, not split brain.")
    assert raft.locator(".node.stale").all_text_contents() == ["1"]
    assert raft.locator(".node.leads").all_text_contents() == ["3"]


def test_a_stale_leader_gets_no_gold_crown_when_its_successor_crashes(raft: Any) -> None:
    page = raft.context.browser.new_page()
    page.goto(f"{raft.url.partition('#')[0]}#{STALE_RAFT} 2x")
    page.wait_for_selector("#choices button")
    assert page.inner_text("#status").startswith("1 is a stale leader in term 1, and no leader has a quorum.")
    assert (page.locator(".node.stale").all_text_contents(), page.locator(".node.leads").count()) == (["1"], 0)
    page.close()


def test_different_tokens_are_split_brain_but_not_the_goal_of_level_7(tab: Any, folder: Path) -> None:
    open_level(tab, folder, 7)
    take(tab, "Ask from node 2", "Ask from node 3", "Grant", "timer of node 1", "Grant")
    assert tab.inner_text("#status").startswith("Split brain, 2 and 3 lead with tokens 1 and 2. Can you")
    tab.select_option("#goal", "two")
    assert tab.inner_text("#status").startswith("You did it in 5 steps")
    assert tab.locator("#after").is_hidden()


def test_a_win_counts_only_for_its_own_goal(tab: Any, folder: Path) -> None:
    open_level(tab, folder, 3)
    solve(tab)
    won = tab.inner_text("#status")
    tab.select_option("#goal", label="no agreement on a live leader")
    assert tab.inner_text("#status").endswith("That ends the game, but is not your goal.")
    assert tab.locator("#after, #onward").filter(visible=True).count() == 0
    tab.select_option("#goal", "two")
    assert tab.inner_text("#status") == won


def test_a_counterexample_of_verify_is_played_through_split_brain_to_its_violation(tab: Any, tmp_path: Path) -> None:
    steps = "0! 1<0 0<1 0@answer 0@coordinator 0@answer 1<0"
    page = tmp_path / "game.html"
    bench("play", "bully", "-n", "2", "--crashes", "0", "--initiators", "0", "--replay", steps, "-o", str(page))
    tab.goto(page.as_uri())
    wait(tab)
    assert tab.input_value("#goal") == "unsafe"
    while tab.locator("#forward").is_enabled():
        assert "You did it" not in tab.inner_text("#status")
        press(tab, "ArrowRight")
    assert tab.inner_text("#status").startswith("You did it")


def test_a_double_click_is_one_move(tab: Any, folder: Path) -> None:
    open_level(tab, folder, 3)
    tab.locator("#choices button").first.dblclick()
    tab.wait_for_selector("#story li")
    assert tab.locator("#story li").count() == 1


def test_a_choice_that_is_taken_twice_before_the_server_answers_is_one_move(served: Any) -> None:
    served.locator("#choices button").first.evaluate("button => { button.click(); button.click(); }")
    served.wait_for_selector("#story li")
    assert served.locator("#story li").count() == 1


def test_no_move_is_recorded_without_a_connection(served: Any) -> None:
    served.context.set_offline(True)
    for choice in served.locator("#choices button").all():
        choice.click()
    served.wait_for_selector("#over:has-text('cannot be reached')")
    served.context.set_offline(False)
    served.locator("#choices button").first.click()
    served.wait_for_selector("#story li")
    assert served.locator("#story li").count() == 1
    served.wait_for_selector("#over", state="hidden")


def press(tab: Any, key: str) -> None:
    """Press a key that makes a move or takes one back."""
    steps = tab.locator("#story li").count()
    tab.keyboard.press(key)
    tab.wait_for_function(f"document.querySelectorAll('#story li').length !== {steps}")


def test_enter_alone_plays_a_level_and_tab_leads_on(tab: Any, folder: Path) -> None:
    open_level(tab, folder, 3)
    tab.locator("#choices button").first.focus()
    while tab.locator("#choices button").count():
        assert tab.locator("#choices button:focus").count() == 1
        press(tab, "Enter")
    assert tab.inner_text("#status").startswith("You did it")
    tab.keyboard.press("Tab")
    assert tab.inner_text(":focus") == "Next level"


def test_the_focus_leaves_a_button_that_is_disabled(tab: Any, folder: Path) -> None:
    open_level(tab, folder, 3)
    press(tab, "1")
    tab.focus("#back")
    press(tab, "Enter")
    assert tab.locator("#choices button:focus").count() == 1


def test_the_progress_of_the_search_leaves_the_focus_and_the_open_list(raft: Any) -> None:
    raft.click("summary")
    raft.locator("details button").first.focus()
    shown = raft.evaluate_handle("scene")
    raft.wait_for_function("shown => scene !== shown", arg=shown)
    assert raft.locator("details[open] button:focus").count() == 1


def test_the_right_arrow_only_redoes_a_move(tab: Any, folder: Path) -> None:
    """The fixture fails on any error of the page."""
    open_level(tab, folder, 3)
    tab.keyboard.press("ArrowRight")
    for key in ("2", "ArrowLeft", "ArrowRight"):
        press(tab, key)
    tab.keyboard.press("ArrowRight")
    assert tab.locator("#story li").count() == 1


def is_in_sight(tab: Any, selector: str) -> bool:
    """Whether the top and the bottom of an element are on the screen, and nothing covers them."""
    check = """element => {
      const { x, width, top, bottom } = element.getBoundingClientRect();
      return [top + 2, bottom - 2].every(y => element.contains(document.elementFromPoint(x + width / 2, y)));
    }"""
    return bool(tab.locator(selector).evaluate(check))


@pytest.mark.parametrize("level", [4, 5])
def test_a_small_phone_shows_the_verdict_after_each_move(tab: Any, folder: Path, level: int) -> None:
    tab.set_viewport_size(SMALL_PHONE)
    open_level(tab, folder, level)
    for _ in range(STEPS[level - 1]):
        assert is_in_sight(tab, "#status")
        tab.keyboard.press("h")
        tab.locator("button.hint").first.scroll_into_view_if_needed()
        assert is_in_sight(tab, "#status")
        assert is_in_sight(tab, "button.hint:focus")
        press(tab, "Enter")
    assert tab.inner_text("#status").startswith("You did it")
    tab.evaluate("scrollTo(0, document.body.scrollHeight)")
    assert is_in_sight(tab, "#status")
    assert is_in_sight(tab, "#stage")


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


@pytest.mark.parametrize("level", [2, 7])
def test_a_level_without_a_solution_asks_until_the_player_has_tried(tab: Any, folder: Path, level: int) -> None:
    open_level(tab, folder, level)
    while tab.locator("#choices button").count():
        assert tab.inner_text("#status").endswith("Can you reach your goal? Try it.")
        assert tab.locator("#after, #onward").filter(visible=True).count() == 0
        take(tab, "")
    assert "impossible: the model checker has explored all" in tab.inner_text("#status").lower()
    assert tab.inner_text("#after") == LEVELS[level - 1].after


def test_a_level_without_a_solution_answers_when_asked(tab: Any, folder: Path) -> None:
    open_level(tab, folder, 2)
    assert tab.inner_text("#hint") == "Answer"
    tab.click("#hint")
    assert tab.inner_text("#status").startswith("Impossible")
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
    page.wait_for_function("() => taken.length === first + 1")
    watch_alert(page)
    game.send_signal(signal.SIGINT)
    said = game.communicate(timeout=30)[0]
    assert (game.returncode, "Traceback" in said) == (0, False), said
    page.wait_for_selector("#over:has-text('The command has ended')")
    page.evaluate("goBack(1).then(checkCommand)")
    assert (page.is_visible("#over"), len(page.evaluate("alerts"))) == (True, 1)
    page.close()


@pytest.mark.parametrize(
    ("words", "status"),
    [(["raft", "--epochs", "1"], "Impossible: the model checker"), (["raft"], "It finishes with --epochs 1.")],
    ids=["one term", "too large"],
)  # fmt: skip
def test_raft_has_an_answer_or_options_that_give_one(browser: Any, words: list[str], status: str) -> None:
    with patch("bench.play.main.show_game") as show_game:
        succeed("play", *words)
    with PageServer(GameSite(show_game.call_args.args[0]).respond) as server:
        page = browser.new_page(viewport=SMALL_PHONE)
        page.set_default_timeout(120_000)
        page.goto(f"{server.address}1/")
        wait(page)
        assert status in page.inner_text("#status")
        page.screenshot(path=ROOT / "build" / "screenshots" / f"play-raft-{len(words)}.png")
        page.close()
