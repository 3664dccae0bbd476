"""Explore the states of a small system as the positions of a game.

Positions are numbered and the page fetches them on demand, so a system of any size can be played.
Meanwhile a breadth-first search visits all positions. Once it is complete, it also knows from which
positions split brain is unreachable.
"""

import re
import sys
from collections import deque
from collections.abc import Sequence
from enum import StrEnum

import msgspec

from algorithms.model import Id, Node, Position
from bench.engines.base.node_state_history import variables_of
from bench.trace.narration import describe_events, name_by_ids
from bench.trace.playback_schema import message_label
from bench.trial.execution_record import EventKind, name_kinds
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
    is_terminal,
)
from bench.verify.replay_walk_shrink import begin_step, record_step

MAX_SEARCHED = 60_000  # positions, which take some 100 MB
MAX_POSITIONS = 300_000  # these take 320 MB; a player meets them in about 50,000 steps


class Goal(StrEnum):
    """What a player tries to reach. The values are the page's."""

    SPLIT_BRAIN = "two"
    LEADERLESS = "nobody"  # a final state in which not all nodes follow one live leader


SPLIT_BRAIN, LEADERLESS = Goal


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
    to: int  # the number of the resulting position
    told: str  # the step, described in words
    wrong: str  # the property that the step violates, or an empty string
    far: dict[str, int | None]  # steps from there to each goal, as in a `ShownPosition`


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
    variables: dict[str, str]


class ShownPosition(msgspec.Struct, frozen=True):
    """A position as the page shows it."""

    number: int
    seats: list[ShownNode]
    waiting: list[ShownMessage]
    choices: list[ShownStep]
    wrong: str  # the property that is violated if this is a final state
    far: dict[str, int | None]  # steps to each goal: -1 if unreachable, None if unknown
    searched: int  # positions that the search has seen
    searching: bool  # whether the search is still running


class Game:
    """A small system whose states are numbered as they are reached."""

    def __init__(self, system: StateSpace) -> None:
        system.transitions.stop_reducing()
        system.network.keep_order()  # the player sees the order of messages
        self.system = system
        self.kinds = list(name_kinds(system.node_class).values())
        self.numbers = Interner(system.initial)
        self.search = Search(self)

    def describe_position(self, number: int) -> ShownPosition:
        """Describe a position whose number the player has already been given.

        Raises:
            ValueError: if there is no such position, or the game exceeds `MAX_POSITIONS`.
        """
        if len(self.numbers.by_number) > MAX_POSITIONS:
            raise ValueError("This game has too many states. Stop the command, and start it again.")
        if not 0 <= number < len(self.numbers.by_number):
            raise ValueError(f"there is no position {number}")
        state = self.numbers.by_number[number]
        steps = list(self.system.steps(state))
        return ShownPosition(
            number=number,
            seats=[self.describe_node(state, position) for position in range(self.system.n)],
            waiting=self.list_waiting(state),
            choices=[self.describe_choice(state, move, after) for move, after in steps],
            wrong=self.judge(state),
            far=self.search.distances_from(number),
            searched=len(self.search.seen),
            searching=not self.search.is_over,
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

    def judge(self, state: SystemState) -> str:
        """Return the property that a final state violates, or an empty string.

        A state whose only successors are beyond the epoch limit is not final.
        """
        if is_terminal(self.system.moves(state)):
            return self.name_ids(self.system.properties.agreement_violation(state))
        return ""

    def name_ids(self, text: str | None) -> str:
        """Replace node positions with ids in a message of the model checker."""
        return name_by_ids(text or "", self.system.ids)

    def describe_node(self, state: SystemState, position: Position) -> ShownNode:
        """Describe one node in a state of the system."""
        number = self.system.network.local_of(state, position)
        if number <= DEAD:
            # The model checker forgets an isolated node that can no longer lead
            is_forgotten = self.system.rules.is_isolated(state, position)
            return ShownNode(None, "" if is_forgotten else "down", 0, {})
        local = self.system.nodes.locals[number]
        return ShownNode(local.node.leader, "", local.epoch, variables_of(local.node) or {})

    def describe_choice(self, state: SystemState, move: Move, after: SystemState) -> ShownStep:
        """Describe a step from `state` to `after`."""
        system = self.system
        ids = system.ids
        step = record_step(system, state, move)
        event = step.events[0]
        what, source = classify_move(system, move)
        name, value, kind = self.describe_message(event.text)
        told = format_walk_step(list(describe_events(step.events, ids)), ids)
        wrong = self.name_ids(system.properties.safety_violation(state, move, after))
        to = self.numbers[after]
        far = self.search.distances_from(to)
        if wrong:
            far[SPLIT_BRAIN] = 0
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
            to=to,
            told=f"{ids[event.node]} {told}",
            wrong=wrong,
            far=far,
        )

    def follow(self, labels: Sequence[str]) -> list[int]:
        """Return the number of the initial position and of the one after each step.

        Raises:
            ValueError: if a step is not enabled.
        """
        numbers = [0]
        for label in labels:
            state = self.numbers.by_number[numbers[-1]]
            steps = {
                begin_step(self.system, state, move).label: after
                for move, after in self.system.steps(state)
            }
            if label not in steps:
                raise ValueError(f"step {len(numbers)} cannot be {label!r}")
            numbers.append(self.numbers[steps[label]])
        return numbers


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


class Search:
    """A breadth-first search that records each position's distance to the goals."""

    def __init__(self, game: Game) -> None:
        self.game = game
        self.todo = deque([0])
        self.seen = {0}
        self.ends: set[int] = set()  # positions with split brain
        self.predecessors: dict[int, list[int]] = {}
        # By goal: the steps from each position that is known to reach it
        self.distances: dict[str, dict[int, int]] = {goal: {} for goal in Goal}

    @property
    def is_complete(self) -> bool:
        """Return whether every position has been visited."""
        return not self.todo

    @property
    def is_over(self) -> bool:
        """Return whether the search is complete or has reached `MAX_SEARCHED`."""
        return self.is_complete or len(self.seen) > MAX_SEARCHED

    def advance(self, positions: int) -> None:
        """Visit up to `positions` more positions, and compute distances at the end."""
        for _ in range(positions):
            if self.is_over:
                break
            self.visit(self.todo.popleft())
        if self.is_over:
            self.propagate_distances()

    def visit(self, number: int) -> None:
        """Take every step from a position."""
        game = self.game
        state = game.numbers.by_number[number]
        steps = list(game.system.steps(state))
        if game.judge(state):
            self.distances[LEADERLESS][number] = 0
        for move, after in steps:
            other = game.numbers[after]
            if game.system.properties.safety_violation(state, move, after):  # the game ends there
                self.distances[SPLIT_BRAIN][number] = 1
                self.ends.add(other)
                continue
            self.predecessors.setdefault(other, []).append(number)
            if other not in self.seen:
                self.seen.add(other)
                self.todo.append(other)

    def propagate_distances(self) -> None:
        """Compute each position's distance to each goal, by a backward search."""
        for far in self.distances.values():
            todo = deque(sorted(far, key=far.__getitem__))
            while todo:
                number = todo.popleft()
                for earlier in self.predecessors.get(number, ()):
                    if earlier not in far:
                        far[earlier] = far[number] + 1
                        todo.append(earlier)

    def distances_from(self, number: int) -> dict[str, int | None]:
        """Return the steps from a position to each goal, as in a `ShownPosition`."""
        no_way = -1 if self.is_complete and number in self.seen else None
        return {goal: far.get(number, no_way) for goal, far in self.distances.items()}
