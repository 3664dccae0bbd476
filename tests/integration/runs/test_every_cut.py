"""`cut:every` against published results, on real processes, and through the commands."""

import re

import election_bench as eb
import pytest

from bench.report.page.html_report import build_report
from bench.report.table.cut_chart import list_cut_charts
from bench.runs.storage.reader import stored_events


def run_cuts(folder, **options):
    usual = {"engine": "simulate", "algorithms": "raft", "nodes": 5, "trials": 1, "faults": "cut:every"}
    return eb.run(**(usual | options), profile="default", out=folder)


@pytest.mark.nightly
def test_the_sweep_finds_the_result_of_howard_and_abraham(tmp_path):
    run = run_cuts(tmp_path / "run", param=["raft.pre_vote=off,on", "raft.check_quorum=off,on"])
    bars = {bar.label: bar for bar in list_cut_charts(run.cuts)[0].bars}
    example = bars["Plain Raft"].example
    assert example.outcome == "repeated elections"
    assert re.fullmatch(r"cut:leader-f\d,for=5s", example.fault)
    assert bars["Raft + PreVote"].counts["no leader"] == 8
    assert bars["Raft + PreVote + CheckQuorum"].counts == {"undisturbed": 58, "recovers": 26}

    page = build_report(run).read_text()
    assert (page.count('class="shares"'), page.count("not equally likely")) == (4, 1)
    assert sorted(map(int, re.findall(r"trace \S+ (\d+) -o cut.html</code>", page))) == stored_events(run.folder)
    assert (run.folder / "figures" / "every_cut.svg").exists()


@pytest.mark.nightly
def test_raft_deadlocks_if_only_a_node_with_an_older_log_reaches_a_majority(tmp_path):
    (bar,) = list_cut_charts(run_cuts(tmp_path / "run", param="raft.behind=2").cuts)[0].bars
    assert bar.example.outcome == "no leader"


@pytest.mark.nightly
@pytest.mark.timing(reason="a node that the machine stalls is suspected, which disturbs its trial")
def test_real_processes_agree_with_the_simulation_on_all_shapes_among_three(tmp_path):
    options = {"algorithms": "bully,raft", "nodes": 3, "faults": "cut:every,for=4s"}
    simulated, real = (run_cuts(tmp_path / engine, engine=engine, **options) for engine in ("simulate", "processes"))
    columns = ["algorithm", "fault_spec", "cut_outcome"]
    assert real.trials[columns].to_dict("records") == simulated.trials[columns].to_dict("records")
    assert real.trials["cut_outcome"].nunique() >= 4
    assert stored_events(real.folder) == stored_events(simulated.folder)
