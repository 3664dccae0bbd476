"""An old call means what it meant. Each expected value is what the function returned in its last release."""

import json
import os
import subprocess
from pkgutil import resolve_name

import pytest
from msgspec.structs import replace

from bench.engines.base.interface import Settings
from bench.runs.engine_registry import get_engine
from bench.trial.events import Event
from bench.verify.options import VerifyOptions
from tests.helpers.needs import need

SETTINGS = Settings(algorithms=("bully",), nodes=(3,))
REDIS_PING = b"*1\r\n$4\r\nPING\r\n"
ALL_LEAD = """
from algorithms.model import *
class AllLead(Node):
    model = Model(topology="complete", timing="asynchronous", channels="reliable", failures="none", knows=())
    def on_start(self):
        self.elect(self.id)
"""


def old(name):
    return resolve_name(f"bench.{name}")


def test_options_are_still_text():
    assert old("runs.settings:find_owner")(parameter="bully.coordinator=lower") == "bully"
    parameters = old("settings:collect_parameters")(["bully.coordinator=lower"], algorithms=("bully",))
    assert parameters == {"bully": {"coordinator": "lower"}}
    plans = old("settings:read_faults")({"latency": "2ms"}, "processes")
    assert [[fault.name for fault in plan] for plan in plans] == [["delay"], ["leader-crash", "delay"]]
    plans = old("runs.settings:read_faults")({"faults": "leader-crash", "loss": "0.1"}, takes_latency=True)
    assert [[fault.name for fault in plan] for plan in plans] == [["leader-crash", "loss"]]
    options = {"algorithms": "bully,raft", "nodes": "3,5", "engine": "simulate"}
    (grid,) = old("runs.settings:make_grids")(options, "default", chosen=False)
    assert (grid.algorithms, grid.nodes, grid.faults) == (("bully", "raft"), (3, 5), ("none", "leader-crash"))
    assert old("engines.plan:name_initiators")(SETTINGS, "bully", 4, 1, implied=[2, 1]) == "1,2"
    assert list(old("runs.settings:group_names")(["bully"], ["bully"], get_engine("simulate")).values()) == [["bully"]]


def test_making_a_manifest_starts_no_run(tmp_path):
    manifest = old("runs.sweep:make_manifest")(SETTINGS, folder=tmp_path / "first", command="run")
    assert (manifest["run"], manifest["command"], manifest["finished"]) == ("first", "run", False)
    assert list(tmp_path.iterdir()) == []


def test_a_baseline_keeps_the_counts_of_other_algorithms(tmp_path):
    path = tmp_path / "baseline.json"
    before = {"bully all n=3": 9, "ring all n=2": 4}
    old("checks.regress:write_baseline")(path, [old("checks.cases:CaseResult")("bully all n=2", 3)], before, ("bully",))
    after = {"bully all n=2": 3, "ring all n=2": 4}
    assert json.loads(path.read_text()) == old("checks.regress:find_known")(str(path), ("bully",), False) == after
    assert old("checks.renewal:find_worse")({"a": 4, "b": 3}, counts={"a": 5, "b": 3}) == ["a: 4 -> 5, +25.0 %"]


def test_a_case_has_its_old_fields_and_can_be_described():
    describe = old("checks.regress:describe")
    made = old("checks.regress:Result")("ring all n=4", 12, before=8)
    assert (made.messages, made.before, made.has_grown, made.fails) == (12, 8, True, True)
    assert describe(made) == "WORSE ring all n=4: 8 -> 12, +50.0 %"
    checked = next(old("checks.case_checks:check_heartbeats")("omega"))
    assert (checked.messages, checked.wrong, checked.varies, checked.worse) == (200, [], False, [])
    compared = old("checks.gate:compare_case")(checked, "omega", "omega", {"omega heartbeats n=5": 100})
    assert describe(compared) == "WORSE omega heartbeats n=5: 100 -> 200, +100.0 %"


def test_verify_returns_exit_codes(tmp_path):
    (tmp_path / "lead.py").write_text(ALL_LEAD)
    wrong = f"{tmp_path}/lead.py:AllLead"
    options = VerifyOptions(algorithms=("chang_roberts",), nodes=(3,), out=tmp_path)
    examine = old("checks.verify:examine_size")
    assert examine(question=options, algorithm="chang_roberts", n=3, write=print) == {0}
    assert examine(replace(options, limit=3), "chang_roberts", 3, print) == {3}
    assert examine(options, wrong, 2, print) == {1}
    system = old("checks.question:make_system")(question=options, algorithm="chang_roberts", ids=(1, 2, 3))
    searched = old("checks.verify:Searched")
    assert old("checks.verify:search_further")(options, system, searched(), print) == 0
    assert old("checks.verify:describe_search")(options, system, searched(missing=["a gap"]), print) == 3
    assert old("checks.beyond:find_other_ids")(question=options, system=system) == ""


def test_requests_are_read_from_bytes():
    requests = old("services.probe.requests")
    get_data = bytes.fromhex("00000008 00000001 00000004")
    assert list(requests.read_http(data=b"GET /v1/kv HTTP/1.1\r\nHost: x\r\n\r\n")) == ["GET /v1/kv"]
    assert list(requests.read_zookeeper(get_data * 2)) == ["getData"] * 2
    assert list(requests.find_protocol(REDIS_PING, {})(REDIS_PING)) == ["PING"]
    assert requests.find_protocol(b"nonsense!", {}) is None
    assert requests.unpack(text=bytes.fromhex("f1e3c2e5f23a6ba0ab90f4ff")) == "www.example.com"


def test_peers_have_names_and_leaders_have_ids():
    events = [Event(0, 0, "send", 1, text="Hi"), Event(1, 0, "elect", leader=7)]
    tell_all = old("trial.events:tell_all")
    assert [words for _, words in tell_all(events, ["a", "b"])] == ["sends Hi to b", "elects 7"]
    assert [words for _, words in tell_all(events, ids=[5, 7])] == ["sends Hi to 1", "follows 7"]


def test_p_values_are_corrected_for_their_number():
    assert old("report.compare:correct")(values=[0.01, 0.04, 0.03, 0.5]) == pytest.approx([0.04, 0.09, 0.09, 0.5])


def test_a_program_is_read_until_it_ends():
    need("head")
    lifeline, held = os.pipe()
    # More than a pipe holds, so the program ends only if it is read
    with subprocess.Popen(["head", "-c", "200000", "/dev/zero"], stdout=subprocess.PIPE) as program:
        tail = old("programs.keeper:read_until_end")(program, lifeline, errors=program.stdout.fileno())
        assert (set(tail), program.wait()) == ({0}, 0)
    os.close(lifeline)
    os.close(held)


def test_the_old_result_is_a_class_whose_fields_can_be_assigned():
    result_class = old("checks.cases:CaseResult")
    made = result_class("ring all n=4", 12)
    made.before = 8
    assert (made.has_grown, made.fails) == (True, True)
    made.wrong.append("too many")
    assert made.status == "broken"
    assert isinstance(made, result_class)
    assert isinstance(next(old("checks.cases:check_mean")("chang_roberts")), result_class)
