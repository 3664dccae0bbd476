"""Implement the fault injector's `ClusterControl` for real systems.

`GroupControl` drives replicas or servers that elect among themselves; `BackendControl` drives the
backend of a recipe.
"""

import time

from algorithms.model import Position
from bench.services.infra.process_groups import ProcessGroup, ResourceUsage
from bench.trial.execution_record import FiredFault, StopReason
from bench.trial.faults.network_state import FaultyLinks, NetworkState
from bench.trial.faults.plan import WITH_SERVER, Cut, Nobody
from bench.trial.network.link_sets import Links

FIRST_ELECTION_TIMEOUT = 10.0  # seconds within which the first election must succeed
PROGRAM_ELECTION_TIMEOUT = 60.0  # the same for users' programs, which may be slow to start
STABLE_LEADER_TIME = 0.3  # seconds for which the first election must yield exactly one leader
STEADY_STATE_TIME = 3.0  # further seconds before the first fault, to measure the request rate
# ns for which the last known leaders are reused: polling is slow on a busy machine
LEADER_CACHE_NS = 100_000_000
# ns for which a fault can still target a silent leader, which a busy machine may only be delaying
LEADER_MEMORY_NS = 1_000_000_000


class GroupControl:
    """Expose a group of processes that elect among themselves to the fault injector.

    Parameters:
        group: the processes.
        settle_time: seconds without a leader change after which the trial ends.
        horizon: maximum duration of the trial, in seconds.
        behind: the backend servers of a recipe.
        first: seconds within which the first election must succeed.

    Attributes:
        leaders: all leaders at the end of the last wait.
        steady_since_ns: when the measured interval began.
        startup_requests: number of requests until then.
        pre_fault_requests: number of requests until the first fault.
        max_stall_ns: the longest time for which this process was not scheduled while waiting.
        startup_cost: the backend's resource usage when the measured interval began, or None if
            the backend is not ours.
    """

    def __init__(
        self,
        group: ProcessGroup,
        settle_time: float,
        horizon: float,
        behind: ProcessGroup | None = None,
        first: float = FIRST_ELECTION_TIMEOUT,
    ) -> None:
        self.group = group
        self.recover = group.recover
        self.clear = group.clear
        self.set_clock = group.set_clock
        self.starve = group.starve
        self.lose_answer = group.lose_answer

        self.horizon = horizon
        # The first election needs less time to settle than a failover
        self.settle_time = STABLE_LEADER_TIME
        self.settle_time_after_faults = settle_time
        self.first_election_timeout = min(first, horizon)
        self.deadline_ns = self.clock + round(self.first_election_timeout * 1e9)

        self.paused: dict[Position, Position | None] = {}  # each with its leader at the pause
        self.abandoned: set[Position] = set()  # paused, and never to resume
        self.leaders: set[Position] = set()
        self.last_leaders: set[Position] = set()  # the result of the last non-empty poll
        self.last_leaders_ns = 0  # when that poll was
        self.steady_since_ns = 0
        self.startup_requests = 0
        self.pre_fault_requests = 0
        self.max_stall_ns = 0
        self.startup_cost: ResourceUsage | None = None
        self.network: NetworkState = ()
        self.splits: NetworkState = ()  # the backend's links that isolate a server with its client
        self.is_backend_cut_off = False  # whether no client reaches the backend's only server
        if behind is not None:
            self.service = BackendControl(behind, self)

    # -- observation -------------------------------------------------------------------------------

    @property
    def clock(self) -> int:
        return time.monotonic_ns()

    @property
    def live(self) -> tuple[Position, ...]:
        return tuple(
            sorted(self.group.pids.keys() - self.group.terminating.keys() - self.abandoned)
        )

    def poll_leaders(self) -> set[Position]:
        """Return the current leaders, and cache them unless there are none."""
        found = self.group.poll_leaders()
        if found:
            self.last_leaders = found
            self.last_leaders_ns = self.clock
        return found

    def leader_of(self, position: Position) -> Position | None:
        if position in self.paused:
            return self.paused[position]
        if self.clock - self.last_leaders_ns > LEADER_CACHE_NS:
            self.poll_leaders()
        if self.clock - self.last_leaders_ns >= LEADER_MEMORY_NS:
            return None
        return position if position in self.last_leaders else min(self.last_leaders, default=None)

    def agreed_leader(self) -> Position | None:
        return min(self.leaders) if len(self.leaders) == 1 else None

    def last_leader(self) -> Position | None:
        return min(self.last_leaders, default=None)

    # -- time --------------------------------------------------------------------------------------

    def next_heartbeat(self) -> int:
        return self.clock  # those of a real system are not observed

    def start(self, initiators: tuple[Position, ...]) -> int:
        return self.group.began

    def begin(self) -> int:
        self.settle_time = self.settle_time_after_faults
        left = self.horizon - min(FIRST_ELECTION_TIMEOUT, self.horizon)
        self.deadline_ns += round(left * 1e9)
        self.steady_since_ns = self.clock
        self.startup_requests = self.group.count_requests()
        self.startup_cost = self.group.measure_cost()
        return self.steady_since_ns + round(STEADY_STATE_TIME * 1e9)

    def wait(self, until: int | None, for_quiet: bool) -> StopReason:
        self.leaders = self.poll_leaders()
        since = self.clock
        now = since
        while True:
            before = now
            now = self.clock
            self.max_stall_ns = max(self.max_stall_ns, now - before)
            if until is not None and now >= until:
                return StopReason.DUE
            if now >= self.deadline_ns:
                return StopReason.HORIZON
            if for_quiet and self.is_settled(since):
                return StopReason.SETTLED
            time.sleep(min(0.01, ((until or self.deadline_ns) - now) / 1e9))
            leaders = self.poll_leaders()
            if leaders != self.leaders:
                self.leaders = leaders
                since = self.clock

    def is_settled(self, since: int) -> bool:
        """Return whether a single leader has been stable for the settle time since `since` (ns).

        A leader that is shutting down does not count, because it will soon be gone. Nor does a
        paused one, which seems to lead until its poll times out.
        """
        if len(self.leaders) != 1 or self.leaders & {*self.group.terminating, *self.paused}:
            return False
        return self.clock >= since + self.settle_time * 1e9

    # -- fault injection ---------------------------------------------------------------------------

    def mark_injection(self, fired: FiredFault, first: bool) -> None:
        self.fired = fired
        if first:
            self.group.fault_free = False
            self.pre_fault_requests = self.group.count_requests()

    def crash(self, position: Position) -> None:
        self.paused.pop(position, None)
        self.abandoned.discard(position)
        self.group.crash(position)
        self.fired.time = self.group.signalled_ns  # listing a server's processes takes a while

    def leave(self, position: Position) -> None:
        self.group.leave(position)
        self.fired.time = self.group.signalled_ns

    def pause(self, position: Position) -> None:
        self.paused[position] = self.leader_of(position)
        self.group.pause(position)
        self.fired.time = self.group.signalled_ns

    def resume(self, position: Position) -> None:
        del self.paused[position]
        self.group.resume(position)

    def abandon(self, position: Position) -> None:
        """Count a paused process as down. It is not killed, so its connections stay open."""
        self.abandoned.add(position)

    def set_network(self, state: NetworkState) -> None:
        for faulty in state:
            if faulty not in self.network:
                self.cut(faulty.action.links, faulty.position, faulty.links)
        if any(faulty not in state for faulty in self.network):
            self.heal(state)
        self.network = state

    def cut(self, partition: str, leader: Position, links: Links = ()) -> None:
        if partition == WITH_SERVER:
            down = self.service.group.isolate_from_peers(self.group.split(leader))
            self.splits += (FaultyLinks(0, Cut(Nobody(), partition), leader, down),)
        else:
            self.group.cut(leader, partition, links)

    def heal(self, kept: NetworkState = ()) -> None:
        """Heal all partitions but those that are `kept`."""
        if not self.is_backend_cut_off:
            self.group.heal(kept)
        if self.splits and all(it.action.links != WITH_SERVER for it in kept):
            self.service.group.heal(self.service.network)
            self.splits = ()

    def suspect(self, victims: tuple[Position, ...], others: tuple[Position, ...]) -> None:
        """Do nothing: real systems have their own failure detectors."""

    def trust(self, position: Position, others: tuple[Position, ...]) -> None:
        """Do nothing: real systems have their own failure detectors."""


class BackendControl(GroupControl):
    """Inject faults into the backend of a recipe; `clients` controls its replicas."""

    def __init__(self, group: ProcessGroup, clients: GroupControl) -> None:
        super().__init__(group, 0, 0)
        self.clients = clients

    def mark_injection(self, fired: FiredFault, first: bool) -> None:
        self.fired = fired
        self.clients.mark_injection(fired, first)
        fired.what += " server"

    def cut(self, partition: str, leader: Position, links: Links = ()) -> None:
        if len(self.group.pids) > 1:
            super().cut(partition, leader, links)
        else:  # isolating a single server means that no client reaches it
            self.clients.is_backend_cut_off = True
            for client in self.clients.group.pids:
                self.clients.group.cut(client, partition)

    def heal(self, kept: NetworkState = ()) -> None:
        if len(self.group.pids) > 1:
            super().heal(kept + self.clients.splits)
        elif not kept:
            self.clients.is_backend_cut_off = False
            self.clients.group.heal(self.clients.network)
