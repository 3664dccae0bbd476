"""Explore the states of a small system as the positions of a game.

Positions are numbered and the page fetches them on demand, so a system of any size can be played.
Meanwhile a breadth-first search visits all positions. Once it is complete, it also knows from which
positions a goal is unreachable.
"""

import re
import sys
from collections import Counter
from collections.abc import Iterator, Sequence

import msgspec

from algorithms.model import Id, Node, Position
from bench._support.plural import pluralize
from bench.engines.base.node_state_history import variables_of
from bench.play.goals import IN_TERM, Goal, Referee, Scene
from bench.play.search import Search
from bench.trace.narration import describe_events
from bench.trace.playback_schema import message_label
from bench.trial.events import Event
from bench.trial.execution_record import EventKind, name_kinds
from bench.trial.format_names_and_units import join_names
from bench.verify.counterexample import format_walk_step
from bench.verify.explorer.enumerate_moves import StateSpace
from bench.verify.explorer.model.states import (
    DEAD,
    OUTDATED,
    Delivery,
    Interner,
    Move,
    Signal,
    SystemState,
)
from bench.verify.replay_walk_shrink import begin_step, record_step

MAX_POSITIONS = 300_000  # these take 320 MB; a player meets them in about 50,000 steps


class ShownStep(msgspec.Struct, frozen=True):
    """A step that the player can choose."""

    label: str  # of the step, as `verify --replay` takes it
    # `message`, `suspect` or `trust` another node, `timer`, `start`, `idle`, `crash`, `recover`,
    # `isolate`, the `loss` of a message, or one that will arrive `twice`
    what: str
    node: Position  # the node that takes the step
    source: Position  # the sender, or -1
    text: str  # the name of a message or a timer
    value: str  # the id that the message carries, if it is short
    kind: int  # the index of the message kind, or -1
    place: int  # how many older messages it overtakes
    dies: bool  # whether the node crashes in the middle of it
    details: list[str]  # the clauses that tell it from other steps with the same event
    to: int  # the number of the resulting position
    told: str  # the step, described in words
    far: dict[Goal, int | None]  # steps from there to each goal, as in a `ShownPosition`


class ShownMessage(msgspec.Struct, frozen=True):
    """A message in flight. Those on one link are listed oldest first."""

    source: Position
    target: Position
    text: str
    value: str
    kind: int


class ShownNode(msgspec.Struct, frozen=True):
    """A node in a position."""

    leader: Id | None  # as in a `PlaybackStep`
    state: str  # `down`, or an empty string
    term: int
    stale: bool  # whether it is only a stale leader
    variables: dict[str, str]


class ShownPosition(msgspec.Struct, frozen=True):
    """A position as the page shows it."""

    number: int
    seats: list[ShownNode]
    waiting: list[ShownMessage]
    choices: list[ShownStep]
    verdict: str  # what is remarkable here, such as split brain, or an empty string
    is_violated: bool  # whether the last step violated safety, which ends the game
    far: dict[Goal, int | None]  # steps to each goal: 0 if won, -1 if unreachable, None if unknown
    searched: int  # positions that the search has seen
    searching: bool  # whether the search is still running
    finishes_with: str  # if it was given up: options under which it finishes, or an empty string


class Game:
    """A small system whose states are numbered as they are reached."""

    def __init__(self, system: StateSpace, in_term: str = IN_TERM) -> None:
        system.transitions.stop_reducing()
        system.network.keep_order()  # the player sees the order of messages
        self.system = system
        self.kinds = list(name_kinds(system.node_class).values())
        self.referee = Referee(system, in_term)
        self.numbers = Interner(Scene(system.initial))
        self.search = Search(self.list_next, self.list_goals)
        self.finishes_with: str | None = ""  # as in a `ShownPosition`; None until that is known

    def list_steps(self, number: int) -> Iterator[tuple[Move, int]]:
        """Yield each move from a position, with the number of the position after it."""
        scene = self.numbers.by_number[number]
        if scene.violation:
            return
        system = self.system
        for move, after in system.steps(scene.state):
            violation = system.properties.safety_violation(scene.state, move, after)
            has_raised = bool(system.transitions.change_of(scene.state, move).response.error)
            yield move, self.numbers[Scene(after, violation, has_raised)]

    def list_next(self, number: int) -> list[int]:
        """Return the positions that follow a position."""
        return [other for _, other in self.list_steps(number)]

    def list_goals(self, number: int) -> list[Goal]:
        """Return the goals that a position reaches."""
        return self.referee.list_goals(self.numbers.by_number[number])

    def describe_position(self, number: int) -> ShownPosition:
        """Describe a position whose number the player has already been given.

        Raises:
            ValueError: if there is no such position, or the game exceeds `MAX_POSITIONS`.
        """
        if len(self.numbers.by_number) > MAX_POSITIONS:
            raise ValueError("This game has too many states. Stop the command, and start it again.")
        if not 0 <= number < len(self.numbers.by_number):
            raise ValueError(f"there is no position {number}")
        scene = self.numbers.by_number[number]
        state = scene.state
        stale = self.referee.list_stale(scene)
        return ShownPosition(
            number=number,
            seats=[self.describe_node(state, it, it in stale) for it in range(self.system.n)],
            waiting=self.list_waiting(state),
            choices=[self.describe_choice(state, move, to) for move, to in self.list_steps(number)],
            verdict=self.referee.describe(scene),
            is_violated=scene.violation is not None,
            far=self.search.distances_from(number),
            searched=len(self.search.seen),
            searching=not self.search.is_over or self.finishes_with is None,
            finishes_with=self.finishes_with or "",
        )

    def list_waiting(self, state: SystemState) -> list[ShownMessage]:
        """Return all messages in flight."""
        system = self.system
        found = []
        for source in range(system.n):
            for target in range(system.n):
                for number in system.network.list_waiting(state, system.rules.link(source, target)):
                    event = system.nodes.events.by_number[number]
                    if isinstance(event, Delivery):
                        text = str(event.msg or OUTDATED)
                        found.append(ShownMessage(source, target, *self.describe_message(text)))
        return found

    def describe_message(self, text: str) -> tuple[str, str, int]:
        """Return a message's name, its short payload and the index of its kind."""
        name, _, _ = text.partition("(")
        kind = self.kinds.index(name) if name in self.kinds else -1
        return name, message_label(text), kind

    def describe_node(self, state: SystemState, position: Position, is_stale: bool) -> ShownNode:
        """Describe one node in a state of the system."""
        number = self.system.network.local_of(state, position)
        if number <= DEAD:
            # The model checker forgets an isolated node that can no longer lead
            is_forgotten = self.system.rules.is_isolated(state, position)
            return ShownNode(None, "" if is_forgotten else "down", 0, False, {})
        local = self.system.nodes.locals[number]
        leader = None if local.is_silent else local.node.leader
        term = local.epoch
        if local.leadership is not None:
            _, term = local.leadership
        return ShownNode(leader, "", term, is_stale, variables_of(local.node) or {})

    def describe_choice(self, state: SystemState, move: Move, to: int) -> ShownStep:
        """Describe a step from `state` to the position with the number `to`."""
        system = self.system
        ids = system.ids
        step = record_step(system, state, move)
        event = step.events[0]
        what, source = classify_move(system, move)
        name, value, kind = self.describe_message(event.text)
        told = format_walk_step(list(describe_events(step.events, ids)), ids)
        return ShownStep(
            label=step.label,
            what=what,
            node=move.position,
            source=source,
            text=name,
            value=value,
            kind=kind,
            place=event.sequence,
            dies=move.kept >= 0,
            details=list(list_details(move, step.events)),
            to=to,
            told=f"{ids[event.node]} {told}",
            far=self.search.distances_from(to),
        )

    def follow(self, labels: Sequence[str]) -> list[int]:
        """Return the number of the initial position and of the one after each step.

        Raises:
            ValueError: if a step is not enabled.
        """
        numbers = [0]
        for label in labels:
            state = self.numbers.by_number[numbers[-1]].state
            steps = {
                begin_step(self.system, state, move).label: to
                for move, to in self.list_steps(numbers[-1])
            }
            if label not in steps:
                raise ValueError(f"step {len(numbers)} cannot be {label!r}")
            numbers.append(steps[label])
        return numbers


def list_details(move: Move, events: Sequence[Event]) -> Iterator[str]:
    """Yield in words how a step with these events differs from others with the same first one."""
    if overtaken := events[0].sequence:
        older = pluralize(overtaken, "older message")
        yield f"behind {older}" if move.lost else f"ahead of {older}"
    if move.draws:
        choices = join_names([str(place + 1) for place in move.draws])
        yield f"with random {'choice' if len(move.draws) == 1 else 'choices'} {choices}"
    if move.kept >= 0:
        counts = Counter(event.what for event in events)
        done = f"sent {pluralize(counts[EventKind.SEND], 'message')}"
        if saves := counts[EventKind.SAVE]:
            done += f" and saved {pluralize(saves, 'record')}"
        yield f"and that node crashes when it has {done}"


def explain_messages(node_class: type[Node]) -> dict[str, str]:
    """Return the documented meaning of each message of an algorithm, by name.

    It comes from the message's docstring, or from a line such as `Ok(epoch)  "I am"` in the
    module's.
    """
    found = {}
    for kind in node_class.messages:
        text = vars(kind).get("__doc__") or ""
        module = sys.modules[kind.__module__].__doc__ or ""
        own_line = rf'\b{kind.__name__}\([^)]*\)\s+(".*?")(?=,|  |$)'
        if line := re.search(own_line, module, re.MULTILINE):
            text = re.sub('"(.*?)"', r"“\1”", line[1])
        if text:
            found[kind.__name__] = " ".join(text.split())
    return found


def classify_move(system: StateSpace, move: Move) -> tuple[str, Position]:
    """Return the kind of a step as the page names it, and its sender or -1."""
    if move.isolates:
        return "isolate", -1
    if move.event < 0:
        return "crash", -1
    if move.idle:
        return "idle", -1
    match system.nodes.events.by_number[move.event]:
        case Delivery(source=source):
            if move.lost:
                return "loss", source
            return "twice" if move.again else "message", source
        case Signal(EventKind.SUSPECT | EventKind.TRUST as what, other):
            return what, other
        case Signal(what):
            return what, -1
    raise AssertionError(move)
