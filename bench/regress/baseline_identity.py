"""Find an algorithm's entries in a baseline, also after a file, class or message was renamed."""

import os
import re
from collections.abc import Sequence
from contextlib import suppress
from itertools import product
from pathlib import Path, PurePath
from typing import NamedTuple

from msgspec.structs import replace

from algorithms import ALGORITHMS
from bench._support.text_files import decode_text
from bench.regress.added_cases import ADDED_CASES
from bench.regress.baseline import Baseline, Identity, algorithm_label, combine_sides, identity_of
from bench.regress.renamed_messages import list_sent_types, rename_entries, renamed_messages
from bench.regress.sampled.asyncio_cases import choose_stretch
from bench.trial.labels import pair, unique_labels
from bench.trial.loader.infer_class_name import split_name
from bench.trial.loader.origin import find_origin, is_path, read_content
from bench.trial.row import SCHEMA
from bench.trial.scenario import find_algorithm

MIN_LIKENESS = 3  # of an algorithm that a merged branch has renamed, to its former self


class Matched(NamedTuple):
    """A baseline whose entries have today's names."""

    baseline: Baseline
    labels: dict[str, str]  # by algorithm
    notes: list[str]  # on each match that is not obvious


def identify(algorithm: str, path: Path) -> Identity:
    """Return the identity of an algorithm in the baseline at `path`."""
    messages = tuple(kind.__name__ for kind in find_algorithm(algorithm).messages)
    stretch = choose_stretch(algorithm)
    identity = Identity(messages, schema=SCHEMA, added_cases=len(ADDED_CASES), stretch=stretch)
    origin = find_origin(algorithm)
    if origin is None or algorithm in ALGORITHMS:
        return identity
    file = origin.file
    with suppress(ValueError):  # on Windows, no path leads to another drive
        file = os.path.relpath(file, path.resolve().parent)
    return replace(identity, file=PurePath(file).as_posix())


def match_algorithms(stored: Baseline, path: Path, names: Sequence[str], update: bool) -> Matched:
    """Give each algorithm a label, and its entries under that label.

    A copy in another directory is compared with the original, but an `update` gives it entries of
    its own.
    """
    has_conflict = bool(stored.conflicted)
    matcher = Matcher(stored, path, names)
    matcher.match_same_files()
    matcher.match_moved_files()
    renamed = matcher.match_renamed()
    matcher.match_copies(update)
    running = {label: name for name, label in matcher.found.items()}
    for former, successor in matcher.match_merged().items():
        # The side that renamed the algorithm may have renamed its messages, too
        kinds = renamed_messages(stored, former, running[successor]) if successor in running else {}
        stored = rename_entries(stored, former, former, kinds)
        stored = retire_entries(stored, former, successor, matcher.folder)

    kept = {name: label for name, label in matcher.found.items() if name not in renamed}
    taken = set(stored.labels) - set(renamed.values())
    labels = kept | choose_new_labels([name for name in names if name not in kept], taken)
    for name, former in matcher.found.items():
        kinds = renamed_messages(stored, former, name)
        # An asyncio program has a type for the reply to each request, even if it sends none
        sent = list_sent_types(stored, former)
        pairs = [f"{new} with {old}" for old, new in kinds.items() if old in sent]
        if len(pairs) > 1:
            how = "renamed messages are compared by how they are sent"
            matcher.notes.append(f"{how}: {', '.join(pairs)}")
        stored = rename_entries(stored, former, labels[name], kinds)
    if has_conflict and not stored.conflicted:
        # Only a deleted algorithm was in conflict, so an update of any other removes the markers
        stored = replace(stored, conflicted=[labels[name] for name in names])
    return Matched(stored, {name: labels[name] for name in names}, matcher.notes)


def retire_entries(stored: Baseline, former: str, successor: str | None, folder: Path) -> Baseline:
    """Return a baseline without a label that one side of a merge has renamed or deleted.

    What the other side has accepted under that label passes to its successor.
    """
    entries = {case: it for case, it in stored.entries.items() if algorithm_label(case) != former}
    conflicted = [label for label in stored.conflicted if label != former]
    if successor is None:
        return Baseline(entries, conflicted)
    own = {case: it for case, it in stored.entries.items() if case not in entries}
    inherited = rename_entries(Baseline(own), former, successor, {}).entries
    conflicted = list(dict.fromkeys([*conflicted, successor]))
    # The successor's side comes first, since it has today's names of the messages
    return Baseline(combine_sides(entries, inherited, folder), conflicted)


def choose_new_labels(names: Sequence[str], taken: set[str]) -> dict[str, str]:
    """Return labels with as many directories as tell them from each other, and from those taken."""
    # A name may equal the label of a file in another directory
    clashing = [name for name in names if unique_labels([name])[name] in taken or name in taken]
    paths = {name: os.path.abspath(name) if name in clashing else name for name in names}
    labels = unique_labels([*taken, *paths.values()])
    return {name: labels[path] for name, path in paths.items()}


class Matcher:
    """Pairs algorithms with the labels of a baseline, the most certain pairs first."""

    def __init__(self, stored: Baseline, path: Path, names: Sequence[str]) -> None:
        self.folder = path.resolve().parent
        self.ours = {name: identify(name, path) for name in names}
        self.theirs = {label: identity_of(stored.entries, label) for label in stored.labels}
        self.one_sided = stored.one_sided
        self.found = dict[str, str]()  # the label of each algorithm
        self.notes = list[str]()

    @property
    def free_names(self) -> list[str]:
        return [name for name in self.ours if name not in self.found]

    @property
    def free_labels(self) -> list[str]:
        return [label for label in self.theirs if label not in self.found.values()]

    def match_same_files(self) -> None:
        """Pair those with the same file and class, however the user has typed them."""
        for name, ours in self.ours.items():
            for label in self.free_labels:
                is_same_file = ours.file is not None and ours.file == self.theirs[label].file
                if is_same_file and class_of(name) == class_of(label):
                    self.found[name] = label

    def match_moved_files(self) -> None:
        """Pair by name, unless the entries are known to belong to a file that still exists."""
        unclaimed = [
            label
            for label in self.free_labels
            if not (self.theirs[label].file and self.exists(label))
        ]
        self.found |= pair(self.free_names, unclaimed)

    def match_renamed(self) -> dict[str, str]:
        """Pair new algorithms with those that no longer exist, and return these pairs."""
        names = [name for name in self.free_names if name not in ALGORITHMS]
        if not names:
            return {}
        orphans = [label for label in self.free_labels if not self.exists(label)]
        likeness = {
            (name, label): count_likeness(name, self.ours[name], label, self.theirs[label])
            for name, label in product(names, orphans)
        }
        renamed = dict[str, str]()
        for (name, label), score in likeness.items():
            rivals = [likeness[name, other] for other in orphans if other != label]
            rivals += [likeness[other, label] for other in names if other != name]
            if score > max(rivals, default=-1):
                renamed[name] = label
                self.notes.append(f"{name} is compared with {label}, which no longer exists")
        left = ", ".join(label for label in orphans if label not in renamed.values())
        if left and len(renamed) < len(names):
            hint = "if you renamed an algorithm, rename its entries in the baseline, too"
            self.notes.append(f"not compared, and no longer in the code: {left}; {hint}")
        self.found |= renamed
        return renamed

    def match_copies(self, update: bool) -> None:
        """Pair by name with files in other directories, whose entries no update may replace."""
        for name, label in pair(self.free_names, self.free_labels).items():
            original = self.theirs[label].file or label
            if update:
                self.notes.append(f"{name} gets entries of its own, beside those of {original}")
            else:
                self.notes.append(f"{name} has no entries, and is compared with {original}")
                self.found[name] = label

    def match_merged(self) -> dict[str, str | None]:
        """Map each label that one side of a merge has removed to its new label, or to None."""
        successors = dict[str, str | None]()
        for former in self.one_sided:
            if former in self.free_labels and not self.exists(former):
                successor = successors[former] = self.find_successor(former)
                fate = f"is now {successor}" if successor else "no longer exists"
                self.notes.append(f"{former}, which one side of the merge has, {fate}")
        return successors

    def find_successor(self, former: str) -> str | None:
        """Return the label to which one side of a merge has renamed another, if that is clear."""
        likeness = dict[str, int]()
        for label in filter(self.exists, self.theirs):
            shared = count_likeness(label, self.theirs[label], former, self.theirs[former])
            # Git puts the new entries into the conflict only if they take the place of the old
            likeness[label] = shared + (label in self.one_sided)
        most = max([MIN_LIKENESS, *likeness.values()])
        best = [label for label, score in likeness.items() if score == most]
        return best[0] if len(best) == 1 else None

    def exists(self, label: str) -> bool:
        """Return whether the code that a label stands for is still there. This runs none of it."""
        if label in ALGORITHMS:
            return True
        place, class_name = split_name(label)
        if file := self.theirs[label].file:
            return defines(self.folder / file, class_name)
        # Earlier versions stored no directory
        if not is_path(place):
            return find_origin(label) is not None
        folders = {self.folder, Path.cwd()}
        files = (file for folder in folders for file in folder.rglob(PurePath(place).name))
        return any(defines(file, class_name) for file in files)


def count_likeness(name: str, ours: Identity, label: str, theirs: Identity) -> int:
    """Count what an algorithm shares with a stored one: file, directory, class and messages."""
    file, former = PurePath(ours.file or name), PurePath(theirs.file or label)
    shared = [file == former, file.parent == former.parent, class_of(name) == class_of(label)]
    return sum(shared) + (ours.messages == theirs.messages)


def class_of(name: str) -> str:
    """Return the class in the name of an algorithm, or an empty string for a program."""
    return split_name(name)[1]


def defines(file: Path, class_name: str) -> bool:
    """Return whether a file defines, imports or assigns a class, or exists if none is named."""
    if not class_name:
        return file.is_file()
    name = re.escape(class_name)
    source = decode_text(read_content(file))
    return bool(
        re.search(rf"^\s*(class {name}\b|from .* import .*\b{name}\b|{name} =)", source, re.M)
    )
