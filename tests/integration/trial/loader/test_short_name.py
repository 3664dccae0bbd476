"""`mine.py` and `mine.py:Mine` are the same algorithm, everywhere; and mistakes show on loading."""

import os
import sys
from pathlib import Path

import pytest

from bench._support import process_setup
from bench.errors import BadInputError, LoadError
from bench.oracle.checked_simulation import CheckedSimulator, NonconformingError
from bench.runs.options.settings import make_settings
from bench.runs.options.stored_settings import check_resumed, settings_of
from bench.runs.storage.manifest import Manifest
from bench.trial.loader.infer_class_name import parse_algorithm_classes
from bench.trial.resolve import find_algorithm
from bench.verify.conformance import grade_submissions
from bench.verify.conformance.schedule_checks import check_order
from bench.verify.conformance.static_checks import check_imports, check_knowledge
from tests import ROOT

ROLL_CALL = (ROOT / "bench/docs/programs/rollcall.py").read_text()


@pytest.fixture
def file(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """A file in the working directory, whose name no other test has loaded."""
    monkeypatch.chdir(tmp_path)
    path = Path(f"{tmp_path.name}.py")
    path.write_text(ROLL_CALL)
    return path


@pytest.mark.parametrize("name", ["mine.py", "mine.py:Mine", "bully,mine.py"])
def test_a_command_that_names_a_file_fixes_the_hash_seed(name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    seeds = []
    monkeypatch.delenv("PYTHONHASHSEED", raising=False)
    monkeypatch.setattr(sys, "argv", ["election-bench", "trace", "-a", name])
    monkeypatch.setattr(os, "execve", lambda _, __, environment: seeds.append(environment["PYTHONHASHSEED"]))
    process_setup.restart_with_fixed_hash_seed()
    assert seeds == ["0"]


def test_the_short_name_owns_parameters_and_resumes_a_run(file: Path) -> None:
    file.write_text(
        "from election_bench import number\n"
        + ROLL_CALL.replace(
            "    messages = (Call,)", "    messages = (Call,)\n    wait: float = number(1, 0, 'unused')"
        )
    )
    options = {"algorithms": str(file), "nodes": 3, "engine": "simulate", "param": f"{file}.wait=2"}
    settings = make_settings(options, "")
    assert settings.parameters == {f"{file}:RollCall": {"wait": "2"}}
    assert settings_of(Manifest(settings=settings), str(file)) == settings
    check_resumed(settings, {"algorithms": str(file)}, None)


def test_a_file_that_is_gone_is_not_blamed_on_the_manifest(file: Path) -> None:
    settings = make_settings({"algorithms": str(file), "nodes": 3, "engine": "simulate"}, "")
    gone = type(settings)(algorithms=("gone.py:Mine",), nodes=(3,), engine="simulate")
    with pytest.raises(BadInputError, match=r"^--algorithms: there is no file 'gone.py'"):
        settings_of(Manifest(settings=gone), "gone.py:Mine")


def test_a_pattern_needs_no_class(file: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(grade_submissions, "grade_algorithm", lambda algorithm, *_: algorithm)
    assert grade_submissions.grade("*.py", "simulate", lambda *_: None) == {str(file): f"{file}:RollCall"}


def test_the_source_of_a_file_in_latin_1_can_be_checked(file: Path) -> None:
    file.write_bytes(
        b"# J\xfcrgen\nimport time\n" + ROLL_CALL.replace("\N{MINUS SIGN}", "-").encode("latin-1", "replace")
    )
    check_knowledge(f"{file}:RollCall", CheckedSimulator())
    with pytest.raises(NonconformingError, match="imports time"):
        check_imports(f"{file}:RollCall", CheckedSimulator())


def test_ids_that_are_compared_as_text_are_found(file: Path) -> None:
    assert "max(self.heard)" in ROLL_CALL
    file.write_text(ROLL_CALL.replace("max(self.heard)", "max(self.heard, key=str)"))
    with pytest.raises(NonconformingError):
        check_order(f"{file}:RollCall", CheckedSimulator())


def test_heartbeats_without_a_pulse_are_refused_on_loading(file: Path) -> None:
    file.write_text("from election_bench import Periodic\n" + ROLL_CALL.replace("Call(Message", "Call(Periodic"))
    with pytest.raises(LoadError, match=r"Call is periodic.*pulse=Pulse\("):
        find_algorithm(f"{file}:RollCall")


@pytest.mark.parametrize(
    ("source", "found"),
    [
        ("from election_bench import Raft\nclass Mine(Raft): ...", ["Mine"]),
        ("import election_bench as eb\nclass Raft(eb.Raft): ...", ["Raft"]),
        ("from .types import Base as B\nclass Mine(B): ...", ["Mine"]),
        ("from base import *\nclass Mixin: ...\nclass Mine(Mixin, Base): ...", ["Mine"]),
        ("class Note(Message): ...\nclass More(Note): ...\nclass Mine(Raft): ...", ["Mine"]),
        ("class Note(Won, frozen=True): ...\nclass Bad(ValueError): ...\nclass Mine(Raft): ...", ["Mine"]),
        ("import enum as e\nfrom typing import Generic\nclass A(e.Enum): ...\nclass B(Generic[T]): ...", []),
        ("from election_bench import Raft, System\nclass Mine(System): ...", []),
        ("from election_bench import Raft\nclass Mine(Node): ...", ["Mine"]),
        ("class A(Raft): ...\nclass B(A): ...", ["A", "B"]),
        # This file has always run as Mine
        ("class Helper(Raft): ...\nclass Mine(Helper):\n def on_start(self): ...", ["Mine"]),
    ],
)
def test_a_class_may_inherit_its_algorithm(source: str, found: list[str]) -> None:
    assert parse_algorithm_classes(source.encode()) == found


def test_a_file_that_only_subclasses_runs_by_its_name_and_takes_parameters(file: Path) -> None:
    Path(f"base_{file}").write_text(
        "from election_bench import Raft, number\nclass Base(Raft): pause = number(1, 0, '')"
    )
    file.write_text(f"from base_{file.stem} import Base\nclass Mine(Base):\n def wants_candidacy(self): return True")
    param = [f"{file}.pause=2", f"{file}.pre_vote=on"]
    for name in (str(file), f"{file}:Mine"):
        settings = make_settings({"algorithms": name, "param": param, "nodes": 3, "faults": "none"}, "")
        assert settings.parameters == {f"{file}:Mine": {"pause": "2", "pre_vote": "on"}}


def test_the_hooks_of_raft_may_not_share_state(file: Path) -> None:
    hook = "def wants_candidacy(self): Mine.tries = 1"
    file.write_text(f"from election_bench import Raft\nclass Mine(Raft):\n {hook}")
    with pytest.raises(LoadError, match="line 3: two nodes share tries"):
        find_algorithm(f"{file}:Mine")
