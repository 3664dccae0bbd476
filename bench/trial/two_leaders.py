"""Say what two leaders at the same time are called: split brain, or a leader and a stale one.

The report, the player, `live`, `play` and the pytest helper all ask here, so that they agree. The
scripts of the web pages must not count leaders themselves.
"""

from enum import StrEnum
from typing import TYPE_CHECKING, TypeVar

if TYPE_CHECKING:
    import pandas as pd

Flag = TypeVar("Flag", bool, "pd.Series[bool]")  # of one trial, or of each trial of a run


class TwoLeaders(StrEnum):
    """The values are the words of every page."""

    SPLIT_BRAIN = "split brain"
    STALE_LEADER = "stale leader"


def is_split_brain(*, commits_alone: Flag, is_violated: Flag, kept_quorum: Flag) -> Flag:
    """Return whether two leaders are split brain. Otherwise the older one is only stale.

    Parameters:
        commits_alone: whether a leader needs no majority of all nodes to commit.
        is_violated: whether the safety property was violated, so that a quorum protected nothing.
        kept_quorum: whether one leader served all the time. Its rival then took office without a
            quorum.
    """
    return commits_alone | is_violated | kept_quorum


def name_two_leaders(
    has_quorum: bool, is_violated: bool = False, kept_quorum: bool = False
) -> TwoLeaders:
    """Return what two leaders of one trial are called; see `is_split_brain`."""
    is_split = is_split_brain(
        commits_alone=not has_quorum, is_violated=is_violated, kept_quorum=kept_quorum
    )
    return TwoLeaders.SPLIT_BRAIN if is_split else TwoLeaders.STALE_LEADER
