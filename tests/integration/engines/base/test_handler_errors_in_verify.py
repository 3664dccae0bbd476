"""`verify` reports an algorithm that raises an exception as the engines do."""

from pathlib import Path

from tests.helpers.commands import run_command
from tests.helpers.handler_errors import PLANTED, line_of
from tests.helpers.nightly import parametrize


@parametrize(("node_class", "says", "where"), PLANTED[:2], nightly=PLANTED, ids=[it.__name__ for it, _, _ in PLANTED])
def test_verify_says_so_too(node_class: type, says: str, where: str, tmp_path: Path) -> None:
    words = (
        "election-bench",
        "verify",
        "-a",
        f"tests.helpers.nodes:{node_class.__name__}",
        "-n",
        "2",
        "-o",
        str(tmp_path / "witness"),
    )
    done = run_command(*words, environment={"COLUMNS": "200"})
    assert done.returncode == 1
    line = f" (nodes.py, line {line_of(node_class, where)})" if where else ""
    problem = says.removesuffix(" at on_start").partition(" at ")[0].rstrip(",").replace("sent", "sends", 1)
    assert f"{problem}{line}" in done.stdout or f"{says}{line}" in done.stderr
