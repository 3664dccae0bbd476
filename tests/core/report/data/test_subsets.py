"""Which trials of a written run each part of a report gets, and what they are called."""

import pickle
from dataclasses import replace

import pandas as pd

from bench.report.data.condition_keys import key_across_runs
from bench.report.data.conditions import Conditions, describe_across_runs, name_keys
from bench.report.data.figure_subsets import (
    name_settings,
    select_by_size,
    select_delayed,
    select_failure_patterns,
    select_idle,
    select_leases,
    select_projected,
)
from bench.report.data.grouping import needs_quorum
from bench.report.data.measures import MESSAGES
from bench.report.data.projected_latency import list_clusters, projected_at, projected_sizes
from bench.report.data.spellings import name_comparable_parameters
from bench.report.table.pattern_grids import explain_gap
from bench.runs.projection.deployments import Deployment
from bench.runs.projection.projections import Latency, ProjectedCell, Projections
from tests.helpers.fake_runs import HEARTBEAT
from tests.helpers.written_runs import FAILED, KILLED, SIMULATED, plain, run_of, system_trials, trials


def numbers(results) -> list[int]:
    return [*results.trials["trial"]]


def only(run, *chosen: int):
    return run.select(run.trials["trial"].isin(chosen))


def test_the_subsets_of_a_run(tmp_path) -> None:
    run = run_of(
        tmp_path / "run",
        trials(fault=["none", "leader-crash", "churn", "delay:1ms", "delay:2ms"]),  # 0 to 4
        trials(fault="delay:1ms", n=16),  # 5
        trials(fault=["leader-crash", "none:for=1s", "delay:1ms"], detector=HEARTBEAT, n=4),  # 6 to 8
        trials(fault=["none", "loss:0.1"], **SIMULATED),  # 9 and 10
    )
    assert numbers(run.main) == [*range(9)]
    assert numbers(run.simulation) == [9, 10]
    assert numbers(select_by_size(run)) == [0, 1, 2]
    assert numbers(select_by_size(only(run, 3, 6))) == [3]
    assert numbers(select_by_size(only(run, 6, 7))) == [6, 7]
    assert numbers(select_failure_patterns(run)) == [2, 6, 8, 10]
    assert plain(select_delayed(run).trials[["trial", "delay"]]) == {"trial": [0, 3, 4], "delay": [0, 0.001, 0.002]}
    assert numbers(select_delayed(only(run, 0, 1))) == []
    assert run.engine == "processes, simulate"
    simulated = run.faults[-2]
    assert run.conditions(simulated).label == "first election · engine simulate"
    assert run.simulation.conditions(simulated).label == "first election"


def test_of_more_than_six_faults_the_plots_by_size_have_the_plain_ones(tmp_path) -> None:
    run = run_of(tmp_path / "run", trials(fault=["none", *(f"loss:0.{digit}" for digit in range(1, 8))]))
    assert [len(select_by_size(only(run, *part)).trials) for part in (range(6), range(7), range(1, 8))] == [6, 1, 7]


def test_what_ran_and_what_is_left_out(tmp_path) -> None:
    run = run_of(
        tmp_path / "run",
        trials(host=["a", "a", "b"]),
        trials(**KILLED, count=2),
        trials(faults_planned=1),
        trials(fault="churn", n=4, **FAILED),
    )
    assert (run.faults, run.ran, only(run, 0).left_out) == (["none", "churn"], ["none"], "")
    assert run.left_out == (
        "3 of 7 trials are left out: 2 killed from outside; 1 whose fault found no target. "
        "1 trial ran on another host than most, and times from there are left out"
    )


def test_variants_and_namesakes_get_names_of_their_own(tmp_path) -> None:
    run = run_of(
        tmp_path / "run",
        trials("bully", fault=["none", "churn", "none"], parameters=["", "", "victory=wait"]),
        trials("ring", parameters="k=1"),
        trials(["a.py:X", "a.py:X", "b.py:Y"], parameters=["", "k=1", ""]),
        system_trials(["one/service.toml", "etcd", "etcd"], parameters=["", "", "ttl=1"]),
        labels={"a.py:X": "Mine", "b.py:Y": "Mine"},
    )
    book = run.textbook
    assert [book.variant(name).label for name in book.algorithms] == [
        *("Bully", "Bully [victory=wait]", "Ring"),
        *("Mine [a.py]", "Mine [a.py, k=1]", "Mine [b.py]"),
    ]
    assert numbers(book.plotted) == [0, 1, 3, 4, 5, 6]
    systems = name_settings(run.systems)
    assert [systems.variant(name).label for name in systems.algorithms] == ["one", "etcd", "etcd [ttl=1]"]
    both = replace(only(run, 0, 8), before=run)
    assert (both.systems.before.algorithms, both.textbook.before.algorithms) == (["one", "etcd"], ["bully"])


GRID = {"algorithms": ["bully"], "nodes": [8], "faults": ["none"], "trials": 1}


def test_each_condition_that_differs_gets_into_the_name_of_the_fault(tmp_path) -> None:
    others = [
        ({"dead": [0]}, {"dead": "0"}, "dead 0"),
        ({"ids": "worst", "algorithms": ["ring"]}, {"algorithm": "ring"}, "ids worst"),
        ({"latency": "5ms"}, {}, "latency 5ms"),
        ({"cores": "2"}, {"cores": "2"}, "cores 2"),
        ({"delta": "1ms"}, {}, "delta 1ms"),
        ({"initiators": "one"}, {"initiators": "0"}, "one initiator"),
        ({"topology": "torus"}, {"topology": "torus"}, "topology torus"),
        ({"engine": "simulate", "algorithms": ["raft"]}, {"algorithm": "raft", **SIMULATED}, "engine simulate"),
        ({"detector": "heartbeat", "initiators": "one"}, {"detector": HEARTBEAT}, "one initiator · heartbeats"),
    ]
    # The last trial is of a second pass over the grids
    rows = [trials(), *(trials(**columns) for _, columns, _ in others), trials()]
    run = run_of(tmp_path / "run", *rows, settings=GRID | {"also": [GRID | grid for grid, _, _ in others]})
    assert [*run.trials["fault"]] == ["none", *(f"none · {words}" for _, _, words in others), "none"]
    names, _ = name_keys(run.trials, key_across_runs(run.trials), describe_across_runs)
    assert [name.removeprefix("none · ") for name in names] == [
        *("none", "none", "ids worst", "latency 5ms", "cores 2", "none", "initiators one"),
        *("torus", "none", "initiators one · heartbeats", "none"),
    ]


def test_a_row_has_its_conditions_whatever_its_number(tmp_path) -> None:
    stored = {"option_ids": ["worst", "random", "worst"], "option_initiators": "all", "option_delta": "auto"}
    run = run_of(tmp_path / "run", trials(**stored), settings=GRID | {"ids": "best"})
    assert [*run.trials["fault"]] == ["none · ids worst", "none", "none · ids worst"]


def test_a_grid_names_its_section_and_any_other_gets_the_default(tmp_path) -> None:
    run = run_of(
        tmp_path / "run",
        trials(fault=["none", "churn", "leader-crash"], section=["", "sizes", "tables"], link_delay="5ms"),
        trials(fault=["none", "churn"], section=["", "main"]),  # 3 and 4
        trials(fault=["none", "churn"], section=["", "main"], **SIMULATED),  # 5 and 6
    )
    parts = (run.main, run.plotted, select_by_size(run), run.bare_pipes, run.simulation)
    assert [*map(numbers, parts)] == [[0, 1, 2, 4, 6], [0, 1, 4, 6], [1], [3], [5]]
    assert numbers(only(run, 5).main) == [5], "a report always has a scorecard"
    alone = run_of(tmp_path / "alone", trials(section=["", "simulation"], n=[4, 8], **SIMULATED))
    assert numbers(alone.main) == [0, 1], "as on Windows, where make bench only simulates"


def test_a_part_shares_the_cells_of_its_run_unless_it_splits_one(tmp_path) -> None:
    run = run_of(tmp_path / "run", trials(messages=[1, 2, 9]), trials("ring", messages=5))
    assert (only(run, 3).whole is run, only(run, 0, 1).whole is run) == (True, False)
    medians = [[*part.tabulate(MESSAGES)["value"]] for part in (run, only(run, 3), only(run, 0, 1))]
    assert medians == [[2, 5], [5], [1.5]]
    assert [*pickle.loads(pickle.dumps(run)).tabulate(MESSAGES)["value"]] == [2, 5]


def test_parameters_are_compared_by_value() -> None:
    rows = [("bully", "victory=immediate"), ("bully", "victory=wait"), ("mine.py:X", "t=0.2s,k=1.0"), ("etcd", "")]
    names = name_comparable_parameters(pd.DataFrame(rows, columns=["algorithm", "parameters"]))
    assert names == ["", "victory=wait", "k=1,t=200ms", ""]


def test_the_words_for_an_election() -> None:
    election = Conditions("none", ("ids worst",), beats=True)
    assert (election.name, election.has_theorems) == ("none · ids worst · heartbeats", False)
    assert election.label == "first election · ids worst · heartbeats"
    assert election.title == "first election, ids worst, with heartbeats"


def test_which_leaders_need_a_quorum() -> None:
    assert [*filter(needs_quorum, ["raft", "bully", "etcd", "redis-lock", "mine.py:Mine"])] == ["raft", "etcd"]


def test_leases_and_whom_a_pause_unseated(tmp_path) -> None:
    paused = {"fault": "pause:leader,for=1s", "fault_log": "x: pause 1 (leader) after 0s"}
    run = run_of(
        tmp_path / "run",
        system_trials(**paused, parameters=["ttl=0.5", "ttl=2", ""], leader=[3, 2, 3]),
        system_trials(fault=["leader-crash", "none"], parameters="ttl=5", leader=3),
    )
    leases = select_leases(run).trials[["trial", "ttl", "unseated"]]
    assert plain(leases) == {"trial": [0, 1, 3], "ttl": [0.5, 2, 5], "unseated": [True, False, False]}
    assert numbers(select_leases(only(run, 0, 3))) == []


def test_projections_idle_traffic_and_cells_that_were_left_out(tmp_path) -> None:
    excluded = {"engine": "processes", "algorithm": "ring", "fault": "churn", "detector": "perfect", "reason": "why"}
    run = run_of(
        tmp_path / "run",
        trials(fault="none", idle_messages_s=1.0),
        trials(["bully", "ring", "raft"], fault="none:for=1s", idle_messages_s=[1.0, 1.0, None]),
        not_applicable=[excluded, excluded | {"algorithm": "raft", "detector": "heartbeat"}],
    )
    assert numbers(select_idle(run)) == [1, 2]
    assert [explain_gap(run, name, "churn") for name in ("ring", "raft", "bully")] == ["why", "not run", "not run"]
    assert (projected_sizes(run), numbers(select_projected(run))) == ({}, [])

    regions = {Deployment.REGIONS: Latency(10, 8, 12, trials=5)}
    keys = [("bully", 8, "none"), ("bully", 4, "none"), ("gone", 2, "none"), ("ring", 8, "leader-crash")]
    # The model is off by a factor of 2, which widens the intervals
    cells = [ProjectedCell(*key, 1.0, 2.0, regions) for key in keys]
    run = replace(run, projections=Projections(cells, 2, {Deployment.THIS_MACHINE: 1.0, Deployment.REGIONS: 1.0}))
    assert (projected_sizes(run), numbers(select_projected(run))) == ({"none": [4, 8]}, [0])
    assert list_clusters(run) == [Deployment.REGIONS]
    assert plain(projected_at(run, Deployment.REGIONS, "none", 8).reset_index()) == {
        "algorithm": ["bully"],
        "median": [10],
        "low": [4],
        "high": [24],
        "trials": [5],
        "waits": [False],
    }
