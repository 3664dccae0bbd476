"""Load a user's class from a file or a package, reporting errors with file and line."""

import ast
import importlib
import os
import sys
from collections.abc import Iterator
from contextlib import AbstractContextManager, nullcontext
from functools import cache
from pathlib import Path
from types import FunctionType, ModuleType

from msgspec.structs import replace

from algorithms.model import Node
from algorithms.parameter import collect_assigned
from bench._support.text_files import check_exists, explain_unreadable, read_text
from bench.errors import DiskFullError, LoadError, UnsupportedProgramError
from bench.trial.loader.import_graph import INIT, OURS, read_imports
from bench.trial.loader.infer_class_name import has_directory, split_name
from bench.trial.loader.origin import (
    Origin,
    find_file,
    find_origin,
    get_place,
    is_built_in,
    locate,
    make_origin,
    origins,
    read_content,
    resolve_folder,
    trace_imports,
)
from bench.trial.loader.tracebacks import explain_class_file, explain_loading, find_user_line
from bench.trial.loader.user_code import is_users_file
from bench.trial.loader.user_modules import UserModuleFinder, UserPackage, package_of

Annotated = type | FunctionType | ModuleType


class CallersModules:
    """The modules of a program that calls the suite. Those of its algorithms are hidden."""

    def __init__(self) -> None:
        self.all: dict[str, ModuleType] = {}  # by name; empty outside such a call
        self.hidden: dict[str, ModuleType] = {}

    def note(self) -> None:
        self.all = dict(sys.modules)

    def hide(self, algorithm: str) -> None:
        """Make Python import the files of an algorithm anew, although the caller has done so."""
        origin = find_origin(algorithm) if self.all and not is_built_in(algorithm) else None
        if origin is None:
            return
        origins[algorithm] = origin
        for name in list_renewed(origin):
            if sys.modules[name] is self.all.get(name):
                self.hidden[name] = unimport(name)

    def restore(self) -> None:
        """Put the hidden modules back, each also as an attribute of its package."""
        sys.modules.update(self.hidden)
        for name, module in self.hidden.items():
            parent, _, child = name.rpartition(".")
            if parent in sys.modules:
                vars(sys.modules[parent]).setdefault(child, module)
        self.all = {}
        self.hidden = {}


callers_modules = CallersModules()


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


def check_file(path: str) -> None:
    """Refuse a path that leads to no file."""
    check_exists(path)
    if os.path.isdir(path):
        raise LoadError(f"{path} is a folder; name a .py file in it")


def check_source(path: str) -> None:
    """Refuse a Python file that is missing, cannot be read or has a syntax error."""
    check_file(path)
    try:
        ast.parse(read_text(Path(path)))
    except OSError as error:
        raise LoadError(explain_unreadable(path, error)) from None
    except SyntaxError as error:
        raise LoadError(f"cannot load {path}, line {error.lineno or 1}: {error.msg}") from None
    except (ValueError, RecursionError) as error:
        raise LoadError(f"cannot load {path}: {error}") from None


@cache
def load_class(name: str) -> type:
    """Load `path/to/file.py:Class` or `package.module:Class`, or raise a LoadError."""
    place, attribute = split_name(name)
    if place == "__main__":
        hidden = "other processes cannot see a class in a notebook's cell or a running script"
        hint = 'write it to a file, such as elect.py, or run it under: if __name__ == "__main__"'
        raise LoadError(f"cannot load {name!r}: {hidden}; {hint}")
    # Otherwise `lab.ipynb` would load the `lab.py` beside it
    unfit = "" if place.endswith(".py") else explain_class_file(place)
    is_named = has_directory(place) or "." in place
    if is_named and unfit and os.path.isfile(place):
        raise LoadError(unfit)
    callers_modules.hide(name)
    constants = origins[name].constants if name in origins else {}
    given = find_given(name)
    if given is None and (has_directory(place) or place.endswith(".py")):
        check_file(place)
    try:
        with guard_adapter(name, given):
            module = load_copy(given) if given else load_module(name)
    except (KeyboardInterrupt, DiskFullError):
        raise
    except BaseException as error:
        raise LoadError(explain_failure(name, unfit, error)) from None
    found: object = module
    for word in attribute.split("."):
        found = getattr(found, word, None)
    if isinstance(found, type):
        apply_assignments(found, name)
        if constants:
            from bench.trial.loader.given_class import set_constants  # most runs need none

            set_constants(found, origins[name].files, constants)
            origins[name] = replace(origins[name], constants=constants)
        return found
    # Python takes any folder for a package
    if unfit and module.__file__ is None:
        raise LoadError(unfit)
    near = find_similar(module, attribute)
    hint = f"; it has {', '.join(near)}" if near else ""
    raise LoadError(f"{place} has no class {attribute!r}{hint}")


def guard_adapter(name: str, given: Origin | None) -> AbstractContextManager[None]:
    """Return the context in which to load a class: without real I/O, if it may be an adapter."""
    origin = None if is_built_in(name) else given or locate(name)
    if origin is None or not may_hold_adapter(origin.files):
        return nullcontext()
    from bench.trial.loader.stand_ins import guarding_import  # most runs need none

    return guarding_import(package_of(get_place(name)))


def may_hold_adapter(files: list[Path]) -> bool:
    """Return whether the files of a class may define an `AsyncioNode`, without running them.

    If they import no class from the suite, the base is in a file that only an import can find.
    """
    if any(b"AsyncioNode" in read_content(file) for file in files):
        return True
    imports = [it.words for file in files for it in read_imports(file) if not it.level]
    return all(is_function_of_model(words) for words in imports if words[0] in OURS)


def is_function_of_model(words: list[str]) -> bool:
    """Return whether an import names a function such as `replace`, and so no base class."""
    *module, name = words
    return ".".join(module) in ("election_bench", "algorithms.model") and name.islower()


def apply_assignments(kind: type, name: str) -> None:
    """Let the values take effect that a file gives to parameters below their class."""
    if issubclass(kind, Node) and not is_built_in(name):
        try:
            collect_assigned(kind)
        except TypeError as error:
            raise LoadError(f"cannot load {name}: {error}") from None


def explain_failure(name: str, unfit: str, error: BaseException) -> str:
    """Explain the `error` that loading a class's module raised.

    `unfit` gives the reason if the file cannot hold a class.
    """
    if isinstance(error, UnsupportedProgramError):
        return f"{name}: {error}"
    place, attribute = split_name(name)
    # Whether the module itself is missing, and not one that it imports
    if isinstance(error, ModuleNotFoundError) and f"{place}.".startswith(f"{error.name}."):
        file = f"path/to/{place.replace('.', '/')}.py"
        return unfit or f"cannot load {name!r}: {error}; write {file}:{attribute}"
    where = find_user_line(error) or repr(name)
    return f"cannot load {where}: {explain_loading(error)}"


def find_given(name: str) -> Origin | None:
    """Return the code that another process has loaded, unless the name leads to the same here.

    Raise a LoadError if that code has changed since.
    """
    given = origins.get(name)
    if given is None:
        return None
    here = locate(name)
    if here is not None and here.has_same_code(given):
        return None
    given.check()
    return given


def load_copy(origin: Origin) -> ModuleType:
    """Load exactly the files of an origin, whatever this process has on its import path."""
    folders = [Path(folder).absolute() for folder in origin.folders]
    return UserPackage(origin, folders).load(origin.file)


def load_module(name: str) -> ModuleType:
    """Load the file or the module of a class, and record its origin."""
    place = get_place(name)
    graph = None if is_built_in(name) else trace_imports(name)
    if graph is None:
        return importlib.import_module(place)
    origin = make_origin(name, graph)
    if place.endswith(".py"):
        package = UserPackage(origin, graph.folders)
        module = package.load(place)
        origin = package.complete_origin()
    else:
        module = importlib.import_module(place)
    read_annotations(module)
    origins[name] = origin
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
    """Forget the user's code that has changed, as between two cells of a notebook.

    A name may also lead to another file by now. Return whether anything was forgotten.
    """
    outdated = [it for it in origins.values() if is_outdated(it)]
    if not outdated:
        return False
    for origin in outdated:
        # A module that is unchanged may hold values from the edited one
        if not set(find_modules(origin).values()).isdisjoint(origin.list_edited()):
            forget_modules(origin)
        del origins[origin.name]
    load_class.cache_clear()
    importlib.invalidate_caches()
    return True


def find_modules(origin: Origin) -> dict[str, str]:
    """Return the files of an origin that Python has imported, by the names of their modules."""
    stems = {file.parent.name if file.name == INIT else file.stem for file in origin.files}
    files = {}
    for name, module in list(sys.modules.items()):
        if name.rpartition(".")[2] in stems and package_of(name) not in UserModuleFinder.packages:
            file = str(resolve_folder(getattr(module, "__file__", None) or ""))
            # The rest of an installed package is a library, which may not survive a second import
            if file == origin.file or (file in origin.checksums and is_users_file(file)):
                files[name] = file
    return files


def list_renewed(origin: Origin) -> list[str]:
    """List the modules that Python must forget in order to import an origin anew.

    A directory without `__init__.py` goes with the package around it, which it needs for its path.
    """
    names = list(find_modules(origin))
    for name in sorted(sys.modules):  # a package comes before its members
        is_member = name.rpartition(".")[0] in names
        if is_member and getattr(sys.modules.get(name), "__file__", None) is None:
            names.append(name)
    return names


def forget_modules(origin: Origin) -> None:
    """Make Python import the modules of an origin again."""
    for name in list_renewed(origin):
        unimport(name)


def unimport(name: str) -> ModuleType:
    """Remove a module from `sys.modules` and from its package, and return it."""
    module = sys.modules.pop(name)
    parent, _, child = name.rpartition(".")
    members = vars(sys.modules[parent]) if parent in sys.modules else {}
    if members.get(child) is module:
        del members[child]
    return module


def is_outdated(origin: Origin) -> bool:
    return bool(origin.list_edited()) or find_file(origin.name) != Path(origin.file)
