"""Which split brain fails a test that calls `benchmark_election`."""

import re
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import election_bench
import pytest
from election_bench import BadInputError, benchmark_election
from msgspec.structs import replace

from algorithms import ALGORITHMS
from bench.commands.pytest_benchmark_helper import run_cell
from bench.commands.pytest_checks import describe_split_brain, has_split_brain
from bench.trial.row import Trial
from tests import ROOT
from tests.helpers.nightly import parametrize

PARTITION = "partition:leader-alone,for=1s"
RECOVERY = "crash-recover:after=1s"
PAUSE = "pause:leader,for=1s"
SIMULATED = {"engine": "simulate", "nodes": "5", "trials": "5"}
# The highest id leads. A follower that misses its heartbeats leads a term of its own, without votes
USURPER = """
from election_bench import Model, Node, Periodic, Pulse

class Beat(Periodic, frozen=True): pass

class Usurper(Node):
    model = Model(
        "complete", "partially synchronous", "lossy", "minority", knows=("neighbours",), start="all",
        safety="ever", pulse=Pulse(lambda p: 1, lambda p: 4),
    )
    messages = (Beat,)

    def on_start(self):
        if self.id > max(self.ports):
            self.set_timer("beat", 1)

    def on_timeout(self, name):
        self.elect(self.id, 1 if name == "beat" else 2)
        if name == "beat":
            self.broadcast(Beat())
            self.set_timer("beat", 1)

    def on_beat(self, port, msg):
        self.elect(port, 1)
        self.set_timer("wait", 4)
"""


def run_test(algorithm: str, fault: str, **options: Any) -> list[Trial]:
    benchmark = SimpleNamespace(extra_info={}, pedantic=lambda *_, **__: None)
    return benchmark_election(benchmark, algorithm, faults=fault, **SIMULATED | options)


def test_the_failure_names_the_longest_split_brain_and_the_way_out() -> None:
    rows = run_test("ring", PARTITION, allow_split_brain=True)
    worst = max(rows, key=lambda row: row.overlap_s)
    with pytest.raises(AssertionError) as failure:
        run_test("ring", PARTITION)
    assert str(failure.value) == (
        f"split brain for up to {worst.overlap_s * 1e3:.0f} ms (trial {worst.trial}, seed {worst.seed}), "
        f"in 5 of 5 trials: the model of ring excludes {PARTITION}; "
        "use an algorithm with a quorum, or pass allow_split_brain=True"
    )


@parametrize(
    ("algorithm", "fault"),
    [
        ("bully", PARTITION),
        ("bully", PAUSE),
        ("bully", f"{RECOVERY}+drift:0.3"),
        ("lamport", "false-suspicion:for=1s"),  # only its measured mode is synchronous
    ],
    nightly=[("bully", "delay:1s,on=leader,for=2s")],
)
def test_split_brain_under_an_excluded_fault_fails(algorithm: str, fault: str) -> None:
    with pytest.raises(AssertionError, match=re.escape(f"the model of {algorithm} excludes {fault};")):
        run_test(algorithm, fault)


@pytest.mark.parametrize(
    ("algorithm", "fault"),
    [("bully", RECOVERY), ("bully", f"{RECOVERY}+delay:5ms"), ("invitation", PAUSE), ("omega", PARTITION)],
)
def test_an_overlap_that_the_model_allows_fails_only_on_request(algorithm: str, fault: str) -> None:
    assert all(row.overlap_s for row in run_test(algorithm, fault))
    with pytest.raises(AssertionError, match=f"^split brain .* the model of {algorithm} allows it"):
        run_test(algorithm, fault, allow_split_brain=False)


def test_a_stale_leader_never_fails() -> None:
    rows = run_test("raft", PARTITION, profile="pipes", allow_split_brain=False)
    assert all(row.overlap_s for row in rows)


def test_the_manuals_stale_leader_occurs_under_the_default_conditions() -> None:
    manual = (ROOT / "bench/docs/pytest.md").read_text(encoding="utf-8")
    (param,) = re.findall(r'Raft\'s isolated leader with `param="(.*?)"`', manual)
    rows = run_test("raft", "partition:leader-alone,for=2s", param=param, allow_split_brain=False)
    assert all(row.overlap_s > 1 for row in rows)


@pytest.mark.usefixtures("no_workers", "no_events")
def test_a_rival_of_a_leader_with_a_quorum_fails_within_the_model(tmp_path: Path) -> None:
    (tmp_path / "usurper.py").write_text(USURPER)
    options = {"algorithms": str(tmp_path / "usurper.py"), "faults": "cut:f1,for=1s", **SIMULATED}
    rows, scenario = run_cell(options)
    trials = election_bench.run(**options, out=tmp_path / "run").trials
    assert all(row.within_model and not row.violations for row in rows)
    assert all(has_split_brain(row, scenario) for row in rows)
    assert set(trials["outcome"]) == {"split brain"}
    with pytest.raises(AssertionError, match="took office while the first kept its quorum"):
        run_test(options["algorithms"], options["faults"])


@pytest.mark.parametrize(
    ("algorithm", "fault", "change", "fails"),
    [
        ("bully", RECOVERY, {"within_model": False}, False),
        ("bully", RECOVERY, {"within_model": False, "disconnected": True}, True),
        ("omega", PARTITION, {"within_model": False}, False),
        ("bully", PARTITION, {"clock_error_s": 1.0}, False),
    ],
    ids=["a late message", "a graph falls apart", "no safety property", "an error of the clocks"],
)
def test_only_a_fault_is_to_blame(algorithm: str, fault: str, change: dict[str, Any], fails: bool) -> None:
    rows, scenario = run_cell({"algorithms": algorithm, "faults": fault, **SIMULATED})
    rows = [replace(row, **change) for row in rows]
    assert all(row.overlap_s for row in rows)
    assert bool(describe_split_brain(rows, scenario, None)) == fails


@parametrize("fault", [PARTITION], nightly=[RECOVERY, PAUSE, "leader-crash+loss:0.1"])
@parametrize("algorithm", ["bully", "paxos"], nightly=[it for it in ALGORITHMS if it != "sublinear"])
def test_split_brain_is_the_outcome_of_the_report(algorithm: str, fault: str, tmp_path: Path) -> None:
    options = {"algorithms": algorithm, "faults": fault, **SIMULATED}
    rows, scenario = run_cell(options)
    trials = election_bench.run(**options, out=tmp_path / "run").trials
    split = trials.loc[trials["outcome"] == "split brain", "seed"]
    assert {row.seed for row in rows if has_split_brain(row, scenario)} == set(split)


@pytest.mark.parametrize("value", ["never", "False", 0, 1])
def test_allow_split_brain_takes_only_a_truth_value(value: object) -> None:
    with pytest.raises(BadInputError, match=f"^allow_split_brain cannot be {value!r}; pass True or False"):
        run_test("bully", "none", allow_split_brain=value)


@pytest.mark.parametrize("guess", ["split_brain", "fail_on_split_brain"])
def test_a_guessed_keyword_leads_to_the_right_one(guess: str) -> None:
    with pytest.raises(BadInputError, match="did you mean 'allow_split_brain'"):
        run_test("bully", "none", **{guess: True})
