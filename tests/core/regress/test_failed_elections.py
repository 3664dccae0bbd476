"""Within the model, one exception or deadlock is broken. Other failed elections are a matter of statistics."""

import re
import shlex
import shutil
from pathlib import Path

import pytest
from msgspec.structs import replace

from bench.regress import gate, renewal
from bench.regress.baseline import Identity, read_baseline, write_baseline
from bench.regress.exact_checks import check_heartbeats, check_recovery
from bench.regress.judge import judge_case
from bench.regress.sampled import new_samples
from bench.regress.sampled.cases import SampledCase
from bench.regress.sampled.new_samples import OUTSIDE_MODEL, LeftOut, sample_new_case
from bench.regress.sampled.samples import UNFINISHED, count_messages, make_sample
from bench.regress.stored_cases import read_cases
from tests import ROOT
from tests.helpers import raft_edits as edits
from tests.helpers.commands import bench
from tests.helpers.gate import BASELINE, SmallGate
from tests.helpers.gate_results import compare_sampled_case

ANNOUNCE = "self.send(NEXT, Leader(self.id))"
RARELY_SILENT = (ANNOUNCE, f"self.rng.random() < 0.1 or {ANNOUNCE}")
RARELY_RAISES = (ANNOUNCE, f"self.share = 1 / (self.rng.random() > 0.1); {ANNOUNCE}")
BID = "self.send(NEXT, Token(self.id))"
REDRAWS = (BID, f"self.rng.random(); {BID}")
BULLY = "from algorithms.complete.bully import Bully\n\n\nclass Mine(Bully):\n    pass\n"
SOMETIMES_TWICE = "def send(self, *it): [Bully.send(self, *it) for _ in range(self.rng.choice((1, 2)))]"
CASE = "mine.py:LCR under none n=5"


@pytest.fixture
def make_gate(tmp_path, monkeypatch, capsys, shared_trials):
    return lambda *cases: SmallGate(tmp_path, monkeypatch, capsys, cases)


@pytest.fixture
def regress(make_gate):
    return make_gate("under none n=5")


@pytest.mark.parametrize(
    ("edit", "name"),
    [
        (RARELY_SILENT, r"deadlock: .* in \d of 30 trials"),
        (RARELY_RAISES, r"\d of 30 trials raise ZeroDivisionError: .*\(mine.py, line \d+\)"),
    ],
    ids=["deadlock", "exception"],
)
def test_a_rare_defect_is_broken_with_or_without_a_baseline(regress, edit, name):
    code, said = regress(*edit, update=True)
    assert (code, BASELINE.exists(), "record a known failure: --update --because" in said) == (1, False, True)
    regress(update=True)
    code, said = regress(*edit)
    assert (code, bool(re.search(f"FAIL {CASE}: {name}", said))) == (1, True)
    assert regress.progress.startswith(f"so far: FAIL {CASE}: ")

    words = shlex.split(re.search(r"run this election: .* (run .*)", said)[1])
    bench(*words, "--no-report", cwd=Path.cwd(), code=1)


def test_a_defect_that_only_a_late_trial_has_is_found(regress):
    regress(update=True)
    seed = SampledCase("ring", 5, "none").seed_of(29)
    code, said = regress(ANNOUNCE, f"{{}}[0] if str(self.view.seed).startswith('{seed}') else {ANNOUNCE}")
    assert (code, "1 of 30 trials raise KeyError" in said) == (1, True)


def test_a_case_that_the_baseline_lacks_runs_too(make_gate):
    make_gate("under none n=5")(source=BULLY, update=True)
    regress = make_gate("under none n=5", "under crash-recover:after=20ms n=5")
    assert regress(source=BULLY)[1].endswith("PASS: 2 cases: 1 unchanged, 1 new\n")
    code, said = regress("pass", "def on_recover(self, record): record.term", source=BULLY)
    assert (code, " trials raise AttributeError" in said) == (1, True)


def test_outside_the_model_an_exception_is_only_a_failed_election(make_gate):
    regress = make_gate("under none n=5", "under duplicate:0.3 n=5")
    strict = ("self.elect(self.id)", "assert self.leader is None; self.elect(self.id)")
    assert regress(*strict, update=True)[0] == 0
    code, said = regress(*strict)
    assert (code, "not gated: 1 further case in which too many elections fail" in said) == (0, True)


def test_a_recorded_failure_fails_only_if_it_rises(make_gate):
    regress = make_gate("under none n=4", "under none n=5", "under none n=6")
    code, said = regress(*RARELY_SILENT, update=True, because="the announcement is lost")
    entries = read_baseline(BASELINE).entries
    assert (code, entries["mine.py:LCR is"].known_failures) == (0, ("deadlock",))
    assert f"under none n=5 ({entries[CASE].failed:.0%})" in said
    for edit in ((), REDRAWS):
        code, said = regress(*RARELY_SILENT, *edit)
        assert (code, "known failure of mine.py:LCR: deadlock, in " in said) == (0, True)

    code, said = regress(*RARELY_SILENT, "< 0.1", "< 0.45")
    assert (code, bool(re.search(r"first election +6 +failed elections +\d+% +[345]\d%", said))) == (1, True)
    assert "raise ZeroDivisionError" in regress(*RARELY_RAISES)[1], "another defect is not recorded"

    code, said = regress()
    assert (code, "deadlock of mine.py:LCR did not occur in these trials" in said) == (0, True), "the repair sends more"
    regress(update=True)
    assert regress(*RARELY_SILENT)[0] == 1


def test_a_failure_that_an_older_baseline_holds_is_recorded(make_gate):
    regress = make_gate("under none n=4", "under none n=5", "under none n=6")
    shutil.copy(ROOT / "tests/stored_runs/gate-0.8.0/baseline.json", BASELINE)
    code, said = regress(*RARELY_SILENT)
    assert (code, said.splitlines()[-1]) == (
        0,
        "PASS: 3 cases: 2 unchanged, 1 new; a known failure in 3 cases, which does not fail",
    )
    assert "--update makes the gate quick again" in said
    assert regress(*RARELY_SILENT, BID, f"{BID}; self.send(NEXT, Token(0))")[0] == 1
    assert regress(*RARELY_SILENT, update=True)[0] == 0
    assert read_baseline(BASELINE).entries[CASE].trials == 30
    code, said = regress(*RARELY_SILENT)
    assert (code, "earlier version" in said) == (0, False)


def test_a_trial_that_only_reaches_a_limit_is_named_and_not_broken(regress):
    regress(update=True)
    ticks = ("    def on_start(", "    def on_timeout(self, name): self.set_timer('tick', 5000)\n\n    def on_start(")
    waits = (ANNOUNCE, f"self.set_timer('tick', 1) if self.rng.random() < 0.1 else {ANNOUNCE}")
    code, said = regress(*ticks, *waits)
    assert (code, bool(re.search(f"unfinished {CASE}: . of 30 trials do not end", said))) == (0, True)
    assert said.endswith("1 unchanged; new endless trials in 1 case, which does not fail\n")
    code, said = regress(*ticks, *waits, "< 0.1", "< 0.8")
    assert (code, said.splitlines()[-1]) == (1, "FAIL: 1 case: 1 worse")


@pytest.mark.parametrize(
    ("source", "edit", "check", "reason"),
    [
        (BULLY, "def on_trust(self, port): raise KeyError", check_recovery, "some elections raise KeyError"),
        (BULLY, SOMETIMES_TWICE, check_recovery, "depends on the schedule"),
        (edits.RAFT, "def send_heartbeats(self): raise KeyError", check_heartbeats, "raises KeyError"),
    ],
    ids=["raises", "varies", "falls silent"],
)
def test_an_exact_case_that_loses_its_count_is_broken(tmp_path, source, edit, check, reason):
    (tmp_path / "mine.py").write_text(f"{source}\n    {edit}\n")
    name = f"{tmp_path}/mine.py:Mine"

    def compare(known):
        checked = (it if type(it) is tuple else (it, None) for it in check(name))
        return [result for result, _ in gate.compare_cases(checked, read_cases(name, "mine", known))]

    (result,) = compare({"mine return n=4": 1, "mine heartbeats n=5": 1})
    assert (result.status, reason in result.wrong[0]) == ("broken", True)
    told = ["left out"] if check is check_heartbeats else []
    assert [it.status for it in compare({})] == told, "it is no case unless the baseline has it"


@pytest.mark.parametrize(("scope", "statuses"), [("under a fault", []), ("[victory=wait] under a fault", ["broken"])])
def test_a_known_failure_may_take_the_exact_count_of_a_recovery(tmp_path, scope, statuses):
    (tmp_path / "mine.py").write_text(f"{BULLY}\n    def win(self): self.rng.random() < 0.1 or super().win()\n")
    name = f"{tmp_path}/mine.py:Mine"
    known = {
        "mine return n=4": 1,
        "mine is": Identity((), known_failures=("deadlock",), known_in={"deadlock": (scope,)}),
    }
    assert [
        it.status for it, _ in gate.compare_cases(check_recovery(name), read_cases(name, "mine", known))
    ] == statuses


def test_an_endless_trial_does_not_hide_a_rise():
    def sample(asks):
        trials = [{"Ask": asks + number % 3, "failed": 0} for number in range(97)]
        return replace(make_sample(trials, [{"Ask": 20_000, "failed": 1, UNFINISHED: 20_000}] * 3), checked=2)

    before = sample(100)
    assert (count_messages(before), before.failed) == (101, 0.03)
    statuses = [
        compare_sampled_case("ring", SampledCase("ring", 6, "none"), before, sample(asks), 5).status
        for asks in (100, 110)
    ]
    assert statuses == ["unchanged", "worse"]


@pytest.mark.parametrize(("rise", "status"), [(6, "unchanged"), (8, "worse"), (-8, "better")])
def test_a_mean_has_changed_beyond_five_standard_errors(rise, status):
    """Each sample has 100 counts with a standard deviation of 10, so their difference has a standard error of 1.4."""
    before, now = (make_sample([{"Ask": mean - 10}, {"Ask": mean + 10}] * 50) for mean in (100, 100 + rise))
    assert compare_sampled_case("ring", SampledCase("ring", 6, "none"), before, now, 5).status == status


def test_an_update_does_not_drop_a_case_in_silence(regress, monkeypatch):
    regress(update=True)
    stored = read_baseline(BASELINE).entries
    # An update measures the cases of an older baseline again
    write_baseline(BASELINE, stored | {CASE: replace(stored[CASE], totals=None, checked=2)})
    before = BASELINE.read_text()
    monkeypatch.setattr(renewal, "sample_new_case", lambda *_, **__: LeftOut("no election ends with one leader"))
    code, said = regress(update=True)
    assert (code, BASELINE.read_text()) == (1, before)
    assert f"WORSE {CASE}: it can no longer be measured: no election ends with one leader" in said
    code, said = regress(update=True, because="so")
    assert (code, "1 dropped" in said) == (0, True)


def test_three_endless_trials_end_only_a_new_case(monkeypatch):
    endless, elected = {"failed": 1, UNFINISHED: 0}, {"failed": 0, "Ask": 5}
    monkeypatch.setattr(new_samples, "count_trial", lambda case, rep: endless if rep < 17 else elected)
    case = SampledCase("ring", 3, "none")
    assert isinstance(sample_new_case(case), LeftOut)
    assert sample_new_case(case, is_gated=True).unfinished == 17


@pytest.mark.parametrize(("failed", "status"), [(28, "unchanged"), (15, "worse")])
def test_a_case_that_mostly_failed_may_fail_in_all_trials_by_chance(failed, status):
    sample = make_sample([{"failed": 1}] * failed, [{"failed": 0}] * (30 - failed))
    measured = compare_sampled_case("ring", SampledCase("ring", 6, "none"), sample, sample, 5).measured
    assert judge_case(replace(measured, renewed=LeftOut("no election ends"))).status == status


def test_outside_the_model_a_case_is_gated_if_it_rarely_fails_or_was_gated():
    rare, frequent = (SampledCase("lelann", 3, fault) for fault in ("loss:0.03", "loss:0.2"))
    assert 0 < sample_new_case(rare).failed < 0.2
    assert sample_new_case(frequent) == LeftOut(OUTSIDE_MODEL)
    assert sample_new_case(frequent, is_gated=True).failed > 0.1
