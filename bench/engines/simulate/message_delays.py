"""Count the message delays of an election: the hops until all nodes agree, on equal links.

Unlike a latency, this number depends on no machine. On a network whose links take d, and whose
nodes are fast, the election takes that many times d, plus its timeouts. No real link is exactly as
fast as another, so the trial is simulated again for this, whichever engine ran it.
"""

from msgspec import UNSET
from msgspec.structs import replace

from bench.engines.simulate.run_trial import Simulate
from bench.trial.faults.parser import Fault
from bench.trial.faults.spec import read_fault
from bench.trial.first_agreement import find_first_agreement
from bench.trial.handlers_apart import runs_handlers
from bench.trial.judge_election import compute_outcome
from bench.trial.row import Trial
from bench.trial.scenario import Scenario

# These bound the cost, which is about 3 µs a message
MAX_REPETITIONS = 30
MAX_MESSAGES = 20_000
HOPS_PER_DELTA = 1000  # so that hops hardly ever change the order of timers


def count_message_delays(scenario: Scenario, row: Trial) -> int | None:
    """Return the message delays of a fault-free election; None for any other, or a large one."""
    is_plain = read_fault(scenario.fault).undelayed == "none" and row.is_elected
    if not is_plain or row.rep >= MAX_REPETITIONS or row.sent > MAX_MESSAGES:
        return None
    hop = max(1, round(scenario.delta * 1e9 / HOPS_PER_DELTA))
    # An algorithm that keeps sending until a timer fires must not do so for the whole horizon
    horizon = 100 * scenario.delta + 10 * ((row.detect_s or 0) + (row.waited_s or 0))
    scenario = replace(scenario, faults=(Fault("none"),), cpu=UNSET, horizon=horizon)
    agreed, has_timeouts = time_agreement(scenario, hop)
    if agreed is None:
        return None
    if not has_timeouts:
        return round(agreed / hop)
    # On slower links, the timeouts stay as long as they were
    later, _ = time_agreement(scenario, 2 * hop)
    if later is None or later < agreed:
        return None
    return round((later - agreed) / hop)


@runs_handlers
def time_agreement(scenario: Scenario, hop: int) -> tuple[int | None, bool]:
    """Simulate with links of `hop` ns. Return when all agreed (ns), and whether a timer fired."""
    execution = Simulate().run(replace(scenario, latency=f"{hop / 1e3:f}us"))
    is_implicit = scenario.node_class.model.election == "implicit"
    outcome = compute_outcome(execution, scenario.ids, is_implicit)
    election = find_first_agreement(execution.monitor, scenario) or outcome
    return (None if outcome.leader is None else election.agreed), execution.timeouts > 0
