"""Search the state space for violations, and shorten a counterexample."""

import random
from collections.abc import Callable, Collection, Iterable, Iterator
from functools import partial
from math import inf

import msgspec

from bench.trial.execution_record import EventKind
from bench.verify.explorer.enumerate_moves import StateSpace
from bench.verify.explorer.fair_cycles import (
    StateGraph,
    Step,
    build_graph,
    find_fair_components,
    find_fair_cycle,
    keep_within,
    shortest_path,
)
from bench.verify.explorer.growing_attributes import ENDLESS_VALUES, SUSPICIOUS_VALUES, GrowthWatch
from bench.verify.explorer.model.states import (
    MAX_STEPS,
    START_EVENT,
    Delivery,
    Move,
    SystemState,
    is_terminal,
)
from bench.verify.explorer.progress import note_states

MAX_EARLY_TIMER_STATES = 30_000  # states with timers at any time, which take some 3 s
MAX_BFS_STATES = 10_000  # states among which a shortest counterexample is looked for
# Where no state recurs, the search is one endless execution, and each branch replays it
MAX_HIDDEN_STATES = 300
PROGRESS_STATES = 4096  # states between two calls of `may_continue`
NONTERMINATION = "it does not end"
CYCLE = "it returns to one of its own states"  # the cycle may be unfair, and then is no violation
UNDECIDED = "it may go on forever without a leader that all nodes agree on"
UNSTABLE = "its leader may change forever"

Counterexample = tuple[Move, ...]  # an execution, as its steps
# The states on fair cycles, each with its component
Loops = dict[SystemState, StateGraph]
# Stands for the length of the longest execution while a state is on the current path
ON_PATH = -1


class SearchResult(msgspec.Struct, kw_only=True):
    """The outcome of a search."""

    states: int = 0  # distinct states of the system
    steps: int = 0  # between them
    ends: int = 0  # terminal states
    # Steps of the longest execution, or 0 if the graph has a cycle
    longest: int = 0
    violation: str | None = None  # the violated property
    counterexample: Counterexample = ()  # an execution that leads to it
    exhausted: bool = True  # every state was explored
    truncated: bool = False  # except those with more than `MAX_ON_LINK` messages on a link
    out_of_memory: bool = False  # `may_continue` ended the search early
    growing: str | None = None  # the attribute that kept it from ending

    @property
    def is_complete(self) -> bool:
        """Return whether every state was explored, without exception."""
        return self.exhausted and not self.truncated


class _Visit(msgspec.Struct):
    """A state on the current path of a depth-first search."""

    state: SystemState
    moves: Iterator[Move]  # the steps from it that are still to be taken
    # Steps from the state before: one, and one more for each message that was dropped
    cost: int = 1
    longest: int = 0  # steps of the longest execution from here that was found so far


def explore(system: StateSpace, limit: int) -> SearchResult:
    """Search a system for a violation, and for a shortest counterexample if that is cheap.

    The search gives up after `limit` states. A fair infinite execution is a violation. Algorithms
    with heartbeats must instead agree infinitely often, and eventually keep their leader.

    If the model is asynchronous and timers at any time lead to more than `MAX_EARLY_TIMER_STATES`
    states, timers wait until no message is in flight.
    """
    if system.never_recurs:
        limit = min(limit, MAX_HIDDEN_STATES)
    wide = system.rules.late and not system.rules.scope.late
    if not wide or limit <= MAX_EARLY_TIMER_STATES:
        return find_error(system, limit)
    found = find_error(system, MAX_EARLY_TIMER_STATES)
    if found.exhausted or found.violation:
        return found
    if any(event.what == EventKind.TIMER for event in system.nodes.events.by_number):
        system.early = False
        system.transitions.stop_reducing()
    return find_error(system, limit)


def find_error(system: StateSpace, limit: int) -> SearchResult:
    """Search a system with the timers that it allows."""
    found = search(system, limit)
    if found.violation and found.violation != NONTERMINATION and system.transitions.reduce:
        # The violation may be spurious, or have a shorter counterexample
        system.transitions.stop_reducing()
        if found.violation != CYCLE:
            confirmed = find_shortest(system, limit) or undo_reduction(system, found.counterexample)
            if confirmed:
                found.counterexample = confirmed
                return found
        found = search(system, limit)
    if found.violation not in (None, NONTERMINATION, UNDECIDED, UNSTABLE):
        found.counterexample = find_shortest(system, limit) or found.counterexample
    return found


def search(system: StateSpace, limit: int) -> SearchResult:
    """Explore the states of a system depth first, until the first violation."""
    found = _Search(system, limit).explore_all()
    if found.exhausted and system.transitions.reduce and not system.reduction.still_holds():
        return search(system, limit)
    return found


class _Search:
    """A depth-first search with its current path."""

    def __init__(self, system: StateSpace, limit: int) -> None:
        system.reduction.forget_inferences()
        self.system = system
        self.limit = limit
        self.found = SearchResult()
        # By state, the steps of the longest execution from it, or `ON_PATH`
        self.lengths = {system.initial: ON_PATH}
        note_states(system, "searching", self.lengths)
        moves = system.moves(system.initial)
        self.path = [_Visit(system.initial, iter(moves))]
        self.path_moves: list[Move] = []  # the steps between the states of the path
        self.growth = GrowthWatch(system.nodes)
        self.has_cycle = False  # whether a step led back to the current path
        # Depth at which to check whether the execution diverges
        self.depth_limit = MAX_STEPS if system.rules.must_end else inf

    def explore_all(self) -> SearchResult:
        """Take every step from every state, unless something ends the search."""
        found = self.found
        while self.path and found.exhausted:
            self.take_steps(self.path[-1])
        if not found.exhausted:
            return found

        found.states = len(self.lengths)
        if not self.has_cycle:
            found.longest = self.lengths[self.system.initial]
        elif self.system.rules.settles or self.system.rules.must_end:
            check_liveness(self.system, self.lengths, self.limit, found)
        return found

    def backtrack(self) -> None:
        """Leave the last state of the path, from which every step was taken."""
        left = self.path.pop()
        self.lengths[left.state] = left.longest
        if self.path:
            self.path_moves.pop()
            before = self.path[-1]
            before.longest = max(before.longest, left.longest + left.cost)

    # Nearly all steps lead to a state that is known. With a call for each, and without
    # `is_rare`, a search of Raft took a fifth longer [measured]
    def take_steps(self, visit: _Visit) -> None:
        """Take steps from the last state of the path, until one is new or ends the search.

        If none is left, backtrack.
        """
        transitions = self.system.transitions
        network = self.system.network
        state = visit.state
        lengths = self.lengths
        found = self.found
        node_states = network.node_states
        is_long = len(self.path) > self.depth_limit
        for move in visit.moves:
            known = node_states[state[move.position]].changes
            change = known.get(move) or transitions.change_of(state, move)
            if change.is_pruned:
                transitions.note_pruned(change)
                continue
            after = transitions.apply(state, move, change)
            cost = 1 + transitions.dropped  # which the next step changes
            found.steps += 1
            length = lengths.get(after)
            if length == ON_PATH:
                self.has_cycle = True
            may_be_wrong = change.is_rare or (length == ON_PATH and transitions.reduce)
            if may_be_wrong and self.ends_search(state, move, after):
                return
            if (is_long or network.flooded) and not self.may_end(move, after):
                return
            is_long = False  # `may_end` has raised the depth limit
            if length is None:
                self.enter(after, move, cost)
                return
            if length + cost > visit.longest:
                visit.longest = length + cost
        self.backtrack()

    def ends_search(self, state: SystemState, move: Move, after: SystemState) -> bool:
        """End the search if a step violates a property, and return whether it does."""
        violation = self.system.properties.safety_violation(state, move, after)
        if self.system.transitions.reduce and self.lengths.get(after) == ON_PATH:
            violation = violation or CYCLE
        if violation:
            record_violation(self.found, violation, (*self.path_moves, move))
        return bool(violation)

    def may_end(self, move: Move, after: SystemState) -> bool:
        """Return whether to continue a long execution, since it may still end.

        It is a violation if an execution diverges under fair scheduling. Otherwise a full link only
        shows that other messages are withheld, and the state after it is pruned.
        """
        is_flooded = self.system.network.flooded
        self.system.network.flooded = False
        self.depth_limit = max(self.depth_limit, 2 * len(self.path))
        if not self.found.truncated and diverges(self.system, after):
            counterexample = shortest_diverging_prefix(self.system, (*self.path_moves, move))
            record_violation(self.found, NONTERMINATION, counterexample)
            return False
        if is_flooded:
            self.found.truncated = True
        return not is_flooded

    def enter(self, state: SystemState, move: Move, cost: int) -> None:
        """Push a newly discovered state onto the path."""
        moves = self.system.moves(state)
        if is_terminal(moves):
            self.found.ends += 1
            violation = self.system.properties.agreement_violation(state)
            if violation:
                record_violation(self.found, violation, (*self.path_moves, move))
                return
        self.lengths[state] = ON_PATH
        self.path_moves.append(move)
        self.path.append(_Visit(state, iter(moves), cost))
        self.limit_states()

    def limit_states(self) -> None:
        """End the search if it has met too many states."""
        states = len(self.lengths)
        if states % PROGRESS_STATES == 0:
            self.found.out_of_memory = not self.system.may_continue(states)
            note_states(self.system, "searching", self.lengths)  # that may have noted other work
            self.found.growing = self.growth.find_growing(ENDLESS_VALUES)
        if states > self.limit or self.found.out_of_memory or self.found.growing:
            self.found.growing = self.growth.find_growing(SUSPICIOUS_VALUES)
            self.found.states = states
            self.found.exhausted = False


def record_violation(found: SearchResult, violation: str, counterexample: Counterexample) -> None:
    """End a search with a violation and its counterexample."""
    found.violation = violation
    found.counterexample = counterexample
    found.exhausted = False


def check_liveness(
    system: StateSpace,
    states: Collection[SystemState],
    limit: int,
    found: SearchResult,
) -> None:
    """Record a liveness violation if a fair cycle through these states is one.

    With heartbeats cycles are expected, but nodes have to agree, keep their leader, and send
    nothing but heartbeats in between.
    """
    note_states(system, "checking liveness", states)
    violation = NONTERMINATION
    loops = [*find_fair_components(system, build_graph(system, states))]
    parts = index_by_state(loops)
    if system.rules.settles:
        violation, parts = find_liveness_violation(system, loops)
    if not parts:
        return

    def is_there(_state: SystemState, _move: Move, after: SystemState) -> bool:
        return after in parts

    start = system.initial
    counterexample: list[Move] = []
    if start not in parts:
        path = shortest_path(start, system.steps, is_there, limit)
        counterexample += [move for move, _ in path]
        _, start = path[-1]
    first: list[Step] = []
    if violation == UNSTABLE:
        first = shortest_path(start, parts[start].__getitem__, system.properties.changes_leader)
    counterexample += find_fair_cycle(system, parts[start], start, first)
    record_violation(found, violation, tuple(counterexample))


def find_liveness_violation(system: StateSpace, loops: Collection[StateGraph]) -> tuple[str, Loops]:
    """Return which liveness property these cycles with heartbeats violate, and where.

    Every violation lies within these components, so only their states are examined.
    """
    undecided = restrict(loops, system.properties.agreement_violation)
    parts = index_by_state(find_fair_components(system, undecided))
    if parts:
        return UNDECIDED, parts
    # Some message is always in flight in these, which is fine if all are heartbeats
    busy = restrict(loops, system.network.has_in_flight)
    parts = index_by_state(find_fair_components(system, busy))
    electing = {state: part for state, part in parts.items() if system.network.is_electing(state)}
    if electing:
        return NONTERMINATION, electing
    unstable = [loop for loop in loops if system.properties.has_several_leaders(loop)]
    return UNSTABLE, index_by_state(unstable)


def restrict(loops: Iterable[StateGraph], keeps: Callable[[SystemState], object]) -> StateGraph:
    """Return the subgraph of these components induced by the states to keep."""
    graph = StateGraph()
    for loop in loops:
        kept = {*filter(keeps, loop)}
        for state in kept:
            graph[state] = keep_within(kept, loop[state])
    return graph


def index_by_state(loops: Iterable[StateGraph]) -> Loops:
    """Map each state of these components to its component."""
    parts = Loops()
    for loop in loops:
        parts |= dict.fromkeys(loop, loop)
    return parts


def diverges(system: StateSpace, state: SystemState) -> bool:
    """Return whether a random execution from a state exceeds `MAX_STEPS`.

    Steps and draws are chosen at random, which makes the execution fair. An algorithm with
    heartbeats may run on, but must not fill a link, unless its messages may take any time.
    """
    if system.rules.late_messages and not system.rules.must_end:
        return False
    rng = random.Random(1)
    with system.randomness.sampling(rng):
        return fills_links(system, state, rng)


def fills_links(system: StateSpace, state: SystemState, rng: random.Random) -> bool:
    """Return whether a random execution fills a link, or does not end although it must."""
    system.network.flooded = False
    for _ in range(MAX_STEPS):
        moves = [move for move in system.moves(state, crashes=False) if not move.is_fault]
        if not moves:
            return False
        state = system.transitions.step(state, rng.choice(moves))
        if system.network.flooded:
            system.network.flooded = False
            return True
    return system.rules.must_end


def shortest_diverging_prefix(system: StateSpace, path: Counterexample) -> Counterexample:
    """Return the shortest prefix of a path, with all starts, after which it diverges."""
    state = system.initial
    for place, move in enumerate(path):
        if move.event != START_EVENT and diverges(system, state):
            return path[:place]
        state = system.transitions.step(state, move)
    return path


def is_violating(system: StateSpace, state: SystemState, move: Move, after: SystemState) -> bool:
    """Return whether a step violates safety, or ends an execution without agreement."""
    if system.properties.safety_violation(state, move, after):
        return True
    return is_terminal(system.moves(after)) and bool(system.properties.agreement_violation(after))


def find_shortest(system: StateSpace, limit: int) -> Counterexample:
    """Return a shortest counterexample, or an empty one if the first states hold none."""
    most = min(limit, MAX_HIDDEN_STATES if system.never_recurs else MAX_BFS_STATES)
    watch = partial(note_states, system, "shortening a counterexample")
    path = shortest_path(system.initial, system.steps, partial(is_violating, system), most, watch)
    return tuple(move for move, _ in path)


def undo_reduction(system: StateSpace, reduced: Counterexample) -> Counterexample:
    """Return the counterexample of a reduced search as a real one, or an empty one if it is not.

    That search dropped the messages of past elections. Here they arrive when they are in the way.
    """

    def is_outdated(move: Move) -> bool:
        if move.is_fault:
            return False
        event = system.nodes.events.by_number[move.event]
        return isinstance(event, Delivery) and event.msg is None

    left = list(reversed(reduced))
    taken = list[Move]()
    state = system.initial
    while True:
        moves = system.moves(state)
        is_enabled = bool(left) and left[-1] in moves
        move = left.pop() if is_enabled else next(filter(is_outdated, moves), None)
        if move is None:
            return ()
        after = system.transitions.step(state, move)
        taken.append(move)
        if is_violating(system, state, move, after):
            return tuple(taken)
        state = after
