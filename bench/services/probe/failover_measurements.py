"""Measure what a program's replicas did between the injection of a fault and its end."""

from collections.abc import Collection, Sequence
from itertools import combinations

import msgspec

from algorithms.model import Position
from bench.services.probe.effects import IN_TRANSIT_NS, Effect
from bench.services.probe.fault_names import BACKEND_OUTAGE, CUT, DEPOSING, ISOLATING, NO_FAULT
from bench.services.workload.cpu_activity import Interval, find_gaps
from bench.services.workload.leader_observer import Pace
from bench.services.workload.leader_operations import Operation
from bench.services.workload.program_replicas import Exit, Replicas
from bench.trial.execution_record import (
    FOREVER,
    FiredFault,
    LeadershipInterval,
    PauseInterval,
    count_leaders,
    measure_leadership,
)


class SkippedFault(msgspec.Struct, frozen=True):
    """A fault that was not injected or had no effect, and why."""

    fault: str
    reason: str


class Progress(msgspec.Struct, frozen=True):
    """What a worker does now; it is printed if that takes long."""

    text: str


class Evidence(msgspec.Struct, frozen=True, kw_only=True):
    """Whether the replicas exercised the endpoints and patterns that they were given."""

    connections: dict[str, list[int]]  # by variable, how often each replica connected through it
    stopped: bool  # whether any log line reported stepping down
    skipped: list[SkippedFault]

    def add(self, other: "Evidence") -> "Evidence":
        """Return this evidence together with that of further replicas."""
        connections = {**other.connections}
        for name, joined in self.connections.items():
            connections[name] = [sum(both) for both in zip(joined, connections[name], strict=True)]
        return Evidence(connections=connections, stopped=self.stopped or other.stopped, skipped=[])


def collect_evidence(replicas: Replicas, skipped: Sequence[SkippedFault]) -> Evidence:
    """Collect the evidence on `replicas` so far."""
    counts = zip(replicas.endpoints, replicas.proxy.accepted, strict=True)
    changes = [line for output in replicas.outputs for line in output.changes]
    return Evidence(
        connections={endpoint.name: [*joined] for endpoint, joined in counts},
        stopped=any(line.leads is False for line in changes),
        skipped=[*skipped],
    )


def missing_evidence(evidence: Evidence) -> str | None:
    """Return why the observations prove nothing, or None if they suffice."""
    for name, joined in evidence.connections.items():
        if not any(joined):
            return f"no replica connected through {name}; it is set, but the program never used it"
        if 0 in joined:
            who = joined.index(0) + 1
            return f"replica {who} never connected through {name}, so no fault could reach it there"
    return None


# Time before a fault in which the leader's normal CPU activity is observed
BASELINE_NS = 2_000_000_000
# The line that ends a job may be read this much later than the one that begins the next
READ_JITTER_NS = 20_000_000
READ_ORDER_NS = 100_000_000  # lines of two replicas that are this close have no certain order
FIRST_LINES = 4  # of the victim after a fault, for the timeline


class LogLine(msgspec.Struct, frozen=True):
    """A line of a replica's output, with its time in seconds after the fault."""

    after: float
    who: int
    text: str


class SplitBrain(msgspec.Struct, frozen=True, kw_only=True):
    """Two replicas that led at the same time. Times are in seconds after the fault."""

    old: Position  # the one that should have stepped down
    new: Position
    victim_kept_leading: bool = False  # whether the old one is the victim, still in its old term
    since: float  # when the overlap began
    in_partition: bool = False  # whether the victim was isolated then
    until: float | None  # when the old one stepped down; None if it never did
    claimed: float  # how long both claimed to lead
    worked: bool = True  # whether the old one certainly worked during the overlap
    # whether using no CPU shows that it was blocked: it was busy before
    idle_means_blocked: bool = True
    stale: int = 0  # operations of the old one after the first of the new one, if they are reported
    # how many of these a store that checks fencing tokens would accept; None without tokens
    accepted: int | None = None


class ReusedToken(msgspec.Struct, frozen=True):
    """A new leader's fencing token that is not higher than a former leader's."""

    new: Position
    token: int
    old: Position
    highest: int  # the token of the former leader


class StaleLeader(msgspec.Struct, frozen=True, kw_only=True):
    """A replica that still claimed to lead in an older term. Times are in seconds."""

    old: Position
    old_term: int
    new: Position
    new_term: int
    duration: float
    stepped_down: bool  # whether it did so before the observation ended


class OutdatedToken(msgspec.Struct, frozen=True, kw_only=True):
    """Operations with a fencing token that another replica had already superseded."""

    old: Position
    token: int
    new: Position
    highest: int  # the token of the new one
    count: int = 1
    duration: float = 0  # seconds from the first of them to the last


class LateOperations(msgspec.Struct, frozen=True):
    """Operations of the old leader after its successor's first."""

    old: Position
    new: Position
    count: int
    duration: float  # seconds from the first of them until one of the two stopped working


class IsolatedWork(msgspec.Struct, frozen=True):
    """Work that a replica began while it could not reach the lock, which another had taken."""

    who: Position
    other: Position
    after: float  # seconds after the fault


class Leadership(msgspec.Struct, frozen=True):
    """An interval in which a replica led, in seconds after the fault."""

    who: Position
    begin: float
    end: float | None  # None if it still led at the end
    term: int | None


class FaultFinding(msgspec.Struct, frozen=True, kw_only=True):
    """The outcome of one fault. Times are in seconds after the injection."""

    fault: str  # a key of `FAULTS`, a `RequestFault`, or `NO_FAULT`
    victim: Position  # the target; it was the leader, except in a rolling update
    overlap: float  # duration of split brain; in a rolling update, at the worst step
    gap: float  # the longest continuous leaderless time
    final_gap: float = 0  # the leaderless time that lasted until the observation ended
    # the same as `gap`, counting a leader that only wakes up to retry as absent; 0 if unknown
    pause: float = 0
    failover: float | None  # when another replica took over; None if none did
    ended: float | None  # when the fault ended; None if no replica took over
    waited: float  # how long the victim waited for a reply before it disconnected; 0 if it did not
    force_killed: bool  # whether it had to be killed after SIGTERM
    exits: list[Exit]  # exits of replicas that were not the target
    never_logged_stop: bool  # whether no line of any replica ever matched the `--stops` pattern
    log_lines: list[LogLine]  # output around the fault
    missing: Effect | None = None  # what the fault should have caused, but did not
    bypasses: list[str] = []  # servers to which the victim was connected without the proxy
    began_ns: int = 0  # when the fault was injected, on the monotonic clock
    observed: float = 0  # when the observation ended
    pace: Pace = Pace()
    split_brain: SplitBrain | None = None  # the pair that overlapped longest
    ignores_sigterm: bool = False  # whether replicas were seen not to handle SIGTERM as PID 1
    reused: ReusedToken | None = None  # the first such token, if this fault caused it
    # whether the victim led again once no other replica ran; also true if that was not tested
    returned: bool = True
    # the longest scheduling delay of a leader that was stepping down, or of the observer
    max_stall: float = 0
    stale_leader: StaleLeader | None = None  # the one that lasted longest; `overlap` omits them
    outdated: OutdatedToken | None = None  # the longest run of such operations
    late: LateOperations | None = None
    isolated_work: IsolatedWork | None = None  # the first such work
    crashed_all: bool = False  # whether the others were killed and restarted with the victim
    leaderships: list[Leadership] = []
    unconfirmed_exits: list[Exit] = []  # those that did not recur when the fault was rerun
    routine_exits: list[Exit] = []  # those of standbys that also exit without a fault

    @property
    def duration(self) -> float:
        """Return for how many seconds the fault lasted."""
        return self.observed if self.ended is None else self.ended


def mark_fault(fault: str, victim: Position, *times: int) -> list[FiredFault]:
    """Return the records of a fault that needs no injector: its start, and any end (ns)."""
    return [FiredFault(fault, fault, victim, time, confirmed=time) for time in times]


def measure_fault(
    replicas: Replicas, fault: str, fired: list[FiredFault], over: int
) -> FaultFinding:
    """Measure what the replicas did from the first of `fired` until `over` (ns)."""
    began = fired[0].time
    victim = fired[0].position

    def seconds(time: int) -> float:
        return (time - began) / 1e9

    ended = seconds(fired[1].time) if len(fired) > 1 else None
    healed = fired[1].time if ended else over
    last_injected = fired[-2] if ended else fired[0]
    isolated = list_isolated(replicas, fault, victim)

    intervals = [turn for turn in replicas.detector.list_turns() if turn.end > began]
    failover = measure_failover(intervals, victim, began)  # before any turns are joined
    if late := find_late_operations(replicas, last_injected.time, last_injected.position):
        intervals = join_successor(intervals, late)
    if fault == CUT and replicas.detector.pace.has_sole_worker:
        intervals = join_jobs(intervals, victim, healed)

    waits = blocked_intervals(replicas, intervals)
    split_brain = find_split_brain(replicas, intervals, waits, fired, over)
    excused = waits if excuses_waiting(replicas, split_brain) else []
    gap, final_gap = measure_gaps(intervals, waits, began, over)

    return FaultFinding(
        fault=fault,
        victim=victim,
        overlap=measure_overlap(intervals, excused, began, over) / 1e9,
        gap=gap / 1e9,
        final_gap=final_gap / 1e9,
        began_ns=began,
        observed=seconds(over),
        pace=replicas.detector.pace,
        pause=measure_pause(replicas, intervals, fired, over) / 1e9,
        failover=failover,
        ended=ended,
        waited=replicas.proxy.max_wait_ns[victim] / 1e9 if fault == CUT else 0,
        force_killed=victim in replicas.force_killed,
        exits=list_bystander_exits(replicas, victim, began),
        never_logged_stop=never_logs_stop(replicas),
        log_lines=list_log_lines(replicas, began, over, victim),
        split_brain=split_brain,
        ignores_sigterm=replicas.ignores_sigterm,
        max_stall=measure_stall(replicas, intervals, began, over) / 1e9,
        stale_leader=find_stale_leader(intervals, began, over),
        outdated=find_outdated_token(sorted([*replicas.detector.operations]), began),
        late=late,
        isolated_work=find_isolated_work(replicas, isolated, began, healed),
        leaderships=[describe_leadership(interval, began, over) for interval in intervals],
    )


def measure_failover(
    intervals: Sequence[LeadershipInterval], victim: Position, began: int
) -> float | None:
    """Return the seconds from `began` (ns) until another replica took over, or None."""
    for interval in intervals:
        if interval.position != victim and interval.begin > began:
            return (interval.begin - began) / 1e9
    return None


def excuses_waiting(replicas: Replicas, split_brain: SplitBrain | None) -> bool:
    """Return whether the time in which a leader was blocked is left out of an overlap."""
    if replicas.program.logs_jobs:
        return True
    # A claim counts in full against `--max-overlap`
    if split_brain is None or replicas.tolerated_overlap:
        return False
    return split_brain.idle_means_blocked


def measure_gaps(
    intervals: Sequence[LeadershipInterval], waits: Sequence[PauseInterval], began: int, over: int
) -> tuple[int, int]:
    """Return the longest leaderless time, and the one that lasted until `over` (ns)."""
    spans = count_leaders(intervals, began, over, waits)
    gaps = [right - left for left, right, leaders in spans if not leaders]
    last_led = max((interval.end for interval in intervals), default=began)
    return max(gaps, default=0), max(0, over - last_led)


def measure_stall(
    replicas: Replicas, intervals: Sequence[LeadershipInterval], began: int, over: int
) -> int:
    """Return the longest scheduling delay (ns) of a leader stepping down, or of the observer."""
    delays = [replicas.cpu.step_down_delay(interval) for interval in intervals]
    return max([*delays, replicas.cpu.longest_stall(began, over)])


def list_bystander_exits(replicas: Replicas, victim: Position, began: int) -> list[Exit]:
    """List the exits of other replicas than the victim since `began` (ns)."""
    return [end for end in replicas.exits if end.time > began and end.who != victim]


def list_isolated(replicas: Replicas, fault: str, victim: Position) -> list[Position]:
    """Return the replicas whose packets a fault drops."""
    if fault == BACKEND_OUTAGE:
        return [*range(len(replicas.outputs))]
    return [victim] if fault in ISOLATING else []


def find_isolated_work(
    replicas: Replicas, isolated: Collection[Position], began: int, until: int
) -> IsolatedWork | None:
    """Return the first work of an isolated replica after another's, from `began` to `until` (ns).

    It cannot have taken the lock back, so this needs no overlap, which short jobs rarely have.
    Work with a fencing token is left to the rules for tokens.
    """
    detector = replicas.detector
    if detector.operations:
        work = [(it.time, it.who) for it in [*detector.operations] if not it.token]
    elif detector.pace.takes_turns:
        work = [(it.begin, it.position) for it in detector.list_turns() if not get_term(it)]
    else:
        return None
    since = began + IN_TRANSIT_NS  # earlier work may rest on a lock from before the fault
    margin = max(2 * READ_ORDER_NS, replicas.tolerated_overlap * 1e9)
    firsts: dict[Position, int] = {}
    for when, who in sorted(work):
        if not since < when < until:
            continue
        firsts.setdefault(who, when)
        for other, first in firsts.items():
            if who in isolated and other != who and when > first + margin:
                return IsolatedWork(who, other, (when - began) / 1e9)
    return None


def join_jobs(
    intervals: Sequence[LeadershipInterval], victim: Position, healed: int
) -> list[LeadershipInterval]:
    """Join the jobs of an isolated replica, and those of its successor, if they alternate.

    It cannot have taken the lock anew before `healed` (ns), so it has led throughout.
    """
    own = [it for it in intervals if it.position == victim and it.begin < healed]
    successor = next((it for it in intervals if it.position != victim), None)
    if not own or successor is None or own[-1].begin < successor.begin:
        return [*intervals]
    end = own[-1].end
    joined = [msgspec.structs.replace(it, end=end) for it in (own[0], successor)]
    return [*joined, *(it for it in intervals if it.begin > end)]


def join_successor(
    intervals: Sequence[LeadershipInterval], late: LateOperations
) -> list[LeadershipInterval]:
    """Join the successor's turns, up to the last one that began while the old leader worked on.

    That was no handover: the successor had only been idle, because the old leader took its work.
    """
    rivals = [(it.begin, it.end - READ_ORDER_NS) for it in intervals if it.position == late.old]
    own = [it for it in intervals if it.position == late.new]
    amid = [it for it in own if any(begin < it.begin < end for begin, end in rivals)]
    joined = msgspec.structs.replace(own[0], end=max(it.end for it in (own[0], *amid)))
    rest = [it for it in intervals if it.position != late.new or it.begin > joined.end]
    return sorted([joined, *rest], key=lambda it: it.begin)


def describe_leadership(interval: LeadershipInterval, began: int, over: int) -> Leadership:
    """Convert an interval to seconds after the fault at `began` (ns)."""
    end = None if interval.end > over else (interval.end - began) / 1e9
    begin = (interval.begin - began) / 1e9
    return Leadership(interval.position, begin, end, get_term(interval) or None)


def get_term(interval: LeadershipInterval) -> int:
    """Return the term that a leader named, or 0 if it named none."""
    term, _ = interval.key
    return term


def have_different_terms(one: LeadershipInterval, other: LeadershipInterval) -> bool:
    """Return whether both leaders named a term, and one of them is therefore stale."""
    terms = {get_term(one), get_term(other)}
    return len(terms) == 2 and 0 not in terms


def measure_overlap(
    intervals: Sequence[LeadershipInterval], waits: Sequence[PauseInterval], began: int, over: int
) -> int:
    """Return the duration (ns) of split brain; leaders of different terms do not count."""
    longest = 0
    for term in {*map(get_term, intervals)}:
        rivals = [interval for interval in intervals if get_term(interval) in (0, term)]
        _, overlap = measure_leadership(rivals, began, over, waits)
        longest = max(longest, overlap)
    return longest


def find_stale_leader(
    intervals: Sequence[LeadershipInterval], began: int, over: int
) -> StaleLeader | None:
    """Return the leader that claimed an older term for longest beside a newer leader."""
    found = []
    for old, new in combinations(sorted(intervals, key=get_term), 2):
        both = min(over, old.end, new.end) - max(began, old.begin, new.begin)
        if both > 0 and have_different_terms(old, new):
            stale = StaleLeader(
                old=old.position,
                old_term=get_term(old),
                new=new.position,
                new_term=get_term(new),
                duration=both / 1e9,
                stepped_down=old.end <= over,
            )
            found.append(stale)
    return max(found, key=lambda it: it.duration, default=None)


def find_outdated_token(operations: Sequence[Operation], began: int) -> OutdatedToken | None:
    """Return the longest run of operations after `began` (ns) with a superseded token."""
    highest = Operation(0, 0, 0, 0)
    # By replica and token, the operation that superseded it and the operations since
    runs: dict[tuple[Position, int], tuple[Operation, list[Operation]]] = {}
    for operation in operations:
        if operation.token > highest.token:
            highest = operation
        is_outdated = 0 < operation.token < highest.token and operation.who != highest.who
        if is_outdated and operation.time >= began:
            _, run = runs.setdefault((operation.who, operation.token), (highest, []))
            run.append(operation)
    found = [
        OutdatedToken(
            old=run[0].who,
            token=run[0].token,
            new=newer.who,
            highest=newer.token,
            count=len(run),
            duration=(run[-1].time - run[0].time) / 1e9,
        )
        for newer, run in runs.values()
    ]
    return max(found, key=lambda it: it.duration, default=None)


def find_late_operations(
    replicas: Replicas, began: int, victim: Position | None = None
) -> LateOperations | None:
    """Return what a stale leader did after its successor's first operation since `began` (ns).

    Return None if it did nothing, if the replicas take turns anyway, or if tokens decide.
    """
    detector = replicas.detector
    operations = sorted(it for it in [*detector.operations] if not it.token)
    if detector.pace.takes_turns or not operations:
        return None
    old = max((it for it in operations if it.time <= began), default=operations[0]).who
    late = count_late_operations(replicas, operations, old, began)
    if late and late.new == victim and replicas.starts[late.new] < began:
        # The fault held the victim up before its first operation, so it only seems to be the newer
        return count_late_operations(replicas, operations, late.new, began) or late
    return late


def count_late_operations(
    replicas: Replicas, operations: Sequence[Operation], old: Position, began: int
) -> LateOperations | None:
    """Count the operations of `old` after another replica's first since `began` (ns), if any."""
    detector = replicas.detector
    first = next((it for it in operations if it.time > began and it.who != old), None)
    if first is None:
        return None
    since = first.time if replicas.program.sends_datagrams else first.time + READ_ORDER_NS
    last = detector.last_operation_ns[first.who]
    # It may rightly lead once its successor is down, or has handed over to its next incarnation
    ends = [when for who, when in detector.stops if who == first.who and when > first.time]
    if replicas.starts[old] > began:
        ends.append(max(replicas.starts[old], last))
    until = min(ends, default=FOREVER)
    late = [it.time for it in operations if it.who == old and since < it.time < until]
    if not late:
        return None
    return LateOperations(old, first.who, len(late), max(0, min(late[-1], last) - late[0]) / 1e9)


def list_log_lines(
    replicas: Replicas, began: int, over: int, victim: Position | None = None
) -> list[LogLine]:
    """Return the lines on leadership around a fault, and the first ones of its victim."""
    said = []
    for who, output in enumerate(replicas.outputs):
        first = output.first_lines(began, over)[:FIRST_LINES] if who == victim else []
        for line in sorted({*first, *output.leadership_lines(began, over)}):
            said.append(LogLine((line.time - began) / 1e9, who, line.text))
    return sorted(said, key=lambda line: line.after)


def blocked_intervals(
    replicas: Replicas, intervals: Sequence[LeadershipInterval]
) -> list[PauseInterval]:
    """Return the intervals in which leaders were blocked before they logged stepping down.

    This correction is only needed when leadership is read from log lines.
    """
    if replicas.program.logs_jobs:
        ended = [it for it in intervals if it.end != FOREVER]
        return [PauseInterval(it.position, it.end - READ_JITTER_NS, it.end) for it in ended]
    if not replicas.program.logs_leadership:
        return []
    waits = [replicas.cpu.final_blocked_interval(interval) for interval in intervals]
    return [wait for wait in waits if wait is not None]


def measure_pause(
    replicas: Replicas,
    intervals: Sequence[LeadershipInterval],
    fired: Sequence[FiredFault],
    over: int,
) -> int:
    """Return the longest time (ns) that may have had no work while the leader retried.

    Return 0 if that is unknown, because the leader was mostly idle even before the fault.
    """
    began = fired[0].time
    victim = fired[0].position
    led = [it for it in intervals if it.position == victim and it.begin < began]
    if not replicas.program.logs_leadership or not led:
        return 0
    background = replicas.cpu.background_threads(replicas.detector.intervals, over)
    if not replicas.cpu.work_intervals(victim, began - BASELINE_NS, began, background):
        return 0
    work = replicas.cpu.work_intervals(victim, began, min(led[0].end, over), background)
    others = [(it.begin, it.end) for it in intervals if it is not led[0]]
    gaps = find_gaps([*work, *others], began, over)
    return max((right - left for left, right in gaps), default=0)


def find_split_brain(
    replicas: Replicas,
    intervals: Sequence[LeadershipInterval],
    waits: Sequence[PauseInterval],
    fired: Sequence[FiredFault],
    over: int,
) -> SplitBrain | None:
    """Return the pair of leaders whose work, or else whose claims, overlapped longest."""
    began = fired[0].time
    waiting = {(wait.position, wait.end): wait.begin for wait in waits}

    def measure_both(pair: tuple[LeadershipInterval, LeadershipInterval]) -> tuple[int, int]:
        """Return how long two leaders worked at once, and how long they claimed to (ns)."""
        since = max(began, *(interval.begin for interval in pair))
        until = min(over, *(interval.end for interval in pair))
        ends = [waiting.get((interval.position, interval.end), until) for interval in pair]
        return max(0, min(until, *ends) - since), until - since

    pairs = [(one, two) for one, two in combinations(intervals, 2) if one.position != two.position]
    pairs = [pair for pair in pairs if not have_different_terms(*pair)]
    pair = max(pairs, key=measure_both, default=None)
    if pair is None or measure_both(pair)[1] <= 0:
        return None

    def goes_on(interval: LeadershipInterval) -> bool:
        """Return whether this is the victim's original leadership, not one after a restart."""
        is_victim = interval.position == fired[0].position
        # Operations announce no new leadership, so those after its return continue the old one
        if replicas.detector.operations and fired[0].name in DEPOSING:
            return is_victim and not began < replicas.starts[interval.position] <= interval.begin
        return is_victim and interval.begin <= fired[-1].confirmed

    # The old leader is the victim, unless it leads anew and the other one stepped down first
    victim = fired[0].position
    old, new = sorted(pair, key=lambda it: (not goes_on(it), it.end, it.position != victim))
    _, claimed = measure_both(pair)
    since = max(began, old.begin, new.begin)
    worked, tells = classify_activity(replicas, old, began, (since, since + claimed), over)
    if fired[0].name == NO_FAULT and replicas.program.stops:  # nothing kept it from stepping down
        worked = True
    stale, accepted = count_stale(sorted([*replicas.detector.operations]), old.position, new)
    return SplitBrain(
        old=old.position,
        new=new.position,
        victim_kept_leading=goes_on(old),
        since=(since - began) / 1e9,
        in_partition=fired[0].name == CUT and (len(fired) == 1 or since < fired[1].time),
        until=None if old.end > over else (old.end - began) / 1e9,
        claimed=claimed / 1e9,
        worked=worked,
        idle_means_blocked=tells,
        stale=stale,
        accepted=accepted,
    )


def classify_activity(
    replicas: Replicas, old: LeadershipInterval, began: int, both: Interval, over: int
) -> tuple[bool, bool]:
    """Return whether `old` worked during `both`, and whether idleness means it was blocked."""
    if not replicas.program.logs_leadership:  # an HTTP answer or a datagram is direct evidence
        return True, True
    background = replicas.cpu.background_threads(replicas.detector.intervals, over)
    since, until = both
    worked = bool(replicas.cpu.work_intervals(old.position, since, until, background))

    fault_free = began if old.begin < began else since  # end of its fault-free period
    begin = max(old.begin, fault_free - BASELINE_NS)
    return worked, bool(replicas.cpu.work_intervals(old.position, begin, fault_free, background))


def count_stale(
    operations: Sequence[Operation], who: Position, new: LeadershipInterval
) -> tuple[int, int | None]:
    """Count the operations of `who` during `new`, and those that a store would accept.

    The store rejects any token lower than the highest it has seen. Without tokens, the second count
    is None.
    """
    stale = 0
    accepted = 0
    highest = 0
    for operation in operations:
        if operation.who == who and new.begin < operation.time <= new.end:
            stale += 1
            accepted += operation.token >= highest
        highest = max(highest, operation.token)
    return stale, accepted if highest else None


def find_reused_token(operations: Sequence[Operation], began: int) -> ReusedToken | None:
    """Return the first token of a new leader that is not higher than an earlier leader's.

    Return None if there is none, or if it came before `began` (ns).
    """
    known = set[tuple[Position, int]]()  # a stale leader may reuse its token; that is expected
    highest = Operation(0, 0, 0, 0)
    for operation in operations:
        is_new = operation.token > 0 and (operation.who, operation.token) not in known
        if is_new and operation.token <= highest.token and operation.who != highest.who:
            if operation.time < began:
                return None
            return ReusedToken(operation.who, operation.token, highest.who, highest.token)
        known.add((operation.who, operation.token))
        if operation.token > highest.token:
            highest = operation
    return None


def never_logs_stop(replicas: Replicas) -> bool:
    """Return whether leadership is read from logs, and no line ever reported stepping down."""
    return replicas.program.logs_leadership and not collect_evidence(replicas, []).stopped
