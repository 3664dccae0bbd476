"""Commands that run in the test's own process, which is cheaper than starting one."""

import io
from contextlib import chdir, redirect_stderr, redirect_stdout
from pathlib import Path
from unittest.mock import patch

from click.testing import CliRunner, Result

from bench.__main__ import run_cli
from bench.cli import cli
from tests import ROOT


def capture(*words: str) -> tuple[int, str, str]:
    """Run a command as the program does, and return its exit code, its output and its standard error."""
    out, err = io.StringIO(), io.StringIO()
    with patch("sys.argv", ["election-bench", *words]), redirect_stdout(out), redirect_stderr(err):
        try:
            code = run_cli()
        except SystemExit as end:
            code = end.code
    return code, out.getvalue(), err.getvalue()


def refusal(*words: str, cwd: Path = ROOT) -> str:
    """Run a command that must refuse its input, and return its one line without the program's name."""
    with chdir(cwd):
        code, out, err = capture(*words)
    assert (code, out) == (2, ""), err
    (line,) = err.splitlines()
    assert line.startswith("election-bench: ")
    return line.removeprefix("election-bench: ")


def invoke(*words: str) -> Result:
    """Run a command. Its refusal is the result's `exception`."""
    return CliRunner().invoke(cli, words)


def succeed(*words: str) -> Result:
    """Run a command that must exit with 0."""
    done = CliRunner().invoke(cli, words, catch_exceptions=False)
    assert done.exit_code == 0, done.output
    return done
