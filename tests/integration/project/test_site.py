"""The site publishes what its pages link, and a broken link fails its build. `make pages` builds the real one."""

import json
from pathlib import Path

import pytest

pytest.importorskip("mkdocs", reason="the extra `docs` is not installed: make pages")

from mkdocs.exceptions import Abort

from bench.tools.docs.site import render, stage

INDEX = "# Home\n\n## Start\n\n- [Ring](ring.md)\n"
RING = """# Ring

## Chang–Roberts

<!-- $ a generator -->
| split brain |
| --- |
| [code](../../algorithms/ring.py), [all](../../algorithms), [above](#changroberts) |
<!-- end -->
"""


def build_site(root: Path, **pages: str) -> Path:
    """Build the site of a small clone with these pages, and return its directory."""
    files = {f"bench/docs/{name}.md": text for name, text in ({"index": INDEX, "ring": RING} | pages).items()}
    for name, text in (files | {"algorithms/ring.py": "assert 1 < 2"}).items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_text(text)
    stage(root, root / "staged")
    render(root / "staged", root / "site")
    return root / "site"


def test_the_site_has_the_pages_their_links_and_a_search_index(tmp_path: Path) -> None:
    site = build_site(tmp_path)
    page = (site / "ring.html").read_text()
    assert '<td><a href="repository/algorithms/ring.py.source.html">' in page
    assert "assert 1 &lt; 2" in (site / "repository/algorithms/ring.py.source.html").read_text()
    assert 'href="algorithms/ring.py.source.html"' in (site / "repository/algorithms.source.html").read_text()
    entries = json.loads((site / "search/search_index.json").read_text())["docs"]
    assert "ring.html#changroberts" in [entry["location"] for entry in entries if "split brain" in entry["text"]]


@pytest.mark.parametrize(
    ("pages", "named"),
    [
        ({"ring": "[a](gone.md)"}, "gone.md"),
        ({"ring": "[a](../../algorithms/gone.py)"}, "gone.py"),
        ({"ring": "![a](figures/gone.svg)"}, "gone.svg"),
        ({"ring": "[a](index.md#gone)"}, "#gone"),
        ({"orphan": "# Orphan"}, "orphan.md"),
        ({"studies/orphan": "# Orphan"}, "studies/orphan.md"),
    ],
    ids=["page", "source", "figure", "heading", "unlisted", "unlisted study"],
)
def test_a_broken_link_fails_the_build(
    tmp_path: Path, caplog: pytest.LogCaptureFixture, pages: dict[str, str], named: str
) -> None:
    with pytest.raises(Abort):
        build_site(tmp_path, **pages)
    assert named in caplog.text
