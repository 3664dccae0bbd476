"""Turn the execution of a trial into one tidy row of `trials.csv`.

A new column is a field here, with a default, the code that measures it, and a value in
`tests/core/trial/test_columns.py`. Older runs read it as empty. `SCHEMA` rises when a column
changes its meaning; `tests/stored_runs/` keeps a small run of each schema.

Schema history
    1  first version
    2  churn; several faults in one trial, joined by +; fault_log says what was done, and the
       victim's role
    3  host and load; trials of real systems, with their own columns: version to acked_lost
    4  in_force, leaders and elections; lists have a blank after each comma, so that a spreadsheet
       does not take them for numbers
    5  unlucky; a paused node does not lead, and times include the work of handlers; refused_acts,
       and what a lease costs the servers (service_cpu, service_writes_s)
    6  link_delay, which `fault` held on real processes; the rules that `Scenario.old_rules` names
    7  a fault may name nodes, a start and a length; the rules that `corrected_faults.py` names;
       cut_outcome and cut_shape
    8  further rules of `corrected_faults.py`, mostly for link faults; failover_s under those
"""

from collections.abc import Iterable, Sequence
from itertools import zip_longest
from typing import Any

import msgspec

from algorithms.model import Id, Model, Node, Position
from bench._support.host.stalls import MACHINE_STALLED
from bench.trial.availability import measure_availability
from bench.trial.cut_outcome import measure_cut_outcome
from bench.trial.execution_record import (
    COMPLETE,
    EventKind,
    Execution,
    Monitor,
    StopReason,
    TrialVerdict,
    classify,
    measure_leadership,
    name_kinds,
)
from bench.trial.fault_log import format_fault_log
from bench.trial.faults.parser import Faults
from bench.trial.faults.planner import is_covered
from bench.trial.network.latency import read_matrix
from bench.trial.parameter_units import join_parameters
from bench.trial.properties import leader_column
from bench.trial.scenario import Scenario, allows_recovery
from bench.trial.stabilization import ends_with_faulty_links, has_stabilized

SCHEMA = 8
NEW_RULES_SCHEMA = 6  # what is older ran under `Scenario.old_rules`
CLASSES = ("election", "announcement", "detector")
# Prefixes of the error of a trial that the machine disturbed
CLOCK_SET = "the clock of this machine was set"
DISTURBANCES = (CLOCK_SET, MACHINE_STALLED)
DEADLOCK = "deadlock: no timer is set, no message is in flight"


# -- the columns ---------------------------------------------------------------------------------


class Row(msgspec.Struct, kw_only=True):
    """The columns that every trial has. All times are in seconds.

    A cell is empty if its column does not apply.
    """

    schema: int = SCHEMA
    run: str
    trial: int
    engine: str
    algorithm: str
    parameters: str = ""  # of the algorithm, those that differ from their defaults
    topology: str = ""
    n: int
    ids: str = ""
    initiators: str = ""
    dead: str = ""  # positions down from the start
    fault: str
    detector: str = ""
    seed: int
    rep: int
    verdict: str  # a `TrialVerdict`
    stop: str  # the value of a `StopReason`
    leader: int | None = None  # id and term agreed on
    term: int | None = None
    # Safety violations. For each key, nodes that led it while another node did; for algorithms with
    # terms and quorums, nodes that ever led a term that another node led
    violations: int
    faults_planned: int
    faults_fired: int  # a fault has fired if it hit a live target
    # What was done, to which node, in which role, and when (s after counting began)
    fault_log: str = ""
    detect_s: float | None = None  # from the fault or the start to the first suspicion
    elect_s: float | None = None  # from there, or from the start, to the winner's own declaration
    agree_s: float | None = None  # from there to the last live node's agreement
    quiet_s: float | None = None  # from there until no message is in flight
    leaderless_s: float  # time without a node that can act as leader: a paused one cannot
    overlap_s: float  # time with two or more
    # From the fault that first disabled the leader, or else from the loss or delay under which it
    # was replaced, until its successor took office
    failover_s: float | None = None
    wall_s: float | None = None  # cost of the trial, and up to `ctx_switches` of its nodes alone
    cpu_s: float | None = None
    max_rss_kb: int | None = None
    ctx_switches: int | None = None
    # The host that ran the trial, and its one-minute load average. A simulation has neither: its
    # rows depend only on the seed
    host: str = ""
    load: float | None = None
    error: str = ""  # the exception that a node raised
    cut_outcome: str = ""  # a `CutOutcome`: what held while the trial's only cut lasted
    cut_shape: str = ""  # under `cut:every`: its links, before the followers were shuffled

    @property
    def is_elected(self) -> bool:
        return self.verdict == TrialVerdict.ELECTED

    @property
    def invalid_reason(self) -> str | None:
        """Return why the harness could not run the trial validly, or None.

        An election that failed before its fault could be injected failed by itself, and is valid.
        """
        if self.stop == StopReason.KILLED:
            is_stalled = self.error.startswith(MACHINE_STALLED)
            return f"in which {MACHINE_STALLED}" if is_stalled else "killed from outside"
        succeeded = self.is_elected and not self.violations
        if succeeded and self.faults_fired < self.faults_planned:
            return "whose fault found no target"
        return None

    @property
    def is_broken(self) -> bool:
        """Return whether the trial shows an error in the suite or in the algorithm."""
        return self.stop == StopReason.ERROR

    @property
    def is_evidence(self) -> bool:
        """Return whether the trial shows an error or a violation, and so keeps its events."""
        # Under `cut:every`, most trials of an algorithm without a quorum may have a violation
        return self.is_broken or (self.violations > 0 and not self.cut_shape)


class Trial(Row, kw_only=True):
    """An election of one of the algorithms."""

    # Whether the algorithm's assumptions held; False after a tolerated random failure
    within_model: bool
    max_hop_s: float  # slowest delivery
    false_suspicions: int  # of live nodes
    delta_s: float  # the bound on one hop in force
    # Election and announcement messages sent, to quiescence; heartbeats do not count
    messages: int
    announcements: int  # part of `messages`
    detector_messages: int  # heartbeats, not part of `messages`
    stale_messages: int  # of past elections, and discarded
    # From here to `in_flight`: messages of all classes
    sent: int
    duplicated: int
    received: int
    dropped: int
    lost: int
    in_flight: int
    bytes: int  # encoded bytes of `messages` without frames
    max_sent_by_node: int  # sends of the busiest node
    causal_depth: int  # longest happened-before chain of messages
    epochs: int  # elections started
    timeouts: int  # timers that fired
    churn: int | None = None  # new leaders while the one before was still alive
    # No leader although the assumptions held, which an implicit election permits if it is rare
    unlucky: bool = False
    cores: str = ""  # of a simulation with CPU costs: a number, or `each` for a machine each
    # From here to `livelock`: as `availability.py` defines them, since counting began
    observed_s: float | None = None
    availability: float | None = None  # fraction of that time with a leader that a quorum follows
    leader_changes: int | None = None  # how often a successor, or a new term, won a quorum
    # How often a leader lost office although it was up, perhaps paused, and linked to a quorum
    spurious_elections: int | None = None
    livelock: bool | None = None  # whether those followed one another without a stable leader
    log_lost: int  # records that did not fit into the event log
    no_quorum: bool = False  # fewer nodes were alive at the end than the algorithm needs
    # On real processes: the round of the run, and the median USS of a node (one trial of a cell)
    round: int | None = None
    uss_kb: int | None = None
    # Heartbeats of all nodes per second after a fault-free election, and their payload
    idle_messages_s: float | None = None
    idle_bytes_s: float | None = None
    # The heartbeat period, and the least time from the last heartbeat to a suspicion
    heartbeat_s: float | None = None
    timeout_s: float | None = None
    waited_s: float | None = None  # the part of `elect_s` until the timeout that decided it
    # Of a fault-free election: the hops until all agree if all links are equally fast
    message_delays: int | None = None
    # Across hosts: by how much their clocks, and the moments at which they acted, differed at most
    clock_error_s: float | None = None
    link_delay: str = ""  # of every link, as `--latency` gives it
    # The part of `observed_s` without a leader that a quorum follows, and whether one serves when
    # it ends. If none does, the downtime is only a lower bound
    downtime_s: float | None = None
    serves_at_end: bool | None = None
    # Of an algorithm with its own heartbeats: the longest time that a node waits for one, and the
    # window in which a leader counts the answers to them
    max_timeout_s: float | None = None
    quorum_window_s: float | None = None
    # The conditions that no other column has. The sweep stores the option NAME of the trial's grid
    # in `option_NAME`, and a report never pools trials that differ in it
    option_ids: str = ""
    option_initiators: str = ""
    option_latency: str = ""
    option_detector: str = ""
    option_delta: str = ""
    section: str = ""  # the `PageSection` that its grid names
    option_properties: str = ""
    overlay: str = ""  # the algorithm's own topology, if its messages take paths of `topology`
    disconnected: bool = False  # whether the algorithm's graph fell apart, without the nodes down
    # Where the leader is, and its mean shortest path to the other live nodes
    leader_position: int | None = None
    leader_distance_s: float | None = None
    option_horizon: str = ""
    option_costs: str = ""
    leaders: int | None = None  # how many led at the end; a paused node does not
    # Not one column, but one for each node property: the leader's values by `leader_column`
    leader_values: dict[str, float] = {}

    @property
    def is_deadlock(self) -> bool:
        """Return whether nodes with their own heartbeats fell silent without an agreed leader."""
        has_heartbeats = self.max_timeout_s is not None
        return has_heartbeats and self.stop == StopReason.QUIESCENT and not self.is_elected

    @property
    def unaccounted(self) -> int:
        """Count the messages whose fate is unknown: 0 in every sound trial."""
        ended = self.received + self.dropped + self.lost + self.in_flight
        return self.sent + self.duplicated - ended

    @property
    def is_broken(self) -> bool:
        """Return whether a property was violated although the assumptions held, or an error."""
        if super().is_broken:
            return True
        if not self.within_model:
            return False
        wrong = self.violations or self.unaccounted or self.in_flight
        return not self.is_elected or bool(wrong)


class SystemTrial(Row, kw_only=True):
    """An election of a real system, or through one."""

    version: str = ""  # of the system
    # Parameters that the backend may change by itself, with the values that it really used
    in_force: str = ""
    leaders: int | None = None  # how many led at the end
    elections: int | None = None  # how often a process gained the leadership during the trial
    # How long the old leader kept operating after its successor's first operation, and how many
    # operations. A resource that checks fencing tokens would have accepted some of them
    stale_s: float | None = None
    stale_acts: int | None = None
    stale_accepted: int | None = None
    # How many operations of a new leader it would have refused, because the token was lower
    refused_acts: int | None = None
    requests: int | None = None  # to the backend during the trial
    idle_requests_s: float | None = None  # the same per second while idle
    service_cpu: float | None = None  # fraction of a core that the backend needs for that
    service_writes_s: int | None = None  # bytes that it writes to a disk for it each second
    outage_s: float | None = None  # longest time without a successful client write
    acked_lost: int | None = None  # acknowledged writes that are gone at the end
    # How long a fault that the leader survives must last; a shorter one tests nothing
    min_fault_s: float | None = None

    @property
    def disturbed(self) -> bool:
        """Return whether a disturbance of the machine invalidated the trial."""
        return self.error.startswith(DISTURBANCES)

    @property
    def invalid_reason(self) -> str | None:
        """Return why the trial is invalid, also if servers did not start or were disturbed."""
        if self.stop == StopReason.ERROR or self.disturbed:
            return self.error
        return super().invalid_reason

    @property
    def is_broken(self) -> bool:
        """Return whether the trial shows an error in the suite or in the system.

        A system is wrong if it does not end with one leader that can act.
        """
        if super().is_broken:
            return True
        failed = self.verdict in (TrialVerdict.NO_LEADER, TrialVerdict.SPLIT)
        return (failed or bool(self.refused_acts)) and not self.invalid_reason


LEADER_VALUES = "leader_values"
_FIELDS = dict.fromkeys((*Trial.__struct_fields__, *SystemTrial.__struct_fields__))
COLUMNS = tuple(name for name in _FIELDS if name != LEADER_VALUES)  # those that every run has
# The columns that are copied from the grid, by the field of its `Settings`
OPTION_COLUMNS = {it.removeprefix("option_"): it for it in COLUMNS if it.startswith("option_")}
GRID_COLUMNS = OPTION_COLUMNS | {"section": "section"}


def list_cells(row: Row) -> dict[str, Any]:
    """Return the cells of a row by column."""
    cells = msgspec.structs.asdict(row)
    values: dict[str, float] = cells.pop(LEADER_VALUES, {})
    return cells | values


class KindCount(msgspec.Struct, frozen=True, rename={"kind_class": "class"}):
    """One row of `kinds.csv`: messages and bytes of one kind in one trial."""

    trial: int
    kind: str
    kind_class: str  # election, announcement or detector (column `class`)
    count: int
    bytes: int


# -- how an election ended -----------------------------------------------------------------------


class FinalState(msgspec.Struct):
    """How an election ended: verdict, leader and term.

    It also says when the leader won, and when the last node agreed.
    """

    verdict: TrialVerdict
    leader: Id | None = None
    term: int | None = None
    won: int = 0
    agreed: int = 0


def compute_outcome(execution: Execution, ids: Sequence[Id], implicit: bool = False) -> FinalState:
    """Compute the outcome from the views of the nodes that are alive at the end.

    In an `implicit` election, all but the leader know only that they do not lead.
    """
    if execution.stop not in COMPLETE:
        return FinalState(TrialVerdict.UNKNOWN)
    monitor = execution.monitor
    views = {
        position: monitor.leaders.get(position, monitor.no_leader) for position in execution.live
    }
    leaders = {leader for leader, _, _ in views.values()}
    if implicit:
        leaders.discard(0)
    if len(leaders) == 1:
        for position, (leader, term, won) in views.items():
            if ids[position] == leader:
                agreed = max(since for _, _, since in views.values())
                return FinalState(TrialVerdict.ELECTED, leader, term, won, agreed)
    alive = {ids[position] for position in views}
    return FinalState(TrialVerdict.SPLIT if leaders & alive else TrialVerdict.NO_LEADER)


def is_within_model(model: Model, execution: Execution, scenario: Scenario) -> bool:
    """Return whether the execution satisfied the assumptions of the model."""
    if execution.stop in (StopReason.ERROR, StopReason.KILLED):
        return False
    live = len(execution.live)
    if not live or live < scenario.n - model.spares(scenario.n):
        return False
    if was_disconnected(execution, scenario):
        return False
    has_recovery = any(fired.what == EventKind.RECOVER for fired in execution.fired)
    if has_recovery and not allows_recovery(scenario.node_class):
        return False
    # The suite makes such a node anew, without the promise that it gave
    has_forgotten = has_recovery and model.failures == "none"
    if model.safety == "lease" and (scenario.plan.drift or has_forgotten):
        return False

    is_punctual = execution.max_hop <= round(scenario.delta * 1e9)
    timely = is_punctual and not execution.false_suspicions and not scenario.plan.drift
    if model.timing == "synchronous" and not timely:
        return False
    if not execution.monitor.violations and may_lack_leader(model, execution, scenario, timely):
        return False
    return is_covered(effective_faults(execution, scenario), model.timing, model.channels)


def may_lack_leader(model: Model, execution: Execution, scenario: Scenario, timely: bool) -> bool:
    """Return whether the network excuses an election that failed. It never excuses a violation."""
    if timely and not execution.dropped:
        return False
    if ends_with_faulty_links(execution):
        outcome = compute_outcome(execution, scenario.ids, model.election == "implicit")
        return outcome.leader is None
    # Partial synchrony guarantees liveness only once the network is timely. So the trial may reach
    # its horizon on links that stay late or keep losing messages
    if model.timing != "partially synchronous" or execution.stop != StopReason.HORIZON:
        return False
    return not has_stabilized(execution, scenario)


def was_disconnected(execution: Execution, scenario: Scenario) -> bool:
    """Return whether the graph ever fell apart, without the nodes that were down or suspected."""
    model = scenario.node_class.model
    if not model.is_on_graph:
        return False
    # A rerun leaves out whatever node is suspected, and lost heartbeats may hit any
    is_rerun = model.failures == "none" and not scenario.old_rules
    if is_rerun and execution.dropped and execution.false_suspicions:
        return True
    return has_fallen_apart(execution, scenario)


def has_fallen_apart(execution: Execution, scenario: Scenario) -> bool:
    """Return whether the faults ever left the other nodes of a graph in several parts."""
    down = set(scenario.dead)
    for fired, following in zip_longest(execution.fired, execution.fired[1:]):
        if fired.what in (EventKind.CRASH, EventKind.PAUSE, EventKind.SUSPECT):
            down.add(fired.position)
        elif fired.what in (EventKind.RECOVER, EventKind.RESUME, EventKind.TRUST):
            down.discard(fired.position)
        # A later crash may remove the isolated part, but that part has elected by then
        has_more = following is not None and following.name == fired.name
        if scenario.is_disconnected(down) and not (
            has_more and is_simultaneous(fired.name, scenario)
        ):
            return True
    return scenario.is_disconnected(down)


def is_simultaneous(fault: str, scenario: Scenario) -> bool:
    """Return whether all injections of a fault are planned for the same moment."""
    injections = [it for it in scenario.plan.injections if it.fault == fault]
    return len({it.at for it in injections}) == 1 and not any(it.waits for it in injections)


def effective_faults(execution: Execution, scenario: Scenario) -> Faults:
    """Return the faults that had any effect.

    Some are never injected, and some could only lose or duplicate messages and did neither.
    """
    affected = {fired.name for fired in execution.fired}
    faults = [fault for fault in scenario.faults if str(fault) in affected]
    if not execution.dropped and not execution.duplicated:
        faults = [fault for fault in faults if fault.covers != "lossy"]
    return tuple(faults)


def may_fail(node_class: type[Node], verdict: str) -> bool:
    """Return whether the verdict is a failure that an implicit election may rarely have.

    `tolerated_failure_rate.py` checks the rate.
    """
    return node_class.model.election == "implicit" and verdict == TrialVerdict.NO_LEADER


# -- the row -------------------------------------------------------------------------------------


def count_kinds(execution: Execution, node_class: type[Node], trial: int) -> list[KindCount]:
    """Count the messages of a trial by kind.

    The suite's own kinds, such as heartbeats, appear only if any were sent.
    """
    kinds = []
    for kind, name in name_kinds(node_class).items():
        sent = execution.sent.get(kind, 0)
        if sent or kind in node_class.messages:
            size = execution.bytes.get(kind, 0)
            kinds.append(KindCount(trial, name, classify(kind), sent, size))
    return kinds


def measure_wait(monitor: Monitor, began: int, won: int) -> int:
    """Return for how many ns an election waited for the algorithm's own timeouts.

    That is until the winner's last timer fired or, if none of its own did, any other node's. So the
    timers of rivals that came too late do not count.
    """
    earlier = [interval for interval in monitor.intervals if interval.begin <= won]
    timers = earlier[-1].timers if earlier else ()
    return next((time - began for time in timers if time and time >= began), 0)


def measure_phases(
    execution: Execution, outcome: FinalState, old_rules: bool = False
) -> dict[str, Any]:
    """Return the duration (s) of each election phase that took place, by column."""
    first = execution.monitor.first
    if first is None:
        return {}
    # A node with its own heartbeats waits for a leader at the start, as it does after a crash. Both
    # waits are detection
    first_timeout = execution.monitor.first_timeout
    has_waited = first_timeout > first and not old_rules
    if has_waited:
        first = first_timeout
    phases = {}
    if execution.fired or has_waited:
        affected = max(execution.began, execution.monitor.last_crash)
        phases["detect_s"] = (first - affected) / 1e9
    if outcome.leader is not None and outcome.won >= first:
        phases["elect_s"] = (outcome.won - first) / 1e9
        phases["waited_s"] = measure_wait(execution.monitor, first, outcome.won) / 1e9
        phases["agree_s"] = (outcome.agreed - outcome.won) / 1e9
        phases["quiet_s"] = (execution.end - outcome.agreed) / 1e9
    return phases


def measure_distance(
    leader: Position | None, execution: Execution, scenario: Scenario
) -> float | None:
    """Return the mean one-way delay (s) from the leader to the other live nodes.

    It is None unless the user gave a graph or a matrix, and on pipes without a delay.
    """
    delays = scenario.stated_delays or (scenario.latency,)
    is_bare = delays == ("0",) or (delays == ("",) and "wall_s" in execution.measured)
    is_placed = scenario.routed or any(map(read_matrix, delays))
    if leader is None or len(execution.live) < 2 or is_bare or not is_placed:
        return None
    if scenario.routed:
        network, *added = map(scenario.make_network, delays)
        return network.mean_distance(leader, execution.live, scenario.delta, added)
    others = [position for position in execution.live if position != leader]
    hops = (scenario.mean_hop(delay, leader, other) for delay in delays for other in others)
    return sum(hops) / len(others)


def read_leader_values(scenario: Scenario, leader: Id | None) -> dict[str, float]:
    """Return the leader's value of each node property, by column."""
    properties = scenario.node_properties
    position = scenario.position_of(leader) if properties else None
    if position is None:
        return {}
    return {leader_column(name): float(it[position]) for name, it in properties.items()}


# The last four arguments say where the row belongs, and are columns of it
def make_row(  # noqa: PLR0913
    execution: Execution,
    scenario: Scenario,
    run: str,
    trial: int,
    rep: int,
    engine: str,
) -> tuple[Trial, list[KindCount]]:
    """Build a trial's row of `trials.csv`, and its rows of `kinds.csv`."""
    node_class = scenario.node_class
    model = node_class.model
    monitor = execution.monitor

    kinds = count_kinds(execution, node_class, trial)
    counts = dict.fromkeys(CLASSES, 0)
    for kind in kinds:
        counts[kind.kind_class] += kind.count

    outcome = compute_outcome(execution, scenario.ids, model.election == "implicit")
    within = is_within_model(model, execution, scenario)
    unlucky = within and may_fail(node_class, outcome.verdict)
    leaderless, overlap = measure_leadership(
        monitor.intervals, execution.began, execution.end, monitor.pauses
    )
    heartbeats = scenario.heartbeats
    is_on_graph = scenario.routed or model.topology == "any"
    leader_position = scenario.position_of(outcome.leader)
    row = Trial(
        run=run,
        trial=trial,
        engine=engine,
        algorithm=scenario.algorithm,
        parameters=join_parameters(scenario.parameters),
        topology=scenario.topology if is_on_graph else model.topology,
        disconnected=not within and has_fallen_apart(execution, scenario),
        overlay=model.topology if scenario.is_overlay else "",
        n=scenario.n,
        ids=_join(scenario.ids),
        initiators=_join(execution.initiators),
        dead=_join(scenario.dead),
        fault=scenario.fault,
        detector=scenario.detector,
        link_delay=scenario.latency,
        seed=scenario.seed,
        rep=rep,
        verdict=outcome.verdict,
        stop=str(execution.stop),
        leader=outcome.leader,
        leader_position=leader_position,
        leader_distance_s=measure_distance(leader_position, execution, scenario),
        term=outcome.term,
        violations=monitor.violations,
        faults_planned=execution.planned,
        faults_fired=sum(fired.planned for fired in execution.fired),
        fault_log=format_fault_log(execution.fired, execution.counted_from),
        **measure_phases(execution, outcome, scenario.old_rules),
        leaderless_s=leaderless / 1e9,
        overlap_s=overlap / 1e9,
        error=execution.error,
        within_model=within and not unlucky,
        max_hop_s=execution.max_hop / 1e9,
        false_suspicions=execution.false_suspicions,
        delta_s=scenario.delta,
        heartbeat_s=heartbeats.period if heartbeats else None,
        timeout_s=scenario.shortest_timeout,
        max_timeout_s=scenario.own_heartbeat.timeout if scenario.own_heartbeat else None,
        quorum_window_s=scenario.quorum_window,
        messages=counts["election"] + counts["announcement"],
        announcements=counts["announcement"],
        detector_messages=counts["detector"],
        stale_messages=execution.stale,
        sent=sum(counts.values()),
        duplicated=execution.duplicated,
        received=execution.received,
        dropped=execution.dropped,
        lost=execution.lost,
        in_flight=execution.in_flight,
        bytes=sum(kind.bytes for kind in kinds if kind.kind_class != "detector"),
        max_sent_by_node=execution.sent_by_node,
        causal_depth=execution.depth,
        epochs=len(monitor.epochs),
        timeouts=execution.timeouts,
        churn=monitor.churn,
        leaders=None if execution.history_is_partial else monitor.count_acting(),
        unlucky=unlucky,
        no_quorum=bool(execution.live) and not scenario.can_elect(len(execution.live)),
        **measure_availability(execution, scenario)._asdict(),
        cut_outcome=measure_cut_outcome(execution, scenario) or "",
        log_lost=execution.log_lost,
        leader_values=read_leader_values(scenario, outcome.leader),
        **execution.measured,
    )
    return row, kinds


def _join(values: Iterable[object]) -> str:
    return ",".join(map(str, values))
