"""Order the values of node properties that Python gives by name, in a dict or a pandas Series."""

from collections.abc import Callable, Mapping
from typing import Any, NamedTuple

from bench._support.notices import print_note
from bench.errors import reading
from bench.runs.plan.value_sweep import expand_options
from bench.trial.network.latency import get_given_graph, get_matrix
from bench.trial.network.names import list_names
from bench.trial.network.places import match_names, name_nodes
from bench.trial.network.topology import check_topology_name, count_nodes, shorten


class Labelled(NamedTuple):
    """The values of one property as text, and the name of the node that has each."""

    labels: tuple[str, ...]
    values: tuple[str, ...]
    is_ordered: bool  # whether they may go by position instead
    has_default_index: bool  # which pandas makes of a list, but also of the keys 0, 1, 2

    def order(self, name: str, topology: str, latency: str) -> tuple[str, ...]:
        """Return the values of the property `name` by position, or raise ValueError."""
        nodes = self.name_nodes(topology, latency)
        named = match_names(nodes, self.labels)
        missing = [node for node in nodes if node not in named]
        by_name = tuple(self.values[at] for at in named.values())
        if self.has_default_index:
            if not missing and by_name != self.values:
                hint = f".to_dict() joins it to the node numbers of {shorten(topology)}"
                print_note(f"{name} has the default index, so positions decide; {hint}")
            return self.values
        if not missing:
            return by_name

        whose = f"of {shorten(topology)}" if get_given_graph(topology) else "(the node numbers)"
        problem = f"{name} has no value for {list_names(missing)} {whose}"
        # The numbers that a filter has left in an index match some nodes by chance
        is_meant_by_name = not all(map(str.isdecimal, named))
        if is_meant_by_name or not self.is_ordered or len(self.values) not in (1, len(nodes)):
            raise ValueError(f"{problem}; give one for each node, or a graph with these names")
        print_note(f"{problem}, so positions decide")
        return self.values

    def name_nodes(self, topology: str, latency: str) -> tuple[str, ...]:
        """Return the names of the nodes: those of the graph, of their places, or their numbers."""
        # A single value would count for all nodes
        n = count_nodes(topology) or max(2, len(self.labels))
        if get_given_graph(topology) is None:
            places = _list_places(latency)[:n]
            if len(places) == n and not all(map(str.isdecimal, match_names(places, self.labels))):
                return places
        return name_nodes(topology, n)


class LabelledProperties(NamedTuple):
    """The option `properties`, until the graph has been read."""

    sources: dict[str, str | Labelled]

    def format(self, topology: str, latency: str) -> str:
        """Return the text of `--property` for the networks of a run, or raise ValueError."""
        networks = list(expand_options({"topology": topology, "latency": latency}))
        for graph in filter(None, (it["topology"] for it in networks)):
            check_topology_name(graph)
        words = []
        for name, source in self.sources.items():
            if isinstance(source, str):
                words.append(f"{name}={source}")
                continue
            values, *others = {source.order(name, it["topology"], it["latency"]) for it in networks}
            if others:
                raise ValueError(f"the networks need {name} in different orders; run each alone")
            words.append(f"{name}={'/'.join(values)}")
        return ",".join(words)


def find_labelled(given: Any, format_value: Callable[[Any], str]) -> LabelledProperties | None:
    """Return the option `properties` if the values of one have labels, or else None."""
    sources = dict[str, str | Labelled]()
    is_table = isinstance(given, Mapping) or hasattr(given, "columns")
    for name, source in given.items() if is_table else ():
        is_dict = isinstance(source, Mapping)
        is_series = hasattr(source, "iloc")
        if is_dict or is_series:
            labels = tuple(str(label) for label, _ in source.items())
            values = tuple(format_value(value) for _, value in source.items())
            is_default = is_series and _has_default_index(source)
            sources[name] = Labelled(labels, values, is_series, is_default)
        else:
            sources[name] = format_value(source)
    has_labels = any(isinstance(source, Labelled) for source in sources.values())
    return LabelledProperties(sources) if has_labels else None


def _has_default_index(series: Any) -> bool:
    """Return whether the index is no more than the order of a list, as pandas makes it."""
    is_range = hasattr(series.index, "step")
    return is_range and list(series.index) == list(range(len(series)))


def _list_places(latency: str) -> tuple[str, ...]:
    """List the names of the places, if `latency` is a matrix that has names."""
    with reading("--latency"):
        matrix = get_matrix(latency)
    return matrix.places if matrix else ()
