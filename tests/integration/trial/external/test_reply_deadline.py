"""The time limit on a program's line is a deadline, whatever it prints meanwhile."""

import sys
from pathlib import Path

import pytest

from bench.trial.external.process import Process, ProgramError

# A line that would be complete after 3 s, without ever being silent for long
DRIPS = f"""#!{sys.executable}
import os, time
for _ in range(300):
    os.write(1, b".")
    time.sleep(0.01)
os.write(1, b"\\n")
"""


def test_a_line_that_drips_is_not_waited_for(tmp_path: Path) -> None:
    path = tmp_path / "drips"
    path.write_text(DRIPS)
    path.chmod(0o755)
    program = Process(str(path))
    try:
        with pytest.raises(ProgramError, match=r"within 0\.5 s"):
            program.read(0.5)
    finally:
        program.end()
