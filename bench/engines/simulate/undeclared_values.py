"""Let the command warn of a tuple or a set that arrives as a list.

The processes that run trials show no warnings, since each of them would repeat every one.
"""

from bench.engines.simulate.message_delays import MAX_MESSAGES
from bench.engines.simulate.run_trial import Simulate
from bench.trial.handlers_apart import runs_handlers
from bench.trial.resolve import LOOSELY_TYPED
from bench.trial.row import Row, Trial
from bench.trial.scenario import Scenario


def warn_of_changed_values(scenario: Scenario, row: Row) -> None:
    """Simulate the first trial of a cell again, if its messages could arrive changed."""
    is_small = isinstance(row, Trial) and row.sent <= MAX_MESSAGES
    if is_small and row.rep == 0 and scenario.algorithm in LOOSELY_TYPED:
        simulate_for_warnings(scenario)


@runs_handlers
def simulate_for_warnings(scenario: Scenario) -> None:
    Simulate().run(scenario)
