"""The ratios to a reference, of runs whose means can be worked out on paper."""

import re

import pytest

from bench.errors import BadInputError
from bench.report.data.ratio import Ratio
from bench.report.table.ratio_grids import explain_ratios, list_ratio_grids
from bench.report.table.ratios import format_ratio, list_pairs, with_reference
from tests.helpers.written_runs import FAILED, SIMULATED, run_of, served, trials

MINE = "mine.py:Mine"


def crashes(name, downtime=0.2, count=10, **columns):
    return trials(name, count, **{"fault": "leader-crash", "all_messages": 20} | served(downtime) | columns)


def failures(name, count):
    return crashes(name, count=count, serves_at_end=False, all_messages=None, **FAILED)


def read_rows(run):
    (grid,) = list_ratio_grids(run.textbook)
    return {label: ["; ".join(entry.lines) for entry in entries] for label, entries in grid.rows}


def read_crash(folder, *groups):
    (row,) = read_rows(run_of(folder / "run", *groups)).values()
    return row


def list_titles(run, reference=None):
    return [pair.title for pair in list_pairs(with_reference(run, reference).textbook)]


def test_a_ratio_is_that_of_the_means(tmp_path):
    # The medians are equal. The relative values have a variance of 10/9, and t is 3.25: exp(3.25 / 3) = 2.95
    row = read_crash(tmp_path, crashes(MINE, [0.2] * 8 + [1.2] * 2), crashes("raft"))
    assert row == ["2.00 (0.68 to 5.91) not significant", "1.00 within 10%"]


def test_heartbeats_count(tmp_path):
    row = read_crash(tmp_path, crashes(MINE, messages=1, all_messages=60), crashes("raft", messages=20))
    assert row[1] == "3.00 worse"


@pytest.mark.parametrize("count", [1, 4])
def test_a_few_equal_trials_give_no_verdict(tmp_path, count):
    assert read_crash(tmp_path, crashes(MINE, 0.1, count), crashes("raft"))[0] == "0.50 too few trials"


@pytest.mark.parametrize(
    ("downtime", "failing", "text"),
    [
        (0.1, [MINE], "0.50 but fails more"),
        (0.4, [MINE], "2.00 worse"),
        (0.4, ["raft"], "2.00 but fails less"),
        (0.1, ["raft"], "0.50 better"),
        (0.1, [MINE, "raft"], "0.50 better"),
    ],
)
def test_whoever_fails_more_often_is_never_better(tmp_path, downtime, failing, text):
    time, _, said = read_crash(tmp_path, crashes(MINE, downtime), crashes("raft"), *(failures(it, 2) for it in failing))
    assert time == text
    assert said.count(": 2 of 12 failed") == len(failing)


def test_split_brain_is_a_failure_whose_trial_counts(tmp_path):
    row = read_crash(tmp_path, crashes(MINE, 0.1, overlap_s=[0.05] + [0.0] * 9), crashes("raft"))
    assert row == ["0.50 but fails more", "1.00 within 10%", "Mine: split brain in 1 of 10"]


def test_spurious_elections_are_counted_beside_a_ratio(tmp_path):
    *_, said = read_crash(tmp_path, crashes(MINE, 0.1, spurious_elections=[2, 1] + [0] * 8), crashes("raft"))
    assert said == "Mine: spurious election in 2 of 10"


@pytest.mark.parametrize(("outages", "text"), [(1, "0.50 too few trials"), (5, "0.50 better")])
def test_trials_without_an_outage_do_not_make_a_verdict(tmp_path, outages, text):
    mine, raft = ([downtime] * outages + [0.0] * (10 - outages) for downtime in (0.25, 0.5))
    time, _ = read_crash(tmp_path, crashes(MINE, mine), crashes("raft", raft))
    assert time == text


def test_a_mean_of_zero_has_no_ratio(tmp_path):
    row = read_crash(tmp_path, crashes(MINE, 0.0, all_messages=None, messages=0), crashes("raft"))
    assert row == ["0 ms vs 200 ms", "0 vs 20"]


def test_further_cheap_outages_do_not_make_all_messages_better(tmp_path):
    rare = crashes("raft", [0.2] + [0.0] * 9, all_messages=[100] + [None] * 9, messages=0)
    _, messages = read_crash(tmp_path, crashes(MINE, all_messages=[100] + [20] * 9), rare)
    assert messages.startswith("2.80 ")


def test_an_endless_downtime_has_no_ratio(tmp_path):
    row = read_crash(tmp_path, failures(MINE, 10), crashes("raft"))
    assert row == ["endless vs 200 ms", "no mean vs 20", "Mine: 10 of 10 failed"]


@pytest.mark.parametrize(
    ("ratio", "texts"),
    [
        (Ratio(1.2, 1.1004, 1.31), ("1.2000", "1.1004 to 1.3100")),
        (Ratio(0.8, 0.71, 0.898), ("0.800", "0.710 to 0.898")),
        (Ratio(1.0, 0.95, 1.103), ("1.000", "0.950 to 1.103")),
        (Ratio(0.004, 0.004, 0.004), ("0.0040", "")),
        (Ratio(120.0, 100.0, 144.0), ("120", "100 to 144")),
    ],
)
def test_rounding_never_changes_a_verdict(ratio, texts):
    assert format_ratio(ratio) == texts


def test_only_equal_sizes_and_faults_are_compared(tmp_path):
    alone = [crashes(MINE, 9.0, n=4), crashes("raft", 9.0, fault="cascade:2")]
    run = run_of(tmp_path / "run", crashes(MINE, 0.1), crashes("raft"), *alone)
    assert read_rows(run) == {"Leader crash": ["0.50 better", "1.00 within 10%"]}


def test_engines_are_not_mixed_and_a_simulation_adds_only_other_faults(tmp_path):
    measured = [crashes(MINE, 0.1), crashes("raft")]
    faults = ("leader-crash", "cascade:2")
    simulated = [crashes(name, 9.0, fault=it, **SIMULATED) for name in (MINE, "raft") for it in faults]
    rows = read_rows(run_of(tmp_path / "run", *measured, *simulated))
    assert {label: time for label, (time, _) in rows.items()} == {
        "Leader crash": "0.50 better",
        "2 cascading crashes, simulated": "1.00 within 10%",
    }


@pytest.mark.parametrize(("downtime", "labels"), [(0.1, []), (0.4, ["Leader crash, 4 nodes"])])
def test_another_size_has_a_row_if_it_is_worse(tmp_path, downtime, labels):
    small = [crashes(MINE, downtime, n=4), crashes("raft", n=4)]
    assert [*read_rows(run_of(tmp_path / "run", crashes(MINE, 0.1), crashes("raft"), *small))] == [
        "Leader crash",
        *labels,
    ]


@pytest.mark.parametrize("other", [{"n": 4}, {"dead": "0"}, {"option_delta": "10ms"}, {"topology": "torus"}])
def test_a_reference_without_common_conditions_says_so(tmp_path, other):
    groups = [crashes(MINE, **{"topology": "grid"} | other), crashes("raft", topology="grid")]
    run = run_of(tmp_path / "run", *groups, reference="raft")
    (note,) = explain_ratios(run.textbook)
    assert note.startswith("No ratios")


@pytest.mark.parametrize(
    ("names", "reference", "titles"),
    [
        (["bully", "raft"], None, []),
        (["raft", MINE, "bully"], None, ["Mine / Raft"]),
        ([MINE, "other.py:Other", "raft"], None, []),
        (["raft", MINE, "bully"], "bully", ["Raft / Bully", "Mine / Bully"]),
        (["ring", "chang_roberts"], "Chang–Roberts", ["Ring / Chang–Roberts"]),
        (["a.py:Mine", "b.py:Mine"], "Mine [b.py]", ["Mine [a.py] / Mine [b.py]"]),
    ],
)
def test_the_reference_is_typed_or_else_the_first_rival(tmp_path, names, reference, titles):
    assert list_titles(run_of(tmp_path / "run", *map(crashes, names)), reference) == titles


def test_a_users_algorithm_is_the_reference_by_any_of_its_names(tmp_path):
    run = run_of(tmp_path / "run", crashes(MINE), crashes("raft"))
    for word in ("mine.py", "./mine.py", MINE, "Mine", "mine"):
        assert list_titles(run, word) == ["Raft / Mine"], word


def test_variants_meet_those_with_the_same_parameters(tmp_path):
    groups = [crashes(name, parameters=f"timeout={it}") for name in (MINE, "raft") for it in (5, 9)]
    run = run_of(tmp_path / "run", *groups)
    assert list_titles(run) == ["Mine [timeout=5] / Raft [timeout=5]", "Mine [timeout=9] / Raft [timeout=9]"]
    assert list_titles(run, "Raft [timeout=9]")[-1] == "Raft [timeout=5] / Raft [timeout=9]"


@pytest.mark.parametrize(
    ("names", "word", "advice"),
    [
        ([MINE, "raft"], "paxos", f"choose from {MINE}, raft"),
        ([MINE, "raft"], "", f"choose from {MINE}, raft"),
        (["a.py:Mine", "b.py:Mine"], "Mine", "choose from a.py:Mine, b.py:Mine"),
        (["raft"], "raft", "it needs two algorithms"),
    ],
)
def test_a_wrong_reference_is_refused(tmp_path, names, word, advice):
    with pytest.raises(BadInputError, match=re.escape(advice)):
        with_reference(run_of(tmp_path / "run", *map(crashes, names)), word)
