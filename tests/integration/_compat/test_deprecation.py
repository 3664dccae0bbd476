"""An old import warns once, at the user's line, and names its replacement."""

import subprocess
import sys
from pathlib import Path

import pytest

PROGRAM = """\
import election_bench, election_bench.trial.row, bench.engines.base.fault_injector
import bench.engines.director
from bench import PageError
from bench.checks.growth import Growth
from bench.report.claims import Needs
from bench.services.probe.main import watch
import bench.engines.director, election_bench.engines.director
from bench import PageError
from election_bench import *
Results.at, Results.here, __import__("inspect").stack()
"""


def test_each_old_import_warns_once_and_no_public_name_does(tmp_path: Path) -> None:
    program = tmp_path / "old.py"
    program.write_text(PROGRAM)
    done = subprocess.run([sys.executable, program], capture_output=True, text=True, check=True)
    warnings = [line.removeprefix(f"{program}:") for line in done.stderr.splitlines() if "Warning" in line]
    expected = [
        (2, "bench.engines.director", "bench.engines.base.fault_injector"),
        (3, "bench.PageError", "bench.errors.AlgorithmError"),
        (4, "bench.checks.growth", "bench.regress.growth"),
        (5, "bench.report.claims", "election_bench.read(RUN).summary or `election-bench report RUN`"),
        (6, "bench.services.probe.main.watch", "election_bench.try_service"),
    ]
    assert warnings == [f"{line}: DeprecationWarning: {old} is deprecated; use {new}" for line, old, new in expected]


def test_a_name_that_never_existed_is_missing_from_the_public_package() -> None:
    with pytest.raises(ImportError, match="cannot import name 'Bully' from 'election_bench'"):
        from election_bench import Bully  # noqa: F401
