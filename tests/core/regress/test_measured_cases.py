"""The cases named `[measured]` run what `make bench` measures."""

from pathlib import Path

import pytest

from bench.engines.simulate.engine import Simulate
from bench.regress.baseline import OWN_BASELINE
from bench.regress.sampled.bench_conditions import list_bench_faults
from bench.regress.sampled.cases import DETECTOR_COUNTS, make_measured_case
from bench.regress.sampled.grid import list_cases, list_detector_cases
from bench.regress.sampled.known_failures import name_scope
from bench.regress.sampled.samples import count_once
from bench.regress.sampled_gate import SampledGate
from bench.regress.stored_cases import read_cases
from bench.runs.engine_registry import get_engine
from bench.runs.options.settings import resolve_settings
from tests import ROOT
from tests.helpers.asyncio_programs import VOTE
from tests.helpers.gate import SmallGate

ROLL = """
from election_bench import Message, Model, Node, switch


class Hello(Message, frozen=True):
    id: int


class Roll(Node):
    model = Model("complete", "asynchronous", "reliable", "none", start="all")
    messages = (Hello,)
    early: bool = switch("one extension", measured="on")
    careful: bool = switch("another", measured="on")
    loud: bool = switch("a third")

    def on_start(self):
        for _ in range(1 + (self.early and self.careful and self.loud)):
            self.broadcast(Hello(self.id))

    def on_hello(self, port, msg):
        self.elect(len(self.ports) + 1)
"""


def list_measured(algorithm):
    return {case.fault for case in list_cases(algorithm) if case.is_measured and not case.variation}


def test_a_case_has_the_conditions_of_its_cell_of_make_bench():
    grids = resolve_settings({"algorithms": "bully"}, "default").settings.grids
    cells = [(grid, fault) for grid in grids for fault in grid.faults if fault != "cut:every"]
    assert {fault for _, fault in cells} == set(list_bench_faults())
    for grid, fault in cells:
        theirs = get_engine("simulate").make_scenario(grid, "bully", 5, fault, 0, {})
        ours = make_measured_case("bully", 5, fault).scenario(0)
        for field in ("delta", "latency", "parameters", "detector_timing", "faults"):
            assert getattr(ours, field) == getattr(theirs, field), (fault, field)


@pytest.mark.parametrize(
    ("algorithm", "lacks"),
    [
        ("omega", set()),
        ("raft", {"crash:leader/f1/f2"}),  # that leaves no majority
        (VOTE, {"crash:leader/f1/f2"}),
        ("bully", {"none:for=1s"}),  # it sends nothing while idle
        ("ring", {"none:for=1s"}),  # it has no measured value, but an edit may add one
    ],
)
def test_an_algorithm_has_each_fault_that_it_allows_and_that_counts_something_new(algorithm, lacks):
    assert list_measured(algorithm) == set(list_bench_faults()) - lacks


def test_an_edit_of_a_measured_value_is_compared(tmp_path, monkeypatch, capsys):
    regress = SmallGate(tmp_path, monkeypatch, capsys, ["[measured] under none n=5"])
    assert regress(source=ROLL, update=True)[0] == 0
    code, said = regress('"a third"', '"a third", measured="on"', source=ROLL)
    assert (code, "Hello: 40 sent, 20 in the baseline" in said) == (1, True), said


@pytest.mark.parametrize(("case", "least"), [("[measured] under none n=5", 0), ("[measured] under none n=64", 20)])
def test_the_first_measured_value_is_compared_also_if_only_many_nodes_feel_it(
    tmp_path, monkeypatch, capsys, case, least
):
    plain = ROLL.replace(', measured="on"', "").replace("self.early and self.careful", f"len(self.ports) > {least}")
    plain = plain.replace("self.broadcast(", "self.send(self.ports[0], ").replace(
        "for _", "self.on_hello(0, None)\n        for _"
    )
    regress = SmallGate(tmp_path, monkeypatch, capsys, [case])
    assert regress(source=plain, update=True)[0] == 0
    code, said = regress('"a third"', '"a third", measured="on"', source=plain)
    assert (code, "+100.0 %" in said) == (1, True), said


def test_two_leaders_with_the_measured_values_are_a_defect(tmp_path, monkeypatch, capsys):
    regress = SmallGate(tmp_path, monkeypatch, capsys, ["[measured] under none n=5"])
    code, said = regress("len(self.ports) + 1", "self.id if self.early else 5", source=ROLL, update=True)
    assert (code, "safety violation" in said, Path("baseline.json").exists()) == (1, True, False), said


@pytest.mark.parametrize(("algorithm", "scope"), [("raft", "[measured] under a fault"), ("ring", "under a fault")])
def test_a_known_failure_has_its_own_scope_only_with_other_values(algorithm, scope):
    assert name_scope(make_measured_case(algorithm, 5, "leader-crash")) == scope


def test_the_heartbeats_of_an_idle_cluster_count_for_its_whole_second():
    windows = {case.fault: case.window for case in list_cases("raft") if case.is_measured}
    assert windows["none:for=1s"] == windows["none"] + 1


def test_a_case_of_the_detector_counts_its_messages_and_no_others():
    case = make_measured_case("bully", 5, "leader-crash", DETECTOR_COUNTS)
    counts = count_once(case, 0)
    sent = {kind.__name__: count for kind, count in Simulate().run(case.scenario(0)).sent.items()}
    assert (counts["Heartbeat"], counts["Suspicion"]) == (sent["Heartbeat"], sent["Suspicion"])
    assert "Coordinator" in sent.keys() - counts.keys()


def test_only_the_projects_own_baseline_gates_the_detector():
    names = {case.name for case in list_detector_cases("bully")}
    stored = read_cases("bully", "bully", {})
    assert SampledGate(stored, is_own=True).today.keys() - SampledGate(stored).today.keys() == names
    assert OWN_BASELINE == ROOT / "results/baseline.json"
    text = OWN_BASELINE.read_text(encoding="utf-8")
    assert len([name for name in names if f'"bully{name}"' in text]) == len(list_bench_faults()) - 1
