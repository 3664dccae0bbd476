"""A report describes a named variant by its own declarations, not by those of the default."""

from algorithms import ALGORITHMS
from bench.report.data.grouping import Variant
from bench.report.data.theory_bounds import predict, predict_messages
from bench.report.table.ideas import VARIANT_IDEAS, describe_idea
from bench.report.table.sheets import list_sheets
from tests.helpers.written_runs import run_of, trials


def test_label_needs_growth_and_theorem(tmp_path):
    rows = trials("lamport", n=[4, 8], messages=[21, 91], parameters="mode=clock")
    results = run_of(tmp_path / "run", rows).textbook
    sheet = list_sheets(results)[-1]
    assert sheet.label("lamport") == "Lamport (clock)"
    assert "synchrony" in sheet.list_needs("lamport")
    assert sheet.list_growth(sheet.sections[0]) == {"lamport": "n²"}
    assert predict_messages(results, "lamport", "none", [4, 8])["mean"].tolist() == [21, 91]


def test_no_mean_is_claimed_if_one_node_notices_a_crash():
    assert predict("lamport", "none", "one", [8], "mode=clock")["mean"].tolist() == [14]
    assert predict("lamport", "leader-crash", "one", [8], "mode=clock")["mean"].isna().tolist() == [True]


def test_a_label_keeps_the_other_settings():
    settings = "clock=random:9,mode=clock"
    assert Variant("lamport", settings, parameters=settings).label == "Lamport (clock) [clock=random:9]"


def test_each_has_its_own_idea():
    assert VARIANT_IDEAS.keys() == {(name, it.value) for name in ALGORITHMS for it in ALGORITHMS[name].named_variants}
    assert describe_idea(Variant("lamport", parameters="mode=clock")) != describe_idea(Variant("lamport"))
