"""Pair the trials of two runs that must send exactly the same messages."""

from functools import lru_cache

import pandas as pd

from algorithms import ALGORITHMS
from bench.report.data.arranged_elections import ArrangedElection, arrange, list_elections
from bench.report.data.grouping import CELL_COLUMNS, Variant
from bench.report.data.results import Results
from bench.runs.option_keys import normalize_option
from bench.trial.parameter_units import split_parameters
from bench.trial.scenario import find_variant


@lru_cache(maxsize=100_000)
def predict_counts(election: ArrangedElection) -> str:
    """Return the message counts by type that the theorem fixes for an election, as text.

    Return an empty string if they depend on the schedule. The counts of a randomized algorithm
    depend on its draws, and so on the seed alone.
    """
    claims = find_variant(election.algorithm, split_parameters(election.parameters)).claims
    try:
        arrangement = arrange(election)
        if not claims.exact(arrangement):
            return ""
        ranges = claims.ranges(arrangement).values()
        if any(len(counts) > 1 for counts in ranges):
            return ""
        if claims.drawn is not None:
            return f"seed {election.seed}"
        return str(claims.messages(arrangement))
    except (ValueError, LookupError):  # an earlier version had other parameters or graphs
        return ""


def _predict_all(results: Results) -> "pd.Series[str]":
    """Apply `predict_counts` to each trial; an empty string where no count is fixed.

    A theorem covers only trials that finished within the model of their algorithm.
    """
    trials = results.trials
    is_known = trials["algorithm"].isin(list(ALGORITHMS))
    rows = trials[_predictable_trials(results) & is_known]
    seeded = []
    for name, node_class in ALGORITHMS.items():
        if node_class.model.topology == "any" or node_class.claims.drawn:
            seeded.append(name)
    is_seeded = rows["algorithm"].isin(seeded)
    seeds = rows["seed"].where(is_seeded, 0)
    counts = [predict_counts(it) for it in list_elections(rows.assign(seed=seeds))]
    fixed = pd.Series(counts, rows.index, dtype=object)
    return fixed.reindex(trials.index, fill_value="")


@lru_cache
def _is_asynchronous(algorithm: str, parameters: str) -> bool:
    known = Variant(algorithm, parameters=parameters).built_in
    return known is not None and known.model.timing == "asynchronous"


def _predictable_trials(results: Results) -> "pd.Series[bool]":
    """Select finished trials within the model whose duration affected no count."""
    trials = results.trials
    asynchronous = map(_is_asynchronous, trials["algorithm"], trials["parameters"])
    periodic = [name for name, it in ALGORITHMS.items() if it.model.pulse is not None]

    # An algorithm with timeouts takes more messages if a hop was slow
    prompt = trials["max_hop_s"] <= trials["delta_s"]
    is_repeatable = prompt | pd.Series(list(asynchronous), trials.index, dtype=bool)
    # One with heartbeats takes more the longer it runs, except in a simulation
    is_simulated = trials["wall_s"].isna()
    is_repeatable &= is_simulated | ~trials["algorithm"].isin(periodic)
    plain = results.find_trials(lambda it: it.has_theorems)
    is_within_model = trials["within_model"].eq(True)
    return trials["finished"] & is_within_model & plain & is_repeatable


def pair_trials(before: Results, after: Results) -> pd.DataFrame:
    """Pair the finished trials that must send the same messages.

    Trials with the same seed had the same ids, initiators and faults. They are paired if the
    theorem fixes their counts, or if both are the same simulation. If the runs share no seed,
    trials are paired when the theorem gives them the same counts.

    Columns: those of `CELL_COLUMNS`; `trial_a` and `trial_b`; and `exact`, whether the theorem
    fixes the counts.
    """
    old_seeds = set(before.trials["seed"])
    shared = not old_seeds.isdisjoint(after.trials["seed"])
    repeats = shared and _same_simulation(before, after)
    same = [*CELL_COLUMNS, "fixed"]
    if shared:
        same = [*CELL_COLUMNS, "seed", "topology", "ids", "initiators"]
    kept = [*same, "occurrence", "trial", "counts", "repeated"]
    sides = []
    for results in (before, after):
        fixed = _predict_all(results)
        trials = results.trials.assign(fixed=fixed, counts=fixed)
        # If all survivors start, they are others whenever an edit lets another node lead and crash
        trials["initiators"] = trials["initiators"].mask(trials["starts"] == "all", "all")
        # Two grids of a run may hold the same trial: the first is paired with the first
        trials["occurrence"] = trials.groupby(same).cumcount()
        trials["repeated"] = trials["wall_s"].isna() & repeats
        paired = trials["finished"] & ((fixed != "") | trials["repeated"])
        sides.append(trials.loc[paired, kept])
    old, new = sides
    both = old.merge(new, on=[*same, "occurrence"], suffixes=("_a", "_b"))
    both["exact"] = (both["counts_a"] != "") & (both["counts_a"] == both["counts_b"])
    columns = [*CELL_COLUMNS, "trial_a", "trial_b", "exact"]
    is_repeated = both["repeated_a"] & both["repeated_b"]
    return both.loc[both["exact"] | is_repeated, columns]


def _same_simulation(before: Results, after: Results) -> bool:
    """Return whether a seed gives the same simulation in both runs."""
    for option in ("latency", "delta", "initiators", "costs"):
        texts = [getattr(run.metadata.settings, option, "") for run in (before, after)]
        old, new = (
            normalize_option(option, text, run.metadata.measurements)
            for text, run in zip(texts, (before, after), strict=True)
        )
        # A file that has changed under its name gets a note instead
        if old != new and len(set(texts)) > 1:
            return False
    return True
