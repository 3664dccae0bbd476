"""Find how counts grow with the number of nodes: an exact formula, or else the nearest class.

A formula that is found gives every count, but nothing proves it for other sizes.
"""

from collections.abc import Callable, Iterator, Mapping, Sequence
from fractions import Fraction
from itertools import combinations
from math import inf, lcm, log, log2, prod, sqrt
from typing import NamedTuple

from bench._support.stats import FittedLine, fit_line, student_t_critical

Counts = Mapping[int, float]  # by the number of live nodes

MIN_SIZES = 3
FOUND = "found"


class Spread(NamedTuple):
    """How the trials of one size vary."""

    deviation: float  # the standard deviation of one trial's count
    trials: int


Spreads = Mapping[int, Spread]  # by size, like the counts


def describe_counts(counts: Counts, spreads: Spreads | None = None) -> str:
    """Return a text such as `found n² − n` or `near n log n`, or else an empty string.

    Without `spreads`, each count is the only one possible. With them, it is a mean of trials.
    """
    if (spreads is None or _may_be_exact(spreads)) and (formula := find_formula(counts)):
        return f"{FOUND} {formula}"
    nearest = find_class(counts, spreads)
    return f"near {nearest}" if nearest else ""


def _may_be_exact(spreads: Spreads) -> bool:
    """Return whether trials agree. Means of counts that vary match a formula only by chance."""
    if any(it.deviation for it in spreads.values()):
        return False
    # One trial for each size does not show whether counts vary, so it takes a further size
    return len(spreads) > MIN_SIZES or all(it.trials > 1 for it in spreads.values())


# -- exact formulas ------------------------------------------------------------------------------


class Term(NamedTuple):
    """A function of n, of which a formula may have a multiple."""

    text: str
    value: Callable[[int], int]
    weight: int = 4  # an unusual term needs as much evidence as a coefficient of this size


POWERS = (
    Term("", lambda _: 1, weight=1),
    Term("n", lambda n: n, weight=1),
    Term("n²", lambda n: n**2, weight=1),
    Term("n³", lambda n: n**3, weight=1),
)
# They come from phases that halve the candidates or double a distance, and from majorities
ROUNDED_TERMS = (
    Term("n⌊lg n⌋", lambda n: n * (n.bit_length() - 1)),
    Term("n⌈lg n⌉", lambda n: n * (n - 1).bit_length()),
    Term("2^⌈lg n⌉", lambda n: 1 << (n - 1).bit_length()),
    Term("⌊n/2⌋", lambda n: n // 2),
    Term("⌊lg n⌋", lambda n: n.bit_length() - 1),
    Term("⌈lg n⌉", lambda n: (n - 1).bit_length()),
)
# Some sum with large coefficients matches any counts. So each size that confirms a formula allows
# the product of its numerators, denominators and weights to be this many times larger
COMPLEXITY_PER_CONFIRMATION = 32
MIN_REGULAR_NODES = 4  # fewer may be a special case: in a ring of two, both neighbours are one node
LARGE_N = 1 << 20  # where the terms have their asymptotic order

Coefficients = dict[Term, Fraction]


class FoundFormula(NamedTuple):
    """A formula that gives the counts exactly. `algorithms.formula.Formula` reads its text."""

    text: str
    from_n: int | None = None  # the size from which it holds, if smaller ones deviate

    def __str__(self) -> str:
        return f"{self.text} for n ≥ {self.from_n}" if self.from_n else self.text


def find_formula(counts: Counts) -> FoundFormula | None:
    """Return a short formula that gives each count, even if it is fitted only to the others."""
    if not all(float(count).is_integer() for count in counts.values()):
        return None
    sizes = sorted(int(n) for n in counts if n > 0)
    irregular = sum(n < MIN_REGULAR_NODES for n in sizes)
    for skipped in range(irregular + 1):
        kept = {n: int(counts[n]) for n in sizes[skipped:]}
        # Leaving sizes out is one more choice, which takes one more size to confirm
        evidence = len(kept) - 1 if skipped else len(kept)
        if evidence < MIN_SIZES:
            break
        for terms in _list_candidates():
            if found := _fit_exactly(terms, kept, confirmations=evidence - len(terms)):
                return FoundFormula(_format_sum(found, list(kept)), min(kept) if skipped else None)
    return None


def _list_candidates() -> Iterator[tuple[Term, ...]]:
    """Yield the terms of each possible formula: polynomials first, and short ones first."""
    for length in range(1, len(POWERS) + 1):
        yield from combinations(POWERS, length)
    for length in range(3):
        for rounded in ROUNDED_TERMS:
            for powers in combinations(POWERS, length):
                yield *powers, rounded


def _fit_exactly(
    terms: Sequence[Term], counts: Mapping[int, int], confirmations: int
) -> Coefficients | None:
    """Return the multiples of `terms` that sum to each count, if they are small enough to trust."""
    if confirmations < 1:
        return None
    equations = [[*(term.value(n) for term in terms), count] for n, count in counts.items()]
    solution = _solve(equations)
    if solution is None:
        return None
    # Each count must follow from the others, or ⌊n/2⌋ would explain any count at the only odd size
    if not all(_solve(others) for others in combinations(equations, len(equations) - 1)):
        return None
    found = dict(zip(terms, solution, strict=True))
    factors = [term.weight * abs(it.numerator) * it.denominator for term, it in found.items() if it]
    is_short = prod(factors) <= COMPLEXITY_PER_CONFIRMATION**confirmations
    turns_negative = sum(factor * term.value(LARGE_N) for term, factor in found.items()) < 0
    return found if is_short and not turns_negative else None


def _solve(equations: Sequence[list[int]]) -> list[Fraction] | None:
    """Return the only solution of linear equations, by Gauss-Jordan elimination in integers."""
    unused = list(equations)
    solved: list[list[int]] = []
    for column in range(len(equations[0]) - 1):
        pivot = next((row for row in unused if row[column]), None)
        if pivot is None:
            return None
        unused.remove(pivot)
        unused = [_eliminate(row, pivot, column) for row in unused]
        solved = [_eliminate(row, pivot, column) for row in solved]
        solved.append(pivot)
    # The equations that the fit did not use now read 0 = 0, or they refute it
    if any(row[-1] for row in unused):
        return None
    return [Fraction(row[-1], row[column]) for column, row in enumerate(solved)]


def _eliminate(row: list[int], pivot: list[int], column: int) -> list[int]:
    return [
        own * pivot[column] - other * row[column] for own, other in zip(row, pivot, strict=True)
    ]


def _format_sum(coefficients: Coefficients, sizes: Sequence[int]) -> str:
    """Format a sum over a common denominator, with the fastest-growing term first."""
    denominator = lcm(*(factor.denominator for factor in coefficients.values()))
    parts: list[str] = []
    for term in sorted(coefficients, key=lambda it: it.value(LARGE_N), reverse=True):
        factor = int(coefficients[term] * denominator)
        if parts:
            parts.append(" − " if factor < 0 else " + ")
        elif factor < 0:
            parts.append("−")
        parts.append(_format_product(abs(factor), _name_term(term, sizes)))
    text = "".join(parts)
    if denominator == 1:
        return text
    return f"({text})/{denominator}" if len(coefficients) > 1 else f"{text}/{denominator}"


def _name_term(term: Term, sizes: Sequence[int]) -> str:
    # Powers of two do not show which way a logarithm is rounded
    if all(n.bit_count() == 1 for n in sizes):
        return {"n⌊lg n⌋": "n lg n", "⌊lg n⌋": "lg n"}.get(term.text, term.text)
    return term.text


def _format_product(factor: int, term: str) -> str:
    if factor == 1 and term:
        return term
    return f"{factor}·{term}" if term.startswith(("2", "lg")) else f"{factor}{term}"


# -- complexity classes --------------------------------------------------------------------------

# At small sizes, lower terms change the slope on log scales. So each class has the range of slopes
# between a flat member and a steep one
CLASSES: dict[str, tuple[Callable[[int], float], ...]] = {
    "constant": (lambda _: 1,),
    "log n": (lambda n: log2(n) + 4, log2),
    "√n": (sqrt, lambda n: sqrt(n - 1)),
    "n": (lambda n: n + 2, lambda n: n - 1, lambda n: n - 1.5),
    "n log n": (lambda n: n * (log2(n) + 4), lambda n: (n - 1) * log2(n)),
    "n√n": (lambda n: n * sqrt(n),),
    "n²": (lambda n: n * (n + 8), lambda n: (n - 1) ** 2),
    "n² log n": (lambda n: n**2 * (log2(n) + 4), lambda n: n * (n - 1) * log2(n)),
    "n³": (lambda n: n**2 * (n + 8), lambda n: (n - 1) ** 3),
}
MIN_SPAN = 4  # the ratio of the largest size of a fit to the smallest
MIN_SLOPE_ERROR = 0.01  # three points may lie on a line by chance
MAX_STRAIGHT_BEND = 0.005  # n log n bends by 0.01 between 65,536 and 262,144 nodes
MAX_SLOPE_DISTANCE = 0.25  # from a class, including the error
MAX_DEGREES = 100  # of freedom; more hardly change Student's t, and take longer


def find_class(counts: Counts, spreads: Spreads | None = None) -> str | None:
    """Return the class nearest to the growth at the largest sizes, unless another is as near.

    If the counts are means of trials, it must be nearer by more than their `spreads` explain.
    """
    sizes = _choose_largest([n for n in counts if n > 1 and counts[n] > 0])
    if sizes is None:
        return None
    line = _fit_power(sizes, counts.__getitem__)
    distances = {}
    for name, members in CLASSES.items():
        slopes = [_fit_power(sizes, member).slope for member in members]
        distances[name] = max(0, min(slopes) - line.slope, line.slope - max(slopes))
    nearest, second, *_ = sorted(distances, key=distances.__getitem__)
    sampling_margin = 0.0 if spreads is None else _measure_margin(sizes, counts, spreads)
    if _is_straight(counts, CLASSES[nearest], sampling_margin):
        return "n"
    if nearest != "n" and _is_straight(counts, CLASSES[nearest], margin=0):
        return None  # the counts may be straight by chance
    error = min(_measure_noise(sizes, counts, member) for member in CLASSES[nearest])
    margin = max(2 * error, 2 * MIN_SLOPE_ERROR, sampling_margin)
    is_clear = distances[nearest] + margin < min(distances[second], MAX_SLOPE_DISTANCE)
    return nearest if is_clear else None


def _measure_margin(sizes: Sequence[int], counts: Counts, spreads: Spreads) -> float:
    """Return half the 95% interval of the slope on log scales, from the spread within the sizes.

    It is infinite for single trials, which do not show how much counts vary.
    """
    degrees = sum(spreads[n].trials - 1 for n in sizes)
    if not degrees:
        return inf
    # A few trials of one size may agree by chance, so the sizes pool their relative variance
    squares = sum((spreads[n].trials - 1) * (spreads[n].deviation / counts[n]) ** 2 for n in sizes)
    centre = sum(map(log, sizes)) / len(sizes)
    weights = {n: (log(n) - centre) ** 2 for n in sizes}
    leverage = sum(weights[n] / spreads[n].trials for n in sizes) / sum(weights.values()) ** 2
    return student_t_critical(min(degrees, MAX_DEGREES)) * sqrt(leverage * squares / degrees)


def _is_straight(counts: Counts, members: Sequence[Callable[[int], float]], margin: float) -> bool:
    """Return whether counts rise along a straight line, more closely than the `members` do.

    On log scales, a line with a large constant term has the slope of another class.
    Sampling moves the bend about as far as that slope, so the slope's `margin` counts against it.
    """
    sizes = sorted(n for n in counts if n >= MIN_REGULAR_NODES)
    if len(sizes) < MIN_SIZES or counts[sizes[-1]] <= counts[sizes[0]]:
        return False
    curved = min(_measure_bend(sizes, member) for member in members)
    return _measure_bend(sizes, counts.__getitem__) + margin < max(curved / 2, MAX_STRAIGHT_BEND)


def _measure_bend(sizes: Sequence[int], count: Callable[[int], float]) -> float:
    """Return how far counts leave the line through their ends, as a fraction of its rise."""
    first, *between, last = sizes
    rise = count(last) - count(first)
    if not rise:
        return 0.0
    slope = rise / (last - first)
    return max(abs(count(first) + slope * (n - first) - count(n)) for n in between) / rise


def _choose_largest(sizes: Sequence[int]) -> list[int] | None:
    """Return as few of the largest sizes as a fit needs, or None if all of them are too few."""
    chosen = []
    for n in sorted(sizes, reverse=True):
        chosen.append(n)
        if len(chosen) >= MIN_SIZES and chosen[0] >= MIN_SPAN * n:
            return chosen
    return None


def _measure_noise(sizes: Sequence[int], counts: Counts, member: Callable[[int], float]) -> float:
    """Return the standard error of the slope, without the curvature that `member` explains."""
    return _fit_power(sizes, lambda n: counts[n] / member(n)).slope_error


def _fit_power(sizes: Sequence[int], count: Callable[[int], float]) -> FittedLine:
    return fit_line([log(n) for n in sizes], [log(count(n)) for n in sizes])
