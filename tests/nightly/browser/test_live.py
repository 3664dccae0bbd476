"""The live page in a real browser, with further algorithms and with the replicas of a recipe."""

from collections.abc import Callable

import pytest

from tests.browser import test_live as sample
from tests.browser.test_live import Live
from tests.browser.test_live import live as live
from tests.helpers.needs import need_system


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


@pytest.mark.parametrize("algorithm", ["raft", "chang_roberts"])
def test_a_click_injects_a_fault_into_a_real_process(live, algorithm):
    sample.test_a_click_injects_a_fault_into_a_real_process(live, algorithm)
