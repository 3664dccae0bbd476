"""Parse and format faults. A ValueError says what is wrong with a text, and what is accepted."""

import random
import re
from collections.abc import Callable, Mapping
from functools import cache
from typing import Any, NoReturn

import msgspec

from bench.errors import ElectionBenchError
from bench.trial.faults.catalogue import CRASH_TIMINGS, FAULTS, WHEN, fault, list_forms
from bench.trial.faults.cut_shapes import EVERY
from bench.trial.faults.plan import SIDES, Leader, NamedNodes, NodeAt, Target
from bench.trial.faults.whom import ALL, LEADER, Whom, list_leader_and_followers, parse_whom
from bench.trial.network.latency import is_model, make_link_sampler, seconds
from bench.trial.network.partial_connectivity import PATTERNS

LINK_FAULTS = ("delay", "loss", "drift", "duplicate", "reorder", "slow", "write")
LEADER_CRASHES = ("leader-crash", "crash-recover")  # short forms of `crash:leader`


class WhomError(ElectionBenchError, ValueError):
    """A fault cannot hit the nodes or links that it names; the message says what it can."""


class Fault(msgspec.Struct, frozen=True):
    """A fault with its parameters."""

    name: str  # a key of `FAULTS`
    parameters: dict[str, str] = {}  # texts by name; a parameter without a name is stored under ""

    @property
    def form(self) -> fault:
        """Return its entry in the catalogue."""
        return choose_form(self.name, tuple(self.parameters))

    @property
    def is_every_cut(self) -> bool:
        return self.name == "cut" and self.parameters.get("") == EVERY

    @property
    def is_steady(self) -> bool:
        """Return whether it changes links, disks or clocks throughout, and hits no node."""
        return self.name in LINK_FAULTS and not self.form.settled

    @property
    def values(self) -> dict[str, Any]:
        """Return the parsed parameters: times in seconds, positions as `NodeAt`."""
        keys = tuple(self.parameters)
        return {key: read_value(self.name, key, self.parameters[key], keys) for key in keys}

    @property
    def with_defaults(self) -> "Fault":
        """Return it with the default of each parameter that it lacks."""
        return Fault(self.name, self.form.defaults | self.parameters)

    @property
    def whom(self) -> Whom:
        """Return the nodes and links that it names."""
        if "followers" in self.parameters:
            return Whom(list_leader_and_followers(self.values["followers"]))
        key = "" if self.name in ("crash", "pause", "cut") else "on"
        return parse_whom(self.parameters.get(key, ""))

    @property
    def covers(self) -> str:
        """Return which algorithms must tolerate it, as its entry in the catalogue says."""
        covers = self.form.covers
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
    "clock-drift": "drift",
    "clock-skew": "clock",
    "drop": "loss",
    "follower-crash": "crash:f1",
    "freeze": "pause",
    "hang": "pause",
    "isolate": "partition",
    "kill": "leader-crash",
    "latency": "delay",
    "netsplit": "partition",
    "packet-loss": "loss",
    "power-cut": "power-loss",
    "random-crash": "crash:random=K",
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
# Words that mean the same within any of these names
SAME_WORDS = {
    "backend": "service",
    "failure": "crash",
    "kill": "crash",
    "lost": "loss",
    "pauses": "pause",
}
MISSPELLING_CUTOFF = 0.75  # at difflib's 0.6, any two names that begin with `leader-` are alike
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


def read_nodes(text: str) -> Target:
    """Parse the nodes that crash or pause, such as `leader/f1`."""
    whom = parse_whom(text)
    if whom.links:
        raise WhomError(f"that is a link; name nodes, as in leader/f1, or write cut:{text}")
    if text == LEADER:
        return Leader()
    return NamedNodes(whom.nodes) if whom.nodes and not text.isdigit() else read_node(text)


def read_cut(text: str) -> str:
    """Check the links of a cut, and return them."""
    if ALL in parse_whom(text).nodes:
        why = "the nodes of a cut keep their links to each other"
        raise WhomError(f"{why}; write cut:all-all to take every link down")
    return text


# The parser of each placeholder, and which values it accepts
PLACEHOLDERS: dict[str, tuple[Read, Accepts]] = {
    "COUNT": (int, lambda value: 0 <= value <= 1_000_000),  # a sweep may begin with 0
    "DRIFT": (read_fraction, lambda value: 0 <= value < 1),
    "FACTOR": (float, lambda value: 0 < value <= 1e6),
    "FRACTION": (read_fraction, lambda value: 0 <= value <= 1),  # a sweep may begin with 0
    "K": (int, lambda value: value >= 1),
    "KIND": (str, str.isidentifier),
    # A file is read where the option enters: a stored fault may name one that is gone
    "LATENCY": (str, lambda it: not is_model(it) or make_link_sampler(it, 1.0, random.Random(0))),
    "LINKS": (read_cut, lambda it: it in (*PATTERNS, EVERY) or parse_whom(it).words),
    "NODES": (read_nodes, lambda it: not isinstance(it, NodeAt) or it.position >= 0),
    "PERIOD": (seconds, lambda value: value >= 0.001),
    "POSITION": (read_node, lambda node: node.position >= 0),
    "PROBABILITY": (read_fraction, lambda value: 0 < value <= 1),
    "RATE": (float, lambda value: 0 < value <= 1000),
    "SHARE": (read_fraction, lambda value: 0 < value <= 1),
    "SIDE": (str, lambda value: value in SIDES),
    "TIME": (seconds, lambda value: True),
    "WHOM": (str, lambda it: parse_whom(it).words),
}
# The same in words, where the meaning of the fault does not say it
ACCEPTED = {
    "COUNT": "a whole number from 0 to 1000000",
    "DRIFT": "at least 0 and below 1, as in 0.1 or 10%",
    "FACTOR": "a number above 0, and at most 1000000",
    "FRACTION": "from 0 to 1, as in 0.1 or 10%",
    "K": "a whole number of at least 1",
    "LATENCY": "a duration with a unit, or a distribution, as in 5ms or uniform:1ms:9ms",
    "PERIOD": "a duration with a unit, from 1ms to a day, as in 500ms or 30s",
    "POSITION": "a whole number, counted from 0",
    "PROBABILITY": "above 0 and at most 1, as in 0.1 or 10%",
    "RATE": "a number above 0, and at most 1000",
    "SHARE": "above 0 and at most 1, as in 0.1 or 10%",
    "TIME": "a duration with a unit, of at most a day, as in 500ms or 30s",
}


@cache
def choose_form(name: str, keys: tuple[str, ...]) -> fault:
    """Return the form of a fault that takes the most of these parameters."""
    return max(list_forms(name), key=lambda form: len(form.parameters.keys() & keys))


@cache
def read_value(name: str, key: str, text: str, keys: tuple[str, ...] = ()) -> Any:
    """Parse one of a fault's parameters `keys`; raise ValueError if it is not accepted."""
    choices = choose_form(name, keys or (key,)).parameters[key]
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
    if "," in name:
        refuse_comma(text)
    words = rest.split(",") if rest else []
    has_timing = "when" in get_fault(name).parameters
    pairs = [split_parameter(word, has_timing) for word in words]
    keys = tuple(key for key, _ in pairs)
    kind = choose_form(name, keys)
    known = kind.parameters
    write = f"write {kind.syntax} ({kind.meaning})"
    write += "".join(f", or {it.syntax}" for it in list_forms(name) if it is not kind)
    parameters: dict[str, str] = {}
    for word, (key, value) in zip(words, pairs, strict=True):
        if key not in known:
            if name in LEADER_CRASHES and key in ("followers", "at", "for"):
                write = f"write crash:leader{WHEN}, as in crash:leader,{word}"
            raise ValueError(f"{name} does not take {word!r}; {write}")
        if key in parameters:
            raise ValueError(f"{text!r} gives {key or name} twice; {write}")
        try:
            read_value(name, key, value, keys)
        except WhomError as error:
            raise ValueError(f"{name} cannot take {word!r}: {error}") from None
        except ValueError:
            reason = describe_placeholder(known[key][-1])
            raise ValueError(f"{name} cannot take {word!r}{reason}; {write}") from None
        parameters[key] = value
    if kind.default is not None and "" not in parameters:
        parameters = {"": kind.default} | parameters
    if not is_complete(kind.syntax, parameters):
        raise ValueError(f"{text!r} lacks a parameter or has one too many; {write}")
    check_followers(text, parameters)
    return Fault(name, parameters)


def check_followers(text: str, parameters: Mapping[str, str]) -> None:
    """Raise ValueError if a number of followers stands beside other nodes than the leader."""
    if "followers" in parameters and parameters[""] != LEADER:
        advice = f"write crash:leader,followers={parameters['followers']}, or name each node"
        raise ValueError(f"{text!r} counts followers, which crash with the leader; {advice}")


def refuse_comma(text: str) -> NoReturn:
    """Raise ValueError for a fault that has a comma after its name, such as `pause,for=1s`."""
    meant = parse_fault(text.replace(",", ":", 1))  # any other mistake is reported first
    raise ValueError(f"{text!r} needs a colon after its name; write {meant}")


def describe_placeholder(word: str) -> str:
    """Return a clause that says what a placeholder accepts, or an empty string."""
    return f": {word} is {ACCEPTED[word]}" if word in ACCEPTED else ""


def split_parameter(word: str, has_timing: bool) -> tuple[str, str]:
    """Return the key and the value of a parameter; a fault that `has_timing` takes `before`."""
    key, equals, value = word.partition("=")
    if equals:
        return key, value
    return ("when" if has_timing and word in CRASH_TIMINGS else ""), word


def get_fault(name: str) -> fault:
    """Return the named kind of fault, or raise ValueError with the alternatives."""
    if name in FAULTS:
        return FAULTS[name]
    if parse_whom(name).roles:
        raise ValueError(f"no fault {name!r}; a slash joins nodes or links, as in crash:leader/f1")
    near = guess_name(name.lower())
    if near is None:
        hint = f"choose from {', '.join(FAULTS)}"
    elif near in OUTCOMES:
        hint = f"that is an outcome, which {OUTCOMES[near]} may cause"
    else:
        meant = SYNONYMS.get(near, near)
        hint = f"did you mean {FAULTS[meant].syntax if meant in FAULTS else meant}?"
    raise ValueError(f"no fault {name!r}; {hint}")


def guess_name(typed: str) -> str | None:
    """Return the fault, synonym or outcome that an unknown name may stand for.

    That is the longest one whose words were all typed, in any order. Letters alone would take
    `leader-pause` for `leader-crash`.
    """
    from difflib import get_close_matches  # node processes never need it

    names = [*FAULTS, *SYNONYMS, *OUTCOMES]
    # A `node` is no misspelt `none`
    vocabulary = [*"-".join(names).split("-"), *SAME_WORDS, "node"]

    def read_words(name: str) -> set[str]:
        words = list[str]()
        for word in re.findall(r"[a-z]+", name):
            words += get_close_matches(word, vocabulary, 1, MISSPELLING_CUTOFF)
        return {SAME_WORDS.get(word, word) for word in words}

    if typed in names:
        return typed
    given = read_words(typed)
    if covered := [name for name in names if read_words(name) <= given]:
        return max(covered, key=lambda name: (name.count("-"), len(name)))
    return next(iter(get_close_matches(typed, names, 1, MISSPELLING_CUTOFF)), None)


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


def list_steady_delays(faults: Faults) -> list[str]:
    """Return the latencies that `delay` faults add to every hop of a trial."""
    return list_delays(tuple(one for one in faults if one.is_steady))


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
