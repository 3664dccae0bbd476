"""The claims of reports are right for stored runs, for random runs, and wherever they were wrong once."""

from pathlib import Path

import pytest

from tests import ROOT
from tests.integration.tools.fuzz_claims import test_claims as sample
from tests.integration.tools.fuzz_claims.test_claims import plant
from tests.tools.fuzz_claims.doubts import doubt
from tests.tools.fuzz_claims.made import Group, Run
from tests.tools.fuzz_claims.rows import read
from tests.tools.fuzz_claims.search import examine, list_claims, search


@pytest.mark.parametrize(
    "folder", sorted(rows.parent for rows in (ROOT / "results").rglob("trials.csv")), ids=lambda it: it.name
)
def test_no_claim_about_a_stored_run_is_wrong(folder: Path) -> None:
    rows = read(folder)
    wrong = [(said, claim, reason) for said, claim in list_claims(folder) for reason in doubt(claim, rows)]
    assert wrong == []


# A function, a part of its source and what stands there instead; and a run that shows it, but not if it came about plainly
BOTH = (Group(), Group(n=8), Group(n=8, initiators="one", time=50.0))
PLANTED = {
    "several hosts": (
        "bench.report.data.load:_mark_other_hosts",
        "fill_value=False)",
        "fill_value=False) & False",
        Run((Group(), Group(trials=3, time=50.0, host="there"))),
        Run((Group(), Group(trials=3, time=50.0))),
    ),
    "joined": (
        "bench.runs.merge:renumber_all",
        "in items:",
        "in [*items][1:]:",
        Run((Group(), Group("ring")), parts=2),
        Run((Group(), Group("ring"))),
    ),
    "resumed": (
        "bench.report.data.condition_columns:_locate_grids",
        'trials["trial"] %',
        "np.arange(len(trials)) %",
        Run(BOTH, resumed=2),
        Run(BOTH),
    ),
    "begun again": (
        "bench.report.data.condition_columns:_locate_grids",
        "% max(1, schedule.total)",
        "",
        Run(BOTH, rounds=2),
        Run(BOTH),
    ),
    "raised": (
        "bench.report.data.load:_add_validity",
        'trials["invalid_reason"] != ""',
        '(trials["invalid_reason"] != "") | (trials["stop"] == "error")',
        Run((Group(raised=2),)),
        Run((Group(failed=2),)),
    ),
}


@pytest.mark.parametrize("name", PLANTED)
def test_each_history_of_a_run_shows_a_fault_that_others_hide(name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    where, right, wrong, run, plain = PLANTED[name]
    assert [*examine(run)] == []
    plant(monkeypatch, where, right, wrong)
    assert [*examine(run)] != []
    assert [*examine(plain)] == []


def test_no_claim_is_wrong_in_runs_that_nobody_chose() -> None:
    """A short search; `make doubt` goes on for as long as you like."""
    assert [finding[:3] for finding in search(1, lambda number: number == 20)] == []


@pytest.mark.parametrize("name", [name for name in sample.WRONG if name not in sample.SAMPLE])
def test_what_was_wrong_once_is_right(name: str) -> None:
    sample.test_what_was_wrong_once_is_right(name)
