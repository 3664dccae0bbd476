"""The player in a real headless browser: it plays, pauses and steps, and shows what the trial's row says."""

from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest
from msgspec.structs import replace

from bench.runs.storage.reader import read_events
from bench.trace.print_or_export import show
from bench.trial.format_names_and_units import format_ms
from tests import ROOT
from tests.browser.readable import find_unreadable
from tests.helpers.critical_paths import play
from tests.helpers.nightly import parametrize
from tests.helpers.traces import BEATS, simulated

RUN = ROOT / "tests" / "stored_runs" / "classics"
TRIAL = 53  # the leader is paused, and another is elected
# Pixels of the smallest text by the width of the screen; the widest is that of a lecture hall
LEAST_LETTERS = {1920: 19, 1280: 12, 844: 10, 390: 10}
SCREENS = [(1280, 800, "dark"), (390, 844, "light")]
STEPS = "document.querySelectorAll('ol li').length"

SIZES = ((1920, 1080), (1280, 800), (390, 844), (844, 390))
ALL_SCREENS = [(*size, scheme) for size in SIZES for scheme in ("light", "dark")]


@pytest.fixture
def player(tab: Any, tmp_path: Path) -> Any:
    show(read_events(RUN, TRIAL), tmp_path / "election.html")
    tab.goto((tmp_path / "election.html").as_uri())
    tab.keyboard.press("Home")
    return tab


def test_it_plays_and_pauses_and_shows_the_messages_of_the_row(player: Any) -> None:
    player.select_option("#speed", "10")
    player.click("#play")
    player.wait_for_function(f"{STEPS} > 4")
    player.click("#play")
    player.wait_for_function("time === goal")
    paused = player.evaluate("time")
    assert paused == int(paused) == player.evaluate(STEPS)
    player.wait_for_timeout(300)
    assert player.evaluate("time") == paused < player.evaluate("last")
    assert player.locator(".flight").count() > 0, "messages are on their way"
    player.keyboard.press(" ")
    player.wait_for_function("time === last")
    messages = read_events(RUN, TRIAL).messages
    assert player.inner_text("#count") == f"{messages} of {messages}"
    assert sum(map(int, player.locator("#kinds span:not(:first-child) b").all_inner_texts())) == messages
    assert player.locator(".leads .id").all_text_contents() == ["4"]
    assert player.locator(".flight").count() == 0


def test_quick_presses_are_not_lost(player: Any) -> None:
    player.select_option("#speed", "0.5")
    for _ in range(5):
        player.keyboard.press("ArrowRight")
    player.wait_for_function("time === goal")
    assert player.evaluate("time") == 5


@pytest.mark.parametrize(
    ("forward", "back"),
    [(lambda page: page.click("#next"), lambda page: page.click("#back")),
     (lambda page: page.keyboard.press("ArrowRight"), lambda page: page.keyboard.press("ArrowLeft"))],
    ids=["buttons", "keys"],
)  # fmt: skip
def test_it_steps(player: Any, forward: Callable[[Any], None], back: Callable[[Any], None]) -> None:
    shown = []
    for step in (1, 2, 3):
        forward(player)
        player.wait_for_function("time === goal")
        assert player.evaluate(STEPS) == step
        shown.append(player.inner_text("li:last-child"))
    back(player)
    assert player.evaluate(STEPS) == 2
    # The nodes start at once, so their order differs between recordings
    assert player.inner_text("li:last-child") == shown[1] != shown[2]
    assert "sends Election(id=" in shown[1]


def test_the_slider_leads_to_any_step(player: Any) -> None:
    both = player.evaluate("steps.findIndex(step => step.leader === 4) + 1")
    player.locator("#at").fill(str(both))
    assert player.inner_text("#notes") == "", "a leader that is paused does not lead"
    assert player.locator("#stage .leads .id").all_text_contents() == ["4"]
    assert player.locator("li").count() == both
    player.click("li:first-child")
    assert player.input_value("#at") == "1"


@parametrize(("width", "height", "scheme"), SCREENS, nightly=ALL_SCREENS)
def test_it_fits_the_screen(player: Any, width: int, height: int, scheme: str) -> None:
    player.emulate_media(color_scheme=scheme)
    player.set_viewport_size({"width": width, "height": height})
    player.evaluate("seek(35)")
    # The page arranges its nodes only in the next frame
    player.wait_for_function("width === stage.clientWidth && height === stage.clientHeight")
    size = "[document.documentElement.scrollWidth, document.documentElement.scrollHeight]"
    assert player.evaluate(size) == [width, height]
    for button in ("#back", "#play", "#next", "#at", "#speed", "#jumps button:last-child"):
        box = player.locator(button).bounding_box()
        assert box["x"] >= 0 < box["y"]
        assert (box["x"] + box["width"] <= width, box["y"] + box["height"] <= height) == (True, True), button
    dark = max(map(int, player.evaluate("getComputedStyle(document.body).backgroundColor").strip("rgb()").split(",")))
    assert (dark < 100) == (scheme == "dark")
    assert find_unreadable(player, LEAST_LETTERS[width]) == []
    path = ROOT / "build" / "screenshots" / f"player-{width}-{scheme}.png"
    player.screenshot(path=path)
    assert path.stat().st_size > 20_000


def test_a_printer_gets_the_whole_election_on_white_paper(player: Any) -> None:
    player.emulate_media(media="print", color_scheme="dark")
    player.set_viewport_size({"width": 718, "height": 1000})
    player.evaluate("dispatchEvent(new Event('beforeprint'))")
    assert player.locator("li").count() == player.evaluate("steps.length")
    cut = "[document.body, document.querySelector('ol')].filter(it => it.scrollHeight > it.clientHeight).length"
    assert player.evaluate(cut) == 0
    assert player.evaluate("getComputedStyle(document.body).backgroundColor") == "rgb(255, 255, 255)"
    assert player.locator("button:visible").count() == 0


def open_player(tab: Any, folder: Path, *trial: Any) -> Any:
    show(simulated(*trial), folder / "election.html")
    tab.goto((folder / "election.html").as_uri())
    return tab


def test_variables_stand_beside_their_node_and_timers_run_down(tab: Any, tmp_path: Path) -> None:
    page = open_player(tab, tmp_path, "raft", 5, "leader-crash")
    page.click("#jumps button:text-is('next election')")
    candidate = page.evaluate("steps[time - 1].node")
    assert "role candidate" in page.evaluate(f"nodes[{candidate}].facts.textContent")
    assert "role follower → candidate" in page.inner_text("li:last-child small")
    page.keyboard.press("ArrowLeft")
    page.keyboard.press("ArrowLeft")
    left = []
    for part in (0.2, 0.9):
        page.evaluate(f"time = goal = Math.floor(time) + {part}; render()")
        left.append(float(page.evaluate(f"nodes[{candidate}].clock.textContent").split()[1]))
        assert page.text_content("#wait .why") == f"{page.evaluate(f'ids[{candidate}]')} waits for the election timer"
    assert left[0] > left[1] > 0


def test_each_jump_leads_to_what_it_says(tab: Any, tmp_path: Path) -> None:
    page = open_player(tab, tmp_path, "raft", 5, "partition:leader-alone,for=40ms")
    page.click("#jumps button:text-is('partition')")
    assert page.locator("#stage .cut").count() == 8
    assert "network partition" in page.inner_text("#notes")
    page.click("#jumps button:text-is('stale leader')")
    assert (page.locator("#stage .leads").count(), page.locator("#stage .stale").count()) == (1, 1)
    stale = page.text_content("#stage .stale .id")
    assert page.locator("#stage .role", has_text="stale leader, term 1").count() == 1
    assert f"stale leader: {stale}, term 1" in page.inner_text("#notes")
    assert page.locator(".alarm").count() == 0
    assert "split brain" not in page.inner_text("body")
    page.click("#jumps button:text-is('heal')")
    assert (page.locator("#stage .cut").count(), page.locator("#stage .healed").count()) == (0, 8)
    page.keyboard.press("ArrowRight")
    page.wait_for_function("time === goal")
    assert page.locator("#stage .healed").count() == 0


def test_a_stale_leader_gets_no_gold_crown_when_its_successor_crashes(tab: Any, tmp_path: Path) -> None:
    page = open_player(tab, tmp_path, "raft", 3, "strike:cut,at=100ms,for=200ms+strike:crash,at=200ms")
    page.click("#jumps button:text-is('crash')")
    assert (page.locator("#stage .leads").count(), page.locator("#stage .stale").count()) == (0, 1)
    assert page.inner_text("#notes .warning").endswith("term 1; no leader has a quorum")


def test_a_broadcast_among_many_is_drawn_as_one(tab: Any, tmp_path: Path) -> None:
    page = open_player(tab, tmp_path, "bully", 16, "none")
    page.evaluate("seek(16)")
    assert page.evaluate("flights.filter(flight => flight.sent <= 16 && 16 < flight.ended).length") == 135
    assert page.locator(".bundle").count() <= 16
    assert page.locator(".flight").count() <= 1
    assert page.locator(".link").count() == 0


def test_split_brain_is_red_and_the_last_step_says_for_how_long(tab: Any, tmp_path: Path) -> None:
    trial = ("bully", 5, "partition:leader-alone,for=400ms", BEATS)
    page = open_player(tab, tmp_path, *trial)
    page.click("#jumps button:text-is('split brain')")
    assert page.locator(".alarm").all_inner_texts() == ["split brain: 4 and 5 lead"]
    assert page.locator("#stage .leads").count() == 2
    page.keyboard.press("End")
    assert page.locator(".alarm").count() == 0
    assert f"Split brain for {1e3 * simulated(*trial).overlap_s:.0f} ms." in page.inner_text("li.end")


def test_a_split_brain_that_lasts_has_no_length(tab: Any, tmp_path: Path) -> None:
    page = open_trial(
        tab, tmp_path, "bully", faults="partition:leader-alone,for=5s", detector="heartbeat", horizon="1s"
    )
    page.keyboard.press("End")
    assert page.inner_text("li.end").endswith("Split brain until the trial ended.")


def test_a_paused_leader_that_steps_down_as_it_resumes_raises_no_alarm(tab: Any, tmp_path: Path) -> None:
    page = open_player(tab, tmp_path, "raft", 5, "pause:leader,for=40ms")
    look = "[document.querySelector('#notes').textContent, document.querySelectorAll('#stage .leads').length]"
    seen = page.evaluate(f"steps.slice(setup).map((_, place) => (seek(setup + place + 1), {look}))")
    assert {tuple(it) for it in seen} == {("", 0), ("", 1)}
    assert "split brain" not in page.inner_text("#jumps")
    page.click("#jumps button:text-is('resume')")
    assert page.locator("#stage .role", has_text="thinks it leads").count() == 1


def test_it_says_that_no_majority_is_left(tab: Any, tmp_path: Path) -> None:
    show(play("raft", faults="cascade:3", horizon="10s")[1], tmp_path / "election.html")
    tab.goto((tmp_path / "election.html").as_uri())
    tab.keyboard.press("End")
    assert tab.inner_text("li.end").startswith("no majority left (3 of 5 nodes are down)")


def test_the_log_keeps_the_critical_path_among_twenty_nodes(tab: Any, tmp_path: Path) -> None:
    page = open_player(tab, tmp_path, "bully", 20, "leader-crash")
    page.keyboard.press("End")
    assert page.evaluate(STEPS) == page.evaluate("last") > 400
    assert page.locator("li.critical").count() == page.evaluate("steps.filter(step => step.critical).length") > 1
    page.click("#jumps button:text-is('critical path')")
    assert page.locator("li.critical:last-child").count() == page.locator("li.critical").count() == 1


@pytest.mark.parametrize("size", [(375, 667), (667, 375)])
def test_a_phone_has_the_unit_and_the_legend(tab: Any, tmp_path: Path, size: tuple[int, int]) -> None:
    tab.set_viewport_size(dict(zip(("width", "height"), size, strict=True)))
    page = open_player(tab, tmp_path, "bully", 5, "leader-crash")
    legend = page.get_by_text("ms since the fault · bold: the critical path")
    assert legend.is_visible()
    assert page.evaluate("[document.documentElement.scrollWidth, document.documentElement.scrollHeight]") == [*size]


def open_trial(tab: Any, folder: Path, algorithm: str, **options: Any) -> Any:
    show(play(algorithm, **options)[1], folder / "election.html")
    tab.goto((folder / "election.html").as_uri())
    return tab


def test_the_critical_path_covers_no_cut_link(tab: Any, tmp_path: Path) -> None:
    page = open_trial(tab, tmp_path, "raft", nodes=3, faults="leader-crash+partition:leader-alone,at=3s,for=1s")
    look = "['.cut', 'path.critical'].map(it => [...stage.querySelectorAll(it)].map(line => line.getAttribute('d')))"
    seen = page.evaluate(f"steps.map((_, place) => (seek(place + 1), {look}))")
    assert {line for cuts, _ in seen for line in cuts} & {line for _, path in seen for line in path}
    assert [set(cuts) & set(path) for cuts, path in seen if set(cuts) & set(path)] == []


def test_a_cut_that_causes_no_outage_takes_precedence_over_the_path(tab: Any, tmp_path: Path) -> None:
    page = open_trial(tab, tmp_path, "raft", faults="leader-crash")
    page.keyboard.press("End")
    assert page.locator("path.critical").count() > 0
    links = "path.map(({ source, target }) => [source, target])"
    page.evaluate(f"cuts.push({{ begin: last, end: last + 1, links: {links} }}), rearranged()")
    assert page.locator("path.critical").count() == 0 < page.locator("#stage .cut").count()


def test_the_stage_shows_the_path_of_one_outage(tab: Any, tmp_path: Path) -> None:
    page = open_trial(tab, tmp_path, "raft", faults="leader-crash+crash:leader,at=3s")
    second = page.evaluate("trial.jumps.crash[1]")
    drawn = [
        page.evaluate(f"seek({step}), stage.querySelectorAll('.critical').length") for step in (second - 2, second)
    ]
    assert drawn[0] > drawn[1] == 0
    page.keyboard.press("End")
    hops = page.evaluate(f"path.filter(hop => hop.sent >= {second}).length")
    assert page.locator("path.critical").count() == hops > 0


# The texts that leave the stage or touch a crown or another text, and whether the current entry's beginning is hidden
FIND_CLIPPED = """() => {
  const box = it => it.getBoundingClientRect(), edge = box(stage), found = [];
  const meet = (a, b) => a.left < b.right && b.left < a.right && a.top + 2 < b.bottom && b.top + 2 < a.bottom;
  const texts = [...stage.querySelectorAll(".facts text")];
  for (const text of texts) {
    const own = box(text), others = texts.filter(it => it.parentNode !== text.parentNode);
    const obstacles = [...stage.querySelectorAll(".leads .crown, .stale .crown"), ...others];
    const isOutside = own.left < edge.left - 1 || own.right > edge.right + 1;
    const isShortened = text.matches(".role, .timer") && text.textContent.endsWith("…");
    if (isOutside || isShortened || obstacles.some(it => meet(own, box(it)))) found.push(text.textContent);
  }
  if (box(log.lastChild).top < box(log).top - 1 || box(log.lastChild).top > box(log).bottom - 20) found.push("the log");
  return found;
}"""


# The first two are the sizes of a report's player on screens of 375 × 667 and 1366 × 768
@pytest.mark.parametrize("size", [(363, 620), (1334, 700), (667, 375)])
def test_no_label_is_clipped_or_covered(tab: Any, tmp_path: Path, size: tuple[int, int]) -> None:
    tab.set_viewport_size(dict(zip(("width", "height"), size, strict=True)))
    page = open_trial(tab, tmp_path, "raft", faults="partition:leader-alone,for=2s", param="raft.check_quorum=off")
    found = page.evaluate(f"steps.flatMap((_, place) => (seek(place + 1), arrange(), ({FIND_CLIPPED})()))")
    assert set(found) == set()
    page.click("#jumps button:text-is('stale leader')")
    assert page.locator("#stage .role", has_text="stale leader").count() == 1


def test_a_long_log_is_whole_but_only_its_end_is_laid_out(tab: Any, tmp_path: Path) -> None:
    page = open_player(tab, tmp_path, "bully", 40, "none")
    last = page.evaluate("last")
    assert last > 1500
    laid_out = "[...log.querySelectorAll('li')].filter(it => it.checkVisibility({contentVisibilityAuto: true})).length"
    assert page.evaluate(f"seek(last), {laid_out}") < 500
    for step in (last, 1000, 999, 1000, 499, last):
        texts = f"seek({step}), [...log.querySelectorAll('li')].map(it => it.textContent)"
        assert page.evaluate(texts) == page.evaluate(f"steps.slice(0, {step}).map((_, it) => tell(it).textContent)")
    page.locator("li").nth(299).click()
    assert page.input_value("#at") == "300"


def test_a_failover_opens_at_its_fault_and_ends_with_its_downtime_and_its_trial(tab: Any, tmp_path: Path) -> None:
    row, log = play("raft", faults="leader-crash")
    show(replace(log, run="mine", trial=17), tmp_path / "election.html")
    tab.goto((tmp_path / "election.html").as_uri())
    assert "crashes" in tab.inner_text("li:last-child")
    assert tab.inner_text("#notes") == ""
    tab.keyboard.press("End")
    ending = tab.inner_text("li.end").splitlines()[1:]
    assert ending == [f"Downtime: {format_ms(row.downtime_s)} ms.", "This was trial 17 of its run."]
    assert open_trial(tab, tmp_path, "raft", faults="none").evaluate(STEPS) == 0


def test_the_space_bar_plays_after_a_jump_as_the_page_says(tab: Any, tmp_path: Path) -> None:
    page = open_trial(tab, tmp_path, "raft", faults="leader-crash")
    assert page.get_by_text("space plays").is_visible()
    page.click("#jumps button:text-is('crash')")
    page.keyboard.press(" ")
    assert page.evaluate("goal === last")


def test_the_log_has_no_change_that_changes_nothing(tab: Any, tmp_path: Path) -> None:
    page = open_trial(tab, tmp_path, "raft", faults="crash:leader,for=100ms", param="raft.check_quorum=on")
    changes = page.evaluate("steps.flatMap(step => step.news)")
    assert changes
    assert [(name, before) for name, before, after in changes if before == after] == []


@pytest.mark.parametrize(("pre_vote", "name"), [("off", "Plain Raft"), ("on", "Raft + PreVote")])
def test_it_names_the_variant_as_the_chart_of_cuts_does(tab: Any, tmp_path: Path, pre_vote: str, name: str) -> None:
    page = open_trial(tab, tmp_path, "raft", faults="cut:leader-f1,for=100ms", param=f"raft.pre_vote={pre_vote}")
    assert page.inner_text("h1").startswith(f"{name}, 5 nodes")
