"""Keep the function that extracted an algorithm's earlier version for this process."""

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from bench.regress.checkout import find_tracked, temporary_checkout
from bench.regress.follow_renames import read_file
from bench.regress.show_side_by_side import find_baseline_revision


@contextmanager
def baseline_version(algorithm: str, baseline: Path) -> Iterator[str | None]:
    """Yield the name of the algorithm at the baseline's revision, or None if git lacks it."""
    tracked = find_tracked(algorithm)
    revision = find_baseline_revision(baseline)
    if not (tracked and revision and read_file(tracked.top, revision, tracked.location.path)):
        yield None
        return
    with temporary_checkout(tracked) as checkout:
        checkout.write_tree(tracked.top, revision, checkout.tree)
        yield str(checkout.tree / str(tracked.location))
