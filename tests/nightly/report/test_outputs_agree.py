"""Hold the outputs against each other over many random runs, and against comparisons and the manual."""

import re
from collections import Counter

import pytest

from bench import api
from bench.report.data.load import load_results
from bench.report.data.measures import FAILOVER, LEADERLESS
from bench.report.diff.compare import compare_results
from bench.report.diff.comparison import COMPARED
from bench.report.diff.output import describe_changes
from bench.report.diff.paired_cells import overlay_runs
from bench.report.table.system_cells import list_system_cells
from tests.integration.report import test_outputs_agree as sample
from tests.integration.report.test_outputs_agree import (
    AFFECTED,
    BOLD,
    CHECKS,
    SUBJECTS,
    Markdown,
    read_all_cells,
    write_partitions,
)
from tests.tools.docs import system_cells as manual

pytestmark = pytest.mark.usefixtures("no_figures")
LIES = {"outcome": ("stale leader", "split brain"), "bold": (BOLD, ""), "time": (r"(\d) ms$", r"\g<1>7 ms")}


@pytest.mark.parametrize("lie", LIES)
def test_each_check_finds_a_planted_contradiction(tmp_path, lie):
    faults = "none,partition:leader-alone,for=40ms"
    results = api.run(
        algorithms="ring,bully,raft", nodes="4,5", trials=5, faults=faults, engine="simulate", out=tmp_path / "r"
    )
    said = Markdown(results)
    wrong = Markdown(results)
    wrong.tables = [table.replace(*LIES[lie]) for table in said.tables]
    for check in CHECKS:
        check(results, said)
        with pytest.raises(AssertionError):
            check(results, wrong)


@pytest.mark.parametrize("subjects", SUBJECTS)
@pytest.mark.parametrize("affected", AFFECTED[1:])
def test_a_comparison_says_what_the_two_reports_say(tmp_path, subjects, affected):
    before = write_partitions(tmp_path / "old", subjects, 0, failover_s=1.0)
    after = write_partitions(tmp_path / "new", subjects, affected, failover_s=3.0)
    old, new, both = map(read_all_cells, (before, after, overlay_runs(after, before)))
    comparison = compare_results(before, after)
    slower = [change for change in comparison.changes if change.verdict == "slower"]
    assert Counter(COMPARED[change.what] for change in slower) == {FAILOVER: 2, LEADERLESS: 2}
    for change in slower:
        name, measure = change.cell.algorithm, COMPARED[change.what]
        assert measure.format(change.before) == old[name][measure.head] == both[name][f"{measure.name}, before"]
        assert measure.format(change.after) == new[name][measure.head]
    for name, line in new.items():
        assert both[name]["Outcome, before"] == old[name]["Outcome"] == "one leader"
        assert f": {line['Outcome']} for 3.00 s, was one leader" in " ".join(describe_changes(comparison))
    assert comparison.fails == (affected == 12)


def test_the_manual_says_of_each_stored_cell_what_its_report_says():
    stored = manual.load_trials().query("run == 'systems'").groupby(["algorithm", "parameters", "n", "fault"])
    for cell in list_system_cells(load_results(manual.STORED / "systems")):
        rows = stored.get_group(cell.key[:4])
        overlaps = manual.format_overlaps(rows)
        if cell.ending.duration:
            assert overlaps.startswith(f"{cell.ending.affected} of {cell.ending.trials},"), cell.key
        else:
            assert overlaps.startswith(("0 of", "not tested", manual.NOT_TRIED)), cell.key
        failover = cell.estimates[FAILOVER]
        medians = re.findall(r"^([\d.,]+)(?: \(|;|$)", manual.format_cell(rows, "failover"))
        assert medians == ([manual.format_number(failover.value)] if failover.trials else []), cell.key


@pytest.mark.parametrize("seed", range(2, 60))
def test_all_outputs_say_the_same(tmp_path, seed):
    sample.test_all_outputs_say_the_same(tmp_path, seed)
