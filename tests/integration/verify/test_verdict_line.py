"""`verify` and `regress` end with a verdict, and `--json` gives the same as one object."""

import json
import shlex
from pathlib import Path
from typing import Any

import pytest

from tests import ROOT
from tests.helpers.commands import bench
from tests.helpers.nightly import parametrize
from tests.helpers.user_algorithms import USER_ALGORITHMS


def run_json(*words: str, code: int) -> dict[str, Any]:
    """Run a command with `--json`, and check that its last line agrees with the object."""
    done = bench(*words, "--json", code=code)
    found: dict[str, Any] = json.loads(done.stdout)
    assert done.stderr.splitlines()[-1] == f"{found['verdict']}: {found['reason']}"
    return found


@pytest.mark.parametrize(
    ("options", "code", "verdict", "each"),
    [
        ("-a ring -n 2", 0, "PASS", ["PASS"]),
        ("-a bully -n 2 --late-timers --timelines 0", 0, "PASS", ["PASS"]),  # a counterexample outside the model
        ("-a ring -n 2 --hunt 2", 0, "PASS", ["PASS"]),
        ("-a ring -n 2,3 --limit 500", 3, "INCONCLUSIVE", ["PASS", "INCONCLUSIVE"]),
        ("-a ring,tests.helpers.nodes:Raises --limit 500", 1, "FAIL", ["INCONCLUSIVE", "FAIL"]),
    ],
)
def test_verify_gives_the_worst_verdict(options: str, code: int, verdict: str, each: list[str], tmp_path: Path) -> None:
    found = run_json("verify", *options.split(), "-o", str(tmp_path), code=code)
    assert found["verdict"] == verdict
    assert [system["verdict"] for system in found["systems"]] == each
    assert all("--replay" in system["replay"] for system in found["systems"] if system["verdict"] == "FAIL")


@parametrize(
    ("options", "kept"),
    [("-a ring -n 2,3 --limit 50 -s 4", "-n 2,3 -s 4"), ("-a ring -n 2 --limit 5 --timelines 0", "--timelines 5000")],
    nightly=[
        ("-a omega --limit 10 --duplicates 0 --timelines 5", "--duplicates 0"),
        ("-a raft -n 2 --recoveries 1 --hunt 1 --timelines 5", "-n 3 --recoveries 1"),
    ],
)
def test_an_inconclusive_search_offers_a_sample_that_passes(options: str, kept: str) -> None:
    _, _, sample = run_json("verify", *options.split(), code=3)["sample"].partition(" verify ")
    assert kept in sample
    assert "a sample of" in run_json("verify", *shlex.split(sample), code=0)["reason"]


def test_an_option_that_asks_for_faults_is_named_as_a_limit() -> None:
    (system,) = run_json("verify", "-a", "ring", "-n", "2", "--crashes", "1", code=0)["systems"]
    assert system["limits"][0].startswith("no step went beyond --crashes 1;")


@pytest.mark.parametrize(
    ("algorithm", "is_limited"),
    [("bully", True), ("omega", True), (str(ROOT / "bench/docs/programs/majority_lease.py"), False)],
    ids=["bully", "omega", "lease"],
)
def test_only_the_pass_of_a_lease_rules_out_split_brain(algorithm: str, is_limited: bool) -> None:
    (system,) = run_json("verify", "-a", algorithm, "-n", "2", "--timelines", "0", code=0)["systems"]
    assert any(it.startswith("split brain is not ruled out") for it in system["limits"]) == is_limited


def test_conformance_lists_its_checks() -> None:
    found = run_json("verify", "--conformance", "tests.helpers.nodes:Raises", code=1)
    verdicts = {check["check"]: check["verdict"] for check in found["checks"]}
    assert (found["verdict"], verdicts["agreement"], verdicts["knowledge"]) == ("FAIL", "FAIL", "PASS")


@pytest.mark.nightly
def test_regress_lists_its_cases() -> None:
    found = run_json("regress", "-a", "tests.helpers.nodes:Doubled", "-x", code=1)
    (case,) = found["cases"]
    assert (found["verdict"], case["verdict"], case["messages"]) == ("FAIL", "FAIL", 10)
    assert bench("regress", "--show", "ring all n=2", "--json", code=2).stdout == ""


@pytest.mark.nightly
def test_a_pass_of_several_systems_names_those_that_were_only_sampled() -> None:
    found = run_json("verify", "-a", f"chang_roberts,{USER_ALGORITHMS['census']}", "-n", "2", code=0)
    assert ["only sampled: other ids" in system["limits"] for system in found["systems"]] == [False, True]
