"""Load a user's class from a file or a package, reporting errors with file and line."""

import importlib
import os
import sys
from collections.abc import Iterator
from functools import cache
from types import FunctionType, ModuleType

from algorithms import ALGORITHMS
from bench.errors import LoadError
from bench.trial.loader.infer_class_name import has_directory
from bench.trial.loader.tracebacks import explain_class_file, explain_loading, find_user_line
from bench.trial.loader.user_modules import (
    OURS,
    UserModuleFinder,
    checksums,
    is_beside,
    load_file,
    note_content,
    package_of,
    read_content,
)

Annotated = type | FunctionType | ModuleType


def list_annotated(it: Annotated, module: str, seen: set[int]) -> Iterator[Annotated]:
    """List a module, class or function and the definitions in it, in file order."""
    seen.add(id(it))
    yield it
    for value in [*vars(it).values()]:
        # What stands behind a property, a class method or a static method
        value = getattr(value, "fget", None) or getattr(value, "__func__", value)
        is_own = isinstance(value, (type, FunctionType)) and value.__module__ == module
        if is_own and id(value) not in seen:
            yield from list_annotated(value, module, seen)


def read_annotations(module: ModuleType) -> None:
    """Evaluate all annotations of a module; what is wrong with one is raised from its line.

    A name that the module imports only under `if TYPE_CHECKING` may be missing.
    """
    for it in list_annotated(module, module.__name__, set()):
        try:
            it.__annotations__  # noqa: B018
        except NameError as error:
            code = module.__loader__.get_code(module.__name__)  # type: ignore[union-attr]
            if error.name not in code.co_names:
                raise


def name_class(kind: type) -> str:
    """Return the name by which other processes can load a class."""
    for name, node_class in ALGORITHMS.items():
        if node_class is kind:
            return name
    return f"{kind.__module__}:{kind.__qualname__}"


def split_name(name: str) -> tuple[str, str]:
    """Split `path/to/file.py:Class` into the file or module and the class.

    The class is an empty string if the name has none. The colon of a directory or drive does not
    count.
    """
    place, _, attribute = name.rpartition(":")
    if not place or has_directory(attribute):
        return name, ""
    return place, attribute


def check_file(path: str) -> None:
    """Refuse a path that leads to no file."""
    if not os.path.exists(path):
        raise LoadError(f"there is no file {path!r}")
    if os.path.isdir(path):
        raise LoadError(f"{path} is a folder; name a .py file in it")


@cache
def load_class(name: str) -> type:
    """Load `path/to/file.py:Class` or `package.module:Class`, or raise a LoadError."""
    place, attribute = split_name(name)
    if place == "__main__":
        hidden = "other processes cannot see a class in a notebook's cell or a running script"
        raise LoadError(f"cannot load {name!r}: {hidden}; write it to a file, such as elect.py")
    # Otherwise `lab.ipynb` would load the `lab.py` beside it
    unfit = "" if place.endswith(".py") else explain_class_file(place)
    is_named = has_directory(place) or "." in place
    if is_named and unfit and os.path.isfile(place):
        raise LoadError(unfit)
    if has_directory(place) or place.endswith(".py"):
        check_file(place)
    try:
        module = load_module(place)
    except KeyboardInterrupt:
        raise
    except BaseException as error:
        raise LoadError(explain_failure(name, unfit, error)) from None
    found = getattr(module, attribute, None)
    if isinstance(found, type):
        return found
    # Python takes any folder for a package
    if unfit and module.__file__ is None:
        raise LoadError(unfit)
    near = find_similar(module, attribute)
    hint = f"; it has {', '.join(near)}" if near else ""
    raise LoadError(f"{place} has no class {attribute!r}{hint}")


def explain_failure(name: str, unfit: str, error: BaseException) -> str:
    """Explain the `error` that loading a class's module raised.

    `unfit` gives the reason if the file cannot hold a class.
    """
    place, attribute = split_name(name)
    # Whether the module itself is missing, and not one that it imports
    if isinstance(error, ModuleNotFoundError) and f"{place}.".startswith(f"{error.name}."):
        file = f"path/to/{place.replace('.', '/')}.py"
        return unfit or f"cannot load {name!r}: {error}; write {file}:{attribute}"
    where = find_user_line(error) or repr(name)
    return f"cannot load {where}: {explain_loading(error)}"


def load_module(place: str) -> ModuleType:
    """Load a file or a module of a package, and note what it contained."""
    if place.endswith(".py"):
        module = load_file(place)
    else:
        module = importlib.import_module(place)
        if package_of(place) in OURS:
            return module
        file = module.__file__
        if file is not None and file not in checksums:
            note_content(file, read_content(file))

    read_annotations(module)
    return module


def find_similar(module: ModuleType, name: str) -> list[str]:
    """Suggest a module's class with a similar name, or else list all its classes."""
    from difflib import get_close_matches  # node processes never need it

    classes = []
    for own, value in vars(module).items():
        if isinstance(value, type) and value.__module__ == module.__name__:
            classes.append(own)
    return get_close_matches(name, classes, 1) or classes


def forget_changed() -> bool:
    """Load files of the user again if one has changed, as between two cells of a notebook.

    Returns whether any has.
    """
    changed = {path for path, known in checksums.items() if hash(read_content(path)) != known}
    if not changed:
        return False
    checksums.clear()
    load_class.cache_clear()
    is_beside.cache_clear()
    for name, module in list(sys.modules.items()):
        package, _, rest = name.partition(".")
        is_neighbour = bool(rest) and package in UserModuleFinder.packages
        if is_neighbour or getattr(module, "__file__", None) in changed:
            del sys.modules[name]
    return True
