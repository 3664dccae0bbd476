"""The clock of the explorer: its quick conclusions are all that can be drawn."""

import pytest

from bench.verify.explorer.model.clock_zones import Zone, add
from bench.verify.explorer.search import explore
from bench.verify.options import VerifyOptions, make_system


def draw_conclusions(zone: Zone) -> list[tuple[int, ...]]:
    """All bounds between timers, and then those of each message, as narrow as they can be."""
    matrix = [[*row] for row in zone.matrix]
    size = range(len(matrix))
    for through in size:
        for one in size:
            for other in size:
                way = add(matrix[one][through], matrix[through][other])
                matrix[one][other] = min(matrix[one][other], way)
    mail = [[min(add(row[way], matrix[way][it]) for way in size) for it in size] for _, row in zone.messages]
    return [*map(tuple, matrix + mail)]


@pytest.mark.parametrize(("algorithm", "crashes"), [("bully", 1), ("raft", 1), ("zookeeper_fle", 0)])
def test_zones_have_one_form(algorithm: str, crashes: int) -> None:
    """Otherwise a search would take one state for several."""
    system = make_system(VerifyOptions(algorithms=(algorithm,), nodes=(3,), crashes=crashes), algorithm, (1, 2, 3))
    explore(system, 500)
    zones = system.transitions.zones.by_number
    assert len(zones) > 10
    for zone in zones:
        assert draw_conclusions(zone) == [*zone.matrix, *(row for _, row in zone.messages)]


@pytest.mark.parametrize(
    ("algorithm", "n", "options", "counts"),
    [
        ("bully", 3, {"crashes": 1}, (3918, 13246, 14, 22)),
        ("chang_roberts", 3, {"crashes": 1}, (372, 1_112, 6, 20)),
        ("raft", 3, {"crashes": 1, "recoveries": 1}, (1_353, 2_777, 0, 0)),
    ],
)
def test_a_search_meets_the_same_states_as_ever(
    algorithm: str, n: int, options: dict[str, int], counts: tuple[int, ...]
) -> None:
    """States, steps, ends and the longest execution, which a quicker search must not change."""
    ids = (1, *range(n, 1, -1))
    found = explore(make_system(VerifyOptions(algorithms=(algorithm,), nodes=(n,), **options), algorithm, ids), 10_000)
    assert (found.states, found.steps, found.ends, found.longest) == counts
