"""Tell the formats of network files apart, so that one given to the wrong option is named."""

import re
from enum import Enum

from bench.trial.network.ping_reader import is_ping

GML_START = re.compile(r'(?m)^(?:[^"#\n]|"[^"\n]*")*?\bgraph\s*\[')
# GEXF, Graphviz and Pajek
OTHER_START = re.compile(r"<gexf\b|\A\s*((strict )?(di)?graph\b[^\n\[]*\{|\*[Vv]ertices|/\*)")
JSON_START = re.compile(r"\s*(\{|\[\s*[\[{]|\[[\d.,\s]*\]\s*$)")
MARKDOWN_RULE = re.compile(r"(?m)^[ |]*:?-+:? *\|[ |:-]*\r?$")  # below the header of a table


class Format(Enum):
    GRAPHML = "GraphML"
    GML = "GML"
    OTHER_GRAPH = "another format"
    JSON = "JSON"
    MARKDOWN = "a Markdown table"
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
    if JSON_START.match(head):
        return Format.JSON
    if MARKDOWN_RULE.search(head):
        return Format.MARKDOWN
    by_suffix = {".graphml": Format.GRAPHML, ".gml": Format.GML, ".toml": Format.TOML}
    return by_suffix.get(suffix.lower(), Format.TABLE)
