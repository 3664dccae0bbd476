"""Tell which spellings and paths name the same algorithm."""

import os
import re
from collections.abc import Collection, Iterable
from pathlib import PurePath

from algorithms import ALGORITHMS
from bench.trial.format_names_and_units import algorithm_label, disambiguating_files
from bench.trial.labels import declared_labels, name_services, unique_labels
from bench.trial.loader.added_files import find_added_file, get_added_stem
from bench.trial.loader.infer_class_name import add_class_name, split_name
from bench.trial.loader.origin import is_path
from bench.trial.resolve import is_users_code
from bench.trial.scenario import is_program


def normalize_name(name: str) -> str:
    """Drop case and separators, so that spellings of one name compare equal."""
    return re.sub(r"[-_ –]", "", name).lower()


def canonical_spelling(word: str, known: Iterable[str]) -> str:
    """Return the known name that `word` spells, such as `chang_roberts` for `Chang-Roberts`.

    Return `word` itself if no name matches, or several do.
    """
    names = list(known)
    if word in names:
        return word
    meant = [name for name in names if normalize_name(name) == normalize_name(word)]
    return meant[0] if len(meant) == 1 else word


def canonical_name(name: str) -> str:
    """Return one name for all paths to an algorithm, such as `./a.py:Mine` and `a.py`."""
    path, its_class = split_name(add_class_name(name))
    path = str(find_added_file(name) or path)
    if not path.endswith(".py") and not is_program(name):
        return name
    place = os.path.realpath(path)
    return f"{place}:{its_class}" if its_class else place


def canonical_names(names: Iterable[str]) -> set[str]:
    return {canonical_name(name) for name in names}


def list_shown_names(names: Collection[str]) -> dict[str, set[str]]:
    """Return what reports may call each algorithm or service of a run."""
    declared = declared_labels(names)
    files = disambiguating_files(list(names), declared)
    short = unique_labels(names)
    services = name_services(names)
    shown = {}
    for name in names:
        label = declared.get(name) or algorithm_label(name)
        shown[name] = {label, algorithm_label(name), short[name], services.get(name, name)}
        if files[name]:
            shown[name].add(f"{label} [{files[name]}]")
        if stem := get_added_stem(name):
            shown[name].add(stem)
        if name in ALGORITHMS:
            shown[name].update(it.label for it in ALGORITHMS[name].named_variants)
    return shown


def find_named(word: str, names: Collection[str]) -> list[str]:
    """Return those `names` of a run that a word means: by its path, or else as reports show it."""
    if word in names:
        return [word]
    by_path = {canonical_name(name): name for name in names}
    if same := by_path.get(canonical_name(word)):
        return [same]
    shown = list_shown_names(names)
    exact = [name for name in shown if word in shown[name]]
    spelled = normalize_name(word)
    return exact or [name for name in shown if spelled in map(normalize_name, shown[name])]


def select_algorithms(word: str, names: Collection[str]) -> list[str]:
    """Return those `names` of a stored run that a word of `--algorithms` means.

    The run may come from another directory, and its files may be gone. So if no path is the same,
    it is enough that one ends as the other does.
    """
    if word == "all":
        return [name for name in names if name in ALGORITHMS]
    spelled = canonical_name(canonical_spelling(word, names))
    same = [name for name in names if canonical_name(name) == spelled]
    if same:
        return same
    if not (is_users_code(word) or word.endswith(".py")):
        return [name for name in names if _is_added_as(word, name)]
    alike = [name for name in names if is_users_code(name) and _ends_alike(word, name)]
    # `proj.ring` is `proj/ring.py` rather than `old/proj/ring.py`
    distances = {name: abs(len(_split_place(name)) - len(_split_place(word))) for name in alike}
    return [name for name in alike if distances[name] == min(distances.values())]


def _is_added_as(word: str, name: str) -> bool:
    """Return whether a word such as `lcr` names the added file that holds an algorithm."""
    stem = get_added_stem(name)
    return stem is not None and normalize_name(stem) == normalize_name(word)


def _ends_alike(word: str, name: str) -> bool:
    """Return whether two files or modules end alike, and have one class unless `word` has none."""
    _, its_class = split_name(word)
    _, other_class = split_name(name)
    pairs = zip(reversed(_split_place(word)), reversed(_split_place(name)), strict=False)
    return its_class in ("", other_class) and all(ours == theirs for ours, theirs in pairs)


def _split_place(name: str) -> list[str]:
    """Split `proj/ring.py` and `proj.ring` into the same parts, without a class."""
    place, _ = split_name(name)
    if not is_path(place):
        return place.split(".")
    return [part for part in PurePath(place.removesuffix(".py")).parts if part != os.pardir]
