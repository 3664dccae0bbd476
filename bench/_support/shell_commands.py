"""Format commands that users can paste, matching how this program was started."""

import os
import re
import shlex
import sys
from importlib.util import find_spec
from pathlib import Path
from shutil import which

from bench._support.host.platforms import IS_WINDOWS
from bench._support.shared_paths import is_sharing, passes_root, share_path, share_text

NAME = "election-bench"
PROGRAM_FILE = f"{NAME}.exe" if IS_WINDOWS else NAME


def format_program(path: str) -> str:
    """Return how to type a program: its name if it is on PATH, otherwise its path."""
    program = Path(os.path.abspath(path))
    found = which(program.name)
    if found is not None and Path(os.path.abspath(found)) == program:
        return program.name
    if is_sharing():
        return _share_program(program)
    if program.is_relative_to(Path.cwd()):
        return format_argument(program.relative_to(Path.cwd()))
    return format_argument(path)


def _share_program(program: Path) -> str:
    """Return how to type a program where a run was started; by name if no short way leads there."""
    shared = share_path(program)
    if passes_root(shared):
        return program.name
    if shared.parts[0] == "~":
        # A shell expands no quoted tilde
        return f"~/{_quote(shared.relative_to('~').as_posix())}"
    return _quote(str(shared) if shared.parent.parts else f"./{shared}")


def read_uvx() -> list[str]:
    """Return the uvx command that started this program, or an empty list.

    Under uvx, only this process has the program on its PATH.
    """
    if "UV" not in os.environ:
        return []
    command = Path(f"/proc/{os.getppid()}/cmdline")
    words = command.read_text().split("\0")[:-1] if command.exists() else []
    if words[1:3] != ["tool", "uvx"]:
        return []
    # The last words are this program's own arguments
    given = len(sys.argv) - 1
    return ["uvx", *words[3 : len(words) - given]]


def format_invocation() -> str:
    """Return the command that starts this program again."""
    if sys.argv[0] == NAME:
        return NAME
    module = getattr(sys.modules["__main__"].__spec__, "name", "")
    if module in ("bench.__main__", "election_bench.__main__"):
        package, _, _ = module.partition(".")
        return f"{format_program(sys.executable)} -m {package}"
    uvx = read_uvx()
    if uvx:
        return format_arguments(*uvx)
    started = sys.argv[0]
    # For a script or a notebook
    if os.path.basename(started) not in (NAME, PROGRAM_FILE):
        started = sys.executable
    program = os.path.join(os.path.dirname(started), PROGRAM_FILE)
    if os.path.exists(program):
        return format_program(program)
    return f"{format_program(sys.executable)} -m election_bench"


def format_argument(word: object) -> str:
    """Quote one word for the shell. A `Path` never looks like an option."""
    if is_sharing():
        word = share_path(word) if isinstance(word, Path) else share_text(str(word))
    if isinstance(word, Path) and str(word).startswith("-"):
        word = f"./{word}"
    return _quote(str(word))


def _quote(word: str) -> str:
    return quote_for_windows(word) if IS_WINDOWS else shlex.quote(word)


def quote_for_windows(word: str) -> str:
    """Quote one word for cmd, which knows only double quotes; PowerShell accepts them, too."""
    if re.fullmatch(r"[\w+=:./\\-]+", word):
        return word
    # The program itself splits its command line, and takes a backslash before a quote for an escape
    escaped = re.sub(r'(\\+)(?="|$)', r"\1\1", word).replace('"', '""')
    return f'"{escaped}"'


def format_arguments(*words: object) -> str:
    """Quote words for the shell, and join them."""
    return " ".join(map(format_argument, words))


def format_command(*words: object) -> str:
    """Return a quoted command line of this program.

    In a clone it may be `.venv/bin/election-bench trace 'my run' 0`.
    """
    return f"{format_invocation()} {format_arguments(*words)}"


def split_command(line: str) -> list[str]:
    """Return the words that `format_arguments` has joined."""
    try:
        # In `quote_for_windows`, a backslash is a part of a path
        return shlex.split(line.replace("\\", "\\\\") if IS_WINDOWS else line)
    except ValueError:  # a manifest may be damaged
        return line.split()


def typed_command() -> str:
    """Return the command line as typed, for the manifest of a run."""
    return f"{NAME} {format_arguments(*sys.argv[1:])}"


def format_install_command(*packages: str) -> str:
    """Return the command that installs packages into this program's environment."""
    python = format_program(sys.executable)
    start = f"{python} -m pip install" if find_spec("pip") else f"uv pip install --python {python}"
    return f"{start} {format_arguments(*packages)}"
