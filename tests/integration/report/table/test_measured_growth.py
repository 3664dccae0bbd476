"""What the column Growth says where no theorem gives the counts."""

from bench.report.table.growth import FOUND_NOTE
from bench.report.table.sheets import list_sheets
from bench.report.text.text_blocks import list_blocks
from tests.helpers.nightly import parametrize
from tests.helpers.written_runs import run_of, trials

CRASH = {"fault": "leader-crash", "faults_planned": 1, "faults_fired": 1}
THRICE = [4, 8, 16] * 3


@parametrize(
    ("columns", "expected"),
    [
        ({"n": THRICE, "messages": [6, 42, 210] * 3, **CRASH}, "found m² − m, with m live nodes"),
        ({"n": THRICE, "messages": [12, 28, 60] * 2 + [12, 28, 61]}, "near n"),
    ],
    nightly=[
        ({"n": THRICE, "messages": [12, 28, 60] * 3}, "found 4n − 4"),
        ({"n": THRICE, "messages": [2, 30, 182] * 3, "dead": "0,1"}, "found m² − m, with m live nodes"),
        ({"n": THRICE, "messages": [7, 19, 43] * 3, **CRASH}, "found 3n − 5"),
        ({"n": [4, 8, 16], "messages": [12, 28, 60]}, None),  # single trials
        ({"n": [8, 16] * 2, "messages": [8, 16] * 2}, None),
        ({"n": [8] * 2, "messages": [8] * 2}, None),
    ],
)
def test_counts_outside_the_theorem(tmp_path, columns, expected):
    run = run_of(tmp_path / "run", trials("lamport", **columns))
    sheet = list_sheets(run.textbook)[-1]
    assert sheet.list_growth(sheet.sections[0]).get("lamport") == expected
    assert (FOUND_NOTE in str(list_blocks(run))) == str(expected).startswith("found")
