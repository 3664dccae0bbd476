"""Random timers are observed, and not inferred from heartbeats."""

import pytest

from algorithms import ALGORITHMS
from bench import api
from bench.engines.random_timers import has_random_timers
from bench.report.table.cells import RANDOM_TIMERS
from bench.report.table.measures import MESSAGES, Caveat
from bench.report.table.sections import list_sections
from bench.trial.scenario import Scenario

pytestmark = pytest.mark.costly

SOURCE = """
import random
from algorithms.quorum.raft import Raft

class Mine(Raft):
    def on_start(self):
        self.set_timer("election", self.timeout + self.spread * {fraction})

    wait = on_start
"""


def test_the_table_knows_the_built_in_algorithms_with_random_timers():
    scenarios = [Scenario(algorithm=name, ids=(3, 1, 4, 2, 5), seed=0, delta=0.01, horizon=20) for name in ALGORITHMS]
    assert tuple(scenario.algorithm for scenario in scenarios if has_random_timers(scenario)) == RANDOM_TIMERS


@pytest.mark.parametrize(
    ("fraction", "caveat"),
    [("self.id / 5", None), ("self.rng.random()", Caveat.TIMERS), ("random.random()", Caveat.TIMERS)],
)
def test_only_random_timers_keep_messages_from_being_ranked(tmp_path, fraction, caveat):
    file = tmp_path / "timers.py"
    file.write_text(SOURCE.format(fraction=fraction))
    results = api.run(
        algorithms=f"{file}:Mine", nodes=5, trials=3, faults="none", engine="simulate", out=tmp_path / "run"
    )
    (section,) = list_sections(results.textbook)
    assert [cell.caveat for cell in section.columns[MESSAGES].values()] == [caveat]
