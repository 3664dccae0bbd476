"""Declare the options of an algorithm, and the properties of its nodes, in its class."""

import re
from collections.abc import Callable, Mapping
from contextlib import suppress
from functools import lru_cache
from math import isfinite
from typing import Any

import msgspec

DURATION = re.compile(r"[\d.]+ ?[nuµm]?s")


class Parameter(msgspec.Struct, frozen=True):
    """An option of an algorithm, declared as an attribute of its class.

    For example, `timeout: float = number(5, 1, "how long to wait")`.

    Attributes:
        default: as text.
        accepts: what it accepts, in words.
        meaning: what it means.
        parse: its value from a text; raises ValueError for a text that is not accepted.
        variants: other values whose counts the theorem also gives.
        least: the minimum of a number.
        unit_s: the seconds for which a 1 stands; None if it is no time, or a multiple of delta.
        measured: the value, as text, with which `make bench` and a run without a profile measure
            the algorithm; None if that is the default.
    """

    default: str
    accepts: str
    meaning: str
    parse: Callable[[str], Any]
    variants: tuple[str, ...] = ()
    least: float = 0
    unit_s: float | None = None
    measured: str | None = None

    def __post_init__(self) -> None:
        if self.measured is None:
            return
        text = str(self.measured)  # users write `measured=2`, as they do the default
        msgspec.structs.force_setattr(self, "measured", text)
        try:
            self.parse(text)
        except ValueError:
            problem = f"measured cannot be {self.measured!r}"
            raise TypeError(f"{problem}; the parameter accepts {self.accepts}") from None

    def with_default(self, value: object) -> "Parameter":
        """Return it with a value, or the text of one, as its default.

        A class that chooses a value is also measured with that value.

        Raises:
            ValueError: if it does not accept that value.
        """
        if value == self.parse(self.default):
            return msgspec.structs.replace(self, measured=None) if self.measured else self
        text = format_default(value)
        with suppress(ValueError):
            if self.parse(text) == value or isinstance(value, str):
                # The old default is a variant now
                known = (self.default, *self.variants) if self.variants else ()
                variants = tuple(dict.fromkeys(known))
                return msgspec.structs.replace(self, default=text, variants=variants, measured=None)
        problem = f"cannot be {value!r}; it accepts {self.accepts}"
        if DURATION.fullmatch(text) and type(self.parse(self.default)) is float:
            problem += f"; only --param takes a duration such as {text}"
        raise ValueError(problem)


def format_default(value: object) -> str:
    """Return the text that stands for a value in a `Parameter`."""
    if isinstance(value, bool):
        return "on" if value else "off"
    return str(value)


def is_plain(value: object) -> bool:
    """Return whether a class attribute is a mere value: no declaration, method or property."""
    return not isinstance(value, Parameter) and not hasattr(value, "__get__")


def collect_parameters(cls: Any) -> None:
    """Fill `parameters` of a new class, and leave each default in place of its declaration.

    A plain value that hides a parameter, in the class or in a mixin, is its new default.

    Raises:
        TypeError: if the parameter does not accept that value.
    """
    parameters: dict[str, Parameter] = dict(cls.parameters)
    for base in reversed(cls.__mro__):
        collected = vars(base).get("parameters", {})
        for name, value in vars(base).items():
            if isinstance(value, Parameter):
                parameters[name] = value
            elif name in collected:
                parameters[name] = collected[name]
            elif name in parameters and is_plain(value) and getattr(cls, name) is value:
                parameters[name] = _set_default(parameters[name], value, f"{base.__name__}.{name}")
    for name, declared in parameters.items():
        is_new = declared is not cls.parameters.get(name)
        if is_new or isinstance(getattr(cls, name, None), Parameter):
            setattr(cls, name, declared.parse(declared.default))
    cls.parameters = parameters


def collect_assigned(cls: Any) -> None:
    """Take what was assigned after the class statement, as in `Mine.timeout = 50`, as defaults.

    Raises:
        TypeError: if a parameter does not accept its value.
    """
    for name, declared in cls.parameters.items():
        value = getattr(cls, name)
        # Other objects may differ from their default only because each is parsed anew
        differs = isinstance(value, int | float | str) and value != declared.parse(declared.default)
        # An assigned default still replaces the measured value of a base class
        is_inherited = any(_declares(base, name, declared) for base in cls.__bases__)
        if differs or (is_inherited and name in vars(cls)):
            changed = _set_default(declared, value, f"{cls.__name__}.{name}")
            cls.parameters = {**cls.parameters, name: changed}
            setattr(cls, name, changed.parse(changed.default))


def _declares(cls: type, name: str, declared: Parameter) -> bool:
    return getattr(cls, "parameters", {}).get(name) is declared


def _set_default(declared: Parameter, value: object, attribute: str) -> Parameter:
    try:
        return declared.with_default(value)
    except ValueError as error:
        raise TypeError(f"{attribute} {error}") from None


def parameter(  # noqa: PLR0913 (the fields of a `Parameter`)
    default: str,
    accepts: str,
    meaning: str,
    parse: Callable[[str], Any],
    variants: tuple[str, ...] = (),
    measured: str | None = None,
) -> Any:
    """Declare a parameter in an algorithm's class.

    It stands as the default of the attribute that will hold its value, like `field` of dataclasses.
    """
    return Parameter(default, accepts, meaning, parse, variants, measured=measured)


def choice(*words: str, meaning: str, measured: str | None = None) -> Any:
    """Declare a parameter that is one of `words`; the first is the default."""

    def parse(text: str) -> str:
        if text not in words:
            raise ValueError(text)
        return text

    return Parameter(words[0], " or ".join(words), meaning, parse, words[1:], measured=measured)


def switch(meaning: str, measured: str | None = None) -> Any:
    """Declare a parameter that is off (the default) or on."""

    def parse(text: str) -> bool:
        if text not in ("off", "on"):
            raise ValueError(text)
        return text == "on"

    return Parameter("off", "off or on", meaning, parse, ("on",), measured=measured)


def number(default: float, least: float, meaning: str, measured: str | None = None) -> Any:
    """Declare a parameter that is a number of at least `least`."""

    def parse(text: str) -> float:
        value = float(text)
        if not least <= value < float("inf"):
            raise ValueError(text)
        return value

    accepts = f"a number >= {least:g}"
    return Parameter(f"{default:g}", accepts, meaning, parse, least=least, measured=measured)


def seconds(default: float, least: float, meaning: str) -> Any:
    """Declare a time of a real system in seconds. It also accepts a duration such as `500ms`."""
    return msgspec.structs.replace(number(default, least, meaning), unit_s=1.0)


def milliseconds(default: float, least: float, meaning: str) -> Any:
    """Declare a time of a real system in ms. It also accepts a duration such as `1.5s`."""
    return msgspec.structs.replace(number(default, least, meaning), unit_s=0.001)


def count(meaning: str, measured: str | None = None) -> Any:
    """Declare a parameter that is a non-negative integer, 0 by default."""

    def parse(text: str) -> int:
        if int(text) < 0:
            raise ValueError(text)
        return int(text)

    return Parameter("0", "a whole number >= 0", meaning, parse, measured=measured)


def sides(meaning: str, measured: str | None = None) -> Any:
    """Declare a parameter for the number of values that a node draws from.

    It is `n` (the default, parsed as 0), or an integer of at least 2.
    """

    def parse(text: str) -> int:
        if text == "n":
            return 0
        if int(text) < 2:
            raise ValueError(text)
        return int(text)

    return Parameter("n", "n, or a whole number >= 2", meaning, parse, ("2",), measured=measured)


class NodeProperty(msgspec.Struct, frozen=True):
    """A number that each node has its own value of; `per_node` declares it."""

    default: float
    meaning: str

    def __get__(self, node: object, owner: type) -> float:
        """Return the default. Engines set a node's own value, which takes precedence."""
        return self.default


def per_node(default: float, meaning: str) -> Any:
    """Declare a number that each node has its own value of, such as the charge of its battery.

    After `battery = per_node(100, "charge in percent")`, a node reads `self.battery`. The values
    come from `--property` or from the graph; without any, each node has the default.
    """
    if not is_number(default):
        raise TypeError(f"the default of per_node must be a finite number, not {default!r}")
    return NodeProperty(default, meaning)


def is_number(value: Any) -> bool:
    return type(value) in (int, float) and isfinite(value)


def declared_properties(node_class: type) -> Mapping[str, NodeProperty]:
    """Return the properties that a class declares or inherits, by name.

    A plain value that hides one is its new default.

    Raises:
        TypeError: if that is not a finite number.
    """
    return _collect_properties(node_class)


def forget_properties() -> None:
    """Let `declared_properties` read each class again, since an attribute was set."""
    _collect_properties.cache_clear()


@lru_cache(maxsize=256)
def _collect_properties(node_class: type) -> Mapping[str, NodeProperty]:
    properties = dict[str, NodeProperty]()
    for base in reversed(node_class.__mro__):
        for name, value in vars(base).items():
            if isinstance(value, NodeProperty):
                properties[name] = value
            elif name not in properties:
                continue
            elif not is_plain(value) or name in vars(base).get("parameters", ()):
                del properties[name]
            elif is_number(value):
                properties[name] = NodeProperty(value, properties[name].meaning)
            else:
                raise TypeError(f"{base.__name__}.{name} cannot be {value!r}; it accepts a number")
    return properties
