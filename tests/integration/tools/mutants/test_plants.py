"""Planted changes: the gate reports regressions and nothing else. `make mutants` tries all of them."""

from tests.helpers.nightly import parametrize
from tests.tools.mutants.plants import BY_HAND, Plant, find_plants, try_plant

PLANTS = list(find_plants())
MISSED = {change for _, change, _, _ in BY_HAND} | {"a token holds all ids that it met"}  # by a gate of single trials
SUBTLE = [it for it in PLANTS if it.change in MISSED or str(it) == "chang_roberts: later, chang_roberts.py"]
SENDS = [it for it in PLANTS if it.change in ("sent twice", "not sent")]
CHOSEN = [*SENDS[::30], *SUBTLE]
SAMPLE = [it for it in CHOSEN if it.algorithm == "bully"][::2]  # the others run nightly


def test_there_are_enough() -> None:
    assert sum(plant.harmful is True for plant in PLANTS) >= 60
    assert sum(plant.harmful is False for plant in PLANTS) >= 20
    assert len(SUBTLE) == len(MISSED) + 1


@parametrize("plant", SAMPLE, nightly=CHOSEN, ids=str)
def test_a_planted_change_is_judged(plant: Plant) -> None:
    assert bool(try_plant(plant)) is plant.harmful
