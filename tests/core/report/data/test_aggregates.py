"""Every aggregate has a value that is worked out from a written run.

The tests compare whole rows of each table, so a new column fails until it has a value here.
"""

import pandas as pd

from bench.report.data.figure_subsets import count_messages_by_kind, find_largest_size
from bench.report.data.measures import LEADERLESS, OUTAGE, REQUESTS
from bench.report.table.system_cells import list_system_cells
from tests.helpers.fake_runs import HEARTBEAT
from tests.helpers.written_runs import FAILED, KILLED, plain, run_of, system_trials, trials

# Their median is 6 and their mean is not. The 95% interval of 11 values runs from the second to the tenth
ELEVEN = [3, 1, 21, 2, 10, 4, 9, 5, 8, 6, 7]


def times(factor: float) -> list[float]:
    return [factor * value for value in ELEVEN]


def test_the_summary_of_a_cell(tmp_path) -> None:
    finished = trials(
        elect_s=times(0.75),
        agree_s=times(0.25),
        detect_s=times(2),
        quiet_s=times(3),
        leaderless_s=times(4),
        overlap_s=times(5),
        failover_s=times(7),
        messages=times(100),
        message_delays=times(10),
        timeouts=times(8),
        violations=[1] + [0] * 10,
        waited_s=[0.5] * 5 + [0.0] * 6,
        cpu_s=6.0,
    )
    others = [
        trials(**FAILED, no_quorum=[True, False], leaderless_s=999.0, messages=9999),
        trials(verdict="split", violations=2, livelock=[True, True, False], detector_messages=1, waited_s=1.0),
        trials(verdict="unknown", stop="error", within_model=False),
        trials(**KILLED, count=4),
    ]
    summary = run_of(tmp_path / "run", finished, *others, machine={"cores": 2}).summary
    assert plain(summary.loc["bully", "none", 8].to_dict()) == {
        "trials": 11 + 2 + 3 + 1 + 4,
        "invalid": 4,
        "valid": 17,
        "elected": 11,
        "finished": 11,
        "sound": 10,
        "broken": 1 + 3 + 1,
        "horizon": 2,
        "error": 1,
        "no_leader": 2,
        "split": 3,
        "livelock": 2,
        "violations": 1 + 3 * 2,
        "outside_model": 2 + 1 + 4,
        "no_quorum": 1,
        "endless": 3,
        "uncounted": False,
        "fails": False,
        "cpu_bound": True,  # 6 s on two cores are at least half of six latencies
        "waits": False,
        "detect": 12,
        "elect": 4.5,
        "agree": 1.5,
        "quiet": 18,
        "leaderless": 24,
        "overlap": 30,
        "timeouts": 48,
        "messages": 600,
        "messages_low": 200,
        "messages_high": 1000,
        "messages_min": 100,
        "messages_max": 2100,
        "message_delays": 60,
        "message_delays_low": 20,
        "message_delays_high": 100,
        "latency": 6,
        "latency_low": 2,
        "latency_high": 10,
        "latency_min": 1,
        "latency_max": 21,
        "latency_p95": 15.5,  # halfway from the tenth value to the eleventh
        "latency_p99": 19.9,
        "failover_time": 42,
        "failover_time_low": 14,
        "failover_time_high": 70,
        **dict.fromkeys(["downtime", "downtime_low", "downtime_high"]),  # these rows lack it
    }


def test_where_the_marks_of_a_cell_change(tmp_path) -> None:
    run = run_of(
        tmp_path / "run",
        trials("half elected", verdict=["elected", "no_leader"], waited_s=1.0),
        trials("half elected", **KILLED),
        trials("most failed", verdict=["elected", "no_leader", "no_leader"], detector_messages=1),
        trials("one failed", **FAILED),
        trials("all invalid", **KILLED),
        trials("half waited", waited_s=[1.0, 0.0]),
        trials("told all others", messages=7, detector_messages=1),
        trials("told too few", messages=6, detector_messages=1),
        trials("has a detector", messages=6, detector_messages=1, detector=HEARTBEAT),
    )
    marks = run.summary.droplevel(["fault", "n"])[["fails", "waits", "uncounted"]]
    assert {mark: [*cells.index[cells]] for mark, cells in marks.items()} == {
        "fails": ["most failed", "one failed"],
        "waits": ["half elected"],
        "uncounted": ["most failed", "told too few"],
    }
    assert plain(run.summary["latency"]) == [1, None, None, None, 1, 1, 1, 1]


def test_the_interval_of_a_time_is_over_rounds_if_there_are_enough(tmp_path) -> None:
    def cell(name, rounds, latencies):
        return trials(name, round=[*map(int, rounds)], elect_s=[*map(float, latencies)])

    run = run_of(
        tmp_path / "run",
        cell("five rounds", "000123444", (1, 2, 9, 3, 4, 5, 6, 7, 20)),
        cell("two rounds", "00111", (1, 2, 3, 4, 5)),
        cell("four trials", "0122", (1, 2, 4, 4)),
    )
    assert plain(run.summary["latency_low"]) == [2, 1, None]
    assert plain(run.summary["latency_high"]) == [7, 5, None]


def test_the_cells_of_a_real_system(tmp_path) -> None:
    run = run_of(
        tmp_path / "run",
        system_trials(leaderless_s=times(1), outage_s=times(2), idle_requests_s=times(3), acked_lost=1),
        system_trials(verdict="split", leaderless_s=0.5, stale_acts=30, stale_accepted=20, acked_lost=4),
        system_trials(verdict="no_leader", leaderless_s=[50.0, 40.0], outage_s=99.0),
        # Older runs did not count the leaders; the trial lasted 10 s
        system_trials(verdict="unknown", leaderless_s=[9.8, 9.7, 9.8], leaders=[None, None, 1]),
        system_trials(verdict="split", stop="error", error=["first", "second"], stale_acts=999),
        system_trials("consul"),
    )
    cells = list_system_cells(run.systems)
    assert [cell.key.algorithm for cell in cells] == ["etcd", "consul"]
    ranges = [(cell.estimates[LEADERLESS].least, cell.estimates[LEADERLESS].most) for cell in cells]
    assert ranges == [(1, 21), (1, 1)]
    medians = [[cell.estimates[it].value for it in (OUTAGE, REQUESTS)] for cell in cells]
    assert plain(medians) == [[12, 18], [None, None]]
    assert plain(pd.DataFrame([cell.tally for cell in cells])) == {
        "trials": [19, 1],
        "untested": [0, 0],
        "ended_with_two": [1, 0],
        "ended_leaderless": [2 + 1, 0],
        "with_two_for_s": [0, None],
        "leaderless_for_s": [9.8, None],
        "stale_acts": [30, None],
        "stale_accepted": [20, None],
        "acked_lost": [11 + 4, None],
        "invalid_reason": ["first", None],
    }


def test_what_is_taken_at_the_largest_size(tmp_path) -> None:
    """In a written run, trial k sends 10 + k messages of each kind of the election, and n announcements."""
    run = run_of(
        tmp_path / "run",
        trials("chang_roberts", 3),
        trials("bully", n=[8, 4]),
        trials("chang_roberts", n=4),
        trials("bully", **FAILED),
        trials("bully", n=4, fault="churn"),
    )
    assert plain(count_messages_by_kind(run, "none")) == {
        "algorithm": ["chang_roberts", "bully", "bully", "chang_roberts", "bully"],
        "kind": ["Election", "Election", "Ok", "Leader", "Coordinator"],
        "class": ["election"] * 3 + ["announcement"] * 2,
        "count": [10 + 11 + 12, 13, 13, 3 * 8, 8],
        "messages": [11, 13, 13, 8, 8],
    }


def test_the_largest_size_is_the_one_that_most_algorithms_have(tmp_path) -> None:
    run = run_of(
        tmp_path / "run",
        trials("bully", n=[32, 16, 8, 4], messages=[320, 160, 80, 40]),
        trials("ring", n=4),
        trials("ring", n=8, **FAILED),
        trials("ring", n=16, **KILLED),
        trials("ring", n=[4, 6], fault="churn", **KILLED),
    )
    assert [find_largest_size(run, fault) for fault in ("none", "churn")] == [4, 6]
