"""Compute the message counts of the theorems and lower bounds that apply to a run."""

from collections.abc import Callable, Iterable, Sequence
from typing import NamedTuple

import numpy as np
import pandas as pd

from bench._support.stats import harmonic
from bench.report.data.grouping import CellKey, Variant, own_topologies, pick
from bench.report.data.results import Results, once
from bench.trial.faults.spec import read_fault
from bench.trial.format_names_and_units import BASELINE_FAULTS
from bench.trial.ids_initiators_seed import BY_ID
from bench.trial.parameter_units import normalize_parameters

# The case of a theorem that each arrangement of the ids measures
CASES = {"best": "best", "random": "mean", "worst": "worst"}


def predict(
    algorithm: str, fault: str, initiators: str, nodes: Iterable[int], parameters: str = ""
) -> pd.DataFrame:
    """Return the theorem's message counts in columns best, mean and worst, indexed by n.

    There is a row for each size with at least two live nodes, and none if no closed form applies.
    Formulas exist for built-in algorithms, the faults `none` (n live nodes) and `leader-crash` (n -
    1), and the `initiators` `all` and `one`. The `parameters` may select a named variant.
    """
    columns = ("best", "mean", "worst")
    known = Variant(algorithm, parameters=parameters).built_in
    if known is None or fault not in BASELINE_FAULTS or initiators not in ("all", "one"):
        return pd.DataFrame(columns=columns, dtype=float)
    bounds = getattr(known.claims, initiators)
    formulas = [getattr(bounds, column).value for column in columns]
    dead = int(read_fault(fault).is_leader_crash)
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
    starts = rows.loc[rows["n"] == rows["n"].max(), "starts"].unique()
    settings = rows[["parameters", "dead"]].drop_duplicates().itertuples(index=False)
    fits = len(starts) == 1 and all(_has_theorem(results, algorithm, fault, *it) for it in settings)
    variant = results.variant(algorithm)
    # If only some nodes start, there is no formula
    initiators = starts[0] if fits else "some"
    spec = results.conditions(fault).fault
    cases = predict(variant.algorithm, spec, initiators, nodes, variant.parameters)
    return cases if _has_any_initiator(results, fault) else cases.assign(mean=np.nan)


def _has_any_initiator(results: Results, fault: str) -> bool:
    """Return whether the initiator may have any rank, as the cases of a theorem assume."""
    return results.conditions(fault).initiators not in BY_ID


@once
def predict_cells(results: Results) -> dict[CellKey, float]:
    """Return the messages that theorems give: the mean for random ids, or the best or worst."""
    starts, ids = (results.trials[column].to_numpy() for column in ("starts", "option_ids"))
    found = {}
    for key, rows in results.cell_rows.items():
        first = rows[0]
        algorithm, parameters, n, fault, dead = key
        case = CASES.get(ids[first]) if _has_any_initiator(results, fault) else None
        live = n - results.conditions(fault).spec.is_leader_crash
        has_formula = _has_theorem(results, algorithm, fault, parameters, dead)
        known = results.variant(algorithm).built_in
        if known and case and has_formula and starts[first] != "some" and live >= 2:
            bounds = getattr(known.claims, starts[first])
            found[key] = _evaluate(getattr(bounds, case).value, n, live)
    return found


def _has_theorem(results: Results, algorithm: str, fault: str, parameters: str, dead: str) -> bool:
    """Return whether an algorithm is built in, and ran as its theorem assumes."""
    known = results.variant(algorithm).built_in
    if known is None or dead or not results.conditions(fault).has_theorems:
        return False
    return not normalize_parameters(parameters, known.parameters)


def lower_bounds(results: Results, fault: str, algorithms: Sequence[str]) -> list[LowerBound]:
    """Return the lower bounds under a fault that hold for some of `algorithms`.

    A node may send no message at all if it knows all other ids, or need not learn the leader.
    """
    if not results.conditions(fault).has_theorems:
        return []
    rows = results.finished[["fault", "algorithm", "starts"]]
    rows = pick(rows.assign(topology=own_topologies(results.finished)), fault=fault)
    rows = rows[rows["algorithm"].isin(algorithms)]
    all_start = (rows["starts"] == "all").all()
    hold = set[str]()
    pairs = rows[["algorithm", "topology"]].drop_duplicates()
    for name, topology in pairs.itertuples(index=False):
        known = results.variant(name).built_in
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
