"""Algorithms with heartbeats, in many elections on real processes."""

from bench.engines.processes.launcher_client import LauncherClient
from bench.trial.measure_row import make_row
from tests.helpers.exactness import Tally, differences, draw_scenarios
from tests.helpers.pulse_trials import WITH_PULSE, scene


def test_one_candidate_costs_what_the_theorem_says(engine: LauncherClient) -> None:
    tally = Tally()
    for scenario in draw_scenarios(30, 1, (1, 2, 3, 5, 8), WITH_PULSE):
        assert not differences(engine, scenario, tally)


def test_kills_in_the_middle_of_an_election(engine: LauncherClient) -> None:
    losing = 0
    for n in (3, 5):
        for seed in range(3):
            for kind in ("RequestVote", "Vote", "AppendEntries", "Heartbeat"):
                fault = f"crash-at:{kind},nth={1 + seed % 2},{'before' if seed else 'after'}"
                scenario = scene("raft", n, fault, 0.01)
                row, _ = make_row(engine.run(scenario), scenario, "", 0, 0, engine.name)
                assert (row.verdict, row.unaccounted, row.in_flight, row.violations) == ("elected", 0, 0, 0), (
                    fault,
                    row,
                )
                losing += row.lost > 0
    assert losing > 2
