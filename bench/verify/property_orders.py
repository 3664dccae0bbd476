"""List the values that `verify` gives the properties of a class: each order, with and without ties.

A value belongs to the rank of an id, and not to a position. So it moves with its id, and
arrangements of ids that are symmetric without properties stay so.
"""

from itertools import product

from msgspec.structs import replace

from algorithms.parameter import declared_properties
from bench.oracle.property_values import scale_levels
from bench.trial.properties import Values, match_attributes, parse_properties
from bench.trial.resolve import find_algorithm
from bench.verify.options import VerifyOptions

MAX_EVERY_ORDER_NODES = 3  # they have 13 orders, and four have 75
Levels = tuple[int, ...]  # from 1 to n, by the rank of the id


def find_varied(options: VerifyOptions, algorithm: str) -> dict[str, float]:
    """Return the default of each declared property whose values the user has left open."""
    declared = declared_properties(find_algorithm(algorithm))
    fixed = {*parse_properties(options.properties), *match_attributes(declared, options.topology)}
    return {name: it.default for name, it in declared.items() if name not in fixed}


def list_value_choices(options: VerifyOptions, algorithm: str, n: int) -> list[VerifyOptions]:
    """List the options once for each choice of values: the first has no tie, the last only ties.

    Several properties get each order together, in opposite directions, and one at a time.
    """
    varied = find_varied(options, algorithm)
    if not varied:
        return [options]
    equal = {name: (default,) * n for name, default in varied.items()}
    choices = list[dict[str, Values]]()
    for levels in list_orders(n):
        together = {name: scale_levels(levels, n, default) for name, default in varied.items()}
        opposite = {name: values[::-1] for name, values in together.items()}
        choices.append(together)
        for name, values in together.items():
            choices += [opposite | {name: values}, equal | {name: values}]
    distinct = {tuple(choice.values()): choice for choice in (*choices, equal)}
    return [replace(options, values_by_rank=choice) for choice in distinct.values()]


def list_orders(n: int) -> list[Levels]:
    """List the orders of n nodes in which not all tie; of many nodes, a few typical ones."""
    ascending = tuple(range(1, n + 1))
    if n > MAX_EVERY_ORDER_NODES:
        rotated = (*ascending[n // 2 :], *ascending[: n // 2])
        top_tied = (*ascending[:-2], n, n)
        bottom_tied = (*(1,) * (n - 1), n)
        return [ascending[::-1], ascending, rotated, top_tied, top_tied[::-1], bottom_tied[::-1]]
    # The levels of an order have no gaps, and end with n
    orders = [it for it in product(ascending, repeat=n) if set(it) == set(range(min(it), n + 1))]
    unequal = [levels for levels in orders[::-1] if len(set(levels)) > 1]
    return sorted(unequal, key=lambda levels: -len(set(levels)))


def describe_values(options: VerifyOptions, algorithm: str, n: int) -> dict[str, bool]:
    """Map the words for the property values that a PASS covers to whether they stand for all."""
    varied = find_varied(options, algorithm)
    covered = {}
    if varied:
        is_every = n <= MAX_EVERY_ORDER_NODES and len(varied) == 1 and not options.walks
        which = "every order" if is_every else "only some orders"
        covered[f"{which} of {' and '.join(varied)}, with ties and without"] = is_every
    if fixed := [it for it in declared_properties(find_algorithm(algorithm)) if it not in varied]:
        covered[f"only the given values of {' and '.join(fixed)}"] = False
    return covered
