"""Compare the counts under a stable leader with the baseline's, and tell a change from noise.

Random timers can make such a count vary, and a baseline holds only one trial. So a count that
differs from the baseline's is measured again with other seeds, whose spread says what is noise.
An edit may also remove the jitter, so the baseline holds the spread of its own heartbeats.
"""

from collections.abc import Sequence
from math import sqrt
from statistics import fmean, stdev

from msgspec.structs import replace

from bench._support.plural import pluralize
from bench.oracle.checked_simulation import CheckedSimulator
from bench.regress.case_result import Move
from bench.regress.idle_trials import (
    COUNTED_PERIODS,
    IDLE_CASE,
    IDLE_PERIODS,
    IdleCounts,
    count_heartbeats,
    count_idle,
    reseed,
)
from bench.regress.measurements import ExactMeasurement, HeartbeatMeasurement, IdleMeasurement
from bench.regress.sampled.samples import Measure
from bench.regress.stored_cases import StoredCases
from bench.trial.traffic_rule import mark_replacements

OTHER_SEEDS = 20
MAX_CALM_SEEDS = 5  # of those; at any rate of elections, chance then fails at most 1 edit in 250
# With normal noise, one trial is so far below the mean of 20 others in one of 19,000 comparisons
NOISE_DEVIATIONS = 5
EDGE_PERIODS = 2  # by which the ends of the idle trial may move against a regular message
COUNTED_EARLY = "the baseline's release counted before the leader was stable"


def add_baseline(measured: ExactMeasurement, stored: StoredCases) -> ExactMeasurement:
    """Return a measurement with what its comparison needs, if it is one under a stable leader."""
    if isinstance(measured, IdleMeasurement) and stored.idle:
        measured = replace(measured, before=stored.idle.messages, idle_before=stored.idle)
        if measured.lapse or measured.wrong or measured.idle == stored.idle:
            return measured
        executions = map(CheckedSimulator().run, reseed(measured.scenario, OTHER_SEEDS))
        return replace(measured, others=tuple(map(count_idle, executions)))
    if isinstance(measured, HeartbeatMeasurement) and measured.messages != measured.before:
        if measured.before is None or measured.lapse or measured.proven:
            return measured
        # The release that added the idle case was the first to wait
        if measured.is_late and not stored.would_have_run(IDLE_CASE):
            return replace(measured, before=None, not_compared=COUNTED_EARLY)
        others = (count_heartbeats(it).messages for it in reseed(measured.scenario, OTHER_SEEDS))
        chance = _measure_chance(measured.before, stored.idle)
        return replace(measured, others=tuple(others), chance=chance)
    return measured


def _measure_chance(messages: int, idle: IdleCounts | None) -> float:
    """Return by how much jitter may have moved the baseline's count of ten periods."""
    if idle is None or not idle.spread or not idle.heartbeats:
        return 0.0
    fraction = idle.spread / idle.heartbeats * sqrt(IDLE_PERIODS / COUNTED_PERIODS)
    # However small the jitter is, it can move one heartbeat out of the ten periods
    return messages * (NOISE_DEVIATIONS * fraction + 1 / (COUNTED_PERIODS - 1))


def is_noise(measured: ExactMeasurement) -> bool:
    """Return whether random timers explain how ten periods differ from the baseline's."""
    if not isinstance(measured, HeartbeatMeasurement) or not measured.others:
        return False
    assert measured.before is not None
    assert measured.messages is not None
    if abs(measured.messages - measured.before) <= measured.chance:
        return True
    return not _has_moved(measured.before, measured.messages, measured.others)


def describe_idle_move(measured: IdleMeasurement) -> Move:
    """Describe what an idle cluster sends more of than in the baseline, or else less of."""
    before, now = measured.idle_before, measured.idle
    if before is None or now is None or not measured.others:
        return Move()
    edges = EDGE_PERIODS / IDLE_PERIODS
    moves = list[Move]()

    # If there are elections, one more may fall into the trial
    slack = before.messages * (1 / before.elections if before.elections else edges)
    if _has_moved(before.messages, now.messages, [it.messages for it in measured.others], slack):
        sent = f"{before.messages:,} -> {now.messages:,} messages beside the heartbeats"
        moves.append(Move([sent], is_rise=now.messages > before.messages))

    # Heartbeats may pause during an election, so a quicker one would seem to add some
    slack = before.heartbeats * edges
    counts = [it.heartbeats for it in measured.others]
    rise = now.heartbeats - before.heartbeats
    (is_replacement,) = mark_replacements([rise], [before.messages - now.messages])
    is_chance = abs(rise) <= slack + NOISE_DEVIATIONS * before.spread
    is_compared = not (before.elections or is_replacement or is_chance)
    if is_compared and _has_moved(before.heartbeats, now.heartbeats, counts, slack):
        sent = f"{before.heartbeats:,} -> {now.heartbeats:,} heartbeats"
        moves.append(Move([sent], rise > 0, Measure.HEARTBEATS))

    if not moves:
        return Move()
    move = max(moves, key=lambda it: it.is_rise)
    seen = f"in {IDLE_PERIODS:,} heartbeat periods without a fault"
    if now.elections or before.elections:
        held = f"{pluralize(now.elections, 'election')} ({before.elections or 'none'} before)"
        seen = f"an idle cluster held {held} {seen}"
    return replace(move, reasons=[f"{seen}: {move.reasons[0]}"])


def _has_moved(before: int, now: float, others: Sequence[int], slack: float = 0) -> bool:
    """Return whether the counts with other seeds confirm a move of more than `slack` messages."""
    # However widely a count is spread, all `IDLE_SEEDS` hardly gave 0 if few seeds do
    if before == 0 and now > 0 and others.count(0) <= MAX_CALM_SEEDS:
        return True
    # A count that is now 0 with every seed has fallen, even if only within its slack
    if before > 0 and max(now, *others) == 0:
        return True
    shift = fmean(others) - before
    if shift * (now - before) <= 0:
        return False
    return abs(shift) > slack + NOISE_DEVIATIONS * stdev(others)
