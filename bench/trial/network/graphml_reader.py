"""Parse GraphML whole. By itself, networkx drops nested nodes and invents undeclared ones."""

import re
import warnings
from collections import Counter
from typing import Any
from xml.etree import ElementTree
from xml.etree.ElementTree import Element

import networkx as nx

from bench.trial.network.names import list_names

NUMERIC_TYPE = re.compile(r"""attr\.type\s*=\s*["'](int|integer|long|float|double)["']""")
ENDS = ("source", "target")


def parse_graphml(text: str) -> tuple["nx.Graph[Any]", list[str]]:
    """Return the graph and notes on what was left out, or raise ValueError with the reason."""
    # As text, a bad number is found later, where its link is known
    root = ElementTree.fromstring(NUMERIC_TYPE.sub('attr.type="string"', text.lstrip()))
    graphs = [graph for graph in root.findall("{*}graph") if len(graph)]
    if len(graphs) != 1:
        raise ValueError(f"it holds {len(graphs)} graphs; save one in each file")
    (top,) = graphs
    root[:] = [*root.findall("{*}key"), top]
    check_declared(top)
    groups = flatten(top)
    with warnings.catch_warnings(action="ignore"):  # of ports, and of keys without a type
        graph = nx.parse_graphml(ElementTree.tostring(root, "unicode"), force_multigraph=True)
    unlinked = [group for group in groups if not graph.degree[group]]
    graph.remove_nodes_from(unlinked)
    return graph, [f"groups without links left out: {list_names(unlinked)}"] if unlinked else []


def check_declared(graph: Element) -> None:
    """Raise ValueError for a node that is declared twice, or only named by a link."""
    declared = Counter(node.get("id") for node in graph.iterfind(".//{*}node"))
    for node, count in declared.items():
        if count > 1:
            raise ValueError(f"{count} nodes have the id {node!r:.40}; give each its own")
    # A file that declares no node is a list of links
    for link in graph.iterfind(".//{*}edge") if declared else ():
        for end in map(link.get, ENDS):
            if end not in declared:
                problem = f"a link ends at {end!r:.40}, which is no declared node"
                raise ValueError(f"{problem}; correct the link, or add the node")


def flatten(graph: Element) -> list[str]:
    """Move all nested nodes and links into the graph, and return the ids of the groups."""
    nodes = graph.findall(".//{*}node")
    links = [*graph.findall(".//{*}edge"), *graph.findall(".//{*}hyperedge")]
    groups = [node.get("id", "") for node in nodes if node.find("{*}graph") is not None]
    for element in (*nodes, *links):
        element[:] = element.findall("{*}data")
        # The first makes networkx look for nested nodes, and the second refuse a mixed graph
        element.attrib.pop("yfiles.foldertype", None)
        if element.attrib.pop("directed", None) == "true":
            graph.set("edgedefault", "directed")
    graph[:] = [*nodes, *links]
    return groups
