"""Define the guards that stop an endless trial, and what happens at the suite's other limits.

A *guard* stops an algorithm that does far more than any election needs. That counts as reaching the
horizon. Any other limit says nothing about the algorithm, so a trial beyond it is invalid.

To add such a limit, check it before the run or raise `LimitError`, and list it in `LIMITS` of
`tests/tools/docs/reference.py`, from which the manual's table is written.
"""

from bench.errors import ElectionBenchError
from bench.trial.scenario import Scenario

BEYOND_LIMIT = "beyond a limit of the suite"  # begins the error of such a trial

MAX_IN_FLIGHT = 20_000  # messages in a small simulation
MIN_MESSAGE_LIMIT = 30_000  # three real nodes send them within seconds
MESSAGES_PER_LINK = 50
MAX_BURST = 5_000_000  # events, so that a storm cannot exhaust the memory of a simulation


class LimitError(ElectionBenchError):
    """A trial needs more room than the suite has."""

    def __str__(self) -> str:
        return f"{BEYOND_LIMIT}: {super().__str__()}"


def limit_in_flight(scenario: Scenario) -> int:
    """Return how many messages and timers of the algorithm may be pending in a simulation."""
    links = scenario.n**2
    if scenario.node_class.model.topology.endswith("ring"):
        links = 10 * scenario.n
    burst = min(MESSAGES_PER_LINK * links, MAX_BURST)
    return max(MAX_IN_FLIGHT + 2 * links, burst)


def limit_messages(scenario: Scenario, per_link: int = MESSAGES_PER_LINK) -> int:
    """Return a number of messages that is far more than the elections of a trial need."""
    elections = 1 + len(scenario.plan.injections)
    return MIN_MESSAGE_LIMIT + per_link * scenario.n**2 * elections


def limit_total_messages(scenario: Scenario) -> int:
    """Return how many messages real nodes may send: also enough for n rounds of flooding."""
    return limit_messages(scenario, max(MESSAGES_PER_LINK, 2 * scenario.n))
