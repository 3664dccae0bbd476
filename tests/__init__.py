"""Tests of election-bench; CONTRIBUTING.md says which directory a test belongs in."""

import os
import sys
from pathlib import Path

ROOT = Path(__file__).parent.parent
BIN = Path(sys.executable).parent

os.environ["PATH"] = f"{BIN}{os.pathsep}{os.environ['PATH']}"  # as the documentation asks for it
# A directory without Python files, so that the tests pass whatever a user has added to algorithms/
os.environ["ELECTION_BENCH_TEST_ALGORITHMS"] = str(ROOT / "results")
