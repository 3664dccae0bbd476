"""Declare the columns of `trials.csv` and `kinds.csv`.

A new column is a field here, with a default, its code in `measure_row.py`, and a value in
`tests/core/trial/test_columns.py`. Older runs read it as empty. If simulations fill the new column,
list it in `RUN_SPECIFIC_COLUMNS` of `runs/repeated_trials.py`, so that a merge still recognises an
older trial as a duplicate. Describe it in `docs/columns.md`.

`SCHEMA` rises when some trials get other rows, or a column another meaning: see `corrections.py`.
"""

from typing import Any

import msgspec

from bench._support.host.stalls import MACHINE_OVERLOADED, MACHINE_STALLED
from bench.trial.execution_record import (
    StopReason,
    TrialVerdict,
)
from bench.trial.limits import BEYOND_LIMIT

SCHEMA = 13
NEW_RULES_SCHEMA = 6  # of 0.5.0, which changed most times and counts
# Prefixes of the error of a trial that the machine disturbed
CLOCK_SET = "the clock of this machine was set"
DISTURBANCES = (CLOCK_SET, MACHINE_STALLED)
DEADLOCK = "deadlock: no timer is set, no message is in flight"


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
    quiet_s: float | None = None  # from the last agreement until no message is in flight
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
    def is_overloaded(self) -> bool:
        """Return whether the trial was stopped because this machine could not keep up."""
        return self.error.startswith(MACHINE_OVERLOADED)

    @property
    def is_beyond_limit(self) -> bool:
        """Return whether the trial needed more room than the suite has."""
        return self.error.startswith(BEYOND_LIMIT)

    @property
    def invalid_reason(self) -> str | None:
        """Return why the harness could not run the trial validly, or None.

        An election that failed before its fault could be injected failed by itself, and is valid.
        """
        if self.stop == StopReason.KILLED:
            if self.is_beyond_limit:
                return BEYOND_LIMIT
            if self.is_overloaded:
                return (
                    f"in which {MACHINE_OVERLOADED} (--clock virtual with a --latency avoids that)"
                )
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
    option_clock: str = ""  # empty unless the engine is `processes`
    guard: str = ""  # that stopped the trial before its horizon, such as `31,250 messages`
    counted_s: float | None = None  # for how long its own heartbeats were counted, if it settled
    withheld: str = ""  # the `Withheld` that puts its failure to elect outside the model
    # The longest wait of a handler that the virtual clock could only sample, if it was long
    unattributed_s: float | None = None
    # `messages`, plus the heartbeats and suspicions of the downtime: see `outage_traffic.py`
    all_messages: int | None = None
    # If the horizon stopped the trial: whether all live nodes followed one live leader then, and
    # the most frequent type of message if messages went on long after that agreement
    agreed_at_stop: bool | None = None
    endless_message: str = ""
    early_violations: int | None = None  # those of `violations` that preceded the faults
    # What an asyncio program did that may be a mistake, but did not fail the trial
    notes: str = ""
    # Not one column, but one for each node property: the leader's values by `leader_column`
    leader_values: dict[str, float] = {}

    @property
    def is_deadlock(self) -> bool:
        """Return whether nodes with their own heartbeats fell silent without an agreed leader."""
        has_heartbeats = self.max_timeout_s is not None
        return has_heartbeats and self.stop == StopReason.QUIESCENT and not self.is_elected

    @property
    def unaccounted(self) -> int:
        """Count the messages whose fate is unknown: 0 in every sound trial.

        An engine must keep sent + duplicated = received + dropped + lost + in flight.
        """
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
