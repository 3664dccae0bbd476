"""Run an algorithm as an earlier commit has it: in a temporary directory, and a fresh process."""

import os
import re
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from shutil import rmtree
from tempfile import TemporaryDirectory
from typing import Any, NamedTuple, TypeVar, cast

from bench._support import import_path
from bench._support.git import call_git, get_repository, git_text
from bench._support.git_lfs import WITHOUT_LFS_FILTER, fill_lfs_pointer, find_lfs_store
from bench._support.host.fork import die_with_parent
from bench._support.host.fresh_interpreter import Connection, SpawnedProcess
from bench.errors import ElectionBenchError
from bench.regress.follow_renames import Location
from bench.trial.loader.import_graph import is_users_folder
from bench.trial.loader.origin import Origin, find_origin, hash_content, origins
from bench.trial.loader.tracebacks import name_error
from bench.trial.scenario import find_algorithm, is_program

Result = TypeVar("Result")
LOAD_TIMEOUT = 120.0  # seconds; an old version may never return from its import
SUBMODULE_MODE = "160000"
FILE_MODE = "100"  # begins the mode of a regular file


class CannotRunError(ElectionBenchError):
    """The algorithm of a commit cannot be run; the message says why."""


class Tracked(NamedTuple):
    """An algorithm in a working tree of git."""

    top: Path
    origin: Origin
    location: Location


def find_tracked(algorithm: str) -> Tracked | None:
    """Return an algorithm's place in its repository, or None if git names none."""
    with suppress(CannotRunError):
        return track(algorithm)
    return None


def track(algorithm: str) -> Tracked:
    """Return an algorithm's place in its repository, or raise CannotRunError with git's reason."""
    origin = find_origin(algorithm)
    if origin is None:
        raise CannotRunError(f"{algorithm} has no source file")
    file = Path(origin.file)
    try:
        top = get_repository(file.parent)
    except OSError as error:
        raise CannotRunError(f"git has no history of {file.name}: {error}") from None
    class_name = origin.class_name
    if not class_name and not is_program(algorithm):
        class_name = find_algorithm(algorithm).__name__
    path = file.relative_to(top).as_posix()
    return Tracked(top, origin, Location(path, class_name))


def find_submodule(repository: Path, revision: str, path: str) -> Path | None:
    """Return the clone of a commit's submodule, even if it was moved or removed since."""
    settings = git_text(repository, "config", "--blob", f"{revision}:.gitmodules", "--list", "-z")
    modules = Path(git_text(repository, "rev-parse", "--absolute-git-dir"), "modules")
    for name, place in re.findall(r"submodule\.([^\0]+)\.path\n([^\0]*)", settings):
        if place == path and (modules / name).is_dir():
            return Path(modules, name)
    return repository / path if (repository / path / ".git").exists() else None


class Checkout:
    """A second working tree, of which the repository knows nothing."""

    def __init__(self, tracked: Tracked, scratch: Path) -> None:
        self.tracked = tracked
        self.scratch = scratch
        # The same name, because the repository itself may be a package
        self.tree = scratch / (tracked.top.name or "tree")
        (self.tree / ".git").mkdir(parents=True)  # marks the top for the search of modules
        self.opened = set[Path]()  # the files that the last run read, relative to the tree
        self.submodules = list[Path]()  # the directories of those that the last commit had
        self.lfs_pointers = dict[Path, str]()  # files without their content, each with the reason

    def run(self, revision: str, location: Location, work: Callable[[str], Result]) -> Result:
        """Call `work` with the name of a commit's algorithm, or raise CannotRunError."""
        try:
            self.remove_submodules()
            self.lfs_pointers.clear()
            self.write_tree(self.tracked.top, revision, self.tree)
        except OSError as error:
            raise CannotRunError(f"git cannot check it out: {error}") from None
        process = SpawnedProcess(self.serve, os.getpid(), f"{self.tree}{os.sep}{location}", work)
        try:
            if not process.pipe.poll(LOAD_TIMEOUT):
                raise CannotRunError(f"{location.path} is still loading after {LOAD_TIMEOUT:g} s")
            self.receive(process.pipe)
            result, self.opened = self.receive(process.pipe)
        finally:
            process.end()
        return cast(Result, result)

    def receive(self, pipe: Connection) -> Any:
        try:
            answer = pipe.recv()
        except (EOFError, OSError):
            raise CannotRunError("its process ended without a result") from None
        if isinstance(answer, CannotRunError):
            raise CannotRunError(self.hide_tree(str(answer)))
        return answer

    def hide_tree(self, text: str) -> str:
        """Make the temporary paths in a text relative to the top of the repository."""
        return text.replace(f"{self.tree}{os.sep}", "")

    def write_tree(self, repository: Path, revision: str, folder: Path) -> None:
        """Write the files of a commit, and of those of its submodules that are cloned.

        With an index of its own, git writes only what differs from the last commit. `git archive`
        would leave out whatever is marked `export-ignore`.
        """
        call_git(
            repository,
            *("-c", "core.splitIndex=false", "-c", "core.fsmonitor=false"),
            *("-c", "core.sparseCheckout=false", "-c", f"core.hooksPath={os.devnull}"),
            *WITHOUT_LFS_FILTER,
            f"--work-tree={folder}",
            *("read-tree", "--reset", "-u", "--no-recurse-submodules", revision),
            GIT_INDEX_FILE=str(self.index_of(folder)),
        )
        store = find_lfs_store(repository)
        for entry in git_text(repository, "ls-tree", "-rz", revision).split("\0"):
            details, _, path = entry.partition("\t")
            is_submodule = details.startswith(SUBMODULE_MODE)
            if details.startswith(FILE_MODE) and (reason := fill_lfs_pointer(folder / path, store)):
                self.lfs_pointers[(folder / path).relative_to(self.tree)] = reason
            if is_submodule and (clone := find_submodule(repository, revision, path)):
                self.submodules.append(folder / path)
                (folder / path).mkdir(parents=True, exist_ok=True)
                self.write_tree(clone, details.split()[-1], folder / path)

    def index_of(self, folder: Path) -> Path:
        return self.scratch / hash_content(os.fsencode(folder))

    def remove_submodules(self) -> None:
        """Delete the files of submodules, which git would keep in a commit that has none."""
        while self.submodules:
            folder = self.submodules.pop()
            rmtree(folder)
            self.index_of(folder).unlink(missing_ok=True)

    def relocate(self, folder: str) -> str:
        """Return what corresponds here to a directory of the working tree; keep any other."""
        path = Path(folder).resolve()
        if not path.is_relative_to(self.tracked.top):
            return folder
        return str(self.tree / path.relative_to(self.tracked.top))

    # -- in the fresh process ----------------------------------------------------------------------

    def serve(self, pipe: Connection, parent: int, name: str, work: Callable[[str], Any]) -> None:
        """Answer once when the algorithm is loaded, and again with the result of `work`."""
        die_with_parent(parent)
        os.dup2(2, 1)  # what old code prints is no part of the command's output
        self.enter()
        try:
            self.load(name)
            pipe.send(None)
            result = work(name)
            pipe.send(self.find_lfs_error() or (result, self.opened))
        except Exception as error:
            is_explained = isinstance(error, ElectionBenchError | ValueError)
            reason = str(error) if is_explained else name_error(error)
            pipe.send(self.find_lfs_error() or CannotRunError(reason))

    def find_lfs_error(self) -> CannotRunError | None:
        """Return an error if the algorithm has read a pointer of Git LFS in place of a file."""
        for file, reason in self.lfs_pointers.items():
            if file in self.opened:
                return CannotRunError(f"{file.as_posix()} is in Git LFS, and {reason}")
        return None

    def enter(self) -> None:
        """Let imports and relative paths lead here, and no longer into the working tree."""
        origins.clear()
        # Bytecode would outlive its source, if the next commit is written in the same second
        sys.dont_write_bytecode = True
        os.environ["PYTHONDONTWRITEBYTECODE"] = "1"
        path = [self.relocate(it) if is_users_folder(Path(it)) else it for it in sys.path]
        import_path.set_path(path, list(map(self.relocate, import_path.folders)))
        for folder in self.tracked.origin.folders:
            import_path.add_folder(self.relocate(folder))
        here = self.relocate(os.getcwd())
        os.chdir(here if os.path.isdir(here) else self.tree)
        self.opened.clear()
        sys.addaudithook(self.note_opened)

    def note_opened(self, event: str, arguments: tuple[Any, ...]) -> None:
        if event == "open" and not isinstance(arguments[0], int):
            opened = os.path.abspath(os.fsdecode(arguments[0]))
            for file in (Path(opened), Path(opened).resolve()):
                if file.is_relative_to(self.tree):
                    self.opened.add(file.relative_to(self.tree))

    def load(self, name: str) -> None:
        """Load the algorithm, and refuse it if an absolute path has led it to today's code."""
        find_algorithm(name)
        for file in map(Path.resolve, origins[name].files):
            if file.is_relative_to(self.tracked.top) and not file.is_relative_to(self.tree):
                path = file.relative_to(self.tracked.top)
                raise CannotRunError(f"it imports {path} from the working tree")


@contextmanager
def temporary_checkout(tracked: Tracked) -> Iterator[Checkout]:
    with TemporaryDirectory(prefix="election-bench-") as scratch:
        yield Checkout(tracked, Path(scratch).resolve())
