"""Load users' algorithms for a call from Python, and leave the caller's interpreter as it was.

The suite changes a class that it loads, and needs the code that its file holds now. So it never
uses the caller's own modules: it hides them during the call, and imports them anew.
"""

import sys
import warnings
from collections.abc import Iterable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from threading import Lock

from msgspec.structs import replace

from bench._support import import_path
from bench.errors import ElectionBenchWarning, LoadError
from bench.trial.handlers_apart import keeping_handlers_apart
from bench.trial.loader.given_class import (
    compare_classes,
    describe_given,
    find_patched,
    set_constants,
)
from bench.trial.loader.name_classes import name_class
from bench.trial.loader.origin import is_built_in, locate, origins
from bench.trial.loader.user_classes import callers_modules, forget_modules, load_class
from bench.trial.loader.user_modules import UserModuleFinder, package_of
from bench.trial.resolve import forget_loaded

# Calls from several threads share one interpreter, which the last of them restores
_lock = Lock()
_calls: list[object] = []
_restoring = ExitStack()


@contextmanager
def loading_anew(classes: Iterable[type] = ()) -> Iterator[None]:
    """Load users' algorithms from their files within this block, with the constants of `classes`.

    Warn if one of these classes differs from its file in anything else.
    """
    with _lock:
        if not _calls:
            _restoring.enter_context(_preserving_interpreter())
        _calls.append(classes)
    try:
        _adopt_constants({name_class(kind): kind for kind in classes})
        with keeping_handlers_apart():
            yield
    finally:
        with _lock:
            _calls.pop()
            if not _calls:
                _restoring.close()


@contextmanager
def _preserving_interpreter() -> Iterator[None]:
    """Undo what loading users' algorithms does to the modules, the import path and the finders."""
    _forget_algorithms()
    callers_modules.note()
    folders = set(import_path.folders)
    finders = set[object]([import_path.StdlibFinder, UserModuleFinder]).difference(sys.meta_path)
    try:
        yield
    finally:
        for origin in origins.values():
            forget_modules(origin)
        for name in list(sys.modules):
            if package_of(name) in UserModuleFinder.packages and name not in callers_modules.all:
                del sys.modules[name]
        _forget_algorithms()
        callers_modules.restore()
        added = import_path.folders - folders
        import_path.folders -= added
        sys.path[:] = [folder for folder in sys.path if folder not in added]
        sys.meta_path[:] = [finder for finder in sys.meta_path if finder not in finders]


def _forget_algorithms() -> None:
    origins.clear()
    forget_loaded()


def _adopt_constants(given: dict[str, type]) -> None:
    """Load the files of classes, by name, and set the constants that the caller has changed."""
    for kind in given.values():
        if patched := find_patched(kind):
            why = f"other processes do not see that {patched[0]} has been replaced"
            _warn(f"{why}; pass param=..., or write a subclass in a file")
    # Before any module is hidden: the import path may no longer lead to it
    located = filter(None, (locate(name) for name in given if not is_built_in(name)))
    origins.update({origin.name: origin for origin in located if origin.name not in origins})
    described = {name: describe_given(kind) for name, kind in given.items() if name in origins}
    differences = {}
    for name, definitions in described.items():
        with suppress(LoadError):  # which the check of the options reports
            differences[name] = compare_classes(definitions, load_class(name), origins[name].files)
    # Not before all are compared, since two classes may share a constant
    for name, (constants, others) in differences.items():
        origin = origins[name]
        if others:
            why = f"{others[0]} is not what its file defines, and other processes only load files"
            hint = "reload the module, or make the change in the file"
            _warn(f"measuring {Path(origin.file).name} as it is on disk: {why}; {hint}")
        elif constants:
            origins[name] = replace(origin, constants=constants)
            set_constants(load_class(name), origin.files, constants)


def _warn(text: str) -> None:
    warnings.warn(text, ElectionBenchWarning, stacklevel=6)  # the line that called the API
