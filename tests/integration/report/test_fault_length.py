"""No output shows the length of a fault as the latency or the cost of an election."""

import pytest

from bench import api
from bench.report.compare.compare import compare_results
from bench.report.export import export
from bench.report.table.overview import make_overview
from bench.report.table.pattern_grids import list_pattern_grids
from bench.report.table.query import Question
from tests.helpers.nightly import parametrize

REASON = "agreement waits for the fault to end"


def simulate(folder, fault, **options):
    usual = {"profile": "default", "engine": "simulate", "algorithms": "ring", "nodes": 5, "trials": 1}
    return api.run(out=folder, faults=fault, **usual | options)


@parametrize(
    "fault",
    ["crash-recover:after=4s"],
    nightly=["pause:leader,for=4s", "partition:majority,for=4s", "strike:pause,at=1s,for=4s"],
)
def test_a_latency_that_waits_for_the_fault_is_empty_but_its_trials_keep_it(tmp_path, fault):
    run = simulate(tmp_path / "run", fault)
    cells = api.table(run, "latency")
    assert (list(cells["value"].isna()), list(cells["caveat"])) == ([True], [REASON])
    assert run.trials["latency_s"].min() > 3


def test_an_election_that_ends_before_its_fault_has_a_latency(tmp_path):
    run = simulate(tmp_path / "run", "leader-crash+delay:10ms,for=4s")
    assert list(api.table(run, "latency")["value"]) == pytest.approx([5 * 30])


@pytest.mark.nightly
@pytest.mark.parametrize(("nodes", "kind"), [([4, 5], "line"), (5, "line"), (5, "cdf")])
def test_an_export_of_nothing_but_such_latencies_gives_the_reason(tmp_path, nodes, kind):
    run = simulate(tmp_path / "run", "crash-recover:after=4s", nodes=nodes)
    paths = [tmp_path / f"latency.{suffix}" for suffix in ("csv", "md", "tex", "svg")]
    assert REASON in export([run.folder], Question("latency", None, "median", {}, kind), paths, None)
    assert all(REASON in path.read_text() for path in paths[:3])


@pytest.mark.nightly
@pytest.mark.parametrize(("fault", "waits"), [("crash-recover:after=4s", True), ("crash-recover:after=1ms", False)])
def test_compare_has_the_downtime_if_either_run_waited(tmp_path, fault, waits):
    before, after = (simulate(tmp_path / name, fault, trials=3) for name in "ab")
    assert before.trials["awaits_fault_end"].all() == waits
    after.trials["awaits_fault_end"] = True
    comparison = compare_results(before, after)
    assert {it.what for it in comparison.changes} & {"latency_s", "downtime_s"} == {"downtime_s"}
    assert comparison.untimed == 0


@pytest.mark.nightly
def test_a_longer_partition_shows_the_same_cost(tmp_path):
    costs = set()
    for length in ("1s", "4s"):
        run = simulate(tmp_path / length, f"partition:leader-alone,for={length}")
        (grid,) = list_pattern_grids(make_overview(run.textbook))
        costs.add(grid.columns[-1].entries[0].text)
    assert costs == {str(run.trials["messages"].iloc[0])}
