"""Simulate the model of a real system, with its timeouts and under the same cut."""

from bench.engines.base.grid_scenario import make_grid_scenario
from bench.engines.base.interface import Settings
from bench.engines.simulate.run_trial import Simulate
from bench.tools.studies.cuts.cases import TIMEOUT, Case
from bench.trial.cut_outcome import measure_cut_outcome

SEEDS = 4  # for each real trial
DELTA = 0.05  # s: the unit of the parameters
MODELS = {"etcd": "raft", "zookeeper": "zookeeper_fle"}
PARAMETERS = {
    "raft": {
        "pre_vote": "on",
        "check_quorum": "on",
        "heartbeat": "2",
        "timeout": "20",
        "spread": "20",
        "quorum_window": "20",
    },
    "zookeeper_fle": {"finalize_wait": "4"},
}
DETECTOR = f"heartbeat:direct,period=200ms,timeout={TIMEOUT}s"  # Raft has its own


def simulate(case: Case) -> list[str]:
    """Return the outcome of the cut for each seed."""
    name = MODELS[case.system]
    settings = Settings(algorithms=(name,), nodes=(case.n,), ids="ascending", parameters=PARAMETERS, detector=DETECTOR)
    outcomes = []
    for rep in range(case.rep * SEEDS, (case.rep + 1) * SEEDS):
        scenario = make_grid_scenario(settings, name, case.n, case.scenario.fault, rep, DELTA)
        outcome = measure_cut_outcome(Simulate().run(scenario), scenario)
        assert outcome is not None, case
        outcomes.append(str(outcome))
    return outcomes
