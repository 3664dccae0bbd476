"""The gate fails every violation within the model, and names the real cause of a FAIL."""

import json

import pytest
from msgspec.structs import replace

from bench.errors import BadInputError
from bench.regress.baseline import read_baseline, write_baseline
from bench.regress.exact_checks import check_bounds
from bench.regress.root_cause import trace_to_root
from bench.regress.sampled.cases import SampledCase
from bench.regress.sampled.samples import Mean, make_sample, simulate_trials
from tests import ROOT
from tests.helpers.gate import BASELINE, LCR, SmallGate

# Whoever hears no leader takes over, so each side of a partition gets one
TIMID = """
from election_bench import Model, Node, Periodic, Pulse, number

class Beat(Periodic, frozen=True): pass

class Timid(Node):
    model = Model(
        "complete", "synchronous", "lossy", "crash", knows=("neighbours",), start="all", safety="instant",
        pulse=Pulse(lambda p: 15, lambda p: 45),
    )
    messages = (Beat,)
    stagger = number(3, 0, "between the timeouts of two nodes")

    def on_start(self):
        self.set_timer("wait", 18 + self.stagger * sum(port < self.id for port in self.ports))

    def on_timeout(self, name):
        self.elect(self.id)
        self.broadcast(Beat())
        self.set_timer("wait", 15)

    def on_beat(self, port, msg):
        if self.leader != self.id or port < self.id:
            self.elect(port)
            self.on_start()
"""
PARTITION = "under partition:leader-alone,for=40ms n=3"


@pytest.fixture
def make_gate(tmp_path, monkeypatch, capsys, shared_trials):
    return lambda *cases: SmallGate(tmp_path, monkeypatch, capsys, cases)


def test_two_leaders_are_broken_only_within_the_model(make_gate):
    regress = make_gate(PARTITION)
    broken = f"FAIL mine.py:Timid {PARTITION}: safety violation in "
    code, said = regress(source=TIMID, update=True)
    assert (code, broken in said, BASELINE.exists()) == (1, True, False)

    assert regress('"lossy"', '"reliable"', source=TIMID, update=True)[0] == 0
    code, said = regress(source=TIMID)
    assert (code, broken in said) == (1, True), "although its counts are those of the baseline"
    assert "run this election: " in said
    assert ("trials: two leaders in one election" in said, "split brain" in said) == (True, False)


@pytest.mark.parametrize("name", ["split brain", "safety violation"], ids=["until 0.10.0", "today"])
def test_no_known_failure_excuses_a_safety_violation(make_gate, name):
    regress = make_gate(PARTITION)
    safe = ('"lossy"', '"reliable"')
    assert regress(*safe, source=TIMID, update=True)[0] == 0
    entries = dict(read_baseline(BASELINE).entries)
    key = "mine.py:Timid is"
    entries[key] = replace(entries[key], known_failures=(name,), known_in={name: ("under a fault",)})
    write_baseline(BASELINE, entries)
    assert regress(*safe, source=TIMID)[0] == 0
    code, said = regress(source=TIMID)
    assert (code, ": safety violation in " in said) == (1, True)


def test_two_leaders_are_broken_without_a_baseline(make_gate):
    regress = make_gate(PARTITION, "under none n=3")
    BASELINE.write_text(json.dumps({"mine.py:Timid is": {"messages": ["Beat"], "schema": 9}}))
    code, said = regress(source=TIMID)
    assert (code, said.splitlines()[-1]) == (1, "FAIL: 2 cases: 1 broken, 1 new")


def test_a_trial_that_is_stopped_keeps_the_fault_that_excuses_it():
    sample = make_sample(simulate_trials((SampledCase("higham_przytycka", 6, "duplicate:0.3"), range(3))))
    assert (sample.unfinished, sample.defects) == (3, {})


@pytest.mark.parametrize(
    ("edit", "when"),
    [
        (("number(9,", "number(10.5,"), "the holder is isolated"),
        (("number(10,", "number(60,", "number(9,", "number(70,"), "the holder is isolated"),
        (("self.promise(FORGOTTEN)", "self.on_start()"), "its grantors restart"),
    ],
    ids=["outstays its grant", "outstays a far longer one", "forgets its promise"],
)
def test_an_unsafe_lease_fails_against_the_baseline_of_a_safe_one(make_gate, edit, when):
    regress = make_gate("under none n=3")
    lease = (ROOT / "bench/docs/programs/majority_lease.py").read_text()
    assert regress(source=lease, update=True)[0] == 0
    code, said = regress(*edit, source=lease)
    assert (code, "safety violation: two leaders at the same time" in said, f"{when}\n" in said) == (1, True, True)


def test_a_lease_is_not_blamed_for_a_node_that_the_suite_makes_anew(make_gate):
    lease = (ROOT / "bench/docs/programs/majority_lease.py").read_text()
    assert make_gate()('"minority"', '"none", max_id=8', source=lease, update=True)[0] == 0


@pytest.mark.parametrize(("case", "default", "code"), [("[stagger=0] under none n=3", 3, 0), ("under none n=3", 0, 1)])
def test_a_number_that_the_gate_makes_up_is_no_promise(make_gate, case, default, code):
    regress = make_gate(case)
    assert regress("number(3", f"number({default}", source=TIMID, update=True)[0] == code


@pytest.mark.parametrize(
    ("edit", "failure"),
    [
        (("self.send(NEXT, Token(self.id))", "self.elect(self.id)"), "end with several leaders"),
        (("self.send(NEXT, Token(self.id))", "pass"), "end without a leader"),
        (("self.send(NEXT, Leader(self.id))", "pass"), "end with a leader that not all nodes follow"),
    ],
)
def test_a_failed_election_is_named_by_how_it_ends(tmp_path, edit, failure):
    path = tmp_path / "mine.py"
    path.write_text(LCR.replace(*edit))
    assert next(check_bounds(f"{path}:LCR")).wrong[0] == f"20 of 20 elections {failure}, though nothing fails"


@pytest.mark.parametrize(
    ("now", "root"),
    [
        ({"Offer after a time-out": 5, "Ack after Offer": 15}, ("Offer", "a time-out")),
        ({"Ack after Offer": 20}, ("Ack", "Offer")),
        ({"Offer after a time-out": 1, "Ack after Offer": 22}, ("Ack", "Offer")),
        ({"Ping after a time-out": 3, "Ack after Ping": 3}, ("Ping", "a time-out")),
        ({"Offer after Ack": 30, "Ack after Offer": 40}, ("Offer", "Ack")),
    ],
)
def test_replies_are_not_blamed_for_more_requests(now, root):
    def add_totals(causes):
        counts = dict(causes)
        for count, mean in causes.items():
            kind = count.partition(" after ")[0]
            counts[kind] = counts.get(kind, 0) + mean
        return {count: Mean(mean) for count, mean in counts.items()}

    before = {"Offer after the start": 10, "Ack after Offer": 10}
    assert trace_to_root("Ack", add_totals(before), add_totals(before | now)) == root


@pytest.mark.parametrize("largest", ["Ask", "Reply"])
def test_a_request_that_is_now_also_sent_after_its_reply_is_blamed(largest):
    before = {"Ask": 1, "Ask after a time-out": 1, "Reply": 1, "Reply after Ask": 1}
    now = before | {"Ask": 2, "Ask after Reply": 1, "Reply": 2, "Reply after Ask": 2}
    means = ({count: Mean(mean) for count, mean in counts.items()} for counts in (before, now))
    assert trace_to_root(largest, *means, risen={"Ask", "Reply"}) == ("Ask", "Reply")


def test_a_larger_payload_has_a_message_type(make_gate):
    regress = make_gate("under none n=4")
    regress(update=True)
    _, said = regress(
        "frozen=True):\n    id: int\n\n\nclass LCR", "frozen=True):\n    id: int\n    term: int = 0\n\n\nclass LCR"
    )
    assert "n=4: payload bytes of Leader: 12 sent, 8 in the baseline, +50.0 %" in said


@pytest.mark.parametrize("ancestor", ["", '||||||| base\n      "Token": [99, 0],\n'])
def test_a_conflict_within_a_formatted_entry_is_a_conflict(make_gate, ancestor):
    regress = make_gate("under none n=4")
    regress(update=True)
    stored = read_baseline(BASELINE).entries
    text = json.dumps(json.loads(BASELINE.read_text()), indent=2)
    start = '      "Leader": [\n        4.0,\n        0.0\n      ],\n'
    assert text.count(start) == 1
    sides = f"<<<<<<< HEAD\n{start}{ancestor}=======\n{start.replace('4.0', '3.0')}>>>>>>> other\n"
    BASELINE.write_text(text.replace(start, sides))
    with pytest.raises(BadInputError, match="has unresolved merge conflicts"):
        regress()
    assert regress(update=True)[0] == 0
    assert read_baseline(BASELINE).entries == stored
