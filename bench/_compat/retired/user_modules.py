"""Keep the functions with which users' files were tracked before they had an `Origin`."""

import os
import sys
from pathlib import Path

from bench.trial.loader.import_graph import provides
from bench.trial.loader.origin import Origin, hash_content, origins


def is_beside(package: str, name: str) -> bool:
    """Return whether a loaded package of the user has a module of this name."""
    return any(provides(Path(folder), [name]) for folder in sys.modules[package].__path__)


def note_content(path: str, content: bytes) -> None:
    """Note what a file contains, so that `refresh` sees it change."""
    file = os.path.realpath(path)
    origins[file] = Origin(file, file, os.path.dirname(file), (), {file: hash_content(content)})
