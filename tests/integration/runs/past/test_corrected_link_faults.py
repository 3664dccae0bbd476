"""Schema 8 corrected some link faults. Version 0.7.0 stored the run in `corrected_link_faults`."""

import pytest
from msgspec.structs import replace

from bench.report.compare.compare import compare_runs
from bench.report.compare.comparison import Difference
from bench.report.data.load import load_results
from bench.runs.past.stored_trials import describe_corrections
from bench.runs.storage.reader import read_manifest, read_rows
from tests import ROOT
from tests.helpers.in_process import succeed
from tests.helpers.stored_runs import copy_as_unedited, repeat_run

STORED = ROOT / "tests" / "stored_runs" / "corrected_link_faults"
SAME = ("loss:0.01,on=leader,for=200ms",)
IN_SCHEMA_8 = (
    "loss:0.3+loss:0.3",
    "delay:5ms+delay:5ms",
    "delay:10ms",
    "reorder:0.5",
    "loss:0.999,on=leader,for=400ms",
)
# Under `loss:0.3`, one trial has an election after its first
CORRECTED = dict.fromkeys(IN_SCHEMA_8, 8) | {"loss:0.3": 11}


def correction_of(row):
    return next(iter(describe_corrections(read_manifest(STORED), [row])), None)


@pytest.fixture(scope="module")
def today(tmp_path_factory):
    return repeat_run(STORED, tmp_path_factory.mktemp("corrected") / "today")


def test_exactly_the_faults_whose_rows_differ_are_corrected(today):
    pairs = zip(read_rows(STORED), read_rows(today), strict=True)
    lacking = {"leaders": None, "counted_s": None}
    differing = {old.fault for old, new in pairs if old != replace(new, schema=7, run=old.run, **lacking)}
    assert differing == {row.fault for row in read_rows(STORED) if correction_of(row)} == set(CORRECTED)


def test_a_delay_that_equals_the_latency_raises_delta(today):
    assert {(row.max_hop_s, row.delta_s) for row in read_rows(today) if row.fault == "delay:10ms"} == {(0.02, 0.02)}


def test_compare_blames_no_code(today):
    for runs in ((STORED, today), (today, STORED)):
        verdicts = {it.verdict for it in compare_runs(*runs).changes}
        assert Difference.CHANGED in verdicts
        assert verdicts.isdisjoint({Difference.WORSE, Difference.BETTER})
    assert "6 of 7 cells are exempt" in succeed("compare", str(STORED), str(today)).stdout.splitlines()[-1]


@pytest.mark.parametrize("fault", [*SAME, *CORRECTED])
def test_replay_says_that_the_rules_have_changed(fault):
    trial = next(row.trial for row in read_rows(STORED) if row.fault == fault)
    assert ("rules have changed" in succeed("replay", str(STORED), str(trial)).stderr) == (fault in CORRECTED)


@pytest.mark.filterwarnings("ignore::bench.errors.ElectionBenchWarning")  # about the repeated trials
def test_a_merge_keeps_both_rules_apart(today, tmp_path):
    run = copy_as_unedited(STORED, tmp_path / "run")
    rules = load_results(run, today).trials.groupby("fault_spec")["rules"].agg(set)
    apart = {fault: {"", f"before schema {since}"} for fault, since in CORRECTED.items()}
    assert rules.to_dict() == {it: {""} for it in SAME} | apart


def test_only_real_processes_recorded_their_shutdown_at_the_horizon():
    simulated = replace(read_rows(STORED)[0], stop="horizon", spurious_elections=0)
    assert correction_of(simulated) is None
    assert "horizon" in correction_of(replace(simulated, wall_s=1.0))
