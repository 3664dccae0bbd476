"""Say who won: the measures of a run's leaders, and how often each node of its graph led."""

from collections.abc import Sequence

import pandas as pd

from bench.report.data.grouping import is_graph
from bench.report.data.measures import LEADER_DISTANCE, MEASURES, Measure, measure_property
from bench.report.data.results import Results, once
from bench.trial.faults.parser import list_steady_delays, parse_joined
from bench.trial.network.graph import Graph
from bench.trial.network.graph_families import is_random
from bench.trial.network.latency import is_model
from bench.trial.network.measurements import GivenGraph
from bench.trial.network.routes import Network
from bench.trial.network.topology import get_graph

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
    has_winner = trials["leader_position"].notna() & ~trials["invalid"]
    drawn = trials[has_winner & (trials["n"] <= MAX_DRAWN_NODES)]
    if not has_one or drawn.empty:
        return results.select(trials["trial"] < 0)
    drawn = drawn[drawn["n"] == drawn["n"].max()]
    first = min(drawn["fault"].unique(), key=lambda fault: results.conditions(fault).stage)
    return results.select((trials["n"] == drawn["n"].max()) & (trials["fault"] == first))


def get_one_graph(results: Results) -> tuple[Graph, GivenGraph | None]:
    """Return the graph of the trials of `select_one_graph`, and the user's file of it, if any."""
    name, n = results.trials[["topology", "n"]].iloc[0]
    given = results.metadata.measurements.get(name)
    if isinstance(given, GivenGraph):
        return Graph(len(given.labels), given.links), given
    return get_graph(name, int(n), 0), None


def label_nodes(results: Results) -> Sequence[str]:
    """Return the name of each node of that graph."""
    graph, given = get_one_graph(results)
    return given.labels if given else [f"node {it}" for it in range(len(graph.neighbours))]


def list_distances(results: Results) -> list[float]:
    """Return the leader distance (s) that each node of that graph would have; none if unknown."""
    trials = results.trials.dropna(subset=LEADER_DISTANCE.column)
    if trials.empty or (trials["fault_log"] != "").any() or (trials["dead"] != "").any():
        return []
    graph, given = get_one_graph(results)
    name, latency, delta = trials[["topology", "link_delay", "delta_s"]].iloc[0]
    of_faults = list_steady_delays(parse_joined(trials["fault_spec"].iloc[0]))
    if of_faults:
        return []  # whether they count depends on the version that ran the trials
    if latency != name and not is_model(latency):
        return []  # a report reads no file of latencies
    network = Network(graph, given if given and latency == name else latency, is_overlay=True)
    everyone = range(len(graph.neighbours))
    return [network.mean_distance(position, everyone, delta) for position in everyone]


def count_wins(results: Results, algorithm: str) -> "pd.Series[float]":
    """Return, by position, the fraction of an algorithm's valid trials that a node won.

    The largest comes first.
    """
    own = results.valid[results.valid["algorithm"] == algorithm]
    return own["leader_position"].dropna().astype(int).value_counts() / len(own)
