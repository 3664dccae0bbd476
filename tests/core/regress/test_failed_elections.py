"""A case in which some elections fail stays gated, and one that can no longer be measured is worse."""

import re

import pytest
from msgspec.structs import replace

from bench.regress import gate
from bench.regress.baseline import read_baseline
from bench.regress.sampled.cases import SampledCase
from bench.regress.sampled.mean_comparison import UNFINISHED, count_messages, make_sample
from bench.regress.sampled.new_samples import OUTSIDE_MODEL, LeftOut, sample_new_case
from tests.helpers.gate import BASELINE, SmallGate

ANNOUNCE = "self.send(NEXT, Leader(self.id))"
RARELY_SILENT = (ANNOUNCE, f"self.rng.random() < 0.1 or {ANNOUNCE}")
BID = "self.send(NEXT, Token(self.id))"
CASE = "mine.py:LCR under none n=5"


@pytest.fixture
def regress(tmp_path, monkeypatch, capsys):
    return SmallGate(tmp_path, monkeypatch, capsys, ["under none n=5"])


def test_a_case_that_rarely_fails_is_gated(regress):
    code, said = regress(*RARELY_SILENT, update=True)
    failed = read_baseline(BASELINE).entries[CASE].failed
    assert (code, 0.02 < failed < 0.2) == (0, True)
    assert f"gated with failed elections: {CASE} ({failed:.0%})" in said
    assert regress(*RARELY_SILENT)[0] == 0
    assert regress(*RARELY_SILENT, BID, f"self.rng.random(); {BID}")[0] == 0, "other elections fail, but not more"
    assert regress(*RARELY_SILENT, BID, f"{BID}; self.send(NEXT, Token(0))")[0] == 1

    code, said = regress(*RARELY_SILENT, "< 0.1", "< 0.45")
    assert code == 1
    assert re.search(rf"first election +5 +failed elections +{failed:.0%} +[45]\d%", said)


@pytest.mark.parametrize(("failure", "status"), [({}, "unchanged"), ({UNFINISHED: 9000}, "worse")])
def test_endless_elections_are_worse_where_others_failed_before(failure, status):
    elected, failed = [{"Ask": 9, "failed": 0}], [{"Ask": 9, "failed": 1}]
    before = replace(make_sample(elected * 98, failed * 2), checked=10)
    now = make_sample(elected * 95, failed * 2, [failed[0] | failure] * 3)
    assert gate.compare_sampled_case("ring", SampledCase("ring", 6, "none"), before, now, 5).status == status


def test_an_endless_trial_does_not_hide_a_rise():
    def sample(asks):
        trials = [{"Ask": asks + number % 3, "failed": 0} for number in range(97)]
        return replace(make_sample(trials, [{"Ask": 20_000, "failed": 1, UNFINISHED: 20_000}] * 3), checked=2)

    before = sample(100)
    assert (count_messages(before), before.failed) == (101, 0.03)
    statuses = [
        gate.compare_sampled_case("ring", SampledCase("ring", 6, "none"), before, sample(asks), 5).status
        for asks in (100, 110)
    ]
    assert statuses == ["unchanged", "worse"]


@pytest.mark.parametrize(("rise", "status"), [(6, "unchanged"), (8, "worse"), (-8, "better")])
def test_a_mean_has_changed_beyond_five_standard_errors(rise, status):
    """Each sample has 100 counts with a standard deviation of 10, so their difference has a standard error of 1.4."""
    before, now = (make_sample([{"Ask": mean - 10}, {"Ask": mean + 10}] * 50) for mean in (100, 100 + rise))
    assert gate.compare_sampled_case("ring", SampledCase("ring", 6, "none"), before, now, 5).status == status


def test_an_update_does_not_drop_a_case_in_silence(regress, monkeypatch):
    regress(update=True)
    before = BASELINE.read_text()
    # The comparison alone finds nothing worse in this edit
    monkeypatch.setattr(gate, "sample_new_case", lambda *_: LeftOut("no election ends with one leader"))
    code, said = regress(BID, f"{BID} if self.id > 1 else None", update=True)
    assert (code, BASELINE.read_text()) == (1, before)
    assert f"WORSE {CASE}: it can no longer be measured: no election ends with one leader" in said
    code, said = regress(BID, f"{BID} if self.id > 1 else None", update=True, because="so")
    assert (code, "1 dropped" in said) == (0, True)


def test_outside_the_model_a_case_is_gated_if_it_rarely_fails_or_was_gated():
    rare, frequent = (SampledCase("lelann", 3, fault) for fault in ("loss:0.02", "loss:0.1"))
    assert 0 < sample_new_case(rare).failed < 0.1
    assert sample_new_case(frequent) == LeftOut(OUTSIDE_MODEL)
    assert sample_new_case(frequent, is_gated=True).failed > 0.1
