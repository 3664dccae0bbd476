"""Read users' text files, however an editor or a spreadsheet has saved them.

Use `decode_text` wherever the bytes of such a file become text. Take a checksum of the bytes, and
not of the text.
"""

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

# Latin-1 has a character for every byte, so that no file is refused for one letter in a comment.
# Windows-1252 lacks five, among them the ü of a German console
ENCODINGS = ["utf_8", "utf_16", "cp1252", "latin_1"]


def decode_text(data: bytes) -> str:
    """Decode a file in the first of `ENCODINGS` that fits, and normalize its line endings to LF."""
    from charset_normalizer import from_bytes  # 9 ms and 1.7 MB, which only a reader should pay

    # With an empty sample, and no regard for a declared encoding, only validity decides. By its
    # statistics, the library took 59 of 3,000 short UTF-8 texts with symbols for something else
    match = from_bytes(
        data, steps=1, chunk_size=0, cp_isolation=ENCODINGS, preemptive_behaviour=False
    ).best()
    assert match is not None
    return str(match).replace("\r\n", "\n").replace("\r", "\n")


def read_text(path: Path) -> str:
    """Read and decode a text file, or raise ValueError if it is too large."""
    with path.open("rb") as file:
        data = file.read(MAX_FILE_BYTES + 1)
    if len(data) > MAX_FILE_BYTES:
        raise ValueError(f"it is larger than {MAX_FILE_BYTES // 10**6} MB; keep a part")
    return decode_text(data)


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


def explain_json(text: str, error: Exception) -> str:
    """Return a JSON error message with a line number instead of a byte offset."""
    reason = str(error)
    found = re.search(r" ?\(byte (\d+)\)", reason)
    if found is None:
        return reason
    before = text.encode()[: int(found[1])]
    line = before.count(b"\n") + 1
    return f"line {line}: {reason.replace(found[0], '')}"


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


UNPRINTABLE = re.compile(r"[\x00-\x08\x0b-\x1f\x7f-\x9f\ud800-\udfff\ufffe\uffff]")


def escape_controls(text: str) -> str:
    """Replace control characters, such as ANSI colors, with visible escapes.

    XML cannot contain them.
    """
    return UNPRINTABLE.sub(lambda found: ascii(found[0])[1:-1], text)
