"""Order the values of node properties that Python gives by name, in a dict or a pandas Series."""

import sys
from collections.abc import Callable, Mapping
from typing import Any, NamedTuple

from bench.runs.plan.value_sweep import expand_options
from bench.trial.network.latency import get_given_graph
from bench.trial.network.names import list_names
from bench.trial.network.places import match_names, name_nodes
from bench.trial.network.topology import check_topology_name, count_nodes, shorten


class Labelled(NamedTuple):
    """The values of one property as text, and the name of the node that has each."""

    labels: tuple[str, ...]
    values: tuple[str, ...]
    is_ordered: bool  # whether they may go by position instead

    def order(self, name: str, topology: str) -> tuple[str, ...]:
        """Return the values of the property `name` by position, or raise ValueError."""
        # A single value would count for all nodes
        nodes = name_nodes(topology, count_nodes(topology) or max(2, len(self.labels)))
        named = match_names(nodes, self.labels)
        missing = [node for node in nodes if node not in named]
        if not missing:
            return tuple(self.values[at] for at in named.values())
        whose = shorten(topology) if get_given_graph(topology) else "the nodes numbered from 0"
        problem = f"{name} has no value for {list_names(missing)} of {whose}"
        if not self.is_ordered or len(self.values) not in (1, len(nodes)):
            raise ValueError(f"{problem}; give one for each node, or a graph with these names")
        print(f"election-bench: {problem}, so positions decide", file=sys.stderr)
        return self.values


class LabelledProperties(NamedTuple):
    """The option `properties`, until the graph has been read."""

    sources: dict[str, str | Labelled]

    def format(self, topology: str) -> str:
        """Return the text of `--property` for the graphs of `--topology`, or raise ValueError."""
        graphs = [it["topology"] for it in expand_options({"topology": topology})]
        for graph in filter(None, graphs):
            check_topology_name(graph)
        words = []
        for name, source in self.sources.items():
            if isinstance(source, str):
                words.append(f"{name}={source}")
                continue
            values, *others = {source.order(name, graph) for graph in graphs}
            if others:
                raise ValueError(f"the graphs need {name} in different orders; make a run for each")
            words.append(f"{name}={'/'.join(values)}")
        return ",".join(words)


def find_labelled(given: object, format_value: Callable[[Any], str]) -> LabelledProperties | None:
    """Return the option `properties` if the values of one have labels, or else None."""
    sources = dict[str, str | Labelled]()
    for name, source in given.items() if isinstance(given, Mapping) else ():
        is_dict = isinstance(source, Mapping)
        is_series = hasattr(source, "iloc") and not _has_default_index(source)
        if is_dict or is_series:
            labels = tuple(str(label) for label, _ in source.items())
            values = tuple(format_value(value) for _, value in source.items())
            sources[name] = Labelled(labels, values, is_ordered=is_series)
        else:
            sources[name] = format_value(source)
    has_labels = any(isinstance(source, Labelled) for source in sources.values())
    return LabelledProperties(sources) if has_labels else None


def _has_default_index(series: Any) -> bool:
    """Return whether the index is no more than the order of a list, as pandas makes it."""
    is_range = hasattr(series.index, "step")
    return is_range and list(series.index) == list(range(len(series)))
