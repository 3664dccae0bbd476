"""Every test runs in some workflow, no test runs twice in CI, and no workflow hides a failure."""

import os
import re
import shlex
import shutil
import subprocess
import sys
from importlib.util import find_spec
from pathlib import Path
from typing import NamedTuple

import pytest

from tests import BIN, ROOT
from tests.conftest import has_timing_mark
from tests.helpers.needs import need, need_linux
from tests.helpers.nightly import find_area
from tests.helpers.timing_log import read_cpu_time

CI = ROOT / ".ci" / "run"
WORKFLOWS = sorted((ROOT / ".github" / "workflows").glob("*.yml"))
NIGHTLY = ROOT / ".github" / "workflows" / "nightly.yml"
FILES = sorted((ROOT / "tests").rglob("test_*.py"))
STAND_IN_MAKE = """
echo "make $*" >>commands
echo "made $1"
times=$(echo ${TESTS#*--test-times=})
[ "$1" != test ] || for cpu in $(seq 12); do echo "1.0 s $cpu.0 s  test_$cpu"; done >>$times
case " $FAILING " in *" $1 "*) echo "FAILED planted in $1"; exit 2;; esac
"""

Call = list[str]  # the arguments of one pytest command


def dry_run(*targets: str) -> str:
    need("make")
    command = ["make", "--dry-run", "--no-print-directory", "TESTS=", "WORKERS=2", *targets]
    return subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=True).stdout


def run_ci(folder: Path, *failing: str, stages=()) -> tuple[subprocess.CompletedProcess[str], list[str]]:
    """Run `.ci/run` with a stand-in for make, in which some targets fail. Also return the commands that it got."""
    need_linux()
    need("bash", "awk")
    (folder / ".ci").mkdir(parents=True)
    (folder / "commands").touch()
    for name, script in ((".ci/install-programs", ""), ("make", STAND_IN_MAKE)):
        (folder / name).write_text(f"#!/bin/sh\n{script}")
        (folder / name).chmod(0o755)
    path = f"{folder}{os.pathsep}{os.environ['PATH']}"
    environment = {"PATH": path, "FAILING": " ".join(failing), "GATE_ARGS": "-a bully"}
    done = subprocess.run([shutil.copy(CI, folder / ".ci"), *stages], env=environment, capture_output=True, text=True)
    return done, (folder / "commands").read_text().splitlines()


def test_ci_begins_with_the_quick_stages_and_shows_the_output_of_all(tmp_path: Path) -> None:
    done, commands = run_ci(tmp_path)
    targets = [command.split()[1] for command in commands]
    assert done.returncode == 0
    assert set(targets[:5]) == {"setup-all", "lint", "types", "test-expected", "test"}
    output, stages, tests = (part.splitlines() for part in done.stdout.split("\n\n"))
    assert sorted(output) == sorted(f"made {target}" for target in targets)
    assert "make regress ARGS=-a bully" in commands
    assert [line.split()[-1] for line in stages[1:]] == ["install", *list_jobs()]
    assert [line.split()[-1] for line in tests[1:]] == [f"test_{cpu}" for cpu in range(12, 2, -1)]


def list_jobs() -> list[str]:
    """List the stages for which the workflow of each commit has a job."""
    return re.findall(r"^ +- (\w+)$", (ROOT / ".github" / "workflows" / "check.yml").read_text(), re.MULTILINE)


def test_the_jobs_together_run_each_target_of_ci_once(tmp_path: Path) -> None:
    apart = [it for job in list_jobs() for it in run_ci(tmp_path / job, stages=[job])[1][1:]]
    assert sorted(apart) == sorted(run_ci(tmp_path)[1][1:])
    done, commands = run_ci(tmp_path / "unknown", stages=["tests"])
    assert (done.returncode, commands) == (2, [])


def test_the_cpu_time_of_a_test_includes_a_child_that_lives_on() -> None:
    need_linux()
    before = read_cpu_time(os.getpid())
    busy = "import time\nwhile time.process_time() < 0.3: pass\nprint(flush=True); input()"
    with subprocess.Popen([sys.executable, "-c", busy], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as child:
        child.stdout.readline()
        used = read_cpu_time(os.getpid()) - before
        child.communicate(b"\n")
    assert used > 0.25


@pytest.mark.parametrize("first", ["lint", "test-expected"])
def test_ci_runs_every_stage_and_lists_all_that_failed(tmp_path: Path, first: str) -> None:
    done, commands = run_ci(tmp_path, first, "test-integration")
    assert commands[-1] == "make test-integration"
    assert done.returncode != 0
    early = f"make {first}\n    planted in {first}\n"
    assert f"\nFailed so far:\n{early}made test\n" in done.stdout
    assert done.stdout.endswith(f"\nFailed:\n{early}make test-integration\n    planted in test-integration\n")


@pytest.mark.parametrize(("parallel", "alone", "passes"), [(0, 0, True), (0, 5, True), (0, 1, False), (1, 0, False)])
def test_timing_tests_also_run_after_a_failure(parallel: int, alone: int, passes: bool) -> None:
    stand_in = f'pytest() {{ echo ran; case "$*" in *"not timing"*) return {parallel};; esac; return {alone}; }}\n'
    recipe = dry_run("--assume-old=setup", "test-integration", "PYTEST=pytest")
    done = subprocess.run(["sh", "-c", stand_in + recipe], capture_output=True, text=True)
    assert done.stdout.split() == ["ran", "ran"]
    assert (done.returncode == 0) == passes


def test_the_gate_takes_flags() -> None:
    assert dry_run("regress", "ARGS=-a bully").endswith(" -a bully\n")


def pytest_calls(text: str) -> list[Call]:
    """Return the pytest commands behind the `make` commands of a script or workflow."""
    output = ""
    for command in re.findall(r'^(?: *- run: )?(?:sudo -E env "[^"]*" )?make (.*)', text, re.MULTILINE):
        targets = [word for word in command.split() if word.startswith(("test", "lint"))]
        areas = re.findall(r"AREA=(\w+)", command) or [""]
        if "matrix.area" in command:
            areas = re.findall(r"^ +- (\w+)$", text, re.MULTILINE)
        # One by one, since make would run a repeated target once
        output += "".join(dry_run(target, f"AREA={area}") for target in targets for area in areas)
    return [shlex.split(words) for words in re.findall(r"(?:^|; +)\.venv/bin/pytest ([^|;\n]*)", output, re.MULTILINE)]


class Kind(NamedTuple):
    """The tests that every pytest command treats alike."""

    tier: str  # such as tests/core
    area: str | None  # the job of a nightly test
    is_timing: bool


def list_kinds(file: Path) -> list[Kind]:
    """Return the kinds of tests that a file can hold."""
    tier = "/".join(file.relative_to(ROOT).parts[:2])
    areas = [] if tier == "tests/nightly" else [None]
    if tier == "tests/nightly" or re.search(r"mark\.nightly|nightly=", file.read_text()):
        areas.append(find_area(file))
    return [Kind(tier, area, is_timing) for area in areas for is_timing in (False, True)]


def selects(call: Call, kind: Kind) -> bool:
    """Return whether a pytest command runs a kind of test."""
    area = next((word.removeprefix("--area=") for word in call if word.startswith("--area=")), None)
    if kind.tier not in call or kind.area != area:
        return False
    return "-m" not in call or (call[call.index("-m") + 1] == "timing") == kind.is_timing


@pytest.fixture(scope="module")
def calls(tmp_path_factory: pytest.TempPathFactory) -> list[Call]:
    _, commands = run_ci(tmp_path_factory.mktemp("ci"))
    return pytest_calls("\n".join(commands)) + pytest_calls(NIGHTLY.read_text())


def test_every_test_runs_exactly_once_in_ci_or_nightly(calls: list[Call]) -> None:
    kinds = {kind for file in FILES for kind in list_kinds(file)}
    for kind in kinds:
        assert sum(selects(call, kind) for call in calls) == 1, kind
    for call in calls:
        assert any(selects(call, kind) for kind in kinds), call


def test_timing_tests_never_run_in_parallel(calls: list[Call]) -> None:
    kinds = {kind for file in FILES if has_timing_mark(file) for kind in list_kinds(file) if kind.is_timing}
    assert kinds
    for call in calls:
        if "-n" in call:
            assert not [kind for kind in kinds if selects(call, kind)], call


def test_nightly_adds_cases_and_their_job_runs_only_those() -> None:
    def collect(*options: str) -> set[str]:
        command = [BIN / "pytest", "--collect-only", "--quiet", "tests/core/algorithms", *options]
        output = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False).stdout
        return set(re.findall(r"::test_the_mean_of_zookeeper\w+\[(\d+)", output))

    assert collect() == {"3"}
    assert collect("--nightly") == {"3", "5", "8", "16"}
    assert collect("--area=engines") == {"5", "8", "16"}
    assert collect("--area=report") == set()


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
    assert sorted([*targets, *studies]) == sorted(phony.split())


def test_every_study_names_a_program_or_a_profile_that_exists() -> None:
    studies = list_targets("study")
    commands = dry_run("study", f"NAME={' '.join(studies)}", "ARGS=--mine")
    assert commands.count("--mine") == len(studies)
    for module in re.findall(r"-m ((?:bench|tests)\.\S+)", commands):
        assert find_spec(module), module
    for profile in re.findall(r"--profile (\S+)", commands):
        assert (ROOT / "bench" / "profiles" / f"{profile}.toml").exists()


def test_an_unknown_study_is_refused_with_the_choices() -> None:
    with pytest.raises(subprocess.CalledProcessError) as refused:
        dry_run("study", "NAME=paper")
    assert refused.value.returncode == 2
    assert re.search(r"no study is called 'paper'; choose from .*papers", refused.value.stderr)
