"""Say when two spellings name the same place or attribute, and list names for readers."""

import re
import unicodedata
from collections.abc import Callable, Collection, Iterable
from functools import lru_cache

MAX_LISTED = 8


def normalize_name(name: str) -> str:
    """Return one spelling for names that look alike. A data frame may have turned 1 into 1.0."""
    return re.sub(r"^(\d+)\.0+$", r"\1", unicodedata.normalize("NFKC", name))


@lru_cache(maxsize=4096)  # joining 2,000 nodes and places asks four million times
def fold_place(name: str) -> str:
    """Return what the spellings of a place have in common."""
    return re.sub(r"[\s_-]+", " ", normalize_name(name).casefold())


def fold_attribute(name: str) -> str:
    """Return the name of an attribute without case and punctuation, which igraph's GML drops."""
    return re.sub(r"[\W_]", "", name.lower())


def find_spelling(name: str, known: Collection[str], fold: Callable[[str], str]) -> str | None:
    """Return the name itself if it is known, or else the only one that folds alike, or None."""
    if name in known:
        return name
    folded = fold(name)
    alike = [other for other in known if fold(other) == folded]
    return alike[0] if len(alike) == 1 else None


def is_numbering(cells: Iterable[str]) -> bool:
    """Return whether cells count from 0 or from 1, as default labels do."""
    found = list(cells)
    return any(found == [str(start + at) for at in range(len(found))] for start in (0, 1))


def list_names(names: Iterable[str]) -> str:
    """Join the first few names, and count the others."""
    shown = [name if name.isidentifier() or name.isdecimal() else repr(name[:40]) for name in names]
    more = f" and {len(shown) - MAX_LISTED} more" if len(shown) > MAX_LISTED else ""
    return ", ".join(shown[:MAX_LISTED]) + more
