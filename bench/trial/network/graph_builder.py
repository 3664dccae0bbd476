"""Check the nodes and links of a user's graph, and turn them into a `GivenGraph`."""

import math
import re
from collections import Counter
from collections.abc import Hashable, Iterable, Iterator, Mapping
from enum import Enum, auto
from typing import Any, NamedTuple

import networkx as nx

from bench._support.plural import pluralize
from bench.trial.network.cell_reader import (
    AMBIGUOUS_COMMA,
    NUMBER,
    UNITS,
    attach_units,
    check_decimal_marks,
    find_ambiguous_point,
    find_unit,
    is_unit_title,
    parse_ms,
)
from bench.trial.network.measurements import (
    MAX_GRAPH_LINKS,
    MAX_GRAPH_NODES,
    UNUSED_QUANTITIES,
    GivenGraph,
)
from bench.trial.network.names import fold_attribute, list_names

Attributes = Mapping[Any, Any]
Pair = tuple[int, int]  # of positions

LIMIT = f"the limit is {MAX_GRAPH_NODES:,} nodes and {MAX_GRAPH_LINKS:,} links"
DELAY_HINT = " (a one-way delay is called delay_ms)"
# Titles that leave no doubt, without their punctuation. `latency` is used for both
ONE_WAY_TITLE = re.compile(rf"(?:(?:link)?delay|oneway(?:delay|latency)?)(?:in)?({UNITS})?")
ROUND_TRIP_TITLE = re.compile(rf"(?:rtt|roundtrip(?:time)?)(?:in)?({UNITS})?")
NO_MEASURE = {"id", "key", "label", "name"}  # attributes that may look like numbers
QUANTITY_START = re.compile(r"[-+−<>~≈]?\s*\.?\d")  # as in `50 ms`, `<1 Gbit/s` or `2%`
# By how much the two directions of a link may differ: measurements of one thing never agree
ONE_WAY_TOLERANCE = 0.1
ROUND_TRIP_TOLERANCE = 0.25
TOLERANCE_MS = 0.1  # one way, however short the delay is


class Link(NamedTuple):
    source: Hashable
    target: Hashable
    attributes: Attributes


class Direction(Enum):
    """What it means that a link has a source and a target."""

    NONE = auto()
    EITHER = auto()  # one direction stands for both, as in an edge list
    ONE_WAY = auto()  # likewise, although the file says otherwise


class DelayAttribute(NamedTuple):
    """The attribute of the links that gives their delays."""

    name: str
    unit: float | None  # in ms; None if each value has its own
    is_round_trip: bool


def check_graph_size(nodes: int, links: int) -> None:
    """Raise ValueError if a graph is too large."""
    if nodes > MAX_GRAPH_NODES:
        raise ValueError(f"it is too large, with {nodes:,} nodes; {LIMIT}")
    if links > MAX_GRAPH_LINKS:
        raise ValueError(f"it is too large, with at least {links:,} links; {LIMIT}")


def build_graph(
    nodes: Mapping[Hashable, Attributes],
    links: list[Link],
    direction: Direction,
    notes: Iterable[str] = (),
) -> GivenGraph:
    """Return the graph, or raise ValueError with the reason why no election can run on it."""
    if len(nodes) < 2:
        raise ValueError(f"it has {pluralize(len(nodes), 'node')}; a network needs at least 2")
    labels = label_nodes(nodes)
    position = {node: at for at, node in enumerate(nodes)}
    proper = [link for link in links if link.source != link.target]
    proper, unit_notes = apply_units(proper)
    attribute = choose_delay(proper)
    if attribute:
        check_decimal_marks(str(link.attributes.get(attribute.name)).strip() for link in proper)

    fastest: dict[Pair, float] = {}
    for link in proper:
        source, target = position[link.source], position[link.target]
        try:
            delay = read_delay(link.attributes, attribute) if attribute else 0.0
        except ValueError as error:
            raise ValueError(f"{name_link(labels, source, target)} {error}") from None
        if direction is Direction.NONE:
            source, target = sorted((source, target))
        fastest[source, target] = min(delay, fastest.get((source, target), delay))
    delays = join_directions(fastest, labels, bool(attribute and attribute.is_round_trip))
    check_graph_size(len(nodes), len(delays))
    check_connected(delays, labels)

    notes = [
        *notes,
        *describe_link_attributes(proper, attribute),
        *unit_notes,
        *describe_directions(fastest, direction),
    ]
    if loops := len(links) - len(proper):
        notes.append(f"{pluralize(loops, 'self-loop')} left out")
    if parallel := len(proper) - len(fastest):
        kept = ", keeping the fastest" if attribute else ""
        notes.append(f"{pluralize(parallel, 'parallel link')} merged{kept}")
    complete, partial = collect_numbers(list(nodes.values()))
    if partial:
        notes.append(f"not a number on every node, so not used: {list_names(partial)}")
    notes += describe_quantities(list(nodes.values()), proper, attribute)
    delays_ms = tuple(delays.values()) if attribute else ()
    return GivenGraph(labels, tuple(delays), delays_ms, complete, tuple(notes))


def label_nodes(nodes: Mapping[Hashable, Attributes]) -> tuple[str, ...]:
    """Return the label of each node. One that several nodes share is followed by the node's id."""
    labels = {}
    for node, attributes in nodes.items():
        names = (attributes.get("label"), attributes.get("name"), node)
        words = (" ".join(str(name).split()) for name in names if name is not None)
        labels[node] = next(filter(None, words), repr(node))
    uses = Counter(labels.values())
    return tuple(it if uses[it] == 1 else f"{it} ({node})" for node, it in labels.items())


def name_link(labels: tuple[str, ...], source: int, target: int) -> str:
    return f"the link from {labels[source][:40]!r} to {labels[target][:40]!r}"


def apply_units(links: list[Link]) -> tuple[list[Link], list[str]]:
    """Return the links with their attribute `unit` attached to the delays, and notes on that."""
    names = dict.fromkeys(name for link in links for name in link.attributes)
    titles = [name for name in names if is_unit_title(str(name))]
    units = [(str(name), list_cells(links, name)) for name in titles]
    # It may be the unit of something else, such as a capacity
    if not any(NUMBER.fullmatch(f"1{cell}") for _, cells in units for cell in cells if cell):
        return links, [
            f"the column {name!r} has no unit of time, and is not used" for name in titles
        ]
    notes = list[str]()
    for name in filter(match_delay_title, names):
        cells, conflicts = attach_units(list_cells(links, name), str(name), units)
        links = [
            link._replace(attributes={**link.attributes, name: cell})
            for link, cell in zip(links, cells, strict=True)
        ]
        notes += conflicts
    return links, notes


def list_cells(links: list[Link], name: object) -> list[str]:
    """List the value of an attribute on each link as text, which is empty if it has none."""
    values = (link.attributes.get(name) for link in links)
    return ["" if value is None else str(value).strip() for value in values]


def match_delay_title(name: object) -> re.Match[str] | None:
    """Match the name of an attribute that may be a delay. The group is its unit, if it has one."""
    # `delays` is a plural, and no delay in s
    if str(name).lower() in ("delays", "rtts"):
        return None
    plain = fold_attribute(str(name))
    return ONE_WAY_TITLE.fullmatch(plain) or ROUND_TRIP_TITLE.fullmatch(plain)


def choose_delay(links: list[Link]) -> DelayAttribute | None:
    """Return the attribute whose title or values say that it is a delay, and in which unit."""
    names = dict.fromkeys(name for link in links for name in link.attributes)
    found = []
    for name in names:
        title = match_delay_title(name)
        if not title or not any(str(link.attributes.get(name, "")) for link in links):
            continue
        numbers = (NUMBER.fullmatch(str(link.attributes.get(name))) for link in links)
        if title[1] or any(number and number[2] for number in numbers):
            found.append(
                DelayAttribute(name, find_unit(title[1] or ""), title.re is ROUND_TRIP_TITLE)
            )
    return min(found, key=lambda it: (it.name != "delay_ms", it.is_round_trip), default=None)


def read_delay(attributes: Attributes, attribute: DelayAttribute) -> float:
    """Return the one-way delay (ms) of a link. The message of a ValueError lacks its subject."""
    value = attributes.get(attribute.name)
    text = "" if value is None else str(value).strip()
    if not text:
        raise ValueError(f"has no {attribute.name}; give it for all links, or for none")
    number = NUMBER.fullmatch(text)
    delay = parse_ms(text, attribute.unit)
    if number is None or delay is None:
        kind = "negative" if NUMBER.fullmatch(text.lstrip("-−")) else "not a number"
        raise ValueError(
            f"has the {attribute.name} {text[:40]!r}, which is {kind}; write 0 or more"
        )
    if not number[2] and attribute.unit is None:
        raise ValueError(f"has the {attribute.name} {text!r} without a unit; write {text}ms")
    return delay / 2 if attribute.is_round_trip else delay


def join_directions(
    delays: Mapping[Pair, float], labels: tuple[str, ...], is_round_trip: bool
) -> dict[Pair, float]:
    """Return each link once, in the order of positions, with the mean delay of its directions.

    A direction that is missing or 0 takes the delay of the other. ValueError if they differ much.
    """
    tolerance = ROUND_TRIP_TOLERANCE if is_round_trip else ONE_WAY_TOLERANCE
    joined = {}
    for (source, target), given in delays.items():
        back = delays.get((target, source)) or given
        delay = given or back
        if not math.isclose(delay, back, rel_tol=tolerance, abs_tol=TOLERANCE_MS):
            ways = 2 if is_round_trip else 1
            times = f"takes {ways * delay:g} ms, and {ways * back:g} ms back"
            problem = f"{name_link(labels, source, target)} {times}"
            raise ValueError(f"it is directed: {problem}; give both directions one delay")
        joined[min(source, target), max(source, target)] = (delay + back) / 2
    return dict(sorted(joined.items()))


def describe_directions(delays: Mapping[Pair, float], direction: Direction) -> Iterator[str]:
    """Say what `join_directions` has assumed."""
    single = sum(pair[::-1] not in delays for pair in delays)
    if single and direction is Direction.ONE_WAY:
        yield f"{pluralize(single, 'directed link')} used in both directions"
    # Each link whose directions differ, by the faster one
    faster = [delay for pair, delay in delays.items() if delay < delays.get(pair[::-1], 0)]
    if zeros := faster.count(0):
        yield f"{pluralize(zeros, 'zero')} replaced by the other direction"
    if uneven := len(faster) - zeros:
        yield f"the directions of {pluralize(uneven, 'link')} differ a little, so their mean counts"


def check_connected(links: Iterable[Pair], labels: tuple[str, ...]) -> None:
    """Raise ValueError with a node that the largest component does not reach."""
    graph = nx.empty_graph(len(labels))
    graph.add_edges_from(links)
    largest = max(nx.connected_components(graph), key=len)
    if apart := graph.nodes - largest:
        problem = (
            f"{labels[min(apart)][:40]!r} cannot be reached from {labels[min(largest)][:40]!r}"
        )
        hint = f"add a link, or remove the {pluralize(len(apart), 'node')} outside the largest part"
        raise ValueError(f"it is disconnected: {problem}; {hint}")


def describe_link_attributes(links: list[Link], delay: DelayAttribute | None) -> list[str]:
    """Say where the delays come from unless that is `delay_ms`, and which numbers are not used."""
    notes = []
    if delay and delay.name != "delay_ms":
        half = "half of " if delay.is_round_trip else ""
        notes.append(f"the delays are {half}{delay.name!r}")
    complete, partial = collect_numbers([link.attributes for link in links])
    if unused := [name for name in (*complete, *partial) if not delay or name != delay.name]:
        hint = "" if delay else DELAY_HINT
        notes.append(f"link attributes not used: {list_names(unused)}{hint}")
    return notes


def describe_quantities(
    nodes: list[Attributes], links: list[Link], delay: DelayAttribute | None
) -> list[str]:
    """Name the attributes that have values such as `50 ms`, and are not the delay."""
    of_links = list_quantities([link.attributes for link in links])
    unused = [name for name in of_links if not delay or name != delay.name]
    hint = DELAY_HINT if unused and not delay else ""
    unused += list_quantities(nodes)
    return [f"{UNUSED_QUANTITIES}: {list_names(unused)}{hint}"] if unused else []


def list_quantities(owners: list[Attributes]) -> list[str]:
    """List the attributes that begin with a number somewhere, but are nowhere only a number."""
    names = list[str]()
    for attributes in owners:
        for name, value in attributes.items():
            if QUANTITY_START.match(str(value).strip()) and str(name).lower() not in NO_MEASURE:
                names.append(str(name))
    complete, partial = collect_numbers(owners)
    return [name for name in dict.fromkeys(names) if name not in (*complete, *partial)]


def collect_numbers(owners: list[Attributes]) -> tuple[dict[str, tuple[float, ...]], list[str]]:
    """Return the attributes that are a number on all nodes or links, and those that are on some."""
    numbers: dict[str, list[float]] = {}
    for attributes in owners:
        for name, value in attributes.items():
            number = parse_number(value)
            if number is not None and str(name).lower() not in NO_MEASURE:
                numbers.setdefault(str(name), []).append(number)
    complete = {}
    for name, found in numbers.items():
        texts = (str(attributes.get(name)).strip("- ") for attributes in owners)
        if len(found) == len(owners) and not find_ambiguous_point(texts):
            complete[name] = tuple(found)
    return complete, [name for name in numbers if name not in complete]


def parse_number(value: object) -> float | None:
    """Return a finite number, which may be written as text, or None. A truth value is 0 or 1."""
    text = str(value).strip()
    if AMBIGUOUS_COMMA.fullmatch(text.lstrip("-")) or "_" in text:
        return None
    try:
        number = float({"true": "1", "false": "0"}.get(text.lower(), text.replace(",", ".")))
    except ValueError:
        return None
    return number if math.isfinite(number) else None
