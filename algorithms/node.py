"""Define `Node`, the state machine of every algorithm, and `Replica`, its quorum variant."""

import random
import re
from collections.abc import Callable, Iterable, Mapping
from typing import Any, ClassVar, Self, overload

from msgspec.structs import replace

from algorithms.effects import (
    LEADERS_END,
    NEXT,
    PREVIOUS,
    CancelTimer,
    Effect,
    Elect,
    Id,
    Key,
    Message,
    Port,
    Position,
    Save,
    Send,
    SetTimer,
    View,
    checked_delay,
    checked_election,
)
from algorithms.parameter import (
    NodeProperty,
    Parameter,
    collect_parameters,
    declared_properties,
    is_plain,
)
from algorithms.theorem import Claims, Model, NamedVariant, Pulse

EVENTS = ("init", "on_start", "on_timeout", "on_suspect", "on_trust", "on_recover")
# The methods that only engines call, with the number of their arguments
ENGINE_METHODS = {"deliver": 5, "fire": 2, "port_to": 2}
VARIADIC = 4  # code flag of a function that takes *args
# Code flags of generators and coroutines, whose body a call does not run
UNSTARTED = 0x20 | 0x80 | 0x200
LONGEST_WAIT = 8  # the longest backoff of a `Replica`, as a multiple of its first timeout

# Initial values, shared by all nodes: never mutate them
_NOBODY: frozenset[Port] = frozenset()
_NO_TIMER: frozenset[str] = frozenset()
_NO_LINKS: Mapping[Port, tuple[Position, Port]] = {}


def _handler_name(message: type[Message]) -> str:
    """Return the name of a message's handler: `on_request_vote` for `RequestVote`."""
    name = re.sub(r"(?<!^)(?=[A-Z])", "_", message.__name__)
    return f"on_{name.lower()}"


def _normalized(name: str) -> str:
    """Normalize a name, so that snake_case and camelCase compare equal."""
    return name.replace("_", "").lower()


class _Computed:
    """A property that gives way to an algorithm's own attribute of the same name."""

    def __init__(self, compute: Callable[[Any], float]) -> None:
        self.compute = compute
        self.__doc__ = compute.__doc__

    @overload
    def __get__(self, node: None, owner: type) -> Self: ...
    @overload
    def __get__(self, node: "Node", owner: type) -> float: ...
    def __get__(self, node: "Node | None", owner: type) -> Self | float:
        return self if node is None else self.compute(node)


class Node:
    """A node of an algorithm.

    Subclass it, declare `model`, `messages` and `claims`, and write a handler for each message.

    Events, all optional: `init`, `on_start`, `on_<message>(port, msg)`, `on_timeout(name)`,
    `on_suspect(port)`, `on_trust(port)`, `on_recover(record)`. Effects, to be called: `send`,
    `broadcast`, `pass_on`, `set_timer`, `cancel_timer`, `elect`, `decline`, `doubt`, `save`.

    Attributes:
        label: the algorithm's name in reports; by default the name of its file, capitalised.
        id, ports, n: the node's `View`.
        now: the time on its own clock, in delta.
        leader: the leader that it follows; 0 if it knows only that it does not lead itself.
        epoch: number of the election that it takes part in, from 1; engines use it to count
            elections.
        effects: what it recorded since an engine last collected them.
        suspected: output of its failure detector (Chandra and Toueg, JACM 43(2), 1996), kept by the
            engine.
        armed: names of its pending timers.
        links, key: where its ports lead (port to position and the label there), and the election
            they belong to; for engines.
        circle, place: if nodes are anonymous, the ids of all participants in ring order, and this
            node's place among them; for `elect`.

    Raises:
        TypeError: when the class is created, if a message has no handler, or a handler no event.
    """

    # With these slots the simulator takes 0.95 (n = 10,000) and 0.92 (50,000) of the time;
    # subclasses need none
    __slots__ = (
        "__due",
        "_rng",
        "armed",
        "circle",
        "effects",
        "epoch",
        "id",
        "key",
        "leader",
        "links",
        "n",
        "place",
        "ports",
        "suspected",
        "view",
    )

    # What an algorithm declares
    label: ClassVar[str] = ""
    model: ClassVar[Model]
    messages: ClassVar[tuple[type[Message], ...]] = ()
    claims: ClassVar[Claims]
    record: ClassVar[type[Message] | None] = None
    named_variants: ClassVar[tuple[NamedVariant, ...]] = ()

    # Collected from the attributes of a class when it is created
    parameters: ClassVar[Mapping[str, Parameter]] = {}
    _handlers: ClassVar[dict[type[Message], Callable[[Any, Port, Any], None]]] = {}

    # For engines: a timer that they fire when a pause ends, if the node needs to know
    _timer_after_pause: ClassVar[str] = ""

    # For engines: the factory of `rng`, and a decorator for the methods that send
    chance: ClassVar[Callable[[str], random.Random]] = random.Random
    around: ClassVar[Callable[[Callable[..., None]], Callable[..., None]] | None] = None

    # -- the class ---------------------------------------------------------------------------------

    def __init_subclass__(cls) -> None:
        cls._check_parameters()
        if isinstance(cls.messages, type):
            only = cls.messages.__name__
            raise TypeError(f"{cls.__name__}.messages is not a tuple; write ({only},) with a comma")
        handlers = {_handler_name(message): message for message in cls.messages}
        cls._check_names(handlers)
        cls._check_handlers(handlers)
        cls._check_init()
        cls._check_engine_methods()
        cls._drop_inherited_claims()
        missing = [name for name in handlers if not hasattr(cls, name)]
        if missing:
            raise TypeError(f"{cls.__name__} declares messages but lacks {', '.join(missing)}")
        cls._handlers = {message: getattr(cls, name) for name, message in handlers.items()}
        cls._collect_parameters()
        _check_properties(cls)

    @classmethod
    def _check_parameters(cls) -> None:
        """Reject a parameter that would shadow an attribute of `Node`, such as `id`."""
        taken = NODE_NAMES - {"term"}
        for name in taken:
            if isinstance(getattr(cls, name, None), Parameter):
                why = f"every node has something else of that name; call it my_{name}"
                raise TypeError(f"{cls.__name__}.{name} cannot be a parameter: {why}")

    @classmethod
    def _check_names(cls, handlers: Iterable[str]) -> None:
        """Reject methods that would never be called, such as `onStart`."""
        events = {_normalized(name): name for name in (*EVENTS, *handlers)}
        lacking = {name for name in events.values() if cls._lacks(name)}
        for name in dir(cls):
            event = events.get(_normalized(name), "")
            if name == event:
                continue
            misspelt = event in lacking and name[0] != "_" and callable(getattr(cls, name))
            if misspelt or name.startswith("on_"):
                # Imported late, to keep node processes small
                from difflib import get_close_matches

                instead = [event] if event else get_close_matches(name, lacking, 1)
                what = f"{cls.__name__}.{name} handles no event and none of its messages"
                raise TypeError("; write ".join((what, *instead)))

    @classmethod
    def _check_handlers(cls, handlers: Iterable[str]) -> None:
        """Reject handlers that are generators or coroutines."""
        for name in (*EVENTS, *handlers):
            code = getattr(getattr(cls, name, None), "__code__", None)
            if code is not None and code.co_flags & UNSTARTED:
                why = "it contains yield or is async"
                raise TypeError(f"{cls.__name__}.{name} would never run, because {why}")

    @classmethod
    def _lacks(cls, name: str) -> bool:
        """Return whether the algorithm does not define a method itself."""
        return getattr(cls, name, None) is getattr(Node, name, None)

    @classmethod
    def _check_init(cls) -> None:
        """Reject an `__init__` that does not call that of `Node`, or takes no view."""
        own = vars(cls).get("__init__")
        code = getattr(own, "__code__", None)
        if code is None:
            return
        arguments = code.co_argcount
        if code.co_flags & VARIADIC:
            arguments += 1
        if "__init__" not in code.co_names or arguments < 2:
            raise TypeError(f"{cls.__name__}.__init__ hides that of Node; write init(self) instead")

    @classmethod
    def _check_engine_methods(cls) -> None:
        """Reject a helper method that hides one of the engines' by accident."""
        for name, arguments in ENGINE_METHODS.items():
            code = getattr(getattr(cls, name), "__code__", None)
            if code is None or code.co_flags & VARIADIC:
                continue
            if code.co_argcount != arguments:
                why = f"hides a method that the engines call; call it my_{name}"
                raise TypeError(f"{cls.__name__}.{name} {why}")

    @classmethod
    def _drop_inherited_claims(cls) -> None:
        """Drop the claims of a parent that this class changes: they are about other code.

        A class keeps them by declaring `claims = Parent.claims`.
        """
        parent = next(base for base in cls.__bases__ if issubclass(base, Node))
        own = dict[str, Any]()  # including what its mixins define
        for kind in cls.__mro__[: cls.__mro__.index(parent)]:
            own |= vars(kind)
        # Claims hold for all values of parameters and properties, and so for other defaults
        declarations = (Parameter, NodeProperty)
        names = {name for name, value in own.items() if not isinstance(value, declarations)}
        settings = {*parent.parameters, *declared_properties(parent)}
        defaults = {name for name in names & settings if is_plain(own[name])}
        overridden = names.intersection(dir(parent)) - {"label", *defaults}
        if parent._lacks("now"):  # an algorithm may use that name for something else
            overridden.discard("now")
        if "claims" in own or all(name.startswith("__") for name in overridden):
            return
        if hasattr(parent, "claims"):
            cls.claims = Claims()
        if parent.named_variants and "named_variants" not in own:
            cls.named_variants = tuple(replace(it, claims=Claims()) for it in parent.named_variants)
        pulse = parent.model.pulse if hasattr(parent, "model") else None
        if pulse is not None and "model" not in own:
            uncounted = Pulse(
                pulse.period,
                pulse.timeout,
                shortest=pulse.shortest,
                quorum_window=pulse.quorum_window,
            )
            cls.model = replace(parent.model, pulse=uncounted)

    @classmethod
    def _collect_parameters(cls) -> None:
        """Replace each parameter by its default, so that nodes store only other values."""
        collect_parameters(cls)
        for variant in cls.named_variants:
            if variant.parameter not in cls.parameters:
                why = f"names {variant.parameter!r}, which is not one of its parameters"
                raise TypeError(f"{cls.__name__}.named_variants {why}")

    # -- the node ----------------------------------------------------------------------------------

    def __init__(self, view: View, **parameters: Any) -> None:
        self.view = view
        self.id: Id = view.id or 0
        self.ports = view.ports
        self.n: int = view.n or 0
        self.leader: Id | None = None
        self.epoch = 1
        self.effects: list[Effect] = []
        self.suspected: frozenset[Port] = _NOBODY
        self.armed: frozenset[str] = _NO_TIMER
        self.links = _NO_LINKS
        self.key: Key = (0, ())
        self.circle: tuple[Id, ...] = ()
        self.place = 0
        self._rng: random.Random | None = None
        # When each timer is due (in delta); None until the node reads `now`, as most never do
        self.__due: dict[str, float] | None = None
        for name, value in parameters.items():
            setattr(self, name, value)
        self.init()

    @property
    def term(self) -> int:
        """Return the current term, which is another name for `epoch`."""
        return self.epoch

    @term.setter
    def term(self, term: int) -> None:
        self.epoch = term

    @_Computed
    def now(self) -> float:
        """Return the time on the node's own clock, in delta.

        It is fixed during an event, never goes back, and has reached a timer that fires.
        """
        now = self.view.clock.read(self.view.id)
        if self.__due is None:
            timers = [effect for effect in self.effects if type(effect) is SetTimer]
            self.__due = {timer.name: now + timer.delay for timer in timers}
        return now

    @property
    def rng(self) -> random.Random:
        """Return the node's own random generator, seeded by its view."""
        if self._rng is None:
            self._rng = Node.chance(self.view.seed)
        return self._rng

    @rng.setter
    def rng(self, _: object) -> None:
        raise AttributeError("self.rng is already seeded for this trial; use it without setting it")

    # -- events ------------------------------------------------------------------------------------

    def init(self) -> None:
        """Set the initial state. Messages and timers from here wait for the node's first event."""

    def on_start(self) -> None:
        """Start an election spontaneously: the node is an initiator."""

    def on_timeout(self, name: str) -> None:
        """Handle the expiry of the timer `name`."""

    def on_suspect(self, port: Port) -> None:
        """Handle the suspicion that the node behind `port` crashed; it is in `suspected`."""

    def on_trust(self, port: Port) -> None:
        """Handle that the node behind `port` is no longer suspected."""

    def on_recover(self, record: Message | None) -> None:
        """Restart after a crash, with only the record that was saved last."""

    def state_for_next_election(self) -> dict[str, Any]:
        """Return the attributes that a one-shot algorithm keeps when it is run again, by name.

        They are set on the fresh node after its `init`. A crash loses them.
        """
        return {}

    def port_to(self, position: Position) -> Port:
        """Return this node's port to the node at `position`; for engines."""
        return next(port for port in self.ports if self.links[port][0] == position)

    def deliver(self, source: Position, port: Port, key: Key, msg: Message) -> bool:
        """Receive `msg`; called by engines.

        Returns False if it belonged to a past election and was discarded.
        """
        self._handlers[type(msg)](self, port, msg)
        return True

    def fire(self, name: str) -> None:
        """Fire the timer `name`; called by engines."""
        self.armed -= {name}
        if self.__due is not None:
            # Engines round delays to whole ns, so the clock itself may fall short of the timer
            self.view.clock.read(self.view.id, at_least=self.__due.pop(name, 0.0))
        self.on_timeout(name)

    # -- effects -----------------------------------------------------------------------------------

    def send(self, port: Port, msg: Message) -> None:
        """Send `msg` over the link `port`."""
        self.effects.append(Send(port, msg))

    def broadcast(self, msg: Message) -> None:
        """Send `msg` over every link."""
        for port in self.ports:
            self.effects.append(Send(port, msg))

    def pass_on(self, port: Port, msg: Message) -> None:
        """Forward `msg`, which came over `port`, round a bidirectional ring."""
        onward = PREVIOUS if port == NEXT else NEXT
        self.effects.append(Send(onward, msg))

    def set_timer(self, name: str, delay: float) -> None:
        """Ask for `on_timeout(name)` after `delay` (in delta)."""
        delay = checked_delay(name, delay)
        if name not in self.armed:
            self.armed |= {name}
        if self.__due is not None:
            self.__due[name] = self.view.clock.read(self.view.id) + delay
        self.effects.append(SetTimer(name, delay))

    def cancel_timer(self, *names: str) -> None:
        """Cancel the timers `names`, pending or not."""
        for name in names:
            if name in self.armed:
                self.armed -= {name}
                self.effects.append(CancelTimer(name))

    def elect(self, leader: Id, term: int = 0) -> None:
        """Follow `leader` as the leader of `term`.

        Anonymous nodes cannot name the leader: they give its distance, in hops up the ring, 0 for
        the node itself.
        """
        # The call is saved for the usual values, since each node of a simulation comes here
        if term != 0 or type(leader) is not int or not 0 <= leader < LEADERS_END:
            leader, term = checked_election(leader, term)
        if self.circle:
            leader = self.circle[self.place - leader]
        self.leader = leader
        self.effects.append(Elect(leader, term))

    def doubt(self) -> None:
        """Stop following the leader, without leaving the election."""
        if self.leader is not None:
            self.leader = None
            self.effects.append(Elect(0))

    def decline(self) -> None:
        """Decide that this node is not the leader: the other outcome of an implicit election."""
        self.leader = 0
        self.effects.append(Elect(0))

    def save(self, record: Message) -> None:
        """Write `record` to stable storage before any later `send`."""
        if type(record) is not self.record:
            name = type(record).__name__
            raise TypeError(f"it saves {name}, which is not its record; declare record = {name}")
        self.effects.append(Save(record))


NODE_NAMES = frozenset({*dir(Node), *Node.__annotations__}) - {"now"}


# Not a method, since a new name of `Node` could clash with one of a user's class
def _check_properties(cls: type[Node]) -> None:
    """Reject a property that would hide a parameter, a method, or an attribute of `Node`."""
    for name in declared_properties(cls):
        hides_method = any(callable(vars(base).get(name)) for base in cls.__mro__)
        if name in NODE_NAMES or name in cls.parameters or hides_method:
            why = f"its nodes have something else of that name; call it my_{name}"
            raise TypeError(f"{cls.__name__}.{name} cannot be a property: {why}")


class Replica(Node):
    """One of n servers that tolerate the crash of a minority: the base of quorum algorithms.

    Elections are numbered, and no server may act twice in the same one, even if it crashes in
    between. The fields of its `record` hold what it must remember. They are also attributes: `save`
    sets them, and recovery restores them.
    """

    model = Model(
        "complete",
        "partially synchronous",
        "lossy",
        "minority",
        knows=("n", "neighbours"),
        safety="ever",
    )
    # The backoff factor of the next timeout; for algorithms that call `lose_patience`
    patience: int

    def on_recover(self, record: Message | None) -> None:
        """Restore the last record after a crash, and wait for messages from the others."""
        if record is not None:
            self._hold(record)
        self.wait()

    def save(self, record: Message) -> None:
        """Write `record` to stable storage before any later `send`, and set what it names."""
        self._hold(record)
        super().save(record)

    def _hold(self, record: Message) -> None:
        """Copy the fields of a record to attributes."""
        for name in record.__struct_fields__:
            setattr(self, name, getattr(record, name))

    def wait(self) -> None:
        """Set a timer to act if nothing happens for a while."""

    def lose_patience(self) -> None:
        """Double the next timeout (exponential backoff), so that servers stop competing."""
        self.patience = min(2 * self.patience, LONGEST_WAIT)

    def server_of(self, number: int) -> Id:
        """Return the server that owns `number`, round robin in the order of ids."""
        servers = sorted((self.id, *self.ports))
        return servers[number % self.n]

    def is_majority(self, others: int) -> bool:
        """Return whether this server and `others` more form a majority."""
        return others + 1 > self.n // 2

    def trusted(self) -> int:
        """Count the other servers that are not suspected."""
        return len(self.ports) - len(self.suspected)

    def is_stranded(self) -> bool:
        """Return whether it has a leader, but suspects too many servers for a quorum."""
        return self.leader is not None and not self.is_majority(self.trusted())

    def missing(self, followers: set[Port]) -> list[Port]:
        """List the servers that are neither suspected nor among `followers`, ascending."""
        return sorted(set(self.ports) - followers - self.suspected)
