"""Find the axes of a run, which are its options with several values, and place its cells on them.

An axis has the name of its option: `algorithm`, `n`, `fault`, `ids`, `latency`; a fault's value,
such as `loss` or `pause.for`; a parameter, such as `timeout`; or `heartbeat.timeout`.
"""

from collections import defaultdict
from collections.abc import Collection, Hashable, Iterable, Mapping
from contextlib import suppress
from math import isfinite
from string import digits
from typing import Any, NamedTuple

import pandas as pd

from algorithms import ALGORITHMS
from bench import services
from bench.report.data.condition_columns import REFINEMENTS, read_conditions
from bench.report.data.condition_keys import find_distinguishing
from bench.report.data.grouping import CellKey, has_heartbeats, read_records
from bench.report.data.results import Results, once
from bench.run_options import CONDITION_OPTIONS
from bench.runs.storage.manifest import Manifest
from bench.trial.failure_detector import Detector, read_detector_parameters
from bench.trial.faults.catalogue import FAULTS
from bench.trial.faults.parser import read_fraction
from bench.trial.faults.spec import FaultSpec, read_fault
from bench.trial.format_names_and_units import fault_title
from bench.trial.network.latency import read_mean_delay, seconds, sort_latencies
from bench.trial.parameter_units import join_parameters, normalize_value, split_parameters

Value = float | str

# Their values name things, even if they look like numbers
CATEGORICAL: tuple[str, ...] = ("algorithm", "fault", *REFINEMENTS)
CATEGORICAL += tuple(name for name, it in CONDITION_OPTIONS.items() if it.is_categorical)
# Axes only where they keep trials apart. Elsewhere, a parameter may have such a name
RARE_AXES = (*REFINEMENTS, "horizon", "costs")
# A fault chooses these unless the user does: a cut, for example, has the direct detector
IMPLIED_BY_FAULT = ("detector", "heartbeat.direct", "heartbeat.probe")
# A trial without such a fault is the start of its sweep
ZERO_IF_ABSENT = ("loss", "duplicate", "reorder", "delay", "write", "drift")
WORDS = {
    "n": "cluster size",
    "delta": "δ",
    "latency": "link latency",
    "delay": "link delay",
    "drift": "clock drift",
}
TIME_WORDS = {"for": "duration", "at": "start"}


class Axis(NamedTuple):
    """An option of a run, and how its values are written."""

    name: str
    is_numeric: bool = False
    unit: str = ""  # `ms`, `%` for a fraction, or an empty string
    is_parameter: bool = False  # of an algorithm; any other option is the same for all
    is_added: bool = False  # whether its link fault comes on top of another of the same kind
    # Of a sweep of one kind of random link delay: each as it was given, and its mean (ms)
    distributions: tuple[tuple[str, float], ...] = ()

    @property
    def words(self) -> str:
        """Return its name in a sentence."""
        owner, _, key = self.name.rpartition(".")
        if key == "followers" and owner.rstrip(digits) == "crash":
            return "crashed followers"
        if owner:
            return f"{owner} {TIME_WORDS.get(key, key)}"
        if self.distributions:
            return "mean link latency"
        if self.is_added:
            return f"further {self.name.rstrip(digits)}"
        return WORDS.get(self.name, self.name)

    @property
    def label(self) -> str:
        """Return its name beside the ticks of a plot."""
        if self.name == "n":
            return "nodes"
        return f"{self.words} (ms)" if self.unit == "ms" else self.words

    @property
    def default_name(self) -> str:
        """Return what stands for its value where none was given."""
        option = None if self.is_parameter else CONDITION_OPTIONS.get(self.name)
        return "auto" if option and option.default == "auto" else "default"

    def format_tick(self, value: Value) -> str:
        if isinstance(value, str):
            return value
        return f"{100 * value:.10g}%" if self.unit == "%" else f"{value:,.10g}"

    def format(self, value: Value) -> str:
        """Format a value with its unit."""
        tick = self.format_tick(value)
        return f"{tick} ms" if self.unit == "ms" else tick

    def describe(self, value: Value) -> str:
        """Format a value with the name of the option, as in `loss 5%`."""
        if self.name == "fault":
            return fault_title(str(value))
        if self.distributions:
            return f"{WORDS[self.name]} {self.spell(value)}"
        if self.name.endswith(".followers"):
            return f"{self.words} = {self.format(value)}"  # or it would read as which ones
        words = "n =" if self.name == "n" else self.words
        return f"{words} {self.format(value)}"

    def spell(self, mean: Value) -> str:
        """Return the one of its `distributions` that has this mean (ms)."""
        return next((text for text, own in self.distributions if own == mean), self.format(mean))

    def parse(self, text: str) -> Value:
        """Return the value that a user means by a text; a plain number is in the axis's unit."""
        if means := [mean for own, mean in self.distributions if own == text]:
            return means[0]
        quantity = _read_quantity(text) if self.is_numeric else None
        return quantity.number if quantity else text


class Coordinates(NamedTuple):
    """The options of a run, and the value of each in each cell."""

    options: dict[str, Axis]  # also those with one value
    axes: dict[str, Axis]
    cells: dict[CellKey, dict[str, Value]]  # an option that does not apply to a cell is missing
    # Options that change only with the fault. They describe a cell, but set no cells apart
    implied: list[str]

    def list_values(self, name: str) -> list[Value]:
        """List the values of an option: numbers ascending, and texts as they ran."""
        values = dict.fromkeys(cell[name] for cell in self.cells.values() if name in cell)
        return sorted(values) if self.options[name].is_numeric else list(values)

    @property
    def sweeps(self) -> list[Axis]:
        """Return the numeric axes besides the size, first the one with the most values."""

        def order(axis: Axis) -> tuple[int, bool]:
            # Periods and spreads are usually derived from a timeout
            return -len(self.list_values(axis.name)), not axis.name.endswith("timeout")

        numeric = [axis for axis in self.axes.values() if axis.is_numeric and axis.name != "n"]
        return sorted(numeric, key=order)

    @property
    def main(self) -> Axis:
        """Return the axis that the run asks about: a sweep, the size, or else the first one."""
        size = [self.axes["n"]] if "n" in self.axes else []
        return [*self.sweeps, *size, *self.axes.values(), self.options["algorithm"]][0]

    def list_followers(self, x: Axis) -> list[Axis]:
        """List the sweeps that only change together with `x`, and so start no further curve."""
        if x not in self.sweeps:
            return []
        alike = ("algorithm", "fault", x.name)
        others = [axis for axis in self.sweeps if axis != x]
        return [axis for axis in others if not _varies(self.cells.values(), axis.name, alike)]


class Quantity(NamedTuple):
    """A number that was typed."""

    number: float
    unit: str  # as in `Axis`


class OptionTexts(NamedTuple):
    """The options of one cell, as texts."""

    texts: dict[str, str]  # the fault is without its values, which have names of their own
    parameters: list[str]  # the keys of `texts` that belong to the algorithm
    fault: FaultSpec
    delta_ms: float
    has_pipes: bool  # or else it was simulated, where links are never without a delay


@once
def find_axes(results: Results, *asked: str) -> Coordinates:
    """Return the coordinates of the cells of `results.textbook`, or of a part of it.

    A number is swept if one algorithm met several of its values under the same kind of fault. The
    options that are `asked` for count as swept in any case.
    """
    firsts = results.trials.iloc[[rows[0] for rows in results.cell_rows.values()]]
    names = [results.variant(name).algorithm for name in firsts["algorithm"]]
    typed = firsts.assign(algorithm=names)
    typed["parameters"] = _add_defaults(typed, results.metadata)
    conditions = read_conditions(typed)
    distinguishing = find_distinguishing(typed, conditions).columns
    needless = [name for name in RARE_AXES if name not in distinguishing]
    texts = _read_cells(typed, conditions.drop(columns=needless))

    options = {}
    for name in dict.fromkeys(name for cell in texts for name in cell.texts):
        if axis := _make_axis(name, texts, name in asked):
            options[name] = axis
    cells = {key: _locate(it, options) for key, it in zip(results.cell_rows, texts, strict=True)}

    # Other conditions, such as the topology, only differ because the algorithms do
    shared = {"algorithm", "n", "fault", "detector", *distinguishing}
    axes = {}
    for name, axis in options.items():
        if _varies(cells.values(), name, () if name in shared else ("algorithm",)):
            axes[name] = axis
    by_fault = [cell.texts | {"fault": cell.fault.text} for cell in texts]
    implied = [it for it in IMPLIED_BY_FAULT if not _varies(by_fault, it, ("algorithm", "fault"))]
    return Coordinates(options, axes, cells, implied)


def _add_defaults(typed: pd.DataFrame, manifest: Manifest) -> list[str]:
    """Return the parameters of each cell, with the numeric default of any that only others set."""
    cells = list(zip(typed["algorithm"], map(split_parameters, typed["parameters"]), strict=True))
    varied = {(algorithm, name) for algorithm, given in cells for name in given}
    texts = []
    for algorithm, given in cells:
        for name, default in _list_defaults(algorithm, manifest).items():
            if (algorithm, name) in varied and _read_quantity(default):
                given.setdefault(name, default)
        texts.append(join_parameters(given))
    return texts


def _list_defaults(algorithm: str, manifest: Manifest) -> dict[str, str]:
    """Return the default of each parameter of an algorithm, as far as it is known."""
    if known := ALGORITHMS.get(algorithm):
        return {name: parameter.default for name, parameter in known.parameters.items()}
    return manifest.defaults.get(algorithm, {})


def has_option(results: Results, coordinates: Coordinates, algorithm: str, axis: Axis) -> bool:
    """Return whether an option applies to an algorithm, so that a cell without it had a default."""
    if axis.name in CONDITION_OPTIONS and not axis.is_parameter:
        return True
    declared = _list_defaults(algorithm, results.metadata)
    if axis.is_parameter and axis.name.removeprefix("param.") in declared:
        return True
    return any(
        it["algorithm"] == algorithm and axis.name in it for it in coordinates.cells.values()
    )


def _read_cells(typed: pd.DataFrame, conditions: pd.DataFrame) -> list[OptionTexts]:
    columns = typed[["algorithm", "n", "fault_spec", "parameters", "delta_s", "real", "wall_s"]]
    rows = read_records(columns.assign(beats=has_heartbeats(typed)))
    return list(map(_read_cell, rows, read_records(conditions)))


def _read_cell(row: Mapping[str, Any], conditions: Mapping[str, str]) -> OptionTexts:
    fault = read_fault(row["fault_spec"])
    texts = {"algorithm": row["algorithm"], "n": str(row["n"])}
    texts["fault"] = _strip_values(fault, fault.values)
    texts |= {name: value.text for name, value in fault.values.items()}
    texts |= conditions
    # Under such a fault, a grid has no detector if all its algorithms have their own heartbeats
    beats = row["beats"] or any(part.form.needs_heartbeats for part in fault.parts)
    texts["detector"] = str(Detector.HEARTBEAT if beats and not row["real"] else Detector.PERFECT)
    for name, text in read_detector_parameters(conditions["detector"]).items():
        texts[f"heartbeat.{name}"] = text

    parameters = {}
    for name, text in split_parameters(row["parameters"]).items():
        if row["real"]:
            text = _add_unit(row["algorithm"], name, text)
        is_taken = name in texts or name in FAULTS
        parameters[f"param.{name}" if is_taken else name] = text
    given = {name: text for name, text in (texts | parameters).items() if text not in ("", "auto")}
    has_pipes = pd.notna(row["wall_s"])
    return OptionTexts(given, list(parameters), fault, 1e3 * row["delta_s"], has_pipes)


def _add_unit(system: str, name: str, text: str) -> str:
    """Write a real system's setting as a duration if it is one, since each has its own unit."""
    adapter = services.get_adapter(system)
    declared = adapter.parameters.get(name) if adapter else None
    if declared and declared.unit_s:
        with suppress(ValueError):
            return normalize_value(f"{float(text) * declared.unit_s:f}s")
    return text


def _make_axis(name: str, cells: Collection[OptionTexts], is_asked: bool) -> Axis | None:
    """Describe an option. Return None for a fault's value that is not swept: it stays in there."""
    having = [cell for cell in cells if name in cell.texts]
    is_parameter = name in having[0].parameters
    of_fault = having[0].fault.values.get(name)
    quantities = [_read_quantity(cell.texts[name]) for cell in having]
    numbers = [cell.texts | {name: number} for cell, number in zip(having, quantities, strict=True)]
    alike = (*CATEGORICAL, "n")
    is_swept = is_asked or name == "n" or _varies(numbers, name, alike)
    texts = [cell.texts for cell in having]
    if (
        name == "latency"
        and (is_asked or _varies(texts, name, alike))
        and (means := _read_means(cells))
    ):
        return Axis(name, True, "ms", distributions=means)
    if name in CATEGORICAL or not all(quantities) or not is_swept:
        return None if of_fault else Axis(name, is_parameter=is_parameter)

    unit = max(quantity.unit for quantity in quantities if quantity)
    if of_fault and of_fault.unit == "fraction":
        unit = "%"
    kind = name.rstrip(digits)  # the second loss of a trial is `loss2`
    is_added = kind in ZERO_IF_ABSENT and all(cell.fault.names.count(kind) > 1 for cell in having)
    return Axis(name, True, unit, is_parameter, is_added)


def _read_means(cells: Iterable[OptionTexts]) -> tuple[tuple[str, float], ...]:
    """Return the mean (ms) of each latency, if they are distributions that only it tells apart."""
    texts = {cell.texts.get("latency", "") for cell in cells}
    means = {text: round(1e3 * read_mean_delay(text), 9) for text in sort_latencies(texts)}
    is_one_kind = len({text.partition(":")[:2] for text in texts}) == 1
    are_distinct = 1 < len(set(means.values())) == len(texts)
    if is_one_kind and are_distinct and all(map(isfinite, means.values())):
        return tuple(means.items())
    return ()


def _locate(cell: OptionTexts, options: Mapping[str, Axis]) -> dict[str, Value]:
    values: dict[str, Value] = {}
    for name, axis in options.items():
        if name in cell.texts:
            values[name] = _convert(cell.texts[name], axis, cell.delta_ms)
        elif name.rstrip(digits) in ZERO_IF_ABSENT and name not in cell.fault.names:
            values[name] = 0.0
        elif name == "latency" and axis.is_numeric and cell.has_pipes:
            values[name] = 0.0  # bare pipes
    values["fault"] = _strip_values(cell.fault, options.keys() & cell.fault.values.keys())
    return values


def _convert(text: str, axis: Axis, delta_ms: float) -> Value:
    if axis.distributions:
        return axis.parse(text)
    quantity = _read_quantity(text) if axis.is_numeric else None
    if quantity is None:
        return text
    # A plain number beside durations is a multiple of δ
    if axis.unit == "ms" and not quantity.unit:
        return round(quantity.number * delta_ms, 9)
    return quantity.number


def _read_quantity(text: str) -> Quantity | None:
    """Parse a number or a duration. It is rounded, so that all spellings of it are equal."""
    with suppress(ValueError):
        number = read_fraction(text)
        return Quantity(round(number, 12), "") if isfinite(number) else None
    with suppress(ValueError):
        return Quantity(round(1e3 * seconds(text), 9), "ms")
    return None


def _strip_values(fault: FaultSpec, names: Collection[str]) -> str:
    """Return what all faults of a sweep share, such as `none` in a sweep of the loss."""
    if not names:
        return fault.text
    # Nothing is left of a steady link fault without its value, but a timed one keeps its times
    parts = [part for part in fault.without(*names).split("+") if part not in ZERO_IF_ABSENT]
    return "+".join(parts) or "none"


def _varies(cells: Iterable[Mapping[str, Hashable]], name: str, alike: Collection[str]) -> bool:
    """Return whether an option differs between cells that agree in the options `alike`."""
    seen = defaultdict[Hashable, set[Hashable]](set)
    for cell in cells:
        seen[tuple(map(cell.get, alike))].add(cell.get(name))
    return any(len(values) > 1 for values in seen.values())
