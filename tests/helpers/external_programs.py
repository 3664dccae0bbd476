"""Build the example programs that act as nodes."""

import shutil
import subprocess
import sys
from pathlib import Path

from tests import ROOT
from tests.helpers.needs import need

SOURCES = ROOT / "bench" / "docs" / "programs"
PYTHON = Path(sys.executable).resolve()  # a first line of a script cannot name a path with a blank


def make_program(folder: Path, name: str) -> str:
    """One of the examples, a Chang-Roberts that misbehaves as its name says, or a Raft whose name begins with `ticking`."""
    path = folder / name
    if name == "elector.c":
        need("gcc")
        subprocess.run(["gcc", "-O2", "-Wall", "-Werror", "-o", path, SOURCES / "chang_roberts.c"], check=True)
    elif name == "elector.js":
        need("node")
        shutil.copy(SOURCES / "chang_roberts.js", path)
    else:
        source = (
            ROOT / "tests/integration/trial/external" / ("ticking.py" if name.startswith("ticking") else "faulty.py")
        )
        path.write_text(f"#!{PYTHON} -SE\n{source.read_text()}")
        path.chmod(0o755)
    return str(path)
