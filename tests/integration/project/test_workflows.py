"""Every test runs in some workflow, no test runs twice in CI, and no workflow hides a failure."""

import re
import shlex
import subprocess
from importlib.util import find_spec
from pathlib import Path

import pytest

from tests import ROOT
from tests.conftest import has_timing_mark
from tests.helpers.needs import need

CI = ROOT / ".ci" / "run"
WORKFLOWS = sorted((ROOT / ".github" / "workflows").glob("*.yml"))
NIGHTLY = ROOT / ".github" / "workflows" / "nightly.yml"
DIRECTORIES = sorted({path.parent.relative_to(ROOT) for path in (ROOT / "tests").rglob("test_*.py")})
OLD_STUDY_TARGETS = [
    *("historic-bugs", "rankings", "ttl", "families", "scale", "raft-paper"),
    *("raft-libraries", "papers", "libraries", "endurance", "survivors", "perf"),
]
OLD_TEST_TARGETS = {
    "test-costly": "test-integration",
    "test-slow": "test-nightly",
    "test-browser-slow": "test-nightly AREA=browser",
}

Call = list[str]  # the arguments of one pytest command


def dry_run(*targets: str) -> str:
    need("make")
    command = ["make", "--dry-run", "--no-print-directory", "TESTS=", "WORKERS=2", *targets]
    return subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=True).stdout


def pytest_calls(script: Path) -> list[Call]:
    """Return the pytest commands behind the `make` commands of a script or workflow."""
    text = script.read_text()
    output = ""
    for command in re.findall(r'^(?: *- run: )?(?:sudo -E env "[^"]*" )?make (.*)', text, re.MULTILINE):
        targets = [word for word in command.split() if word.startswith(("test", "check"))]
        areas = re.findall(r"AREA=(\w+)", command) or [""]
        if "matrix.area" in command:
            areas = re.findall(r"^ +- (\w+)$", text, re.MULTILINE)
        # One by one, since make would run a repeated target once
        output += "".join(dry_run(target, f"AREA={area}") for target in targets for area in areas)
    return [shlex.split(words) for words in re.findall(r"^\.venv/bin/pytest ([^|\n]*)", output, re.MULTILINE)]


def selects(call: Call, directory: Path, is_timing: bool) -> bool:
    """Return whether a pytest command runs a test in `directory`, with or without the mark `timing`."""
    if not any(directory.is_relative_to(word) for word in call if word.startswith("tests/")):
        return False
    return "-m" not in call or (call[call.index("-m") + 1] == "timing") == is_timing


def run_counts(calls: list[Call]) -> set[int]:
    """Return how often a test runs, for each directory, with and without the mark `timing`."""
    return {sum(selects(call, directory, it) for call in calls) for directory in DIRECTORIES for it in (False, True)}


@pytest.fixture(scope="module")
def calls() -> list[Call]:
    return pytest_calls(CI) + pytest_calls(NIGHTLY)


def test_every_test_runs_exactly_once_in_ci_or_nightly(calls: list[Call]) -> None:
    assert run_counts(calls) == {1}
    for call in calls:
        assert 0 in run_counts([other for other in calls if other is not call]), "none of them can be left out"


def test_timing_tests_never_run_in_parallel(calls: list[Call]) -> None:
    files = (path.relative_to(ROOT) for path in (ROOT / "tests").rglob("test_*.py") if has_timing_mark(path))
    directories = {path.parent for path in files}
    assert directories
    for call in calls:
        if "-n" in call:
            assert not [directory for directory in directories if selects(call, directory, is_timing=True)], call


@pytest.mark.parametrize(("old", "new"), OLD_TEST_TARGETS.items())
def test_an_old_target_runs_its_tests(old: str, new: str) -> None:
    assert dry_run(*new.split()) in dry_run(old)


@pytest.mark.parametrize("path", [CI, *WORKFLOWS], ids=lambda path: path.name)
def test_no_failure_is_retried_or_ignored(path: Path) -> None:
    assert not re.findall(r"\|\||test-again|continue-on-error|rerun", path.read_text())


@pytest.mark.parametrize("path", WORKFLOWS, ids=lambda path: path.name)
def test_a_workflow_limits_its_permissions_and_keeps_exit_codes(path: Path) -> None:
    text = path.read_text()
    assert "\npermissions:\n" in text
    assert text.count("timeout-minutes:") == text.count("runs-on:")
    assert text.count("| tee") <= text.count("shell: bash"), "only that shell sets pipefail"


def test_the_workflows_that_users_copy_pin_the_suite() -> None:
    manual = "".join(path.read_text() for path in (ROOT / "bench" / "docs").rglob("*.md"))
    assert set(re.findall(r"git\+https://\S+/(election-bench\S*)", manual)) == {"election-bench@COMMIT"}


def test_every_runner_is_pinned() -> None:
    """`ubuntu-latest` moves to new releases, which lack programs that a workflow calls."""
    for path in (*WORKFLOWS, *(ROOT / "bench" / "docs").rglob("*.md")):
        for runner in re.findall(r"runs-on: (.*)", path.read_text()):
            assert re.fullmatch(r"ubuntu-\d\d\.04|macos-\d\d|windows-\d{4}", runner), path.name


def list_targets(target: str) -> list[str]:
    need("make", "awk")
    output = subprocess.run(["make", target], cwd=ROOT, capture_output=True, text=True, check=True).stdout
    return re.findall(r"^  (\S+) ", output, re.MULTILINE)


def test_make_lists_every_target_and_the_daily_ones_first() -> None:
    targets = list_targets("help")
    assert targets[:3] == ["setup", "check", "test"]
    studies = [f"study-{name}" for name in list_targets("study")]
    [phony] = re.findall(r"^\.PHONY: (.*)", dry_run("--print-data-base", "help"), re.MULTILINE)
    assert sorted([*targets, *studies, *OLD_STUDY_TARGETS, *OLD_TEST_TARGETS]) == sorted(phony.split())


def test_every_study_names_a_program_or_a_profile_that_exists() -> None:
    studies = list_targets("study")
    commands = dry_run("study", f"NAME={' '.join(studies)}", "ARGS=--mine")
    assert commands.count("--mine") == len(studies)
    for module in re.findall(r"-m (tests\S+)", commands):
        assert find_spec(module), module
    for profile in re.findall(r"--profile (\S+)", commands):
        assert (ROOT / "bench" / "profiles" / f"{profile}.toml").exists()


@pytest.mark.parametrize("name", OLD_STUDY_TARGETS)
def test_an_old_target_runs_its_study(name: str) -> None:
    assert dry_run(name) == dry_run("study", f"NAME={name}")


def test_an_unknown_study_is_refused_with_the_choices() -> None:
    with pytest.raises(subprocess.CalledProcessError) as refused:
        dry_run("study", "NAME=paper")
    assert refused.value.returncode == 2
    assert re.search(r"no study is called 'paper'; choose from .*papers", refused.value.stderr)
