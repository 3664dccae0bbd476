"""Parse the options of `run` into typed values, once, before any engine sees them.

`BadInputError` names the first invalid option.
"""

import os
import re
from collections.abc import Callable, Collection, Container, Iterable, Mapping, Sequence
from functools import partial
from pathlib import PurePath
from random import Random
from typing import Any, NamedTuple, TypedDict, cast

from algorithms import ALGORITHMS
from algorithms.model import Node
from bench.errors import BadInputError, reading
from bench.trial.failure_detector import parse_detector, split_detectors
from bench.trial.faults.parser import Faults, format_joined, list_delays, parse_fault, parse_faults
from bench.trial.loader.infer_class_name import add_class_name, split_name
from bench.trial.loader.origin import is_path
from bench.trial.network.latency import collect_measurements, make_link_sampler, seconds
from bench.trial.network.topology import GRAPHS, names_graph
from bench.trial.resolve import Configurable, is_users_code
from bench.trial.scenario import is_program, parse_parameters

# -- words -----------------------------------------------------------------------------------------


def split_words(value: Any) -> list[str]:
    """Split a list or a comma-separated string into stripped words."""
    words = value if isinstance(value, (list, tuple)) else str(value).split(",")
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


def read_time(options: Mapping[str, Any], option: str) -> str:
    """Return a duration option as text, or `auto`."""
    text = str(options.get(option, "auto"))
    if text == "auto":
        return text
    try:
        if seconds(text) <= 0:
            raise ValueError("it must be longer than 0")
    except ValueError as error:
        raise BadInputError(f"--{option}: {error}, or auto") from None
    return text


# -- names of algorithms ---------------------------------------------------------------------------


def normalize_name(name: str) -> str:
    """Drop case and separators, so that spellings of one name compare equal."""
    return re.sub(r"[-_ –]", "", name).lower()


def canonical_spelling(word: str, known: Iterable[str]) -> str:
    """Return the known name that `word` spells, such as `chang_roberts` for `Chang-Roberts`.

    Return `word` itself if no name matches, or several do.
    """
    names = list(known)
    meant = [name for name in names if normalize_name(name) == normalize_name(word)]
    if word in names or len(meant) != 1:
        return word
    return meant[0]


def canonical_name(name: str) -> str:
    """Return one name for all paths to an algorithm, such as `./a.py:Mine` and `a.py`."""
    path, its_class = split_name(add_class_name(name))
    if not path.endswith(".py") and not is_program(name):
        return name
    place = os.path.realpath(path)
    return f"{place}:{its_class}" if its_class else place


def canonical_names(names: Iterable[str]) -> set[str]:
    return {canonical_name(name) for name in names}


def select_algorithms(word: str, names: Collection[str]) -> list[str]:
    """Return those `names` of a stored run that a word of `--algorithms` means.

    The run may come from another directory, and its files may be gone. So if no path is the same,
    it is enough that one ends as the other does.
    """
    if word == "all":
        return [name for name in names if name in ALGORITHMS]
    spelled = canonical_name(canonical_spelling(word, names))
    same = [name for name in names if canonical_name(name) == spelled]
    if same or not (is_users_code(word) or word.endswith(".py")):
        return same
    return [name for name in names if is_users_code(name) and _ends_alike(word, name)]


def _ends_alike(word: str, name: str) -> bool:
    """Return whether two files or modules end alike, and have one class unless `word` has none."""
    place, its_class = split_name(word)
    other, other_class = split_name(name)
    pairs = zip(reversed(_split_place(place)), reversed(_split_place(other)), strict=False)
    return its_class in ("", other_class) and all(ours == theirs for ours, theirs in pairs)


def _split_place(place: str) -> list[str]:
    """Split `proj/ring.py` and `proj.ring` into the same parts."""
    if not is_path(place):
        return place.split(".")
    return [part for part in PurePath(place.removesuffix(".py")).parts if part != os.pardir]


def read_algorithms(value: Any, known: Iterable[str] = ALGORITHMS) -> tuple[str, ...]:
    """Return the algorithms in a list, without duplicates and spelled as in the catalogue.

    `all` stands for every built-in algorithm.
    """
    names: list[str] = []
    for word in split_words(value):
        if word == "all":
            names.extend(ALGORITHMS)
        else:
            names.append(add_class_name(canonical_spelling(word, known)))
    found: dict[str, str] = {}
    for name in names:
        found.setdefault(canonical_name(name), name)
    return tuple(found.values())


# -- options that depend on the algorithms ---------------------------------------------------------


def read_topology(options: Mapping[str, Any], node_classes: Mapping[str, type[Node]]) -> str:
    """Return the name of the graph, which applies only to algorithms for arbitrary graphs."""
    with reading("--topology"):
        topology = _parse_topology(options.get("topology", "grid"))
    users = ("any", "tree") if topology == "tree" or topology not in GRAPHS else ("any",)
    has_use = any(node_class.model.topology in users for node_class in node_classes.values())
    if topology != "grid" and not has_use:
        own = f"{next(iter(node_classes))} has its own topology"
        raise BadInputError(f"--topology: {own}; this option is only for algorithms on any graph")
    return topology


def read_initiators(
    options: Mapping[str, Any], node_classes: Mapping[str, type[Node]], usual: str = "all"
) -> str:
    """Return which nodes start the election.

    The option is refused for algorithms whose nodes all start simultaneously.
    """
    initiators = ",".join(split_words(options.get("initiators", usual)))
    if not initiators:
        hint = "write all, one, random:K or positions"
        raise BadInputError(f"--initiators: no node would start; {hint}")
    if initiators in ("all", usual):
        return initiators
    for name, node_class in node_classes.items():
        if node_class.model.start == "all":
            reason = f"all nodes of {name} start at the same time"
            raise BadInputError(f"--initiators: {reason}; leave this option out")
    return initiators


# -- parameters ------------------------------------------------------------------------------------


class Assignment(NamedTuple):
    """One `--param`, such as `bully.coordinator=lower`."""

    owner: str  # the algorithm, as it was typed
    name: str
    text: str  # the value, or several with commas between them

    def __str__(self) -> str:
        return f"{self.owner}.{self.name}={self.text}"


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


def group_parameters(
    assignments: Iterable[Assignment], algorithms: Iterable[str]
) -> dict[str, dict[str, str]]:
    """Return the values by algorithm and name. Each parameter may have only one."""
    parameters: dict[str, dict[str, str]] = {}
    known = {canonical_name(name): name for name in algorithms}
    for assignment in assignments:
        owner, name, text = assignment
        algorithm = known.get(canonical_name(owner))
        if algorithm is None:
            reason = f"is for {owner!r}, which is not among --algorithms"
            raise BadInputError(f"--param: {str(assignment)!r} {reason}")
        other = parameters.setdefault(algorithm, {}).setdefault(name, text)
        if other != text:
            both = f"{owner}.{name} is given twice, as {other!r} and {text!r}"
            raise BadInputError(f"--param: {both}; give only one")
    return parameters


def collect_parameters(
    words: Iterable[str | Assignment], node_classes: Mapping[str, type[Configurable]]
) -> dict[str, dict[str, str]]:
    """Validate words like `bully.coordinator=lower`, and group them by algorithm and name."""
    parameters = group_parameters(parse_assignments(words), node_classes)
    for algorithm, node_class in node_classes.items():
        with reading(f"--param: {algorithm}"):
            parse_parameters(node_class, parameters.get(algorithm, {}))
    return parameters


# -- all options of `run`, in one pass -------------------------------------------------------------


class Options(TypedDict, total=False):
    """The options of `run` that were given, as validated values. `parse_options` makes them.

    To add an option, add a key here, a line to `OPTIONS`, the field of `Settings` that stores it,
    and a keyword of `bench.api.run`. Profiles then accept it, too.
    """

    algorithms: tuple[str, ...]
    nodes: tuple[int, ...]
    faults: tuple[Faults, ...]
    engine: str
    trials: int
    seed: int
    ids: str
    initiators: str
    within_model: bool
    even_phases: bool
    independent_faults: bool
    dead: tuple[int, ...]
    topology: str
    detector: str  # one, or a list for `split_detectors`
    latency: str
    loss: str
    delta: str
    horizon: str
    cores: str
    costs: str
    project: bool
    param: tuple[Assignment, ...]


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


def _parse_names(value: Any) -> tuple[str, ...]:
    return tuple(read_words({"algorithms": value}, "algorithms"))


def _parse_sizes(value: Any) -> tuple[int, ...]:
    return tuple(dict.fromkeys(_parse_integers("nodes", value, 1)))


def _parse_dead(value: Any) -> tuple[int, ...]:
    return tuple(sorted(set(_parse_integers("dead", value, 0))))


def _parse_plans(value: Any) -> tuple[Faults, ...]:
    plans = tuple(parse_faults(_parse_list(value)))
    for plan in plans:
        collect_measurements(list_delays(plan))
    return plans


def _parse_topology(value: Any) -> str:
    if not names_graph(str(value)):
        known = f"{', '.join(GRAPHS)}, or list the links, as in 0-1/1-2/0-2"
        raise ValueError(f"no topology {str(value)!r}; choose from {known}")
    return str(value)


def _parse_detectors(value: Any) -> str:
    detectors = split_detectors(_parse_list(value))
    for detector in detectors:
        parse_detector(detector, 1.0)
    return ",".join(detectors)


def _parse_latency(value: Any) -> str:
    make_link_sampler(str(value), 1.0, Random(0))
    return str(value)


def _parse_loss(value: Any) -> str:
    if value != "":
        parse_fault(f"loss:{value}")
    return str(value)


def _parse_cores(value: Any) -> str:
    text = str(value)
    if text not in ("", "each") and not re.fullmatch("[1-9][0-9]{0,8}", text):
        raise ValueError(f"{text!r} is not a number of cores; write for example 2, or each")
    return text


def _parse_switch(value: Any) -> bool:
    if str(value).lower() not in ("true", "false"):
        raise ValueError(f"{value!r} is neither true nor false")
    return str(value).lower() == "true"


def _parse_time(option: str, value: Any) -> str:
    return read_time({option: value}, option)


_WORDS = str | list[str]
_NUMBERS = int | str | list[int | str]
OPTIONS = {
    "algorithms": Option(_parse_names, _WORDS, '["bully", "ring"]'),
    "nodes": Option(_parse_sizes, _NUMBERS, "[4, 8]"),
    "faults": Option(_parse_plans, _WORDS, '"none,leader-crash"'),
    "engine": Option(str, str, '"simulate"'),
    "trials": Option(partial(parse_int, "trials", least=1), int | str, "20"),
    "seed": Option(partial(parse_int, "seed", least=0), int | str, "1"),
    "ids": Option(_parse_list, _NUMBERS, '"random"'),
    "initiators": Option(_parse_list, _NUMBERS, '"one"'),
    "within_model": Option(_parse_switch, bool, "true"),
    "even_phases": Option(_parse_switch, bool, "false"),
    "independent_faults": Option(_parse_switch, bool, "true"),
    "dead": Option(_parse_dead, _NUMBERS, "[0]"),
    "topology": Option(_parse_topology, _WORDS, '"torus"'),
    "detector": Option(_parse_detectors, _WORDS, '["perfect", "heartbeat"]'),
    "latency": Option(_parse_latency, _NUMBERS, '"5ms"'),
    "loss": Option(_parse_loss, float | str | list[float | str], "0.02"),
    "delta": Option(partial(_parse_time, "delta"), _WORDS, '"50ms"'),
    "horizon": Option(partial(_parse_time, "horizon"), str, '"30s"'),
    "cores": Option(_parse_cores, _NUMBERS, '"each"'),
    "costs": Option(str, str, '"results/latest"'),
    "project": Option(_parse_switch, bool, "true"),
    "param": Option(parse_assignments, _WORDS, '["raft.timeout=50ms,100ms"]'),
}


def parse_options(given: Mapping[str, Any]) -> Options:
    """Validate and convert options, keyed by long name, each a string, a number or a list."""
    parsed = {}
    for name, value in given.items():
        with reading(f"--{name}"):
            parsed[name] = OPTIONS[name].parse(value)
    return cast(Options, parsed)


def read_common(options: Options, plans: Sequence[Faults], profile: str) -> dict[str, Any]:
    """Return the fields of `Settings` that every engine supports."""
    names = ("algorithms", "nodes", "engine", "trials", "seed", "horizon")
    faults = tuple(dict.fromkeys(map(format_joined, plans)))
    return pick_options(options, names) | {"faults": faults, "profile": profile}


def pick_options(options: Options, names: Container[str]) -> dict[str, Any]:
    """Return those of the named options that were given."""
    return {name: value for name, value in options.items() if name in names}
