"""An update keeps gating a case in which some elections fail, or says why not."""

from bench.regress import gate
from bench.regress.sampled.cases import SampledCase
from bench.regress.sampled.new_samples import OUTSIDE_MODEL, LeftOut, sample_new_case
from tests.core.regress.test_failed_elections import BID, CASE
from tests.core.regress.test_failed_elections import regress as regress
from tests.helpers.gate import BASELINE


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
