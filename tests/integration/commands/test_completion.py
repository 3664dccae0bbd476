"""Shell completion knows commands, algorithms, faults, profiles and engines."""

import pytest
from click.shell_completion import ShellComplete

from bench.cli import cli
from tests.helpers.commands import run_command


def complete(line: str) -> list[tuple[str, str]]:
    """Return the type and the value of each completion of a line's last word."""
    *words, last = line.split(" ")
    items = ShellComplete(cli, {}, "election-bench", "_COMPLETE").get_completions(words, last)
    return [(item.type, item.value) for item in items]


@pytest.mark.parametrize(
    ("line", "expected"),
    [
        ("run -a bull", ["bully"]),
        ("run --json -a ring,chang", ["ring,chang_roberts"]),
        ("run -a etcd-lease", ["etcd-lease"]),
        ("verify -a bull", ["bully"]),
        ("regress --algorithms bull", ["bully"]),
        ("trace -f none,leader-", ["none,leader-crash", "none,leader-leave"]),
        ("run -f loss:0.1+parti", ["loss:0.1+partition"]),
        ("run --profile qu", ["quick"]),
        ("run -e si", ["simulate"]),
    ],
)
def test_the_last_item_of_a_value_is_completed(line: str, expected: list[str]) -> None:
    assert complete(line) == [("plain", value) for value in expected]


@pytest.mark.parametrize("line", ["run -a ./my", "verify -a etcd-lease", "run --profile ./my", "run -o res"])
def test_anything_else_is_completed_as_a_path(line: str) -> None:
    assert complete(line) == [("file", line.split()[-1])]


def test_shell_completes_the_name_of_a_command() -> None:
    asked = {"_ELECTION_BENCH_COMPLETE": "bash_complete", "COMP_WORDS": "election-bench re", "COMP_CWORD": "1"}
    done = run_command("election-bench", environment=asked)
    assert (done.returncode, done.stderr) == (0, "")
    assert set(done.stdout.split()) == {"plain,regress", "plain,replay", "plain,report"}
