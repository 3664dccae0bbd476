"""The conformance suite: the catalogue passes it, it runs the expected checks, and it can fail."""

import os
import subprocess
import sys
from collections.abc import Iterator
from typing import Any

import msgspec
import pytest

from algorithms import ALGORITHMS
from bench.cli import cli
from bench.engines.processes.launcher_client import LauncherClient
from bench.oracle.checked_simulation import CheckedSimulator, NonconformingError
from bench.oracle.random_scenarios import draw_scenarios
from bench.trial.scenario import Scenario
from bench.verify.conformance.invariants import run_and_check
from bench.verify.conformance.main import Check, check_claims, check_imports, check_parity, checks, run_conformance
from bench.verify.conformance.schedule_checks import ID_CHANGES
from bench.verify.purity import fingerprint
from bench.verify.rerun import CANNOT_RERUN
from tests import ROOT
from tests.helpers.commands import bench
from tests.helpers.manual import read_table
from tests.helpers.nightly import parametrize

ALL = [
    *("declaration", "imports", "purity", "pickling", "determinism", "lone", "agreement"),
    *("interleavings", "late", "order"),
    *("knowledge", "labels", "witness", "claims", "minority", "resilience", "adversity", "parity"),
]
NOT_APPLICABLE = {  # one algorithm of each kind of model; a check that silently stops running is a difference here
    "bully": {"late", "labels", "minority", "adversity"},
    "lamport": {"minority", "adversity"},
    "itai_rodeh": {"order", "labels", "witness", "minority", "adversity"},
    "raft": {"late", "labels"},
    "omega": {"minority", "late", "labels", "witness"},
    "echo_extinction": {"witness", "minority", "adversity"},
}


def applying(algorithm: str) -> list[Check]:
    return [check for check in checks(algorithm, CheckedSimulator()) if check.run is not None]


def test_the_matrix_of_checks_is_the_golden_one() -> None:
    for name, skipped in NOT_APPLICABLE.items():
        assert [check.name for check in applying(name)] == [check for check in ALL if check not in skipped], name


TOGETHER = ("determinism", "parity")  # tested for all algorithms at once: each alone would start processes of its own
SAMPLE = ("bully", "chang_roberts", "raft", "flood_max")  # the others run nightly

# A nightly test runs the checks at their full size
SMALL = {
    "conformance.model_checks.MAX_STATES": 200,
    "conformance.model_checks.MAX_UNREDUCED_STATES": 200,
    "conformance.model_checks.SEARCH_LIMIT": 200,
    "conformance.model_checks.QUORUM_WALKS": 4,
    "conformance.fault_checks.CRASH_TRIALS": 50,
    "conformance.fault_checks.LOSSY_TRIALS": 40,
    "model_check.SAMPLE_WALKS": 2,
}


@pytest.fixture
def small_checks(monkeypatch: pytest.MonkeyPatch) -> None:
    """Let each check take a small sample."""
    for name, size in SMALL.items():
        monkeypatch.setattr(f"bench.verify.{name}", size)

    def draw_fewer(algorithm: str, count: int, *rest: Any, **named: Any) -> Iterator[Scenario]:
        return draw_scenarios(algorithm, count // 4, *rest, **named)

    for module in ("conformance.schedule_checks", "conformance.cost_checks"):
        monkeypatch.setattr(f"bench.verify.{module}.draw_scenarios", draw_fewer)


@pytest.mark.usefixtures("small_checks")
@parametrize("algorithm", ["bully", "chang_roberts"], nightly=ALGORITHMS)
def test_the_catalogue_passes(algorithm: str) -> None:
    for check in applying(algorithm):
        if check.name not in TOGETHER:
            assert check.run is not None
            check.run()


@parametrize("algorithm", SAMPLE, nightly=ALGORITHMS)
def test_the_catalogue_only_compares_ids(algorithm: str) -> None:
    def measure(scenario: Scenario) -> object:
        row, kinds, _ = run_and_check(CheckedSimulator(), scenario)
        return scenario.position_of(row.leader), [kind.count for kind in kinds if kind.kind_class != "detector"]

    for scenario in draw_scenarios(algorithm, 20, 6, "simulate"):
        usual = measure(scenario)
        for change in ID_CHANGES:
            assert measure(msgspec.structs.replace(scenario, ids=tuple(map(change, scenario.ids)))) == usual


def test_scenarios_repeat_in_processes_that_hash_differently() -> None:
    code = "from algorithms import ALGORITHMS; from bench.verify.purity import fingerprint; "
    code += "print({name: fingerprint(name) for name in ALGORITHMS})"
    expected = str({name: fingerprint(name) for name in ALGORITHMS})
    for seed in "12":
        environment = {**os.environ, "PYTHONHASHSEED": seed}
        fresh = subprocess.run([sys.executable, "-c", code], env=environment, cwd=ROOT, capture_output=True, text=True)
        assert fresh.stdout.strip() == expected


# The nightly suite compares the engines for all algorithms, and so does `make regress`
@parametrize("algorithm", ["bully"], nightly=["chang_roberts", "omega"])
def test_real_processes_and_the_simulation_agree(algorithm: str, engine: LauncherClient) -> None:
    check_parity(algorithm, engine)


@pytest.mark.nightly
@pytest.mark.usefixtures("small_checks")
def test_a_suite_passes_on_real_processes() -> None:
    assert run_conformance("peterson", "processes") == 0


@pytest.mark.parametrize(
    ("algorithm", "check", "says"),
    [
        ("Doubled", "claims", "Election: "),
        ("TwoLeaders", "agreement", ""),
        ("Raises", "agreement", "raised RuntimeError: planted"),
        ("Chatters", "agreement", "it does not end"),
    ],
)
def test_a_check_catches_its_planted_fault(algorithm: str, check: str, says: str) -> None:
    (run,) = (one.run for one in applying(f"tests.helpers.nodes:{algorithm}") if one.name == check)
    assert run is not None
    with pytest.raises(NonconformingError) as wrong:
        run()
    assert says in str(wrong.value)
    assert "See it again: election-bench " in str(wrong.value)


def test_the_command_says_what_failed(monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]) -> None:
    monkeypatch.setattr(
        "bench.verify.conformance.main.list_checks", lambda algorithm: {check_imports: "", check_claims: ""}
    )
    with pytest.raises(SystemExit, match="1"):
        cli.main(["verify", "--conformance", "tests.helpers.nodes:Doubled"], standalone_mode=False)
    assert "FAILED  claims: " in capsys.readouterr().out
    unknown = bench("verify", "--conformance", "bulli", code=2)
    assert unknown.stderr.startswith("election-bench: --conformance: no algorithm 'bulli'")


@pytest.mark.nightly
@pytest.mark.parametrize("algorithm", ALGORITHMS)
def test_all_of_the_catalogue_passes_on_real_processes(
    algorithm: str, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    # The test of the table of verdicts makes the same search, unless its cell lowers the limit
    if "--limit" not in read_table()[algorithm]["-n 3"]:
        monkeypatch.setattr("bench.verify.conformance.model_checks.verify_by_default", lambda _: None)
    assert run_conformance(algorithm, "processes") == 0
    assert CANNOT_RERUN not in capsys.readouterr().out


@pytest.mark.nightly
def test_parity_sees_an_engine_that_forgets_the_class_of_a_long_message(monkeypatch: pytest.MonkeyPatch) -> None:
    def hasten(*given: Any) -> Iterator[Scenario]:
        return (msgspec.structs.replace(scenario, horizon=4) for scenario in draw_scenarios(*given))

    monkeypatch.setattr("bench.verify.conformance.schedule_checks.draw_scenarios", hasten)
    with pytest.raises(
        NonconformingError,
        match=r"message_padding:tests%2Ehelpers%2Eforgetful%3AOmega",
    ):
        check_parity("tests.helpers.forgetful:Omega", CheckedSimulator())
