"""Which runs are projected, and how their projections are read."""

from pathlib import Path

import pytest

from bench import api
from bench.errors import BadInputError
from bench.runs.options.settings import choose_settings
from bench.runs.projection.projections import ProjectedCell, Projections
from tests.helpers.projected_run import projected_run


def test_a_large_error_makes_the_projections_unreliable() -> None:
    def project(*modelled: float) -> Projections:
        return Projections([ProjectedCell("ring", 4, "none", 1, it) for it in modelled], 2, {})

    good = project(0.9, 1.05, 1.5)
    assert (good.median_error, good.worst_error) == pytest.approx((0.1, 0.5))
    assert good.is_reliable
    assert not project(0.5, 1.0, float("nan")).is_reliable


def test_only_a_run_that_asks_for_it_projects() -> None:
    assert choose_settings({"project": True}, "").project
    assert choose_settings({"project": True}, "quick").project
    assert not choose_settings({}, "").project
    assert not choose_settings({"algorithms": "bully", "nodes": "4"}, "").project


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"engine": "simulate"}, "on real processes"),
        ({"faults": "pause:leader"}, "none or leader-crash"),
        ({"detector": "heartbeat"}, "perfect detector"),
        ({"latency": "1ms"}, "without --latency"),
    ],
)
def test_a_run_that_cannot_be_projected_is_refused(options: dict[str, str], message: str) -> None:
    given = {"algorithms": "bully", "nodes": "4", "project": "true"}
    assert choose_settings(given | {"detector": "heartbeat,perfect", "param": "bully.coordinator=all"}, "").project
    with pytest.raises(BadInputError, match=f"--project: .*{message}"):
        choose_settings(given | options, "")


def test_projections_are_a_data_frame(tmp_path: Path) -> None:
    frame = api.read(projected_run(tmp_path / "run", error=0.1)).projections.to_frame()
    cell = frame.loc["lamport", "none", 8, "regions"]
    assert [cell["low"], cell["median"], cell["high"]] == pytest.approx([0.3 / 1.1, 0.3, 0.33])
    assert len(frame) == 3 * 2 * 2 * 2
