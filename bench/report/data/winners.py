"""Say who won: the measures of a run's leaders, and how often each node of its graph led."""

import pandas as pd

from bench.report.data.grouping import is_graph
from bench.report.data.measures import LEADER_DISTANCE, MEASURES, Measure, measure_property
from bench.report.data.results import Results, once
from bench.trial.network.graph_families import is_random

MAX_DRAWN_NODES = 400


@once
def list_winner_measures(results: Results) -> list[Measure]:
    """List the leader's value of each node property, and on a graph its distance."""
    trials = results.whole.trials
    measures = [*map(measure_property, results.list_property_columns())]
    if trials.loc[is_graph(trials["topology"]), LEADER_DISTANCE.column].notna().any():
        measures.append(LEADER_DISTANCE)
    return measures


def list_measures(results: Results) -> list[Measure]:
    """List the measures that every output has for a run: those of its winners follow the first."""
    first, *others = MEASURES
    return [first, *list_winner_measures(results), *others]


def select_one_graph(results: Results) -> Results:
    """Return the first cells at the largest size that can be drawn, if all share a given graph."""
    trials = results.trials
    settings = results.metadata.settings
    topologies = trials["topology"].unique()
    is_given = settings is not None and settings.routed
    has_one = is_given and len(topologies) == 1 and not is_random(topologies[0])
    drawn = trials[trials["leader_position"].notna() & (trials["n"] <= MAX_DRAWN_NODES)]
    if not has_one or drawn.empty:
        return results.select(trials["trial"] < 0)
    drawn = drawn[drawn["n"] == drawn["n"].max()]
    first = min(drawn["fault"].unique(), key=lambda fault: results.conditions(fault).stage)
    return results.select((trials["n"] == drawn["n"].max()) & (trials["fault"] == first))


def count_wins(results: Results, algorithm: str) -> "pd.Series[float]":
    """Return, by position, the fraction of an algorithm's valid trials that a node won."""
    own = results.valid[results.valid["algorithm"] == algorithm]
    return own["leader_position"].dropna().astype(int).value_counts() / len(own)
