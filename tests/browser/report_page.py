"""Open a report on a screen of some size, and read its texts."""

from pathlib import Path
from typing import Any

import pytest

SCREENS = {"hall": (1920, 1080), "laptop": (1280, 800), "tablet": (800, 900), "phone": (390, 844)}


@pytest.fixture
def page(tab: Any, reports: dict[str, Path]) -> Any:
    """The page of `small_bench` on a laptop."""
    return open_page(tab, reports["small_bench"])


def open_page(tab: Any, path: Path, screen: str = "laptop") -> Any:
    tab.set_viewport_size(dict(zip(("width", "height"), SCREENS[screen], strict=True)))
    tab.goto(path.as_uri())
    return tab


def open_folds(page: Any) -> None:
    """Open all folds, and wait until the page has heard of it."""
    page.evaluate("""() => Promise.all([...document.querySelectorAll("details:not([open])")].map(
      fold => new Promise(done => { fold.ontoggle = () => done(); fold.open = true; })))""")


def texts(page: Any, selector: str) -> list[str]:
    return [text.strip() for text in page.locator(selector).all_inner_texts()]
