"""What a comparison of two written runs pairs, explains, notes and refuses."""

from dataclasses import replace

import pytest

from bench.errors import BadInputError
from bench.report.compare.compare import compare_results, compare_runs
from bench.report.compare.exact_counts import compare_counts
from bench.report.compare.output import judge_comparison
from bench.report.compare.paired_cells import overlay_runs
from tests.helpers.compared_runs import judge_latencies, times, two_runs, with_kinds
from tests.helpers.fake_runs import HEARTBEAT
from tests.helpers.nightly import parametrize
from tests.helpers.written_runs import SIMULATED, plain, run_of, system_trials, trials

APART = 2 / 12870  # the p-value of two such samples: they are among C(16, 8) orders


# -- times and other samples -----------------------------------------------------------------------------------------


def test_every_time_is_compared_or_named(tmp_path) -> None:
    latencies = {
        "slower": (times(1), times(2)),
        "faster": (times(1), times(0.5)),
        "one was 0": ([0.0, *times(1)[1:]], times(100)),
        "all were 0": (times(0), times(1)),
        "all are 0": (times(1), times(0)),
        "never takes time": (times(0), times(0)),
        "too few": ([1.0, 1.1, 1.2], [100.0, 101.0, 102.0]),
        "none is known now": (times(1), [None] * 8),
    }
    cells = {cell: ({"elect_s": old}, {"elect_s": new}) for cell, (old, new) in latencies.items()}
    cells["leaderless"] = ({"elect_s": 0.0, "leaderless_s": times(1)}, {"elect_s": 0.0, "leaderless_s": times(3)})
    comparison = compare_results(*two_runs(tmp_path, cells))
    found = {(it.cell.algorithm, it.what): it for it in comparison.changes if it.what.endswith("_s")}
    assert plain({key: (it.before, it.after, it.verdict, round(it.ratio, 3)) for key, it in found.items()}) == {
        ("slower", "latency_s"): (1, 2, "slower", 2),
        ("faster", "latency_s"): (1, 0.5, "faster", 0.5),
        ("one was 0", "latency_s"): (pytest.approx(0.875), 100, "slower", 114.286),
        ("all were 0", "latency_s"): (0, 1, "slower", None),
        ("all are 0", "latency_s"): (1, 0, "faster", None),
        ("too few", "latency_s"): (1.1, 101, "unclear", 91.818),
        ("leaderless", "leaderless_s"): (1, 3, "slower", 3),
    }
    # Five latencies were tested, and no other measure shares their level
    assert found["slower", "latency_s"].p == pytest.approx(APART * 5)
    leaderless = found["leaderless", "leaderless_s"]
    assert (leaderless.p, leaderless.low, leaderless.high) == pytest.approx((APART, 3, 3))
    assert (comparison.untimed, comparison.fails, comparison.gaps) == (2, False, [])
    assert comparison.notes == [
        "a time could not be compared in 2 of 9 cells: they have too few finished trials; 16 would do",
    ]


def test_how_much_of_a_change_the_machine_explains(tmp_path) -> None:
    factors = (0.4, 0.6, 0.95, 1.05, 1.9, 2.1)
    before, after = two_runs(tmp_path, {str(it): ({"elect_s": times(1)}, {"elect_s": times(it)}) for it in factors})

    def on(run, **machine):
        return replace(run, manifest={"machine": machine})

    def list_same(before, after) -> list[float]:
        return [float(cell) for cell, verdict in judge_latencies(before, after).items() if verdict == "same"]

    assert list_same(before, after) == [0.95, 1.05]
    assert list_same(on(before, load=[2, 9, 9], cores=2), after) == [0.95, 1.05]
    assert list_same(on(before, load=[2.1, 0, 0], cores=2), after) == [0.6, 0.95, 1.05, 1.9]
    assert list_same(before, on(after, load=[1.5])) == [0.6, 0.95, 1.05, 1.9]
    assert list_same(replace(before, trials=before.trials.assign(wall_s=None)), after) == []


def test_another_delta_explains_as_much_of_a_time_that_waits(tmp_path) -> None:
    def case(factor, delta, old=None, new=None):
        return {"elect_s": times(1), "delta_s": 0.5} | (old or {}), {"elect_s": times(factor), "delta_s": delta} | (
            new or {}
        )

    waits, beats = {"timeouts": 1}, {"detector": HEARTBEAT}
    cells = {
        "does not wait": case(3, 1.5),
        "waited": case(3, 1.5, old=waits),
        "waits": case(3, 1.5, new=waits),
        "heartbeats": case(3, 1.5, beats, beats),
        "beyond it": case(3.5, 1.5, waits),
        "shorter": case(0.5, 0.25, waits),
        "still shorter": case(0.4, 0.25, waits),
        "against it": case(0.8, 1.5, waits),
    }
    verdicts = ["slower", "same", "same", "same", "slower", "same", "faster", "faster"]
    assert judge_latencies(*two_runs(tmp_path, cells)) == dict(zip(cells, verdicts, strict=True))


def test_counts_that_the_schedule_decides_are_samples(tmp_path) -> None:
    def counts(first):
        return [*range(first, first + 8)]

    def periodic(first, wall_s):
        return {"messages": 0, "detector_messages": counts(first), "wall_s": wall_s}

    cells = {
        "more": ({"messages": counts(1000)}, {"messages": counts(1010)}),  # no machine explains that
        "fewer": ({"messages": counts(1010)}, {"messages": counts(1000)}),
        "noise": ({"messages": counts(1000)}, {"messages": counts(1001), "detector_messages": 5}),
        "bully": ({"messages": counts(1000)}, {"messages": counts(2000)}),  # its kinds are compared instead
        "faster heartbeats": (periodic(100, 2.0), periodic(100, 1.0)),
        "simulated heartbeats": (periodic(100, None), periodic(200, None)),
    }
    comparison = compare_results(*two_runs(tmp_path, cells))
    found = {(it.cell.algorithm, it.what): it for it in comparison.changes if it.what in ("messages", "heartbeats")}
    assert {key: (it.before, it.after, it.verdict) for key, it in found.items()} == {
        ("more", "messages"): (1003.5, 1013.5, "worse"),
        ("fewer", "messages"): (1013.5, 1003.5, "better"),
        ("noise", "messages"): (1003.5, 1004.5, "same"),
        ("faster heartbeats", "messages"): (0, 0, "same"),
        ("faster heartbeats", "heartbeats"): (51.75, 103.5, "worse"),
        ("simulated heartbeats", "messages"): (0, 0, "same"),
        ("simulated heartbeats", "heartbeats"): (103.5, 203.5, "worse"),
    }
    assert plain(found["faster heartbeats", "messages"].ratio) is None
    assert found["more", "messages"].p == pytest.approx(APART * 5)
    assert (comparison.fails, comparison.notes) == (True, [])


@parametrize(
    ("after", "verdicts"),
    [({"Y": [9], "X": [5]}, {"X": "same", "Y": "same"})],
    nightly=[
        ({"X": [6], "Y": [2]}, {"X": "worse", "Y": "better"}),
        ({"X": [5], "B": [9], "Y": [1]}, {"X": "same", "B": "same", "Y": "worse"}),
        ({"X": [5]}, {"X": "same", "B": "better"}),
        ({"X": [15]}, {"X": "worse"}),
    ],
)
def test_a_renamed_message_is_compared_with_its_former_self(tmp_path, after, verdicts) -> None:
    run = run_of(tmp_path / "run", trials())
    changes, _ = compare_counts(with_kinds(run, A=[5], B=[9]), with_kinds(run, **after))
    assert {change.what: change.verdict for change in changes} == verdicts


def test_a_cell_is_exact_if_all_finished_trials_of_one_run_are_paired(tmp_path) -> None:
    cells = {
        "bully": ({"seed": [1, 2]}, {"seed": [1, 2, 3]}),
        "ring": ({"seed": [1, 2, 3]}, {"seed": [1, 2]}),
        "lamport": ({"seed": [1, 2]}, {"seed": [1, 3]}),
    }
    _, exact = compare_counts(*two_runs(tmp_path, cells))
    assert {cell.algorithm for cell in exact} == {"bully", "ring"}


def test_a_run_does_not_pass_against_its_copy(tmp_path) -> None:
    before, after = two_runs(tmp_path, {"a": ({"count": 8}, {"count": 8})})
    before = replace(before, manifest={"created": "Monday"})
    copy = replace(before, folder=tmp_path / "latest")
    assert compare_results(before, copy).gaps[0].startswith("old and latest are the same run")
    assert compare_results(before, replace(after, manifest={"created": "Tuesday"})).gaps == []


@pytest.mark.nightly
def test_skipped_trials_hide_neither_an_interruption_nor_a_missing_cell(tmp_path) -> None:
    whole = run_of(tmp_path / "whole", trials("a", count=8), trials("b", count=8))
    part = replace(run_of(tmp_path / "part", trials("a", count=8)), manifest={"finished": True, "skipped": ["b"]})
    assert compare_results(part, part).gaps == []
    assert compare_results(whole, part).gaps == ["part skipped trials: b"]
    (gap,) = compare_results(part, replace(part, manifest={"finished": False, "skipped": ["b"]})).gaps
    assert gap.startswith("part was interrupted")


@pytest.mark.nightly
def test_invalid_trials_pass_only_if_they_hide_no_change(tmp_path) -> None:
    error = {"stop": "error", "verdict": "unknown", "error": "it did not start"}
    run = run_of(tmp_path / "run", system_trials("etcd", leaderless_s=0.0), system_trials("zookeeper", **error))
    comparison = compare_results(run, run)
    assert (comparison.notes, comparison.gaps) == (["a run has no valid trial in 1 of 2 cells"], [])
    invalid = run.select(run.trials["invalid"])
    assert compare_results(invalid, invalid).gaps == ["a run has no valid trial in 1 of 1 cells"]


@pytest.mark.nightly
def test_the_notes_name_all_else_that_differs(tmp_path) -> None:
    def run(name, rows, load, **more):
        mine = f"{name}/mine.py:Mine"
        return run_of(
            tmp_path / name,
            rows,
            trials(mine),
            system_trials(),
            machine={"cpu": name, "cores": 2, "release": "6.1", "load": [load, 0, 0]},
            sources={mine: {"mine.py": name, "same.py": "0", "other.py": name}},
            settings={"algorithms": [mine], "nodes": [8]},
            measurements={"ping.txt": {"type": "Matrix", "round_trip_ms": [[load]]}},
            labels={mine: f"The {name} one"},
            **more,
        )

    before = run("old", trials(n=[4, 8, 16, 32], delta_s=0.05), load=0, finished=True, skipped=["etcd"])
    after = run("new", trials(n=[4, 8, 16], delta_s=[0.06, 0.05, 0.025], engine="cluster"), load=3)
    comparison = compare_runs(before.folder, after.folder)
    assert comparison.notes == [
        "1 cell in old only",
        "other machines: old, 2, 6.1; new, 2, 6.1",
        "other code: mine.py, other.py",
        "another network under the same name: ping.txt",
        "the machine was busy: only times that differ by more than a factor of 2 count",
        "delta is 25.0 ms instead of 50.0 ms at n = 16: "
        "timeouts scale with it, so only a larger change of a time counts",
        "processes, systems and cluster, processes, systems: only exact counts and properties are compared",
    ]
    assert (comparison.before, comparison.after, comparison.gaps) == ("old", "new", [])
    assert (comparison.folders, [*comparison.elections]) == ((before.folder, after.folder), ["none", "leader-crash"])
    assert (comparison.manifest, comparison.labels) == (after.metadata, {"old/mine.py:Mine": "The new one"})


@parametrize(
    ("columns", "reason"),
    [({"dead": "0"}, r"cannot be compared, because --dead differs \(none in old, 0 in new\)")],
    nightly=[
        ({"n": 4}, "have no algorithm, size and fault in common"),
        ({"fault": "loss:0.1"}, "cannot be compared, because their faults differ: first election; loss:0.1"),
        (
            {"parameters": "victory=wait"},
            "cannot be compared, because bully has other parameters: the defaults; victory=wait; "
            "to compare parameters, give both values in one run: --param ALGORITHM.NAME=OLD,NEW",
        ),
    ],
)
def test_runs_without_a_common_cell_are_refused_with_the_reason(tmp_path, columns, reason) -> None:
    advice = "" if "parameters" in columns else "; repeat one with the options of the other, or give both to report .*"
    with pytest.raises(BadInputError, match=f"^old and new {reason}{advice}$"):
        compare_results(*two_runs(tmp_path, {"bully": ({}, columns)}))


def test_an_older_run_is_laid_under_the_same_elections_on_the_same_engine(tmp_path) -> None:
    older = run_of(tmp_path / "old", trials(["old/a.py:A", "ring"]), trials("bully", **SIMULATED))
    newer = run_of(tmp_path / "new", trials(["new/a.py:A", "bully"]))
    both = overlay_runs(newer, older)
    assert (both.algorithms, both.before.algorithms) == (newer.algorithms, ["new/a.py:A"])
    with pytest.raises(
        BadInputError, match=r"^old and new cannot be compared, because their elections ran on other engines; repeat"
    ):
        overlay_runs(newer, older.select(older.trials["algorithm"] == "bully"))


@pytest.mark.nightly
def test_the_delta_of_a_cell_that_is_not_compared_gets_no_note(tmp_path) -> None:
    shared = trials("bully", delta_s=0.001)
    before = run_of(tmp_path / "old", shared)
    after = run_of(tmp_path / "new", shared, trials("ring", 3, delta_s=0.05))
    assert not [note for note in compare_results(before, after).notes if "delta" in note]


@pytest.mark.nightly
def test_a_pass_counts_the_message_types_that_rose_within_noise(tmp_path) -> None:
    run = run_of(tmp_path / "run", trials(fault="loss:0.1", seed=[*range(13)], **SIMULATED))
    after = {"Rose": [6] * 3 + [5] * 10, "Fell": [4] * 3 + [5] * 10}
    comparison = compare_results(with_kinds(run, **dict.fromkeys(after, (5,) * 13)), with_kinds(run, **after))
    assert "; 1 message count rose within noise" in judge_comparison(comparison).reason
    assert "(the largest rise: " in judge_comparison(comparison).reason
