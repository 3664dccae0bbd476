"""The live page in a real browser: what it shows is what the processes of the election do."""

import re
import signal
import subprocess
import sys
from collections import Counter
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import psutil
import pytest
from msgspec.structs import replace

from bench.engines.simulate.run_trial import Simulate
from bench.report.data.load import load_results
from bench.runs.storage.reader import read_events, read_rows
from bench.trial.faults.parser import parse_joined
from bench.trial.format_names_and_units import format_time
from bench.trial.leader_periods import list_periods
from bench.trial.measure_row import make_row
from bench.trial.row import Trial
from bench.trial.two_leaders import TwoLeaders
from tests import ROOT
from tests.browser.readable import find_unreadable, watch_alert
from tests.helpers.needs import need_system
from tests.helpers.nightly import parametrize
from tests.helpers.waiting import list_launchers, wait_until

AGREED = "view.leaders.length === 1 && view.nodes.every(({ leader, state }) => state || leader === view.leaders[0])"
RED = "rgb(176, 0, 32)"
PATIENT = ("--delta", "200ms")  # so that a busy machine deposes no leader


class Live:
    """The command, and its page."""

    def __init__(self, browser: Any, *words: str) -> None:
        command = [sys.executable, "-m", "bench", "live", "--no-browser", *words]
        self.command = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, cwd=ROOT)
        assert self.command.stdout is not None
        self.address = self.command.stdout.readline().strip()
        self.page = browser.new_page(viewport={"width": 1200, "height": 780}, bypass_csp=True)
        self.said: list[str] = []
        self.page.on("console", lambda message: self.said.append(message.text))
        self.page.on("pageerror", lambda error: self.said.append(str(error)))
        self.page.goto(self.address)
        self.wait("view && view.leaders.length === 1")

    def inject(self, tool: str, node: int) -> None:
        """Choose a tool, such as `pause it`, and apply it to the node with an id."""
        self.page.click(f"#tool span:text-is('{tool}')")
        self.page.keyboard.press(str(node))

    def wait_for_leader(self) -> int:
        """Return the id of the leader, once all nodes without a fault follow it."""
        return self.page.wait_for_function(f"{AGREED} && view.leaders[0]", timeout=30_000).json_value()

    def wait_for_text(self, selector: str, text: str | re.Pattern[str]) -> None:
        self.page.locator(selector).filter(has_text=text).first.wait_for(timeout=30_000)

    def count_red(self) -> int:
        """Count the clock, the line below it and the strip, if they have the colour of split brain."""
        return self.page.evaluate(
            """red => [["#clock", "color"], ["#who", "color"], ["#strip", "backgroundImage"]].filter(
              ([it, part]) => getComputedStyle(document.querySelector(it))[part].includes(red)).length""",
            RED,
        )

    def paints(self) -> bool:
        """Return whether the strip or the clock changes when the page's time advances by 10 s."""
        return self.page.evaluate(
            """() => {
              const paint = () => (strip(), showClock(), $("#strip").outerHTML + $("#clock").textContent);
              const before = paint();
              ahead -= 10000;
              const after = paint();
              ahead += 10000;
              return after !== before;
            }"""
        )

    def wait(self, condition: str) -> None:
        self.page.wait_for_function(condition, timeout=30_000)

    def nodes(self) -> list[psutil.Process]:
        """The node processes: the children of the launcher."""
        (launcher,) = list_launchers(psutil.Process(self.command.pid))
        return launcher.children()

    def end(self) -> None:
        if self.command.returncode is not None:
            return
        processes = psutil.Process(self.command.pid).children(recursive=True)
        self.page.close()
        self.command.send_signal(signal.SIGINT)
        said = self.command.communicate(timeout=30)[0]
        assert (self.command.returncode, "Traceback" in said) == (0, False), said
        assert len(processes) > 4
        assert psutil.wait_procs(processes, timeout=5)[1] == [], "nothing outlives the command"
        assert self.said == []


@pytest.fixture
def live(browser: Any) -> Iterator[Callable[..., Live]]:
    opened = list[Live]()

    def start(*words: str) -> Live:
        opened.append(Live(browser, *words))
        return opened[-1]

    yield start
    for one in opened:
        one.end()


@parametrize("algorithm", ["bully"], nightly=["raft", "chang_roberts"])
def test_a_click_injects_a_fault_into_a_real_process(live: Callable[..., Live], algorithm: str) -> None:
    shown = live("-a", algorithm, "-n", "5")
    page, nodes = shown.page, shown.nodes()
    assert len(nodes) == 5
    first = page.evaluate("view.leaders[0]")
    page.set_viewport_size({"width": 1920, "height": 1080})
    page.wait_for_function("width > 1000")
    # Messages may cross in flight, so only a page at rest can be judged
    page.emulate_media(reduced_motion="reduce")
    shown.wait("still.matches && flying.size === 0")
    assert find_unreadable(page, least=19) == [], "the last row of a lecture hall"
    page.emulate_media(reduced_motion="no-preference")

    page.click("#kill")
    shown.wait(f"{AGREED} && view.leaders[0] !== {first}")
    assert len(shown.nodes()) == 4
    assert page.evaluate(f"view.nodes[place.get({first})].state") == "down"
    assert page.inner_text("li:first-child b").strip() == f"Crashed {first}, the leader."
    assert "Leaderless for" in page.inner_text("li:first-child")

    second = page.evaluate("view.leaders[0]")
    page.click("#tool span:text-is('pause it')")
    page.evaluate(f"nodes[place.get({second})].group.dispatchEvent(new MouseEvent('click'))")
    shown.wait(f"{AGREED} && view.leaders[0] !== {second}")
    assert [node.status() for node in shown.nodes()].count(psutil.STATUS_STOPPED) == 1

    page.keyboard.press("b")
    shown.wait(f"{AGREED} && view.nodes.every(({{ state }}) => !state)")
    assert [node.status() == psutil.STATUS_STOPPED for node in shown.nodes()] == [False] * 5

    third = page.evaluate("view.leaders[0]")
    shown.inject("isolate it", third)
    shown.wait_for_text("#who", re.compile("Split brain|stale leader"))
    assert page.locator("#stage .cut").count() == 4
    page.keyboard.press(str(third))
    shown.wait(f"{AGREED} && !view.cuts.length")


def test_a_message_in_flight_follows_its_nodes_when_the_window_grows(live: Callable[..., Live]) -> None:
    shown = live("-a", "bully", "-n", "5")
    page = shown.page
    shown.wait("width > 0")
    # It leaves in an hour, so it stays until the test moves it
    page.evaluate("launch({ source: 1, target: 2, kind: 0, text: 'x', time: 3600e3 }); held = [...flying].at(-1)")
    page.set_viewport_size({"width": 1920, "height": 1080})
    shown.wait("width > 1000")
    radii_from_target = page.evaluate(
        """() => {
          fly(held.from + 0.999 * held.lasts);
          const { e: x, f: y } = held.group.transform.baseVal[0].matrix;
          return Math.hypot(x - nodes[2].x, y - nodes[2].y) / radius;
        }"""
    )
    assert 1 < radii_from_target < 1.5


def test_what_was_done_is_kept_and_can_be_repeated(live: Callable[..., Live], tmp_path: Path) -> None:
    shown = live("-a", "bully", "-n", "4", "-o", str(tmp_path / "run"))
    page = shown.page
    page.click("#kill")
    shown.wait(f"{AGREED} && view.leaders[0] === 3")
    page.click("#halves")
    shown.wait("view.leaders.length === 2")
    page.click("#back")
    shown.wait(f"{AGREED} && view.leaders[0] === 4")
    with page.expect_download() as download:
        page.click("#acts a")
    download.value.save_as(tmp_path / "saved.html")
    saved = page.context.browser.new_page()
    saved.goto((tmp_path / "saved.html").as_uri())
    assert saved.inner_text("h1") == "Bully, 4 nodes, interactive faults"
    saved.evaluate("seek(last)")
    assert saved.locator(".leads .id").all_text_contents() == ["4"]
    said = page.locator("li").all_inner_texts()
    shown.end()

    (row,) = read_rows(tmp_path / "run")
    assert isinstance(row, Trial)
    assert (row.verdict, row.leader, row.faults_planned, row.faults_fired, row.unaccounted) == ("elected", 4, 2, 2, 0)
    crash, halves = parse_joined(row.fault)
    assert (crash.parameters[""], halves.parameters[""]) == ("crash", "halves")
    log = read_events(tmp_path / "run", 0)
    ids = log.scenario.ids
    crashes = [event for event in log.events if event.what == "crash"]
    # On a busy machine, node 3 may also have led briefly in the first election
    later = [event for event in log.events if event.time > crashes[0].time]
    risen = next(event for event in later if event.what == "elect" and event.leader == 3 == ids[event.node])
    assert f"Leaderless for {format_time((risen.time + risen.work - crashes[0].time) / 1e9)}." in said[-2]

    again = replace(log.scenario, horizon=60)
    row, _ = make_row(Simulate().run(again), again, "", 0, 0, "simulate")
    assert (row.verdict, row.leader, row.faults_fired) == ("elected", 4, 2)


def test_an_isolated_raft_leader_is_stale_as_in_the_row(live: Callable[..., Live], tmp_path: Path) -> None:
    shown = live(*PATIENT, "-o", str(tmp_path / "run"))
    page = shown.page
    assert page.inner_text("h1").startswith("Raft"), "the default"
    old = shown.wait_for_leader()
    shown.inject("isolate it", old)
    shown.wait_for_text("#who", re.compile(rf"leads\. {old} is a stale leader of term \d+\."))
    term = page.evaluate(f"view.nodes[place.get({old})].term")
    assert page.locator(".stale .id").all_text_contents() == [str(old)]
    assert page.locator(".facts.apart text").all_text_contents() == ["stale leader", "is isolated", f"term {term}"]
    shown.wait("document.querySelectorAll('.leads').length === 1")
    assert shown.count_red() == 0

    page.click("#back")
    shown.wait_for_text("li", re.compile(f"Isolated {old}, the leader.*Stale leader for"))
    shown.wait(f"{AGREED} && !view.nodes.some(({{ stale }}) => stale)")
    assert "Split brain" not in page.inner_text("ol")
    with page.expect_download() as download:
        page.click("#acts a")
    saved = download.value.path().read_text()
    assert TwoLeaders.STALE_LEADER in saved[saved.index('id="trial"') :].partition("</script>")[0]
    shown.end()
    assert load_results(tmp_path / "run").trials["outcome"].tolist() == ["stale leader"]
    log = read_events(tmp_path / "run", 0)
    assert {it.two_leaders for it in list_periods(log, log.elects_by_majority)} == {None, TwoLeaders.STALE_LEADER}


def test_a_stale_leader_gets_no_gold_crown_when_its_successor_crashes(live: Callable[..., Live]) -> None:
    shown = live("raft", "-n", "4", *PATIENT)
    page = shown.page
    old = shown.wait_for_leader()
    shown.inject("isolate it", old)
    shown.wait(f"{AGREED} && view.leaders[0] !== {old}")
    page.click("#kill")
    shown.wait("view.nodes.some(({ state }) => state === 'down')")
    assert page.inner_text("#who").startswith(f"No leader has a quorum. {old} is a stale leader of term")
    assert (page.locator(".stale .id").all_text_contents(), page.locator(".leads").count()) == ([str(old)], 0)
    assert page.evaluate("view.strip.at(-1)[1]") == "no quorum"
    assert "no quorum" in page.inner_text("#legend")
    page.click("#back")
    shown.wait(f"{AGREED} && view.nodes.every(({{ state }}) => !state)")
    assert "No quorum for" in page.inner_text("ol")


def test_the_clock_goes_on_through_a_click(live: Callable[..., Live]) -> None:
    shown = live("raft", "-n", "4", *PATIENT)
    leader = shown.wait_for_leader()
    # Without a majority, no successor can end the outage
    for node in (1 + leader % 4, leader, 1 + (leader + 1) % 4):
        shown.inject("crash it", node)
        shown.wait(f"view.nodes[place.get({node})].state === 'down'")
    clock, now, (began, state) = shown.page.evaluate("[view.headline.clock, view.now, view.strip.at(-1)]")
    assert (state, clock) == ("leaderless", pytest.approx(now - began, abs=0.02))
    shown.page.click("#back")
    shown.wait(f"{AGREED} && view.nodes.every(({{ state }}) => !state)")
    assert shown.page.inner_text("#who").startswith("leaderless. Now")


@pytest.mark.parametrize(
    ("values", "title", "missing"),
    [
        ("", "Raft (textbook)", "pre_vote=on, check_quorum=on and heartbeat=1"),
        ("check_quorum=on", "Raft", "pre_vote=on and heartbeat=1"),
        ("pre_vote=on check_quorum=on heartbeat=1", "Raft", ""),
    ],
)
def test_it_says_how_it_differs_from_the_measured_variant(
    live: Callable[..., Live], values: str, title: str, missing: str
) -> None:
    page = live("raft", *(f"--param=raft.{it}" for it in values.split())).page
    assert page.inner_text("h1") == f"{title}, 5 real processes"
    said = page.locator("#variant").filter(visible=True).all_inner_texts()
    assert said == ([f"Unlike here, run and trace use {missing}."] if missing else [])


@pytest.mark.parametrize(("width", "height"), [(375, 667), (667, 375)])
def test_a_phone_says_what_the_tools_are_for(live: Callable[..., Live], width: int, height: int) -> None:
    page = live("raft").page
    page.set_viewport_size({"width": width, "height": height})
    assert page.inner_text("#tool").startswith("Click a node to")
    assert page.evaluate("document.documentElement.scrollWidth") == width


@pytest.mark.parametrize(("algorithm", "words", "red"), [("raft", "stale leader", 0), ("bully", "Split brain", 3)])
def test_halves_are_split_brain_only_without_a_quorum(
    live: Callable[..., Live], algorithm: str, words: str, red: int
) -> None:
    shown = live(algorithm, *PATIENT)
    leader = shown.wait_for_leader()
    # Raft elects a second leader only if the first is in the minority: at the first two positions
    while algorithm == "raft" and shown.page.evaluate(f"place.get({leader})") > 1:
        shown.inject("crash it", leader)
        shown.wait(f"{AGREED} && view.leaders[0] !== {leader}")
        shown.page.click("#back")
        shown.wait("view.nodes.every(({ state }) => !state)")
        leader = shown.wait_for_leader()
    shown.page.click("#halves")
    shown.wait_for_text("#who", words)
    assert shown.count_red() == red


def test_a_paused_raft_leader_does_not_lead(live: Callable[..., Live]) -> None:
    shown = live("raft", *PATIENT)
    page = shown.page
    old = shown.wait_for_leader()
    shown.inject("pause it", old)
    shown.wait(f"{AGREED} && view.leaders[0] !== {old}")
    assert str(old) not in page.locator(".leads .id").all_text_contents()
    assert page.text_content(".facts.paused .role") == "thinks it leads"
    page.click("#back")
    shown.wait(f"{AGREED} && view.nodes.every(({{ state }}) => !state)")
    assert shown.count_red() == 0
    assert "Split brain" not in page.inner_text("ol")


def test_after_a_heal_it_says_what_happened(live: Callable[..., Live]) -> None:
    shown = live("bully", *PATIENT)
    page = shown.page
    shown.wait_for_leader()
    page.click("#halves")
    page.click("#halves")
    shown.wait("view.fault_log.length === 3")
    page.click("#back")
    shown.wait(f"{AGREED} && !view.cuts.length")
    assert page.inner_text("li:first-child b").strip() == "Restored all links."
    # Bully may be leaderless for a moment, and that is then given with its digits
    assert re.fullmatch(
        r"Node \d\s+leads\.|[\d.]*[1-9][\d.]* m?s\s+leaderless.*", page.inner_text("aside > div >> nth=0")
    )


def test_a_click_without_a_target_says_so(live: Callable[..., Live]) -> None:
    shown = live("raft", "-n", "4")
    page = shown.page
    page.evaluate("window.setTimeout = () => 0")  # so that a notice stays
    page.click("#back")
    shown.wait_for_text("main", "There was nothing to restore.")
    for node in (1, 2, 3, 4):
        shown.inject("pause it", node)
    shown.wait("view.nodes.every(({ state }) => state)")
    page.click("#kill")
    shown.wait_for_text("main", "There was no leader to crash.")
    assert len(shown.nodes()) == 4


def test_on_a_phone_the_log_has_room_and_the_page_is_not_too_wide(live: Callable[..., Live]) -> None:
    shown = live("raft")
    page = shown.page
    page.set_viewport_size({"width": 375, "height": 667})
    page.emulate_media(reduced_motion="reduce")
    old = shown.wait_for_leader()
    shown.inject("isolate it", old)
    shown.wait(f"{AGREED} && view.leaders[0] !== {old}")  # whose headline is the longest
    shown.wait("width === 375 && flying.size === 0 && view.fault_log.length === 2")
    assert page.evaluate("document.documentElement.scrollWidth") == 375
    log = page.locator("ol").bounding_box()
    assert min(log["height"], 667 - log["y"]) >= 100


def test_the_count_of_an_election_ends_with_it(live: Callable[..., Live]) -> None:
    shown = live("raft", "--param", "raft.pre_vote=on", "--param", "raft.check_quorum=on", "--delta", "100ms")
    old = shown.wait_for_leader()
    shown.inject("isolate it", old)
    shown.wait(f"{AGREED} && view.leaders[0] !== {old}")
    count = re.search(r"\d+ messages to elect", shown.page.inner_text("li:first-child"))[0]
    for _ in range(2):  # rounds in which the isolated node asks for votes
        now = shown.page.evaluate("view.now")
        shown.wait(f"view.now > {now} && view.sent.some(it => ids[it.source] === {old})")
    assert count in shown.page.inner_text("li:first-child")


@parametrize(
    ("words", "degrees"),
    [(["chang_roberts"], [2] * 5), (["raft", "--topology", "star"], [1, 1, 1, 1, 4])],
    nightly=[(["bully"], [4] * 5)],
)
def test_it_draws_the_links_that_there_are(live: Callable[..., Live], words: list[str], degrees: list[int]) -> None:
    page = live(*words).page
    lines = [it.get_attribute("d") for it in page.locator("#stage .link").all()]
    ends = Counter(end for line in lines for end in line.removeprefix("M").split("L"))
    assert sorted(ends.values()) == degrees


def test_the_strip_has_no_quorum_while_two_leaders_lack_one(live: Callable[..., Live]) -> None:
    shown = live("raft", "-n", "3", *PATIENT)
    old = shown.wait_for_leader()
    shown.inject("isolate it", old)
    shown.wait(f"{AGREED} && view.leaders[0] !== {old}")
    shown.inject("isolate it", shown.wait_for_leader())
    shown.wait_for_text("#who", "No leader has a quorum.")
    assert shown.page.evaluate("view.strip.slice(-2).map(it => it[1])") == ["stale leader", "no quorum"]


def test_a_double_click_is_one_fault(live: Callable[..., Live]) -> None:
    shown = live("bully", *PATIENT)
    disc = shown.page.locator(".node").first.bounding_box()
    shown.page.mouse.move(disc["x"] + disc["width"] / 2, disc["y"] + disc["height"] / 2)
    for count in (1, 2):
        shown.page.mouse.down(click_count=count)
        shown.page.mouse.up(click_count=count)
        shown.wait("view.fault_log.length > 1")
    shown.page.click("#halves")
    shown.wait("view.cuts.length")
    assert [it[1].split()[0] for it in shown.page.evaluate("view.fault_log")] == ["Started", "Crashed", "Partitioned"]


def start_split_brain(live: Callable[..., Live]) -> Live:
    shown = live("bully")
    shown.wait_for_leader()
    shown.page.click("#halves")
    shown.wait_for_text("#who", "Split brain")
    assert shown.paints()
    return shown


def check_stopped(shown: Live) -> None:
    shown.wait_for_text("#who", "The leader is unknown.")
    assert not shown.paints()
    assert shown.page.locator(".leads").count() == 0
    assert shown.page.is_disabled("#kill")


@pytest.mark.parametrize("ending", [signal.SIGINT, signal.SIGKILL])
def test_the_page_stops_and_says_once_that_the_command_has_ended(live: Callable[..., Live], ending: int) -> None:
    shown = start_split_brain(live)
    watch_alert(shown.page)
    shown.command.send_signal(ending)
    shown.command.communicate(timeout=30)
    check_stopped(shown)
    shown.page.evaluate("views.readyState === views.CLOSED || new Promise(done => views.onerror = () => done())")
    (said,) = shown.page.evaluate("alerts")
    assert said.startswith("The command has ended." if ending == signal.SIGINT else "The command has ended, or")
    assert shown.page.is_disabled("#again")
    shown.page.close()


def test_the_page_stops_while_the_connection_is_silent(live: Callable[..., Live]) -> None:
    shown = start_split_brain(live)
    shown.page.clock.install()
    shown.page.reload()
    shown.wait_for_text("#who", "Split brain")
    shown.command.send_signal(signal.SIGSTOP)
    try:
        # A view may still be on its way
        wait_until(lambda: shown.page.clock.fast_forward(20_000) or shown.page.is_visible("#over"), "an error")
        check_stopped(shown)
    finally:
        shown.command.send_signal(signal.SIGCONT)
    shown.wait_for_text("#who", "Split brain")


def test_the_page_stops_when_the_trial_ends(live: Callable[..., Live]) -> None:
    shown = start_split_brain(live)
    shown.nodes()[0].kill()
    check_stopped(shown)
    shown.page.click("#again")
    shown.wait(f"!view.error && {AGREED}")
    assert shown.paints()


@pytest.mark.nightly
def test_it_injects_faults_into_the_replicas_of_a_recipe(live: Callable[..., Live]) -> None:
    need_system("redis-lock")
    shown = live("-a", "redis-lock", "-n", "2", "--param", "redis-lock.ttl=1")
    page = shown.page
    assert page.text_content("#stage .mid:not(.id)") == "Redis"
    for tool, state in (("crash it", "down"), ("pause it", "paused"), ("isolate it", "apart")):
        leader = page.evaluate("view.leaders[0]")
        shown.inject(tool, leader)
        shown.wait(f"view.leaders.length === 1 && view.leaders[0] === {3 - leader}")
        assert page.evaluate(f"view.nodes[{leader} - 1].state") == state
        page.click("#back")
        shown.wait("view.nodes.every(({ state }) => !state) && view.leaders.length === 1")
