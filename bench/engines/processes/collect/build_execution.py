"""Build the `Execution` of a trial from what its nodes left in shared memory."""

from collections.abc import Iterator, Sequence
from operator import itemgetter

import msgspec

from algorithms.model import Position
from bench._support.host.info import host_and_load
from bench.engines.processes.collect.confirm_faults import is_confirmed
from bench.engines.processes.collect.exceeded_limits import judge_limits
from bench.engines.processes.collect.idle_traffic import measure_idle_traffic
from bench.engines.processes.collect.merge_logs import merge_events
from bench.engines.processes.collect.message_accounting import (
    count_node,
    match_messages,
    records_of,
)
from bench.engines.processes.collect.missed_crashes import has_missed_crash, was_down
from bench.engines.processes.collect.outage_traffic import read_outage_traffic
from bench.engines.processes.collect.pause_ends import find_pause_end
from bench.engines.processes.collect.segments import remove_segments
from bench.engines.processes.ipc import shared_memory as shm
from bench.engines.processes.ipc.launcher_protocol import NodeState, Observation
from bench.engines.processes.ipc.log_records import (
    CAUGHT_UP,
    COPIES,
    ELECT,
    EPOCH,
    RECEIVE,
    SEND,
    STARTED,
    SUSPECTED,
    TIMER,
    Record,
    last_event,
    read_notes,
    select_records,
)
from bench.trial.events import Event
from bench.trial.execution_record import (
    COMPLETE,
    FOREVER,
    EventKind,
    Execution,
    FiredFault,
    Monitor,
    SetupTiming,
    classify,
    kinds_of,
)
from bench.trial.scenario import Scenario

MONITORED_RECORDS = (CAUGHT_UP, ELECT, EPOCH, STARTED, SUSPECTED, TIMER)
MESSAGE_RECORDS = (*COPIES, RECEIVE)
MIN_UNATTRIBUTED_NS = 10_000_000  # a shorter wait counts as it was sampled, without a warning


# -- leaders ---------------------------------------------------------------------------------------


def merge_monitor_events(
    observation: Observation,
) -> list[tuple[int, Position, FiredFault | Record]]:
    """Merge the injections and the node records that a monitor needs, by time."""
    milestones: list[tuple[int, Position, FiredFault | Record]] = []
    for fired in observation.fired:
        milestones.append((fired.time, fired.position, fired))
    for position, state in enumerate(observation.nodes):
        for record in select_records(state.log, MONITORED_RECORDS):
            if record.time <= observation.settled or record.what == CAUGHT_UP:
                milestones.append((record.time + record.work, position, record))
    milestones.sort(key=itemgetter(0))
    return milestones


def build_monitor(observation: Observation, scenario: Scenario) -> Monitor:
    """Replay the injections and the nodes' logs into a monitor, in time order.

    Events after the trial had settled are ignored: a node with heartbeats may suspect its leader
    before it is silenced.
    """
    monitor = Monitor(scenario.ids, scenario.node_class.model)
    begun = False
    first = next((fired for fired in observation.fired if fired.what != EventKind.RATE), None)
    # An election begins when a node starts or, after a fault, when it suspects another
    wake_record = STARTED if first is None else SUSPECTED
    stopped = dict[Position, int]()  # by when each node's last pause had taken effect
    for time, position, it in merge_monitor_events(observation):
        if isinstance(it, FiredFault):
            if it is first:
                monitor.first = None
            if it.what == EventKind.PAUSE:
                stopped[it.position] = it.confirmed
            replay_injection(monitor, it)
            continue
        if it.what == CAUGHT_UP and time < stopped.get(position, 0):
            continue  # with the pause before, just as the next one began
        if not begun and time >= observation.counted_from:
            monitor.begin()
            begun = True
        if it.what != wake_record:
            replay_record(monitor, time, position, it)
        elif time >= observation.began:
            monitor.wake(time)
    if not begun:  # nothing has happened since the set-up
        monitor.begin()
    correct_intervals(monitor, observation, scenario)
    return monitor


def correct_intervals(monitor: Monitor, observation: Observation, scenario: Scenario) -> None:
    """Remove from leaderships and pauses the time that only the harness or the machine adds."""
    end_pauses_at_victories(monitor, observation)
    crash_point = scenario.plan.crash_point
    if crash_point and crash_point.is_at_victory:
        shorten_fatal_victory(monitor, observation, crash_point.fault)
    if monitor.model.safety == "lease":
        end_leases_when_due(monitor, observation)


def end_pauses_at_victories(monitor: Monitor, observation: Observation) -> None:
    """Shorten each pause whose node took office while it caught up."""
    for fired in observation.fired:
        if fired.what != EventKind.RESUME:
            continue
        log = observation.nodes[fired.position].log
        end = find_pause_end(log, monitor.ids[fired.position], fired.time) or FOREVER
        for pause in monitor.pauses:
            if pause.position == fired.position and pause.begin < fired.time:
                pause.end = min(pause.end, end)


def shorten_fatal_victory(monitor: Monitor, observation: Observation, fault: str) -> None:
    """Let a node that crashes as it wins lead for no time, although its crash takes some."""
    crashes = {(it.position, it.time) for it in observation.fired if it.name == fault}
    for interval in monitor.intervals:
        if (interval.position, interval.end) in crashes:
            interval.begin = interval.end


def end_leases_when_due(monitor: Monitor, observation: Observation) -> None:
    """End each leadership that a timer ended at the time when that timer was due.

    A holder that a busy machine wakes late is as good as paused.
    """
    due = dict[tuple[Position, int], int]()  # by node and by the time of a timer's effect
    for position, state in enumerate(observation.nodes):
        timer = Record(TIMER)
        for record in select_records(state.log, (TIMER, ELECT, EPOCH)):
            if record.what == TIMER:
                timer = record
            elif record.time == timer.time:
                due[position, record.time + record.work] = timer.time - timer.value
    for lease in monitor.intervals:
        lease.end = max(lease.begin, due.get((lease.position, lease.end), lease.end))


def replay_record(monitor: Monitor, time: int, position: Position, record: Record) -> None:
    """Apply one record of a node to a monitor, at the `time` (ns) of its effect."""
    # A timer is logged before its handler runs, and the effects after it. They are one event
    if record.what == TIMER or monitor.fired_at.get(position) == record.time:
        monitor.fire(time, position)
    if record.what == EPOCH:
        monitor.enter(time, position, record.number)
    elif record.what == ELECT:
        monitor.elect(time, position, record.value, record.number, record.check)
    elif record.what == CAUGHT_UP:
        # As in the simulator, what waited for a node happens in the instant in which it wakes.
        # Otherwise the CPU time of stepping down would count as split brain
        monitor.resume(time, position)


def replay_injection(monitor: Monitor, fired: FiredFault) -> None:
    """Apply one injection to a monitor. The end of a pause is in the log of its node."""
    match fired.what:
        case _ if fired.takes_node_down:
            monitor.die(fired.time, fired.position)
        case EventKind.RECOVER:
            monitor.recover(fired.position)
        case EventKind.PAUSE:
            monitor.pause(fired.time, fired.position)


# -- what else the logs say ------------------------------------------------------------------------


def list_false_suspicions(observation: Observation) -> list[int]:
    """List when (ns) live nodes were suspected, except by the notice of a crash that is over.

    A pause that ends does not count as a crash.
    """
    crashes: dict[Position, list[int]] = {}
    for fired in observation.fired:
        if fired.takes_node_down:
            crashes.setdefault(fired.position, []).append(fired.time)
    false = []
    for state in observation.nodes:
        last: dict[Position, int] = {}  # when it suspected each other node
        for record in select_records(state.log, (SUSPECTED,)):
            is_new = not record.value
            if not is_new:
                continue
            since = last.get(record.peer, 0)
            has_crashed = any(since < time <= record.time for time in crashes.get(record.peer, ()))
            is_notice = has_crashed and not record.check
            if not is_notice and not was_down(observation, record.peer, record.time):
                false.append(record.time)
            last[record.peer] = record.time
    return false


def measure_setup(observation: Observation, false_suspicions: list[int]) -> SetupTiming:
    """Return the timing before the measured interval, given when (ns) suspicions were false."""
    send_wait, hop, detector_hop = (
        max(state.before[word] for state in observation.nodes)
        for word in (shm.MAX_SEND_WAIT, shm.MAX_HOP, shm.MAX_DETECTOR_HOP)
    )
    early = sum(time < observation.counted_from for time in false_suspicions)
    return SetupTiming(send_wait + max(hop, detector_hop), early)


def collect_draws(
    observation: Observation, scenario: Scenario
) -> dict[Position, tuple[int, ...]] | None:
    """Extract the random numbers that each position drew from its logged messages.

    The result is empty unless the algorithm declares which message carries them. It is None if a
    log record has no room for that message.
    """
    node_class = scenario.node_class
    if not hasattr(node_class, "claims") or node_class.claims.drawn is None:
        return {}
    message = node_class.claims.drawn
    kind = node_class.messages.index(message)
    decode = msgspec.msgpack.Decoder(message).decode
    draws = {}
    for position, state in enumerate(observation.nodes):
        bodies = dict[bytes, None]()  # a set that keeps the order
        for record in records_of(state):
            is_draw = record.what == SEND and record.kind == kind
            if is_draw and record.size > len(record.body):
                return None
            if is_draw and record.time >= observation.counted_from:
                bodies[record.body[: record.size]] = None
        values = [getattr(decode(body), "value") for body in bodies]  # noqa: B009
        draws[position] = tuple(value for value in values if value is not None)
    return draws


def compute_end_time(
    observation: Observation, detector_kinds: set[int], detects: bool = True
) -> int:
    """Return the time (ns) at which the trial's last event finished.

    Heartbeats are ignored, because they never stop. So are timers, if the trial settled.
    """
    settles = observation.settled < FOREVER
    end = max([observation.began, *(fired.time for fired in observation.fired)])
    for state in observation.nodes:
        # Without heartbeats, a node handles one event after another
        for record in records_of(state) if detects else last_event(state.log):
            if record.time > observation.settled:
                continue
            may_skip = settles or (record.what != TIMER and observation.stop in COMPLETE)
            if may_skip and is_idle(record, detector_kinds):
                continue
            end = max(end, record.time + record.work)
    return end


def is_idle(record: Record, detector_kinds: set[int]) -> bool:
    """Return whether a record concerns a heartbeat or a timer."""
    if record.what == TIMER:
        return True
    return record.what in MESSAGE_RECORDS and record.kind in detector_kinds


# -- the execution ---------------------------------------------------------------------------------


def sum_counter(states: Sequence[NodeState], word: int) -> int:
    """Sum the growth of one counter over some nodes in the measured interval."""
    return sum(state.after[word] - state.before[word] for state in states)


def measure_unattributed(observation: Observation) -> float | None:
    """Return the longest wait (s) that the virtual clock could not attribute, if one was long."""
    longest = max(state.after[shm.UNATTRIBUTED] for state in observation.nodes)
    return longest / 1e9 if longest >= MIN_UNATTRIBUTED_NS else None


def make_execution(observation: Observation, scenario: Scenario) -> Execution:
    """Build the `Execution` of a trial from its observation."""
    observation = remove_segments(observation, scenario)
    monitor = build_monitor(observation, scenario)
    observation = judge_limits(observation, scenario, monitor)
    nodes = observation.nodes
    detects = not scenario.has_perfect_detector
    is_exact = observation.stop in COMPLETE and not detects
    counts = [count_node(state, is_exact, observation.counted_from) for state in nodes]
    total = [sum(column) for column in zip(*counts, strict=True)]

    kinds = kinds_of(scenario.node_class)
    sent = {message: total[shm.SENT_BY_KIND + kind] for kind, message in enumerate(kinds)}
    sizes = {message: total[shm.BYTES_BY_KIND + kind] for kind, message in enumerate(kinds)}
    detector_kinds = {kind for kind, message in enumerate(kinds) if classify(message) == "detector"}
    election_kinds = set(range(len(kinds))) - detector_kinds
    election_words = [shm.SENT_BY_KIND + kind for kind in election_kinds]

    dropped = total[shm.DROPPED]
    duplicated = total[shm.DUPLICATED]
    under_way = sum(sent.values()) + duplicated - dropped
    deliveries = match_messages(observation, under_way, total[shm.RECEIVED], detects)
    idle_traffic = {}
    if detects and scenario.measures_idle_traffic:
        idle_traffic = measure_idle_traffic(observation, detector_kinds)
    false_suspicions = list_false_suspicions(observation)
    return Execution(
        initiators=observation.initiators,
        planned=scenario.plan.planned,
        fired=[fired for fired in observation.fired if is_confirmed(fired, observation, scenario)],
        began=observation.began,
        counted_from=observation.counted_from,
        counted_until=observation.counted_until,
        end=compute_end_time(observation, detector_kinds, detects),
        stop=observation.stop,
        error=observation.error,
        notes=[text for state in observation.nodes for text in read_notes(state.log)],
        sent=sent,
        bytes=sizes,
        outage_traffic=read_outage_traffic(observation, scenario),
        sent_by_node=max(sum(words[word] for word in election_words) for words in counts),
        received=deliveries.received,
        dropped=dropped,
        duplicated=duplicated,
        false_suspicions=len(false_suspicions),
        last_false_suspicion=max(false_suspicions, default=0),
        has_missed_crash=has_missed_crash(observation, scenario),
        lost=deliveries.lost,
        in_flight=deliveries.in_flight,
        stale=sum_counter(nodes, shm.STALE),
        timeouts=sum_counter(nodes, shm.TIMEOUTS),
        depth=max(words[shm.DEPTH] for words in counts),
        max_hop=max(state.after[shm.MAX_HOP] for state in nodes),
        max_detector_hop=max(state.after[shm.MAX_DETECTOR_HOP] for state in nodes),
        max_send_wait=max(state.after[shm.MAX_SEND_WAIT] for state in nodes),
        setup=measure_setup(observation, false_suspicions),
        live=tuple(position for position, state in enumerate(nodes) if state.alive),
        draws=collect_draws(observation, scenario),
        clock_starts=tuple(state.after[shm.SINCE] for state in nodes),
        monitor=monitor,
        measured={
            "wall_s": observation.wall,
            "cpu_s": sum_counter(nodes, shm.CPU) / 1e9,
            "max_rss_kb": max(state.after[shm.RSS] for state in nodes),
            "ctx_switches": sum_counter(nodes, shm.SWITCHES),
            "unattributed_s": measure_unattributed(observation),
            **idle_traffic,
            **host_and_load(),
            **observation.columns,
        },
        log_lost=sum(state.after[shm.LOG_LOST] for state in nodes),
        history_is_partial=any(state.after[shm.HISTORY_LOST] for state in nodes),
        guard=observation.guard,
    )


def read_observation(seen: Observation, scenario: Scenario) -> tuple[Execution, Iterator[Event]]:
    """Convert an observation into the trial's execution and its events."""
    return make_execution(seen, scenario), merge_events(seen, scenario)
