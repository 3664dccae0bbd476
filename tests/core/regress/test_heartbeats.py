"""The gate judges an algorithm's own heartbeats apart from its elections, and as a rate."""

import re

import pytest
from msgspec.structs import replace

from bench.engines.extremes.search import Election
from bench.regress.baseline import read_baseline, write_baseline
from bench.regress.case_result import Status
from bench.regress.conclusion import list_slowest
from bench.regress.exact_cases import WorstFound
from bench.regress.judge import judge_case, withhold_praise
from bench.regress.measurements import WorstMeasurement
from bench.regress.sampled.cases import parse_case_name
from bench.regress.sampled.samples import DOWNTIME, CountSample, make_sample
from bench.trial.traffic_rule import Exposure, MeanTime, allow_rate
from tests.helpers import raft_edits as edits
from tests.helpers.gate import BASELINE, SmallGate
from tests.helpers.gate_results import compare_sampled_case

CRASH = "under leader-crash n=4"


@pytest.fixture
def make_gate(tmp_path, monkeypatch, capsys, shared_trials):
    def make_gate(source, *cases, worst_sizes=()):
        gate = SmallGate(tmp_path, monkeypatch, capsys, cases, worst_sizes)
        return lambda *edit, **options: gate(*edit, source=source, **options)

    return make_gate


def judge_omega(name, before, now):
    """Judge a case of `omega` whose trials all have the same counts."""
    samples = (make_sample([counts] * 20) for counts in (before, now))
    return compare_sampled_case("omega", parse_case_name("omega", name), *samples, limit=5)


def judge_slower(name=f" {CRASH}"):
    return judge_omega(name, {DOWNTIME: 3}, {DOWNTIME: 6})


def test_a_slow_failover_is_not_better_and_its_repair_is_not_worse(make_gate):
    regress = make_gate(edits.RAFT, CRASH, "under partition:leader-alone,for=40ms n=4")
    regress(update=True)
    code, said = regress(*edits.ABSTAINS)
    assert code == 0
    assert re.search(r"PASS: 2 cases: 2 unchanged; longer downtime in . cases?, which does not fail", said)
    assert re.search(rf"slower mine.py:Mine {CRASH}: [\d.]+ -> [\d.]+ δ of downtime", said)
    assert re.search(r"after a leader crash +4 +[\d.]+ +[\d.]+ .* within chance", said)
    assert "out of date" not in said

    before = read_baseline(BASELINE).entries[f"mine.py:Mine {CRASH}"].counts["Heartbeat"].mean
    assert regress(*edits.ABSTAINS, update=True, because="it abstains")[0] == 0
    assert read_baseline(BASELINE).entries[f"mine.py:Mine {CRASH}"].counts["Heartbeat"].mean < 0.75 * before
    code, said = regress()
    assert (code, said.splitlines()[-1].partition(";")[0]) == (0, "PASS: 2 cases: 2 unchanged")
    assert "longer downtime" not in said

    code, said = regress(*edits.MORE_HEARTBEATS, "= 2", "= 1")
    assert code == 1, "a faster failover excuses only the heartbeats of the time that it gains"


@pytest.mark.parametrize(
    ("case", "timeout"), [("under crash-recover:after=20ms n=4", 9), ("under leader-crash n=8", 150)]
)
def test_a_longer_timeout_is_no_storm_of_heartbeats(make_gate, monkeypatch, case, timeout):
    if timeout > 100:  # these trials are long, and too low a limit on events would stop each of them
        monkeypatch.setattr("bench.regress.sampled.new_samples.MIN_TRIALS", 5)
        monkeypatch.setattr("bench.regress.sampled.new_samples.MAX_TRIALS", 5)
    regress = make_gate(edits.OMEGA, case)
    regress(update=True)
    assert "PASS: 1 case: 1 unchanged; longer downtime" in regress(*edits.set_default(f"timeout = {timeout}"))[1]


def test_a_minority_may_elect_its_own_leader_sooner(make_gate):
    regress = make_gate(
        edits.OMEGA, "under partition:halves,for=40ms with ids=fixed n=5", "under partition:halves,for=40ms n=6"
    )
    regress(*edits.set_default("senders = 'leader'"), update=True)
    assert regress(*edits.set_default("senders = 'leader'; timeout = 2.2"))[0] == 0


def test_heartbeats_do_not_stop_a_worst_case(make_gate):
    regress = make_gate(edits.RAFT, worst_sizes=(3,))
    regress(update=True)
    assert regress(*edits.set_default("timeout = 200; heartbeat = 2.5"))[0] == 0


def test_a_cheaper_worst_case_is_not_better_beside_a_slower_failover():
    worst = WorstFound(6, Election((1, 2, 3)))
    cheaper = judge_case(WorstMeasurement(name="omega worst found n=3", algorithm="omega", worst=worst, before=22))
    assert cheaper.status == Status.BETTER
    assert {it.status for it in withhold_praise([cheaper, judge_slower()])} == {Status.UNCHANGED}


def test_fewer_messages_under_loss_are_not_better_beside_a_slower_failover(make_gate):
    regress = make_gate(edits.RAFT, "under loss:0.3 n=6")
    regress(update=True)
    assert "PASS: 1 case: 1 better" in regress(*edits.HESITATES)[1]
    regress = make_gate(edits.RAFT, "under loss:0.3 n=6", CRASH)
    regress(update=True)
    assert "PASS: 2 cases: 2 unchanged; longer downtime in 1 case" in regress(*edits.HESITATES)[1]


def test_fewer_heartbeats_do_not_pay_for_more_votes(make_gate):
    regress = make_gate(edits.RAFT, CRASH)
    regress(update=True)
    code, said = regress(*edits.SPLITS_VOTES, "1.5", "0.7", *edits.FEWER_HEARTBEATS)
    assert (code, f"WORSE mine.py:Mine {CRASH}: RequestVote: " in said) == (1, True)


@pytest.mark.parametrize(
    ("source", "storm", "kind"),
    [(edits.RAFT, edits.FAILOVER_STORM, "Heartbeat"), (edits.OMEGA, edits.OMEGA_STORM, "Alive")],
)
def test_a_storm_during_a_failover_fails(make_gate, source, storm, kind):
    regress = make_gate(source, "under none n=4", CRASH)
    regress(update=True)
    code, said = regress(*storm)
    assert said.endswith("FAIL: 2 cases: 1 worse, 1 unchanged\n")
    assert f"WORSE mine.py:Mine {CRASH}: {kind}: " in said
    before, now = re.search(r"after a leader crash, in [\d.]+ δ +4 +heartbeats +([\d.]+) +([\d.]+)", said).groups()
    assert (code, float(now) > 1.1 * float(before)) == (1, True)


def test_a_repaired_storm_asks_for_an_update_so_that_it_cannot_return(make_gate):
    regress = make_gate(edits.OMEGA, CRASH)
    regress(*edits.OMEGA_STORM, update=True)
    _, said = regress()
    assert "is out of date in 1 case with fewer heartbeats" in said
    assert said.endswith("PASS: 1 case: 1 unchanged\n")
    regress(update=True)
    assert "out of date" not in regress()[1]
    assert regress(*edits.OMEGA_STORM)[0] == 1


def test_one_slower_case_does_not_hide_that_the_baseline_would_let_a_storm_return():
    repaired = judge_omega(f" {CRASH}", {"Alive": 195}, {"Alive": 120})
    results = withhold_praise([repaired, judge_slower(f"[timeout=16] {CRASH}")])
    assert [it.name for it in results if it.comparison.saves_heartbeats] == [repaired.name]


def test_a_fail_names_the_users_own_settings_before_a_value_that_the_gate_made_up(make_gate):
    regress = make_gate(edits.OMEGA, "[timeout=20] under none n=2", "under partition:halves,for=5ms n=3")
    regress(update=True)
    _, said = regress(*edits.set_default("period = 0.5"))
    assert said.endswith("FAIL: 2 cases: 2 worse\n")
    assert "timeout=20" not in said


def test_a_longer_downtime_is_shown_with_the_users_own_settings():
    own = judge_slower(" under loss:0.3 n=6")
    made_up = judge_slower(f"[timeout=16] {CRASH}")
    assert list_slowest([made_up, own]) == [own]


def test_fewer_heartbeats_are_better_only_without_a_fault(make_gate):
    regress = make_gate(edits.OMEGA, "under none n=4", CRASH)
    regress(update=True)
    _, said = regress(*edits.OMEGA_FEWER)
    assert "moved mine.py:Mine under none n=4" in said
    assert "PASS: 2 cases: 1 better, 1 unchanged;" in said
    assert re.search(r"after a leader crash, in 8.5 δ +4 +heartbeats +72.9 +[\d.]+ .* no clear rise in rate", said)


def test_a_larger_heartbeat_is_named(make_gate):
    regress = make_gate(edits.RAFT, "under none n=4")
    regress(update=True)
    only_heartbeats = edits.add_method("send_heartbeats(self): self.size = 201; super().send_heartbeats()")
    _, said = regress('"x"', '"x" * self.size', *edits.add_to_init("self.size = 1"), *only_heartbeats)
    assert "WORSE mine.py:Mine under none n=4: payload bytes of Heartbeat: " in said
    assert re.search(r"first election, in 21.25 δ +4 +heartbeat bytes", said)


def test_an_older_baseline_passes_and_an_update_adds_what_it_lacks(make_gate):
    regress = make_gate(edits.RAFT, CRASH)
    regress(*edits.ABSTAINS, update=True)
    current = read_baseline(BASELINE).entries
    newer = {"sizes": None, "periodic": (), "uptime": None, "downtime": None, "totals": None, "checked": 2}
    write_baseline(
        BASELINE, {k: replace(it, **newer) if isinstance(it, CountSample) else it for k, it in current.items()}
    )
    assert regress(*edits.ABSTAINS)[1].endswith("PASS: 1 case: 1 unchanged\n")
    assert regress(*edits.ABSTAINS, *edits.FEWER_HEARTBEATS)[1].endswith("PASS: 1 case: 1 unchanged\n")
    assert regress(*edits.ABSTAINS, *edits.LARGER_PAYLOAD)[0] == 1
    assert "cannot tell more heartbeats from a faster failover" in regress()[1]
    regress(*edits.ABSTAINS, update=True)
    assert read_baseline(BASELINE).entries == current


@pytest.mark.parametrize(
    ("counted", "uptime", "has_fault", "allowed"),
    [
        (20, 11, False, (1, 1)),
        (20, 11, True, (0, 1)),
        (20, 15, False, (1, 1.5)),  # 15 / (11 - 1)
        (20, 11.22, False, (1, 1.02)),  # within noise, so without a period more
        (20, 6.5, False, (0.5, 1)),  # (6.5 - 1) / 11
        (38, 11, False, (20 / 38, 2 * 20 / 38)),  # as many heartbeats, or 38 / (20 - 1) times as many
    ],
)
def test_the_time_with_a_leader_explains_a_rate(counted, uptime, has_fault, allowed):
    before = Exposure(MeanTime(20), MeanTime(11, 0.2))
    assert allow_rate(before, Exposure(MeanTime(counted), MeanTime(uptime)), 1, has_fault) == pytest.approx(allowed)
