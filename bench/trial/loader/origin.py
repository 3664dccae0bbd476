"""Say where an algorithm's code comes from, so that every process loads the same.

An `Origin` lists the files of an algorithm with their checksums. Other processes adopt it, and
refuse a file that has another checksum.
"""

import os
import sys
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path, PurePath

import msgspec

from algorithms import ALGORITHMS
from bench._support import import_path
from bench.errors import LoadError
from bench.trial.loader.added_files import find_added_file
from bench.trial.loader.import_graph import (
    INIT,
    OURS,
    ImportGraph,
    find_module_file,
    find_on_path,
    list_project_folders,
)
from bench.trial.loader.infer_class_name import has_directory, split_name
from bench.trial.loader.user_code import is_users_file


class Origin(msgspec.Struct, frozen=True):
    """The code of an algorithm. Paths are absolute, except after `for_other_machine`."""

    name: str  # as `find_algorithm` takes it
    file: str  # that defines the class, or is the program
    root: str  # the import root: the file's directory, or the one that holds its top package
    folders: tuple[str, ...]  # where its imports are looked up, in order
    checksums: dict[str, str]  # the SHA-256 of `file`, then of the user's modules that it loads
    # The literals that a calling program has set, by labels such as `Circle.copies`
    constants: dict[str, str] = {}

    @property
    def class_name(self) -> str:
        """Return the name of the class, or an empty string for a program."""
        return split_name(self.name)[1]

    @property
    def files(self) -> list[Path]:
        """Return the algorithm's own file, and then the user's modules that it loads."""
        return [Path(path) for path in self.checksums]

    def has_same_code(self, other: "Origin") -> bool:
        """Return whether both have the same contents, wherever their files lie."""
        return list(self.checksums.values()) == list(other.checksums.values())

    def list_edited(self) -> list[str]:
        """List the files that no longer have their checksum."""
        known = self.checksums
        return [path for path in known if hash_content(read_content(path)) != known[path]]

    def check(self) -> None:
        """Raise a LoadError if a file no longer has its checksum."""
        for path in self.checksums:
            self.check_content(path, read_content(path))

    def check_content(self, path: str, content: bytes) -> None:
        """Raise a LoadError if `path` is one of the files, and `content` has another checksum."""
        if path in self.checksums and hash_content(content) != self.checksums[path]:
            changed = f"{os.path.basename(path)} has changed since {self.name} was loaded"
            raise LoadError(f"{changed}; run the command again, and edit it only afterwards")

    def for_other_machine(self) -> "Origin":
        """Return the origin of a copy of the files below a worker's working directory."""
        folders = tuple(map(strip_anchor, self.folders))
        checksums = {strip_anchor(path): it for path, it in self.checksums.items()}
        file = strip_anchor(self.file)
        root = strip_anchor(self.root)
        return Origin(self.name, file, root, folders, checksums, self.constants)


# By name, the user's code that this process has loaded, or that its parent has
origins: dict[str, Origin] = import_path.origins


def strip_anchor(path: str) -> str:
    """Turn an absolute path into a relative one with the same directories."""
    return PurePath(*PurePath(path).parts[1:]).as_posix()


def read_content(path: str | Path) -> bytes:
    """Read a file, or return empty bytes if it no longer exists."""
    with suppress(OSError), open(path, "rb") as file:
        return file.read()
    return b""


def hash_content(content: bytes) -> str:
    """Return the SHA-256, as `sha256sum` prints it."""
    from hashlib import sha256  # the nodes of built-in algorithms do not need it

    return sha256(content).hexdigest()


def adopt(given: Iterable[Origin]) -> None:
    """Let this process load the code that another has loaded, or else refuse it."""
    origins.update({origin.name: origin for origin in given})


def find_origin(name: str) -> Origin | None:
    """Return where an algorithm was or would be loaded from; None if it has no file.

    This runs none of its code.
    """
    return origins.get(name) or locate(name)


def locate(name: str) -> Origin | None:
    """Return the code that a name leads to here and now, or None if there is no such file."""
    graph = trace_imports(name)
    return make_origin(name, graph) if graph else None


def make_origin(name: str, graph: ImportGraph) -> Origin:
    files = [graph.file, *sorted(graph.files - {graph.file})]
    checksums = {str(file): hash_content(read_content(file)) for file in files}
    folders = tuple(map(str, graph.folders + graph.borrowed))
    return Origin(name, str(graph.file), str(graph.root), folders, checksums)


def trace_imports(name: str) -> ImportGraph | None:
    """Return the import graph of an algorithm, or None if it has no file."""
    file = find_file(name)
    if file is None:
        return None
    place = get_place(name)
    if is_path(place):
        return ImportGraph(file, file.parent, list_project_folders(file))
    if is_built_in(name):
        return ImportGraph(file, file.parent, [])
    depth = place.count(".")
    if file.name == INIT:
        depth += 1
    return ImportGraph(file, file.parents[depth], [])


def get_place(name: str) -> str:
    """Return the path or the module that the name of an algorithm refers to."""
    if name in ALGORITHMS:
        return ALGORITHMS[name].__module__
    return str(find_added_file(name) or split_name(name)[0])


def is_path(place: str) -> bool:
    return place.endswith((".py", ".toml")) or has_directory(place)


def is_built_in(name: str) -> bool:
    """Return whether a name refers to a module of the suite."""
    place = get_place(name)
    if is_path(place) or place.partition(".")[0] not in OURS:
        return False
    file = find_file(name)
    return file is None or not is_users_file(str(file))


def resolve_folder(path: str) -> Path:
    """Make a path absolute, and keep its last part even if that is a link."""
    return Path(path).parent.resolve() / Path(path).name


def find_file(name: str) -> Path | None:
    """Return the file that a name leads to here and now, if any."""
    place = get_place(name)
    if is_path(place):
        # The modules of a linked Python file lie beside its target
        file = Path(place).resolve() if place.endswith(".py") else resolve_folder(place)
        return file if os.path.isfile(file) else None
    if place == name:  # a real system
        return None
    if loaded := getattr(sys.modules.get(place), "__file__", None):
        return resolve_folder(loaded)
    words = place.split(".")
    files = (find_module_file(folder.joinpath(*words)) for folder in find_on_path(words[0]))
    return next(filter(None, files), None)
