"""Tabulate a formula at the sizes of a run."""

from algorithms.formula import Formula

SIZES = (2, 3, 4, 5, 8, 16, 32)


def counts_of(text, sizes=SIZES):
    return {n: Formula(text).value(n, n) for n in sizes}
