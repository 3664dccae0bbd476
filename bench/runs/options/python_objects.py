"""Give names to the data frames and networkx graphs among the options of the Python API.

A run then stores them as it stores a file, and replays and resumes without them.
"""

import csv
import hashlib
import io
import re
import sys
from collections.abc import Mapping
from typing import Any

import msgspec

from bench._support.notices import print_note
from bench.errors import BadInputError, reading
from bench.runs.options.labelled_properties import LabelledProperties
from bench.trial.network.latency import use_measurements
from bench.trial.network.measurements import Measurement, Reading, strip_additions

# By option, the class that it takes
CLASSES = {"latency": ("pandas", "DataFrame"), "topology": ("networkx", "Graph")}
MAX_NAME_LENGTH = 24


def find_option(value: object) -> str | None:
    """Return the option that takes such an object, or None for any other value."""
    for option, (package, name) in CLASSES.items():
        # No such object exists unless its package is loaded
        if isinstance(value, getattr(sys.modules.get(package), name, ())):
            return option
    return None


def register_objects(options: Mapping[str, Any]) -> dict[str, Any]:
    """Return the options with a name for each object, also in a list, and say what was read."""
    named = dict(options)
    taken: dict[str, Measurement] = {}
    for option in filter(options.__contains__, CLASSES):
        given = options[option]
        values = given if isinstance(given, (list, tuple)) else [given]
        if any(map(find_option, values)):
            words = (register(option, it, taken) if find_option(it) else str(it) for it in values)
            named[option] = ",".join(words)
    if isinstance(options.get("properties"), LabelledProperties):
        topology, latency = (str(named.get(it, "")) for it in ("topology", "latency"))
        with reading("--property"):
            named["properties"] = options["properties"].format(topology, latency)
    return named


def register(option: str, value: Any, taken: dict[str, Measurement]) -> str:
    """Let a name stand for an object that was given as `option`, and return the name."""
    if (right := find_option(value)) != option:
        package, kind = CLASSES[right or option]
        hint = f"give it as {right}"
        if right == "latency":
            hint += ", or make a graph of its rows with networkx.from_pandas_edgelist"
        raise BadInputError(f"--{option}: this is a {package} {kind}; {hint}")
    name, measurement, description = read_object(value)
    if taken.setdefault(name, measurement) != measurement:  # they differ only in their labels
        name += f"-{compute_checksum(measurement)}"
    use_measurements({name: measurement})
    print_note(f"read {name!r}: {description}")
    return name


def read_object(value: Any) -> tuple[str, Measurement, str]:
    """Return the name of a graph or a data frame, what a run stores of it, and a description."""
    if find_option(value) == "latency":
        with reading("--latency: cannot read round trips from the data frame"):
            found = read_frame(value)
        return make_name("frame", found.measurement), found.measurement, found.describe()
    from bench.trial.network.graph_reader import convert_graph, describe_graph

    with reading("--topology"):
        graph = convert_graph(value)
    return make_name(str(value.name), graph), graph, describe_graph(graph)


def make_name(title: str, measurement: Measurement) -> str:
    """Return a name such as `backbone-3fa2c19b`, which no model, family or list of links has."""
    words = re.findall("[A-Za-z0-9]+", re.sub("^[^A-Za-z]+|'", "", title))
    stem = "-".join(words)[:MAX_NAME_LENGTH].rstrip("-") or "graph"
    # An object keeps the name that it has in the runs of earlier versions
    return f"{stem}-{compute_checksum(strip_additions(measurement))}"


def compute_checksum(measurement: Measurement) -> str:
    return hashlib.sha256(msgspec.json.encode(measurement, order="sorted")).hexdigest()[:8]


def read_frame(frame: Any) -> Reading:
    """Read a data frame as the table that it would save, without doubt about its labels."""
    from bench.trial.network.cell_reader import find_stated_unit, format_duration
    from bench.trial.network.matrix_reader import check_round_trips
    from bench.trial.network.table_reader import read_table

    # The names of the axes are the frame's title, and so is what `pivot` puts above the columns
    titles = [str(name) for name in (*frame.index.names, *frame.columns.names) if name]
    if frame.columns.nlevels > 1:
        titles += map(str, frame.columns.get_level_values(0).unique())
        frame = frame.droplevel(list(range(frame.columns.nlevels - 1)), axis="columns")
    is_numeric = frame.select_dtypes("number").shape == frame.shape
    frame = frame.map(format_duration) if len(frame.select_dtypes("timedelta").columns) else frame
    is_square = is_numeric and frame.index.nlevels == 1 and len(frame) == len(frame.columns) > 1
    has_labels = any(frame.index.names) or frame.index.inferred_type != "integer"
    text = frame.to_csv(index_label="site") if is_square else frame.to_csv(index=has_labels)
    lines = ([cell.strip() for cell in cells] for cells in csv.reader(io.StringIO(text)))
    for title in titles:
        check_round_trips(title)
    try:
        # The header is -1, so that rows have the numbers of `iloc`
        return read_table(list(enumerate(lines, -1)), find_stated_unit(titles))
    except ValueError as error:
        raise ValueError(re.sub("^line", "row", str(error))) from None
