"""Format a call of `run` as Python code, which a manifest stores in place of a command line."""

import ast
from collections.abc import Mapping
from contextlib import suppress
from pathlib import PurePath

from bench._support.shared_paths import share_data
from bench.trial.loader.name_classes import name_class

# In place of a call that cannot be written down; earlier versions stored it for every call
UNKNOWN_CALL = "bench.run"


def format_call(keywords: Mapping[str, object]) -> str:
    """Return code that calls `run` with these keywords, or `UNKNOWN_CALL` if one is no literal."""
    given = {name: repr(_simplify(value)) for name, value in keywords.items() if value is not None}
    if not all(map(_is_literal, given.values())):
        return UNKNOWN_CALL
    arguments = ", ".join(f"{name}={code}" for name, code in given.items())
    return f"import election_bench as eb; eb.run({arguments})"


def restate_call(code: str) -> str:
    """Return a stored call for a shared file, without `out`. Any other text stays as it is."""
    with suppress(SyntaxError, ValueError):
        match ast.parse(code).body:
            case [ast.Import(), ast.Expr(ast.Call(keywords=keywords))]:
                given = {str(it.arg): ast.literal_eval(it.value) for it in keywords}
                return format_call(share_data(given) | {"out": None})
    return code


def _simplify(value: object) -> object:
    """Replace classes, paths and ranges with literals that mean the same to `run`."""
    match value:
        case type():
            return name_class(value)
        case PurePath():
            return str(value)
        case list() | range():
            return [*map(_simplify, value)]
        case tuple():
            return tuple(map(_simplify, value))
    return value


def _is_literal(code: str) -> bool:
    try:
        ast.literal_eval(code)
    except (SyntaxError, ValueError):
        return False
    return True
