"""Run the algorithm once for each local state and event, and memoize the result."""

from collections import defaultdict
from collections.abc import Collection, Sequence
from enum import Enum, auto
from typing import assert_never, cast

from algorithms.effects import Note
from algorithms.local_clock import NoClockError
from algorithms.model import (
    CancelTimer,
    Elect,
    Id,
    Node,
    Periodic,
    Position,
    Save,
    Send,
    SetTimer,
)
from algorithms.reelection import Reelection
from bench.engines.base.fault_injector import choose_suspicions
from bench.engines.base.handler_errors import (
    HANDLER_ERRORS,
    find_line,
    make_exception,
    make_node,
    name_error,
)
from bench.engines.base.node_factory import node_maker
from bench.errors import HandlerTimeoutError, ReadsClockError
from bench.trial.execution_record import EventKind, kinds_of
from bench.trial.guards.handler_timeout import watch_handlers
from bench.trial.guards.redirect_rngs import RedirectedRandom
from bench.verify.explorer.model.assumptions import Rules
from bench.verify.explorer.model.canonical_form import freeze
from bench.verify.explorer.model.node_copy import copy_node
from bench.verify.explorer.model.random_choices import (
    MAX_SEEDED_DRAWS,
    DrawScript,
    Randomness,
    ScriptedRandom,
    scripted_draws,
)
from bench.verify.explorer.model.states import (
    ANY_DELAY,
    DEAD,
    OUTDATED,
    SEEDED_DELAY,
    TO_STORAGE,
    Delivery,
    Draws,
    ElectCall,
    Events,
    InFlight,
    Interner,
    Leadership,
    LocalInput,
    LocalState,
    Response,
    Signal,
    Stimulus,
    TimerUpdate,
)

SHARED_RNG_ATTRIBUTE = "_borrowed"  # the attribute that holds a node's substitute for shared RNGs
MIN_NONCE_VALUES = 1 << 10  # a draw with fewer values does repeat itself
Outcomes = dict[int, dict[Draws, Response]]  # by event (number) and random numbers
# `Reelection` handles these events itself, and never passes them on to the algorithm
FAILURE_HANDLERS = ("on_suspect", "on_trust", "on_recover")


class Mark(Enum):
    """What distinguishes local states in which the node's attributes are equal."""

    DRAWS_IN_INIT = auto()  # its constructor draws random numbers
    SILENT = auto()  # it set `leader` without calling `elect`


class EffectCollector:
    """Accumulates the effects of one event while they are read."""

    def __init__(self, position: Position, node: Node, down: int) -> None:
        self.position = position
        self.node = node
        self.down = down  # the state of the node after a crash
        self.leadership: Leadership | None = None  # the election that it leads
        self.leader: Id | None = None  # whom it elected last
        self.sends: list[InFlight] = []
        self.elected: list[ElectCall] = []
        self.timers: list[TimerUpdate] = []
        self.shown: list[tuple[int, Elect | Save]] = []


class LocalTransitions:
    """The local states of the nodes of a small system, and their responses to events."""

    def __init__(self, rules: Rules, randomness: Randomness) -> None:
        self.rules = rules
        self.randomness = randomness
        self.kinds = frozenset(kinds_of(rules.node_class))
        self.locals = [cast(LocalState, None)]  # by number; the dead have none
        self.forms = Interner(None)  # the same, as they are compared
        # What a node has on stable storage and how often it recovered, by -number
        self.down = Interner(None)
        # The responses to recovering, by number and position
        self.returns: dict[tuple[int, Position], Outcomes] = defaultdict(dict)
        self.events = Interner(Signal(EventKind.START))
        # Names of the handlers that ran, and `elect` if a node ever elected a leader
        self.reached: set[str] = set()
        # Responses to draws that no search tries, by the numbers drawn
        self.others: dict[tuple[LocalInput, Draws], Response] = {}
        self.with_nonces: set[int] = set()  # the local states of nodes that have drawn a nonce
        watch_handlers()
        runs_once = not rules.crashes and len(rules.scenario.live) > 1
        self.make = node_maker(rules.scenario, steady=runs_once)

    # -- the states of nodes ---------------------------------------------------------------------

    def make_first_state(self, position: Position) -> int:
        """Return the number of a node's initial local state."""
        down = DEAD
        if self.rules.recoveries:
            down = -self.down[None, 0]
        script = self.randomness.make_script()
        with scripted_draws(script, self.randomness.shared_rngs):
            node = self.make_node(position)
        mark = Mark.DRAWS_IN_INIT if script.sizes else None
        return self.register(node, down, None, mark)

    def make_node(self, position: Position, incarnation: int = 0) -> Node:
        """Create a node, with its own substitute for any shared RNG that it uses."""
        if self.randomness.shared_rngs:
            seed = f"{self.rules.scenario.seed}/{position}/{incarnation}"
            RedirectedRandom.running = ScriptedRandom(seed)
        try:
            node = make_node(self.make, self.rules.scenario, position, incarnation)
        except NoClockError as error:
            raise self.refuse_clock(error) from None
        if self.randomness.shared_rngs:
            vars(node)[SHARED_RNG_ATTRIBUTE] = RedirectedRandom.running
        return node

    def refuse_clock(self, error: NoClockError) -> ReadsClockError:
        """Return the exception that ends a search in which a node reads its clock."""
        _, line = find_line(self.rules.node_class, error)
        reads = f"{self.rules.scenario.algorithm} reads self.now{line}"
        hint = "use run, trace or live, or the timelines of verify"
        return ReadsClockError(f"{reads}, and the model checker's steps have no time; {hint}")

    def register(
        self,
        node: Node,
        down: int,
        leadership: Leadership | None,
        mark: Mark | None = None,
        exceeds_draws: bool = False,
    ) -> int:
        """Return the number of the local state that `node` is in.

        `down` is the number of its state after a crash.
        """
        number = self.forms[freeze(node), down, leadership, mark]
        if number < len(self.locals):
            return number
        notices: Events = ()
        inner: Node | None = node
        if isinstance(node, Reelection):
            notices = self.number_timers(node.armed)
            inner = node.inner
        timers: Events = ()
        if inner:
            timers = self.number_timers(inner.armed)
        self.locals.append(
            LocalState(
                node=node,
                key=node.key,
                epoch=node.epoch,
                timers=timers,
                notices=notices,
                down=down,
                leadership=leadership,
                is_silent=mark is Mark.SILENT,
                draws_in_init=mark is Mark.DRAWS_IN_INIT,
                exceeds_draws=exceeds_draws,
            )
        )
        return number

    def number_timers(self, names: Collection[str]) -> Events:
        """Return the numbers of the events in which these timers fire."""
        return tuple(map(self.number_timer, sorted(names)))

    def number_timer(self, name: str) -> int:
        """Return the number of the event in which this timer fires."""
        return self.events[Signal(EventKind.TIMER, name)]

    # -- the response to an event ----------------------------------------------------------------

    def response(self, local_input: LocalInput, draws: Draws = ()) -> Response:
        """Return a node's response to an event if it draws these numbers."""
        outcomes = self.responses(local_input)
        if draws in outcomes:
            return outcomes[draws]
        if (local_input, draws) not in self.others:
            script = self.randomness.make_script(draws)
            self.others[local_input, draws] = self.try_once(local_input, script)
        return self.others[local_input, draws]

    def responses(self, local_input: LocalInput) -> dict[Draws, Response]:
        """Return all responses of a node to an event, by the numbers that it draws.

        A crashed node recovers with what it saved.
        """
        number, position, event = local_input
        if number > DEAD:
            known = self.locals[number].outcomes
        else:
            known = self.returns[number, position]
        outcomes = known.get(event)
        if outcomes is None:
            outcomes = {}
            known[event] = outcomes
            self.try_all(local_input, outcomes)
            if self.rules.is_lease and self.rules.delays_matter and self.uses_nonces(local_input):
                outcomes[SEEDED_DELAY] = self.try_with_nonces(local_input)
        return outcomes

    def uses_nonces(self, local_input: LocalInput) -> bool:
        """Return whether a node keeps or sends a random number in this event, or did so before."""
        if local_input.number in self.with_nonces:
            return True
        if local_input not in self.randomness.with_draws:
            return False
        scripts = [self.randomness.make_script(draws) for draws in ANY_DELAY]
        responses = [self.try_once(local_input, script) for script in scripts]
        sizes = [size for script in scripts for size in script.sizes]
        effects = {(response.local, response.sends) for response in responses}
        return len(effects) == len(scripts) and max(sizes) >= MIN_NONCE_VALUES

    def try_with_nonces(self, local_input: LocalInput) -> Response:
        """Run an event on a node that never draws the same numbers again.

        With the same nonce in each request, a safe lease would take an old reply for a new one.
        """
        script = self.randomness.make_script()
        script.keeps_rng = True
        response = self.try_once(local_input, script)
        if not response.error:
            self.with_nonces.add(response.local)
        return response

    def list_delays(self, local_input: LocalInput) -> Sequence[Draws]:
        """Return the draws to try in an event, if draws are delays."""
        if self.rules.delays == (SEEDED_DELAY,) or not self.draws_numbers(local_input):
            return (SEEDED_DELAY,)
        has_nonces = self.response(local_input).local in self.with_nonces
        return (SEEDED_DELAY,) if has_nonces else self.rules.delays

    def try_all(self, local_input: LocalInput, outcomes: dict[Draws, Response]) -> None:
        """Run an event once for each choice of draws, and add the distinct responses."""
        draws: Draws | None = ()
        is_partial = False
        while draws is not None:
            script = self.randomness.make_script(draws)
            outcome = self.try_once(local_input, script)
            if outcome not in outcomes.values():
                outcomes[tuple(script.drawn)] = outcome
            if script.used:
                self.randomness.drawn = True
                self.randomness.drew_later = self.randomness.drew_later or script.seeded > 0
                self.randomness.with_draws.add(local_input)
            is_partial = is_partial or script.is_partial
            draws = script.next_choices()
        if is_partial and len(outcomes) > 1:
            self.randomness.partial.add(local_input)

    def try_once(self, local_input: LocalInput, script: DrawScript) -> Response:
        """Run an event on a node that draws what the script says."""
        with scripted_draws(script, self.randomness.shared_rngs):
            return self.respond(local_input)

    def draws_numbers(self, local_input: LocalInput) -> bool:
        """Return whether a node draws random numbers when it handles an event."""
        self.responses(local_input)
        return local_input in self.randomness.with_draws

    def sample_draws(self, local_input: LocalInput) -> Draws:
        """Run an event with draws from `sampling_rng`, and return them."""
        script = self.randomness.make_script(rng=self.randomness.sampling_rng)
        outcome = self.try_once(local_input, script)
        draws = tuple(script.drawn)
        self.others[local_input, draws] = outcome
        return draws

    def respond(self, local_input: LocalInput) -> Response:
        """Run an event on a copy of the node, and return the response."""
        event: Stimulus = self.events.by_number[local_input.event]
        found = self.restore_node(local_input)
        node = found.node
        epoch = node.epoch
        if self.randomness.shared_rngs:
            RedirectedRandom.running = vars(node)[SHARED_RNG_ATTRIBUTE]
        try:
            self.dispatch(found, event)
        except NoClockError as error:
            raise self.refuse_clock(error) from None
        except (HandlerTimeoutError, MemoryError) as error:
            what = f"on_{event.what}"
            if isinstance(event, Delivery):
                what = f"{type(event.msg).__name__} from node {event.source}"
            raise make_exception(self.rules.scenario, local_input.position, what, error) from error
        except HANDLER_ERRORS as error:
            _, line = find_line(self.rules.node_class, error)
            return Response(DEAD, error=f"it raised {name_error(error)}{line}")
        if node.epoch != epoch:
            found.leadership = None
            found.leader = None
        return self.take_effects(found)

    def restore_node(self, local_input: LocalInput) -> EffectCollector:
        """Return a copy of the node in its local state, or a new one if it was down."""
        number, position, _ = local_input
        if number <= DEAD:
            saved, incarnation = self.down.by_number[-number]
            incarnation += 1
            node = self.make_node(position, incarnation)
            return EffectCollector(position, node, -self.down[saved, incarnation])
        before = self.locals[number]
        if before.draws_in_init:
            node = self.make_node(position)
        else:
            node = copy_node(before.node)
        found = EffectCollector(position, node, before.down)
        found.leadership = before.leadership
        if not before.is_silent:
            found.leader = node.leader
        return found

    # -- what a node does ------------------------------------------------------------------------

    def take_effects(self, found: EffectCollector) -> Response:  # noqa: C901 (a case each)
        """Convert the effects of a node to a response."""
        node = found.node
        for effect in node.effects:
            match effect:
                case Send():
                    error = self.take_send(effect, found)
                    if error:
                        return Response(DEAD, error=error)
                case Elect():
                    self.take_election(effect, found)
                case Save():
                    self.take_record(effect, found)
                case SetTimer(name, delay):
                    found.timers.append((self.number_timer(name), delay))
                case CancelTimer(name):
                    found.timers.append((self.number_timer(name), None))
                case Note():
                    pass
                case _:
                    assert_never(effect)
        node.effects.clear()
        exceeds_draws = ScriptedRandom.script.seeded > MAX_SEEDED_DRAWS
        if self.rules.has_heartbeats or self.rules.retries:
            exceeds_draws = False
            self.reset_rng(node)
        mark = None
        if node.leader and node.leader != found.leader:
            mark = Mark.SILENT
        local = self.register(node, found.down, found.leadership, mark, exceeds_draws)
        effects = tuple(found.sends), tuple(found.elected), tuple(found.timers)
        return Response(local, *effects, shown=tuple(found.shown))

    def reset_rng(self, node: Node) -> None:
        """Make a node draw the same numbers at each event, or no state would ever recur.

        If it retries or sends heartbeats, its draws are delays, unless they are nonces.
        """
        if ScriptedRandom.script.keeps_rng:
            return
        node._rng = None
        if self.randomness.shared_rngs:
            vars(node)[SHARED_RNG_ATTRIBUTE] = ScriptedRandom(RedirectedRandom.running.name, 0)

    def take_send(self, effect: Send, found: EffectCollector) -> str | None:
        """Record a send, and return why it is invalid, or None."""
        node = found.node
        if self.rules.late and self.rules.has_heartbeats and isinstance(effect.msg, Periodic):
            return None
        if effect.port not in node.links:
            return f"it sends over port {effect.port}, which it does not have"
        if type(effect.msg) not in self.kinds:
            return f"it sends {type(effect.msg).__name__}, which is none of its messages"
        peer, port = node.links[effect.port]
        arrival = Delivery(found.position, port, node.key, effect.msg)
        link = self.rules.link(found.position, peer)
        found.sends.append((link, self.events[arrival]))
        return None

    def take_record(self, effect: Save, found: EffectCollector) -> None:
        """Record a write to stable storage, which matters only if nodes may recover."""
        if self.rules.recoveries:
            _, incarnation = self.down.by_number[-found.down]
            found.down = -self.down[effect.record, incarnation]
            found.sends.append((TO_STORAGE, found.down))
        found.shown.append((len(found.sends), effect))

    def take_election(self, effect: Elect, found: EffectCollector) -> None:
        """Record that a node elects a leader, perhaps itself, or gives one up."""
        found.shown.append((len(found.sends), effect))
        found.leadership = None
        found.leader = effect.leader
        if effect.leader == self.rules.ids[found.position]:
            node = found.node
            found.leadership = node.key, effect.term or node.epoch
        if effect.leader:
            before = len(found.sends)
            found.elected.append((before, effect.leader, effect.term))
            self.reached.add("elect")

    # -- what happens to a node ------------------------------------------------------------------

    def dispatch(self, found: EffectCollector, event: Stimulus) -> None:
        """Call the handler of an event, and record that it ran."""
        node = found.node
        handler: str | None = f"on_{event.what}"
        match event:
            case Delivery():
                msg = event.msg or OUTDATED
                accepted = node.deliver(event.source, event.port, event.key, msg)
                handler = type(event.msg).__name__ if accepted else None
            case Signal(EventKind.START):
                node.on_start()
            case Signal(EventKind.TIMER, name):
                is_notice = isinstance(node, Reelection) and name in node.armed
                handler = None if is_notice else "on_timeout"
                node.fire(name)
            case Signal(EventKind.SUSPECT, victim):
                acts = self.suspect(found, victim)
                handler = "on_suspect" if acts else None
            case Signal(EventKind.TRUST, other):
                node.suspected -= {node.port_to(other)}
                node.on_trust(node.port_to(other))
            case Signal(EventKind.RECOVER, dead):
                node.suspected = frozenset(map(node.port_to, dead))
                saved, _ = self.down.by_number[-found.down]
                node.on_recover(saved)
        is_for_wrapper = isinstance(node, Reelection) and handler in FAILURE_HANDLERS
        if handler and not is_for_wrapper:
            self.reached.add(handler)

    def suspect(self, found: EffectCollector, victim: Position) -> bool:
        """Notify a node of a crash, and return whether it acts on it."""
        position = found.position
        node = found.node
        port = node.port_to(victim)
        is_new = port not in node.suspected
        node.suspected |= {port}
        others = [other for other in range(self.rules.n) if other != position]
        suspected = [other for other in others if node.port_to(other) in node.suspected]
        news = [victim] if is_new else []
        chosen = choose_suspicions(self.rules.scenario, position, node.leader, suspected, *news)
        for other in chosen:
            node.on_suspect(node.port_to(other))
        return bool(chosen)
