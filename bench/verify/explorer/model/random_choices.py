"""Turn random draws into nondeterministic choices of the search."""

import random
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from typing import Any, ClassVar

import msgspec

from algorithms.model import Node
from bench.trial.guards.redirect_rngs import end_redirection, is_redirectable, redirect
from bench.trial.resolve import SHARED_RNGS
from bench.verify.explorer.model.assumptions import Rules
from bench.verify.explorer.model.states import Draws, LocalInput

# How many values `random.random` has
FRACTIONS = 1 << 53
# How many numbers a node may draw beyond those that are choices. The search prunes what follows, or
# it would never end for a node that draws until it succeeds
MAX_SEEDED_DRAWS = 4


class DrawScript(msgspec.Struct):
    """The numbers that nodes draw during one event.

    A draw is named by its index among its possible values. The `given` indices come first; all
    further draws take index 0.
    """

    choices: int  # how many draws of a node are choices; later ones follow from its seed
    # How many values of a draw are tried. With one for each node, all orders and ties occur
    max_values: int
    # The rank of each node's id, by position. Seeded draws depend on the rank, so that they are the
    # same wherever the node stands
    ranks: tuple[int, ...]
    given: tuple[int, ...] = ()
    sampling_rng: random.Random | None = None  # if set, it makes every draw, and none is seeded
    # Maps the size of a draw and the chosen index to the value that is drawn instead
    substitute: Callable[[int, int], int] | None = None
    drawn: list[int] = []
    sizes: list[int] = []  # how many values there were for each
    used: bool = False  # whether a node drew anything at all
    keeps_rng: bool = False  # whether the node draws other numbers in its next event
    seeded: int = 0  # how many seeded draws it has made so far

    def choose(self, size: int) -> int:
        """Return the next number below `size`."""
        place = len(self.drawn)
        if place < len(self.given):
            chosen = min(self.given[place], size - 1)
        elif self.sampling_rng:
            chosen = self.sampling_rng.randrange(size)
        else:
            chosen = 0
        self.drawn.append(chosen)
        self.sizes.append(size)
        if self.substitute:
            return self.substitute(size, chosen)
        return chosen

    @property
    def is_partial(self) -> bool:
        """Return whether a draw had more values than are tried."""
        return any(size > self.max_values for size in self.sizes)

    def next_choices(self) -> tuple[int, ...] | None:
        """Return the choices to try after those of this event, or None if all were tried."""
        drawn = [*self.drawn]
        while drawn:
            last = drawn.pop()
            size = self.sizes[len(drawn)]
            tried = tried_values(size, self.max_values)
            place = tried.index(last) + 1
            if place < len(tried):
                return (*drawn, tried[place])
        return None


def tried_values(size: int, limit: int) -> Sequence[int]:
    """Return the values below `size` that a search tries, evenly spaced and ascending."""
    if size <= limit:
        return range(size)
    highest = size - 1
    last = limit - 1
    return [place * highest // last for place in range(limit)]


class ScriptedRandom(random.Random):
    """The RNG of one node. Its state is its seed and the number of draws so far.

    If an algorithm runs again after a crash, its draws are no longer choices: that is an election
    among fewer nodes.
    """

    script: ClassVar[DrawScript]  # of the event that is handled now

    def __new__(cls, seed: str, count: int = -1) -> "ScriptedRandom":
        return super().__new__(cls)

    def __init__(self, seed: str, count: int = -1) -> None:
        self.name = seed
        self.count = count
        if count >= 0:
            return  # a copy
        # `Reelection` adds its number to the seed of a node
        whole, position, incarnation, *election = seed.split("/")
        is_first = election in ([], ["1"])
        self.count = 0 if is_first else self.script.choices
        rank = self.script.ranks[int(position)]
        self.name = "/".join((whole, str(rank), incarnation, *election))

    def __reduce__(self) -> Any:
        return ScriptedRandom, (self.name, self.count)

    def choose(self, size: int) -> int:
        """Return the next number below `size`, as a choice or derived from the seed."""
        script = self.script
        script.used = True
        self.count += 1
        is_given = len(script.drawn) < len(script.given)
        if is_given or script.sampling_rng or self.count <= script.choices:
            return script.choose(size)
        script.seeded = max(script.seeded, self.count - script.choices)
        return random.Random(f"{self.name}/{self.count}").randrange(size)

    def random(self) -> float:
        return self.choose(FRACTIONS) / FRACTIONS

    def getrandbits(self, k: int, /) -> int:
        return self._randbelow(1 << k)

    def _randbelow(self, n: int) -> int:
        """Return a number below `n`.

        The standard library derives all draws of integers, items and permutations from it.
        """
        return self.choose(n) if n > 1 else 0


@contextmanager
def scripted_draws(script: DrawScript, shared: Sequence[Any] = ()) -> Iterator[DrawScript]:
    """Make all nodes draw from a `ScriptedRandom` that follows the script.

    Draws from the `shared` RNGs go to `RedirectedRandom.running`, which the caller sets.
    """
    usual = Node.chance
    Node.chance = ScriptedRandom
    ScriptedRandom.script = script
    redirectable = list(filter(is_redirectable, shared))
    redirect(redirectable)
    try:
        yield script
    finally:
        end_redirection(redirectable)
        Node.chance = usual


# -- the draws of a whole search -----------------------------------------------------------------


class Randomness:
    """How the nodes of a search draw random numbers, and what they have drawn so far."""

    def __init__(self, rules: Rules) -> None:
        self.rules = rules
        self.drawn = False  # whether a node ever drew a random number
        self.drew_later = False  # whether it drew one that was no choice
        self.draws_truncated = False  # whether executions with too many draws were pruned
        # The inputs in which a node draws random numbers
        self.with_draws: set[LocalInput] = set()
        # Those whose response depends on a draw of which only some values were tried
        self.partial: set[LocalInput] = set()
        # As in `DrawScript`
        self.sampling_rng: random.Random | None = None
        self.substitute: Callable[[int, int], int] | None = None
        # RNGs that nodes use besides `rng`
        self.shared_rngs = SHARED_RNGS.get(rules.scenario.algorithm, ())

    def make_script(self, given: Draws = (), rng: random.Random | None = None) -> DrawScript:
        """Return a script in which nodes first draw the `given` values."""
        return DrawScript(
            choices=self.rules.draws,
            max_values=max(2, self.rules.n),
            ranks=self.rules.ranks,
            given=given,
            sampling_rng=rng,
            substitute=self.substitute,
        )

    @contextmanager
    def sampling(self, rng: random.Random) -> Iterator[None]:
        """Let nodes draw any values from `rng`, unless their draws are only delays."""
        if not (self.rules.has_heartbeats or self.rules.retries):
            self.sampling_rng = rng
        try:
            yield
        finally:
            self.sampling_rng = None
