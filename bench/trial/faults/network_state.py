"""Hold the faults that are on the links at one time, as every engine gets them."""

import msgspec

from algorithms.model import Position
from bench.trial.faults.plan import Cut, Degrade, LinkFaults
from bench.trial.network.link_sets import Links, targets_of


class FaultyLinks(msgspec.Struct, frozen=True):
    """The links that one fault has cut or degraded."""

    part: int  # as in `Injection`
    action: Cut | Degrade
    position: Position  # of its target; a recipe's replica has a backend, and no links
    links: Links


NetworkState = tuple[FaultyLinks, ...]  # in the order in which they began


class SenderFaults:
    """The faults on the links that leave one node.

    Attributes:
        down: the nodes that it cannot reach.
        degraded: the faults of each link that has more than the `usual` ones, by its target.
        faulty: the targets of both.
    """

    def __init__(self, source: Position, state: NetworkState, usual: LinkFaults) -> None:
        self.down: set[Position] = set()
        self.degraded: dict[Position, LinkFaults] = {}
        for faulty in state:
            targets = targets_of(source, faulty.links)
            if isinstance(faulty.action, Cut):
                self.down |= targets
                continue
            added = faulty.action.faults
            alone = usual.combine(added)
            for target in targets:
                earlier = self.degraded.get(target)
                self.degraded[target] = earlier.combine(added) if earlier else alone
        self.faulty = self.down.union(self.degraded) if self.degraded else self.down
