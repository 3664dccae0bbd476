"""Build the documentation as a web site with search, together with the stored reports and the demos.

python -m bench.tools.docs.site      writes build/pages

The navigation is that of index.md. Every file that a page links is published with it. A link to a missing file or heading
fails the build, and so does a page that index.md does not list.
"""

import html
import io
import json
import logging
import os
import re
import shutil
import sys
from pathlib import Path
from tempfile import TemporaryDirectory

from mkdocs.commands.build import build
from mkdocs.config import load_config
from mkdocs.exceptions import Abort

from bench.tools.docs.formatting import LINK, heading_anchor
from tests import ROOT
from tests.helpers.commands import bench

DOCS = Path("bench/docs")
SERVE = ".venv/bin/python -m http.server --bind 127.0.0.1 --directory build/pages"
REPORTS = ("reference", "systems")  # stored runs that are published whole
# Where directories of the clone lie in the site; the first match counts
PLACES = {
    DOCS / "players": Path("lecture"),
    DOCS: Path(),
    **{Path("results", run): Path(run) for run in REPORTS},
    Path(): Path("repository"),
}
# Browsers show these. Any other file is source code, and gets a page so that a click does not download it
DISPLAYED = {".md", ".html", ".svg", ".png", ".gif", ".pdf"}
SOURCE_PAGE = """<!doctype html>
<html lang="en"><meta charset="utf-8"><meta name="viewport" content="width=device-width">
<meta name="color-scheme" content="light dark"><title>{name}</title>
<h1>{name}</h1><pre>{text}</pre></html>
"""
STYLE = """
.wy-nav-content { max-width: 64rem; }
.wy-table-responsive table td, .wy-table-responsive table th { white-space: normal; }
.rst-content table code { white-space: normal; }
.rst-content pre code { white-space: pre; }
.rst-content details { margin-bottom: 24px; }
"""
DEMOS = """
## In the browser

- [Can you cause split brain?](play/1.html) You decide which message arrives next.
- [Step through a Raft election](election.html) among five servers, whose leader crashes.
- [The report on real systems](systems/report.html), such as etcd and ZooKeeper.
"""


def site_path(file: Path) -> Path:
    """Return where a file or directory of the clone is published."""
    directory = next(directory for directory in PLACES if file.is_relative_to(directory))
    path = PLACES[directory] / file.relative_to(directory)
    return path if file.suffix in DISPLAYED else path.with_name(f"{path.name}.source.html")


def stage_page(root: Path, page: Path) -> tuple[str, list[Path]]:
    """Return a page's Markdown for the site, and the files that it links."""
    linked = []

    def move(link: re.Match[str]) -> str:
        target = Path(os.path.normpath(page.parent / link[0]))
        linked.append(target)
        return os.path.relpath(site_path(target), site_path(page).parent)

    text = LINK.sub(move, (root / page).read_text())
    # Unlike code hosts, Python-Markdown needs a blank line before a table, and a hint for Markdown within HTML
    text = re.sub(r"^<!--.*-->$", "", text, flags=re.MULTILINE)
    return text.replace("<details>", '<details markdown="1">'), linked


def format_source(root: Path, file: Path) -> tuple[str, list[Path]]:
    """Return an HTML page for a source file or a directory, and the files that it links."""
    if (root / file).is_file():
        return SOURCE_PAGE.format(name=file, text=html.escape((root / file).read_text())), []
    children = [file / path.name for path in sorted((root / file).iterdir()) if path.name != "__pycache__"]
    links = []
    for child in children:
        address = os.path.relpath(site_path(child), site_path(file).parent)
        links.append(f'<a href="{address}">{child.name}</a>')
    return SOURCE_PAGE.format(name=file, text="\n".join(links)), children


def stage(root: Path, staged: Path) -> None:
    """Copy the pages, and all that they link at any depth. MkDocs reports the links to what is missing."""
    waiting = [page.relative_to(root) for page in (root / DOCS).rglob("*.md")]
    while waiting:
        file = waiting.pop()
        copy = staged / site_path(file)
        if copy.exists() or not (root / file).exists():
            continue
        copy.parent.mkdir(parents=True, exist_ok=True)
        if file.suffix in DISPLAYED - {".md"}:
            shutil.copy(root / file, copy)
            continue
        text, linked = stage_page(root, file) if file.suffix == ".md" else format_source(root, file)
        copy.write_text(text)
        waiting += linked


def navigation(index: str) -> list[object]:
    """Return the sections and pages that the staged index lists."""
    sections: list[object] = [{"Home": "index.md"}]
    for section in index.split("\n## ")[1:]:
        title, _, body = section.partition("\n")
        pages = [{name: path} for name, path in re.findall(r"^- \[(.+?)\]\((.+?\.md)\)", body, re.MULTILINE)]
        if pages:
            sections.append({title: pages})
    return sections


def stage_demos(staged: Path) -> None:
    """Add the stored runs, the players of the lecture, a trace and the game, and link them from the index."""
    for run in REPORTS:
        shutil.copytree(ROOT / "results" / run, staged / run, dirs_exist_ok=True)
    shutil.copytree(ROOT / DOCS / "players", staged / "lecture", dirs_exist_ok=True)
    bench("trace", "-e", "simulate", "-a", "raft", "-n", "5", "-f", "leader-crash", "-o", "election.html", cwd=staged)
    bench("play", "-o", "play", cwd=staged)
    index = staged / "index.md"
    index.write_text(index.read_text().replace("\n## ", f"{DEMOS}\n## ", 1))


def render(staged: Path, out: Path) -> None:
    """Build the site from staged pages.

    Raises:
        Abort: if a link is broken; the log says which.
    """
    (staged / "style.css").write_text(STYLE)
    checks = ("omitted_files", "absolute_links", "unrecognized_links", "anchors")
    settings = {
        "site_name": "election-bench",
        "nav": navigation((staged / "index.md").read_text()),
        "not_in_nav": "/*/**\n!/studies/**",
        # highlight.js needs a CDN, and a sticky navigation scrolls the search box out of view
        "theme": {"name": "readthedocs", "highlightjs": False, "navigation_depth": 2, "sticky_navigation": False},
        "extra_css": ["style.css"],
        "markdown_extensions": ["md_in_html"],
        "use_directory_urls": False,
        "strict": True,
        "validation": dict.fromkeys(checks, "warn"),
    }
    config = load_config(io.StringIO(json.dumps(settings)), docs_dir=str(staged), site_dir=str(out.resolve()))
    config.mdx_configs["toc"] = {"slugify": lambda title, _: heading_anchor(title)}
    build(config)


def main() -> None:
    """Build the site in build/pages."""
    out = ROOT / "build" / "pages"
    logging.basicConfig(format="%(message)s")
    with TemporaryDirectory() as name:
        staged = Path(name)
        stage(ROOT, staged)
        stage_demos(staged)
        try:
            render(staged, out)
        except Abort as error:
            sys.exit(error.message)
    # Browsers do not let a page that was opened as a file load the search index
    print(f"To read it, run this and open http://127.0.0.1:8000\n{SERVE}")


if __name__ == "__main__":
    main()
