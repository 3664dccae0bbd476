"""Name a class that was passed from Python, so that the name leads to this class and no other."""

import ast
import sys
from pathlib import Path
from traceback import walk_stack
from types import FunctionType

from algorithms import ALGORITHMS
from bench.errors import BadInputError
from bench.trial.loader.origin import find_file
from bench.trial.loader.user_code import is_users_file


def name_class(kind: type) -> str:
    """Return `module:Class`, or `file.py:Class` if that module is another file or a script."""
    for name, node_class in ALGORITHMS.items():
        if node_class is kind:
            return name
    if "<locals>" in kind.__qualname__:
        hidden = f"other processes cannot see {kind.__name__}, which is defined in a function"
        raise BadInputError(f"{hidden}; move it to the top level of its file")
    name = f"{kind.__module__}:{kind.__qualname__}"
    file = find_defining_file(kind)
    if file is None:
        return name
    if kind.__module__ == "__main__":
        needs_path = is_under_main_guard(file)
    else:
        found = find_file(name)
        needs_path = found is None or found.resolve() != file
    return f"{file}:{kind.__qualname__}" if needs_path else name


def find_defining_file(kind: type) -> Path | None:
    """Return the user's file that defines a class, if any."""
    # Its methods know their module even if another has taken its place in `sys.modules`
    spaces = [it.__globals__ for it in vars(kind).values() if isinstance(it, FunctionType)]
    spaces.append(getattr(sys.modules.get(kind.__module__), "__dict__", {}))
    for space in spaces:
        file = space.get("__file__") or ""
        if space.get("__name__") == kind.__module__ and file.endswith(".py"):
            return Path(file).resolve() if is_users_file(file) else None
    return None


def is_under_main_guard(script: Path) -> bool:
    """Return whether the script is running a line that importing it would skip."""
    main = vars(sys.modules["__main__"])
    lines = [line for frame, line in walk_stack(sys._getframe()) if frame.f_globals is main]
    if not lines:
        return False
    begun = [it for it in ast.parse(script.read_bytes()).body if it.lineno <= lines[-1]]
    return isinstance(begun[-1], ast.If) and "'__main__'" in ast.unparse(begun[-1].test)
