"""Any measure, also a user's, has percentiles and a distribution in `table`, `plot` and the exports."""

import numpy as np
import pytest
from matplotlib.figure import Figure

from bench import api
from bench.errors import BadInputError, ElectionBenchWarning
from tests.helpers.written_runs import FAILED, SIMULATED, run_of, served, trials


@pytest.fixture
def run(tmp_path):
    """Raft has 200 trials, of which two end without a leader. Bully has 40, which take 1 to 40 ms."""
    crash = {"fault": "leader-crash", **SIMULATED}
    return run_of(
        tmp_path / "run",
        trials("raft", **crash, **served([ms / 1e3 for ms in range(1, 199)]), bytes=[*range(198)]),
        trials("raft", 2, **crash, **FAILED, **served(1.0) | {"serves_at_end": False}),
        trials("bully", **crash, **served([ms / 1e3 for ms in range(1, 41)])),
    )


def new_axes():
    return Figure(layout="constrained").subplots()


def test_a_percentile_has_its_interval_or_says_how_many_trials_it_needs(run):
    frame = api.table(run, "downtime", statistic="p95").set_index("algorithm")
    assert frame.loc["raft", ["value", "low", "high"]].tolist() == pytest.approx([190.05, 184, 197])
    assert frame.loc["bully", "caveat"] == "an interval needs 72 independent trials"
    frame = api.table(run, "downtime", statistic="p99").set_index("algorithm")
    assert (frame.loc["raft", "value"], np.isnan(frame.loc["bully", "value"])) == (np.inf, True)
    assert frame.loc["bully", "caveat"] == "needs 100 trials (has 40)"
    with pytest.warns(ElectionBenchWarning, match="1 cell of Bully had only 40 trials"):
        axes = api.plot(run, "downtime", statistic="p99", ax=new_axes())
    assert axes.get_xlabel() == "downtime, p99 (ms)"
    assert "most trials failed" not in axes.get_legend_handles_labels()[1], "only 2 of 200 did"


def test_the_summary_has_the_median_downtime_of_all_trials(run):
    assert run.summary["downtime"].tolist() == pytest.approx([0.1005, 0.0205])


@pytest.mark.parametrize(
    ("measure", "options", "words"),
    [
        (lambda trials: trials.algorithm, {}, "a number for each trial"),
        ("elected", {"statistic": "p99"}, "has no distribution"),
        ("elected", {"kind": "cdf"}, "has no distribution"),
        ("downtime", {"kind": "violin"}, "choose line or cdf"),
    ],
)
def test_what_has_no_distribution_is_refused(run, measure, options, words):
    with pytest.raises(BadInputError, match=words):
        api.plot(run, measure, ax=new_axes(), **options)


def test_truth_values_give_a_percentage_of_all_trials_and_numbers_say_what_they_omit(run):
    (row,) = api.table(run, lambda trials: trials.downtime_s > 0.19, algorithm="raft").itertuples()
    assert (row.value, row.unit, round(row.low, 1), round(row.high, 1)) == (5, "%", 2.7, 9.0)  # Wilson's
    frame = api.table(run, lambda trials: trials.n / 0, algorithm="raft")
    assert frame[["value", "caveat"]].iloc[0].tolist() == [np.inf, "of the 198 trials that did not fail"]
    assert "The values leave out the trials that failed." in frame.attrs["caption"]
