"""Resolve an algorithm's name to its class, and parse its parameters."""

import importlib
import sys
from collections.abc import Iterable, Mapping
from contextlib import suppress
from functools import cache
from typing import Any, ClassVar, Protocol

from msgspec.structs import replace

from algorithms import ALGORITHMS
from algorithms.effects import Segment
from algorithms.model import NamedVariant, Node, Parameter, Periodic
from algorithms.parameter import declared_properties
from bench._support.exec_errors import explain_format
from bench._support.host.marks import warn_if_marks_fail
from bench._support.host.platforms import HAS_FORK, NEEDS_FORK
from bench.errors import LoadError
from bench.trial.inherited_claims import inherit_claims
from bench.trial.loader.added_files import find_added_file, list_added_files
from bench.trial.loader.infer_class_name import (
    HOW_TO_WRITE,
    explain_classless,
    has_directory,
    split_name,
)
from bench.trial.loader.origin import Origin, find_origin, is_built_in, origins
from bench.trial.loader.user_classes import check_source, forget_changed, load_class
from bench.trial.properties import check_column

# The RNGs besides `rng` that a user's code names, such as `random`; by the name of the algorithm
SHARED_RNGS: dict[str, list[Any]] = {}
# The names of users' algorithms in whose messages a tuple or a set could arrive as a list
LOOSELY_TYPED = set[str]()


def is_users_code(name: str) -> bool:
    """Return whether a name refers to user code."""
    return ":" in name or has_directory(name) or name.endswith(".toml")


def needs_trust(name: str) -> bool:
    """Return whether code that a stored run names may be loaded only if a command names it, too.

    The files in the checkout's `algorithms/` need no trust, since `make bench` runs them anyway.
    """
    return is_users_code(name) and find_added_file(name) not in list_added_files()


def is_program(name: str) -> bool:
    """Return whether a name is the path of an external program."""
    _, its_class = split_name(name)
    return has_directory(name) and not its_class and not name.endswith(".toml")


def runs_asyncio(node_class: type[Node]) -> bool:
    """Return whether a class runs the program of an `AsyncioNode`."""
    return node_class.__module__ == "bench.trial.aio.node"  # without importing asyncio


@cache
def find_algorithm(name: str) -> type[Node]:
    """Return the class of an algorithm.

    The name is one of the catalogue, `path/to/file.py:Class`, `package.module:Class` or the path of
    a program. For an unknown name, raise a ValueError that suggests the nearest.
    """
    if name in ALGORITHMS:
        return ALGORITHMS[name]
    if is_program(name) and HAS_FORK:
        from bench.trial.external.node import load_program  # most runs need none

        origin = find_origin(name)
        if origin is None:
            return load_program(name)  # which says what is missing
        origin.check()
        program = load_program(name)
        origins[name] = origin
        return program
    if ":" not in name or is_program(name):
        if name.endswith(".py"):
            check_source(name)
            raise ValueError(explain_classless(name))
        if is_program(name):
            raise ValueError(f"{name} is a program, and {NEEDS_FORK}; name a file.py:Class")
        unfit = explain_format(name)
        raise ValueError(unfit or f"no algorithm {name!r}; {suggest_algorithm(name)}")
    written: type = prepare_class(name)
    return _derive_variant(written, select_variant(written, {}))


def load_node_classes(names: Iterable[str]) -> dict[str, type[Node]]:
    """Return the class of each name that is an algorithm, and not a real system or a mistake."""
    found = {}
    for name in names:
        with suppress(ValueError):
            found[name] = find_algorithm(name)
    return found


def select_variant(node_class: type[Node], texts: Mapping[str, str]) -> NamedVariant | None:
    """Return the named variant that these parameters select, if any."""
    for variant in node_class.named_variants:
        default = node_class.parameters[variant.parameter].default
        if texts.get(variant.parameter, default) == variant.value:
            return variant
    return None


def find_variant(name: str, texts: Mapping[str, str]) -> type[Node]:
    """Return the class of an algorithm, with the label, model and claims for these parameters."""
    node_class = find_algorithm(name)
    variant = select_variant(node_class, texts)
    if variant is select_variant(node_class, {}):
        return node_class
    written: type = getattr(node_class, "_as_written", node_class)
    return _derive_variant(written, variant)


@cache
def _derive_variant(node_class: type[Node], variant: NamedVariant | None) -> type[Node]:
    """Return a class with the model and the claims for its defaults, and for a named variant.

    If it declares others, the result is a subclass that runs the same code.
    """
    claims = variant.claims if variant else getattr(node_class, "claims", None)
    if claims is None:
        return node_class
    adapted = inherit_claims(node_class, claims)
    if variant is None and adapted is claims:
        return node_class
    declared: dict[str, object] = {
        "__module__": node_class.__module__,
        "__qualname__": node_class.__qualname__,
        "__doc__": node_class.__doc__,
        "_as_written": node_class,
        "model": variant.model if variant else node_class.model,
        "claims": adapted,
    }
    if variant and variant is not select_variant(node_class, {}):
        declared["label"] = variant.label
        # As its default, the value is no deviation from the theorem
        parameter = node_class.parameters[variant.parameter]
        declared[variant.parameter] = replace(parameter, default=variant.value)
    derived: type[Node] = type(node_class.__name__, (node_class,), declared)
    # A new class collects its handlers again, without what was wrapped around them since
    derived._handlers = node_class._handlers
    return derived


def list_origins(names: Iterable[str]) -> tuple[Origin, ...]:
    """Return the origins of the user's algorithms among `names`, for another process to adopt."""
    own = [name for name in names if name in origins or not is_built_in(name)]
    return tuple(filter(None, map(find_origin, own)))


def suggest_algorithm(name: str) -> str:
    """Suggest what to write instead of an unknown name."""
    from difflib import get_close_matches  # node processes never need it

    known = list(dict.fromkeys([*ALGORITHMS, *(file.stem for file in list_added_files())]))
    if name in known:
        return f"algorithms/{name}.py defines no subclass of Node"
    near = get_close_matches(name, known, 1)
    if near:
        return f"did you mean {near[0]!r}?"
    return f"choose {', '.join(known)}, path/to/file.py:Class or ./program"


def prepare_class(name: str) -> type[Node]:
    """Load a user's class, check it, and keep its nodes apart."""
    found = load_class(name)
    if not issubclass(found, Node):
        raise ValueError(f"{name!r} is no subclass of Node; {HOW_TO_WRITE}")
    if hasattr(found, "own_modules"):
        from bench.trial.aio.adapter import AsyncioNode  # most runs need none
        from bench.trial.aio.node import make_node_class

        if issubclass(found, AsyncioNode):
            # Each node has a machine of its own, so none of the guards below applies
            return make_node_class(name, found)
    if not hasattr(found, "model"):
        raise ValueError(f"{name!r} declares no system model; add: model = Model(...)")
    from bench.trial.guards.detect_nondeterminism import check_determinism  # most runs need none
    from bench.trial.guards.forbid_shared_state import isolate_nodes
    from bench.trial.guards.message_copy import has_undeclared_parts
    from bench.trial.guards.redirect_rngs import draw_from_own_rng
    from bench.trial.guards.seed_rngs import load_numpy_random

    check_pulse(name, found)
    for declared in declared_properties(found):
        check_column(declared)
    isolate_nodes(found)
    warn_if_marks_fail()  # no built-in algorithm starts a process
    if name in origins:
        load_numpy_random(origins[name].files)
    rngs = check_determinism(found)
    if rngs:
        SHARED_RNGS[name] = rngs
        draw_from_own_rng(found, rngs)
    if any(map(has_undeclared_parts, filter(None, (*found.messages, found.record)))):
        LOOSELY_TYPED.add(name)
    return found


def check_pulse(name: str, node_class: type[Node]) -> None:
    """Refuse a class with heartbeats that no engine would expect."""
    kinds = node_class.messages
    periodic = [kind.__name__ for kind in kinds if issubclass(kind, Periodic | Segment)]
    if periodic and node_class.model.pulse is None:
        why = f"{periodic[0]} is periodic, so no trial would end"
        hint = "add to its model: pulse=Pulse(period=lambda p: 2, timeout=lambda p: 8), in delta"
        raise LoadError(f"cannot load {name!r}: {why}; {hint}")


def refresh() -> None:
    """Let the next run use the code of users' algorithms as it is now."""
    if forget_changed():
        forget_loaded()


def forget_loaded() -> None:
    """Let each name be resolved again when it is next used."""
    importlib.invalidate_caches()
    load_class.cache_clear()
    SHARED_RNGS.clear()
    LOOSELY_TYPED.clear()
    find_algorithm.cache_clear()
    _derive_variant.cache_clear()
    programs = sys.modules.get("bench.trial.external.node")
    if programs is not None:
        programs.forget()


class Configurable(Protocol):
    """A class that declares parameters: an algorithm, or the adapter of a real system."""

    parameters: ClassVar[Mapping[str, Parameter]]


def parse_parameters(node_class: type[Configurable], texts: dict[str, str]) -> dict[str, Any]:
    """Parse all parameters of an algorithm or adapter, filling in defaults.

    Raise a ValueError for an unknown parameter or an invalid value.
    """
    parameters = node_class.parameters
    for name in texts:
        if name not in parameters:
            choice = f"choose from {', '.join(parameters)}" if parameters else "it has none"
            raise ValueError(f"no parameter {name!r}; {choice}")
    parsed = {}
    for name, parameter in parameters.items():
        text = texts.get(name, parameter.default)
        try:
            parsed[name] = parameter.parse(text)
        except ValueError:
            accepts = parameter.accepts
            raise ValueError(f"{name} cannot be {text!r}; it accepts {accepts}") from None
    return parsed
