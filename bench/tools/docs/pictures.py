"""Take the screenshots of the README and the manual, in Chromium.

python -m bench.tools.docs.pictures      writes the pictures of the README and the manual to bench/docs/figures
"""

import io
import os
import re
import shutil
import signal
import subprocess
import sys
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from PIL import Image
from playwright.sync_api import sync_playwright

from bench.report.page.html_report import build_report
from tests import ROOT
from tests.browser.conftest import CHROMIUM, NO_CHROMIUM

FIGURES = ROOT / "bench" / "docs" / "figures"
WIDTH = 1360
SCALE = 1.25  # pixels for each of the page's, so that text stays sharp
COLOURS = 64  # of the palette, which keeps the files small


def open_page(browser: Any, address: str, height: int) -> Any:
    page = browser.new_page(viewport={"width": WIDTH, "height": height}, device_scale_factor=SCALE, bypass_csp=True)
    page.set_default_timeout(120_000)
    page.goto(address)
    return page


def save(screenshot: bytes, name: str) -> None:
    picture = Image.open(io.BytesIO(screenshot)).convert("RGB")
    picture.quantize(COLOURS, Image.Quantize.FASTOCTREE).save(FIGURES / name, optimize=True)
    print(FIGURES / name, flush=True)


def take_report(browser: Any) -> None:
    """Show the report of the reference run down to the failure patterns, and its top for the README."""
    with TemporaryDirectory() as folder:
        run = shutil.copytree(ROOT / "results" / "reference", Path(folder, "results", "reference"))
        page = open_page(browser, build_report(run).as_uri(), 900)
    for name, last_figure in {"report.png": "#failure_patterns", "report-top.png": "#messages_by_n"}.items():
        card = page.locator(last_figure).bounding_box()
        clip = {"x": 0, "y": 0, "width": WIDTH, "height": card["y"] + card["height"] + 15}
        save(page.screenshot(clip=clip, full_page=True), name)


def draw(page: Path, figure: str) -> bytes:
    """Return a figure of the last `run` command whose output a page does not show."""
    text = page.read_text().replace("\\\n", "")
    *_, command = re.findall(r"^election-bench (run .*)", text, re.MULTILINE)
    with TemporaryDirectory() as folder:
        subprocess.run([sys.executable, "-m", "bench", *command.split()], cwd=folder, check=True)
        return next(Path(folder).rglob(figure)).read_bytes()


def take_live(browser: Any) -> None:
    """Show Bully on real processes, with split brain after a partition."""
    command = [sys.executable, "-m", "bench", "live", "bully", "--no-browser"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True, cwd=ROOT) as live:
        try:
            page = open_page(browser, live.stdout.readline().strip(), 640)
            page.wait_for_function("view && view.leaders.length === 1")
            page.wait_for_timeout(1500)
            page.click("#halves")
            page.wait_for_function("view.leaders.length === 2")
            page.wait_for_timeout(1500)
            save(page.screenshot(), "live.png")
        finally:
            live.send_signal(signal.SIGINT)


def main() -> None:
    if CHROMIUM is None:
        sys.exit(NO_CHROMIUM)
    (FIGURES / "every_cut.svg").write_bytes(draw(FIGURES.parent / "studies" / "results.md", "every_cut.svg"))
    save(draw(ROOT / "README.md", "patterns_by_n.png"), "sweep.png")
    with sync_playwright() as playwright:
        browser = playwright.chromium.launch(executable_path=CHROMIUM, args=["--no-sandbox"] * (os.geteuid() == 0))
        take_report(browser)
        take_live(browser)


if __name__ == "__main__":
    main()
