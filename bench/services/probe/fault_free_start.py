"""Watch fresh replicas before their fault, and learn whether one leads or they take turns."""

import time
from itertools import pairwise, permutations
from statistics import median

from bench.services.infra.process_groups import SetupError
from bench.services.probe.leader_faults import STARTUP_TIMEOUT_FACTOR, explain_no_leader
from bench.services.workload.leader_observer import MAX_IDLE_NS, MIN_TURN_GAP_NS, Pace
from bench.services.workload.program_replicas import Replicas
from bench.trial.execution_record import measure_leadership

MIN_OUTPUT_TIMEOUT = 5.0  # seconds without new kinds of output before giving up on a first leader
TURN_TAKING_TIME = 2.0  # further seconds of watching if the replicas may take turns
MIN_TURNS = 3  # leaders in a row that show that replicas take the lock for each job
# If two replicas raced for each operation, one would win this many in a row in under 1% of runs
MIN_SOLE_PERIODS = 8


def await_first_leader(replicas: Replicas, timeout: float) -> None:
    """Wait until a replica has led and the setup steps have run; raise SetupError otherwise."""
    intervals = replicas.detector.intervals

    def has_led() -> bool:
        return bool(intervals) and not replicas.setup.pending

    def has_stalled() -> bool:
        """Return whether the output only repeats itself, so that `--leads` will hardly match."""
        if intervals or replicas.has_ever_led or not replicas.program.logs_leadership:
            return False
        news = max(output.last_new_template_ns for output in replicas.outputs)
        return 0 < news < time.monotonic_ns() - max(timeout / 2, MIN_OUTPUT_TIMEOUT) * 1e9

    replicas.supervise_until(lambda: has_led() or has_stalled(), STARTUP_TIMEOUT_FACTOR * timeout)
    if not has_led():
        raise SetupError(explain_no_leader(replicas, (time.monotonic_ns() - replicas.began) / 1e9))


def observe_start(replicas: Replicas, timeout: float, lead_in: float) -> None:
    """Wait for a leader and its standbys, let them run for `lead_in` seconds, and set their pace.

    Raises:
        SetupError: if no replica leads, or none reports a second operation.
    """
    await_first_leader(replicas, timeout)
    if replicas.endpoints:
        everyone = range(len(replicas.outputs))
        replicas.supervise_until(lambda: all(map(replicas.count_accepted, everyone)), timeout / 2)
    replicas.supervise_until(None, lead_in)
    learn_pace(replicas, timeout)
    replicas.supervise_until(lambda: len(replicas.poll_leaders()) < 2, replicas.tolerated_overlap)
    if replicas.program.logs_leadership:
        check_leads_pattern(replicas)


def learn_pace(replicas: Replicas, timeout: float) -> None:
    """Watch replicas that have a leader and set their pace, unless earlier ones have shown it."""
    if replicas.detector.pace.turn_gap_ns is not None and not has_missed_turns(replicas):
        return
    since = 0
    watch_turns(replicas, since, timeout)
    if replicas.tolerated_overlap and measure_pace(replicas, since).takes_turns:
        # It may only have been an overlap at the start
        replicas.supervise_until(None, replicas.tolerated_overlap)
        since = time.monotonic_ns()
        watch_turns(replicas, since, timeout)
    replicas.detector.pace = measure_pace(replicas, since)


def has_missed_turns(replicas: Replicas) -> bool:
    """Return whether the replicas take turns that were too long for the watch that set the pace."""
    turns = replicas.detector.list_turns()
    are_in_order = all(one.end < two.begin for one, two in pairwise(turns))
    return are_in_order and len(turns) >= MIN_TURNS and not replicas.detector.pace.takes_turns


def watch_turns(replicas: Replicas, since: int, timeout: float) -> None:
    """Watch the replicas until what they did after `since` (ns) shows whether they take turns."""
    detector = replicas.detector
    record = detector.operations or detector.intervals
    seen = len(record)
    reports_work = detector.operations or replicas.program.logs_jobs
    if reports_work or len(detector.intervals) > 1 or not detector.open_intervals:
        replicas.supervise_until(None, TURN_TAKING_TIME)
    if not reports_work:
        return
    # The wait for the next operation shows how rare they can be
    patience = STARTUP_TIMEOUT_FACTOR * timeout
    if not replicas.supervise_until(lambda: len(record) > seen, patience) and seen == 1:
        how = "use --leads for a line that announces a leader, or raise --timeout"
        if replicas.program.logs_jobs:
            how = "--stops must match the end of each job; if it is a step-down, leave it out"
        raise SetupError(f"there was only one operation in {patience:g} s; {how}")

    def is_decided() -> bool:
        pace = measure_pace(replicas, since)
        return pace.takes_turns or not pace.is_ambiguous

    replicas.supervise_until(lambda: not find_only_handover(replicas, since), timeout / 2)
    replicas.supervise_until(is_decided, timeout)


def check_leads_pattern(replicas: Replicas) -> None:
    """Raise SetupError if several replicas seem to lead, and say so in different words."""
    claims = {}
    for who in sorted(replicas.poll_leaders()):
        lines = [line for line in [*replicas.outputs[who].changes] if line.leads]
        claims[who] = {line.template: line.text for line in lines}
    for one, other in permutations(claims, 2):
        if extra := claims[one].keys() - claims[other].keys():
            first = f"{claims[one][min(extra)]!r} of replica {one + 1}"
            second = f"{min(claims[other].values(), default='')!r} of replica {other + 1}"
            how = "so both seem to lead; narrow it to a line that only a leader prints"
            raise SetupError(f"--leads: it matches {first} and {second}, {how}")


def find_only_handover(replicas: Replicas, since: int) -> int | None:
    """Return when another replica took over, if that happened exactly once after `since` (ns)."""
    operations = sorted(it for it in [*replicas.detector.operations] if it.time >= since)
    times = [two.time for one, two in pairwise(operations) if one.who != two.who]
    return times[0] if len(times) == 1 else None


def measure_pace(replicas: Replicas, since: int) -> Pace:
    """Describe how the replicas have led after `since` (ns); a single handover is no turn."""
    since = find_only_handover(replicas, since) or since
    turns = [turn for turn in replicas.detector.list_turns() if turn.end >= since]
    operations = sorted(it for it in [*replicas.detector.operations] if it.time >= since)
    workers = {turn.position for turn in turns}
    gap = replicas.detector.turn_gap_ns
    if replicas.program.logs_jobs:
        return Pace(takes_turns=True, has_sole_worker=len(workers) == 1, turn_gap_ns=gap)
    if not operations:
        return Pace(takes_turns=len(turns) >= MIN_TURNS, turn_gap_ns=gap)
    tokens = [operation.token for operation in operations if operation.token]
    has_tokens = len({*tokens}) < len(tokens)  # one that is used only once shows no overlap
    first, last = operations[0].time, operations[-1].time
    if len(workers) == 1:
        period = max((two.time - one.time for one, two in pairwise(operations)), default=0)
        return Pace(
            period_ns=period if 2 * period > MAX_IDLE_NS else 0,
            race_ns=MIN_SOLE_PERIODS * period,
            is_ambiguous=last - first <= MIN_SOLE_PERIODS * period and not has_tokens,
            turn_gap_ns=max(gap, 2 * period),
        )

    _, overlap = measure_leadership(turns, first, last)
    if overlap:
        requests = sum(replicas.proxy.requests[who] for who in workers)
        may_lock_each = not 0 < requests < len(operations)
    else:  # single operations cannot overlap, whatever the replicas do
        may_lock_each = median(turn.end - turn.begin for turn in turns) < MIN_TURN_GAP_NS
    return Pace(takes_turns=True, is_ambiguous=may_lock_each and not has_tokens, turn_gap_ns=gap)
