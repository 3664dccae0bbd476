"""Edit an algorithm with random timers a little, and run the simulated cases of the gate on it.

A name such as `tests.tools.mutants.edits:Edited_raft_2_common_10` loads the edited class in any process.
"""

import random
from functools import cache
from typing import NamedTuple
from unittest.mock import patch

from algorithms.model import Periodic
from bench.regress import gate
from bench.regress.baseline import IDENTITY_SUFFIX, Identity
from bench.regress.renewal import renew_entries
from bench.trial.row import SCHEMA
from bench.trial.scenario import find_algorithm

ELECTOR = "tests.faulty_algorithms.elector:Elector"
LABEL = "edited"
PATHS = {  # which messages an edit sends twice
    "all": lambda msg: not isinstance(msg, Periodic),
    "common": lambda msg: type(msg).__name__ in ("Grant", "Vote"),
    "rare": lambda msg: type(msg).__name__ == "Newer" or (type(msg).__name__ == "Vote" and msg.term > 5),
}


class Edit(NamedTuple):
    algorithm: str  # `elector`, or a built-in one
    draws: int = 0  # random numbers that each node draws first, and does not use
    path: str = "all"
    percent: int = 0  # of the messages on that path, which are sent twice

    @property
    def name(self):
        return f"{__name__}:Edited_{'_'.join(map(str, self))}"


@cache
def __getattr__(name):
    if not name.startswith("Edited_"):
        raise AttributeError(name)
    algorithm, draws, path, percent = name.removeprefix("Edited_").rsplit("_", 3)

    class Edited(find_algorithm(ELECTOR if algorithm == "elector" else algorithm)):
        @property
        def rng(self):
            if self._rng is None:
                for _ in range(int(draws)):
                    super().rng.random()
            return super().rng

        def init(self):
            self.chooser = random.Random(f"{self.view.seed} twice")
            super().init()

        def send(self, port, msg):
            super().send(port, msg)
            if PATHS[path](msg) and 100 * self.chooser.random() < int(percent):
                super().send(port, msg)

        def broadcast(self, msg):
            for port in self.ports:
                self.send(port, msg)

    return Edited


def record(algorithm):
    """Return the baseline of an algorithm without an edit."""
    edit = Edit(algorithm)
    results = run_edit(edit, {}, update=True)
    _, entries = renew_entries(results, renews_all=True)
    return entries | {LABEL + IDENTITY_SUFFIX: Identity((), schema=SCHEMA)}


def run_edit(edit, known, update=False):
    """Return the results of the gate, from this process alone. Claims would find a doubled message at once."""
    with patch.object(gate, "map_parallel", map), patch.object(gate, "check_cases", lambda name: ()):
        return [result for result, _ in gate.simulate_cases({edit.name: LABEL}, known, update=update)]
