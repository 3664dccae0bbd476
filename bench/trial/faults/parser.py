"""Parse and format faults. A ValueError says what is wrong with a text, and what is accepted."""

import random
import re
from collections.abc import Callable, Mapping
from functools import cache
from typing import Any

import msgspec

from bench.trial.faults.catalogue import CRASH_TIMINGS, FAULTS, fault
from bench.trial.faults.plan import SIDES, Leader, NodeAt
from bench.trial.network.latency import is_model, make_link_sampler, seconds
from bench.trial.network.partial_connectivity import is_partial


class Fault(msgspec.Struct, frozen=True):
    """A fault with its parameters."""

    name: str  # a key of `FAULTS`
    parameters: dict[str, str] = {}  # texts by name; a parameter without a name is stored under ""

    @property
    def values(self) -> dict[str, Any]:
        """Return the parsed parameters: times in seconds, positions as `NodeAt`."""
        return {key: read_value(self.name, key, text) for key, text in self.parameters.items()}

    @property
    def covers(self) -> str:
        """Return which algorithms must tolerate it, as its entry in the catalogue says."""
        covers = FAULTS[self.name].covers
        if isinstance(covers, str):
            return covers
        return covers[self.parameters[""]]

    def __str__(self) -> str:
        if not self.parameters:
            return self.name
        # A parameter without a name is written without the equals sign
        words = [f"{name}={text}".removeprefix("=") for name, text in self.parameters.items()]
        return f"{self.name}:{','.join(words)}"


Faults = tuple[Fault, ...]  # that happen in one trial
# What users may type instead of a fault's name. These only give a suggestion
SYNONYMS = {
    "backend-crash": "service-crash",
    "backend-partition": "service-cut",
    "backend-pause": "service-pause",
    "clock-skew": "clock",
    "drop": "loss",
    "freeze": "pause",
    "hang": "pause",
    "isolate": "partition",
    "kill": "leader-crash",
    "latency": "delay",
    "netsplit": "partition",
    "packet-loss": "loss",
    "restart": "crash-recover",
    "shutdown": "leader-leave",
    "sigkill": "leader-crash",
    "sigstop": "pause",
    "sigterm": "leader-leave",
}
# Outcomes that users may type as a fault, and the faults that provoke them
OUTCOMES = {
    "failover": "-f leader-crash",
    "split-brain": "-f partition or -f pause",
    "stale-leader": "-f partition or -f pause",
}
Read = Callable[[str], Any]
Accepts = Callable[[Any], object]


def read_fraction(text: str) -> float:
    """Parse a fraction such as 0.05 or 5%."""
    if text.endswith("%"):
        return float(text.removesuffix("%")) / 100
    return float(text)


def read_node(text: str) -> NodeAt:
    """Parse a position such as 3."""
    return NodeAt(int(text))


# The parser of each placeholder, and which values it accepts
PLACEHOLDERS: dict[str, tuple[Read, Accepts]] = {
    "FACTOR": (float, lambda value: 0 < value <= 1e6),
    "K": (int, lambda value: value >= 1),
    "KIND": (str, str.isidentifier),
    # A file is read where the option enters: a stored fault may name one that is gone
    "LATENCY": (str, lambda it: not is_model(it) or make_link_sampler(it, 1.0, random.Random(0))),
    "LINKS": (str, is_partial),
    "PERIOD": (seconds, lambda value: value >= 0.001),
    "POSITION": (read_node, lambda node: node.position >= 0),
    "PROBABILITY": (read_fraction, lambda value: 0 < value <= 1),
    "RATE": (float, lambda value: 0 < value <= 1000),
    "SHARE": (read_fraction, lambda value: 0 < value <= 1),
    "SIDE": (str, lambda value: value in SIDES),
    "TIME": (seconds, lambda value: True),
}


@cache
def read_value(name: str, key: str, text: str) -> Any:
    """Parse a fault's parameter, or raise ValueError if the fault does not accept it."""
    choices = FAULTS[name].parameters[key]
    if text in choices and text not in PLACEHOLDERS:
        return Leader() if text == "leader" else text
    for choice in choices:
        if choice in PLACEHOLDERS:
            read, accepts = PLACEHOLDERS[choice]
            value = read(text)
            if accepts(value):
                return value
    raise ValueError(text)


def parse_fault(text: str) -> Fault:
    """Parse one fault, such as `crash:random=2,within=5ms` or `pause:leader,for=200ms`."""
    name, _, rest = text.partition(":")
    kind = get_fault(name)
    known = kind.parameters
    write = f"write {kind.syntax} ({kind.meaning})"
    parameters: dict[str, str] = {}
    words = rest.split(",") if rest else []
    for word in words:
        key, equals, value = word.partition("=")
        if not equals:
            key, value = "", word
            if word in CRASH_TIMINGS and "when" in known:
                key = "when"
        if key not in known:
            raise ValueError(f"{name} does not take {word!r}; {write}")
        if key in parameters:
            raise ValueError(f"{text!r} gives {key or name} twice; {write}")
        try:
            read_value(name, key, value)
        except ValueError:
            raise ValueError(f"{name} cannot take {word!r}; {write}") from None
        parameters[key] = value
    if kind.default is not None and "" not in parameters:
        parameters = {"": kind.default} | parameters
    if not is_complete(kind.syntax, parameters):
        raise ValueError(f"{text!r} lacks a parameter or has one too many; {write}")
    return Fault(name, parameters)


def get_fault(name: str) -> fault:
    """Return the named kind of fault, or raise ValueError with the alternatives."""
    if name in FAULTS:
        return FAULTS[name]
    from difflib import get_close_matches  # node processes never need it

    hint = f"choose from {', '.join(FAULTS)}"
    for near in get_close_matches(name.lower(), [*FAULTS, *SYNONYMS, *OUTCOMES], 1):
        if near in OUTCOMES:
            hint = f"that is an outcome, which {OUTCOMES[near]} may cause"
        else:
            hint = f"did you mean {FAULTS[SYNONYMS.get(near, near)].syntax}?"
    raise ValueError(f"no fault {name!r}; {hint}")


def is_complete(syntax: str, parameters: Mapping[str, str]) -> bool:
    """Return whether each required parameter is given, and only one of alternatives."""
    without_brackets = re.sub(r"\[.*?\]", "", syntax)
    _, _, needed = without_brackets.partition(":")
    groups = needed.split(",") if needed else []
    for group in groups:
        names = re.findall(r"(\w+)=", group) or [""]
        if len(parameters.keys() & names) != 1:
            return False
    return True


@cache
def parse_joined(text: str) -> Faults:
    """Parse the faults of one trial, such as `leader-crash+loss:0.05`."""
    faults = tuple(parse_fault(word.strip()) for word in text.split("+"))
    if len(faults) > 1 and Fault("none") in faults:
        raise ValueError("none cannot be combined with other faults")
    return faults


def format_joined(faults: Faults) -> str:
    """Format faults as the text that `parse_joined` reads."""
    return "+".join(map(str, faults))


def list_delays(faults: Faults) -> list[str]:
    """Return the latencies of the `delay` faults."""
    return [one.parameters[""] for one in faults if one.name == "delay"]


def parse_faults(text: str) -> list[Faults]:
    """Parse comma-separated plans; a parameter after a comma joins the fault before it."""
    plans: list[str] = []
    for word in map(str.strip, text.split(",")):
        is_parameter = re.match(r"\w+=", word) or word in CRASH_TIMINGS
        if plans and is_parameter:
            plans[-1] += "," + word
        else:
            plans.append(word)
    return [parse_joined(plan) for plan in plans]
