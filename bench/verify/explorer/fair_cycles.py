"""Find fair cycles in a state graph, which are the counterexamples to liveness."""

from collections import deque
from collections.abc import Callable, Collection, Container, Iterable, Iterator, Sized
from math import inf

from algorithms.model import Position
from bench.verify.explorer.enumerate_moves import StateSpace
from bench.verify.explorer.model.states import DEAD, Move, SystemState

Pending = tuple[int, int]  # link and event of a message, or -1 - position and event of a timer
Step = tuple[Move, SystemState]  # with the state after it
Steps = Iterable[Step]
Turn = tuple[SystemState, Move]  # a move, with the state before it
StateGraph = dict[SystemState, list[Step]]
# By state, its predecessor and the move from there
Predecessors = dict[SystemState, tuple[SystemState, Move] | None]


def build_graph(system: StateSpace, states: Collection[SystemState]) -> StateGraph:
    """Return the graph that these states induce."""
    return {state: keep_within(states, system.steps(state)) for state in states}


def find_fair_components(system: StateSpace, graph: StateGraph) -> Iterator[StateGraph]:
    """Yield the strongly connected components that contain a weakly fair cycle.

    A cycle is unfair if a message or timer is pending in all of its states and is never served. If
    one is pending in all states of a component and no step there serves it, all cycles of the
    component are unfair. Otherwise a cycle through the whole component is fair.
    """
    for part in strongly_connected_components(graph):
        loops = StateGraph()
        turns = list[Turn]()
        for state in part:
            loops[state] = keep_within(part, graph[state])
            turns += [(state, move) for move, _ in loops[state]]
        if turns and is_fair(system, turns):
            yield loops


def keep_within(states: Container[SystemState], steps: Steps) -> list[Step]:
    """Return the steps that lead to one of `states`."""
    return [(move, after) for move, after in steps if after in states]


def is_fair(system: StateSpace, turns: Collection[Turn]) -> bool:
    """Return whether every event that is pending before all these moves is served by one."""
    states = {state for state, _ in turns}
    starved = set.intersection(*(pending_events(system, state) for state in states))
    for state, move in turns:
        if not starved:
            break
        starved -= served_events(system, state, move)
    return not starved


def pending_events(system: StateSpace, state: SystemState) -> set[Pending]:
    """Return the messages and timers that are pending in a state."""
    found = set[Pending]()
    timers_wait = system.rules.late or system.rules.messages_take_time
    for node_state in system.network.list_node_states(state):
        found.update(node_state.in_flight)
        if node_state.local <= DEAD or not timers_wait:
            continue
        for timer in system.nodes.locals[node_state.local].timers:
            found.add(pending_timer(node_state.position, timer))
    return found


def pending_timer(position: Position, event: int) -> Pending:
    """Return the key of a node's timer among the pending events."""
    return -1 - position, event


def served_events(system: StateSpace, state: SystemState, move: Move) -> set[Pending]:
    """Return the pending events that a move serves.

    These are its own event, and the timers that it restarts: such a timer need never fire.
    """
    response = system.transitions.change_of(state, move).response
    restarted = {pending_timer(move.position, timer) for timer, _ in response.timers}
    return {served_event(move), *restarted}


def served_event(move: Move) -> Pending:
    """Return the pending event that a move handles."""
    if move.link >= 0:
        return move.link, move.event
    return pending_timer(move.position, move.event)


def strongly_connected_components(graph: StateGraph) -> Iterator[set[SystemState]]:
    """Yield the strongly connected components of a graph.

    This is Tarjan's algorithm (SIAM Journal on Computing 1(2), 1972) without recursion, which
    Python limits.
    """
    found: dict[SystemState, int] = {}  # the discovery index of each state
    lowest: dict[SystemState, int] = {}  # its low-link value
    complete = set[SystemState]()  # states whose component is known
    open_states: list[SystemState] = []  # Tarjan's stack
    for root in graph:
        if root in found:
            continue
        path = [(root, iter(graph[root]))]
        while path:
            state, steps = path[-1]
            if state not in found:
                found[state] = len(found)
                lowest[state] = found[state]
                open_states.append(state)
            for _, after in steps:
                if after not in found:
                    path.append((after, iter(graph[after])))
                    break
                if after not in complete:
                    lowest[state] = min(lowest[state], found[after])
            else:
                path.pop()
                if path:
                    before, _ = path[-1]
                    lowest[before] = min(lowest[before], lowest[state])
                if lowest[state] == found[state]:
                    part = pop_until(open_states, state)
                    complete |= part
                    yield part


def pop_until(states: list[SystemState], last: SystemState) -> set[SystemState]:
    """Pop states off a stack, up to and including `last`."""
    taken = {last}
    while (state := states.pop()) != last:
        taken.add(state)
    return taken


def find_fair_cycle(
    system: StateSpace,
    part: StateGraph,
    start: SystemState,
    first: Steps = (),
) -> list[Move]:
    """Return a short fair cycle from `start` within a component, beginning with `first`.

    Every event that is pending at the start is served, or stops being pending.
    """
    state = start
    moves = list[Move]()
    todo = pending_events(system, start)

    def helps(before: SystemState, move: Move, after: SystemState) -> bool:
        if not todo:
            return after == start
        if todo & served_events(system, before, move):
            return True
        no_longer_waits = todo - pending_events(system, after)
        return bool(no_longer_waits)

    steps = first
    while todo or state != start or not moves:
        for move, after in steps or shortest_path(state, part.__getitem__, helps):
            todo -= served_events(system, state, move)
            todo &= pending_events(system, after)
            moves.append(move)
            state = after
        steps = ()
    return moves


def shortest_path(
    start: SystemState,
    follow: Callable[[SystemState], Steps],
    ends: Callable[[SystemState, Move, SystemState], bool],
    limit: float = inf,
    watch: Callable[[Sized], None] = lambda states: None,
) -> list[Step]:
    """Return a shortest path to a step for which `ends` holds, by breadth-first search.

    The path is empty if the first `limit` states have no such step. `watch` gets the collection of
    the states that are met, before it grows.
    """
    predecessors: Predecessors = {start: None}
    watch(predecessors)
    queue = deque([start])
    while queue and len(predecessors) <= limit:
        state = queue.popleft()
        for move, after in follow(state):
            if ends(state, move, after):
                return [*trace_back(predecessors, state), (move, after)]
            if after not in predecessors:
                predecessors[after] = state, move
                queue.append(after)
    return []


def trace_back(predecessors: Predecessors, state: SystemState) -> list[Step]:
    """Return the steps that led to a state."""
    found = []
    while (path := predecessors[state]) is not None:
        before, move = path
        found.append((move, state))
        state = before
    return found[::-1]
