"""The live page in a real browser: what it shows is what the processes of the election do."""

import signal
import subprocess
import sys
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import psutil
import pytest
from msgspec.structs import replace

from bench.engines.simulate.run_trial import Simulate
from bench.runs.storage.reader import read_events, read_rows
from bench.trial.faults.parser import parse_joined
from bench.trial.format_names_and_units import format_time
from bench.trial.measure_row import make_row
from bench.trial.row import Trial
from tests import ROOT
from tests.browser.readable import find_unreadable
from tests.helpers.needs import need_system
from tests.helpers.nightly import parametrize

AGREED = "view.leaders.length === 1 && view.nodes.every(({ leader, state }) => state || leader === view.leaders[0])"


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

    def wait(self, condition: str) -> None:
        self.page.wait_for_function(condition, timeout=30_000)

    def nodes(self) -> list[psutil.Process]:
        """The node processes: the children of the launcher."""
        (launcher,) = psutil.Process(self.command.pid).children()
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
    page.click("#tool span:text-is('isolate it')")
    page.keyboard.press(str(third))
    shown.wait("view.leaders.length === 2")
    assert page.locator("body.two #clock").count() == 1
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


def test_once_the_command_has_ended_nobody_is_said_to_lead(browser: Any) -> None:
    live = Live(browser, "-n", "3")
    assert live.page.inner_text("h1").startswith("Raft"), "the default"
    live.command.send_signal(signal.SIGINT)
    live.command.communicate(timeout=30)
    live.wait("document.querySelector('#who').textContent === 'The leader is unknown.'")
    live.page.close()


@pytest.mark.nightly
def test_it_injects_faults_into_the_replicas_of_a_recipe(live: Callable[..., Live]) -> None:
    need_system("redis-lock")
    shown = live("-a", "redis-lock", "-n", "2", "--param", "redis-lock.ttl=1")
    page = shown.page
    assert page.text_content("#stage .mid:not(.id)") == "Redis"
    for tool, state in (("crash it", "down"), ("pause it", "paused"), ("isolate it", "apart")):
        leader = page.evaluate("view.leaders[0]")
        page.click(f"#tool span:text-is('{tool}')")
        page.keyboard.press(str(leader))
        shown.wait(f"view.leaders.length === 1 && view.leaders[0] === {3 - leader}")
        assert page.evaluate(f"view.nodes[{leader} - 1].state") == state
        page.click("#back")
        shown.wait("view.nodes.every(({ state }) => !state) && view.leaders.length === 1")
