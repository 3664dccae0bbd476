"""The gate passes algorithms that it was not tuned on, and fails each of them on an extra send."""

import ast
from shutil import copytree

import pytest

from tests.helpers.commands import run_command
from tests.helpers.user_algorithms import DIRECTORY, USER_ALGORITHMS

SENDS = ("self.send(", "self.broadcast(", "super().on_election(")


def double_a_send(file):
    """Repeat the last statement of a file that sends."""
    lines = file.read_text().splitlines(keepends=True)
    statements = [node for node in ast.walk(ast.parse("".join(lines))) if isinstance(node, ast.Expr)]
    sends = [node for node in statements if ast.unparse(node).startswith(SENDS)]
    last = max(sends, key=lambda node: node.lineno)
    lines[last.lineno - 1 : last.end_lineno] *= 2
    file.write_text("".join(lines))


@pytest.mark.parametrize("name", USER_ALGORITHMS)
def test_only_an_extra_send_fails(name, tmp_path):
    file = copytree(DIRECTORY, tmp_path / "project") / USER_ALGORITHMS[name].relative_to(DIRECTORY)

    def regress(*words):
        return run_command("election-bench", "regress", "-a", str(file), "--baseline", "b.json", *words, cwd=tmp_path)

    assert regress("--update").returncode == 0
    unchanged = regress()
    assert unchanged.returncode == 0
    assert "out of date" not in unchanged.stdout
    # The sends may be in a mixin beside it
    files = [file, *sorted(file.parent.glob("*.py"))]
    double_a_send(next(path for path in files if any(send in path.read_text() for send in SENDS)))
    assert regress("--exitfirst").returncode == 1
