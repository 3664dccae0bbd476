"""A newcomer types the commands of the README, and of the pages that need no other page, in a fresh clone.

All of it happens as an ordinary user, in folders with blanks in their names, on a terminal of 80 columns.
"""

import fcntl
import os
import pty
import pwd
import re
import shutil
import struct
import subprocess
import tempfile
import termios
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

import pytest

from bench.tools.docs.pages import FILE, copy_linked_files, shorten
from tests import BIN, ROOT

WIDTH = 80
BLOCK = re.compile(r"^```(python|toml|console|sh|yaml)\n(.*?)^```$", re.MULTILINE | re.DOTALL)
NOBODY = pwd.getpwnam("nobody")
USER = {"user": NOBODY.pw_uid, "group": NOBODY.pw_gid, "extra_groups": []} if os.geteuid() == 0 else {}
FEW = "-k 'what_a_page_links or printed'"  # of the tests: all of them would take too long here


class Newcomer:
    """An ordinary user who has cloned the repository and types commands on a terminal."""

    def __init__(self, home: Path) -> None:
        self.home, self.clone = home, home / "my clone"
        self.path = os.pathsep.join(folder for folder in os.environ["PATH"].split(os.pathsep) if folder != str(BIN))
        check = "import ensurepip, sys; sys.exit(sys.version_info < (3, 11))"
        names = ("python3.13", "python3.12", "python3.11", "python3", "/usr/bin/python3")
        self.python = next(name for name in names if self.run(f"{name} -c '{check}'", home)[1] == 0)

    def run(self, command: str, folder: Path, **environment: str) -> tuple[str, int]:
        """Type a command; returns what it prints, and its exit code."""
        ours, theirs = pty.openpty()
        fcntl.ioctl(theirs, termios.TIOCSWINSZ, struct.pack("HHHH", 24, WIDTH, 0, 0))
        kept = {name: value for name, value in os.environ.items() if name.startswith(("PIP_", "SSL_", "UV_"))}
        given = {"HOME": str(self.home), "PATH": self.path, "LANG": "C.UTF-8", "TERM": "xterm"}
        process = subprocess.Popen(
            ["bash", "-c", command],
            cwd=folder,
            env={**kept, **given, **environment},
            stdin=subprocess.DEVNULL,
            stdout=theirs,
            stderr=theirs,
            **USER,
        )
        os.close(theirs)
        printed = b""
        with open(ours, "rb", buffering=0) as terminal, suppress(OSError):  # it ends with an error when nobody writes
            while part := terminal.read(1 << 16):
                printed += part
        return printed.decode().replace("\r\n", "\n"), process.wait()

    def type(self, command: str, folder: Path, code: int = 0, **environment: str) -> str:
        """Type a command and check how it ends; returns what it prints."""
        printed, ended = self.run(command, folder, **environment)
        if "nothing can run here" in printed:  # the line says what to install
            code = 2
        assert ended == code, f"{command}\n{printed}"
        assert "Traceback" not in printed, f"{command}\n{printed}"
        return printed


@pytest.fixture(scope="module")
def newcomer() -> Iterator[Newcomer]:
    """A newcomer with a fresh clone."""
    home = Path(tempfile.mkdtemp(prefix="my lab "))
    try:
        subprocess.run(["git", "clone", "--quiet", ROOT, home / "my clone"], check=True)
        if USER:
            subprocess.run(["chown", "-R", f"{USER['user']}:{USER['group']}", home], check=True)
        yield Newcomer(home)
    finally:
        shutil.rmtree(home)


def find_commands(text: str, folder: Path) -> Iterator[tuple[str, int]]:
    """The commands of a page, each with the exit code that the page shows. The files of the page are written on the way."""
    for kind, body in BLOCK.findall(text):
        if kind in ("python", "toml") and (name := FILE.match(body)):
            (folder / name[1]).write_text(body)
        elif kind == "console":
            for shown in re.split(r"^\$ ", body, flags=re.MULTILINE)[1:]:
                code = re.search(r"^\[exit code (\d+)\]$", shown, re.MULTILINE)
                yield shown.partition("\n")[0], int(code[1]) if code else 0
        elif kind == "sh":
            yield from ((line, 0) for line in body.splitlines())
        elif kind == "yaml":
            yield from ((line, 0) for line in re.findall(r"run: (election-bench .*)", body))


def test_every_command_of_the_readme_ends_as_it_says(newcomer: Newcomer) -> None:
    text = (newcomer.clone / "README.md").read_text()
    copy_linked_files(text, newcomer.clone)
    for command, code in find_commands(text, newcomer.clone):
        command = re.sub("^make bench ", "make bench-quick ", command)  # the same steps, with fewer trials
        command = re.sub("^make ", f"make PYTHON={newcomer.python} ", command)
        command = re.sub("^election-bench ", ".venv/bin/election-bench ", command)  # the README adds that to PATH
        newcomer.type(command, newcomer.clone, code, PYTEST_ADDOPTS=FEW)


@pytest.mark.parametrize("page", ["choose", "teach", "try"])
def test_every_command_of_a_page_ends_as_it_says(newcomer: Newcomer, page: str) -> None:
    clone = newcomer.clone
    newcomer.type(f"make PYTHON={newcomer.python} .venv/installed", clone)
    given = {"PATH": f"{clone}/.venv/bin{os.pathsep}{newcomer.path}", "GITHUB_STEP_SUMMARY": "summary.md"}
    text = (clone / "bench" / "docs" / f"{page}.md").read_text()
    copy_linked_files(text, clone)
    if page == "try":  # as the page says
        newcomer.type("pip install -q redis pytest", clone, **given)
    for command, code in find_commands(text, clone):
        is_long = code == 0 and re.match("election-bench (run|try) ", command)
        newcomer.type(shorten(command) if is_long else command, clone, code, **given)
