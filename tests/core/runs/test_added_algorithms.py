"""A file in the checkout's `algorithms/` is listed and benchmarked, with no other edit."""

import json
import shlex
import sys
from pathlib import Path

import pytest

import algorithms
from bench.errors import BadInputError
from bench.runs.added_algorithms import load_added
from bench.runs.options.profiles import PROFILES
from bench.runs.options.settings import choose_settings
from bench.runs.options.stored_settings import check_resumed, list_untrusted
from bench.runs.parse_options import read_algorithms
from bench.trial.algorithm_names import select_algorithms
from bench.trial.labels import pair
from bench.trial.loader import added_files
from bench.trial.loader.origin import find_origin, origins
from bench.trial.loader.user_code import is_users_file
from bench.trial.resolve import forget_loaded, refresh
from tests import ROOT
from tests.helpers.gate import SmallGate
from tests.helpers.in_process import capture, invoke, refusal, succeed

LCR = (ROOT / "bench/docs/programs/lcr.py").read_text()
NAME = "algorithms.lcr:LCR"


@pytest.fixture
def added(tmp_path, monkeypatch):
    """A directory that stands for `algorithms/`, with the manual's lcr.py."""
    directory = tmp_path / "added"
    directory.mkdir()
    (directory / "lcr.py").write_text(LCR)
    monkeypatch.setenv(added_files.DIRECTORY_VARIABLE, str(directory))
    yield directory
    for name in list(filter(added_files.get_added_stem, origins)):
        del origins[name]
    forget_loaded()


def test_the_tests_search_an_empty_directory():
    assert added_files.list_added_files() == []


def test_the_suite_knows_its_own_modules():
    modules = {name.removeprefix("algorithms.") for name in sys.modules if name.startswith("algorithms.")}
    beside = {name for name in modules if (ROOT / "algorithms" / f"{name}.py").exists()}
    assert beside | {"__init__"} == added_files.SUITE_MODULES


def test_a_file_beside_the_suites_modules_is_the_users():
    assert is_users_file(str(ROOT / "algorithms/lcr.py"))
    assert is_users_file(str(ROOT / "algorithms/_helper.py"))
    assert not is_users_file(str(ROOT / "algorithms/node.py"))
    assert not is_users_file(str(ROOT / "algorithms/ring/ring.py"))


def test_list_shows_it_and_json_stays_valid(added):
    (added / "lcr.py").write_text(f"{LCR}\nprint('loaded')\n")
    *_, last = json.loads(succeed("list", "algorithms", "--json").stdout)
    assert (last["name"], last["messages_all_start"]) == ("lcr", "not declared")


def test_its_name_is_the_same_beside_another_algorithms_directory(added, tmp_path, monkeypatch):
    other = tmp_path / "work/algorithms"
    other.mkdir(parents=True)
    (other / "lcr.py").write_text(LCR)
    (other / "further.py").write_text(LCR)
    monkeypatch.chdir(other.parent)
    assert load_added() == ([NAME], [])
    assert read_algorithms(f"lcr,LCR,{added / 'lcr.py'}") == (NAME,)
    assert Path(find_origin(NAME).file).parent == added.resolve()
    assert read_algorithms("lcr,algorithms/lcr.py") == (NAME, "algorithms/lcr.py:LCR")


def test_a_wheel_is_not_searched(added, monkeypatch):
    monkeypatch.setattr(added_files, "IS_CHECKOUT", False)
    assert load_added() == ([], [])


@pytest.mark.parametrize("profile", ["", "quick", "default", "full", "faults"])
def test_a_profile_runs_it_in_the_grids_of_its_own_list_and_of_all(added, profile):
    grids = choose_settings({}, profile).grids

    def list_cells(name):
        own = [grid for grid in grids if name in grid.algorithms]
        return {(it.engine, it.initiators, n, fault) for it in own for n in it.nodes for fault in it.faults}

    # Ring is in those grids, and in no other
    assert list_cells(NAME) == list_cells("ring")


@pytest.mark.parametrize(
    ("options", "profile"),
    [({"algorithms": "bully"}, "quick"), ({"algorithms": "all"}, "quick"), ({}, "pipes"), ({}, "families")],
)
def test_no_other_run_has_it(added, options, profile):
    assert NAME not in choose_settings(options, profile).names


def test_a_users_copy_of_a_profile_does_not_have_it(added):
    assert NAME not in choose_settings({}, str(PROFILES / "quick.toml")).names


def test_a_limit_of_its_own_takes_no_grid_from_the_others(added, capsys):
    (added / "lcr.py").write_text(LCR.replace('failures="none",', 'failures="none", max_id=8,'))
    grids = choose_settings({}, "quick").grids
    assert {n for grid in grids if "ring" in grid.algorithms for n in grid.nodes} == {3, 5, 8, 16}
    assert {n for grid in grids if NAME in grid.algorithms for n in grid.nodes} == {3, 5, 8}
    (line,) = capsys.readouterr().err.splitlines()
    assert f"such as {NAME} under none at n = 16" in line
    assert "max_id=8" in line


@pytest.mark.parametrize(
    ("file", "text"),
    [
        ("_helper.py", LCR),
        (".#lcr.py", "\0"),
        ("node.py", LCR),
        ("constants.py", "TIMEOUT = 5"),
        ("script.py", "from somewhere import Base\nclass Tool(Base): pass\nraise SystemExit"),
        ("tree.py", "class Node: pass\nclass Leaf(Node): pass"),
    ],
    ids=lambda it: it[:12],
)
def test_other_files_are_skipped(added, file, text):
    (added / file).write_text(text)
    assert load_added() == ([NAME], [])


def test_a_file_may_have_a_base_class_a_helper_and_several_algorithms(added):
    (added / "_helper.py").write_text("TIMEOUT = 5")
    base = "import _helper\nclass Base(Node): pass\nclass LCR(Base):"
    (added / "lcr.py").write_text(LCR.replace("class LCR(Node):", base) + "class Second(LCR): pass\n")
    assert read_algorithms("lcr") == (NAME, "algorithms.lcr:Second")
    assert "write algorithms.lcr:LCR or algorithms.lcr:Second" in refusal("verify", "--conformance", "lcr")


@pytest.mark.parametrize(
    ("file", "text", "reason"),
    [
        ("mine.py", "def broken(:", "line 1: invalid syntax"),
        ("mine.py", f"{LCR}1 / 0", "ZeroDivisionError"),
        ("mine.py", LCR.replace("from election_bench", "#"), "name 'Message' is not defined"),
        ("mine.py", LCR.replace(" model =", " other ="), "declares no system model"),
        ("ring.py", LCR, "the name 'ring' is taken"),
        ("all.py", LCR, "the name 'all' is taken"),
        ("lcr_.py", LCR, "the name 'lcr_' is taken"),
        ("v1.2.py", LCR, "its name has a dot"),
    ],
    ids=lambda it: it[:12],
)
def test_a_file_that_cannot_run_costs_one_line(added, capsys, file, text, reason):
    (added / file).write_text(text)
    assert [it for it in choose_settings({"nodes": "3"}, "faults").names if ":" in it] == [NAME]
    (line,) = [it for it in capsys.readouterr().err.splitlines() if file in it]
    assert reason in line
    assert read_algorithms("ring") == ("ring",)


def test_a_stored_run_needs_no_trust_for_it_while_the_file_exists(added):
    settings = choose_settings({}, "quick")
    assert (list_untrusted(settings, ""), settings.algorithm_arguments) == ([], ())
    (added / "lcr.py").unlink()
    assert list_untrusted(settings, "") == [NAME]
    assert select_algorithms("lcr", settings.names) == [NAME]


def test_a_run_resumes_without_a_file_that_was_added_since(added):
    settings = choose_settings({}, "quick")
    (added / "later.py").write_text(LCR)
    check_resumed(settings, {}, "quick")
    with pytest.raises(BadInputError, match="differs from the run"):
        check_resumed(settings, {}, "faults")


def test_runs_pair_it_with_the_same_file_given_by_its_path():
    assert pair([NAME], ["lcr.py:LCR", "other.py:LCR"]) == {NAME: "lcr.py:LCR"}


def test_the_gate_refuses_a_file_that_cannot_run(added):
    (added / "mine.py").write_text("def broken(:")
    assert refusal("regress").startswith("algorithms/mine.py cannot run: ")


def test_the_gate_says_how_to_record_it_and_then_fails_doubled_sends(added, tmp_path, monkeypatch, capsys):
    SmallGate(tmp_path, monkeypatch, capsys, ["under none n=5"])
    monkeypatch.setattr("bench.regress.main.ALGORITHMS", ["ring"])
    monkeypatch.setattr("bench.regress.gate.check_scaling", lambda *_: ())
    succeed("regress", "-a", "ring", "--update")
    baseline = tmp_path / "results/baseline.json"
    before = json.loads(baseline.read_text())

    code, _, errors = capture("regress")
    assert code == 2
    _, *words = shlex.split(errors.partition("record its counts with: ")[2])
    succeed(*words)
    assert before.items() < json.loads(baseline.read_text()).items()
    assert "record" not in succeed("regress").stdout

    send = "self.send(NEXT, Token(self.id))"
    (added / "lcr.py").write_text(LCR.replace(send, f"{send}; {send}"))
    refresh()
    assert invoke("regress").exit_code == 1


def test_an_entry_of_the_catalogue_needs_no_claims(monkeypatch):
    monkeypatch.delattr(algorithms.ALGORITHMS["ring"], "claims")
    _, node_class = algorithms._load("ring.ring:Ring")
    assert not node_class.claims.claims_counts
