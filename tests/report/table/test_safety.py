"""Who survived which faults."""

import pytest
from bench.report.table.safety import find_safest

from bench.report.data.load import load_results
from bench.report.table.sheets import default_sheet, list_sheets
from tests import ROOT
from tests.helpers.written_runs import FAILED, run_of, trials

CRASH = {"fault": "leader-crash", "failover_s": 0.1}
ISOLATED = {"fault": "partition:leader-alone,for=1s", "failover_s": 0.1}
SPLIT = ISOLATED | {"overlap_s": 0.5}
CLEAN = "no split brain or failed election"


def find(results):
    return find_safest(results.textbook, default_sheet(list_sheets(results.textbook.primary)))


@pytest.mark.costly
@pytest.mark.parametrize(
    ("cells", "topic", "line"),
    [
        ([("bully", SPLIT), ("ring", ISOLATED)], "Safest", f"Ring: {CLEAN} under leader isolated for 1 s"),
        (
            [("bully", CRASH), ("ring", CRASH)],
            "Safety",
            f"Partitions not tested: {CLEAN} under leader crash",
        ),
        (
            [("bully", CRASH), ("bully", SPLIT), ("ring", CRASH)],
            "Safety",
            f"Ring, partitions not tested: {CLEAN} under leader crash",
        ),
        (
            [("bully", SPLIT), ("ring", ISOLATED | FAILED)],
            "Safety",
            "All failed: leader isolated for 1 s, all notice: split brain for Bully",
        ),
        (
            [("bully", ISOLATED), ("bully", SPLIT | {"n": 4}), ("ring", ISOLATED)],
            "Safest",
            f"Ring: {CLEAN} under leader isolated for 1 s",
        ),
    ],
    ids=["one survives", "an easy fault", "spared the hard fault", "none survives", "a failure at another size"],
)
def test_only_surviving_what_another_did_not_makes_the_safest(tmp_path, cells, topic, line):
    finding = find(run_of(tmp_path / "run", *(trials(name, 5, **columns) for name, columns in cells)))
    assert (finding.topic, finding.line) == (topic, line)


def test_few_trials_are_no_proof(tmp_path):
    finding = find(run_of(tmp_path / "run", trials("bully", 3, **SPLIT), trials("ring", 3, **ISOLATED)))
    assert finding.detail.endswith("but in too few trials to be sure")


def test_without_a_fault_or_a_failure_there_is_no_finding(tmp_path):
    assert find(run_of(tmp_path / "run", trials(["bully", "ring"]))) is None


@pytest.mark.costly
def test_the_reference_run_says_who_survived_what_and_at_what_cost():
    finding = find(load_results(ROOT / "results" / "reference"))
    assert (finding.topic, finding.line) == ("Safest", f"Raft: {CLEAN} in 10 failure patterns")
    assert finding.more.startswith(" (crashes, partitions, pauses and simulated message loss), whereas ")
    assert "all others had split brain (leader isolated for 1 s); its failover takes " in finding.more
