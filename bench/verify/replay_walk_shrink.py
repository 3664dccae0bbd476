"""Follow single executions of a small system: replayed, random or shrunk."""

import random
import re
from collections.abc import Callable, Iterable, Iterator, Sequence

import msgspec

from algorithms.model import Position, Save
from bench._support.progress_clock import note_progress
from bench.trial.events import Event
from bench.trial.execution_record import EventKind
from bench.trial.network.link_sets import between
from bench.verify.explorer.enumerate_moves import StateSpace
from bench.verify.explorer.fair_cycles import is_fair
from bench.verify.explorer.model.states import (
    MAX_STEPS,
    TO_STORAGE,
    Delivery,
    Draws,
    LocalInput,
    Move,
    Response,
    Signal,
    SystemState,
    is_terminal,
)
from bench.verify.explorer.progress import format_heading
from bench.verify.explorer.search import NONTERMINATION, UNDECIDED, UNSTABLE, diverges

# How often a random walk takes a fault if one is enabled; walks take turns. With five nodes, about
# one walk in 60 finds a duplicated vote that is counted twice
FAULT_PROBABILITIES = (0.05, 0.3)
# For how many steps per node a walk avoids the moves that would end it by leaving the last epoch.
# Otherwise the second timeout of any candidate ends it: after 9 steps on average, with five nodes
STEPS_WITHIN_EPOCHS = 20
MAX_SHRINK_STEPS = 30_000  # steps that are replayed to shorten one counterexample
# Gets a state and the number of steps so far, and returns the next move, or None to stop
Chooser = Callable[[SystemState, int], Move | None]


class WalkStep(msgspec.Struct):
    """One step of an execution: its label, which can be replayed, and the events in it."""

    label: str
    events: list[Event]
    again: bool = False  # the message that arrives will do so once more


class Walk(msgspec.Struct):
    """An execution of a small system."""

    steps: list[WalkStep]
    violation: str | None  # the property that it violates at its end
    open: bool  # whether something could still happen

    @property
    def violates_liveness(self) -> bool:
        """Return whether the violation is that the execution can go on forever."""
        return (self.violation or "").startswith((NONTERMINATION, UNDECIDED, UNSTABLE))

    @property
    def schedule(self) -> str:
        """Return the steps as the text that `follow_schedule` takes."""
        return " ".join(step.label for step in self.steps)


# -- one step ------------------------------------------------------------------------------------


# One case for each kind of event: the list of labels is the point
def begin_step(  # noqa: C901, PLR0912
    system: StateSpace,
    state: SystemState,
    move: Move,
) -> WalkStep:
    """Return a step with its first event, and with a label that can be replayed.

    Labels of node 2:
        2!        it starts
        2~        it does not start by itself
        2<0       it gets the next message from 0, or hears that 0 has recovered
        2<0:2     it gets the message after that, which overtakes the next
        2<<0      it gets the next message from 0, which will arrive once more
        2-0       the next message from 0 is lost
        2?1       it suspects 1
        2@answer  its timer `answer` fires
        2x        it crashes
        2+        it recovers
        2|        it is isolated
        2<0/1     it crashes after the first message that it sends in answer; if nodes may
                  recover, what it saves counts, too
        2!=1,0    it starts and draws two random numbers: the second and the first of their
                  possible values

    Until `make_counterexample_log`, the sequence of a message is how many others it overtakes.
    """
    node = move.position
    if move.isolates:
        links = between([node], range(system.n))
        cut = Event(0, node, EventKind.CUT, text=f"node {system.ids[node]} isolated", links=links)
        return WalkStep(f"{node}|", [cut])
    if move.event < 0:
        return WalkStep(f"{node}x", [Event(0, node, EventKind.CRASH)])
    if move.idle:
        return WalkStep(f"{node}~", [Event(0, node, EventKind.IDLE)])

    overtaken = find_overtaken(system, state, move)
    later = f":{len(overtaken) + 1}" if overtaken else ""
    match system.nodes.events.by_number[move.event]:
        case Delivery(source=source, msg=msg):
            text = str(msg or "what belongs to a past election")
            # News of a recovery comes over the same links, but is not a message
            place = sum(isinstance(system.nodes.events.by_number[it], Delivery) for it in overtaken)
            if move.lost:
                drop = Event(0, source, EventKind.DROP, node, text=text, sequence=place)
                return WalkStep(f"{node}-{source}{later}", [drop])
            word = f"<{source}{later}"
            if move.again:
                word = f"<{word}"
            event = Event(0, node, EventKind.RECEIVE, source, text=text, sequence=place)
        case Signal(EventKind.TRUST, source):
            word = f"<{source}{later}"
            event = Event(0, node, EventKind.TRUST, source)
        case Signal(EventKind.SUSPECT, victim):
            word = f"?{victim}"
            event = Event(0, node, EventKind.SUSPECT, victim)
        case Signal(EventKind.RECOVER):
            word = "+"
            event = Event(0, node, EventKind.RECOVER)
        case Signal(EventKind.TIMER, name):
            word = f"@{name}"
            event = Event(0, node, EventKind.TIMER, text=name)
        case _:
            word = "!"
            event = Event(0, node, EventKind.START)

    label = f"{node}{word}"
    if move.draws:
        label += f"={','.join(map(str, move.draws))}"
    if move.kept >= 0:
        label += f"/{move.kept}"
    return WalkStep(label, [event], move.again)


def find_move(moves: Sequence[Move], labels: Sequence[str], wanted: str) -> Move | None:
    """Return the move with a label, or None.

    A search tries only some values of a random number, but any can be replayed.
    """
    if wanted in labels:
        return moves[labels.index(wanted)]
    numbers = read_draws(wanted)
    for move, label in zip(moves, labels, strict=True):
        if numbers and without_draws(label) == without_draws(wanted):
            return msgspec.structs.replace(move, draws=numbers)
    return None


def relabel(step: WalkStep, enabled: Iterable[WalkStep]) -> str:
    """Return the label that a step of another execution has among the `enabled` ones.

    A label names a message by its place on the link, which changes if other steps are left out.
    """
    for other in enabled:
        is_same_message = other.events[0].text == step.events[0].text
        if is_same_message and without_place(other.label) == without_place(step.label):
            return other.label
    return step.label


def without_place(label: str) -> str:
    """Return the label of a step without the place of its message on the link."""
    return re.sub(r":\d+", "", label)


def read_draws(label: str) -> Draws:
    """Return the random draws in the label of a step."""
    found = re.search(r"=([\d,]+)(/\d+)?$", label)
    if found:
        return tuple(map(int, found[1].split(",")))
    return ()


def without_draws(label: str) -> str:
    """Return the label of a step without its random draws."""
    return re.sub(r"=[\d,]+(/\d+)?$", r"\1", label)


def find_overtaken(system: StateSpace, state: SystemState, move: Move) -> Sequence[int]:
    """Return the numbers of the older events on the link that a move overtakes."""
    if move.link < 0:
        return ()
    waiting: Sequence[int] = system.network.list_waiting(state, move.link)
    return waiting[: waiting.index(move.event)]


def record_step(system: StateSpace, state: SystemState, move: Move) -> WalkStep:
    """Return a step with all of its events."""
    step = begin_step(system, state, move)
    if move.isolates:
        step.events += list_cut_messages(system, state, move.position)
    if move.event < 0 or move.lost or move.idle:
        return step

    node = move.position
    local = system.network.local_of(state, node)
    response = system.nodes.response(LocalInput(local, node, move.event), move.draws)
    epoch = 0 if response.error else system.nodes.locals[response.local].epoch
    before = system.nodes.locals[max(0, local)]  # below 0 is a dead node that may recover
    if before and not response.error and epoch != before.epoch:
        step.events.append(Event(0, node, EventKind.EPOCH, term=epoch))

    has_crashed = move.kept >= 0
    sends = response.sends[: move.kept] if has_crashed else response.sends
    step.events += list_shown(response, node, epoch, sent=0)
    for sent, (link, arrival) in enumerate(sends, 1):
        if link != TO_STORAGE:
            text = str(system.nodes.events.by_number[arrival].msg)
            _, peer = system.rules.link_ends(link)
            step.events.append(Event(0, node, EventKind.SEND, peer, text=text))
            if is_dropped(system, state, link, arrival):
                place = len(system.network.list_waiting(state, link))
                step.events.append(Event(0, node, EventKind.DROP, peer, text=text, sequence=place))
        step.events += list_shown(response, node, epoch, sent)
    if has_crashed:
        step.events.append(Event(0, node, EventKind.CRASH))
    return step


def list_shown(response: Response, node: Position, epoch: int, sent: int) -> Iterator[Event]:
    """Yield whom a node elects or gives up, and what it saves, after so many of its sends."""
    for place, effect in response.shown:
        if place != sent:
            continue
        if isinstance(effect, Save):
            yield Event(0, node, EventKind.SAVE, text=str(effect.record))
        else:
            yield Event(0, node, EventKind.ELECT, leader=effect.leader, term=effect.term or epoch)


def is_dropped(system: StateSpace, state: SystemState, link: int, arrival: int) -> bool:
    """Return whether a message is lost as it is sent.

    That is so on a link that is cut, and for a copy that would otherwise have to arrive in time.
    """
    if system.rules.is_cut(state, link):
        return True
    is_copy = arrival in system.network.list_waiting(state, link)
    return is_copy and system.rules.merges_copies and system.rules.timed


def list_cut_messages(system: StateSpace, state: SystemState, isolated: Position) -> list[Event]:
    """Return the loss of each message that is in flight from or to a node, the oldest first."""
    drops = list[Event]()
    for node_state in system.network.list_node_states(state):
        target = node_state.position
        for _, number in node_state.in_flight:
            event = system.nodes.events.by_number[number]
            if isinstance(event, Delivery) and isolated in (event.source, target):
                drops.append(Event(0, event.source, EventKind.DROP, target, text=str(event.msg)))
    return drops


# -- whole executions ----------------------------------------------------------------------------


def take_steps(
    system: StateSpace,
    choose: Chooser,
    forever: bool = False,
) -> Walk:
    """Take steps until none is chosen, or a property is violated.

    There is no reduction, which would leave steps out. With `forever`, liveness is checked too.
    """
    system.transitions.stop_reducing()
    system.network.keep_order()
    system.network.flooded = False
    walk = Walk([], None, True)
    taken = list[Move]()
    state = system.initial
    states = [state]
    while (move := choose(state, len(taken))) is not None:
        if system.transitions.exceeds_epochs(state, move):
            return walk
        after = system.transitions.step(state, move)
        walk.steps.append(record_step(system, state, move))
        taken.append(move)
        states.append(after)
        walk.violation = system.properties.safety_violation(state, move, after)
        if walk.violation:
            return walk
        if system.network.flooded:  # it would soon fill the memory
            walk.violation = NONTERMINATION if diverges(system, after) else None
            return walk
        state = after

    walk.open = not is_terminal(system.moves(state))
    if not walk.open:
        walk.violation = system.properties.agreement_violation(state)
    elif forever:
        walk.violation = liveness_violation(system, states, taken)
    return walk


def liveness_violation(
    system: StateSpace, states: list[SystemState], taken: list[Move]
) -> str | None:
    """Describe the liveness violation of an execution that could continue, or None."""
    violation = cycle_violation(system, states, taken)
    if violation:
        return violation
    # One with heartbeats may still fill a link, which a long execution would have shown
    if (system.rules.must_end or len(taken) < MAX_STEPS) and diverges(system, states[-1]):
        return NONTERMINATION
    return None


def cycle_violation(system: StateSpace, states: list[SystemState], taken: list[Move]) -> str | None:
    """Describe how the last cycle of an execution violates liveness, or return None."""
    forms = [system.network.sort(state) for state in states]
    start, end = find_last_cycle(forms)
    turns = list(zip(states[start:end], taken[start:end], strict=True))
    if not turns or not is_fair(system, turns):
        return None
    violation = judge_cycle(system, forms[start:end])
    return violation and f"{violation}: steps {start + 1} to {end} can repeat forever"


def find_last_cycle(states: Sequence[SystemState]) -> tuple[int, int]:
    """Return the first and last index of the last state that recurs, or 0 and 0 if none does."""
    first = dict[SystemState, int]()
    cycle = 0, 0
    for index, state in enumerate(states):
        if first.setdefault(state, index) < index:
            cycle = first[state], index
    return cycle


def judge_cycle(system: StateSpace, loop: Sequence[SystemState]) -> str | None:
    """Return the liveness property that a fair cycle through these states violates, or None."""
    if system.rules.must_end:
        return NONTERMINATION
    if not system.rules.settles:
        return None
    if all(map(system.properties.agreement_violation, loop)):
        return UNDECIDED
    is_busy = all(map(system.network.has_in_flight, loop))
    if is_busy and any(map(system.network.is_electing, loop)):
        return NONTERMINATION
    return UNSTABLE if system.properties.has_several_leaders(loop) else None


def follow_schedule(
    system: StateSpace,
    steps: Iterable[str | Move | WalkStep],
    lenient: bool = False,
    forever: bool = False,
    max_steps: int = MAX_STEPS,
) -> Walk:
    """Replay a schedule: text, moves that a search of this system found, or steps of a walk.

    A step that is not possible is a `ValueError`. If `lenient`, such steps are skipped instead, and
    the execution goes on at the end for up to `max_steps` in all, unless it is to go on `forever`.
    """
    left = iter(steps)

    def choose(state: SystemState, taken: int) -> Move | None:
        for step in left:
            if isinstance(step, Move):
                return step
            moves = system.moves(state)
            enabled = [begin_step(system, state, move) for move in moves]
            labels = [it.label for it in enabled]
            wanted = step if isinstance(step, str) else relabel(step, enabled)
            found = find_move(moves, labels, wanted)
            if found:
                return found
            if not lenient:
                possible = ", ".join(labels) or "nothing"
                why = f"step {taken + 1} cannot be {wanted!r}"
                raise ValueError(f"{why}; possible there: {possible}")
        if not lenient or forever or taken >= max_steps:
            return None
        return next((move for move in system.moves(state) if not move.is_fault), None)

    return take_steps(system, choose, forever)


def random_walk(
    system: StateSpace,
    rng: random.Random,
    fault_probability: float = FAULT_PROBABILITIES[0],
    max_steps: int = MAX_STEPS,
) -> Walk:
    """Choose each step at random until the execution ends or violates a property.

    With fewer than `MAX_STEPS` steps, liveness is not checked.
    """
    choose = choose_randomly(system, rng, fault_probability, max_steps)
    with system.randomness.sampling(rng):
        return take_steps(system, choose, forever=max_steps == MAX_STEPS)


def choose_randomly(
    system: StateSpace, rng: random.Random, fault_probability: float, max_steps: int
) -> Chooser:
    """Return a function that chooses each step of one walk at random."""

    def choose(state: SystemState, taken: int) -> Move | None:
        if taken == max_steps:
            return None
        wants_fault = rng.random() < fault_probability
        moves = system.moves(state, crashes=wants_fault)
        if is_terminal(moves):
            moves = system.moves(state)
            if not moves or system.properties.agreement_violation(state):
                return None
        faults = [move for move in moves if move.is_fault]
        if system.rules.isolations:  # that of a leader is the most likely to do harm
            faults = [move for move in faults if isolates_leader(system, state, move)] or faults
        others = [move for move in moves if not move.is_fault]
        chosen = faults if faults and (wants_fault or not others) else others
        if system.rules.epochs and taken < STEPS_WITHIN_EPOCHS * system.n:
            return choose_within_epochs(system, state, chosen, rng)
        return rng.choice(chosen)

    return choose


def isolates_leader(system: StateSpace, state: SystemState, move: Move) -> bool:
    """Return whether a move isolates a node that leads."""
    local = system.network.local_of(state, move.position)
    return move.isolates and system.nodes.locals[local].leadership is not None


def choose_within_epochs(
    system: StateSpace, state: SystemState, moves: list[Move], rng: random.Random
) -> Move:
    """Choose a random move that stays within the explored epochs, if there is one."""
    left = [*moves]
    while True:
        move = left.pop(rng.randrange(len(left)))
        if not left or not system.transitions.exceeds_epochs(state, move):
            return move


# -- finding a short counterexample --------------------------------------------------------------


def find_by_random_walks(
    system: StateSpace,
    walks: int,
    seed: int,
    max_steps: int = MAX_STEPS,
) -> tuple[int, Walk | None]:
    """Take up to `walks` random walks, until one violates a property.

    Returns the number of that walk and its shrunk counterexample, or `walks` and None.
    """
    visited = 0
    for number in range(walks):
        doing = f"random walk {number + 1:,} of {walks:,}"
        note_progress(f"{format_heading(system)}: {doing}, {visited:,} states so far")
        fault_probability = FAULT_PROBABILITIES[number % len(FAULT_PROBABILITIES)]
        rng = random.Random(f"{seed}/{number}")
        walk = random_walk(system, rng, fault_probability, max_steps)
        if walk.violation:
            return number, shrink(system, walk)
        visited += len(walk.steps)
    return walks, None


def shrink(system: StateSpace, walk: Walk) -> Walk:
    """Return a shorter counterexample, by delta debugging on the schedule.

    Smaller and smaller pieces are left out, until `MAX_SHRINK_STEPS` are spent. A liveness
    violation must remain one of the same kind.
    """
    assert walk.violation is not None
    forever = walk.violates_liveness
    replayed = 0

    def attempt(steps: Sequence[str | WalkStep]) -> bool:
        """Adopt the execution with these steps if it is a shorter counterexample."""
        nonlocal walk, replayed
        if replayed > MAX_SHRINK_STEPS:
            return False
        doing = "shortening a counterexample"
        note_progress(f"{format_heading(system)}: {doing}, {replayed:,} states so far")
        shorter = follow_schedule(
            system, steps, lenient=True, forever=forever, max_steps=len(walk.steps)
        )
        replayed += len(shorter.steps)
        is_as_wrong = bool(shorter.violation)
        if forever:
            is_as_wrong = without_numbers(shorter.violation) == without_numbers(walk.violation)
        if is_as_wrong and len(shorter.steps) < len(walk.steps):
            walk = shorter
            return True
        return False

    for label in [step.label for step in walk.steps if step.label.endswith("!")]:
        # Without its own start, a node may take fewer steps
        idle = label.replace("!", "~")
        attempt([idle if step.label == label else step for step in walk.steps])
    # What goes on forever may do so from the start, and then only the starts are left
    first = 0
    if forever:
        first = sum(step.events[0].what in (EventKind.START, EventKind.IDLE) for step in walk.steps)
    size = len(walk.steps) // 2
    while size:
        start = first
        while start < len(walk.steps):
            if not attempt(walk.steps[:start] + walk.steps[start + size :]):
                start += size
        size //= 2
    return walk


def without_numbers(violation: str | None) -> str:
    """Return a violation without its numbers, so that its kind can be compared."""
    return re.sub(r"\d+", "", violation or "")
