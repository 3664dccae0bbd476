"""The cells of two runs are paired by their conditions, and a lost pairing is reported."""

import pytest

from bench import api
from bench.errors import BadInputError
from bench.report.compare.compare import compare_results
from bench.report.compare.output import judge_comparison
from bench.report.compare.paired_cells import overlay_runs, pair_algorithms
from bench.report.data.condition_keys import ConditionKey, key_across_runs
from bench.report.page.all_cells import tabulate_everything
from tests.helpers.fake_runs import read_lines
from tests.helpers.nightly import parametrize
from tests.helpers.written_runs import SIMULATED, run_of, trials


def list_column(results, head):
    return [line[head] for line in read_lines(tabulate_everything(results)) if head in line]


def test_a_baseline_has_the_same_parameters_and_fault_however_they_are_written(tmp_path):
    older = run_of(tmp_path / "old", trials(parameters="victory=wait", fault="loss:5%", messages=7))
    newer = run_of(tmp_path / "new", trials(parameters=["", "victory=wait"], fault="loss:0.05", messages=9))
    assert list_column(overlay_runs(newer, older), "Messages, before") == ["—", "7"]


@pytest.mark.nightly
def test_unchanged_code_shows_no_change_if_the_newer_run_has_more_conditions(tmp_path):
    options = {"algorithms": "chang_roberts", "nodes": 6, "faults": "none", "trials": 3, "engine": "simulate"}
    older = api.run(profile="pipes", ids="worst", out=tmp_path / "old", **options)
    both = overlay_runs(api.run(profile="pipes", ids="random,worst", out=tmp_path / "new", **options), older)
    assert both.before.faults == ["none · ids worst"]
    assert list_column(both, "Messages, before") == []


@parametrize(("seed", "verdict"), [(1, "INCONCLUSIVE")], nightly=[(2, "PASS")])
def test_the_verdict_says_that_simulated_trials_were_not_paired(tmp_path, seed, verdict):
    def simulate(name, run_seed, first):
        rows = trials("a.py:A", seed=[*range(first, first + 8)], **SIMULATED)
        return run_of(tmp_path / name, rows, settings={"algorithms": ["a.py:A"], "nodes": [8], "seed": run_seed})

    line = judge_comparison(compare_results(simulate("old", 1, 0), simulate("new", seed, 100))).format_line()
    assert line.startswith(verdict)
    assert "paired" in line


@parametrize(
    ("names", "aliases"),
    [(["b.py:Y", "a.py:X"], {"a.py:X": "a.py:A", "b.py:Y": "b.py:B"})],
    nightly=[
        (["y.py:B", "x.py:A"], {"x.py:A": "a.py:A", "y.py:B": "b.py:B"}),
        (["x.py:X", "b.py:B"], {"x.py:X": "a.py:A", "b.py:B": "b.py:B"}),
        (["ring", "b.py:B"], {"b.py:B": "b.py:B"}),
        (["x.py:X", "y.py:Y"], {}),
    ],
)
def test_a_renamed_algorithm_is_paired_or_keeps_the_runs_from_passing(tmp_path, names, aliases):
    before = run_of(tmp_path / "old", trials(["bully", "a.py:A", "b.py:B"]))
    after = run_of(tmp_path / "new", trials(["bully", *names]))
    assert pair_algorithms(after, before) == {"bully": "bully"} | aliases
    assert compare_results(before, after).fails == (not aliases)


def test_the_key_of_a_trial_does_not_depend_on_its_run(tmp_path):
    alone = run_of(tmp_path / "alone", trials(option_ids="worst"))
    among = run_of(tmp_path / "among", trials(option_ids=["worst", "random"]))
    assert (alone.faults[0], among.faults[0]) == ("none", "none · ids worst")
    for run in (alone, among):
        assert key_across_runs(run.trials)[0] == ConditionKey("none", False, False, (("ids", "worst"),))


@pytest.mark.parametrize("pair", [compare_results, lambda old, new: overlay_runs(new, old)])
def test_the_name_of_a_graph_is_not_taken_for_an_option(tmp_path, pair):
    old = run_of(tmp_path / "old", trials("floodmax", topology="latency map.txt"))
    new = run_of(tmp_path / "new", trials("floodmax", topology="other.txt"))
    with pytest.raises(BadInputError, match=r"because --topology differs \(latency map.txt in old, other.txt in new"):
        pair(old, new)
