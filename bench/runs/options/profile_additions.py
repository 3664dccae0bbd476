"""Put the algorithms that a user has added to `algorithms/` into the grids of a profile."""

from collections.abc import Mapping, Sequence
from typing import Any

from bench.runs.options.profiles import Table
from bench.runs.parse_options import split_words

PROFILES_WITH_ADDED = ("quick", "default", "full", "faults")


def takes_added(flags: Mapping[str, Any], profile: str) -> bool:
    """Return whether a run includes the algorithms that a user has added to `algorithms/`."""
    return profile in PROFILES_WITH_ADDED and "algorithms" not in flags


def add_algorithms(profile: Table, names: Sequence[str]) -> Table:
    """Return a profile with more algorithms at its top, and in each grid that runs `all`."""

    def extend(table: Table) -> Table:
        return table | {"algorithms": [*split_words(table["algorithms"]), *names]}

    further = []
    for table in profile.get("also", []):
        runs_all = "all" in split_words(table.get("algorithms", ()))
        further.append(extend(table) if runs_all else table)
    return extend(profile) | {"also": further}
