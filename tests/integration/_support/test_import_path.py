"""Files of users may have any name: they never take the place of a module that Python or this suite needs."""

import subprocess
import sys
from pathlib import Path

import pytest

from tests import ROOT
from tests.helpers.nightly import parametrize

ROLL_CALL = ROOT / "bench" / "docs" / "programs" / "rollcall.py"
COMMAND = Path(sys.executable).with_name("election-bench")  # as it is installed
OURS = {"bench", "algorithms", "election_bench", "msgspec", "numpy", "pandas", "click", "rich", "jinja2", "matplotlib"}
OURS |= {"charset_normalizer"}
OURS |= {"pyarrow", "numexpr", "bottleneck", "IPython", "PIL", "lxml", "cffi"}  # what libraries use if it is there
SMALL = ("-a", "token.py:RollCall", "-n", "3")


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A folder with a file for each name that must not be loaded from there."""
    found = tmp_path_factory.mktemp("names")
    for name in OURS | sys.stdlib_module_names:
        (found / f"{name}.py").write_text(f"raise SystemError('the wrong {name}')\n")
    (found / "token.py").write_bytes(ROLL_CALL.read_bytes())
    return found


def start(folder: Path, *words: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run([COMMAND, *words], capture_output=True, text=True, cwd=folder, timeout=120, check=False)


@parametrize(
    "words",
    [("run", *SMALL, "-f", "none", "-t", "1", "--no-report", "-o", "real")],
    nightly=[
        ("run", *SMALL, "-f", "none", "-t", "1", "-e", "simulate", "-o", "simulated"),
        ("trace", *SMALL, "-e", "simulate", "-o", "trace.svg"),
        ("verify", *SMALL, "--crashes", "0"),
        ("verify", "--conformance", "t*ken.py:RollCall"),
        ("regress", "-a", "token.py:RollCall"),
    ],
    ids=lambda words: " ".join(words[:2]),
)
def test_a_file_with_the_name_of_a_module_harms_no_command(folder: Path, words: tuple[str, ...]) -> None:
    done = start(folder, *words)
    assert "the wrong" not in done.stdout + done.stderr
    assert done.returncode == 0, done.stderr


@parametrize(
    ("text", "says"),
    [
        (
            ROLL_CALL.read_text().replace("self.heard = {self.id}", "__import__('os')._exit(0)"),
            "it ended Python in the check",
        )
    ],
    nightly=[("import os\nos._exit(0)\n", "line 2: ")],
    ids=["when loaded", "in a check"],
)
def test_a_file_that_ends_python_passes_no_check(tmp_path: Path, text: str, says: str) -> None:
    (tmp_path / "hard.py").write_text(text)
    done = start(tmp_path, "verify", "--conformance", "*.py:RollCall")
    assert done.returncode == int(bool(says))
    assert says in done.stdout
