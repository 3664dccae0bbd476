"""Explain a failure by a value that the algorithm reads, but that its model does not grant.

Such a read is no error, since the code may cope with 0 or None. So only a failure gets the hint.
"""

import ast
import inspect
import textwrap
import warnings
from collections.abc import Iterator
from contextlib import suppress

from algorithms.model import Node
from bench.errors import ElectionBenchWarning
from bench.trial.guards.forbid_shared_state import list_own_classes
from bench.trial.resolve import find_algorithm, is_program, is_users_code

# The word of `knows` that grants each, and its value without that. Delays and the properties of
# neighbours raise an error of their own
GRANTED_BY = {
    "self.n": ("n", 0),
    "self.view.n": ("n", None),
    "self.view.diameter": ("diameter", None),
}
PORTS = {"port", "self.ports", "*self.ports"}
DECLARE_SYNCHRONY = (
    'an algorithm that needs a failure detector that is never wrong declares timing="synchronous"'
)


def add_knowledge_hint(failure: str, algorithm: str) -> str:
    """Append to the text of a failure what the algorithm may have to declare."""
    return "; ".join((failure, *list_knowledge_hints(algorithm)))


def warn_of_undeclared(algorithm: str) -> None:
    """Warn of what an algorithm may have to declare, after a failure that has no text."""
    for hint in list_knowledge_hints(algorithm):
        warnings.warn(f"{algorithm}: {hint}", ElectionBenchWarning, 2)


def list_timing_hints(algorithm: str, false_suspicions: int) -> list[str]:
    """Return the way out for a user's algorithm that failed after so many false suspicions."""
    if not false_suspicions or not is_users_code(algorithm):
        return []
    model = find_algorithm(algorithm).model
    # A quorum, a rerun or a heartbeat of its own has to cope with a false suspicion
    relies_on_detector = model.failures == "crash" and model.pulse is None
    return [DECLARE_SYNCHRONY] if relies_on_detector and model.timing != "synchronous" else []


def format_remedy(word: str) -> str:
    return f'add "{word}" to `knows` of its model'


def list_knowledge_hints(algorithm: str) -> Iterator[str]:
    """Yield a hint for each value that a user's class uses without declaring it."""
    if not is_users_code(algorithm) or is_program(algorithm):
        return
    node_class = find_algorithm(algorithm)
    model = node_class.model
    code = list(_walk_source(node_class))
    attributes = [it for it in code if isinstance(it, ast.Attribute)]
    assigned = {ast.unparse(it) for it in attributes if isinstance(it.ctx, ast.Store)}
    read = set(map(ast.unparse, attributes)) - assigned
    for name, (word, value) in GRANTED_BY.items():
        if name in read and word not in model.knows:
            yield f"it reads {name}, which is {value} unless you {format_remedy(word)}"
    if model.identity == "anonymous":
        if "self.id" in read:
            yield 'it reads self.id, which is 0 with identity="anonymous" in its model'
    elif "neighbours" not in model.knows and any(map(_takes_port_for_id, code)):
        yield f"a port is no id unless you {format_remedy('neighbours')}"


def _walk_source(node_class: type[Node]) -> Iterator[ast.AST]:
    for kind in list_own_classes(node_class):
        # A class that was made at run time has no source
        with suppress(OSError, TypeError, SyntaxError):
            yield from ast.walk(ast.parse(textwrap.dedent(inspect.getsource(kind))))


def _takes_port_for_id(code: ast.AST) -> bool:
    """Return whether an expression elects a port, or ranks ports together with the node's id."""
    match code:
        case ast.Call(func=ast.Attribute(attr="elect"), args=[ast.Name("port"), *_]):
            return True
        case ast.Compare() | ast.Set() | ast.List() | ast.Call(func=ast.Name("max" | "min")):
            operands = set(map(ast.unparse, ast.iter_child_nodes(code)))
            return "self.id" in operands and not PORTS.isdisjoint(operands)
    return False
