"""Scenarios that the random elections of the endurance tests have found."""

import pytest

from bench.engines.simulate.run_trial import Simulate
from bench.trial.faults.parser import parse_joined
from bench.trial.measure_row import make_row
from bench.trial.scenario import Scenario


def test_what_once_went_wrong() -> None:
    """Once, a node that was left alone elected itself and did not notify the nodes that had recovered meanwhile."""
    scenario = Scenario(
        algorithm="hirschberg_sinclair",
        ids=(2, 1, 4, 3),
        seed=317443368067,
        delta=0.05,
        horizon=20,
        faults=parse_joined("churn:rate=100,for=60ms"),
    )
    row, _ = make_row(Simulate().run(scenario), scenario, "", 0, 0, "simulate")
    assert (row.verdict, row.violations) == ("elected", 0)


def test_an_invitation_of_ones_own_may_come_back() -> None:
    """A member forwarded an invitation to a node that had joined another group meanwhile, which then answered itself."""
    scenario = Scenario(
        algorithm="invitation",
        ids=(6, 3, 1, 2, 4, 7, 5),
        seed=543674995267,
        delta=0.01,
        horizon=20,
        faults=parse_joined("churn:rate=20,for=300ms"),
        detector="heartbeat:period=10ms,timeout=50ms",
    )
    row, _ = make_row(Simulate().run(scenario), scenario, "", 0, 0, "simulate")
    assert (row.verdict, row.violations, row.error) == ("elected", 0, "")


@pytest.mark.parametrize(
    ("ids", "seed", "fault"),
    [
        ((5, 1, 2, 4, 3), 502773914427, "crash-at:Invitation,nth=1,after"),  # the group that it accepted was gone
        (
            (2, 3, 1, 5, 4),
            921306749574,
            "crash-at:Invitation,nth=2,before",
        ),  # its group fell apart, and no other node invited it
        ((5, 2, 7, 6, 4, 3, 1), 160830922488, "crash-at:Invitation,nth=2,before"),
    ],
)
def test_who_is_left_alone_by_a_merging_group_is_taken_in(ids: tuple[int, ...], seed: int, fault: str) -> None:
    scenario = Scenario(
        algorithm="invitation",
        ids=ids,
        seed=seed,
        delta=0.01,
        horizon=20,
        faults=parse_joined(fault),
        detector="heartbeat:period=10ms,timeout=50ms",
    )
    row, _ = make_row(Simulate().run(scenario), scenario, "", 0, 0, "simulate")
    assert (row.verdict, row.violations) == ("elected", 0)


def test_a_graph_that_fell_apart_stays_outside_the_model_after_its_other_part_crashed() -> None:
    faults = parse_joined("churn:rate=100,for=60ms")
    scenario = Scenario(
        algorithm="flood_max", ids=(1, 4, 2, 3), seed=13568896610, delta=0.05, horizon=20, faults=faults
    )
    row, _ = make_row(Simulate().run(scenario), scenario, "", 0, 0, "simulate")
    assert (row.violations, row.within_model) == (1, False)
