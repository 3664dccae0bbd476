"""Fit as many trials as possible into the time given with `--for`.

Cells take turns, so all have equally many trials when the time is up. No trial is cut short,
because that would hide the slow ones.
"""

import time
from collections.abc import Iterator, Mapping
from typing import Any

from bench.errors import reading
from bench.runs.parse_options import parse_int
from bench.trial.network.latency import seconds

MIN_TRIALS = 5  # of every cell, however short the time is
# The fraction of the budget that one turn may take. Compared with that, the start-up cost of a turn
# (processes, workers, warm-ups) is small
MAX_TURN_FRACTION = 0.1


class TimeBudget:
    """The time that a run may take from now on, including its `report`.

    No cell gets more than `max_trials` trials; 0 means no limit.
    """

    def __init__(self, text: str, most: int = 0) -> None:
        with reading("--for"):
            self.given = seconds(text)
        self.end = time.monotonic() + self.given
        self.max_trials = most
        self.report = 0.0  # the seconds that are set aside for it
        # A new run plans no more than each cell gets anyway
        self.options = {} if most else {"trials": str(MIN_TRIALS)}

    def remaining_seconds(self) -> float:
        """Return the seconds left in the budget."""
        return max(0.0, self.end - time.monotonic())

    def take_turns(self, fewest: int) -> Iterator[int]:
        """Yield the trials per cell to reach in each turn, until no more fit the budget.

        Every cell has at least `fewest` trials before the first turn.
        """
        having = fewest
        each = max(MIN_TRIALS, fewest + 1)
        while not self.max_trials or having < self.max_trials:
            if self.max_trials:
                each = min(each, self.max_trials)
            began = time.monotonic()
            yield each
            taken = max(1e-6, time.monotonic() - began)
            more = each - having
            having = each

            left = self.remaining_seconds() - self.report
            fitting = int(more * left / taken)
            if fitting < 1:
                return
            # Start-up may have dominated the turn and distorted its pace, so the next one has at
            # most twice as many trials
            longer = min(2, MAX_TURN_FRACTION * self.given / taken)
            each += min(fitting, max(MIN_TRIALS, int(more * longer)))


def parse_time_budget(text: str, options: Mapping[str, Any]) -> TimeBudget | None:
    """Parse the value of `--for`; return None if it is empty."""
    if not text:
        return None
    most = parse_int("trials", options["trials"], 1) if "trials" in options else 0
    return TimeBudget(text, most)
