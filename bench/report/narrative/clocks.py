"""Name the clock of some trials, and say how far the wall clock agreed with the virtual one."""

from statistics import median

import pandas as pd

from bench._support.plural import pluralize
from bench.engines.base.clock import Clock
from bench.runs.storage.manifest import ClockPair

MEANINGS = {
    Clock.VIRTUAL: "as if each node had its own machine",
    Clock.WALL: "including the wait for a core",
}


def list_clocks(trials: pd.DataFrame) -> list[Clock]:
    """List the clocks of the trials whose engine has a choice."""
    used = set(trials["option_clock"].unique())
    return [clock for clock in MEANINGS if clock in used]


def name_clocks(trials: pd.DataFrame) -> str:
    """Return the words for a subtitle, such as `virtual clock`; an empty string if none apply."""
    return " and ".join(f"{clock} clock" for clock in list_clocks(trials))


def describe_clocks(trials: pd.DataFrame) -> str:
    """Return the same, with what each clock counts."""
    return " and ".join(f"{clock} clock ({MEANINGS[clock]})" for clock in list_clocks(trials))


def describe_clock_check(pairs: list[ClockPair]) -> str | None:
    """Say in one line how far the clocks differed, or return None if no trial was repeated."""
    if not pairs:
        return None
    repeated = f"{pluralize(len(pairs), 'trial')} among five nodes ran again on the wall clock"
    differences = [abs(it.wall_s / it.virtual_s - 1) for it in pairs if it.wall_s is not None]
    if not differences:
        return f"{repeated}, and none finished there"
    spread = f"a median of {median(differences):.1%}, and at most {max(differences):.1%}"
    text = f"{repeated}: their latency or downtime differed by {spread}"
    if unfinished := len(pairs) - len(differences):
        text += f"; {unfinished} did not finish there"
    return text
