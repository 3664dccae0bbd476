"""Graphs that users bring: GraphML, GML, edge lists and graphs of networkx."""

from datetime import timedelta

import networkx as nx
import pytest

from bench.errors import LoadError
from bench.report.plots.drawing.graph_layout import lay_out
from bench.runs.options.python_objects import make_name
from bench.trial.network import graph_reader
from bench.trial.network.graph import Graph
from bench.trial.network.graph_reader import convert_graph, describe_graph, read_graph
from bench.trial.network.latency import read_file

LINKS = [("Oslo", "New York", 10), ("New York", "Rome", 2.5), ("Rome", "Köln", 5)]
LABELS = ("Oslo", "New York", "Rome", "Köln")
LINE = ((0, 1), (1, 2), (2, 3))
DELAYS = (10, 2.5, 5)
HEADER = "source,target,delay_ms\n"


def rows(form, links=LINKS):
    return "".join(form.format(*link, k=k, rtt=2 * link[2], us=1000 * link[2]) + "\n" for k, link in enumerate(links))


@pytest.fixture
def read(tmp_path):
    def save_and_read(text, name="graph.txt", encoding="utf-8"):
        (tmp_path / name).write_bytes(text.encode(encoding))
        return read_graph(tmp_path / name)

    return save_and_read


def make_graph(kind=nx.Graph):
    graph = kind()
    graph.add_weighted_edges_from(LINKS, "delay_ms")
    return graph


def graphml(body, keys="", direction="undirected"):
    spaces = 'xmlns="http://graphml.graphdrawing.org/xmlns" xmlns:y="http://www.yworks.com/xml/graphml"'
    return f'<?xml version="1.0"?><graphml {spaces}>{keys}<graph edgedefault="{direction}">{body}</graph></graphml>'


PAIR = '<node id="a"/><node id="b"/><edge source="a" target="b"/>'
CLEAN = HEADER + rows("{},{},{}")
FORMS = {
    "clean": CLEAN,
    "no header": rows("{},{},{}"),
    "from and to": "FROM, To, Delay (ms)\n" + rows("{}, {}, {}"),
    "other titles": "city A,city B,delay_ms\n" + rows("{},{},{}"),
    "other order": "delay_ms,dst,src\n" + rows("{2},{1},{0}"),
    "another kind of blank": CLEAN.replace("New York", "New\xa0York", 1),
    "tabs": CLEAN.replace(",", "\t"),
    "decimal commas": CLEAN.replace(",", ";").replace(".", ","),
    "blanks": rows('"{}"  "{}"  {}'),
    "title": "Backbone, March 2026\n\n" + CLEAN,
    "padded title without header": "Backbone,,\n" + rows("{},{},{}"),
    "sep": "sep=|\n" + CLEAN.replace(",", "|"),
    "trailing separator": CLEAN.replace("\n", ",\n"),
    "empty rows": ",,\n" + CLEAN.replace("\n", "\n,,\n\n"),
    "comments": "# links\n" + rows("{},{},{} # fibre"),
    "header in a comment": "# source,target,rtt_ms\n" + rows("{},{},{rtt}"),
    "index of pandas": "," + HEADER + rows("{k},{},{},{}"),
    "both directions": HEADER + rows("{0},{1},{2}\n{1},{0},{2}"),
    "microseconds": "source,target,delay_us\n" + rows("{},{},{us}"),
    "units in the cells": "source,target,delay\n" + rows("{},{},{}ms"),
    "round trips": "source,destination,rtt_ms\n" + rows("{},{},{rtt}"),
    "dictionaries": "\n".join(nx.generate_edgelist(make_graph(), ",")),
    "GML": "\n".join(nx.generate_gml(make_graph())),
    "GML of igraph": "\n".join(nx.generate_gml(make_graph())).replace("delay_ms", "delayms").replace("2.5", "25e-1"),
    "GraphML": "\n".join(nx.generate_graphml(make_graph())),
    "arrows": "\n".join(nx.generate_gml(make_graph(nx.DiGraph))),
    "arrows of Gephi": "Source,Target,Type,delay_ms\n" + rows("{},{},Directed,{}"),
    "zeros on the way back": HEADER + rows("{0},{1},{2}\n{1},{0},0"),
    "arrows in the lines": rows("{} -> {} {}"),
    "arrows without blanks": "Backbone\n# a -> b\n" + rows("{}->{},{}"),
    "arrows and quotes": rows('"{}" → "{}": {}ms # fibre'),
    "arrows and units": rows("{}\t->\t{} {} ms"),
    "dashes": rows("{} -- {} {};"),
    "arrows in the names of links": "link,source,target,delay_ms\n" + rows("{0}->{1},{0},{1},{2}"),
    "a column of units": "source,target,delay,unit\n" + rows("{},{},{us},us"),
    "units against the title": "source,target,rtt_s,Unit\n" + rows("{},{},{rtt},ms"),
    "units of something else": "source,target,delay_ms,rate,unit\n" + rows("{},{},{},10,Gbit/s"),
    "counts": "4,3\n" + rows("{},{},{}"),
    "unit in the title": "Delays in us\n" + rows("{},{},{us}"),
    "unit in a comment": "# measured by Kim\n# unit: us\n" + rows("{},{},{us}"),
    "unit above the header": "Backbone (us)\nsource,target,delay\n" + rows("{},{},{us}"),
    "unit of something else": "# capacity: 10 Gbit/s, uptime in s\n" + rows("{},{},{}"),
    "round trips in the title": "Round trips in ms\n" + rows("{},{},{rtt}"),
    "directed both ways": "\n".join(nx.generate_graphml(make_graph().to_directed())),
}


@pytest.mark.parametrize("form", FORMS)
def test_each_form_gives_the_same_graph(read, form):
    graph = read(FORMS[form])
    assert (graph.labels, graph.links, graph.delays_ms) == (LABELS, LINE, DELAYS)


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16", "cp1252"])
def test_windows_may_have_saved_it(read, encoding):
    assert read(CLEAN.replace("\n", "\r\n"), encoding=encoding) == convert_graph(make_graph())


@pytest.mark.parametrize(
    ("text", "labels", "delays"),
    [
        ("7,3\n3,5\n5,10\n", ("7", "3", "5", "10"), ()),
        ("Backbone\n7 3\n3 5\n", ("7", "3", "5"), ()),
        ("1,0\n2,1", ("1", "0", "2"), ()),
        ("2,1\n0,1", ("2", "1", "0"), ()),
        ("0,1\n2,1", ("0", "1", "2"), ()),
        ("(0, 0) (0, 1) {}\n(0, 1) (1, 1) {}", ("(0 0)", "(0 1)", "(1 1)"), ()),
        (",0,1\n0,5,6\n1,6,7\n2,7,8", ("5", "6", "7", "8"), ()),
        ("u,v\na,b\nb,c", ("a", "b", "c"), ()),
        ("left,right\n1,2\n2,3", ("1", "2", "3"), ()),
        ("hub,1\n1,2\n2,3", ("hub", "1", "2", "3"), ()),
        ("a,b\nb,c", ("a", "b", "c"), ()),
        ("3 2\na b\nb c", ("a", "b", "c"), ()),
        ("3 3\n0 1\n1 2\n2 0", ("0", "1", "2"), ()),
        ("%%MatrixMarket\n3 3 2\n1 2 5\n2 3 6", ("1", "2", "3"), (5, 6)),
        ("5 6\n6 7\n7 8", ("5", "6", "7", "8"), ()),
        ("A,+X1 B,+Y2 4\nB,+Y2 C3 5\nC3 D4 6", ("A,+X1", "B,+Y2", "C3", "D4"), (4, 5, 6)),
        ("A,+X1 hub 4\nB,+Y2 hub 5", ("A,+X1", "hub", "B,+Y2"), (4, 5)),
        ("from to delay_ms\nA,X B,Y 4\nB,Y C,Z 5", ("A,X", "B,Y", "C,Z"), (4, 5)),
        ("Router 1,Router 2\nRouter 2,Router 3", ("Router 1", "Router 2", "Router 3"), ()),
        ("source,target,rtt_ms\na,b,20.1\nb,a,20.3", ("a", "b"), (pytest.approx(10.1),)),
        ("a,b,1\nb,c,2", ("a", "b", "c"), (1, 2)),
        ("1,2,5\n2,3,6\n3,1,7", ("1", "2", "3"), (5, 7, 6)),
        ("0,1,5\n1,2,6", ("0", "1", "2"), (5, 6)),
        ("a,1,5\nb,1,6", ("a", "1", "b"), (5, 6)),
        ("a b 1,5\nb c 2,5", ("a", "b", "c"), (1.5, 2.5)),
        ("0 1 {'delay_ms': np.float64(3.0), 'dist': 9}\n1 2 {'delay_ms': 0}", ("0", "1", "2"), (3, 0)),
        ("0 1 {}\n1 2 {}", ("0", "1", "2"), ()),
        ("Router #1,Router #2\nRouter #2,NA", ("Router #1", "Router #2", "NA"), ()),
        (HEADER + "1.0,2.0,\n2,3,", ("1", "2", "3"), ()),
    ],
)
def test_positions_follow_the_first_appearance(read, text, labels, delays):
    graph = read(text)
    assert (graph.labels, graph.delays_ms) == (labels, delays)


def test_gml_may_repeat_labels_and_links(read):
    nodes = 'node [ id 9 label "X" lon 1.5 ] node [ id 2 label "X" lon -2 cpu 4 ] node [ id 5 lon "3" ]'
    links = [(9, 2, 4), (2, 9, 3), (5, 5, 1), (5, 2, 7)]
    graph = read(f"graph [ {nodes} {rows('edge [ source {} target {} delay_ms {} ]', links)} ]")
    assert (graph.labels, graph.links, graph.delays_ms) == (("X (9)", "X (2)", "5"), LINE[:2], (3, 7))
    assert graph.attributes == {"lon": (1.5, -2, 3)}
    assert describe_graph(graph) == (
        "3 nodes, 2 links, one-way delays of 3 to 7 ms; node attributes: lon; 1 self-loop left out; "
        "1 parallel link merged, keeping the fastest; not a number on every node, so not used: cpu"
    )


def test_graphml_has_defaults_and_numbers_as_strings(read):
    keys = '<key id="b" for="node" attr.name="battery" attr.type="string"><default>100</default></key>'
    keys += '<key id="n" for="node" attr.name="name"/>'
    keys += '<key id="d" for="edge" attr.name="delay_ms" attr.type="double"><default>4</default></key>'
    body = '<node id="n1"><data key="b">20</data><data key="n">Oslo</data></node><node id="n0"/>'
    graph = read(graphml(body + '<edge source="n0" target="n1"/>', keys))
    assert (graph.labels, graph.delays_ms, graph.attributes) == (("Oslo", "n0"), (4,), {"battery": (20, 100)})


def test_a_drawing_of_yed_is_directed_only_by_its_arrows(read):
    arrows = '<data key="g"><y:PolyLineEdge><y:Arrows source="none" target="none"/></y:PolyLineEdge></data>'
    body = f'<node id="a"/><node id="b"/><edge source="a" target="b">{arrows}</edge>'
    text = graphml(body, '<key id="g" for="edge" yfiles.type="edgegraphics"/>', "directed")
    assert (read(text).links, read(text).notes) == (((0, 1),), ())
    with_arrow = read(text.replace('target="none"', 'target="standard"'))
    assert (with_arrow.links, with_arrow.notes) == (((0, 1),), ("1 directed link used in both directions",))


def test_a_map_of_yed_keeps_its_top(read):
    shape = '<data key="g"><y:ShapeNode><y:Geometry x="0" y="{}"/><y:Shape type="ellipse"/></y:ShapeNode></data>'
    body = f'<node id="top">{shape.format(10)}</node><node id="b">{shape.format(90)}</node>'
    text = graphml(body + '<edge source="top" target="b"/>', '<key id="g" for="node" yfiles.type="nodegraphics"/>')
    for given in (read(text), convert_graph(nx.parse_graphml(text))):
        top, bottom = lay_out(Graph(2, given.links), given)
        assert top[1] > bottom[1]


@pytest.mark.parametrize("kind", ["", 'yfiles.foldertype="group"', 'yfiles.foldertype="folder"'])
def test_nested_graphs_are_read_whole(read, kind):
    inner = '<node id="c"/><node id="d"/><edge source="c" target="d" directed="true"/>'
    body = f'{PAIR}<node id="site" {kind}><graph>{inner}</graph></node><edge source="b" target="c"/>'
    graph = read(graphml(body))
    assert (graph.labels, graph.links) == (("a", "b", "c", "d"), LINE)
    assert "groups without links left out: site" in graph.notes
    assert read(graphml(body + '<edge source="a" target="site"/>')).labels == ("a", "b", "site", "c", "d")


def test_a_graph_of_networkx_may_have_arrows_and_durations():
    graph = nx.DiGraph((one, other, {"delay": timedelta(milliseconds=ms)}) for one, other, ms in LINKS)
    assert convert_graph(graph).delays_ms == DELAYS


def test_both_readers_let_a_column_of_units_overrule_the_title(read, tmp_path):
    graph = read("source,target,rtt_ms,unit\na,b,100,us\nb,c,300,us\nc,a,50,\n")
    reading = read_file(str(tmp_path / "graph.txt"))
    trips = reading.measurement.round_trip_ms
    assert graph.delays_ms == tuple(trips[a][b] / 2 for a, b in graph.links) == pytest.approx((0.05, 25, 0.15))
    assert "the column 'unit' overrules the unit in 'rtt_ms'" in set(graph.notes) & set(reading.notes)


def test_a_node_attribute_with_an_ambiguous_point_is_not_used():
    graph = make_graph()
    nx.set_node_attributes(graph, dict(zip(LABELS, ["1.200", "2,5", "3", "4"], strict=True)), "load")
    assert convert_graph(graph).attributes == {}


@pytest.mark.parametrize("title", ["weight", "dist", "latency_ms", "delay", "delays", "rtt"])
def test_a_number_that_may_be_no_delay_is_named_and_not_used(read, title):
    graph = read(CLEAN.replace("delay_ms", title))
    assert f"4 nodes, 3 links, no delays; link attributes not used: {title} " in describe_graph(graph)


@pytest.mark.parametrize("value", ["50 ms", "50ms", "1 Gbit", "0.5%", "~1 ms", "-70 dBm", "1,200"])
def test_a_link_attribute_with_a_unit_is_named_in_every_format(read, value):
    graph = nx.Graph([("a", "b", {"latency": value, "label": "10 GE", "medium": "fibre"})])
    texts = ["\n".join(write(graph)) for write in (nx.generate_gml, nx.generate_graphml, nx.generate_edgelist)]
    texts.append(f'source,target,latency\na,b,"{value}"')
    for given in (convert_graph(graph), *map(read, texts)):
        assert "no delays; not a plain number, so not used: latency (a one-way" in describe_graph(given)


def test_a_node_attribute_with_a_unit_is_named():
    graph = make_graph()
    nx.set_node_attributes(graph, "80%", "battery")
    assert describe_graph(convert_graph(graph)).endswith("not a plain number, so not used: battery")


def test_a_graph_with_units_keeps_the_name_that_stored_runs_have():
    graph = nx.Graph([("a", "b", {"speed": "1 Gbit", "km": 3})])
    assert make_name("net", convert_graph(graph)) == "net-1bd7380b"


@pytest.mark.parametrize(
    ("text", "says"),
    [
        (FORMS["no header"], "the third column is taken as delay_ms"),
        (FORMS["round trips"], "the delays are half of 'rtt_ms'"),
        (FORMS["arrows"], "3 directed links used in both directions"),
        (FORMS["zeros on the way back"], "3 zeros replaced by the other direction"),
        ("Oslo -> Paris\nParis -> Rome", "3 nodes, 2 links, no delays; 2 directed links used in both directions"),
        ("Router 1 -> Router 2\nRouter 2 -> Router 3", "3 nodes, 2 links, no delays"),
        ("a->b,b->c\nb->c,c->d\nc->d,d->e", "4 nodes, 3 links, no delays"),
        ("1 -> 2 5\n2 -> 3 7", "3 nodes, 2 links, one-way delays of 5 to 7 ms"),
        (FORMS["units of something else"], "the column 'unit' has no unit of time, and is not used"),
        (FORMS["counts"], "line 1 counts the nodes and links"),
        (CLEAN + "Köln,Rome,5.2", "the directions of 1 link differ a little"),
        (CLEAN.replace("2.5", "0"), "0 to 10 ms (1 link with 0)"),
        ("A,+X B,+Y 4", "commas are a part of the names"),
        ("a;b;25\nb;c;1.200", "the point in 1.200 is taken as a decimal point"),
        (CLEAN + "oslo,Rome,1", "'Oslo' and 'oslo' are two nodes"),
    ],
)
def test_the_description_says_what_was_assumed(read, text, says):
    assert says in describe_graph(read(text))


@pytest.mark.parametrize(
    ("text", "says"),
    [
        ("Lima,Quito,1\n" + rows("{},{},{}"), "disconnected: 'Lima' cannot be reached from 'Oslo'"),
        ("source,target,rtt_ms\na,b,20\nb,a,40", "takes 20 ms, and 40 ms back"),
        ("a;b;2,5\nb;c;1.200", "1.200 among decimal commas"),
        ("5 6\n1 2\n2 3\n3 4\n4 5\n5 1\n1 3", "line 1 may count the nodes and links, or be a link"),
        (graphml(PAIR + '<edge source="a" target="B"/>'), "a link ends at 'B', which is no declared node"),
        (graphml(PAIR + '<node id="a"/>'), "2 nodes have the id 'a'"),
        (graphml(PAIR + '</graph><graph><node id="c"/>'), "it holds 2 graphs"),
        (CLEAN + "Köln,Rome,6", "directed: the link from 'Rome' to 'Köln' takes 5 ms, and 6 ms back"),
        (CLEAN.replace("2.5", "-1"), "'New York' to 'Rome' has the delay_ms '-1', which is negative"),
        (CLEAN.replace("2.5", "NaN"), "'New York' to 'Rome' has the delay_ms 'NaN', which is not a number"),
        (FORMS["GraphML"].replace("2.5", "fast"), "'New York' to 'Rome' has the delay_ms 'fast'"),
        (FORMS["dictionaries"].replace("2.5", "inf"), "'New York' to 'Rome' has the delay_ms 'inf'"),
        (CLEAN.replace(",2.5", ""), "'New York' to 'Rome' has no delay_ms"),
        (CLEAN.replace("2.5", '"2,500"'), "comma is ambiguous"),
        (CLEAN.replace("2.5", "2,5"), "line 3 has 4 cells, not 3"),
        (CLEAN.replace("2.5", "1e12"), "over a day"),
        (FORMS["units in the cells"].replace("2.5ms", "2.5"), "'2.5' without a unit"),
        (CLEAN + "Lima", "line 5 does not name two nodes"),
        ("1,2\n2,NaN", "line 2 does not name two nodes"),
        ("1,2\n#REF!,2", "line 2 does not name two nodes"),
        ("New York Rome {}\nRome Oslo {}", "line 1 has 3 cells, not 2; quote a name"),
        ("New York Rome\nRome Oslo", "has the delay_ms 'Rome'"),
        (FORMS["GML"].replace("2.5", "Inf"), "'New York' to 'Rome' has the delay_ms 'inf'"),
        ("a,a", "it has 1 node;"),
        (HEADER, "it has 0 nodes"),
        ("", "it has no links"),
        (FORMS["GML"][:-9], "not valid GML: expected"),
        ("graph [ node 1 ]", "not valid GML"),
        ("graph [ \x1b[2J", r"not valid GML: cannot tokenize \\x1b"),
        (FORMS["GraphML"][:-30], "not valid GraphML: .* line"),
        ('{"nodes": []}', "format is not supported"),
        ("from,Oslo,Rome\nOslo,0,30\nRome,30,0", "it is a matrix; give round trips as --latency"),
        ("0,30,200\n30,0,190\n200,190,0", "it is a matrix"),
        (",0,1\n0,0,30\n1,30,0", "it is a matrix"),
        ("64 bytes from db2: icmp_seq=1 ttl=64 time=3 ms", "output of ping; give it as --latency"),
        pytest.param(
            "".join(f"hub,n{k}\n" for k in range(2000)),
            "2,001 nodes; the limit is 2,000 nodes and 50,000 links",
            id="star",
        ),
    ],
)
def test_a_refusal_names_the_cause_in_one_line(read, text, says):
    with pytest.raises(ValueError, match=rf"^cannot read a graph from .*{says}.*\Z"):
        read(text)


@pytest.mark.parametrize(("head", "part", "count"), [("", "a,b\n", 101_000), ("graph [", " node [", 2001)])
def test_a_huge_file_is_refused_before_it_is_parsed(read, monkeypatch, head, part, count):
    monkeypatch.delattr(graph_reader, "parse_edge_list")
    with pytest.raises(ValueError, match="too large"):
        read(head + part * count)


def test_a_missing_file_is_a_load_error(tmp_path):
    with pytest.raises(LoadError, match="no such file"):
        read_graph(str(tmp_path / "backbone.gml"))


@pytest.mark.parametrize("text", [FORMS["GML"], FORMS["GraphML"], CLEAN, "source,target\na,b\nb,c"])
def test_a_graph_is_no_latency(tmp_path, text):
    (tmp_path / "graph").write_text(text, "utf-8")
    with pytest.raises(ValueError, match="give it as --topology"):
        read_file(str(tmp_path / "graph"))
