"""The fault `cut`: which links it names, and what is refused."""

from pathlib import Path

import pytest

from bench.errors import BadInputError
from bench.trial.faults.parser import parse_fault
from tests.helpers.cuts import cut_links, run_cuts


def both_ways(*links: tuple[int, int]) -> set[tuple[int, int]]:
    return {*links, *((target, source) for source, target in links)}


@pytest.mark.parametrize(
    ("text", "links"),
    [
        ("leader-f1", both_ways((3, 0))),
        ("f2-to-leader", {(2, 3)}),
        ("f3-to-all/f1-f2", {(5, 0), (5, 2), (5, 3)} | both_ways((0, 2))),
        ("quorum-loss", both_ways((3, 2), (3, 5), (2, 5))),
        ("constrained", both_ways((3, 0), (3, 2), (3, 5), (2, 5))),
        ("chained", both_ways((3, 2), (3, 5), (0, 5))),
    ],
)
def test_roles_count_the_live_followers_by_position(text: str, links: set[tuple[int, int]]) -> None:
    assert cut_links(text, [0, 2, 3, 5], leader=3) == links


@pytest.mark.parametrize("text", ["", "leader-", "f0-f1", "f1-f1", "leader-f1/", "1-2-3", "chain", "chained,flap=0s"])
def test_a_text_that_names_no_links_is_refused(text: str) -> None:
    with pytest.raises(ValueError, match="cut:LINKS"):
        parse_fault(f"cut:{text}")


@pytest.mark.parametrize(
    ("fault", "n", "reason"),
    [
        ("cut:leader-f3", 3, "at least 4"),
        ("cut:quorum-loss", 3, "at least 4"),
        ("cut:howard-abraham-1", 6, "exactly 5"),
        ("cut:chained,for=1h,flap=1ms", 3, "at most 500"),
    ],
)
def test_a_cut_that_does_not_fit_is_refused(fault: str, n: int, reason: str, tmp_path: Path) -> None:
    with pytest.raises(BadInputError, match=reason):
        run_cuts(tmp_path, fault, n)
    assert not list(tmp_path.iterdir())
