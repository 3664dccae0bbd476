"""Detect an election that does not terminate, and diagnose the cause."""

from collections import Counter, deque
from collections.abc import Sequence

import msgspec

from algorithms.effects import Segment
from algorithms.model import Periodic
from bench.engines.simulate.simulation import Simulation
from bench.errors import ElectionBenchError
from bench.trial.execution_record import StopReason
from bench.trial.handlers_apart import runs_handlers
from bench.trial.scenario import Scenario

# Messages after which a small election counts as non-terminating; the limit grows with n²
MAX_MESSAGES = 20_000
# So does one that still delivers messages or starts elections after this many horizons
HORIZON_FACTOR = 3
MIN_EVIDENCE = 100  # messages or elections needed for a diagnosis
STORM_RATIO = 0.1  # messages in flight per delivered message that indicate a message storm
RECENT_MESSAGES = 1000  # messages that the diagnosis looks at


class _MessageLimitError(ElectionBenchError):
    """More messages were delivered than any election needs."""


@runs_handlers
def diagnose_nontermination(scenario: Scenario) -> str | None:
    """Simulate a scenario, and return why it does not terminate.

    Returns None if it terminates. Heartbeats do not count.
    """
    # The kind of each message, and the number of elections up to it
    recent = deque[tuple[str, int]](maxlen=RECENT_MESSAGES)
    total = 0
    last = 0  # when the last message arrived
    limit = MAX_MESSAGES + 50 * scenario.n**2
    horizon = HORIZON_FACTOR * max(scenario.horizon, RECENT_MESSAGES * scenario.delta)

    def observe(time: int, _source: int, _target: int, msg: object, _depth: int) -> None:
        nonlocal total, last
        if not isinstance(msg, Periodic | Segment):
            total += 1
            last = time
            recent.append((type(msg).__name__, len(simulation.monitor.epochs)))
            if total > limit:
                raise _MessageLimitError

    simulation = Simulation(msgspec.structs.replace(scenario, horizon=horizon), observe)
    try:
        if simulation.run().stop != StopReason.HORIZON:
            return None
    except _MessageLimitError:
        last = int(horizon * 1e9)
    except Exception:  # raised by a node, which ends the election
        return None
    goes_on = total > MIN_EVIDENCE and last > 0.9e9 * horizon
    cause = explain_runaway(simulation, total, recent)
    cause = cause or explain_repetition(simulation, total if goes_on else 0, recent)
    had_time = scenario.plan.length < scenario.horizon
    if not cause and had_time and scenario.heartbeats and simulation.agreed_leader() is None:
        return f"nodes do not agree on a leader, even in a simulation of {horizon:.4g} s"
    return cause


def explain_repetition(
    simulation: Simulation, total: int, recent: Sequence[tuple[str, int]]
) -> str | None:
    """Describe circulating messages or endless re-elections, or return None.

    `total` is the number of delivered messages, or 0 if deliveries have stopped.
    """
    elections = len(simulation.monitor.epochs)
    if total:
        counts = Counter(kind for kind, _ in recent)
        kinds = " and ".join(kind for kind, _ in counts.most_common(2))
        _, before = recent[0]
        more = elections - before
        if more > 0:  # the count starts again after the set-up
            in_last = f"in the last {len(recent):,} messages ({kinds})"
            return f"endless split votes: {more:,} more elections {in_last}"
        return f"messages never stop (mostly {kinds})"
    if elections > MIN_EVIDENCE:
        cause = "is a quorum alive and connected?"
        return f"no candidate can win: {elections:,} elections in a longer simulation; {cause}"
    return None


def explain_runaway(
    simulation: Simulation, total: int, recent: Sequence[tuple[str, int]]
) -> str | None:
    """Describe a message storm or a zero-delay timer loop, or return None."""
    in_flight = simulation.count_in_flight()
    if total and in_flight > max(MIN_EVIDENCE, STORM_RATIO * total):
        ((kind, _),) = Counter(kind for kind, _ in recent).most_common(1)
        return f"messages multiply forever: {kind}, {in_flight:,} in flight after {total:,}"
    if simulation.runaway and simulation.stalled:
        return "timers fire forever, and no time passes"
    return None
