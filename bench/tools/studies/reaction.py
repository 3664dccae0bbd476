"""Reaction: how fast the live page is, in a real browser on this machine: `python -m bench.tools.studies.reaction`.

It prints, for five nodes, the time from a click to the SIGKILL, and from a leader's own record of its election to the
picture; and how much of a core the page needs while nothing happens. Run it on a machine that does nothing else.
"""

import shutil
import sys
import time
from statistics import median
from threading import Thread
from typing import Any

import psutil

from bench.live.main import LiveSite
from bench.live.private_http_server import PageServer
from bench.live.session import LiveSession

CALM = 10.0  # seconds in which nothing happens
WATCH = """() => {
  const now = () => performance.timeOrigin + performance.now();
  window.drawn = [];
  document.querySelector("#kill").addEventListener("click", () => { window.clicked = now(); }, true);
  views.addEventListener("message", () => {
    const { leaders, strip } = view;
    requestAnimationFrame(() => setTimeout(() => window.drawn.push([now(), leaders.length, strip.at(-1)[0]])));
  });
}"""


def measure(page: Any, session: LiveSession, ahead: float) -> tuple[float, float]:
    """One crash of the leader: both times in ms. The clock of the day is `ahead` of the monotonic one (s)."""
    chronicle = session.view_model
    page.evaluate("window.drawn = []")
    page.click("#kill")
    page.wait_for_function("window.drawn.some(([, leaders]) => !leaders) && window.drawn.at(-1)[1] === 1")
    killed = 1000 * (chronicle.leadership.since / 1e9 + ahead) - page.evaluate("window.clicked")
    drawn = page.evaluate("window.drawn")
    dark = next(at for at, (_, leaders, _) in enumerate(drawn) if not leaders)
    moment, _, elected = next(one for one in drawn[dark:] if one[1] == 1)
    page.click("#back")
    page.wait_for_function("view.nodes.every(({ state }) => !state) && view.leaders.length === 1")
    page.wait_for_timeout(700)
    return killed, moment - 1000 * (chronicle.began / 1e9 + ahead) - elected


def main(times: int) -> None:
    """Measure so many crashes."""
    from playwright.sync_api import sync_playwright

    session, servers = LiveSession({"algorithms": ["bully"]}), list[PageServer]()

    def run() -> None:
        for _ in session.run():
            servers.append(PageServer(LiveSite(session).respond))

    Thread(target=run, daemon=True).start()
    while not servers:
        time.sleep(0.05)
    with sync_playwright() as playwright:
        browser = playwright.chromium.launch(executable_path=shutil.which("chromium"), args=["--no-sandbox"])
        page = browser.new_page(bypass_csp=True)
        page.goto(servers[0].address)
        page.wait_for_function("view && view.leaders.length === 1")
        me = psutil.Process()
        ours = [me, *(child for child in me.children() if child.name().startswith("python"))]
        used = -sum(sum(one.cpu_times()[:2]) for one in ours)
        page.wait_for_timeout(1000 * CALM)
        used += sum(sum(one.cpu_times()[:2]) for one in ours)
        page.evaluate(WATCH)
        ahead = time.time() - time.monotonic()
        kills, pictures = zip(*(measure(page, session, ahead) for _ in range(times)), strict=True)
        browser.close()
    print(f"from a click to SIGKILL: {median(kills):.0f} ms, at most {max(kills):.0f} ms")
    print(f"from a new leader to the picture: {median(pictures):.0f} ms, at most {max(pictures):.0f} ms")
    print(f"of a core while nothing happens: {100 * used / CALM:.1f} %")


if __name__ == "__main__":
    main(int(sys.argv[1]) if sys.argv[1:] else 20)
