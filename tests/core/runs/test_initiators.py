"""The lowest, a random or the highest survivor notices a crash, and each has a cell of its own."""

import pytest

from bench import api
from bench.report.data.measures import MESSAGES
from bench.report.data.statistic import MEAN
from bench.report.data.theory_bounds import predict_cells
from bench.report.table.questions import tabulate_by_size
from tests.helpers.in_process import succeed
from tests.helpers.process_trials import scene, trial

CRASH = {"engine": "simulate", "algorithms": "bully", "faults": "leader-crash", "latency": "1ms", "trials": 8}
CRASH |= {"profile": "pipes"}


@pytest.fixture(scope="module")
def assignment(tmp_path_factory):
    out = tmp_path_factory.mktemp("assignment") / "run"
    return api.run(**CRASH, nodes=[5, 10], initiators="highest,lowest,random", out=out)


def test_bully_has_its_worst_and_its_best_case_among_random_ids(assignment):
    counts = assignment.trials.query("n == 10").groupby("initiated_by")["messages"].agg(set)
    assert (counts["lowest"], counts["highest"]) == ({90}, {10})
    assert len(counts["random"]) > 2


def test_each_has_a_panel_with_means(assignment):
    table = tabulate_by_size(assignment, [MESSAGES])
    who = [panel.sections[0].conditions.describe_initiators() for panel in table.panels]
    assert who == ["the lowest id notices", "a random node notices", "the highest id notices"]
    assert table.statistic == MEAN


def test_the_mean_of_the_theorem_is_only_for_a_random_node(assignment):
    assert {key.fault for key in predict_cells(assignment)} == {"leader-crash · initiators random"}


@pytest.mark.parametrize(("policy", "id_"), [("lowest", 2), ("highest", 4)])
def test_real_processes_choose_among_the_survivors(engine, policy, id_):
    scenario = scene("ring", "leader-crash", initiators=policy, dead=(0,))
    row = trial(engine, scenario)
    assert (scenario.ids[int(row.initiators)], row.messages) == (id_, 6)


@pytest.mark.parametrize("initiators", ["lowest,highest", "one,all"])
def test_heartbeats_do_not_pool_trials_with_other_initiators(initiators, tmp_path):
    run = api.run(**CRASH, nodes=6, initiators=initiators, detector="heartbeat", out=tmp_path / "run")
    assert run.trials.groupby("fault")["messages"].mean().nunique() == 2


@pytest.mark.usefixtures("no_figures")
def test_the_table_says_whose_timers_ignore_the_initiators(tmp_path):
    words = "run --profile pipes -e simulate -a bully,raft -n 3 -t 1 -f leader-crash --initiators lowest -o"
    assert "In Raft, timers decide who notices" in succeed(*words.split(), str(tmp_path / "run")).stdout
