"""A first sign that Windows still works; `make test-windows` is the real test, and takes minutes."""

import subprocess
import sys

from tests import ROOT

IMPORTS = """
import os, select, sys
import multiprocessing.connection, psutil, subprocess  # these have their own code for Windows
sys.modules["resource"] = sys.modules["fcntl"] = None
del os.fork, select.poll, select.PIPE_BUF
import bench.cli, bench.commands.run, bench.play.main, bench.regress.main, bench.verify.conformance.main
"""


def test_commands_that_only_simulate_import_nothing_that_windows_lacks() -> None:
    done = subprocess.run([sys.executable, "-c", IMPORTS], cwd=ROOT, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
