"""What a release has offered is never taken away, so that programs written for it go on working."""

from pathlib import Path

import pytest

from tests import ROOT
from tests._compat.describe import describe

RELEASES = sorted((ROOT / "tests" / "_compat").glob("*.txt"))


@pytest.fixture(scope="module")
def now() -> set[str]:
    return set(describe())


def find_broken(before: set[str], now: set[str]) -> list[str]:
    """What is gone, and arguments that callers must give and did not know."""
    gone = {line for line in before - now if not line.startswith("needs ")}
    new = set()
    for line in now - before:
        word, _, rest = line.partition(" ")
        function, _, _ = rest.partition(" ")
        if word == "needs" and {f"name {function}", f"has {function}"} & before:
            new.add(line)
    return sorted(gone | new)


@pytest.mark.parametrize("release", RELEASES, ids=lambda path: path.stem)
def test_everything_that_a_release_offered_is_there(release: Path, now: set[str]) -> None:
    before = set(release.read_text().splitlines())
    assert len(before) > 900
    assert find_broken(before, now) == []


def test_what_is_missing_is_found(now: set[str]) -> None:
    fewer = now - {"option trace --for"} | {"needs bench.notebook:read password"}
    assert find_broken(now, fewer) == ["needs bench.notebook:read password", "option trace --for"]
