"""Read the sentences and sheets of a written run."""

from bench.report.table.findings import list_findings
from bench.report.table.sheets import default_sheet, list_sheets
from tests.helpers.written_runs import run_of, served

CRASH = {"fault": "leader-crash", "failover_s": 0.1, **served(0.2)}
ISOLATED = CRASH | {"fault": "partition:leader-alone,for=1s"}
SPLIT = ISOLATED | {"overlap_s": 0.5}
TEXTBOOK = ["bully", "ring", "lamport"]

LOW, NEAR, HIGH = [5, 6, 7, 8, 9], [8, 9, 10, 11, 12], [50, 51, 52, 53, 54]


def say(folder, *groups, **manifest):
    return dict(list_findings(run_of(folder / "run", *groups, **manifest).textbook))


def sheet_of(folder, *groups, **manifest):
    return default_sheet(list_sheets(run_of(folder / "run", *groups, **manifest).textbook))


def best(section, measure):
    return [name for name, cell in section.columns[measure].items() if cell.is_best]
