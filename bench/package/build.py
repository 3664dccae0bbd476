"""Build a wheel whose only top-level name is `election_bench`.

A checkout has `bench`, `algorithms` and `results` at its top level, but an installation must not
claim such names. So the packages move below `election_bench`, with their source unchanged. The
files from outside them that the documentation and reports need go below `bench/docs/`, and the
links of its pages are rewritten to match.
"""

import os
import re
import shutil
from pathlib import Path

from setuptools.command.build_py import build_py
from setuptools.command.egg_info import egg_info

API = "election_bench"
DOCS = Path("bench/docs")
PACKAGES = ("bench", "algorithms")
QUOTED_RUNS = Path("results/systems")  # `report --advice` reads them
LINK = re.compile(r"(?<=\]\()[^)#:]+(?=[)#])")  # the path of a relative Markdown link
OWN_IMPORT = re.compile(r"^( *from )((?:bench|algorithms)\b[\w.]*)(?= import )", re.MULTILINE)


def link_target(page: Path, link: str) -> Path:
    """Return the file to which a link on `page` leads, relative to the checkout."""
    return Path(os.path.normpath(page.parent / link))


def installed_path(file: Path) -> Path:
    """Return where a file of the checkout lies below an installed `election_bench`."""
    return file if file.parts[0] in PACKAGES else DOCS / file


def bundled_files() -> set[Path]:
    """Return the pages of the manual, all that they link at any depth, and the quoted runs."""
    found: set[Path] = set()
    waiting = [*DOCS.rglob("*.md"), *QUOTED_RUNS.glob("*.*")]
    while waiting:
        file = waiting.pop()
        if file in found or not file.is_file():
            continue
        found.add(file)
        if file.suffix == ".md":
            waiting += [link_target(file, link) for link in LINK.findall(file.read_text("utf-8"))]
    return found


def relink(page: Path) -> str:
    """Return the text of a page with links that work in an installation."""

    def move(link: re.Match[str]) -> str:
        target = installed_path(link_target(page, link[0]))
        return os.path.relpath(target, installed_path(page).parent)

    return LINK.sub(move, page.read_text("utf-8"))


def write_stubs(package: Path) -> None:
    """Let type checkers follow the imports of the API, which name `bench` and `algorithms`.

    A stub is the source with those imports leading below `election_bench`. The API gets one, and
    so do the modules that it imports and those of the model.
    """
    api = package / "__init__.py"
    files = {api, *package.glob("algorithms/*.py")}
    for _, module in OWN_IMPORT.findall(api.read_text("utf-8")):
        files.add(package.joinpath(*module.split(".")).with_suffix(".py"))
    for file in files:
        stub = OWN_IMPORT.sub(rf"\1{API}.\2", file.read_text("utf-8"))
        file.with_suffix(".pyi").write_bytes(stub.encode())


class BuildOnePackage(build_py):
    """The `build_py` step of setuptools, which also arranges the installed package."""

    def get_source_files(self) -> list[str]:
        """List the files of a source distribution."""
        bundled = [str(file) for file in sorted(bundled_files())]
        modules = super().get_source_files()  # type: ignore[no-untyped-call]
        return [*modules, *bundled, "bench/package/build.py"]

    def run(self) -> None:
        if self.editable_mode:
            super().run()
            return
        # The wheel would hold all that an earlier build has left
        for name in (API, *PACKAGES):
            shutil.rmtree(Path(self.build_lib, name), ignore_errors=True)
        super().run()
        package = Path(self.build_lib, API)
        for name in PACKAGES:
            Path(self.build_lib, name).rename(package / name)
        for file in bundled_files():
            copy = package / installed_path(file)
            copy.parent.mkdir(parents=True, exist_ok=True)
            copy.write_bytes(relink(file).encode() if file.suffix == ".md" else file.read_bytes())
        write_stubs(package)


class NameOnePackage(egg_info):
    """The `egg_info` step of setuptools, which would list the checkout's top-level names."""

    def run(self) -> None:
        super().run()
        Path(self.egg_info, "top_level.txt").write_text(f"{API}\n")
