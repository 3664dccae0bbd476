"""Give all spellings of an option's value one key, by which cells are pooled and paired.

A key is only compared. A run stores the text that was typed, and shows that.

Select and pair cells by `normalize_option`, and faults by `FaultSpec.key`, never by the typed text.
"""

from collections.abc import Mapping, Sequence
from contextlib import suppress
from hashlib import sha256

import msgspec

from algorithms import ALGORITHMS
from algorithms.model import Parameter
from bench import services
from bench.runs.storage.manifest import Manifest
from bench.trial.failure_detector import normalize_detector
from bench.trial.faults.parser import list_delays
from bench.trial.faults.spec import read_fault
from bench.trial.loader.checksums import canonicalize
from bench.trial.loader.infer_class_name import split_name
from bench.trial.network.latency import normalize_latency, seconds
from bench.trial.network.measurements import Measurement
from bench.trial.network.topology import normalize_topology, shorten
from bench.trial.parameter_units import (
    Declared,
    join_parameters,
    normalize_parameters,
    normalize_value,
    resolve_units,
    split_parameters,
)

Defaults = Mapping[str, Mapping[str, str]]  # of the parameters of users' algorithms, by algorithm


def normalize_option(
    option: str, text: str, files: Mapping[str, Measurement] = {}, delta: str = "auto"
) -> str:
    """Return the key of one value of an option, which is named as in `RUN_OPTIONS`.

    A file goes by its name and content, if it is among the `files` that a manifest has stored.
    With the grid's `delta`, a time of the detector that follows from it need not be written.
    """
    match option:
        case "latency" | "topology" if text in files:
            return _name_file(text, files)
        case "faults":
            return _normalize_fault(text, files)
        case "latency":
            return normalize_latency("0ms" if text == "0" else text)
        case "topology":
            return normalize_topology(text)
        case "delta" | "horizon":
            return normalize_value(text)
        case "detector":
            return normalize_detector(text, _read_delta(delta))
        case "initiators":
            return _normalize_initiators(text)
        case "ids":
            return _normalize_ids(text)
    return text


def _name_file(name: str, files: Mapping[str, Measurement]) -> str:
    return f"{shorten(name)} {sha256(msgspec.json.encode(files[name])).hexdigest()}"


def _normalize_fault(text: str, files: Mapping[str, Measurement]) -> str:
    fault = read_fault(text)
    key = fault.key
    for name in files.keys() & list_delays(fault.parts):
        key = key.replace(f"delay:{name}", f"delay:{_name_file(name, files)}")
    return key


def _read_delta(text: str) -> float | None:
    """Return the seconds of `--delta`, or None if it is `auto`."""
    with suppress(ValueError):
        return seconds(text) or None
    return None


def _normalize_initiators(text: str) -> str:
    with suppress(ValueError):
        positions = {int(word) for word in text.split(",") if word}
        return ",".join(map(str, sorted(positions)))
    return "random" if text == "random:1" else text


def _normalize_ids(text: str) -> str:
    with suppress(ValueError):
        ids = [int(word) for word in text.split(",")]
        ascending = [*range(1, len(ids) + 1)]
        if ids == ascending:
            return "ascending"
        return "descending" if ids == ascending[::-1] else ",".join(map(str, ids))
    return text


def name_parameters(
    algorithm: str, text: str, of_users: Mapping[str, Mapping[str, str]] = {}, delta: str = "auto"
) -> str:
    """Return the key of a row's parameters: their values in one spelling, without the defaults.

    With the grid's `delta`, a duration has the key of its multiple of that.
    """
    if not text:
        return ""
    declared = _declare_parameters(algorithm, of_users)
    if delta_s := _read_delta(delta):
        with suppress(ValueError):  # an earlier version accepted other values
            text = join_parameters(resolve_units(declared, split_parameters(text), delta_s))
    return normalize_parameters(text, declared)


def _declare_parameters(algorithm: str, of_users: Defaults) -> Declared:
    """Return the parameters of an algorithm or a system; a user's by their stored defaults."""
    if algorithm not in of_users:
        owner = ALGORITHMS.get(algorithm) or services.get_adapter(algorithm)
        return owner.parameters if owner else {}
    declared = {}
    for name, default in of_users[algorithm].items():
        is_number = default.replace(".", "", 1).isdigit()
        declared[name] = Parameter(default, "", "", float if is_number else str)
    return declared


def find_same_algorithms(manifests: Sequence[Manifest]) -> dict[str, str]:
    """Map each user's algorithm of some runs to the first name by which any of them had it.

    Two paths or modules name one algorithm if its files, its class and its defaults are the same.
    Copies that ran side by side were meant to be compared, and stay apart.
    """
    grids = [grid for it in manifests if it.settings for grid in it.settings.grids]
    firsts = dict[object, str]()
    same = {}
    for manifest in manifests:
        for name in filter(manifest.sources.get, manifest.needs):
            code = canonicalize(manifest.bases.get(name, {}) | manifest.sources[name])
            defaults = manifest.defaults.get(name, {})
            _, its_class = split_name(name)
            key = (its_class, frozenset(code.items()), frozenset(defaults.items()))
            first = firsts.setdefault(key, name)
            if not any({first, name} <= set(grid.algorithms) for grid in grids):
                same[name] = first
    return same
