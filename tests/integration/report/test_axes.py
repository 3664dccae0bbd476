"""Whatever a run varies is an axis, and its plots and tables have the values of its trials."""

import re

import numpy as np
import pytest
from scipy import stats

from bench import api
from bench.errors import BadInputError
from bench.report.html_report import build_report
from bench.report.markdown_summary import list_markdown_parts
from bench.report.plots.latex import list_axis_tables
from bench.report.table.questions import list_sweep_tables
from bench.report.terminal_summary import summary_table
from tests.helpers.fake_runs import lossy, read


@pytest.fixture(scope="module")
def results(tmp_path_factory):
    return read(tmp_path_factory.mktemp("loss") / "run", lossy())


def test_a_sweep_of_the_loss_asks_how_many_trials_succeed(results):
    frame = api.table(results, algorithm="Ring")
    assert frame[["loss", "value"]].to_numpy().tolist() == [[0, 100], [0.1, 80], [0.3, 20]]
    for row in frame.itertuples():
        interval = stats.binomtest(row.elected, row.trials).proportion_ci(method="wilson")
        assert (row.low, row.high) == pytest.approx(100 * np.array(interval))
    assert "Ring 10 of 20 (loss 10% and 30%)" in frame.attrs["caption"]
    assert api.draw(results, api.figures(results)[0]).axes[0].get_ylabel() == "succeeded (% of trials)"


def test_a_mean_has_the_interval_of_students_t(results):
    (row,) = api.table(results, "messages", statistic="mean", algorithm="bully", loss="10%").itertuples()
    sample = [60 + rep**2 for rep in range(10)]
    assert row.value == 88.5
    assert (row.low, row.high) == pytest.approx(stats.ttest_1samp(sample, 0).confidence_interval())


@pytest.mark.usefixtures("no_figures")
def test_every_output_has_the_same_axis(results):
    outputs = [
        "\n".join(list_markdown_parts(results)),
        "\n".join(map(str, summary_table(results, 200).columns[0].cells)),
        re.sub("<[^>]+>", " ", build_report(results).read_text()),
        list_axis_tables(list_sweep_tables(results)[0], "t")[0].tabular,
    ]
    ideas = "the highest id wins|collects all ids around a ring"
    for text in outputs:
        words = " ".join(re.findall(r"\w+", re.sub(rf"\(.*?\)|\\midrule|{ideas}", "", text)))
        assert re.search("0 10 30 .{,40}Bully 100 100 100 Ring 100 80 20", words)
    assert "With 10% message loss, Ring sometimes ended without a leader." in outputs[0]


@pytest.mark.parametrize(
    ("options", "reason"),
    [
        ({"measure": "mesages"}, "did you mean 'messages'"),
        ({"x": "timeout"}, "vary in algorithm, loss"),
        ({"loss": 0.2}, "choose from 0%, 10%, 30%"),
        ({"statistic": "mode"}, "median, mean, or a percentile"),
        ({"measure": "failover"}, "no trial here has measured"),
    ],
)
def test_a_wrong_choice_says_what_the_run_has(results, options, reason):
    with pytest.raises(BadInputError, match=reason):
        api.table(results, **options)
