"""Kill the descendants of a node with it, on Linux.

Each node has a mark of its own. Searching all processes for it would delay what follows a crash,
so the launcher is a subreaper: only if it has inherited a child of the node is there any to find.
"""

import os
from collections.abc import Collection
from contextlib import suppress

from bench._support.host.marks import UNMARKED, kill_marked, read_mark, set_mark
from bench.trial.loader.origin import origins


def read_family() -> int:
    """Return the launcher's mark; `UNMARKED` for the catalogue, which starts no process."""
    return read_mark() if origins else UNMARKED


def mark_node() -> None:
    """Give a new node its mark, in the family that it has inherited from the launcher."""
    family = read_family()
    if family != UNMARKED:
        set_mark(family + os.getpid())


def kill_orphans(dead: Collection[int], alive: Collection[int] = ()) -> None:
    """Kill the descendants of the nodes with the pids `dead`, which have been reaped."""
    family = read_family()
    if family == UNMARKED:
        return
    marks = {family + pid for pid in dead}
    orphans = list_children().difference(alive)
    if any(read_mark(pid) in marks for pid in orphans):
        kill_marked(marks)


def list_children() -> set[int]:
    """Return the pids of this thread's children; none if the system does not tell."""
    with suppress(OSError), open("/proc/thread-self/children", "rb", buffering=0) as children:
        return set(map(int, children.read().split()))
    return set()
