"""A command that has a verdict ends with one, also if an exception ends it."""

import json
from collections.abc import Callable

import click
import pytest

from bench.__main__ import run_cli
from bench.cli import cli
from bench.errors import AlgorithmError, BadInputError, HarnessError

COMMANDS = ["regress", "compare one two", "verify", "try -- true"]
Fail = Callable[[str, Exception], tuple[int, str, str]]


@pytest.fixture
def fail(monkeypatch: pytest.MonkeyPatch, capfd: pytest.CaptureFixture[str]) -> Fail:
    """Return a function that runs a command whose body raises, and returns the exit code, stdout and stderr."""
    monkeypatch.delenv("ELECTION_BENCH_TRACEBACK", raising=False)

    def run(line: str, error: Exception) -> tuple[int, str, str]:
        def body(**_options: object) -> None:
            raise error

        command = cli.commands[line.split()[0]]
        monkeypatch.setattr(command, "callback", body)
        if not any("--json" in option.opts for option in command.params):
            monkeypatch.setattr(command, "params", [*command.params, click.Option(["--json"], is_flag=True)])
        monkeypatch.setattr("sys.argv", ["election-bench", *line.split()])
        code = run_cli()
        return code, *capfd.readouterr()

    return run


@pytest.mark.parametrize("line", COMMANDS)
@pytest.mark.parametrize("error", [HarnessError("planted"), KeyError("planted"), EOFError("planted\nin two lines")])
def test_an_internal_error_is_the_verdict_error(fail: Fail, line: str, error: Exception) -> None:
    code, out, _ = fail(line, error)
    (last,) = out.splitlines()
    assert code == 3
    assert last.startswith("ERROR: ")
    assert "planted" in last

    name, _, rest = line.partition(" ")
    code, out, err = fail(f"{name} --json {rest}", error)
    assert code == 3
    assert json.loads(out) == {"verdict": "ERROR", "reason": last.removeprefix("ERROR: ")}
    assert err.splitlines()[-1] == last


def test_an_algorithm_that_raises_is_the_verdict_fail(fail: Fail) -> None:
    assert fail("verify", AlgorithmError("planted"))[:2] == (1, "FAIL: planted\n")


def test_an_option_of_the_tried_program_does_not_ask_for_json(fail: Fail) -> None:
    assert fail("try ./worker --json", HarnessError("planted"))[1].startswith("ERROR: ")


@pytest.mark.parametrize(("line", "error"), [("verify", BadInputError("planted")), ("run", HarnessError("planted"))])
def test_bad_input_and_other_commands_have_no_verdict(fail: Fail, line: str, error: Exception) -> None:
    _, out, err = fail(line, error)
    assert (out, err.count("\n")) == ("", 1)
