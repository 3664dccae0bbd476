"""The overview says what happened while the leader was isolated, as the failure patterns do."""

import pytest

from bench.report.compare.paired_cells import overlay_runs
from bench.report.table.grids import Entry, Tone
from bench.report.table.overview import make_overview
from bench.trial.faults.spec import read_fault
from tests.helpers.written_reports import CRASH, ISOLATED, SPLIT, say
from tests.helpers.written_runs import run_of, served, trials


def read_column(run):
    return make_overview(run.textbook).grid.columns[-1]


@pytest.mark.parametrize(
    ("name", "columns", "entry"),
    [
        ("bully", {"overlap_s": [0.1, 0.84]}, Entry("split brain, 840 ms", Tone.FAILURE)),
        ("raft", {"overlap_s": [0, 0.72]}, Entry("stale leader, 720 ms", second="in 1 of 2")),
        ("raft", {}, Entry("one leader")),
        ("raft", {"failover_s": None}, Entry("not tested")),  # it healed before a successor was elected
        ("raft", {"verdict": ["elected", "split"]}, Entry("disagreement in 1 of 2", Tone.FAILURE)),
        (
            "bully",
            {"overlap_s": 0.5, "verdict": "split", "leaders": 2},
            Entry("split brain, to the end", Tone.FAILURE, "disagreement in 1 of 1"),
        ),
    ],
)
def test_the_outcome_has_the_longest_time_with_two_leaders(tmp_path, name, columns, entry):
    rows = trials(name, **ISOLATED | columns)
    (shown,) = read_column(run_of(tmp_path / "run", rows)).entries
    assert shown._replace(tooltip="") == entry
    assert shown.tooltip.startswith(f"worst of {len(rows)} trial")


@pytest.mark.parametrize(
    ("fault", "isolates"),
    [
        ("partition", True),
        ("partition:leader-alone,for=1s+loss:0.1", True),
        ("cut:leader,for=1s", True),
        ("cut:leader,for=1s,flap=100ms", False),
        ("cut:f1,for=1s", False),
        ("cut:leader/f1,for=1s", False),
        ("partition:minority", False),
        ("partition:one-way", False),
        ("partition+leader-crash", False),
        ("pause:leader", False),
    ],
)
def test_an_isolation_is_known_by_the_links_that_it_cuts(fault, isolates):
    assert read_fault(fault).parts
    assert read_fault(fault).isolates_leader == isolates


def test_the_longest_isolation_stands_for_all(tmp_path):
    run = run_of(tmp_path / "run", trials(**ISOLATED), trials(**SPLIT | {"fault": "partition:leader-alone,for=3s"}))
    column = read_column(run)
    assert (column.title, column.entries[0].text) == ("Leader isolated: for 3 s, worst trial", "split brain, 500 ms")


def test_an_outcome_stands_above_that_of_an_older_run(tmp_path):
    both = overlay_runs(run_of(tmp_path / "new", trials(**SPLIT)), run_of(tmp_path / "old", trials(**ISOLATED)))
    assert read_column(both).entries[0].lines == ["split brain, 500 ms", "was one leader"]


BRIEF_PAUSE = {"fault": "pause:leader,for=100ms", "failover_s": None, **served(0.1)}


def test_a_brief_fault_leaves_only_split_brain_untested(tmp_path):
    said = say(tmp_path, trials(**BRIEF_PAUSE))
    assert said["Uniqueness"] == "Leader paused for 100 ms: not tested."
    assert said["Fault tolerance"] == "Leader paused for 100 ms: 100 ms (Bully) of downtime."
    assert said["Termination"] == "Every trial ended with one leader."


def test_the_downtime_of_a_failover_comes_before_that_of_a_brief_fault(tmp_path):
    said = say(tmp_path, trials(**BRIEF_PAUSE), trials(**CRASH | {"fault": "pause:leader,for=1s"}))
    assert said["Fault tolerance"] == "Leader paused for 1 s: 200 ms (Bully) of downtime."
