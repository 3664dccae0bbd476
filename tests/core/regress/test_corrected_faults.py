"""A baseline from before a correction of the suite passes unchanged code, and still finds failed elections."""

import math

import pytest

from bench.regress.baseline import Identity
from bench.regress.case_result import Status
from bench.regress.ci_files import case_as_json, write_gate_junit, write_gate_summary
from bench.regress.gate import compare_case
from bench.regress.measurements import ExactMeasurement
from bench.regress.sampled.samples import CountSample, Mean
from bench.regress.stored_cases import read_cases
from bench.trial.row import SCHEMA
from tests.helpers.gate_results import compare_sampled_case, conclude


def make_sample(messages=10, failed=0.0):
    return CountSample(
        100, {"Election": Mean(messages), "failed": Mean(failed, math.sqrt(failed * (1 - failed)))}, checked=10
    )


@pytest.mark.parametrize(
    ("schema", "fault", "now", "status"),
    [
        (7, "reorder:0.3", make_sample(20), Status.NOT_COMPARED),
        (7, "reorder:0.3", make_sample(5), Status.NOT_COMPARED),
        (7, "reorder:0.3", make_sample(failed=0.4), Status.WORSE),
        (7, "delay:exp:1ms", make_sample(20), Status.WORSE),
        (8, "reorder:0.3", make_sample(20), Status.WORSE),
    ],
)
def test_only_the_counts_of_a_corrected_fault_decide_nothing(schema, fault, now, status):
    known = {"bully is": Identity((), schema=schema), f"bully under {fault} n=6": make_sample()}
    ((case, before),) = read_cases("bully", "bully", known).samples.items()
    assert compare_sampled_case("bully", case, before, now, limit=5).status == status


def test_the_outputs_for_ci_say_what_was_not_compared(tmp_path):
    known = {"bully is": Identity((), schema=7), "bully under reorder:0.3 n=6": make_sample()}
    ((case, before),) = read_cases("bully", "bully", known).samples.items()
    results = [compare_sampled_case("bully", case, before, make_sample(20), limit=5)]
    for write in (write_gate_junit, write_gate_summary):
        write(tmp_path / write.__name__, conclude(results, tmp_path))
        assert "messages were not compared" in (tmp_path / write.__name__).read_text(encoding="utf-8")
    assert case_as_json(results[0])["baseline"] is None


@pytest.mark.parametrize(("schema", "status"), [(7, Status.NOT_COMPARED), (SCHEMA, Status.WORSE)])
def test_nor_do_those_of_a_corrected_algorithm(schema, status):
    name = "zookeeper_fle"
    known = {f"{name} is": Identity((), schema=schema), f"{name} under none n=6": make_sample()}
    ((case, before),) = read_cases(name, name, known).samples.items()
    assert compare_sampled_case(name, case, before, make_sample(20), limit=5).status == status


@pytest.mark.parametrize(
    ("schema", "case", "is_compared"),
    [
        (8, "bully under churn:rate=60,for=50ms heartbeats n=7", False),
        (9, "bully under churn:rate=60,for=50ms heartbeats n=7", True),
        (8, "bully under churn:rate=60,for=50ms n=7", True),
        (8, "bully under crash-recover:after=20ms heartbeats n=7", True),
        (9, "paxos under none n=6", True),
        (9, "paxos under delay:exp:1ms n=6", False),
        (10, "paxos under delay:exp:1ms n=6", True),
    ],
)
def test_the_gate_exempts_only_the_cases_that_may_have_changed(schema, case, is_compared):
    name = case.split()[0]
    (stored,) = read_cases(name, name, {f"{name} is": Identity((), schema=schema), case: make_sample()}).samples
    assert (stored.not_compared is None) == is_compared


def test_a_baseline_from_before_0_5_0_keeps_only_its_exact_cases():
    stored = read_cases("ring", "ring", {"ring under none n=4": make_sample(), "ring all n=4": 20})
    assert (stored.samples, stored.counts) == ({}, {" all n=4": 20})


@pytest.mark.parametrize(
    ("schema", "case", "is_outdated"), [(0, "leader-crash", True), (0, "best", False), (6, "leader-crash", False)]
)
def test_an_exact_count_is_outdated_if_its_graph_had_new_links(schema, case, is_outdated):
    known = {"flood_max is": Identity((), schema=schema), f"flood_max {case} n=4": 1}
    measured = ExactMeasurement(name=f" {case} n=4", messages=2)
    result = compare_case(measured, read_cases("flood_max", "flood_max", known))
    assert result.status == (Status.NOT_COMPARED if is_outdated else Status.WORSE)
    assert ("no longer gets new links" in str(result.not_compared)) == is_outdated
