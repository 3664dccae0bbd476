"""Tell the formats of network files apart, so that one given to the wrong option is named."""

import re
from enum import Enum

from bench.trial.network.ping_reader import is_ping

GML_START = re.compile(r'(?m)^(?:[^"#\n]|"[^"\n]*")*?\bgraph\s*\[')
# GEXF, JSON, Graphviz and Pajek
OTHER_START = re.compile(
    r"<gexf\b|\A\s*(\{|\[\s*[\[{]|(strict )?(di)?graph\b[^\n\[]*\{|\*[Vv]ertices|/\*)"
)


class Format(Enum):
    GRAPHML = "GraphML"
    GML = "GML"
    OTHER_GRAPH = "another format"
    TOML = "a matrix of latencies"
    PING = "the output of ping"
    TABLE = "a table"


def detect_format(text: str, suffix: str) -> Format:
    """Return the format of a file by its content, or else by its suffix."""
    head = text[:10_000]
    if "<graphml" in head:
        return Format.GRAPHML
    if GML_START.search(head):
        return Format.GML
    if is_ping(text):
        return Format.PING
    if OTHER_START.search(head):
        return Format.OTHER_GRAPH
    by_suffix = {".graphml": Format.GRAPHML, ".gml": Format.GML, ".toml": Format.TOML}
    return by_suffix.get(suffix.lower(), Format.TABLE)
