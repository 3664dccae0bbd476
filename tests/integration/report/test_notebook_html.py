"""What a notebook shows of a run."""

from pathlib import Path

import election_bench as eb
import pytest


@pytest.mark.nightly
def test_a_run_shows_its_table_and_figures_by_itself(small_bench: Path) -> None:
    shown = eb.read(small_bench)._repr_html_()
    assert ">Leader crash</span>" in shown
    assert ">downtime</th>" in shown
    assert shown.count("<svg") == 2
