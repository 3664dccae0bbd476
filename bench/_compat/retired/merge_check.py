"""Refuse runs with equal simulations, which a merge now counts once."""

from collections.abc import Hashable, Iterable
from pathlib import Path

from bench.errors import BadInputError
from bench.runs.repeated_trials import Part, is_simulated, trial_key


def check_different(parts: Iterable[Part]) -> None:
    """Raise BadInputError if two runs contain the same simulation."""
    seen = dict[Hashable, Path]()
    for folder, _, rows in parts:
        for row in filter(is_simulated, rows):
            first = seen.setdefault(trial_key(row), folder)
            if first != folder:
                hint = "run each part with a seed of its own: -s"
                raise BadInputError(f"{folder} repeats simulations of {first}; {hint}")
