"""The views on a run: which trials are averaged, how they ended, and what theory says."""

import re
from pathlib import Path
from typing import Any

import pytest

from bench.report.data.figure_subsets import count_messages_by_kind, find_largest_size
from bench.report.data.theory_bounds import predict, predict_messages
from bench.report.page.html_report import build_report
from bench.report.table.warnings import describe_violations
from tests.helpers.fake_runs import ENDS, PAUSE, make_trial, read, row_of


def test_rows_come_back_as_they_were_written(tmp_path: Path) -> None:
    rows = [make_trial(0), make_trial(1, within_model=False, leader=None, elect_s=None, verdict="no_leader")]
    trials = read(tmp_path / "r", rows).trials
    assert trials["ids"].tolist() == ["1,2,3,4,5,6,7,8"] * 2
    assert trials["within_model"].tolist() == [True, False]
    assert trials["leader"].isna().tolist() == [False, True]
    assert trials["error"].tolist() == ["", ""]
    assert trials["dead"].tolist() == ["", ""]
    assert trials["fault"].tolist() == ["none", "none"]
    assert trials["latency_s"].iloc[0] == pytest.approx(3e-3)
    assert trials["latency_s"].isna().tolist() == [False, True]


@pytest.mark.usefixtures("no_figures")
def test_what_did_not_finish_is_counted_and_never_averaged(tmp_path: Path) -> None:
    rows = [make_trial(number, fault="leader-crash") for number in range(3)]
    huge: dict[str, Any] = {"messages": 10**6, "elect_s": 99.0, "leaderless_s": 99.0}
    rows.append(make_trial(3, fault="leader-crash", stop="horizon", verdict="unknown", **huge))
    rows.append(make_trial(4, fault="leader-crash", stop="error", verdict="unknown", error="boom", **huge))
    rows.append(make_trial(5, fault="leader-crash", faults_fired=0, **huge))
    rows.append(make_trial(6, "ring", fault="leader-crash", stop="horizon", verdict="unknown"))
    results = read(tmp_path / "r", rows)
    cell = results.summary.loc["bully", "leader-crash", 8]
    assert (cell["trials"], cell["finished"], cell["elected"]) == (6, 3, 3)
    assert (cell["horizon"], cell["error"], cell["invalid"]) == (1, 1, 1)
    assert (cell["messages_min"], cell["messages"], cell["messages_max"]) == (64, 64, 64)
    assert cell["latency"] == pytest.approx(6e-3)
    assert cell["latency_max"] == pytest.approx(9e-3)
    assert cell["leaderless"] == pytest.approx(2e-3)
    kinds = count_messages_by_kind(results, "leader-crash").set_index("kind")["messages"]
    assert kinds.to_dict() == {"Election": 11.0, "Ok": 11.0, "Coordinator": 8.0}
    page = build_report(results.folder).read_text()
    assert "boom" in page
    row = row_of(page, "everything", "Bully")
    assert (row["Elected"], row["Messages"], row["Latency, ms"]) == ("3/5", "64", "6.00")
    assert row["What went wrong"] == (
        "no leader in 2 of 5 (trials 3, 4); ✗ 2 violated a property (trials 3, 4); 1 reached the horizon (trial 3); "
        "1 ended in an error (trial 4); 1 invalid (trial 5)"
    )
    assert row_of(page, "everything", "Ring")["Messages"] == "—"
    assert row_of(page, "everything", "Ring")["Outcome"] == "no leader"


def test_times_of_different_hosts_are_never_pooled(tmp_path: Path) -> None:
    hosts = ("slow", "fast", "fast", "fast", "slow")
    trials = [make_trial(i, host=host, leaderless_s=float(host == "slow")) for i, host in enumerate(hosts)]
    trials += [make_trial(5 + i, n=16, host="slow", leaderless_s=1) for i in range(3)]
    results = read(tmp_path / "r", trials)
    assert results.summary["leaderless"].tolist() == [0, 1]
    assert results.summary["finished"].tolist() == [5, 3], "messages are the same on every host"


def test_a_split_trial_has_no_latency(tmp_path: Path) -> None:
    results = read(tmp_path / "r", [make_trial(0), make_trial(1, verdict="split", violations=2, elect_s=50.0)])
    cell = results.summary.loc["bully", "none", 8]
    assert (cell["finished"], cell["split"], cell["violations"]) == (1, 1, 2)
    assert cell["latency_max"] == pytest.approx(3e-3)


@pytest.mark.parametrize(
    ("algorithm", "fault", "initiators", "case", "expected"),
    [
        ("bully", "none", "all", "mean", 63),
        ("bully", "leader-crash", "all", "mean", 56),
        ("bully", "leader-crash", "one", "mean", 27),
        ("chang_roberts", "none", "all", "best", 23),
        ("chang_roberts", "none", "all", "mean", 29.742857),
        ("chang_roberts", "none", "all", "worst", 44),
        ("chang_roberts", "leader-crash", "all", "worst", 35),
        ("ring", "none", "one", "worst", 16),
        ("lamport", "none", "all", "best", 119),
        ("randomized", "none", "all", "mean", 64),
    ],
)
def test_theory_has_the_known_numbers(algorithm: str, fault: str, initiators: str, case: str, expected: float) -> None:
    assert predict(algorithm, fault, initiators, [4, 8]).loc[8, case] == pytest.approx(expected)


def test_theory_is_silent_where_it_knows_nothing(tmp_path: Path) -> None:
    assert predict("randomized", "none", "all", [8])["worst"].isna().all()
    assert predict("bully", "crash:rank=2", "all", [8]).empty
    assert predict("bully", "none", "some", [8]).empty
    assert predict("my.own:Election", "none", "all", [8]).empty
    assert predict("bully", "leader-crash", "all", [1, 2, 3]).index.tolist() == [3]


@pytest.mark.parametrize(
    ("changes", "expected"),
    [
        ({}, 63),
        ({"initiators": "5"}, 28),
        ({"parameters": "coordinator=all"}, 63),
        ({"parameters": "coordinator=lower"}, None),
        ({"initiators": "1,5"}, None),
        ({"dead": "7", "initiators": "0,1,2,3,4,5,6"}, None),
    ],
)
def test_theory_fits_how_the_run_was_made(tmp_path: Path, changes: dict[str, Any], expected: float | None) -> None:
    lines = predict_messages(read(tmp_path / "r", [make_trial(0, **changes)]), "bully", "none", [8])
    assert lines["mean"].tolist() == ([] if expected is None else [expected])


def test_the_largest_n_is_one_that_all_reached(tmp_path: Path) -> None:
    rows = [make_trial(0, "bully", 8), make_trial(1, "chang_roberts", 8), make_trial(2, "chang_roberts", 16)]
    assert find_largest_size(read(tmp_path / "r", rows), "none") == 8


def test_a_broken_promise_is_what_a_trial_says_it_is(tmp_path: Path) -> None:
    rows = [make_trial(number, fault=PAUSE, **end) for number, end in enumerate(ENDS)]
    broken = read(tmp_path / "r", rows).trials["broken"].tolist()
    assert broken == [row.is_broken for row in rows]
    assert [number for number, one in enumerate(broken) if one] == [6, 7, 8, 9, 10, 11]


@pytest.mark.parametrize(
    ("algorithms", "whose"),
    [
        (("bully",), "in this suite"),
        (("mine.py:Elect", "./elector"), "in the algorithm or in its model"),
        (("bully", "mine.py:Elect"), "in each of them"),
    ],
)
def test_an_error_of_a_user_is_not_one_of_ours(tmp_path: Path, algorithms: tuple[str, ...], whose: str) -> None:
    rows = [make_trial(number, name, violations=1) for number, name in enumerate(algorithms)]
    assert re.match(f"{len(rows)} trials? violated .* {whose}: ", describe_violations(read(tmp_path / "r", rows)))


def test_one_that_starts_is_another_case(tmp_path: Path) -> None:
    one = [make_trial(10 + k, name, 8, "leader-crash", initiators="3") for k, name in enumerate(("bully", "ring"))]
    results = read(tmp_path / "r", [make_trial(0), make_trial(1, "ring"), *one])
    assert results.faults == ["none", "leader-crash · one initiator"]
    assert predict_messages(results, "bully", "leader-crash · one initiator", [8])["mean"].tolist() == [27]
    assert read(tmp_path / "s", one).faults == ["leader-crash"]  # nothing to tell it from
