"""Compute the global state that follows a move."""

from collections.abc import Iterable

from algorithms.model import Key, Position
from bench.trial.execution_record import EventKind
from bench.verify.explorer.model import clock_zones
from bench.verify.explorer.model.assumptions import Rules
from bench.verify.explorer.model.isolation import Isolation
from bench.verify.explorer.model.local_transitions import LocalTransitions
from bench.verify.explorer.model.messages_in_flight import Network
from bench.verify.explorer.model.states import (
    CLOCK,
    DEAD,
    DECIDED,
    DUPLICATES,
    EARLY,
    ISOLATED,
    LIVE,
    LOSSES,
    RECOVERIES,
    START_EVENT,
    STARTED,
    TO_STORAGE,
    Change,
    Inbox,
    InFlight,
    Interner,
    Move,
    NodeState,
    Outgoing,
    Response,
    Signal,
    SystemState,
    TimerUpdate,
    Winner,
)

NO_RESPONSE = Response(DEAD)  # the response of a node that crashes between two events


class Transitions:
    """The successor function of a small system."""

    def __init__(self, rules: Rules, nodes: LocalTransitions, network: Network) -> None:
        self.rules = rules
        self.nodes = nodes
        self.network = network
        self.isolation = Isolation(nodes, network, self.is_later)
        self.zones = Interner(clock_zones.Zone())
        self.decided = Interner(())  # the winners of all elections so far
        self.first_epoch = 1  # that is explored
        self.epochs_truncated = False  # whether a step past the last explored epoch was pruned
        self.dropped = 0  # messages dropped by the last step; each stands for one step

        # Whether to leave out orders of events that commute. Exact timers do not commute
        has_one_winner = rules.model.safety == "ever"
        self.reduce = rules.forgets or has_one_winner
        if rules.has_heartbeats or rules.timed or rules.is_lease or rules.epochs:
            self.reduce = False
        # Whether an election never changes its winner
        self.winner_is_final = self.reduce or has_one_winner

    # -- one step --------------------------------------------------------------------------------

    def step(self, state: SystemState, move: Move) -> SystemState:
        """Return the state after a move."""
        change = self.change_of(state, move)
        return self.apply(state, move, change)

    def apply(self, state: SystemState, move: Move, change: Change) -> SystemState:
        """Return the state after a move whose change is already known."""
        rules = self.rules
        position = move.position
        self.dropped = 0
        after = [*state]
        after[position] = change.node_state
        if change.is_rare:
            if change.response.error:
                return state
            if move.lost or move.idle or move.isolates:
                return self.skip(state, after, move, change)
            self.apply_rare(after, move, change)
        sends: Iterable[Outgoing] = change.sends
        if state[ISOLATED]:
            sends = [(to, item) for to, item in sends if not rules.is_cut(state, item[0])]
            self.isolation.forget_if_harmless(after, position)
        for target, item in sends:
            after[target] = self.network.enqueue(after[target], item)
        if change.crashes:
            self.crash(after, position)
        if not rules.late:
            after[CLOCK] = self.advance_clock(state, after, move, change)
        if self.reduce and rules.forgets and not rules.recoveries:
            self.forget_past(state, after, change)
        return tuple(after)

    def apply_rare(self, after: list[int], move: Move, change: Change) -> None:
        """Apply the uncommon parts of a move, before its messages are sent."""
        if move.event == START_EVENT:
            after[STARTED] = 1
        if move.again:
            after[DUPLICATES] += 1
        if move.early:
            after[EARLY] += 1
        if change.wins and self.winner_is_final:
            self.add_winners(after, change.wins)
        if move.recovers:
            self.announce_return(after, move.position)

    def skip(
        self,
        state: SystemState,
        after: list[int],
        move: Move,
        change: Change,
    ) -> SystemState:
        """Return the state after a move in which no handler runs."""
        if move.lost:
            after[LOSSES] += 1
        if move.isolates:
            self.isolation.isolate(after, move.position)
        if not self.rules.late:
            after[CLOCK] = self.advance_clock(state, after, move, change)
        return tuple(after)

    def change_of(self, state: SystemState, move: Move) -> Change:
        """Return the change that a move makes, from the cache if possible."""
        node_state = self.network.node_states[state[move.position]]
        change = node_state.changes.get(move)
        if change is None:
            change = self.compute_change(node_state, move)
            is_start = move.event == START_EVENT
            hits_link = move.lost or move.again or move.isolates
            is_unusual = is_start or hits_link or move.early or move.recovers
            change.is_rare = is_unusual or bool(change.wins or change.response.error)
            node_state.changes[move] = change
        return change

    def compute_change(self, node_state: NodeState, move: Move) -> Change:
        """Compute the change that a move makes."""
        if move.isolates:
            return Change(NO_RESPONSE, self.network.with_inbox(node_state, node_state.inbox))
        if move.event < 0:
            crashed = self.network.crashed_node_state(node_state, ())
            return Change(NO_RESPONSE, crashed, crashes=True)
        inbox = node_state.inbox
        if move.link >= 0 and not move.again:
            inbox = self.network.dequeue(inbox, move)
        if move.lost or move.idle:
            after = self.network.with_inbox(node_state, inbox)
            return Change(NO_RESPONSE, after)
        seen = node_state.local_input(move.event)
        response = self.nodes.response(seen, move.draws)
        if response.error:
            return Change(response)
        return self.compute_response_change(node_state, move, inbox, response)

    def compute_response_change(
        self,
        node_state: NodeState,
        move: Move,
        inbox: Inbox,
        response: Response,
    ) -> Change:
        """Compute the change for a response, given what is still in flight to the node."""
        position = node_state.position
        change = Change(response)
        change.leaves = self.has_left(node_state.local, response.local)
        if change.leaves and self.rules.forgets:
            inbox = self.network.outdate_inbox(inbox, response.local)
        change.wins = self.list_wins(position, response, move)

        sends = response.sends
        if move.kept < 0:
            change.local = response.local
            change.node_state = self.network.number_node_state(position, response.local, inbox)
            change.is_pruned = self.is_pruned(response.local)
        else:
            change.crashes = True
            sends = sends[: move.kept]
            change.node_state = self.network.crashed_node_state(node_state, sends)
        messages = list[Outgoing]()
        touched = {position}
        for item in sends:
            link, _ = item
            if link != TO_STORAGE:
                _, target = self.rules.link_ends(link)
                messages.append((target, item))
                touched.add(target)
        change.sends = tuple(messages)
        is_taken = move.link >= 0 and not move.again
        is_arrival = is_taken and move.event != START_EVENT
        outdates = change.leaves and self.rules.forgets
        does_more = messages or change.crashes or outdates
        change.only_receives = is_arrival and not does_more
        change.touched = tuple(touched)
        return change

    # -- elections -------------------------------------------------------------------------------

    def is_pruned(self, local: int) -> bool:
        """Return whether the search stops at this local state."""
        return self.nodes.locals[local].exceeds_draws or self.is_later(local)

    def is_later(self, local: int) -> bool:
        """Return whether this local state is past the last explored epoch."""
        if not self.rules.epochs or local <= DEAD:
            return False
        return self.nodes.locals[local].epoch > self.last_epoch

    @property
    def last_epoch(self) -> int:
        """Return the last explored epoch, if the rules bound them."""
        return self.first_epoch + self.rules.epochs - 1

    def list_elected(self, outcome: Response, move: Move) -> list[Winner]:
        """Return the leaders that a node elected in a step, before any crash inside it."""
        if not outcome.elected:
            return []  # perhaps the node raised, and has no state
        local = self.nodes.locals[outcome.local]
        winners = []
        for before, leader, term in outcome.elected:
            if move.kept < 0 or before <= move.kept:
                election = local.key, term or local.epoch
                winners.append((election, leader))
        return winners

    def list_wins(self, position: Position, outcome: Response, move: Move) -> tuple[Winner, ...]:
        """Return the elections that the node itself won in a step."""
        elected = self.list_elected(outcome, move)
        own = self.rules.ids[position]
        return tuple((election, leader) for election, leader in elected if leader == own)

    def add_winners(self, after: list[int], wins: Iterable[Winner]) -> None:
        """Remember who won these elections."""
        known = self.decided.by_number[after[DECIDED]]
        winners = sorted({*known, *wins})
        after[DECIDED] = self.decided[tuple(winners)]

    def forget_past(self, state: SystemState, after: list[int], change: Change) -> None:
        """Forget what past elections left behind."""
        has_crashed = after[LIVE] < state[LIVE]
        if not self.rules.may_crash(after) and self.rules.has_reliable_links(after):
            positions: Iterable[Position] = change.touched
            # Of the others it was forgotten before, unless a fault could still happen then
            if has_crashed or self.rules.losses or self.rules.duplicates:
                positions = range(self.rules.n)
            self.drop_outdated(after, positions)
        if change.leaves or change.wins or has_crashed:
            self.forget_winners(after)

    def forget_winners(self, after: list[int]) -> None:
        """Forget the winners of elections that every node has left for a later one."""
        if not after[DECIDED]:
            return
        known = self.decided.by_number[after[DECIDED]]
        (oldest, _), _ = known[0]
        keys: list[Key] = []
        for number in after[: self.rules.n]:
            local = self.network.node_states[number].local
            if local > DEAD:
                key = self.nodes.locals[local].key
                if key <= oldest:
                    return  # there is nothing to forget
                keys.append(key)
        first = min(keys, default=(0, ()))
        recent: list[Winner] = []
        for winner in known:
            (key, _), _ = winner
            if key >= first:
                recent.append(winner)
        after[DECIDED] = self.decided[tuple(recent)]

    def has_left(self, before: int, after: int) -> bool:
        """Return whether a node moved to a later election between two local states."""
        if before <= DEAD:
            return False
        old = self.nodes.locals[before]
        new = self.nodes.locals[after]
        return (new.key, new.epoch) > (old.key, old.epoch)

    def drop_outdated(self, after: list[int], positions: Iterable[Position]) -> None:
        """Drop the messages of past elections to these nodes.

        Each takes one step in every execution, which changes nothing.
        """
        for position in positions:
            node_state = self.network.node_states[after[position]]
            if node_state.current is None:
                node_state.current = self.network.find_current(node_state)
            after[position], dropped = node_state.current
            self.dropped += dropped

    def crash(self, after: list[int], position: Position) -> None:
        """Apply a crash. What the node sent still arrives, and the others are notified."""
        after[LIVE] -= 1
        if self.rules.recoveries and after[RECOVERIES] >= self.rules.recoveries:
            after[position] = self.network.number_node_state(
                position, DEAD, self.network.empty_inbox
            )
        if not self.rules.has_heartbeats:  # or they find out by themselves
            self.announce(after, position, EventKind.SUSPECT)

    def announce_return(self, after: list[int], position: Position) -> None:
        """Apply a recovery, and notify the others.

        After the last recovery that is allowed, nodes that are down stay dead.
        """
        after[LIVE] += 1
        after[RECOVERIES] += 1
        if not self.rules.has_heartbeats:
            self.announce(after, position, EventKind.TRUST)
        if after[RECOVERIES] < self.rules.recoveries:
            return
        for other in range(self.rules.n):
            node_state = self.network.node_states[after[other]]
            if node_state.may_recover:
                after[other] = self.network.number_node_state(other, DEAD, self.network.empty_inbox)

    def announce(self, after: list[int], position: Position, what: EventKind) -> None:
        """Notify all other live nodes of a crash or a recovery."""
        event = self.nodes.events[Signal(what, position)]
        source = position
        if what == EventKind.SUSPECT:
            source = self.rules.n  # the environment
        for other in range(self.rules.n):
            if other != position:
                item = self.rules.link(source, other), event
                after[other] = self.network.enqueue(after[other], item)

    # -- time ------------------------------------------------------------------------------------

    def advance_clock(
        self,
        state: SystemState,
        after: list[int],
        move: Move,
        change: Change,
    ) -> int:
        """Return the number of the clock zone after a step; `after` is otherwise complete.

        If messages take time, it passes until the next event as soon as all nodes have started.
        """
        zone = self.zones.by_number[state[CLOCK]]
        node = move.position
        if move.link < 0:
            zone = self.fire(zone, move)
        timers: Iterable[TimerUpdate] = change.response.timers
        node_state = self.network.node_states[after[node]]
        if node_state.local <= DEAD:
            timers = [(event, None) for position, event in zone.timers if position == node]
        for event, delay in timers:
            zone = clock_zones.set_timer(zone, (node, event), delay)
        if self.rules.timed:
            if change.only_receives:
                item = move.link, move.event
                zone = clock_zones.arrive(zone, item)
                zone = clock_zones.pass_time(zone)
            else:
                zone = self.time_messages(zone, after)
        elif self.rules.late_messages and self.have_started(after):
            zone = clock_zones.pass_time(zone)
        return self.zones[zone]

    def fire(self, zone: clock_zones.Zone, move: Move) -> clock_zones.Zone:
        """Return the zone after a timer fires, or a node crashes."""
        timer = move.position, move.event
        if move.early and not self.rules.is_lease:
            return clock_zones.drop_timer(zone, timer)
        if timer in zone.timers:
            zone = clock_zones.pass_time(zone)
            return clock_zones.fire(zone, timer)
        return zone

    def time_messages(self, zone: clock_zones.Zone, after: list[int]) -> clock_zones.Zone:
        """Return the zone with these messages in flight, for up to delta each."""
        inbox = list[InFlight]()
        for node_state in self.network.list_node_states(after):
            inbox += node_state.in_flight
        if self.have_started(after):
            zone = clock_zones.deliver(zone, inbox)
            return clock_zones.pass_time(zone)
        # No time passes until all nodes have started
        messages = [(link, event) for link, event in inbox if event != START_EVENT]
        return clock_zones.deliver(zone, messages)

    def have_started(self, after: list[int]) -> bool:
        """Return whether no node has still to start."""
        return not any(node_state.starts for node_state in self.network.list_node_states(after))

    def stop_reducing(self) -> None:
        """Turn partial-order reduction off.

        From then on the algorithm is held to no more than its model's safety property.
        """
        self.reduce = False
        self.winner_is_final = self.rules.model.safety == "ever"

    def exceeds_epochs(self, state: SystemState, move: Move) -> bool:
        """Return whether a move leads past the last explored epoch."""
        change = self.change_of(state, move)
        return self.is_later(change.local)

    def note_pruned(self, change: Change) -> None:
        """Record why the search prunes a step."""
        if self.nodes.locals[change.local].exceeds_draws:
            self.nodes.randomness.draws_truncated = True
        else:
            self.epochs_truncated = True
