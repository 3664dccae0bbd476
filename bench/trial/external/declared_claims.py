"""Turn the claims that a program declares as JSON into `Claims`."""

from collections.abc import Callable
from typing import Annotated, Any, Literal

import msgspec

from algorithms.formula import compile_formula
from algorithms.model import Arrangement, Bounds, Claims, Id, Message, ascending, everyone, peaks

BoundTexts = Annotated[tuple[str, ...], msgspec.Meta(max_length=3)]
Winner = Literal["highest", "lowest", "highest initiator", "lowest initiator"]

ID_ORDERS: dict[str, Callable[[int], tuple[Id, ...]]] = {
    "ascending": ascending,
    "descending": lambda n: ascending(n)[::-1],
    "peaks": peaks,
}
EXACT_WHEN: dict[str, Callable[[Arrangement], bool]] = {
    "always": lambda it: True,
    "one starts": lambda it: len(it.initiators) == 1,
    "all start": lambda it: len(it.initiators) == len(it.live),
}


class Extreme(msgspec.Struct, forbid_unknown_fields=True):
    """The arrangement of a best or worst case."""

    ids: Literal["ascending", "descending", "peaks"]
    initiators: Literal["all", "first", "last"] = "all"

    def arrange(self, n: int) -> tuple[tuple[Id, ...], tuple[int, ...]]:
        """Return the ids and the initiators of n nodes."""
        starts = {"all": everyone(n), "first": (0,), "last": (n - 1,)}
        return ID_ORDERS[self.ids](n), starts[self.initiators]


class DeclaredClaims(msgspec.Struct, forbid_unknown_fields=True):
    """`Claims` as data. Counts are formulas, as `count_function` takes them."""

    all: BoundTexts = ()  # best, mean and worst
    one: BoundTexts = ()
    time: str = ""
    source: str = ""
    bits: str = ""
    messages: dict[str, str] = {}
    ranges: dict[str, tuple[str, str]] = {}  # fewest and most
    exact: Literal["always", "one starts", "all start"] = "always"
    epochs: str | None = None
    depth: str | None = None
    leader: Winner | None = None
    drawn: str | None = None
    best_case: Extreme | None = None
    worst_case: Extreme | None = None

    def __post_init__(self) -> None:
        self.make_claims(())  # raises ValueError for a text that is not a formula

    @property
    def named_kinds(self) -> list[str]:
        """Return the message types that these claims name."""
        return [*self.messages, *self.ranges, *filter(None, [self.drawn])]

    def make_claims(self, kinds: tuple[type[Message], ...]) -> Claims:
        """Build the claims of a program whose messages are of these `kinds`."""
        fields: dict[str, Any] = {"time": self.time, "source": self.source, "bits": self.bits}
        if self.epochs is not None:
            fields["epochs"] = count_function(self.epochs)
        fields["drawn"] = next((kind for kind in kinds if kind.__name__ == self.drawn), None)
        if self.messages or self.ranges:
            fields |= self.count_fields()
        for name, texts in (("all", self.all), ("one", self.one)):
            if texts:
                fields[name] = Bounds(*texts)
        for name, extreme in (("best_case", self.best_case), ("worst_case", self.worst_case)):
            if extreme is not None:
                fields[name] = extreme.arrange
        if self.depth is not None:
            fields["depth"] = count_function(self.depth)
        if self.leader is not None:
            fields["leader"] = winner_function(self.leader)
        return Claims(**fields)

    def count_fields(self) -> dict[str, Any]:
        """Return the fields of `Claims` that give the counts by message type."""
        counts = {kind: count_function(text) for kind, text in self.messages.items()}
        limits = {kind: [*map(count_function, texts)] for kind, texts in self.ranges.items()}

        def messages(it: Arrangement) -> dict[str, int]:
            return {kind: count(it) for kind, count in counts.items()}

        def ranges(it: Arrangement) -> dict[str, range]:
            return {kind: range(low(it), high(it) + 1) for kind, (low, high) in limits.items()}

        return {"messages": messages, "ranges": ranges, "exact": EXACT_WHEN[self.exact]}


def count_function(text: str) -> Callable[[Arrangement], int]:
    """Compile a formula in n (live nodes), f (dead nodes), k (initiators), m and D."""
    try:
        formula = compile_formula(text)
        formula(n=5, f=1, k=2, m=7, D=3)
    except ArithmeticError as error:
        where = "for n = 5, f = 1, k = 2, m = 7 and D = 3"
        raise ValueError(f"{text!r} has no value {where}: {error.args[-1]}") from None
    except (ValueError, TypeError):
        raise ValueError(
            f"{text!r} is not a formula in n, f, k, m and D, such as 'n(n-1)'"
        ) from None

    def count(it: Arrangement) -> int:
        nodes = {"n": len(it.live), "f": len(it.dead), "k": len(it.initiators)}
        return round(formula(**nodes, m=it.edges, D=it.diameter))

    return count


def winner_function(winner: Winner) -> Callable[[Arrangement], Id]:
    """Return the function that names the claimed leader of an arrangement."""
    choose = max if winner.startswith("highest") else min
    if winner.endswith("initiator"):
        return lambda it: choose(it.initiator_ids)
    return lambda it: choose(it.live_ids)
