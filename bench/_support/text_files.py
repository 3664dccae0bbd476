"""Read users' text files, however an editor or a spreadsheet has saved them."""

import codecs
import os
import re
from pathlib import Path
from typing import Any

from bench.errors import BadInputError, LoadError

MAX_FILE_BYTES = 50_000_000
MAX_COMMAS = 4  # in one path of a list
MAX_NESTING = 100  # the parsers of TOML and JSON recurse
# The tokens of TOML and JSON that decide how deep a value is
NESTING_TOKEN = re.compile(
    r"""(?P<opens>[\[{]) | (?P<closes>[\]}])
    | "{3}[\s\S]*?"{3} | '{3}[\s\S]*?'{3} | "(?:[^"\\\n]|\\.)*+"? | '[^'\n]*'? | \#.*
    | (?P<dotted>[\w-]++(?:\.[\w-]++)*+)
    """,
    re.VERBOSE,
)

# Magic numbers of binary files, with what to tell the user
BINARY_SIGNATURES = {
    b"PK\x03\x04": "an archive; unpack it first",
    b"%PDF": "a document; save its text as a plain file",
    b"\x1f\x8b": "an archive; unpack it first",
}


def to_utf8(data: bytes) -> bytes:
    """Convert UTF-16 to UTF-8, and remove a byte-order mark."""
    if data.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)):
        data = data.decode("utf-16", "replace").encode()
    return data.removeprefix(codecs.BOM_UTF8)


def read_text(path: Path, fallback: str | None = None) -> str:
    """Read a text file, and normalize its line endings to LF.

    `fallback` is the encoding of a file that is not in UTF-8 or UTF-16.

    Raises:
        ValueError: with the first line that is not UTF-8, or if the file is too large.
    """
    with path.open("rb") as file:
        data = file.read(MAX_FILE_BYTES + 1)
    if len(data) > MAX_FILE_BYTES:
        raise ValueError(f"it is larger than {MAX_FILE_BYTES // 10**6} MB; keep a part")
    return decode_text(data, fallback)


def check_nesting(text: str) -> None:
    """Raise ValueError if TOML or JSON is nested more than `MAX_NESTING` levels deep."""
    depth = 0
    for token in NESTING_TOKEN.finditer(text):
        if token["opens"]:
            depth += 1
        elif token["closes"]:
            depth -= 1
        dots = (token["dotted"] or "").count(".")
        if depth + dots > MAX_NESTING:
            line = text.count("\n", 0, token.start()) + 1
            raise ValueError(f"line {line} is nested too deeply; use at most {MAX_NESTING} levels")


def read_toml(path: Path) -> dict[str, Any]:
    """Parse a TOML file. A ValueError names the invalid line."""
    import tomllib  # node processes do not need it

    text = read_text(path)
    check_nesting(text)
    return tomllib.loads(text)


def explain_json(data: bytes, error: Exception) -> str:
    """Return a JSON error message with a line number instead of a byte offset."""
    reason = str(error)
    found = re.search(r" ?\(byte (\d+)\)", reason)
    if found is None:
        return reason
    before = to_utf8(data)[: int(found[1])]
    line = before.count(b"\n") + 1
    return f"line {line}: {reason.replace(found[0], '')}"


def decode_text(data: bytes, fallback: str | None = None) -> str:
    """Decode the content of a file as `read_text` does."""
    for begin, what in BINARY_SIGNATURES.items():
        if data.startswith(begin):
            raise ValueError(f"it is {what}")
    data = to_utf8(data)
    try:
        text = data.decode()
    except UnicodeDecodeError as error:
        if fallback:
            return decode_text(data.decode(fallback).encode())
        lines = data[: error.start].splitlines()
        line = len(lines) or 1
        raise ValueError(f"line {line} is not in UTF-8; save it as UTF-8") from None
    return text.replace("\r\n", "\n").replace("\r", "\n")


def expand_home(text: str) -> str:
    """Expand each `~` that begins a path, also inside a list.

    The shell does not expand it in `--out=~/runs`.
    """
    return re.sub(r"(?<![^,:=])~[^/,:=]*", lambda found: os.path.expanduser(found[0]), text)


def split_list(text: str) -> list[str]:
    """Split a list into stripped words at its commas, except those of a path that exists."""
    words = list[str]()
    for word in text.split(","):
        words.append(word)
        if "." not in word and not os.path.dirname(word):
            continue  # no path ends so
        for count in range(2, min(len(words), MAX_COMMAS + 1) + 1):
            if _continues_path(",".join(words[-count:-1]), word):
                words[-count:] = [",".join(words[-count:])]
                break
    return [word.strip() for word in words]


def _continues_path(begun: str, word: str) -> bool:
    """Return whether the comma before `word` lies in the name of a directory or a file."""
    # The rest of that name, up to a separator of directories or a `:Class`
    rest = re.split(r"[/\\]|:(?=[\w.]+$)", word)[0]
    path = os.path.expanduser(f"{begun.lstrip()},{rest}")
    if os.path.dirname(word):
        return os.path.isdir(path) and not os.path.isdir(rest.strip())
    return os.path.isfile(path) and not os.path.isfile(rest.strip())


def explain_unreadable(path: str | Path, error: OSError) -> str:
    """Return why a file that the user named could not be opened."""
    name = repr(str(path))
    if os.path.isdir(path):
        return f"{name} is a directory; name a file"
    if not isinstance(error, FileNotFoundError):
        return f"cannot read {name}: {error.strerror}"
    if os.path.islink(path):
        return f"{name} is a link to {os.readlink(path)!r}, which does not exist"
    return f"there is no file {name}"


def check_exists(path: str | Path) -> None:
    """Raise a LoadError with the reason if a path leads nowhere."""
    try:
        os.stat(path)
    except OSError as error:
        raise LoadError(explain_unreadable(path, error)) from None


def check_reachable(option: str, path: Path) -> None:
    """Refuse a path of which the system cannot tell whether it exists."""
    try:
        path.stat()
    except (FileNotFoundError, NotADirectoryError):
        return
    except OSError as error:
        raise BadInputError(f"--{option}: cannot access {str(path)!r}: {error.strerror}") from None


def check_writable(option: str, path: Path) -> None:
    """Check that `path` is writable, before a command does the work that it will store."""
    check_reachable(option, path)
    folder = path.absolute().parent
    if not folder.is_dir():
        where = f"there is no folder {str(path.parent)!r}"
        raise BadInputError(f"--{option}: {where} to write {str(path)!r} into")
    if path.is_dir():
        raise BadInputError(f"--{option}: {str(path)!r} is a directory; name a file")
    changed = path if path.exists() else folder
    if not os.access(changed, os.W_OK):
        hint = "name a file where you may write"
        raise BadInputError(f"--{option}: {str(path)!r} cannot be written; {hint}")


UNPRINTABLE = re.compile(r"[^\t\n\x20-\x7e\xa0-\ud7ff\ue000-\ufffd\U00010000-\U0010ffff]")


def escape_controls(text: str) -> str:
    """Replace control characters, such as ANSI colors, with visible escapes.

    XML cannot contain them.
    """
    return UNPRINTABLE.sub(lambda found: ascii(found[0])[1:-1], text)
