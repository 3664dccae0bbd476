"""Take the virtual clock from an algorithm whose wait it cannot attribute, or else warn."""

import warnings
from collections.abc import Mapping
from typing import Any

from bench._support.notices import print_note
from bench.engines.base.clock import UNATTRIBUTED_WAIT, describe_short_times
from bench.engines.base.interface import Settings
from bench.errors import ElectionBenchWarning
from bench.runs.options.choose_clocks import describe_giving_way, list_virtual, move_waiting
from bench.runs.plan.trial_numbering import Schedule
from bench.trial.resolve import is_users_code
from bench.trial.row import Row, Trial
from bench.trial.scenario import Scenario


def settle_clocks(settings: Settings, options: Mapping[str, Any]) -> Settings:
    """Return settings in which each algorithm whose warm-up shows such a wait has the wall clock.

    A typed clock never gives way.
    """
    if "clock" in options or not any(is_users_code(name) for _, name in list_virtual(settings)):
        return settings
    from bench.engines.processes.find_waits import find_waiting  # Windows cannot import it

    waiting = find_waiting(list_warm_ups(settings))
    for name in sorted(waiting):
        print_note(describe_giving_way(f"{name} runs", f"it {UNATTRIBUTED_WAIT}"))
    return move_waiting(settings, waiting)


def list_warm_ups(settings: Settings) -> list[Scenario]:
    """List the first trial of each cell that has a user's algorithm on the virtual clock."""
    schedule = Schedule(settings, {}).select("processes")
    firsts = (schedule.make(number).scenario for number in schedule.count_cells())
    return [it for it in firsts if it.virtual_clock and is_users_code(it.algorithm)]


def warn_of_unattributed_wait(row: Row) -> None:
    """Warn if a trial had such a wait: under a typed clock, or because no warm-up showed it."""
    if isinstance(row, Trial) and row.unattributed_s:
        warnings.warn(f"warning: {describe_short_times(row.algorithm)}", ElectionBenchWarning, 2)
