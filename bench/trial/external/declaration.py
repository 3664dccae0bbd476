"""Parse the first line of an external program, which declares its algorithm.

The declaration uses the terms of `algorithms/model.py`.
"""

from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from itertools import chain
from typing import Any, cast

import msgspec

from algorithms import ALGORITHMS, model
from algorithms.model import (
    Announcement,
    Arrangement,
    Claims,
    Message,
    Model,
    Parameter,
    Periodic,
    Pulse,
)
from bench.trial.external.declared_claims import DeclaredClaims, count_function
from bench.trial.external.process import quote
from bench.trial.inherited_claims import adapt_claims

PROTOCOL_VERSION = 1  # a program of an older version stays valid

Time = float | dict[str, float]  # in delta: a number, or a sum of parameters, each times a factor
Scalar = None | bool | int | float | str
# What a field of a message may hold: lists may hold lists, up to three levels
Value = Scalar | tuple[Scalar | tuple[Scalar | tuple[Scalar, ...], ...], ...]


class Heartbeats(msgspec.Struct, forbid_unknown_fields=True):
    """`Pulse` as data."""

    period: Time
    timeout: Time
    messages: str | None = None  # per period, as a formula
    shortest: Time | None = None

    def make_pulse(self) -> Pulse:
        """Convert the heartbeats to a `Pulse`."""
        fields: dict[str, Any] = {name: make_time(time) for name, time in self.times.items()}
        if self.messages is not None:
            fields["messages"] = count_function(self.messages)
        return Pulse(**fields)

    @property
    def times(self) -> dict[str, Time]:
        """Return the times that are declared, by field."""
        times = {"period": self.period, "timeout": self.timeout, "shortest": self.shortest}
        return {name: time for name, time in times.items() if time is not None}


class Assumptions(msgspec.Struct, forbid_unknown_fields=True):
    """`Model` as data."""

    topology: str
    timing: str
    channels: str
    failures: str
    identity: str = "unique"
    knows: tuple[str, ...] = ()
    start: str = "any"
    safety: str = "instant"
    pulse: Heartbeats | None = None
    election: str = "explicit"
    max_id: int | str | None = None

    def __post_init__(self) -> None:
        self.make_model()  # it raises a ValueError for any other word
        if "delays" in self.knows:
            raise ValueError("knows cannot be 'delays': only a class in Python can read them")

    def make_model(self) -> Model:
        """Convert the assumptions to a `Model`."""
        words: dict[str, Any] = {word: getattr(self, word) for word in self.__struct_fields__}
        if self.pulse:
            words["pulse"] = self.pulse.make_pulse()
        return Model(**words)


class Option(msgspec.Struct, forbid_unknown_fields=True):
    """`Parameter` as data: a number of at least `least`, one of `choices`, or true or false."""

    default: bool | float | str
    meaning: str = ""
    least: float = 0
    choices: tuple[str, ...] = ()
    variants: tuple[str, ...] = ()  # other values for which the claimed counts hold, too


class Declaration(msgspec.Struct, forbid_unknown_fields=True):
    """What a program says first."""

    protocol: int  # its version
    model: Assumptions
    messages: dict[str, tuple[str, ...]]  # the fields of each kind
    announcements: tuple[str, ...] = ()  # the kinds that announce an outcome
    periodic: tuple[str, ...] = ()  # those that are sent forever
    parameters: dict[str, Option] = {}
    # Its own claims, or the algorithm of the suite whose theorem it claims
    claims: str | DeclaredClaims | None = None
    random: bool = False  # whether it draws random numbers, and needs a seed for them
    label: str = ""  # its name in reports


# -- what a program says -------------------------------------------------------------------------


def read_declaration(line: bytes) -> Declaration:
    """Parse a program's first line, or raise a ValueError that says what is wrong."""
    try:
        declared = msgspec.json.decode(line, type=Declaration)
    except msgspec.ValidationError as error:
        wrong = str(error).replace(" - at `$.", ", in `")
        raise ValueError(f"its declaration is wrong: {wrong}") from None
    except msgspec.DecodeError:
        instead = "not JSON that declares the algorithm"
        raise ValueError(f"its first line is {quote(line)}, {instead}") from None
    if not 1 <= declared.protocol <= PROTOCOL_VERSION:
        speaks = f"it speaks version {declared.protocol} of the protocol"
        raise ValueError(f"{speaks}; this suite speaks 1 to {PROTOCOL_VERSION}")
    if declared.periodic and declared.model.pulse is None:
        why = f"{declared.periodic[0]} is periodic, so no trial would end"
        raise ValueError(f"its declaration is wrong: {why}; give its model a pulse")
    for wrong in find_mistakes(declared):
        raise ValueError(f"its declaration is wrong: {wrong}")
    return declared


def find_mistakes(declared: Declaration) -> Iterator[str]:
    """Describe the invalid names in a declaration."""
    kinds = declared.messages
    special = declared.announcements + declared.periodic
    yield from find_unknown("announcements or periodic", special, kinds)
    pulse = declared.model.pulse
    if pulse is not None:
        for time in pulse.times.values():
            if isinstance(time, dict):
                yield from find_unknown("pulse", time, declared.parameters)
    if isinstance(declared.claims, str):
        yield from find_unknown("claims", [declared.claims], ALGORITHMS)
    elif declared.claims is not None:
        yield from find_unknown("a message in claims", declared.claims.named_kinds, kinds)

    fields = chain.from_iterable(kinds.values())
    for name in (*kinds, *fields, *declared.parameters):
        if not name.isidentifier() or name.startswith("_"):
            yield f"{name!r} is not a name; use letters and digits"
    if not kinds:
        yield "it has no messages"


def find_unknown(where: str, texts: Iterable[str], known: Collection[str]) -> Iterator[str]:
    """Describe references to names that do not exist."""
    for text in texts:
        if text not in known:
            yield f"{where} cannot be {text!r}; choose from {', '.join(known)}"


# -- the same as an algorithm in Python ----------------------------------------------------------


def make_kinds(declared: Declaration) -> tuple[type[Message], ...]:
    """Create the message classes that a program declares."""
    kinds = []
    for kind, names in declared.messages.items():
        base = Message
        if kind in declared.announcements:
            base = Announcement
        elif kind in declared.periodic:
            base = Periodic
        fields = [(name, Value) for name in names]
        made = msgspec.defstruct(
            kind, fields, bases=(base,), frozen=True, gc=False, forbid_unknown_fields=True
        )
        kinds.append(cast(type[Message], made))
    return tuple(kinds)


def make_parameter(option: Option) -> Parameter:
    """Create the parameter for a declared option."""
    default = option.default
    made: Parameter
    if isinstance(default, bool):
        switch = model.switch(option.meaning)
        made = msgspec.structs.replace(switch, default="on" if default else "off")
    elif isinstance(default, str):
        others = [word for word in option.choices if word != default]
        made = model.choice(default, *others, meaning=option.meaning)
    else:
        made = model.number(default, option.least, option.meaning)
    return msgspec.structs.replace(made, variants=option.variants)


def make_time(time: Time) -> Callable[[Mapping[str, Any]], float]:
    """Convert a declared time to a function of the parameters."""
    if isinstance(time, dict):
        return lambda parameters: sum(factor * parameters[name] for name, factor in time.items())
    return lambda parameters: time


def make_claims(declared: Declaration, kinds: tuple[type[Message], ...]) -> Claims:
    """Create a program's claims from a theorem of the suite or from formulas.

    Without either, only a baseline can gate its message counts.
    """
    claimed = declared.claims or DeclaredClaims()
    if isinstance(claimed, str):
        parameters = {name: make_parameter(it) for name, it in declared.parameters.items()}
        return adapt_claims(borrow_theorem(claimed, kinds), ALGORITHMS[claimed], parameters)
    return claimed.make_claims(kinds)


def borrow_theorem(algorithm: str, kinds: tuple[type[Message], ...]) -> Claims:
    """Adapt the theorem of a built-in algorithm to a program with these message `kinds`."""
    node_class = ALGORITHMS[algorithm]
    theorem = node_class.claims
    defaults = {name: it.parse(it.default) for name, it in node_class.parameters.items()}

    def fill(claim: Any) -> Any:
        """Wrap a claim so that missing parameters take the original's defaults."""
        if claim is None:
            return None

        def about(arrangement: Arrangement) -> Any:
            parameters = defaults | dict(arrangement.parameters)
            return claim(msgspec.structs.replace(arrangement, parameters=parameters))

        return about

    names = ("messages", "exact", "ranges", "epochs", "leader", "depth")
    functions = {name: fill(getattr(theorem, name)) for name in names}
    drawn = None
    if theorem.drawn is not None:
        drawn = next((kind for kind in kinds if kind.__name__ == theorem.drawn.__name__), None)
    return msgspec.structs.replace(theorem, **functions, drawn=drawn)
