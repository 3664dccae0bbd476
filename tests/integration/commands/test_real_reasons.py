"""A message about a user's path or file names the cause that was found, in every command."""

import errno
import os
import subprocess
import sys
from pathlib import Path

import pytest

from bench import api
from bench._support.exec_errors import explain_command_error
from bench._support.text_files import split_list
from bench.cli import cli
from bench.errors import BadInputError
from bench.regress import show_side_by_side
from bench.regress.main import show_case
from bench.services.workload.endpoint_variables import make_endpoint
from tests import ROOT
from tests.helpers.needs import need
from tests.helpers.nightly import parametrize
from tests.helpers.projects import commit, write_files

RING = (ROOT / "bench/docs/programs/myring.py").read_text()
# The system refuses this name even to root, who may open any file
LONG = "x" * 300
TOO_LONG = os.strerror(errno.ENAMETOOLONG)


@pytest.fixture(autouse=True)
def files(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    write_files(tmp_path, {"ring.py": RING, "typo.py": "\nclass Mine(:", "dir.py/a": "", "dir.toml/a": ""})
    Path("link.py").symlink_to("moved.py")


def refusal(*words: str) -> str:
    with pytest.raises(BadInputError) as refused:
        cli.main([*words], standalone_mode=False)
    return str(refused.value)


@pytest.mark.parametrize(
    ("command", "says"),
    [
        ("regress -a mine.py", "there is no file 'mine.py'"),
        ("run -a dir.py", "dir.py is a folder"),
        ("run -a link.py", "is a link to 'moved.py', which does not exist"),
        ("run -a typo.py", "typo.py, line 2: "),
        ("run -a ./typo.py", "typo.py, line 2: "),
        (r"run -a C:\lab\mine.py", "there is no file"),
        ("run -a LONG/mine.py", TOO_LONG),
        ("run -a LONG/mine.py:Mine", TOO_LONG),
        ("run --profile gone.toml", "there is no file 'gone.toml'"),
        ("run --profile dir.toml", "is a directory"),
        ("run -a ring -e simulate -o LONG", TOO_LONG),
        ("run -a ring -e simulate -o ring.py/run", "it is a file"),
        ("replay gone", "there is no such directory"),
        ("report LONG", TOO_LONG),
        ("compare LONG LONG", TOO_LONG),
        ("regress -a ring --baseline dir.toml", "is a directory; name a file"),
        ("regress -a ring --baseline LONG/baseline.json", TOO_LONG),
        ("regress -a ring --junit dir.toml", "is a directory"),
        ("regress -a ring --junit LONG", TOO_LONG),
        ("regress -a ring --max-messages n/(n-8)", "division by zero"),
        ("try --config gone.conf -- true", "there is no file 'gone.conf'"),
        ("try --timeout 100000s -- true", "longer than a day"),
        ("try dir.toml", "is a directory"),
        ("try ./dir.py", "is a directory"),
    ],
)
def test_the_cause_is_named(command: str, says: str) -> None:
    assert says in refusal(*command.replace("LONG", LONG).split())


def test_git_gives_its_own_reason(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    need("git")
    history = ("regress", "-a", f"{tmp_path}/ring.py", "--history", "HEAD")
    commit(tmp_path, "first", {})
    with monkeypatch.context() as machine:
        machine.setenv("PATH", str(tmp_path))
        assert "git is not on PATH" in refusal(*history)
    monkeypatch.setenv("GIT_TEST_ASSUME_DIFFERENT_OWNER", "1")
    monkeypatch.setenv("GIT_CONFIG_GLOBAL", os.devnull)
    monkeypatch.setenv("GIT_CONFIG_NOSYSTEM", "1")
    if subprocess.run(["git", "status"], capture_output=True).returncode == 0:
        pytest.skip("this git does not check the owner")
    assert "safe.directory" in refusal(*history)
    shown = show_side_by_side.format_side_by_side(f"{tmp_path}/ring.py:MyRing", " under none n=2", Path("b.json"))
    assert "safe.directory" in next(shown)


def test_an_error_in_an_election_is_not_called_an_unknown_case(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(show_side_by_side, "list_events", lambda scenario: int("x"))
    monkeypatch.setattr(show_side_by_side, "find_baseline_revision", lambda baseline: None)
    with pytest.raises(ValueError, match="invalid literal"):
        show_case("ring all n=2", None, Path("baseline.json"))


def test_a_failed_command_is_quoted() -> None:
    with pytest.raises(subprocess.CalledProcessError) as failed:
        subprocess.run([sys.executable, "-c", "exit('no licence')"], capture_output=True, text=True, check=True)
    assert explain_command_error(failed.value) == "exits with code 1: no licence"


def test_a_variable_that_names_a_directory_says_so(tmp_path: Path) -> None:
    with pytest.raises(ValueError, match="KUBECONFIG names a directory"):
        make_endpoint("KUBECONFIG", {"KUBECONFIG": str(tmp_path)}, tmp_path)


@pytest.mark.parametrize(
    "words",
    [
        ["bully", "Doe, J/a.py", "ring"],
        ["Doe, J/b,c,d.py:Mine", "Doe, J/new.csv"],
        ["bully", "ring"],  # although a directory has both names
        ["a.py", "ring.py"],  # although a file has both names
        ["gone", "too/a.py"],
    ],
)
def test_a_comma_in_a_path_does_not_split_a_list(tmp_path: Path, words: list[str]) -> None:
    write_files(tmp_path, dict.fromkeys(["Doe, J/a.py", "Doe, J/b,c,d.py", "bully,ring/a", "a.py,ring.py"], ""))
    assert split_list(",".join(words)) == words


@parametrize("encoding", ["utf-16"], nightly=["utf-8"])
def test_a_file_below_a_comma_runs(tmp_path: Path, encoding: str) -> None:
    file = tmp_path / "Doe, J" / "mine.py"
    file.parent.mkdir()
    file.write_text(RING, encoding=encoding)
    results = api.run(algorithms=[file, "ring"], nodes=3, faults="none", trials=1, engine="simulate")
    assert {*results.trials["algorithm"]} == {f"{file}:MyRing", "ring"}
