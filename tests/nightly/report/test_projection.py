"""A report says when its machine was busy."""

from pathlib import Path

import pytest

from bench.report.html_report import build_report, summary_table
from tests.helpers.fake_runs import make_trial, read
from tests.helpers.projected_run import projected_run


@pytest.mark.usefixtures("few_figures")
@pytest.mark.usefixtures("no_figures")
def test_a_report_says_when_its_machine_was_busy(tmp_path: Path) -> None:
    idle, busy = (projected_run(tmp_path / str(load), other_load=load) for load in (0.05, 1.5))
    assert "was busy" not in build_report(idle).read_text()
    assert "used 1.5 cores" in build_report(busy).read_text()
    assert "used 1.5 cores" in str(summary_table(busy).caption)
    older = read(tmp_path / "older", [make_trial(0)], machine={"cores": 2, "load": [6.3, 8.5, 9.7]})
    assert "load average 6.3" in str(summary_table(older).caption)
