"""Name the clock of some trials, and say how far the wall clock agreed with the virtual one."""

from statistics import median

import pandas as pd

from bench._support.plural import pluralize
from bench.engines.base.clock import Clock
from bench.report.data.grouping import mark_virtual
from bench.runs.storage.manifest import ClockPair

VIRTUAL_MEANING = " (as if each node had its own machine)"


def name_clocks(trials: pd.DataFrame) -> str:
    """Return words such as `virtual clock`; an empty string if no trial's engine has a choice."""
    used = trials["option_clock"].unique()
    return " and ".join(f"{clock} clock" for clock in Clock if clock in used)


def describe_clocks(trials: pd.DataFrame) -> str:
    """Return the same, with what the virtual clock means."""
    return name_clocks(trials) + (VIRTUAL_MEANING if mark_virtual(trials).any() else "")


def describe_clock_check(pairs: list[ClockPair]) -> str | None:
    """Say in one line how far the clocks differed, or return None if no trial was repeated."""
    if not pairs:
        return None
    repeated = f"{pluralize(len(pairs), 'trial')} among five nodes ran again on the wall clock"
    differences = [it.wall_s / it.virtual_s - 1 for it in pairs if it.wall_s is not None]
    if not differences:
        return f"{repeated}, and none finished there"
    spread = f"{median(differences):+.1%} ({min(differences):+.1%} to {max(differences):+.1%})"
    text = f"{repeated}, where the wait for a core counts"
    text += f": their latency or downtime changed by a median of {spread}"
    if unfinished := len(pairs) - len(differences):
        text += f"; {unfinished} did not finish there"
    return text
