"""Explain why the kernel refuses to execute a program.

Its own error often says that a file is missing, and means the interpreter.
"""

import os
from errno import ENOEXEC
from typing import TYPE_CHECKING

from bench._support.host.platforms import IS_LINUX

if TYPE_CHECKING:
    from subprocess import CalledProcessError

BYTE_ORDER_MARK = b"\xef\xbb\xbf"  # some editors put it before the text
LINE_ENDING_HINT = "save it with Unix line ends"
EXAMPLE_SHEBANG = "#!/usr/bin/env node"
# Files that users submit instead of source code, by extension
NON_CODE_FORMATS = {
    ".ipynb": "is a notebook; save its code as a .py file",
    **dict.fromkeys(
        (".zip", ".gz", ".tar", ".tgz", ".7z", ".rar"),
        "is an archive; unpack it, and name the .py file in it",
    ),
    **dict.fromkeys(
        (".pdf", ".doc", ".docx", ".odt", ".rtf", ".html"),
        "is a document; save its code as a .py file",
    ),
}


def explain_format(path: str) -> str:
    """Return why `path` is not code (a directory, a document), or an empty string."""
    if os.path.isdir(path):
        return f"{path} is a folder; name a file in it, such as {os.path.join(path, 'elect.py')}"
    _, ending = os.path.splitext(path)
    what = NON_CODE_FORMATS.get(ending.lower())
    return f"{path} {what}" if what else ""


def is_on_noexec_mount(path: str) -> bool:
    """Return whether a program is on a file system that is mounted noexec; only Linux says so."""
    return IS_LINUX and bool(os.statvfs(path).f_flag & os.ST_NOEXEC)


def read_first_line(path: str) -> bytes:
    """Return the first line of a file, up to 200 bytes."""
    with open(path, "rb") as file:
        return file.readline(200)


def has_crlf_shebang(path: str) -> bool:
    r"""Return whether a script's `#!` line ends in CRLF.

    `env` then looks for an interpreter such as `node\\r`.
    """
    first = read_first_line(path)
    return first.startswith(b"#!") and first.endswith(b"\r\n")


def explain_exec_error(path: str, error: OSError) -> str:
    """Return why executing `path` failed with `error`, and the remedy."""
    if is_on_noexec_mount(path):
        reason = "its disk is mounted so that no program on it can start (noexec)"
        return f"{reason}; copy it to another one"
    first = read_first_line(path)
    if first.startswith(BYTE_ORDER_MARK):
        return "it begins with a byte-order mark, before #!; save it as UTF-8 without one"
    if first.startswith(b"#!"):
        words = first[2:].strip(b" \t\n").split(b" ")
        interpreter = words[0].decode(errors="replace")
        if not os.path.exists(interpreter):
            hint = LINE_ENDING_HINT if has_crlf_shebang(path) else "install that, or name another"
            return f"its first line asks for {interpreter!r}, which does not exist; {hint}"
    elif error.errno == ENOEXEC:
        if b"\0" in first:
            return "it was built for another system; build it here"
        return f"it has no first line that names its language, such as {EXAMPLE_SHEBANG}"
    return str(error.strerror)


def explain_command_error(error: "OSError | CalledProcessError") -> str:
    """Say how a command failed, with its last line on standard error, which was read as text."""
    if isinstance(error, OSError):
        return f"does not start: {error.strerror}"
    last = error.stderr.strip().splitlines()[-1:]
    return ": ".join([f"exits with code {error.returncode}", *last])
