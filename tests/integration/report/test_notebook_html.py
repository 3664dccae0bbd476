"""What a notebook shows of a run."""

import election_bench as eb

from tests import ROOT


def test_a_run_shows_its_table_and_figures_by_itself() -> None:
    shown = eb.read(ROOT / "results" / "reference")._repr_html_()
    assert ">Leader crash</span>" in shown
    assert ">downtime</th>" in shown
    assert shown.count("<svg") == 2
