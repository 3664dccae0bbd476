"""Whole elections, event by event: each file of `transcripts/` holds commands, and below each what it prints.

`pytest tests/core/algorithms/test_transcripts.py --rewrite` writes the output again.
"""

import re
import shlex
from pathlib import Path

import pytest

from tests.helpers.in_process import succeed

TRANSCRIPTS = sorted(Path(__file__).with_name("transcripts").glob("*.txt"))
# A command, and its output up to the next empty line
COMMAND = re.compile(r"^\$ election-bench (.*)\n?(?:.+\n?)*", re.MULTILINE)


def replay(command: re.Match[str]) -> str:
    """Return a command with the output that it has now."""
    output = succeed(*shlex.split(command[1])).stdout
    return f"$ election-bench {command[1]}\n{output}"


@pytest.mark.parametrize("path", TRANSCRIPTS, ids=lambda path: path.stem)
def test_the_nodes_do_what_the_transcript_says(path: Path, pytestconfig: pytest.Config) -> None:
    recorded = path.read_text(encoding="utf-8")
    replayed, commands = COMMAND.subn(replay, recorded)
    assert commands, "no line begins with `$ election-bench`"
    if pytestconfig.option.rewrite:
        path.write_text(replayed, encoding="utf-8", newline="\n")
    else:
        assert replayed == recorded, "if the change is intended, run this test with --rewrite, and read the diff"
