"""Compute the message counts of the theorems and lower bounds that apply to a run."""

from collections.abc import Callable, Iterable, Sequence
from typing import NamedTuple

import numpy as np
import pandas as pd

from algorithms import ALGORITHMS
from bench._support.stats import harmonic
from bench.report.data.grouping import ONE_INITIATOR, pick
from bench.report.data.results import Results
from bench.trial.format_names_and_units import BASELINE_FAULTS
from bench.trial.parameter_units import normalize_parameters


def predict(algorithm: str, fault: str, initiators: str, nodes: Iterable[int]) -> pd.DataFrame:
    """Return the theorem's message counts in columns best, mean and worst, indexed by n.

    There is a row for each size with at least two live nodes, and none if no closed form applies.
    Formulas exist for built-in algorithms, the faults `none` (n live nodes) and `leader-crash` (n -
    1), and the `initiators` `all` and `one`.
    """
    columns = ("best", "mean", "worst")
    has_theorem = algorithm in ALGORITHMS and fault in BASELINE_FAULTS
    if not has_theorem or initiators not in ("all", "one"):
        return pd.DataFrame(columns=columns, dtype=float)
    claims = ALGORITHMS[algorithm].claims
    bounds = getattr(claims, initiators)
    formulas = [getattr(bounds, column).value for column in columns]
    dead = 0
    if fault == "leader-crash":
        dead = 1
    sizes = [n for n in nodes if n - dead >= 2]
    rows = []
    for n in sizes:
        live = n - dead
        rows.append([_evaluate(formula, n, live) for formula in formulas])
    index = pd.Index(sizes, name="n")
    return pd.DataFrame(rows, index=index, columns=columns, dtype=float)


def _evaluate(formula: Callable[[int, int], float] | None, n: int, live: int) -> float:
    """Evaluate a formula for n nodes, of which `live` are alive; NaN without a formula."""
    if formula is None:
        return np.nan
    return formula(n, live)


class LowerBound(NamedTuple):
    """A lower bound on messages: its label, and its value by number of live nodes."""

    text: str
    value: Callable[[float], float]


# Keyed by the topology for which a bound holds. The first says that every node must hear of the
# election. The others are for rings on which all nodes initiate (Pachl, Korach, Rotem 1984 and
# Bodlaender 1988)
LOWER_BOUNDS = {
    "": LowerBound("ids unknown: ≥ n − 1", lambda n: n - 1),
    "unidirectional ring": LowerBound("n unknown: mean ≥ n·Hₙ", lambda n: n * harmonic(n)),
    "bidirectional ring": LowerBound("n unknown: mean ≥ ½ n·Hₙ", lambda n: n * harmonic(n) / 2),
}


def predict_messages(
    results: Results, algorithm: str, fault: str, nodes: Iterable[int]
) -> pd.DataFrame:
    """Return the theorem's message counts for an algorithm as it ran (see `predict`).

    The result is empty if the formulas do not apply: with non-default parameters, dead nodes or
    heartbeats, or if neither all nodes nor exactly one initiated.
    """
    columns = ["algorithm", "fault", "parameters", "n", "starts", "dead"]
    rows = pick(results.finished[columns], algorithm=algorithm, fault=fault)
    election = results.election(fault)
    name = results.variant(algorithm).algorithm
    declared = ALGORITHMS[name].parameters if name in ALGORITHMS else {}
    chosen = [normalize_parameters(text, declared) for text in rows["parameters"].unique()]
    is_largest = rows["n"] == rows["n"].max()
    starts = rows.loc[is_largest, "starts"].unique()
    fits = (
        len(starts) == 1
        and not any(chosen)
        and not rows["dead"].any()
        and not election.beats
        and {*election.conditions} <= {ONE_INITIATOR}
    )
    if not fits:
        return predict(name, election.fault, "some", nodes)  # which has no formula
    return predict(name, election.fault, starts[0], nodes)


def lower_bounds(results: Results, fault: str, algorithms: Sequence[str]) -> list[LowerBound]:
    """Return the lower bounds under a plain fault that hold for some of `algorithms`.

    A node may send no message at all if it knows all other ids, or need not learn the leader.
    """
    if not results.election(fault).plain:
        return []
    rows = pick(results.finished[["fault", "algorithm", "starts", "topology"]], fault=fault)
    rows = rows[rows["algorithm"].isin(algorithms)]
    all_start = (rows["starts"] == "all").all()
    hold = set[str]()
    pairs = rows[["algorithm", "topology"]].drop_duplicates()
    for name, topology in pairs.itertuples(index=False):
        known = ALGORITHMS.get(results.variant(name).algorithm)
        knows: Sequence[str] = ()
        implicit = False
        if known is not None:
            knows = known.model.knows
            implicit = known.model.election == "implicit"
        if "neighbours" not in knows and not implicit:
            hold.add("")
        if "n" not in knows and all_start:
            hold.add(topology)
    return [bound for topology, bound in LOWER_BOUNDS.items() if topology in hold]
