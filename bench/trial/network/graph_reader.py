"""Read the graph that a user brings: GraphML, GML, an edge list, or a graph of networkx.

Node processes never import this module, which loads networkx.
"""

import re
from collections.abc import Iterable
from pathlib import Path
from typing import Any
from xml.etree.ElementTree import ParseError

import networkx as nx
from msgspec.structs import replace

from bench._support.plural import pluralize
from bench._support.text_files import MAX_FILE_BYTES, escape_controls, explain_unreadable, read_text
from bench.errors import LoadError
from bench.trial.network.cell_reader import format_duration
from bench.trial.network.edge_list_reader import parse_edge_list
from bench.trial.network.file_formats import GML_START, Format, detect_format
from bench.trial.network.graph_builder import (
    LIMIT,
    Attributes,
    Direction,
    Link,
    build_graph,
    check_graph_size,
)
from bench.trial.network.graphml_reader import parse_graphml
from bench.trial.network.measurements import GivenGraph
from bench.trial.network.names import list_names

FORMATS = "GraphML, GML or an edge list source,target,delay_ms"
# yEd calls every graph directed; one whose links have no arrows is not
YED = re.compile(r'<y:Arrows\b|^Creator\s+"yFiles"')
YED_ARROW = re.compile(r'<y:Arrows\b[^>]*="(?!none")|(source|target)Arrow\s+"(?!none")')
# A string, or a number whose exponent networkx would take for another attribute
GML_EXPONENT = re.compile(r'"[^"]*"|(?<=\s)([-+]?\d+)([eE][-+]?\d+)\b')
GML_NOT_FINITE = re.compile(r'"[^"]*"|\b(Inf|NaN)\b')  # as igraph spells them
# What networkx raises for a file that is well-formed, but no graph
MALFORMED = (KeyError, TypeError, AttributeError, IndexError, ValueError, RecursionError)


def read_graph(name: str | Path) -> GivenGraph:
    """Read a file, or raise ValueError with the reason; LoadError if there is no such file."""
    path = Path(name)
    try:
        if path.stat().st_size > MAX_FILE_BYTES:
            raise ValueError(f"it is too large, with over {MAX_FILE_BYTES // 10**6} MB; {LIMIT}")
        return parse_graph(read_text(path), path.suffix)
    except FileNotFoundError:
        raise LoadError(f"unknown topology {str(name)!r}: no such file; give {FORMATS}") from None
    except OSError as error:
        raise ValueError(explain_unreadable(name, error)) from None
    except ValueError as error:
        raise ValueError(f"cannot read a graph from {str(name)!r}: {error}") from None


def convert_graph(graph: "nx.Graph[Any]") -> GivenGraph:
    """Convert a graph of networkx, or raise ValueError with the reason."""
    try:
        # As networkx reads them, the nodes that yEd has drawn have a shape
        is_drawn = any("shape_type" in own for _, own in graph.nodes(data=True))
        return mark_drawn(convert(graph, graph.is_directed()), is_drawn)
    except ValueError as error:
        raise ValueError(f"cannot use the networkx graph: {error}") from None


def describe_graph(graph: GivenGraph) -> str:
    """Say what was read, so that users can compare it with what they meant."""
    delays = "no delays"
    if graph.delays_ms:
        extremes = dict.fromkeys(f"{pick(graph.delays_ms):g}" for pick in (min, max))
        delays = f"one-way delays of {' to '.join(extremes)} ms"
        if instant := graph.delays_ms.count(0):
            delays += f" ({pluralize(instant, 'link')} with 0)"
    size = f"{pluralize(len(graph.labels), 'node')}, {pluralize(len(graph.links), 'link')}"
    attributes = [f"node attributes: {list_names(graph.attributes)}"] if graph.attributes else []
    return "; ".join([f"{size}, {delays}", *attributes, *graph.notes, *_note_positions(graph)])


def _note_positions(graph: GivenGraph) -> list[str]:
    """Say if nodes have numbers as names that are not their positions, which options take."""
    if not all(map(str.isdecimal, graph.labels)):
        return []
    moved = [(at, label) for at, label in enumerate(graph.labels) if label != str(at)]
    return [f"names are not positions: position {at} is node {label}" for at, label in moved[:1]]


def parse_graph(text: str, suffix: str) -> GivenGraph:
    """Parse the text of a file. Its nodes and links are counted first, because parsing is slow."""
    found = detect_format(text, suffix)
    if found in (Format.PING, Format.TOML):
        raise ValueError(f"it is {found.value}; give it as --latency, or give {FORMATS}")
    if found in (Format.OTHER_GRAPH, Format.JSON, Format.MARKDOWN):
        raise ValueError(f"its format is not supported; save it as {FORMATS}")
    # A link may be listed in both directions, and an edge list may have a title
    if found is Format.TABLE:
        check_graph_size(0, (len(re.findall(r"(?m)^.*\w", text)) - 100) // 2)
        return parse_edge_list(text)
    nodes, links = (len(re.findall(rf"<{it}\s|\b{it}\s*\[", text)) for it in ("node", "edge"))
    check_graph_size(nodes, links // 2)
    try:
        graph, notes = parse_graphml(text) if found is Format.GRAPHML else (parse_gml(text), [])
    except (nx.NetworkXError, ParseError, *MALFORMED) as error:
        # The parser quotes the file, which may be no text at all
        reason = escape_controls(str(error).partition("\n")[0])[:200]
        if isinstance(error, KeyError):
            reason = f"unknown value {reason}"
        raise ValueError(f"it is not valid {found.value}: {reason}") from None
    has_no_arrows = YED.search(text) and not YED_ARROW.search(text)
    given = convert(graph, graph.is_directed() and not has_no_arrows, notes)
    return mark_drawn(given, "<y:Geometry" in text)


def parse_gml(text: str) -> "nx.Graph[Any]":
    # The Topology Zoo has parallel links without declaring them, and labels that repeat
    text = GML_START.sub(r"\g<0> multigraph 1 ", text, count=1)
    text = GML_EXPONENT.sub(lambda it: f"{it[1]}.0{it[2]}" if it[1] else it[0], text)
    text = GML_NOT_FINITE.sub(lambda it: it[0].upper() if it[1] else it[0], text)
    graph: nx.Graph[Any] = nx.parse_gml(text, label="id")
    return graph


def convert(graph: "nx.Graph[Any]", is_directed: bool, notes: Iterable[str] = ()) -> GivenGraph:
    """Convert a graph, with the default attributes that GraphML has given it."""
    check_graph_size(len(graph), graph.number_of_edges() // 2)
    node_default, link_default = (get_default(graph, it) for it in ("node", "edge"))
    nodes = {node: node_default | own for node, own in graph.nodes(data=True)}
    links = [
        Link(u, v, spell_durations(link_default | own)) for u, v, own in graph.edges(data=True)
    ]
    return build_graph(nodes, links, Direction.ONE_WAY if is_directed else Direction.NONE, notes)


def spell_durations(attributes: Attributes) -> Attributes:
    """Return the attributes with each `timedelta` as a number with its unit."""
    return {name: format_duration(value) for name, value in attributes.items()}


def mark_drawn(graph: GivenGraph, is_drawn: bool) -> GivenGraph:
    """Return the graph, whose coordinates are those of a screen if it `is_drawn` with yEd."""
    return replace(graph, y_points_down=True) if is_drawn else graph


def get_default(graph: "nx.Graph[Any]", owner: str) -> dict[str, Any]:
    default = graph.graph.get(f"{owner}_default")
    return default if isinstance(default, dict) else {}
