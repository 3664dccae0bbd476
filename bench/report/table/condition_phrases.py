"""Say under which conditions the trials of some sections ran."""

import re
from collections.abc import Iterator, Sequence

import pandas as pd

from bench.report.data.condition_columns import read_conditions
from bench.report.data.grouping import CELL_COLUMNS, is_graph, mark_faults
from bench.report.data.measures import MESSAGES
from bench.report.data.results import Results
from bench.report.narrative.clocks import VIRTUAL_MEANING, describe_clocks
from bench.report.narrative.run_metadata import (
    format_delta,
    list_unlabelled_parameters,
    list_unusual_options,
)
from bench.report.table.sections import Section
from bench.trial.format_names_and_units import (
    ENGINE_LABELS,
    capitalize,
    format_range,
    format_setting,
    format_trial_counts,
    join_names,
    name_some,
    spell_number,
)
from bench.trial.network.graph_families import is_random
from bench.trial.network.latency import choose_delta, is_model, sort_latencies

MAX_DETECTORS = 3  # that the conditions name
MAX_LATENCIES = 3
GRAPH_DELAYS = "link delays of the graph"

Phrases = dict[str, str]  # a phrase for each topic


def list_conditions(
    results: Results,
    sections: Sequence[Section],
    statistic: str = "Medians",
    counts: Sequence[int] = (),
) -> Phrases:
    """Say where the trials of some sections ran, with which ids, links and failure detector.

    `counts` are the trials behind each value, if they are not those of the messages.
    """
    trials = results.trials
    is_shown = trials["fault"].isin([section.conditions.name for section in sections])
    is_shown &= trials["n"].isin([section.n for section in sections])
    trials = trials[is_shown]
    cells = [cell for section in sections for cell in section.columns[MESSAGES].values()]
    counts = [*filter(None, counts or (cell.trials or cell.ending.trials for cell in cells))] or [0]
    values = f"{statistic} of {format_trial_counts(counts)}"
    if trials["real"].all():  # they have their own ids, links and failure detectors
        return {"Trials": f"{values} of real systems"}
    engines = join_names(ENGINE_LABELS[engine] for engine in sorted(set(trials["engine"])))
    delta = format_delta(trials)
    conditions = {
        "Trials": f"{values} {engines}",
        "Clock": describe_clocks(trials),
        **dict(_describe_shared(read_conditions(trials), results)),
        "Overlay": describe_overlays(results.select(is_shown)),
        "Options": "; ".join(list_unusual_options(results, trials)),
        "Parameters": "; ".join(list_unlabelled_parameters(results, trials)),
        "Timeouts": f"timeouts are multiples of {delta}" if delta else "",
        "Detection": _describe_detectors(sections, trials),
        "Restarts": _describe_restarts(results, sections),
    }
    return {topic: text for topic, text in conditions.items() if text}


def describe_conditions(
    results: Results,
    sections: Sequence[Section],
    statistic: str = "Medians",
    counts: Sequence[int] = (),
) -> str:
    """Return `list_conditions` as the sentence of a caption."""
    return f"{'; '.join(list_conditions(results, sections, statistic, counts).values())}."


def summarise_conditions(
    results: Results,
    sections: Sequence[Section],
    statistic: str = "Medians",
    counts: Sequence[int] = (),
) -> str:
    """Return a line such as `Medians of 5 trials in simulation · links of 20 ms`."""
    conditions = list_conditions(results, sections, statistic, counts)
    clock = conditions.get("Clock", "").replace(VIRTUAL_MEANING, "")
    return " · ".join(filter(None, [conditions["Trials"], clock, _shorten_links(conditions)]))


def format_headline(results: Results, sections: Sequence[Section]) -> str:
    """Return a line such as `Six algorithms in simulation · links of 20 ms`."""
    count = len({results.variant(name).algorithm for name in results.algorithms})
    engines = join_names(ENGINE_LABELS[engine] for engine in results.trials["engine"].unique())
    parts = [capitalize(f"{spell_number(count)} algorithm{'s' if count > 1 else ''} {engines}")]
    # The title of a section names its graph, if there are several
    graphs = read_conditions(results.trials)["topology"].unique()
    if len(graphs) == 1 and graphs[0]:
        parts.append(f"graph {graphs[0]}")
    conditions = list_conditions(results, sections)
    parts += [conditions.get("Clock", ""), _shorten_links(conditions), describe_timeout(sections)]
    return " · ".join(filter(None, parts))


def _shorten_links(conditions: Phrases) -> str:
    """Turn `link delay 20ms` into `links of 20 ms`."""
    links = conditions.get("Links", "").replace("links are pipes", "no link delay")
    links = re.sub(r"^link delay (.*?)( unless .*)?$", r"links of \1", links)
    return re.sub(r"(?<= )([\d.]+)(m?s)(?=$|,| and | to | where )", r"\1 \2", links)


def describe_timeout(sections: Sequence[Section]) -> str:
    """Name the shortest timeout after which a fault is detected, if all algorithms share it."""
    faulty = [section for section in sections if not section.conditions.is_first]
    cells = [cell for section in faulty for cell in section.columns[MESSAGES].values()]
    if len({cell.detection.key for cell in cells}) != 1 or not cells[0].detection.timeout_s > 0:
        return ""
    return f"timeouts from {format_setting(round(cells[0].detection.timeout_s, 5))} ms"


def _describe_detectors(sections: Sequence[Section], trials: pd.DataFrame) -> str:
    """Say how the nodes of some sections detect faults; a first election has none to detect."""
    detectors = set[str]()
    for section in sections:
        if not section.conditions.is_first:
            detectors.update(cell.detection.words for cell in section.columns[MESSAGES].values())
    # On a random graph, each trial has its own δ
    if detectors and (trials.groupby(CELL_COLUMNS)["heartbeat_s"].nunique() > 1).any():
        return "the period and the timeout of heartbeats follow each trial's δ"
    if len(detectors) > MAX_DETECTORS:
        return f"faults are detected with {len(detectors)} different timings"
    return f"faults are detected by {', or '.join(sorted(detectors))}" if detectors else ""


def _describe_restarts(results: Results, sections: Sequence[Section]) -> str:
    """Name the algorithms that survive a fault only because the suite runs them again."""
    faulty = [section for section in sections if not section.conditions.is_first]
    names = dict.fromkeys(name for section in faulty for name in section.endings)
    labels = [results.variant(name).label for name in names if results.is_one_shot(name)]
    if not labels:
        return ""
    return f"after a fault, the suite restarts the one-shot elections of {name_some(labels)}"


def _list_default_delays(conditions: pd.DataFrame, trials: pd.DataFrame) -> set[str]:
    """Describe the link delays of simulated trials that were given none."""
    # With simulated cores, a hop takes only its CPU time
    has_cores = conditions["cores"] != ""
    delays = {"0"} if has_cores.any() else set()
    bounds = trials.loc[conditions.index[~has_cores], "delta_s"]
    # A `delay` fault raises an automatic δ, but not the delay to which it adds
    bounds = bounds.mask(conditions["delta"] == "auto", bounds.clip(upper=choose_delta("")))
    if len(bounds):
        delays.add(f"up to {format_range(bounds, format_setting)} ms")
    return delays


def _describe_links(conditions: pd.DataFrame, results: Results) -> str:
    """Name the link delays of the trials with these conditions."""
    trials = results.trials.loc[conditions.index]
    has_own_delays = (trials["link_delay"] == trials["topology"]) & is_graph(trials["topology"])
    if has_own_delays.any():
        rest = conditions[~has_own_delays]
        others = "" if rest.empty else _describe_links(rest, results)
        return f"{GRAPH_DELAYS}, or else {others}" if others else GRAPH_DELAYS
    latency, *other_latencies = conditions["latency"].unique()
    if latency and not other_latencies:
        return f"link delay {latency}"
    if len(given := sort_latencies(filter(None, [latency, *other_latencies]))) > 1:
        where = "" if all([latency, *other_latencies]) else " where a title says so"
        return f"link delay {_name_latencies(given)}{where}"
    if results.simulated and not other_latencies:
        return f"link delay {' or '.join(sorted(_list_default_delays(conditions, results.trials)))}"
    is_shown = results.trials.index.to_series().isin(conditions.index)
    if delay := results.select(is_shown).link_delay:
        exceptions = "" if results.is_delayed[is_shown].all() else " unless a title says otherwise"
        return f"link delay {delay}{exceptions}"
    has_delay_fault = mark_faults(trials, lambda fault: "delay" in fault.names).any()
    return "" if results.simulated or results.spans_hosts or has_delay_fault else "links are pipes"


def _name_latencies(ascending: Sequence[str]) -> str:
    """Name the link delays of a sweep: a few each, and many of one kind by their range."""
    kinds = {text.partition(":")[0] if ":" in text else "" for text in ascending}
    if len(ascending) > MAX_LATENCIES and len(kinds) == 1 and all(map(is_model, ascending)):
        return f"{ascending[0]} to {ascending[-1]}"
    return join_names(ascending)


def _describe_shared(conditions: pd.DataFrame, results: Results) -> Iterator[tuple[str, str]]:
    """Yield the conditions that have the same value in all trials, each with its topic."""
    shared = conditions.iloc[0][conditions.nunique() == 1]
    is_shown = results.trials.index.to_series().isin(conditions.index)
    if "ids" in shared:
        yield "Ids", "random ids" if shared["ids"] == "random" else f"ids {shared['ids']}"
    if links := _describe_links(conditions, results):
        yield "Links", links
    if shared.get("dead"):
        yield "Dead nodes", f"dead from the start: position {shared['dead']}"
    if shared.get("cores"):
        yield "CPU", f"cores {shared['cores']}"
    elif results.simulated and "cores" in shared:
        yield "CPU", "no CPU time"
    if graphs := [name for name in conditions["topology"].unique() if name]:
        yield "Topology", _describe_graphs(graphs, results.select(is_shown))


def _describe_graphs(graphs: Sequence[str], results: Results) -> str:
    """Name the graphs of some trials, and the algorithms that did not keep to their links."""
    trials = results.trials

    def name_algorithms(marks: "pd.Series[bool]") -> str:
        names = trials.loc[marks, "algorithm"].unique()
        return name_some([results.variant(name).label for name in names])

    words = f"graph{'s' if graphs[1:] else ''} {name_some(graphs)}"
    if any(map(is_random, graphs)):
        which = "" if all(map(is_random, graphs)) else "the random ones "
        words += f", {which}drawn for each trial"
    is_on_graph = is_graph(trials["topology"])
    if not is_on_graph.all():
        return f"{words} for {name_algorithms(is_on_graph)}, and their own links for the others"
    return words


def describe_overlays(results: Results) -> str:
    """Say which algorithms ran as an overlay, or return an empty string."""
    trials = results.trials
    overlays = trials[trials["overlay"] != ""]
    needs = []
    for topology, own in overlays.groupby("overlay", sort=False)["algorithm"]:
        labels = [results.variant(name).label for name in own.unique()]
        graph = "complete graph" if topology == "complete" else str(topology)
        needs.append(f"{name_some(labels)} need{'' if labels[1:] else 's'} a {graph}")
    if not needs:
        return ""
    runs = (
        "they run as overlays" if overlays["algorithm"].nunique() > 1 else "it runs as an overlay"
    )
    rule = "a message takes the shortest path, and only “all messages” counts each of its links"
    return f"{', '.join(needs)}, so {runs}: {rule}"
