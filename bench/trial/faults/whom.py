"""Parse WHOM, the nodes and links that a fault names, and look up which node has a role.

A node is `leader`, a follower such as `f1`, a position, or `all`. A link is `A-B`, or `A-to-B` for
one direction. A slash joins several.
"""

import re
from collections.abc import Iterable, Sequence
from functools import cache
from typing import NamedTuple

from algorithms.model import Position

LEADER = "leader"
ALL = "all"
NODE = r"leader|all|f[1-9][0-9]{0,6}|0|[1-9][0-9]{0,6}"
LINK = re.compile(f"({NODE})-(to-)?({NODE})")


class NamedLink(NamedTuple):
    """A link, by the words for its ends."""

    source: str
    target: str
    both_ways: bool


class Whom(NamedTuple):
    """The words of a WHOM. It has none if the text is something else, such as `halves`."""

    nodes: tuple[str, ...] = ()
    links: tuple[NamedLink, ...] = ()

    @property
    def words(self) -> list[str]:
        """Return the words for all nodes, including the ends of links."""
        return [*self.nodes, *(end for link in self.links for end in (link.source, link.target))]

    @property
    def positions(self) -> list[Position]:
        return [int(word) for word in self.words if word.isdigit()]

    @property
    def roles(self) -> list[int]:
        """Return the roles that it names: 0 for the leader, and k for its k-th follower."""
        return [_parse_role(word) for word in self.words if word != ALL and not word.isdigit()]


@cache
def parse_whom(text: str) -> Whom:
    """Parse a text such as `leader/f1` or `0-1/f2-to-all`."""
    nodes = []
    links = []
    for word in dict.fromkeys(text.split("/")):
        link = LINK.fullmatch(word)
        if re.fullmatch(NODE, word):
            nodes.append(word)
        elif link and (link[1] != link[3] or link[1] == ALL):
            links.append(NamedLink(link[1], link[3], both_ways=not link[2]))
        else:
            return Whom()
    return Whom(tuple(nodes), tuple(links))


def list_leader_and_followers(followers: int) -> tuple[str, ...]:
    """Return the words for the leader and its first so many followers."""
    return (LEADER, *(f"f{role}" for role in range(1, followers + 1)))


def _parse_role(word: str) -> int:
    return 0 if word == LEADER else int(word.removeprefix("f"))


class Roles(NamedTuple):
    """Which node is which when a fault begins. All positions ascend, except `last_holders`."""

    members: Sequence[Position]  # that were up when the trial began, and so may be up again
    alive: Sequence[Position]
    leader: Position | None
    last_holders: Sequence[Position] = ()  # by role; they stand in where a role has no holder

    @property
    def followers(self) -> list[Position]:
        return [position for position in self.alive if position != self.leader]

    @property
    def holders(self) -> list[Position]:
        """Return the node in each role. Without a leader, there are no roles."""
        if self.leader is None:
            return []
        current = [self.leader, *self.followers]
        return [*current, *self.last_holders[len(current) :]]

    def select(self, words: Iterable[str]) -> list[Position]:
        """Return the nodes that some words name, each once; a role without a holder names none."""
        holders = self.holders
        found: list[Position] = []
        for word in words:
            if word == ALL:
                found += self.members
            elif word.isdigit():
                found.append(int(word))
            elif (role := _parse_role(word)) < len(holders):
                found.append(holders[role])
        return list(dict.fromkeys(found))
