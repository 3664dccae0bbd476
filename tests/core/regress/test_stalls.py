"""A trial that deviates while the machine stalls is repeated, and is never blamed on the algorithm."""

import msgspec
import pytest

from bench.engines.simulate.run_trial import Simulate
from bench.oracle.stalls import StalledError
from bench.oracle.theorem_check import MODEL_ATTEMPTS, check_trial
from bench.regress.exact_cases import count_by_kind, make_case_scenario
from bench.regress.process_parity import EnginePool, repeat_on_processes
from bench.trial.execution_record import Execution
from bench.trial.scenario import Scenario
from tests.helpers.gate_results import judge_count

# So long that no test machine is late by that much
SCENARIO = make_case_scenario("chang_roberts", 5, delta=100.0, latency="1ms")


class Stalling(Simulate):
    """An engine whose first trials reach their horizon during one long hop."""

    deterministic = False

    def __init__(self, stalls: int) -> None:
        self.stalls = stalls

    def run(self, scenario: Scenario) -> Execution:
        self.stalls -= 1
        if self.stalls < 0:
            return super().run(scenario)
        cut_short = super().run(msgspec.structs.replace(scenario, horizon=0.0025))
        return msgspec.structs.replace(cut_short, max_hop=10**15)


def test_a_stalled_trial_is_repeated() -> None:
    checked = check_trial(Stalling(2), SCENARIO)
    assert (checked.wrong, checked.attempts) == ([], 3)


def test_a_deviation_after_a_stall_is_reported() -> None:
    doubled = msgspec.structs.replace(SCENARIO, algorithm="tests.helpers.nodes:Doubled")
    checked = check_trial(Stalling(1), doubled)
    assert (bool(checked.wrong), checked.attempts) == (True, 2)


def test_nothing_but_stalls_makes_a_case_invalid() -> None:
    counts = count_by_kind(Simulate().run(SCENARIO))
    with pytest.raises(StalledError):
        repeat_on_processes(Stalling(MODEL_ATTEMPTS), SCENARIO, counts)
    engines = EnginePool()
    engines.free.put(Stalling(MODEL_ATTEMPTS))
    assert engines.check((SCENARIO, judge_count("chang_roberts all n=5", counts.total()))).status == "invalid"
