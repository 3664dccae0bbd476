"""What reports and `compare` show of link faults that are timed or combined."""

import pytest

from bench import api
from bench.report.compare.compare import compare_runs
from bench.report.data.axes import find_axes
from bench.report.data.measures import FAILOVER
from bench.report.table.entries import define_terms
from bench.trial.format_names_and_units import fault_title

RAFT = {"profile": "pipes", "engine": "simulate", "algorithms": "raft", "nodes": 5, "trials": 4}


@pytest.mark.nightly
def test_the_failover_under_a_timed_loss_is_the_first_one_and_is_compared(tmp_path):
    run = api.run(**RAFT, faults="loss:0.9,on=leader,for=200ms", out=tmp_path / "run")
    assert (run.trials["leaderless_s"] > run.trials["failover_s"]).any()
    assert run.trials["failover_time_s"].tolist() == run.trials["failover_s"].tolist()
    assert FAILOVER.column in {it.what for it in compare_runs(run.folder, run.folder).counted}
    assert "link counts as working" in define_terms(run, ["downtime"])[0]


def test_a_sweep_of_a_second_loss_begins_at_zero(tmp_path):
    found = find_axes(api.run(**RAFT, faults="loss:0.1", loss=[0, 0.1, 0.2], out=tmp_path / "run"))
    (axis,) = found.sweeps
    assert (axis.words, found.list_values(axis.name)) == ("further loss", [0, 0.1, 0.2])


def test_two_losses_are_put_into_words():
    assert fault_title("loss:0.3+loss:0.01") == "30% loss + 1% loss"
