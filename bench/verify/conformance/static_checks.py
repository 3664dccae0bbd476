"""Check an algorithm's declarations and source code without running it."""

import ast
import inspect
import re
import sys
import textwrap
from collections.abc import Iterator
from pathlib import Path

from algorithms.model import Message, Node
from bench.oracle.checked_simulation import raise_nonconforming
from bench.oracle.theorem_check import Runner
from bench.trial.guards.forbid_shared_state import list_own_classes
from bench.trial.resolve import is_users_code
from bench.trial.scenario import find_algorithm
from bench.trial.undeclared_knowledge import format_remedy

# Each opens a line of a comment or a docstring, beside the code that it describes
LABELS = ("References", "Beyond the model", "Model", "Guarantees", "Complexity")
# A file may instead have all of these in its module's docstring
DOCSTRING_HEADINGS = (
    "Model",
    "Guarantees",
    "Messages",
    "Complexity",
    "Beyond the model",
    "References",
)
IMPURE_MODULES = {  # modules that give access to a clock, I/O, unseeded randomness or the engines
    *("asyncio", "bench", "datetime", "multiprocessing", "os", "secrets", "signal"),
    *("socket", "subprocess", "threading", "time", "uuid"),
}
ENGINE_ONLY_ATTRIBUTES = {"links", "key", "circle", "place"}  # which engines keep on a node

# -- what the class says -------------------------------------------------------------------------


def check_declaration(algorithm: str, engine: Runner) -> None:
    """Check that the class declares all that it must, without contradictions.

    If a module of the suite holds a single algorithm, it must also document it.
    """
    node_class = find_algorithm(algorithm)
    wrong = [*find_declaration_errors(node_class)]
    if hasattr(node_class, "claims"):
        wrong += find_bound_errors(node_class)
    if not is_users_code(algorithm) and is_only_algorithm_in_module(node_class):
        wrong += find_documentation_errors(node_class)
    if wrong:
        hint = "declare the assumptions and guarantees (algorithms/model.py)"
        raise_nonconforming(wrong[0], hint, algorithm)


def find_documentation_errors(node_class: type[Node]) -> Iterator[str]:
    """Yield what the file of an algorithm does not explain."""
    module = sys.modules[node_class.__module__]
    docstring = f"\n{module.__doc__ or ''}"
    if all(f"\n{heading}" in docstring for heading in DOCSTRING_HEADINGS):
        return
    source = inspect.getsource(module)
    for label in LABELS:
        if not re.search(rf"^[ #]*{label}:", source, re.MULTILINE):
            yield f"its file lacks a comment that begins with `{label}:`"
    for message in node_class.messages:
        if not message.__doc__:
            yield f"its message {message.__name__} lacks a docstring"


def is_only_algorithm_in_module(node_class: type[Node]) -> bool:
    """Return whether an algorithm is the only one that its module defines."""
    name = node_class.__module__
    classes = [it for it in vars(sys.modules[name]).values() if inspect.isclass(it)]
    own = [it for it in classes if it.__module__ == name and issubclass(it, Node)]
    return own == [node_class]


# One condition for each thing that a class could declare, and no engine could use
def find_declaration_errors(node_class: type[Node]) -> Iterator[str]:
    """Yield the errors in the declared model, messages and parameters.

    Errors that already prevent the creation of the class are not looked for.
    """
    model = node_class.model
    if model.identity == "anonymous":
        has_distances = "ring" in model.topology or model.election == "implicit"
        if not has_distances or "neighbours" in model.knows:
            needs = "they need a ring, and must not know their neighbours"
            yield f"anonymous nodes elect by distance, so {needs}"
    messages = node_class.messages
    if len({message.__name__ for message in messages}) < len(messages):
        yield "two messages have the same name"
    for message in messages:
        if not (issubclass(message, Message) and message.__struct_config__.frozen):
            yield f"{message.__name__} is not a frozen Message"
    for name, parameter in node_class.parameters.items():
        for text in (parameter.default, *parameter.variants):
            try:
                parameter.parse(text)
            except ValueError:
                yield f"parameter {name} does not accept its own value {text!r}"


def find_bound_errors(node_class: type[Node]) -> Iterator[str]:
    """Yield the errors in the declared bounds."""
    claims = node_class.claims
    for which, bounds in (("all", claims.all), ("one", claims.one)):
        formulas = (bounds.best.value, bounds.mean.value, bounds.worst.value)
        for n in (2, 3, 5, 8, 16):
            values = [value(n, n) for value in formulas if value]
            if values != sorted(values):
                found = f"best, mean, worst = {values} at n = {n}"
                yield f"claims.{which} has {found}, which do not ascend"


# -- what the source says ------------------------------------------------------------------------


def imported_modules(source: str) -> set[str]:
    """Return the names of the modules that a source imports, also inside functions.

    Relative names keep their dots.
    """
    found = set[str]()
    for node in ast.walk(ast.parse(source)):
        if isinstance(node, ast.Import):
            found.update(alias.name for alias in node.names)
        elif isinstance(node, ast.ImportFrom):
            found.add("." * node.level + (node.module or ""))
    return found


def check_imports(algorithm: str, engine: Runner) -> None:
    """Check that no file of the algorithm's classes imports a clock or I/O."""
    for kind in list_own_classes(find_algorithm(algorithm)):
        module = sys.modules[kind.__module__]
        for name in sorted(imported_modules(inspect.getsource(module))):
            if name.split(".")[0] in IMPURE_MODULES:
                what = f"{Path(inspect.getfile(module)).name} imports {name}"
                hint = "draw from self.rng, wait with set_timer, and communicate with send"
                raise_nonconforming(what, hint, algorithm)


def check_knowledge(algorithm: str, engine: Runner) -> None:
    """Check that the algorithm reads only what its model grants.

    It may read n only if that is known, an id only if nodes have one, and never the attributes that
    engines keep on a node.
    """
    node_class = find_algorithm(algorithm)
    hidden = set(ENGINE_ONLY_ATTRIBUTES)
    if "n" not in node_class.model.knows:
        hidden.add("n")
    if node_class.model.identity == "anonymous":
        hidden |= {"id", "leader"}
    own = node_class.__mro__[: node_class.__mro__.index(Node)]
    for cls in own:
        source = textwrap.dedent(inspect.getsource(cls))
        for name in find_self_attributes(source):
            if name in hidden:
                what = f"it reads self.{name}, which its model does not grant"
                remedy = format_remedy(name) if name == "n" else "declare it in model"
                raise_nonconforming(what, f"{remedy}, or do without", algorithm)


def find_self_attributes(source: str) -> Iterator[str]:
    """Yield the attributes of `self` that a source uses."""
    for node in ast.walk(ast.parse(source)):
        match node:
            case ast.Attribute(value=ast.Name("self"), attr=name):
                yield name
