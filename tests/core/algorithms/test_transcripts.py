"""Whole elections, event by event: each file of `transcripts/` holds commands, and below each what it prints.

A case is a comment, a `trace` command and its output, and an empty line ends it. To add a case, write the comment and
the command. Then, as after an intended change of behaviour, run `make accept`, and check in the diff that each comment
still holds.

A transcript shows no writes to stable storage, and heartbeats only if they are on its critical path. Test those on a
single node, as `test_raft.py` does.
"""

import re
import shlex
from pathlib import Path

import pytest

from tests.conftest import Expect
from tests.helpers.in_process import succeed

TRANSCRIPTS = sorted(Path(__file__).with_name("transcripts").glob("*.txt"))
# A command, and its output up to the next empty line
COMMAND = re.compile(r"^\$ election-bench (.*)\n?(?:.+\n?)*", re.MULTILINE)


def replay(command: re.Match[str]) -> str:
    """Return a command with the output that it has now."""
    output = succeed(*shlex.split(command[1])).stdout
    return f"$ election-bench {command[1]}\n{output}"


@pytest.mark.parametrize("path", TRANSCRIPTS, ids=lambda path: path.stem)
def test_the_nodes_do_what_the_transcript_says(path: Path, expect: Expect) -> None:
    replayed, commands = COMMAND.subn(replay, path.read_text(encoding="utf-8"))
    assert commands, "no line begins with `$ election-bench`"
    expect(path, replayed)
