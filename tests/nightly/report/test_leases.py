"""How low the time to live can be, from the stored trials."""

import re
import shutil
from pathlib import Path

from bench.report.data.figure_subsets import select_leases
from bench.report.data.load import load_results
from bench.report.page.html_report import build_report
from bench.report.systems.failover_matrix import list_matrices
from tests import ROOT


def test_runs_at_one_time_to_live_have_no_such_figure() -> None:
    assert select_leases(load_results(ROOT / "results" / "systems")).finished.empty


def test_the_page_shows_the_whole_figure_and_settings_in_their_order(tmp_path: Path) -> None:
    results = load_results(Path(shutil.copytree(ROOT / "results" / "studies" / "ttl", tmp_path / "ttl")))
    page = build_report(results).read_text()
    assert '<figure id="outage_by_ttl"' in page
    assert not re.search(r"<svg[^>]*\d+pt", page), "a drawing in points is cut off"
    assert [matrix.settings for matrix in list_matrices(results.systems)] == [
        f"ttl={ttl}" for ttl in (0.5, 1, 2, 3, 5, 10, 30)
    ]
