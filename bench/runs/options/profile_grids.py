"""Find the grid of a profile in which a single trial would run."""

from collections.abc import Mapping
from contextlib import suppress
from typing import Any

from bench.errors import BadInputError
from bench.run_options import CONDITION_OPTIONS, RUN_OPTIONS
from bench.runs.options.profiles import Table, without_also
from bench.runs.parse_options import parse_plans, split_words
from bench.runs.plan.value_sweep import expand_options
from bench.trial.faults.parser import format_joined
from bench.trial.faults.spec import read_fault

TRIAL_OPTIONS = (*CONDITION_OPTIONS, "param", "loss")  # that a further grid may set for its trials


def find_grid_of_fault(profile: Table, options: Mapping[str, Any]) -> int:
    """Return the number of the further grid that runs the fault of these options, from 1.

    It is 0 if the top of the profile runs that fault, or no grid does.
    """
    wanted = _read_faults(options.get("faults", ()))
    top = {"faults": RUN_OPTIONS["faults"].default} | without_also(profile)
    grids = [top | own for own in ({}, *profile.get("also", ()))]
    running = [number for number, it in enumerate(grids) if wanted & _read_faults(it["faults"])]
    if not running or 0 in running:
        return 0

    def count_differences(number: int) -> int:
        grid = grids[number]
        shared = (name for name in ("algorithms", "engine", "nodes") if name in options)
        return sum(str(options[it]) not in split_words(grid.get(it, ())) for it in shared)

    return min(running, key=count_differences)


def _read_faults(value: Any) -> set[str]:
    """Return the faults of an option in one spelling. Bad ones are refused later."""
    with suppress(ValueError, BadInputError):
        tables = expand_options({"faults": value})
        plans = [plan for table in tables for plan in parse_plans(table["faults"])]
        return {read_fault(format_joined(plan)).key for plan in plans}
    return set()


def list_own_conditions(profile: Table, grid: int, options: Mapping[str, Any]) -> list[str]:
    """Describe how a further grid differs from the top, as in `latency 80ms`, unless flags do."""
    own = profile["also"][grid - 1] if grid else {}
    differing = [name for name in TRIAL_OPTIONS if name in own and own[name] != profile.get(name)]
    words = []
    for name in differing:
        if name == "param":  # flags add to the parameters, and do not replace them all
            words.append("the parameters of that grid")
        elif name not in options:
            words.append(f"{name} {','.join(split_words(own[name]))}")
    return words
