"""Compute the message counts of the theorems and lower bounds that apply to a run."""

from collections.abc import Callable, Iterable, Sequence
from typing import NamedTuple

import numpy as np
import pandas as pd

from algorithms.model import Claims
from bench._support.stats import harmonic
from bench.report.data.arranged_elections import ArrangedElection, arrange, list_elections
from bench.report.data.grouping import CELL_COLUMNS, CellKey, Variant, own_topologies, pick
from bench.report.data.results import Results, once
from bench.trial.faults.spec import read_fault
from bench.trial.format_names_and_units import BASELINE_FAULTS
from bench.trial.ids_initiators_seed import BY_ID
from bench.trial.parameter_units import normalize_parameters, split_parameters
from bench.trial.resolve import find_variant, parse_parameters

# The case of a theorem that each arrangement of the ids measures
CASES = {"best": "best", "random": "mean", "worst": "worst"}


def find_claims(variant: Variant) -> Claims | None:
    """Return the bounds of a built-in algorithm with its parameters, or None if it has none."""
    known = variant.built_in
    if known is None:
        return None
    changed = split_parameters(normalize_parameters(variant.parameters, known.parameters))
    if not changed:
        return known.claims
    try:
        values = parse_parameters(known, changed)
    except ValueError:  # a duration, or a parameter of an earlier version
        return None
    return known.claims.corollary({name: values[name] for name in changed})


def find_nearest_claims(variant: Variant) -> Claims | None:
    """Return the result of `find_claims`, or else the claims for the default parameters."""
    known = variant.built_in
    return (find_claims(variant) or known.claims) if known else None


def predict(
    algorithm: str, fault: str, initiators: str, nodes: Iterable[int], parameters: str = ""
) -> pd.DataFrame:
    """Return the theorem's message counts in columns best, mean and worst, indexed by n.

    There is a row for each size with at least two live nodes, and none if no closed form applies.
    Formulas exist for built-in algorithms, the faults `none` (n live nodes) and `leader-crash` (n -
    1), and the `initiators` `all` and `one`. They are those of `find_nearest_claims`.
    """
    columns = ("best", "mean", "worst")
    claims = find_nearest_claims(Variant(algorithm, parameters=parameters))
    if claims is None or fault not in BASELINE_FAULTS or initiators not in ("all", "one"):
        return pd.DataFrame(columns=columns, dtype=float)
    bounds = getattr(claims, initiators)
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

    The result is empty if the formulas do not apply to some cell (see `_find_cell_claims`), or if
    neither all nodes nor exactly one initiated.
    """
    rows = pick(results.finished[[*CELL_COLUMNS, "starts"]], algorithm=algorithm, fault=fault)
    starts = rows.loc[rows["n"] == rows["n"].max(), "starts"].unique()
    settings = rows["parameters"].unique()
    cells = rows[CELL_COLUMNS].drop_duplicates().itertuples(index=False)
    is_covered = all(_find_cell_claims(results, CellKey(*cell)) for cell in cells)
    fits = is_covered and len(starts) == len(settings) == 1
    # If only some nodes start, there is no formula
    initiators, parameters = (starts[0], settings[0]) if fits else ("some", "")
    spec = results.conditions(fault).fault
    cases = predict(results.variant(algorithm).algorithm, spec, initiators, nodes, parameters)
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
        case = CASES.get(ids[first]) if _has_any_initiator(results, key.fault) else None
        live = key.n - results.conditions(key.fault).spec.is_leader_crash
        claims = _find_cell_claims(results, key)
        if claims and case and starts[first] != "some" and live >= 2:
            bounds = getattr(claims, starts[first])
            found[key] = _evaluate(getattr(bounds, case).value, key.n, live)
    return found


@once
def _find_cell_claims(results: Results, key: CellKey) -> Claims | None:
    """Return the bounds for a cell, or None unless it ran as its theorem assumes.

    The formulas assume that no node is dead from the start, and that all learn of a crash at once.
    With heartbeats that depends on the links, so the counts of the trials must confirm it.
    """
    conditions = results.conditions(key.fault)
    if key.dead or conditions.fault not in BASELINE_FAULTS:
        return None
    algorithm = results.variant(key.algorithm).algorithm
    claims = find_claims(Variant(algorithm, parameters=key.parameters))
    if claims is None or not conditions.beats:
        return claims
    trials = results.trials.iloc[results.cell_rows[key]]
    trials = trials[trials["finished"]].assign(algorithm=algorithm)
    live = key.n - conditions.spec.is_leader_crash
    return claims if _is_confirmed(claims, trials, key.n, live) else None


def _is_confirmed(claims: Claims, trials: pd.DataFrame, n: int, live: int) -> bool:
    """Return whether there are trials, and each sent exactly the messages of its theorem."""
    if trials.empty:
        return False
    best = _evaluate(claims.all.best.value, n, live)
    worst = _evaluate(claims.all.worst.value, n, live)
    if best == worst and (trials["starts"] == "all").all():
        return bool((trials["messages"] == best).all())
    return all(map(_is_exact_count, list_elections(trials), trials["messages"]))


def _is_exact_count(election: ArrangedElection, messages: int) -> bool:
    """Return whether the theorem gives an election exactly so many messages."""
    claims = find_variant(election.algorithm, split_parameters(election.parameters)).claims
    try:
        arrangement = arrange(election)
        return claims.exact(arrangement) and sum(claims.messages(arrangement).values()) == messages
    except (ValueError, LookupError):  # it needs the random draws, which no row has
        return False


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
