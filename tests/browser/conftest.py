"""One headless Chromium, the system's own; without it, or without Playwright, the tests of this folder are skipped."""

import os
import shutil
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from tests import ROOT


def find_chromium() -> str | None:
    """Return a Chromium that can open temporary files, which a snap cannot."""
    # The headless shell opens a page in a fifth of the CPU time
    names = ("chromium-headless-shell", "chromium", "chromium-browser", "google-chrome")
    for path in filter(None, map(shutil.which, names)):
        with open(path, "rb") as program:
            starts_a_snap = b"/snap/bin/" in program.read(4096)  # as Ubuntu's script `chromium-browser` does
        if not starts_a_snap and Path(path).resolve().name != "snap":
            return path
    return None


CHROMIUM = find_chromium()
NO_CHROMIUM = "there is no Chromium: apt-get install chromium; on Ubuntu, where that is a snap, install Google Chrome"


@pytest.fixture(scope="session")
def browser() -> Iterator[Any]:
    api = pytest.importorskip(
        "playwright.sync_api", reason="Playwright is not installed: make test-browser installs it"
    )
    if CHROMIUM is None:
        pytest.skip(NO_CHROMIUM)
    with api.sync_playwright() as playwright:
        chromium = playwright.chromium.launch(executable_path=CHROMIUM, args=["--no-sandbox"] * (os.geteuid() == 0))
        yield chromium
        chromium.close()


@pytest.fixture
def tab(browser: Any) -> Iterator[Any]:
    """An empty page, which may say nothing on the console and ask nothing of any network."""
    said: list[str] = []
    page = browser.new_page(viewport={"width": 1280, "height": 800})
    page.set_default_timeout(120_000)  # ms; on a saturated machine, the usual 30 s do not suffice to load a report
    page.on("console", lambda message: said.append(message.text))
    page.on("pageerror", lambda error: said.append(str(error)))
    page.on("request", lambda request: said.append(request.url) if request.url.startswith("http") else None)
    page.on("requestfailed", lambda request: said.append(f"failed: {request.url[:80]}"))
    yield page
    page.close()
    assert said == []


class Reports(dict[str, Path]):
    """The pages of `small_bench` and of the stored runs by name, each built when a test first needs it."""

    def __init__(self, folder: Path, small_bench: Path) -> None:
        self.folder = folder
        self.small_bench = small_bench

    def __missing__(self, run: str) -> Path:
        from bench.report.page.html_report import build_report

        source = self.small_bench if run == "small_bench" else ROOT / "results" / run
        copy = Path(shutil.copytree(source, self.folder / run))
        self[run] = build_report(copy)
        return self[run]


@pytest.fixture(scope="session")
def reports(tmp_path_factory: pytest.TempPathFactory, small_bench: Path) -> dict[str, Path]:
    return Reports(tmp_path_factory.mktemp("browser"), small_bench)
