"""Programs as algorithms: the same elections as in Python, and what is said of those that misbehave."""

import os
import random
import re
import subprocess
import sys
from itertools import cycle, product
from pathlib import Path

import psutil
import pytest
from click.testing import CliRunner

from bench.cli import cli
from bench.engines.processes.launcher_client import LauncherClient
from bench.engines.simulate.run_trial import Simulate
from bench.errors import BadInputError
from bench.trial.external import process
from bench.trial.measure_row import make_row
from bench.trial.scenario import Scenario, find_algorithm
from tests import ROOT
from tests.helpers.commands import run_command
from tests.helpers.external_programs import make_program
from tests.helpers.in_process import refusal
from tests.helpers.needs import need_linux
from tests.helpers.nightly import parametrize
from tests.helpers.starving import starve
from tests.helpers.waiting import wait_until


def processes_of(folder: Path) -> list[str]:
    """Command lines of all programs in a folder and of their children, which name it, too."""
    lines = [" ".join(process.info["cmdline"] or ()) for process in psutil.process_iter(["cmdline"])]
    return [line for line in lines if str(folder) in line and " -m bench " not in line]


def await_no_processes(folder: Path) -> None:
    """Wait until nothing is left of the programs in a folder; they are killed at once, but not by this process."""
    wait_until(lambda: not processes_of(folder), "the programs to exit", timeout=30)  # they would sleep for 60 s


def choose_scenario(algorithm: str, seed: int, most: int = 12) -> Scenario:
    """A ring with random size, ids and initiators."""
    rng = random.Random(seed)
    n = rng.randint(2, most)
    ids, count = tuple(rng.sample(range(1, 1000), n)), rng.randint(1, n)
    starts = f"random:{count}"
    return Scenario(algorithm=algorithm, ids=ids, initiators=starts, seed=seed, delta=0.001, horizon=20.0)


@parametrize("seeds", [12], nightly=[60])
@parametrize("name", ["elector.c"], nightly=["elector.js"])
def test_the_same_algorithm_has_the_same_elections_in_every_language(name: str, seeds: int, tmp_path: Path) -> None:
    path = make_program(tmp_path, name)
    for seed in range(seeds):
        rows = []
        for algorithm in ("chang_roberts", path):
            scenario = choose_scenario(algorithm, seed)
            row, kinds = make_row(Simulate().run(scenario), scenario, "", 0, 0, "simulate")
            row.algorithm = ""
            rows.append((row, [(kind.kind, kind.count, kind.bytes) for kind in kinds]))
        assert rows[0] == rows[1]
        assert rows[0][0].verdict == "elected"
    with LauncherClient(("chang_roberts", path)) as engine:
        for seed in range(seeds // 12):
            counts = []
            for algorithm in ("chang_roberts", path):
                scenario = choose_scenario(algorithm, seed, 5)
                row, kinds = make_row(engine.run(scenario), scenario, "", 0, 0, "processes")
                counts.append((row.verdict, row.leader, [kind.count for kind in kinds]))
            assert counts[0] == counts[1]


SAYS = {
    "ends": "ended with status 3",
    "killed": "was killed by SIGSEGV",
    "silent": "did not answer within",
    "deaf": "did not answer within",
    "logs": "answered with 'node is up and running', which is not JSON (a log belongs on standard error),",
    "effect": "answered with the unknown effect 'sned'",
    "port": "port 7",
    "kind": "'Vote', which is none of its messages (Election, Leader)",
    "field": "which is wrong (Expected `array` of at least length 2",
    "twice": "answered with 2 lines instead of one",
    "long": "answered with a line of more than 1,048,576 bytes",
    "deep": "wrote JSON that is nested more than 100 levels deep",
    "closes": "closed its standard output",
}
EVENTS = {"init": "its birth", "start": "on_start", "message": "Election from node"}
EACH_WAY_ONCE = list(zip(SAYS, cycle(EVENTS)))


@parametrize(("way", "event"), EACH_WAY_ONCE, nightly=product(SAYS, EVENTS))
def test_a_misbehaving_program_is_named_and_ended(
    event: str, way: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    if way in ("silent", "deaf"):
        monkeypatch.setattr(process, "ANSWERS_WITHIN", 1.0)
    path = make_program(tmp_path, f"{event}-{way}")
    error = Simulate().run(choose_scenario(path, 1)).error
    assert error.startswith(f"{path}: node "), error
    assert SAYS[way] in error
    assert f" at {EVENTS[event]}" in error
    assert error.endswith(f"; its standard error ends with: the last words | of {way}")
    assert "\n" not in error
    await_no_processes(tmp_path)


def test_a_program_may_wait_for_a_core(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    starve(monkeypatch)
    monkeypatch.setattr(process, "ANSWERS_WITHIN", 0.1)
    path = tmp_path / "slow"
    path.write_text('#!/bin/sh\nread line; sleep 1; echo "$line"; read line\n')
    path.chmod(0o755)
    program = process.Process(str(path))
    assert program.ask(b"late\n") == b"late\n"
    program.end()


@parametrize("way", ["ends"], nightly=["deaf", "long"])
def test_on_real_processes_a_misbehaving_program_fails_its_trial_alone(way: str, tmp_path: Path) -> None:
    path = make_program(tmp_path, f"message-{way}")
    with LauncherClient(("ring", path)) as engine:
        execution = engine.run(choose_scenario(path, 1, 4))
        assert execution.stop == "error"
        assert SAYS[way] in execution.error
        assert execution.error.endswith(f"; its standard error ends with: the last words | of {way}")
        assert engine.run(choose_scenario("ring", 1, 4)).stop == "quiescent"
    await_no_processes(tmp_path)


def test_a_second_answer_that_comes_late_is_noticed_at_the_latest_by_the_next_trial(tmp_path: Path) -> None:
    path = make_program(tmp_path, "start-late")
    error = Simulate().run(choose_scenario(path, 1)).error
    if not error:
        wait_until(lambda: find_algorithm(path).program.process.talks.poll(0), "the second answer")
        error = Simulate().run(choose_scenario(path, 2)).error
    assert "after its answer to the event before" in error or "answered with 2 lines" in error


@pytest.mark.parametrize(
    ("line", "too_deep"),
    [
        (b"[" * 100 + b"]" * 100 + b"[]", False),
        (b"[" * 101 + b"]" * 101, True),
        (b'{"a":' * 101, True),
        (b"[" + b"[1]," * 500 + b"1]", False),
        (b'["\\"' + b"[" * 500 + b'"]', False),
        (b'["\\\\",' + b"[" * 500, True),
    ],
    ids=["at the limit", "past it", "objects", "wide", "in a string", "after a string"],
)
def test_only_nesting_counts_towards_its_limit(line: bytes, too_deep: bool) -> None:
    assert process.is_too_deep(line) == too_deep


def test_a_program_ends_with_all_its_children(tmp_path: Path) -> None:
    need_linux()  # they leave its process group
    path = make_program(tmp_path, "start-parent")
    with LauncherClient((path,)) as engine:
        assert engine.run(choose_scenario(path, 1, 4)).stop == "quiescent"
        wait_until(lambda: any(" -c import os" in line for line in processes_of(tmp_path)), "a child")
    await_no_processes(tmp_path)


def test_a_killed_command_leaves_no_program(tmp_path: Path) -> None:
    need_linux()
    path = make_program(tmp_path, "start-parent")
    words = ["run", "--profile", "pipes", "-a", path, "-n", "3", "-t", "1000", "--delta", "1ms"]
    words += ["-o", str(tmp_path / "run")]
    command = subprocess.Popen(
        [sys.executable, "-m", "bench", *words], cwd=ROOT, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL
    )
    try:
        wait_until(lambda: len(processes_of(tmp_path)) >= 8, "the programs and their children")
    finally:
        command.kill()
        command.wait()
    await_no_processes(tmp_path)


def test_a_file_that_is_no_program_is_bad_input(tmp_path: Path) -> None:
    plain, bad = tmp_path / "plain", tmp_path / "bad"
    plain.write_text("hello\n")
    bad.write_text("no script\n")
    bad.chmod(0o755)
    for path, words in (
        (tmp_path / "gone", "there is no file"),
        (tmp_path, "is a folder"),
        (plain, "is not an executable file; if it is a program: chmod +x"),
        (bad, "cannot be started"),
        (Path(make_program(tmp_path, "declare-ends")), "ended with status 3 before it declared its algorithm"),
        (Path(make_program(tmp_path, "declare-deep")), "nested more than 100 levels deep"),
        (Path(make_program(tmp_path, "declare-logs")), "'node is up and running"),
    ):
        assert words in refusal("run", "-a", str(path), "-n", "3", "-o", str(tmp_path / "run"))
        assert not (tmp_path / "run").exists()
    await_no_processes(tmp_path)


@pytest.mark.usefixtures("no_figures")
def test_a_stored_run_never_starts_a_program_that_the_command_does_not_name(tmp_path: Path) -> None:
    path = make_program(tmp_path, "none-ever")
    out = str(tmp_path / "run")
    words = ("-n", "3", "-f", "none", "-t", "1", "-e", "simulate", "--no-report", "-o", out)
    assert run_command("election-bench", "run", "-a", path, *words).returncode == 0
    mark = tmp_path / "started"
    Path(path).write_text(f"#!/bin/sh\ntouch {mark}\n")
    for command in (("report", out), ("trace", out, "0"), ("compare", out, out), ("replay", out, "0")):
        done = CliRunner().invoke(cli, command)
        assert done.exit_code == 0 or command[0] == "replay", done.exception
    assert isinstance(done.exception, BadInputError)
    assert f"-a {path}" in str(done.exception)
    assert not mark.exists()


def test_a_program_declares_what_an_algorithm_can_say(tmp_path: Path) -> None:
    node_class = find_algorithm(make_program(tmp_path, "elector.js"))
    assert node_class.model == find_algorithm("chang_roberts").model
    assert node_class.claims.all.worst.text == "n(n+1)/2 + n"
    assert os.path.basename(node_class.__name__) == "elector.js"


@pytest.mark.parametrize("name", ["program", "model", "state"])
def test_a_parameter_of_a_program_hides_nothing(tmp_path: Path, name: str) -> None:
    path = Path(make_program(tmp_path, "none-ever"))
    option = {name: {"default": 5, "meaning": "how long to wait"}}
    path.write_text(path.read_text().replace('"protocol": 1', f'"protocol": 1, "parameters": {option}'))
    with pytest.raises(ValueError, match=f"a parameter cannot be called '{name}'"):
        find_algorithm(str(path))


def test_a_trace_says_what_a_program_did_wrong(tmp_path: Path) -> None:
    path = make_program(tmp_path, "message-ends")
    done = run_command("election-bench", "trace", "-a", path, "-n", "3", "-e", "simulate")
    assert done.returncode == 1
    assert done.stderr.startswith(f"election-bench: {path}: node ")
    assert len(done.stderr.splitlines()) == 1


@pytest.mark.nightly
def test_a_program_may_take_long_to_start(tmp_path: Path) -> None:
    """Longer than a node may take for anything else, and than the trial."""
    elector, path = make_program(tmp_path, "none-ever"), tmp_path / "late"
    path.write_text(f"#!/bin/sh\nsleep 12\nexec '{elector}'\n")
    path.chmod(0o755)
    scenario = Scenario(algorithm=str(path), ids=(2, 3, 1), seed=1, delta=0.05, horizon=5.0)
    with LauncherClient((str(path),)) as engine:
        row, _ = make_row(engine.run(scenario), scenario, "", 0, 0, "processes")
    assert (row.verdict, row.error) == ("elected", "")


@pytest.mark.nightly
def test_a_program_without_formulas_is_compared_with_a_baseline(tmp_path: Path) -> None:
    path, baseline = make_program(tmp_path, "none-ever"), str(tmp_path / "baseline.json")
    words = ("election-bench", "regress", "-a", path, "--baseline", baseline, "--quiet")
    assert run_command(*words, "--update").returncode == 0
    counts = Path(baseline).read_text()
    assert f'"./{Path(path).name} under ' in counts
    assert run_command(*words).returncode == 0
    Path(baseline).write_text(re.sub(r"\[[1-9][\d.]*,(?=\d+\.\d+\])", "[1,", counts).replace('"same":', '"same":1'))
    done = run_command(*words)
    assert done.returncode == 1
    assert "WORSE" in done.stdout


@pytest.mark.nightly
def test_the_example_in_c_conforms(tmp_path: Path) -> None:
    done = run_command("election-bench", "verify", "--conformance", make_program(tmp_path, "elector.c"))
    assert done.returncode == 0, done.stdout
