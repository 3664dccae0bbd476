"""Enumerate the moves of a small system, for explicit-state model checking.

A node is a state machine, so its response depends only on its local state and the event. Both are
numbered, and the algorithm runs once for each pair and each choice of random draws. From then on
the search looks responses up while it walks through the global states, which are tuples of small
integers. A `StateSpace` holds these parts, each of which uses only those above it:

    Rules             what the model and the bounds allow
    Randomness        random draws as choices
    LocalTransitions  runs the algorithm on one node
    Network           the in-flight messages
    Transitions       the global state after a move
    Reduction         which nodes can move first without loss of generality
    Properties        safety and agreement

These events can happen:

- A node starts, or does not start by itself. At least one starts, and all that start do so before
  any message is delivered, as behind the barrier of the other engines.
- An in-flight message is delivered; on FIFO channels, only the oldest on each link.
- A node is notified of a crash, and acts on it if the policy for initiators says so.
- A timer fires; `Rules` says when it may.
- A node crashes: between two events, or inside one, after it has sent some of its messages.
- A crashed node recovers with what it had saved, or a message is lost or duplicated.
- A node is isolated: all messages from and to it are lost from then on. Only safety is checked.

Timers that may fire at any time could resend a message without end. So such a timer waits while
what it would send is in flight twice, or its node would ask again for what is in flight to it
twice.

Besides partial-order reduction there is a second one, since most states differ only in what a past
election left behind. The winner of an election is forgotten once all nodes are in later ones
(`Transitions.forget_winners`), and messages of past elections, which nodes discard, are dropped
(`Transitions.drop_outdated`). Such drops are confluent steps, taken at once (S. Blom and J. van de
Pol, State Space Reduction by Proving Confluence, CAV 2002, LNCS 2404). A drop counts as the step
that it replaces, so the length of the longest execution stays correct.

A real node also replies to such a message, with the news that there is a later election. The search
leaves these replies out: with them, three nodes and one crash have 7 times (Chang-Roberts) to 14
times (Ring) as many states, all of them safe.

Neither reduction is used while a crash, a recovery or a loss may still come. Losses share one
budget, so the last loss at one node disables losses at all others: they do not commute, and no
node's moves are persistent. Once all losses have happened, the rest is a system without any, with
the same local transitions.

A reduced search can only prove correctness. A violation is searched for again without reduction
(`Transitions.stop_reducing`): then it does not depend on the order of events that commute, and
executions may have cycles.

Some algorithms have infinite executions:

- With heartbeats and punctual timers, all nodes must agree again after any fault, and keep their
  leader once faults stop.
- If timers may fire at any time, heartbeats are left out, since they only repeat what was said. The
  search then checks safety, up to some epoch.
- Algorithms that retry become quiescent only if their timers do not fire too early. The search then
  checks safety, and every terminal state that it reaches.

The random draws of such algorithms are delays. They are the same each time, or no state would ever
recur. If safety rests on exact timers, the shortest and the longest delay can be tried instead.
"""

from collections.abc import Callable, Iterable, Iterator

import msgspec

from algorithms.model import Position
from bench.trial.execution_record import EventKind
from bench.trial.resolve import is_program
from bench.trial.scenario import Scenario, choose_initiators
from bench.verify.explorer.model import clock_zones
from bench.verify.explorer.model.assumptions import Rules
from bench.verify.explorer.model.local_transitions import LocalTransitions
from bench.verify.explorer.model.messages_in_flight import Network
from bench.verify.explorer.model.random_choices import Randomness
from bench.verify.explorer.model.states import (
    CLOCK,
    DEAD,
    DUPLICATES,
    EARLY,
    LOSSES,
    NO_LINK,
    START_EVENT,
    STARTED,
    Delivery,
    Draws,
    InFlight,
    LocalInput,
    Move,
    NodeState,
    Scope,
    Signal,
    SystemState,
)
from bench.verify.explorer.model.transitions import Transitions
from bench.verify.explorer.partial_order_reduction import Reduction
from bench.verify.explorer.properties import Properties


class StateSpace:
    """The transition system of a few nodes: its initial state, and the moves from each state.

    The scenario's faults, latency and horizon are ignored. With `anyone`, the search chooses the
    initiators instead of the scenario.
    """

    def __init__(self, scenario: Scenario, scope: Scope, anyone: bool = False) -> None:
        self.scenario = scenario
        self.n = scenario.n
        self.ids = scenario.ids
        self.node_class = scenario.node_class
        self.model = self.node_class.model

        self.rules = rules = Rules(scenario, scope)
        self.randomness = Randomness(rules)
        self.nodes = LocalTransitions(rules, self.randomness)
        self.network = Network(rules, self.nodes)
        self.transitions = Transitions(rules, self.nodes, self.network)
        self.reduction = Reduction(rules, self.nodes, self.network)
        self.properties = Properties(self.transitions)

        # Whether timers may fire while something is in flight
        self.early = rules.late
        self.any_initiators = anyone and self.model.start == "any"
        if rules.has_heartbeats and rules.crashes:
            self.any_initiators = False  # no node is notified of a crash, so each must start itself
        # Whether some node starts in every execution
        # If no draw is a choice, an event is one move, and its handler runs only if that is taken
        self.is_lazy = not (rules.must_end or self.transitions.reduce)
        # The moves in which nodes crash between two events, by position
        self.crash_moves = [*map(Move, range(self.n))]
        # Whether a search that has seen so many states may continue
        self.may_continue: Callable[[int], bool] = lambda states: True
        self.initial = self.make_initial_state()
        # A program that keeps its state is known by its past events, which heartbeats add to
        is_external = is_program(scenario.algorithm)
        self.keeps_state = is_external and not vars(self.node_class)["program"].pure
        self.never_recurs = self.keeps_state and rules.has_heartbeats
        if rules.epochs:
            self.transitions.first_epoch = self.find_first_epoch()

    def make_initial_state(self) -> SystemState:
        """Return the state in which no event has happened yet."""
        scenario = self.scenario
        starters = scenario.live
        if not self.any_initiators:
            policy = scenario.resolve_initiators(scenario.dead)
            starters = choose_initiators(policy, scenario.live, scenario.seed)
        node_states = list[int]()
        for position in range(self.n):
            local = DEAD
            if position in scenario.live:
                local = self.nodes.make_first_state(position)
            inbox = self.network.empty_inbox
            if position in starters:
                from_world = (START_EVENT,)
                inbox = (*inbox[:-1], from_world)
            node_states.append(self.network.number_node_state(position, local, inbox))
        live = len(scenario.live)
        return (*node_states, 0, 0, live, 0, 0, 0, 0, 0, 0)

    def find_first_epoch(self) -> int:
        """Return the latest epoch that a node can enter when it starts."""
        epochs = [1]
        for position in self.scenario.live:
            local = self.network.local_of(self.initial, position)
            outcomes = self.nodes.responses(LocalInput(local, position, START_EVENT)).values()
            epochs += [self.nodes.locals[it.local].epoch for it in outcomes if not it.error]
        return max(epochs)

    # -- the steps from a state ------------------------------------------------------------------

    def moves(self, state: SystemState, crashes: bool = True) -> list[Move]:
        """Return the enabled moves of a state in a fixed order; a final state has none.

        Without `crashes`, these and isolations are left out, which saves running a handler for each
        other move.
        """
        rules = self.rules
        live = self.network.list_live(state)
        may_crash = crashes and rules.may_crash(state)
        for node_state in live:
            if node_state.starts:
                return self.list_starts(state, node_state, may_crash)
        if self.transitions.reduce and not may_crash and self.has_no_faults_left(state):
            enough = self.find_persistent(state, live)
            if enough:
                return enough

        moves: list[Move] = []
        for node_state in live:
            moves += self.moves_at(state, node_state, may_crash)
        has_others = rules.messages_take_time or rules.recoveries or rules.early_timers
        if has_others or not moves:
            has_events = bool(moves)
            others = self.list_others(state, live, has_events)
            if may_crash:
                others = self.with_crashes(state, others)
            moves += others
        if may_crash:
            victims = [it.position for it in live if self.stays_connected(state, it.position)]
            moves += [self.crash_moves[position] for position in victims]
        if rules.isolations and crashes and rules.may_isolate(state):
            connected = [it.position for it in live if not rules.is_isolated(state, it.position)]
            moves += [Move(position, isolates=True) for position in connected]
        return moves

    def stays_connected(self, state: SystemState, victim: Position) -> bool:
        """Return whether the graph survives the crash of a node, as every model assumes."""
        if not self.model.is_on_graph:
            return True
        live = {node_state.position for node_state in self.network.list_live(state)}
        return not self.scenario.is_disconnected(set(range(self.n)) - live | {victim})

    def list_others(
        self, state: SystemState, live: list[NodeState], has_events: bool
    ) -> list[Move]:
        """Return the moves that depend on all nodes: exact or early timers, and recoveries."""
        moves = list[Move]()
        if self.rules.messages_take_time or not (has_events or self.rules.late):
            moves = self.list_exact_timers(state)
        elif state[EARLY] < self.rules.early_timers:
            moves = self.list_early_timers(state, live)
        if not (has_events or moves):
            moves = self.list_last_events(live)
        if self.rules.recoveries:
            moves += self.list_recoveries(state)
        return moves

    def steps(self, state: SystemState) -> Iterator[tuple[Move, SystemState]]:
        """Yield each explored move from a state, with the state after it."""
        for move in self.moves(state):
            change = self.transitions.change_of(state, move)
            if change.is_pruned:
                self.transitions.note_pruned(change)
            else:
                yield move, self.transitions.apply(state, move, change)

    def choose(self, node_state: NodeState, event: int, link: int = NO_LINK) -> list[Move]:
        """Return the moves in which a node handles an event, one for each distinct draw."""
        # A program's draws are no choices, and an event that is only tried would cost a replay
        avoids_replay = self.keeps_state and not self.transitions.reduce
        if avoids_replay or (self.is_lazy and not self.rules.delays_matter):
            return [Move(node_state.position, event, link)]
        local_input = node_state.local_input(event)
        if self.is_lazy:
            delays = self.nodes.list_delays(local_input)
            return [Move(local_input.position, event, link, draws=draws) for draws in delays]
        choices: Iterable[Draws] = self.nodes.responses(local_input)
        if self.randomness.sampling_rng and self.nodes.draws_numbers(local_input):
            choices = [self.nodes.sample_draws(local_input)]
        return [Move(local_input.position, event, link, draws=draws) for draws in choices]

    def list_starts(self, state: SystemState, node_state: NodeState, may_crash: bool) -> list[Move]:
        """Return the moves in which a node starts or stays idle, or crashes if `may_crash`."""
        position = node_state.position
        link = self.rules.link(self.n, position)
        starts = self.choose(node_state, START_EVENT, link)
        if may_crash:
            starts = self.with_crashes(state, starts)
        if self.must_start(state, position):
            return [move for move in starts if move.event == START_EVENT]
        if self.any_initiators:
            starts.append(Move(position, START_EVENT, link, idle=True))
        return starts

    def must_start(self, state: SystemState, position: Position) -> bool:
        """Return whether no node has started, and this is the last one that can."""
        if state[STARTED]:
            return False
        later = self.network.list_node_states(state)[position + 1 :]
        return not any(node_state.starts for node_state in later)

    def has_no_faults_left(self, state: SystemState) -> bool:
        """Return whether no recovery, loss, duplication or early timer can happen any more."""
        if not self.rules.has_reliable_links(state) or state[EARLY] < self.rules.early_timers:
            return False
        if not self.rules.recoveries:
            return True
        node_states = self.network.list_node_states(state)
        return not any(node_state.may_recover for node_state in node_states)

    def moves_at(
        self, state: SystemState, node_state: NodeState, may_crash: bool = False
    ) -> list[Move]:
        """Return the moves of one node that do not depend on the others.

        If `may_crash`, they include crashes inside each event.
        """
        faults = state[LOSSES], state[DUPLICATES], may_crash
        moves = node_state.moves.get(faults)
        if moves is None or self.randomness.sampling_rng:
            moves = self.list_arrivals(state, node_state)
            if may_crash:
                moves = self.with_crashes(state, moves)
            if not self.randomness.sampling_rng:  # or each time it draws other numbers
                node_state.moves[faults] = moves
        if not self.rules.late or not self.nodes.locals[node_state.local].timers:
            return moves
        if self.early or not self.network.has_in_flight(state):
            return moves + self.list_late_timers(state, node_state, may_crash)
        return moves

    def list_arrivals(self, state: SystemState, node_state: NodeState) -> list[Move]:
        """Return the moves in which a node receives an in-flight event."""
        moves = list[Move]()
        for source, waiting in enumerate(node_state.inbox):
            link = self.rules.link(source, node_state.position)
            next_events: Iterable[int] = dict.fromkeys(waiting)
            if self.rules.fifo and source < self.n:
                next_events = waiting[:1]
            for event in next_events:
                moves += self.list_delivery_moves(state, node_state, event, link)
        return moves

    def list_delivery_moves(
        self,
        state: SystemState,
        node_state: NodeState,
        event: int,
        link: int,
    ) -> list[Move]:
        """Return the moves in which an in-flight event is delivered, lost or duplicated."""
        if self.rules.recoveries and self.is_premature(node_state.local, event):
            return []
        arrivals = self.choose(node_state, event, link)
        is_message = isinstance(self.nodes.events.by_number[event], Delivery)
        if not is_message or self.rules.has_reliable_links(state):
            return arrivals
        moves = [*arrivals]
        if state[LOSSES] < self.rules.losses:
            moves.append(Move(node_state.position, event, link, lost=True))
        if state[DUPLICATES] < self.rules.duplicates:
            moves += [msgspec.structs.replace(move, again=True) for move in arrivals]
        return moves

    def is_premature(self, number: int, event: int) -> bool:
        """Return whether a notice of the failure detector must wait in this local state.

        A node can only suspect a node that it trusts, and trust one that it suspects.
        """
        news = self.nodes.events.by_number[event]
        if news.what not in (EventKind.SUSPECT, EventKind.TRUST):
            return False
        node = self.nodes.locals[number].node
        is_suspected = node.port_to(news.detail) in node.suspected
        if news.what == EventKind.SUSPECT:
            return is_suspected
        return not is_suspected

    # -- timers, if they may fire at any time, and if they are exact -----------------------------

    def list_late_timers(
        self, state: SystemState, node_state: NodeState, may_crash: bool
    ) -> list[Move]:
        """Return the moves in which a timer of a node fires, except for mere repeats."""
        if self.randomness.sampling_rng:
            timers = self.list_timers(state, node_state)  # which draw other numbers each time
            return self.omit_repeats(state, timers, may_crash)
        if node_state.timers is None:
            node_state.timers = self.list_timers(state, node_state)
            for move in node_state.timers:
                node_state.timer_sends += self.transitions.change_of(state, move).sends
        repeated: list[InFlight] = []
        for target, item in node_state.timer_sends:
            receiver = self.network.node_states[state[target]]
            if item in receiver.doubled:
                repeated.append(item)
        key = may_crash, tuple(repeated)
        moves = node_state.late_timers.get(key)
        if moves is None:
            moves = self.omit_repeats(state, node_state.timers, may_crash)
            node_state.late_timers[key] = moves
        return moves

    def omit_repeats(self, state: SystemState, timers: list[Move], may_crash: bool) -> list[Move]:
        """Return the timer moves that do more than resend in-flight messages."""
        moves = [move for move in timers if not self.repeats_itself(state, move)]
        if may_crash:
            return self.with_crashes(state, moves)
        return moves

    def list_timers(self, state: SystemState, node_state: NodeState) -> list[Move]:
        """Return the moves in which a timer of a node fires, except for needless retries."""
        moves = list[Move]()
        for timer in self.nodes.locals[node_state.local].timers:
            moves += self.choose(node_state, timer)
        if not node_state.doubled:
            return moves
        return [move for move in moves if self.changes_node(state, move)]

    def changes_node(self, state: SystemState, move: Move) -> bool:
        """Return whether a move changes the local state of its node."""
        before = self.network.local_of(state, move.position)
        change = self.transitions.change_of(state, move)
        return change.response.local != before

    def repeats_itself(self, state: SystemState, move: Move) -> bool:
        """Return whether a timer would send a message that is already in flight twice."""
        change = self.transitions.change_of(state, move)
        for target, item in change.sends:
            receiver = self.network.node_states[state[target]]
            if item in receiver.doubled:
                return True
        return False

    def list_exact_timers(self, state: SystemState) -> list[Move]:
        """Return the moves of the timers that can fire next, if all timers are exact."""
        moves = list[Move]()
        zone = self.transitions.zones.by_number[state[CLOCK]]
        if not self.rules.messages_take_time:  # or it has passed already
            zone = clock_zones.pass_time(zone)
        for timer in zone.timers:
            if clock_zones.may_fire(zone, timer):
                position, event = timer
                node_state = self.network.node_states[state[position]]
                moves += self.choose(node_state, event)
        return moves

    def list_early_timers(self, state: SystemState, live: list[NodeState]) -> list[Move]:
        """Return the moves in which a timer fires although a message is in flight."""
        moves = list[Move]()
        if self.rules.is_lease:
            moves = self.list_exact_timers(state)
        else:
            for node_state in live:
                for timer in self.nodes.locals[node_state.local].timers:
                    moves += self.choose(node_state, timer)
        return [msgspec.structs.replace(move, early=True) for move in moves]

    # -- what happens only if nothing else does --------------------------------------------------

    def list_last_events(self, live: list[NodeState]) -> list[Move]:
        """Return the moves that are enabled only if no other is."""
        moves = list[Move]()
        if self.rules.late:
            moves = self.list_notices(live)
        if not moves and self.scenario.initiators != "all":
            moves = self.list_reminders(live)
        return moves

    def list_notices(self, live: list[NodeState]) -> list[Move]:
        """Return the moves in which a timer of the re-election wrapper fires."""
        moves = list[Move]()
        for node_state in live:
            for timer in self.nodes.locals[node_state.local].notices:
                moves += self.choose(node_state, timer)
        return moves

    def list_reminders(self, live: list[NodeState]) -> list[Move]:
        """Return the moves in which a follower acts on the crash of its leader."""
        moves = list[Move]()
        positions = [node_state.position for node_state in live]
        for node_state in live:
            node = self.nodes.locals[node_state.local].node
            if not node.leader:
                continue
            leader = self.scenario.position_of(node.leader)
            if leader is not None and leader not in positions:
                crash = Signal(EventKind.SUSPECT, leader)
                moves += self.choose(node_state, self.nodes.events[crash])
        return moves

    # -- faults ----------------------------------------------------------------------------------

    def list_recoveries(self, state: SystemState) -> list[Move]:
        """Return the moves in which a crashed node recovers."""
        moves = list[Move]()
        node_states = self.network.list_node_states(state)
        down = [node_state for node_state in node_states if node_state.local <= DEAD]
        for node_state in down:
            if not node_state.may_recover:
                continue
            others = [other.position for other in down if other is not node_state]
            if self.rules.has_heartbeats:
                others = []  # it finds out by itself
            event = self.nodes.events[Signal(EventKind.RECOVER, tuple(others))]
            moves += self.choose(node_state, event)
        return [msgspec.structs.replace(move, recovers=True) for move in moves]

    def with_crashes(self, state: SystemState, moves: list[Move]) -> list[Move]:
        """Return these moves, each followed by its variants with a crash inside."""
        found = list[Move]()
        for move in moves:
            node_state = self.network.node_states[state[move.position]]
            if move not in node_state.crashes:
                crashes = self.list_crashes(node_state, move)
                node_state.crashes[move] = [move, *crashes]
            may_crash = self.stays_connected(state, move.position)
            found += node_state.crashes[move] if may_crash else [move]
        return found

    def list_crashes(self, node_state: NodeState, move: Move) -> list[Move]:
        """Return a move with a crash at each point inside it, or before a start."""
        if move.lost:
            return []
        crashes = list[Move]()
        if move.event == START_EVENT:
            crashes.append(Move(move.position))
        local_input = node_state.local_input(move.event)
        outcome = self.nodes.response(local_input, move.draws)
        # It may elect a leader and crash before it tells others
        fewest = 0 if any(sent == 0 for sent, _, _ in outcome.elected) else 1
        for kept in range(fewest, len(outcome.sends)):
            crashes.append(msgspec.structs.replace(move, kept=kept))
        return crashes

    # -- partial-order reduction -----------------------------------------------------------------

    def find_persistent(self, state: SystemState, live: list[NodeState]) -> list[Move]:
        """Return a persistent set: the moves of a node that nothing can reach before it moves.

        Of several such nodes it takes the one with the fewest moves. The list is empty if there is
        none.
        """
        choices: list[list[Move]] = []
        for node_state in live:
            if self.reduction.is_reachable(node_state, live):
                continue
            moves = self.moves_at(state, node_state)
            if moves:
                choices.append(moves)
        return min(choices, key=len, default=[])
