"""An algorithm is held to its own model: correct ones of any style pass, and wrong ones still fail."""

import json
from pathlib import Path
from typing import Any

import pytest

from bench.oracle.checked_simulation import CheckedSimulator, NonconformingError
from bench.verify.conformance.invariants import RerunError
from bench.verify.conformance.main import check_imports, check_order, check_parity, check_purity
from bench.verify.conformance.model_checks import verify_by_default
from bench.verify.rerun import CANNOT_RERUN
from tests.helpers.commands import bench
from tests.helpers.nightly import parametrize
from tests.helpers.user_algorithms import USER_ALGORITHMS

SAMPLE = ("tournament",)  # the others run nightly

# A node of the ring may restart before heartbeats notice its crash
NOT_ALWAYS_RERUN = ("ack_ring",)


def verify(algorithm: object, out: Path, *options: str, code: int = 0) -> dict[str, Any]:
    """Return the result of `verify` for one system."""
    done = bench("verify", "-a", str(algorithm), *options, "--timelines", "0", "-o", str(out), "--json", code=code)
    (system,) = json.loads(done.stdout)["systems"]
    *lines, verdict = done.stderr.splitlines()
    assert (f"limit: {CANNOT_RERUN}: {system['rerun']}" in lines) == bool(system["rerun"])
    assert (CANNOT_RERUN in done.stderr) == verdict.endswith("without crashes") == bool(system["rerun"])
    return system


@parametrize("name", SAMPLE, nightly=USER_ALGORITHMS)
def test_a_correct_algorithm_passes_verify(name: str, tmp_path: Path) -> None:
    system = verify(USER_ALGORITHMS[name], tmp_path)
    assert system["rerun"] is None
    assert ("only sampled: other ids" in system["limits"]) == (name in ("auction", "census", "hash_tree"))


@parametrize(
    ("name", "kind"),
    [("backoff", "Backoff"), ("auction", "Auction")],
    nightly=[("quiet_bully", "QuietBully"), ("walker", "Walker")],
)
def test_the_style_of_an_algorithm_is_not_held_against_it(name: str, kind: str) -> None:
    for check in (check_imports, check_purity, check_order):
        check(f"{USER_ALGORITHMS[name]}:{kind}", CheckedSimulator())


@parametrize("options", [("--hunt", "300")], nightly=[()])
def test_a_failed_rerun_is_reported_beside_the_verdict(options: tuple[str, ...], tmp_path: Path) -> None:
    system = verify("tests.faulty_algorithms.own_models:TightSlots", tmp_path, *options)
    assert system["rerun"].startswith("two leaders")
    assert "--crashes 1" in system["replay"]


@parametrize("name", ["FailsInPairs"], nightly=["ScoreWithoutTieBreak", "RareDraw"])
def test_a_bug_is_shown_without_a_crash(name: str, tmp_path: Path) -> None:
    system = verify(f"tests.faulty_algorithms.own_models:{name}", tmp_path, code=1)
    assert system["rerun"] is None
    assert "x" not in system["replay"].partition("--replay")[2]


def test_claimed_counts_must_hold_on_real_processes() -> None:
    with pytest.raises(NonconformingError, match=r"Thanks: \d+ sent, 0 by the theorem.* -e processes"):
        check_parity("tests.faulty_algorithms.own_models:ThanksOnProcesses", CheckedSimulator())


@pytest.mark.nightly
@pytest.mark.parametrize("name", USER_ALGORITHMS)
def test_a_correct_algorithm_conforms(name: str) -> None:
    found = json.loads(bench("verify", "--conformance", str(USER_ALGORITHMS[name]), "--json").stdout)
    assert (CANNOT_RERUN in found["reason"]) == (name in NOT_ALWAYS_RERUN)


@pytest.mark.nightly
def test_conformance_tells_a_bug_from_a_failed_rerun() -> None:
    with pytest.raises(NonconformingError) as raised:
        verify_by_default("tests.faulty_algorithms.own_models:FailsInPairs")
    assert raised.type is not RerunError
    said = bench("verify", "--conformance", "tests.faulty_algorithms.own_models:TightSlots").stdout
    assert f"note    interleavings: {CANNOT_RERUN}: two leaders" in said
    assert f"checks passed, but {CANNOT_RERUN}" in said


@pytest.mark.nightly
def test_no_node_retransmits_to_a_dead_one_forever(tmp_path: Path) -> None:
    assert verify(USER_ALGORITHMS["ack_ring"], tmp_path, "-n", "2")["rerun"] is None
