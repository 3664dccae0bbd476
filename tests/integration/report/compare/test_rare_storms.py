"""`compare` notices traffic that rises in only a few trials."""

from dataclasses import replace

import pytest

from bench.report.compare.compare import compare_results
from bench.report.compare.output import format_markdown, judge_comparison, make_json
from tests.helpers.compared_runs import two_runs, with_kinds
from tests.helpers.nightly import parametrize
from tests.helpers.written_runs import SIMULATED, run_of, served, trials


def compare_storm(folder, changed: list[int], size: int = 40, column: str = "messages", **columns):
    """Each trial sends 10, except for the first ones of the second run."""
    usual = SIMULATED | {"seed": [*range(size)], "messages": 10, column: 10} | columns
    stormy = usual | {column: changed + [10] * (size - len(changed))}
    return compare_results(*two_runs(folder, {"mine": (usual, stormy)}))


@parametrize(
    ("changed", "verdict"), [([60, 61], "INCONCLUSIVE")], nightly=[([60, 60], "PASS"), ([90, 90, 9], "PASS")], ids=str
)
def test_a_mean_that_rose_by_over_a_quarter_is_unclear_if_no_trial_sends_fewer(tmp_path, changed, verdict) -> None:
    assert judge_comparison(compare_storm(tmp_path, changed)).outcome == verdict


@pytest.mark.nightly
@pytest.mark.parametrize(("storm", "verdict"), [(210, "PASS"), (211, "INCONCLUSIVE")])
def test_on_real_processes_the_mean_must_rise_by_over_a_half(tmp_path, storm, verdict) -> None:
    assert judge_comparison(compare_storm(tmp_path, [storm], engine="processes", wall_s=1.0)).outcome == verdict


@pytest.mark.nightly
def test_a_rare_storm_is_shown_by_its_mean_and_fails_with_the_advised_trials(tmp_path) -> None:
    comparison = compare_storm(tmp_path / "few", [210] * 2)
    assert comparison.gaps == [
        "messages went from 10 to 20 on average in mine, n = 8, first election: 2 of 40 paired trials send more, "
        "and none less; to rule out chance, repeat both runs with --trials 360"
    ]
    assert "| messages | 10 | 20 | 2.00 | 2 up and 0 down of 40, worst 10 → 210 | unclear |" in format_markdown(
        comparison
    )
    assert "20 instead of 10 on average" in format_markdown(comparison)
    (value,) = (it for it in make_json(comparison)["values"] if it["change"] == "unclear")
    assert (value["before"], value["after"], value["ratio"]) == (10, 20, 2)
    assert judge_comparison(compare_storm(tmp_path / "more", [210] * 18, size=360)).outcome == "FAIL"


@pytest.mark.nightly
@pytest.mark.parametrize(("storms", "verdict"), [(2, "INCONCLUSIVE"), (12, "FAIL")])
def test_a_rare_storm_of_heartbeats_does_not_pass(tmp_path, storms, verdict) -> None:
    beating = served(1.0) | {"max_timeout_s": 1.0, "heartbeat_s": 0.1}
    comparison = compare_storm(tmp_path, [210] * storms, column="detector_messages", **beating)
    assert judge_comparison(comparison).format_line().startswith(f"{verdict}: heartbeats")


@pytest.mark.nightly
@pytest.mark.parametrize(("size", "other", "is_unclear"), [(5, 10, True), (5, 9, False), (20, 9, True)])
def test_with_few_trials_no_other_cell_may_send_fewer_either(tmp_path, size, other, is_unclear) -> None:
    def cell(n: int, first: int):
        return trials("mine", n=n, seed=[*range(size)], messages=[first] + [10] * (size - 1), **SIMULATED)

    before = run_of(tmp_path / "old", cell(3, 10), cell(5, 10))
    after = run_of(tmp_path / "new", cell(3, 90), cell(5, other))
    assert any(it.verdict == "unclear" for it in compare_results(before, after).changes) == is_unclear


@pytest.mark.nightly
def test_a_rare_large_payload_does_not_pass(tmp_path) -> None:
    run = with_kinds(run_of(tmp_path / "run", trials("mine", seed=[*range(40)], **SIMULATED)), Bid=[1] * 40)
    before, after = (replace(run, kinds=run.kinds.assign(bytes=[first] + [14] * 39)) for first in (14, 414))
    assert compare_results(before, after).gaps[0].startswith("payload bytes went from 10 to 20 on average")
