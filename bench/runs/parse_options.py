"""Parse each option of `run` by itself, before any engine sees it. Many stay text once checked.

`BadInputError` names the first invalid option.
"""

import re
from collections.abc import Callable, Iterable, Mapping
from random import Random
from typing import Any, NamedTuple, cast

import bench.services as services
from algorithms import ALGORITHMS
from algorithms.model import Node
from bench._support.text_files import split_list
from bench.engines.base.clock import Clock
from bench.engines.base.options import Assignment, Options, check_assignments, check_topology
from bench.errors import BadInputError, reading
from bench.run_options import RUN_OPTIONS, name_flag
from bench.runs.added_algorithms import find_added
from bench.runs.engine_registry import ENGINES
from bench.trial.algorithm_names import canonical_name, canonical_spelling
from bench.trial.failure_detector import parse_detector, split_detectors
from bench.trial.faults.parser import Fault, Faults, list_delays, parse_fault, parse_faults
from bench.trial.loader.infer_class_name import add_class_name
from bench.trial.network.latency import (
    collect_measurements,
    make_link_sampler,
    seconds,
)
from bench.trial.network.topology import check_topology_name
from bench.trial.properties import format_properties, parse_properties
from bench.trial.resolve import Configurable

AUTO = "auto"  # as a detector: `perfect` for the faults that it can report, and else `heartbeat`


def split_words(value: Any) -> list[str]:
    """Split a list or a comma-separated string into stripped words."""
    words = value if isinstance(value, (list, tuple)) else split_list(str(value))
    return [str(word).strip() for word in words]


def read_words(options: Mapping[str, Any], option: str) -> list[str]:
    """Return the words of an option, or an empty list if it is missing or empty."""
    value = options.get(option)
    if value in (None, "", (), []):
        return []
    return split_words(value)


def parse_int(option: str, text: object, least: int) -> int:
    """Parse an integer option that must be at least `least`."""
    try:
        value = int(str(text))
    except ValueError:
        several = "; write for example 4,8,16" if option == "nodes" else ""
        raise BadInputError(f"--{option}: {text!r} is not a whole number{several}") from None
    if len(str(text)) > 1 and str(text).startswith("0"):  # 4,096 would be two sizes, 4 and 96
        advice = "commas separate numbers, so write 4096 and not 4,096"
        raise BadInputError(f"--{option}: {text!r} begins with 0; {advice}")
    if value < least:
        raise BadInputError(f"--{option}: {value} is too small; it must be at least {least}")
    return value


def read_algorithms(value: Any, known: Iterable[str] = ALGORITHMS) -> tuple[str, ...]:
    """Return the algorithms in a list, without duplicates and spelled as in the catalogue.

    `all` stands for every built-in algorithm, and `lcr` for those of `algorithms/lcr.py`.
    """
    names: list[str] = []
    for word in split_words(value):
        if word == "all":
            names.extend(ALGORITHMS)
        else:
            names += find_added(word) or [add_class_name(canonical_spelling(word, known))]
    found: dict[str, str] = {}
    for name in names:
        found.setdefault(canonical_name(name), name)
    return tuple(found.values())


def read_topology(options: Mapping[str, Any], node_classes: Mapping[str, type[Node]]) -> str:
    """Parse `--topology` for a command that knows its algorithms."""
    topology = parse_options({"topology": options.get("topology", "grid")})["topology"]
    check_topology(topology, node_classes)
    return topology


def read_initiators(
    options: Mapping[str, Any], node_classes: Mapping[str, type[Node]], usual: str = "all"
) -> str:
    """Parse `--initiators` for a command that knows its algorithms."""
    initiators = parse_options({"initiators": options.get("initiators", usual)})["initiators"]
    if initiators in ("all", usual):
        return initiators
    for name, node_class in node_classes.items():
        if node_class.model.start == "all":
            reason = f"all nodes of {name} start at the same time"
            raise BadInputError(f"--initiators: {reason}; leave this option out")
    return initiators


def parse_assignments(value: str | Iterable[object]) -> tuple[Assignment, ...]:
    """Parse a list of `algorithm.name=value`, or one string with commas between them."""
    if isinstance(value, str):
        # A comma that no assignment follows separates values
        value = filter(None, re.split(r",(?=[^,]*=)", value))
    assignments = []
    for word in map(str, value):
        target, equals, text = map(str.strip, word.partition("="))
        owner, dot, name = target.rpartition(".")
        if not equals or not dot:
            raise BadInputError(f"--param: {word!r} is not of the form algorithm.name=value")
        assignments.append(Assignment(owner, name, text))
    return tuple(assignments)


def collect_parameters(
    words: Iterable[str | Assignment], node_classes: Mapping[str, type[Configurable]]
) -> dict[str, dict[str, str]]:
    """Validate words like `bully.coordinator=lower`, and group them by algorithm and name."""
    return check_assignments(parse_assignments(words), node_classes)


class Option(NamedTuple):
    """How one option is written and parsed."""

    parse: Callable[[Any], Any]  # may raise ValueError, which is then prefixed with the option
    schema: Any  # the types that a profile may use, for msgspec
    example: str  # in TOML


def _parse_list(value: Any) -> str:
    return ",".join(split_words(value))


def _parse_integers(option: str, value: Any, least: int) -> list[int]:
    words = read_words({option: value}, option)
    return [parse_int(option, word, least) for word in words]


def parse_names(value: Any) -> tuple[str, ...]:
    words = read_words({"algorithms": value}, "algorithms")
    return read_algorithms(words, known_names(words))


def parse_ids(value: Any) -> tuple[str, ...]:
    text = _parse_list(value)
    is_named = text.replace(",", "").isalpha()  # or else it lists the ids of one arrangement
    return tuple(dict.fromkeys(text.split(","))) if is_named else (text,)


def parse_initiators(value: Any) -> str:
    text = _parse_list(value)
    if not text:
        raise ValueError("no node would start; write all, one, random:K or positions")
    return text


def parse_engine(value: Any) -> str:
    return canonical_spelling(str(value), ENGINES)


def parse_clock(value: Any) -> str:
    text = str(value).strip().lower()
    if text not in list(Clock):
        raise ValueError(f"{value!r} is not a clock; write {' or '.join(Clock)}")
    return text


def parse_sizes(value: Any) -> tuple[int, ...]:
    return tuple(dict.fromkeys(_parse_integers("nodes", value, 1)))


def parse_dead(value: Any) -> tuple[int, ...]:
    return tuple(sorted(set(_parse_integers("dead", value, 0))))


def parse_plans(value: Any) -> tuple[Faults, ...]:
    plans = tuple(parse_faults(_parse_list(value)))
    for plan in plans:
        collect_measurements(list_delays(plan))
    return plans


def parse_topology(value: Any) -> str:
    check_topology_name(str(value))
    return str(value)


def parse_detectors(value: Any) -> tuple[str, ...]:
    if value == AUTO:
        return (AUTO,)
    detectors = split_detectors(_parse_list(value))
    for detector in detectors:
        parse_detector(detector, 1.0)
    return tuple(detectors)


def parse_latency(value: Any) -> str:
    make_link_sampler(str(value), 1.0, Random(0))
    return str(value)


def parse_loss(value: Any) -> Fault | None:
    return parse_fault(f"loss:{value}") if value != "" else None


def parse_cores(value: Any) -> str:
    text = str(value)
    if text not in ("", "each") and not re.fullmatch("[1-9][0-9]{0,8}", text):
        raise ValueError(f"{text!r} is not a number of cores; write for example 2, or each")
    return text


def normalize_properties(value: Any) -> str:
    """Return `--property` in the one spelling that a run stores."""
    with reading("--property"):
        return format_properties(parse_properties(_parse_list(value)))


def parse_switch(value: Any) -> bool:
    if str(value).lower() not in ("true", "false"):
        raise ValueError(f"{value!r} is neither true nor false")
    return str(value).lower() == "true"


def parse_time(value: Any) -> str:
    """Return a duration as text, or `auto`."""
    text = str(value)
    try:
        if text != "auto" and seconds(text) <= 0:
            raise ValueError("it must be longer than 0")
    except ValueError as error:
        raise ValueError(f"{error}, or auto") from None
    return text


def parse_trials(value: Any) -> int:
    return parse_int("trials", value, least=1)


def parse_seed(value: Any) -> int:
    return parse_int("seed", value, least=0)


def parse_text(value: Any) -> str:
    return str(value)


# The options that flags, profiles and `api.run` share, each with the parser that it names
OPTIONS = {
    name: Option(globals()[it.value.parser], it.value.schema, it.value.example)
    for name, it in RUN_OPTIONS.items()
    if it.value
}


def parse_options(given: Mapping[str, Any]) -> Options:
    """Validate and convert options, keyed by long name, each a string, a number or a list."""
    parsed = {}
    for name, value in given.items():
        with reading(name_flag(name)):
            parsed[name] = OPTIONS[name].parse(value)
    return cast(Options, parsed)


def known_names(words: Iterable[str] | None = None) -> list[str]:
    """Return the names of all algorithms, recipes and real systems.

    If all `words` are algorithms or files, return only algorithms: importing the adapters would
    slow down every run.
    """
    if words is not None and all(map(_needs_no_adapter, words)):
        return [*ALGORITHMS]
    return [*ALGORITHMS, *services.list_recipes(), *services.list_systems()]


def _needs_no_adapter(word: str) -> bool:
    return word == "all" or ".py" in word or is_algorithm(word)


def is_algorithm(word: str) -> bool:
    """Return whether a word names a built-in algorithm."""
    return canonical_spelling(word, ALGORITHMS) in ALGORITHMS
