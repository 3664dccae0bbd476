"""A reviewer reads in the baseline what was accepted, and in each output which message is to blame."""

from xml.etree import ElementTree

import pytest

from bench.regress.accepted_rise import format_accepted
from bench.regress.baseline import read_baseline
from bench.regress.case_lines import describe_case
from bench.regress.ci_files import write_gate_junit, write_gate_summary
from bench.regress.judge import accept_failures
from bench.regress.sampled.cases import SampledCase
from bench.regress.sampled.payload import PAYLOAD
from bench.regress.sampled.samples import make_sample
from tests.helpers.gate import BASELINE, SmallGate
from tests.helpers.gate_results import compare_sampled_case, conclude, judge_count

ANNOUNCE = "self.send(NEXT, Leader(self.id))"


def judge(fault, before, now):
    """Judge a case whose trials repeat the counts `before` and `now`."""
    return compare_sampled_case(
        "ring", SampledCase("ring", 6, fault), make_sample(before * 20), make_sample(now * 20), 5
    )


def test_the_line_with_the_reason_has_the_worst_case_and_both_counts(tmp_path, monkeypatch, capsys):
    cases = ["under none n=5", "under none with ids=ascending n=7", "under none with ids=descending n=7"]
    regress = SmallGate(tmp_path, monkeypatch, capsys, cases)
    regress(update=True)
    probes = f"{ANNOUNCE}; self.id == 7 and [self.send(NEXT, Token(0)) for _ in range(10)]"
    assert regress(ANNOUNCE, probes, update=True, because="it probes")[0] == 0
    line = read_baseline(BASELINE).entries["mine.py:LCR rose because"]
    assert line == "it probes (worst: under none with ids=ascending n=7: 20 -> 30 messages, +50.0 %)"


LARGER = judge("none", [{"Ask": 5, PAYLOAD: 10}], [{"Ask": 5, PAYLOAD: 30}])
FAILING = judge("leader-crash", [{"Ask": 5, "failed": 0}], [{"Ask": 5, "failed": 1}] * 3 + [{"Ask": 5, "failed": 0}])


@pytest.mark.parametrize(
    ("results", "worst"),
    [
        ([LARGER, judge_count("ring all n=9", 900, before=800)], "under none n=6: 10 -> 30 payload bytes, +200.0 %"),
        (
            [FAILING, judge_count("ring all n=9", 900, before=800)],
            "under leader-crash n=6: 75% of elections end without exactly one leader, 0% before; "
            "all n=9: 800 -> 900 messages, +12.5 %",
        ),
    ],
    ids=["bytes", "failures"],
)
def test_the_worst_case_has_the_measure_that_rose(results, worst):
    assert format_accepted("so", accept_failures(results, "so")) == f"so (worst: {worst})"


def test_junit_and_the_summary_blame_the_request_and_not_its_reply(tmp_path):
    def count(offers):
        return [{"Ack": offers, "Ack after Offer": offers, "Offer": offers, "Offer after a time-out": offers}]

    result = judge("none", count(10), count(15))
    guilty = describe_case(result, brief=True).partition(": ")[2]
    assert guilty.startswith("Offer: 15 sent, 10 in the baseline")
    write_gate_junit(tmp_path / "gate.xml", conclude([result], tmp_path))
    (failure,) = ElementTree.parse(tmp_path / "gate.xml").iter("failure")
    assert (failure.get("message"), "10 -> 15 Ack" in failure.text) == (guilty, True)
    write_gate_summary(tmp_path / "gate.md", conclude([result], tmp_path))
    assert (tmp_path / "gate.md").read_text(encoding="utf-8").endswith(f"| {guilty} |\n")
