"""Derive the fixed rules of a search from an algorithm's model and the search's bounds."""

from collections.abc import Sequence

from algorithms.model import Model, Position
from bench.trial.scenario import Scenario
from bench.verify.explorer.model.states import (
    DUPLICATES,
    ISOLATED,
    LIVE,
    LOSSES,
    RECOVERIES,
    SEEDED_DELAY,
    Scope,
)

# Terms in which one leader can follow another, even if the first election already raises the term
HANDOVER_EPOCHS = 3


def late_epochs(model: Model) -> int:
    """Return how many terms are explored by default if timers or messages may be late."""
    return HANDOVER_EPOCHS if model.safety == "lease" else 2


class Rules:
    """What may happen in a small system, and what must hold there. It never changes.

    Links are numbered from `n`; see `link`. The last ones lead from the environment to each node,
    and carry its start event and the notices of crashes.

    Timers follow the model. If it is asynchronous, or timers are `late`, one may fire at any time.
    If it is synchronous, a timer is exact and a message takes up to delta. If it is partially
    synchronous, messages take no time. A lease rests on its timers, so they are always exact: where
    others may fire at any time, its messages may take any time.
    """

    def __init__(self, scenario: Scenario, scope: Scope) -> None:
        self.scenario = scenario
        self.scope = scope
        self.node_class = scenario.node_class
        self.model = model = self.node_class.model
        self.n = scenario.n
        self.ids = scenario.ids
        # The rank of each node's id
        self.ranks = tuple(map(sorted(self.ids).index, self.ids))

        # The fault budgets
        self.crashes = scope.crashes
        self.recoveries = scope.recoveries
        self.losses = scope.losses
        self.duplicates = scope.duplicates
        self.isolations = scope.isolations
        self.early_timers = scope.early_timers
        # How many nodes stay alive, and how many an election needs
        self.min_live = len(scenario.live) - scope.crashes
        self.quorum = self.n - model.spares(self.n)

        # On all other channels messages may overtake one another
        self.fifo = model.channels == "reliable FIFO"
        # Whether a past election never matters again
        self.forgets = model.failures == "none"
        # Whether the algorithm never becomes quiescent
        self.has_heartbeats = model.pulse is not None
        self.is_lease = model.safety == "lease"
        is_unbounded = scope.late or model.timing == "asynchronous"
        self.late = is_unbounded and not self.is_lease
        self.late_messages = is_unbounded and self.is_lease
        self.timed = model.timing == "synchronous" and not is_unbounded
        # Whether time passes while messages are in flight, and exact timers fire meanwhile
        self.messages_take_time = self.timed or self.late_messages
        # Whether timeouts cause retries, so that an infinite execution is no violation
        is_untimely = model.timing == "partially synchronous" and is_unbounded
        self.retries = (is_untimely or self.isolations > 0) and not self.has_heartbeats
        # Whether a message is dropped if an equal one is in flight, or copies would pile up
        heartbeats_pile_up = self.late_messages and self.has_heartbeats and not self.fifo
        self.merges_copies = self.retries or self.isolations > 0 or heartbeats_pile_up
        self.epochs = scope.epochs
        if self.isolations and not self.epochs:
            self.epochs = HANDOVER_EPOCHS
        if is_unbounded and self.has_heartbeats and not self.epochs:
            self.epochs = late_epochs(model)

        self.implicit = model.election == "implicit"
        # Whether all nodes must agree infinitely often
        self.settles = self.has_heartbeats and not self.epochs
        # Whether an infinite execution is a violation
        self.must_end = not self.has_heartbeats and not self.retries
        # How many random numbers of each node are choices; in the other algorithms they are delays
        self.draws = scope.draws if self.must_end else 0
        # Whether they are delays on which safety may depend
        self.delays_matter = not self.must_end and (self.is_lease or self.timed)
        self.delays = scope.delays if self.delays_matter else (SEEDED_DELAY,)

    def link(self, source: Position, target: Position) -> int:
        """Return the link between two nodes; source `n` is the environment."""
        return self.n + source * self.n + target

    def link_ends(self, link: int) -> tuple[Position, Position]:
        """Return the source and the target of a link."""
        return divmod(link - self.n, self.n)

    def may_crash(self, state: Sequence[int]) -> bool:
        """Return whether one more node may crash."""
        live = state[LIVE]
        if live <= self.quorum:
            return False
        # A crash counts against the budget even if the node has recovered
        return live - state[RECOVERIES] > self.min_live

    def may_isolate(self, state: Sequence[int]) -> bool:
        """Return whether one more node may be isolated."""
        return state[ISOLATED].bit_count() < self.isolations

    def is_isolated(self, state: Sequence[int], position: Position) -> bool:
        """Return whether a node is isolated."""
        return bool(state[ISOLATED] >> position & 1)

    def is_cut(self, state: Sequence[int], link: int) -> bool:
        """Return whether a link leads from or to an isolated node."""
        return any(self.is_isolated(state, end) for end in self.link_ends(link))

    def has_reliable_links(self, state: Sequence[int]) -> bool:
        """Return whether no more messages can be lost or duplicated."""
        return state[LOSSES] == self.losses and state[DUPLICATES] == self.duplicates
