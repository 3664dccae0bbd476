"""Declare the options of an algorithm, and the properties of its nodes, in its class."""

from collections.abc import Callable, Mapping
from functools import lru_cache
from math import isfinite
from typing import Any

import msgspec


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
    """

    default: str
    accepts: str
    meaning: str
    parse: Callable[[str], Any]
    variants: tuple[str, ...] = ()
    least: float = 0
    unit_s: float | None = None


def parameter(
    default: str,
    accepts: str,
    meaning: str,
    parse: Callable[[str], Any],
    variants: tuple[str, ...] = (),
) -> Any:
    """Declare a parameter in an algorithm's class.

    It stands as the default of the attribute that will hold its value, like `field` of dataclasses.
    """
    return Parameter(default, accepts, meaning, parse, variants)


def choice(*words: str, meaning: str) -> Any:
    """Declare a parameter that is one of `words`; the first is the default."""

    def parse(text: str) -> str:
        if text not in words:
            raise ValueError(text)
        return text

    return Parameter(words[0], " or ".join(words), meaning, parse, words[1:])


def switch(meaning: str) -> Any:
    """Declare a parameter that is off (the default) or on."""

    def parse(text: str) -> bool:
        if text not in ("off", "on"):
            raise ValueError(text)
        return text == "on"

    return Parameter("off", "off or on", meaning, parse, ("on",))


def number(default: float, least: float, meaning: str) -> Any:
    """Declare a parameter that is a number of at least `least`."""

    def parse(text: str) -> float:
        value = float(text)
        if not least <= value < float("inf"):
            raise ValueError(text)
        return value

    return Parameter(f"{default:g}", f"a number >= {least:g}", meaning, parse, least=least)


def seconds(default: float, least: float, meaning: str) -> Any:
    """Declare a time of a real system in seconds. It also accepts a duration such as `500ms`."""
    return msgspec.structs.replace(number(default, least, meaning), unit_s=1.0)


def milliseconds(default: float, least: float, meaning: str) -> Any:
    """Declare a time of a real system in ms. It also accepts a duration such as `1.5s`."""
    return msgspec.structs.replace(number(default, least, meaning), unit_s=0.001)


def count(meaning: str) -> Any:
    """Declare a parameter that is a non-negative integer, 0 by default."""

    def parse(text: str) -> int:
        if int(text) < 0:
            raise ValueError(text)
        return int(text)

    return Parameter("0", "a whole number >= 0", meaning, parse)


def sides(meaning: str) -> Any:
    """Declare a parameter for the number of values that a node draws from.

    It is `n` (the default, parsed as 0), or an integer of at least 2.
    """

    def parse(text: str) -> int:
        if text == "n":
            return 0
        if int(text) < 2:
            raise ValueError(text)
        return int(text)

    return Parameter("n", "n, or a whole number >= 2", meaning, parse, ("2",))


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
    if type(default) not in (int, float) or not isfinite(default):
        raise TypeError(f"the default of per_node must be a finite number, not {default!r}")
    return NodeProperty(default, meaning)


@lru_cache(maxsize=256)
def declared_properties(node_class: type) -> Mapping[str, NodeProperty]:
    """Return the properties that a class declares or inherits, by name."""
    attributes = dict[str, object]()
    for base in reversed(node_class.__mro__):
        attributes |= vars(base)
    return {name: it for name, it in attributes.items() if isinstance(it, NodeProperty)}
