"""What stands beside a plot follows from its values."""

import pytest
from bench.report.table.readings import list_readings

from bench.report.table.by_axis import tabulate
from bench.report.table.measures import MESSAGES
from tests.helpers.written_runs import run_of, trials

pytestmark = pytest.mark.costly


def read(folder, x, *groups):
    (reading,) = list_readings(tabulate(run_of(folder / "run", *groups).textbook, [MESSAGES], x))
    return reading.partition(": ")[2]


@pytest.mark.parametrize(
    ("counts", "says"),
    [
        ([20, 20, 21], "stays at 20 to 21"),
        ([30, 20, 10], "falls from 30 to 10"),
        ([10, 30, 10], "varies from 10 to 30"),
    ],
)
def test_lines_are_read_by_those_that_end_highest_and_lowest(tmp_path, counts, says):
    lines = {"bully": counts, "lamport": [5, 25, 50], "ring": [8, 16, 64]}
    reading = read(tmp_path, "n", *(trials(name, n=[4, 8, 32], messages=own) for name, own in lines.items()))
    assert reading == f"from 4 to 32 nodes, Ring grows from 8 to 64 messages, and Bully {says} messages."


def test_a_line_that_begins_later_says_so(tmp_path):
    reading = read(tmp_path, "n", trials("ring", n=[4, 8, 16], messages=9), trials(n=[8, 16], messages=[3, 6]))
    assert reading.endswith("Bully grows from 3 to 6 messages (only at 8 to 16).")


def test_dots_are_read_with_their_failures(tmp_path):
    reading = read(tmp_path, "algorithm", trials("ring", messages=16), trials(messages=7, overlap_s=[0.0, 0.1]))
    assert reading == "from 7 messages (Bully) to 16 messages (Ring); split brain in some trials for Bully."
