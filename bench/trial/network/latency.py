"""Parse durations and latency models, and sample the delay of a hop."""

import math
import random
import re
from collections.abc import Callable, Iterable, Mapping
from contextlib import suppress
from functools import cache, lru_cache
from math import floor
from pathlib import Path
from typing import Annotated

from msgspec import Meta, Struct

from algorithms.model import Position
from bench._support.notices import print_note
from bench._support.text_files import explain_unreadable, read_text, read_toml
from bench._support.toml_schema import convert_table
from bench.errors import LoadError
from bench.trial.network.measurements import GivenGraph, Matrix, Measurement, Reading, RoundTrips

Sampler = Callable[[], int]  # the delay of the next hop, in ns, at least 1
LinkSampler = Callable[[Position, Position], int]  # the same, from one position to another
# The row of a matrix at which each position stands, repeated for further ones. If empty, all rows
Places = tuple[int, ...]
DAY = 86_400.0  # seconds
SECONDS_IN = {
    "h": 3600.0,
    "min": 60.0,
    "m": 60.0,
    "s": 1.0,
    "ms": 1e-3,
    "us": 1e-6,
    "µs": 1e-6,
    "μs": 1e-6,
}
NUMBER_AND_UNIT = r"(\d+\.?\d*|\.\d+)\s*([a-zµμ]+)\s*"
MATRICES = Path(__file__).parent / "latencies"
CSV_LAYOUTS = "a row and a column for each site, or with one round trip in ms per line"


@lru_cache(maxsize=1024)  # each trial parses the same few texts, here and in `is_model`
@lru_cache(maxsize=4096)
@lru_cache  # each node parses the same few in every trial
def seconds(text: str) -> float:
    """Parse a duration such as `5ms`, `1.5s`, `200us` or `1m30s` into seconds.

    Anything else is a ValueError.
    """
    plain = text.strip().lower()
    parts = re.findall(NUMBER_AND_UNIT, plain)
    units = [SECONDS_IN.get(unit, 0.0) for _, unit in parts]
    is_known = re.fullmatch(f"({NUMBER_AND_UNIT})+", plain) is not None and 0 not in units
    # Each unit is smaller than the one before
    if not is_known or units != sorted(set(units), reverse=True):
        raise ValueError(f"{text!r} is not a duration; write for example 5ms, 1.5s, 200us or 1m30s")
    duration = 0.0
    for (number, _), unit in zip(parts, units, strict=True):
        duration += float(number) * unit
    if duration > DAY:
        raise ValueError(f"{text!r} is longer than a day")
    return duration


def format_duration(duration: float) -> str:
    """Return one text for a duration in seconds, such as `200ms` or `90s`."""
    is_short = round(duration, 12) < 1
    return f"{duration * 1e3:.12g}ms" if is_short else f"{duration:.12g}s"


# -- matrices ------------------------------------------------------------------------------------


class LatencyTable(Struct):
    """The schema of a file with a matrix. Other keys are the user's notes."""

    round_trip_ms: Annotated[
        list[list[Annotated[float, Meta(ge=0, le=DAY * 1e3)]]],
        Meta(min_length=1, description="write rows of ms, 0 to a day, such as [[0, 4], [4, 0]]"),
    ]
    places: Annotated[list[str], Meta(description='write names, such as ["Oslo", "Rome"]')] = []
    source: Annotated[str, Meta(description="write a quoted string")] = ""

    def check_square(self) -> None:
        """Raise ValueError unless there is a row and a column for each place."""
        size = len(self.places or self.round_trip_ms)
        if {len(self.round_trip_ms), *map(len, self.round_trip_ms)} != {size}:
            hint = f"write {size} rows of {size} numbers, one for each place"
            raise ValueError(f"round_trip_ms is not as wide as it is high; {hint}")


@cache
def matrix_names() -> list[str]:
    """Return the names of the bundled latency matrices."""
    return sorted(path.stem for path in MATRICES.glob("*.toml"))


def get_matrix(text: str) -> Matrix | None:
    """Return the matrix that `text` names: one of `matrix_names`, or a file. Otherwise None."""
    measurement = get_measurement(text)
    return measurement if isinstance(measurement, Matrix) else None


def read_matrix(text: str, places: Places = ()) -> tuple[tuple[int, ...], ...] | None:
    """Return the one-way delays (ns) between `places`, or None if `text` names no matrix.

    The delays are half of the round trips.
    """
    matrix = get_matrix(text)
    return halve_matrix(matrix, places) if matrix else None


@cache
def halve_matrix(matrix: Matrix, places: Places) -> tuple[tuple[int, ...], ...]:
    rows = matrix.round_trip_ms
    if not places:
        return tuple(map(one_way_delays, rows))
    halved = {row: one_way_delays(rows[row][column] for column in places) for row in set(places)}
    return tuple(halved[row] for row in places)


def one_way_delays(row: Iterable[float]) -> tuple[int, ...]:
    """Convert round trips in ms to one-way delays in ns, at least 1."""
    return tuple(max(1, round(float(cell) * 5e5)) for cell in row)


def make_link_sampler(
    text: str, delta: float, rng: random.Random, places: Places = ()
) -> LinkSampler:
    """Return a per-link sampler for a latency model, or for a matrix with nodes at `places`."""
    rows = read_matrix(text, places)
    if rows is None:
        sampler = make_sampler(text, delta, rng)
        return lambda source, target: sampler()
    size = len(rows)
    return lambda source, target: rows[source % size][target % size]


# -- files ---------------------------------------------------------------------------------------

# By name, what the files held when they were read. A run stores this, and its trials carry it
_measurements: dict[str, Measurement] = {}


@lru_cache(maxsize=4096)
@lru_cache
def is_model(text: str) -> bool:
    """Return whether a latency is written as a model, and not as the name of a measurement."""
    pattern = rf"0?|\s*({NUMBER_AND_UNIT})+|(uniform|exp|lognormal):.*"
    return bool(re.fullmatch(pattern, text, re.IGNORECASE))


def get_measurement(text: str) -> Measurement | None:
    """Return what a file or a bundled matrix holds, or None for a model. Each is read once."""
    if text not in _measurements and not is_model(text):
        reading = read_file(text)
        _measurements[text] = reading.measurement
        if not is_bundled(text):
            print_note(f"read {text!r}: {reading.describe()}")
    return _measurements.get(text)


def get_given_graph(name: str) -> GivenGraph | None:
    """Return the graph that was read or stored under this name, or None. It reads no file."""
    stored = _measurements.get(name)
    return stored if isinstance(stored, GivenGraph) else None


def use_measurements(stored: Mapping[str, Measurement]) -> None:
    """Let names stand for what was read earlier or elsewhere, whatever their files hold now."""
    _measurements.update(stored)


def forget_measurements() -> None:
    """Let a new run read its files as they are now."""
    _measurements.clear()


def collect_measurements(latencies: Iterable[str]) -> dict[str, Measurement]:
    """Return, by name, what those of the latencies hold that are files of the user."""
    names = [text for text in latencies if not is_bundled(text)]
    return {name: found for name in names if (found := get_measurement(name))}


def is_bundled(name: str) -> bool:
    """Return whether a name is one of `matrix_names`, alone or as `NAME@n`."""
    return re.sub(r"@[1-9]\d{0,3}$", "", name) in matrix_names()


def place_together(rows: list[list[float]], n: int) -> Matrix:
    """Return the matrix `NAME@n`: that of n nodes whose neighbours share a place, if they can."""
    places = [position * min(len(rows), n) // n for position in range(n)]
    widened = [tuple(row[target] for target in places) for row in rows]
    return Matrix(tuple(widened[source] for source in places))


def read_file(name: str) -> Reading:
    """Read a matrix, the output of ping or a column, or raise ValueError with the reason."""
    # Node processes never need them
    from bench.trial.network.file_formats import Format, detect_format
    from bench.trial.network.matrix_reader import complete_matrix
    from bench.trial.network.ping_reader import parse_ping
    from bench.trial.network.table_reader import parse_table

    stem, _, nodes = name.partition("@") if is_bundled(name) else ("", "", "")
    path = MATRICES / f"{stem}.toml" if stem else Path(name)
    is_toml = path.suffix.lower() == ".toml"
    what = "a matrix of latencies" if is_toml else "round trips"
    try:
        if is_toml:
            table = convert_table(read_toml(path), LatencyTable)
            table.check_square()
            if nodes:
                return Reading(place_together(table.round_trip_ms, int(nodes)), "a matrix in ms")
            return complete_matrix(table.round_trip_ms, table.places, "a matrix in ms")
        text = read_text(path)
        found = detect_format(text, path.suffix)
        if found in (Format.GRAPHML, Format.GML):
            raise ValueError(f"it is a graph in {found.value}; give it as --topology")
        if found in (Format.JSON, Format.MARKDOWN):
            raise ValueError(f"it is {found.value}; save it as CSV, with {CSV_LAYOUTS}")
        return parse_ping(text) if found is Format.PING else parse_table(text)
    except FileNotFoundError:
        raise LoadError(f"unknown latency {name!r}: no such file; {suggest_latency()}") from None
    except OSError as error:
        raise ValueError(explain_unreadable(name, error)) from None
    except ValueError as error:
        raise ValueError(f"cannot read {what} from {name!r}: {error}") from None


def measured_network(text: str) -> RoundTrips | None:
    """Return the round trips in the file that `text` names, or None if it names no such file."""
    measurement = get_measurement(text)
    return measurement if isinstance(measurement, RoundTrips) else None


def suggest_latency() -> str:
    models = "0, 5ms, uniform:1ms:9ms, exp:5ms, lognormal:5ms:0.5"
    return f"write {models}, {', '.join(matrix_names())}, or a file of ping's output or a matrix"


# -- models --------------------------------------------------------------------------------------


def normalize_latency(text: str) -> str:
    """Return one text for all spellings of a latency model. Any other text stays as it is."""
    with suppress(ValueError):
        match text.split(":"):
            case [constant]:
                return format_duration(seconds(constant))
            case ["uniform" | "exp" as name, *times]:
                return ":".join([name, *(format_duration(seconds(it)) for it in times)])
            case ["lognormal", median, sigma]:
                return f"lognormal:{format_duration(seconds(median))}:{float(sigma)}"
    return text


def choose_delta(text: str, places: Places = ()) -> float:
    """Return the bound on one hop (s) under a latency model, or between `places` of a matrix.

    It is the longest hop, rounded up to milliseconds, or 1 ms without a model. `exp` and
    `lognormal` are unbounded, so they use their 99.9th percentile, as measured round trips do.
    """
    matrix = read_matrix(text, places)
    match text.split(":"):
        case _ if graph := get_given_graph(text):
            longest = max(graph.delays_ms) / 1e3 + 1e-9
        case _ if matrix is not None:
            longest = (max(map(max, matrix)) + 1) / 1e9
        case _ if measured := measured_network(text):
            longest = measured.delays_ns[len(measured.delays_ns) * 999 // 1000] / 1e9
        case ["uniform", _, high]:
            longest = seconds(high)
        case ["exp", mean]:
            longest = seconds(mean) * math.log(1000)
        case ["lognormal", median, sigma]:
            longest = seconds(median) * math.exp(3.09 * float(sigma))
        case ["" | "0"]:
            longest = 0.0
        case [constant]:
            longest = seconds(constant)
    return round_up_to_ms(longest)


def round_up_to_ms(time_s: float) -> float:
    """Round a time up to whole milliseconds, and at least to one."""
    return max(1, math.ceil(round(time_s * 1000, 6))) / 1000


def compute_mean_delay(text: str, delta: float) -> float:
    """Return the mean delay (s) of a hop under a latency model, as `make_sampler` takes it."""
    match text.split(":"):
        case _ if measured := measured_network(text):
            return sum(measured.delays_ns) / len(measured.delays_ns) / 1e9
        case [""]:
            return delta / 2
        case ["0"]:
            return 0.0
        case ["uniform", low, high]:
            return (seconds(low) + seconds(high)) / 2
        case ["exp", mean]:
            return seconds(mean)
        case ["lognormal", median, sigma]:
            return seconds(median) * math.exp(float(sigma) ** 2 / 2)
    return seconds(text)


def sort_latencies(texts: Iterable[str]) -> list[str]:
    """Sort latency models by their mean. Matrices, files and anything else follow, as given."""
    return sorted(texts, key=read_mean_delay)


def read_mean_delay(text: str) -> float:
    """Return the mean (s) of a latency model; infinity for any other text. It reads no file."""
    with suppress(ValueError, OverflowError):
        if is_model(text):
            return compute_mean_delay(text, 0.0)
    return math.inf


def compute_shortest_delay(text: str) -> float:
    """Return the least delay (s) of a hop under a latency model, as `make_sampler` takes it."""
    match text.split(":"):
        case _ if measured := measured_network(text):
            return min(measured.delays_ns) / 1e9
        case ["" | "0" | "exp" | "lognormal", *_]:
            return 0.0
        case ["uniform", low, _]:
            return seconds(low)
    return seconds(text)


@lru_cache(maxsize=1024)
def is_random_model(text: str) -> bool:
    """Return whether a latency is a model whose hops differ. It reads no file."""
    return is_model(text) and compute_shortest_delay(text) != compute_mean_delay(text, 1.0)


def default_latency_bound(text: str, delta: float) -> float:
    """Return b (ns) of the default latency, 1 + floor(b * u) with u uniform in [0, 1).

    It is 0 for any other latency.
    """
    if text:
        return 0.0
    return float(int(delta * 1e9))


def make_sampler(text: str, delta: float, rng: random.Random) -> Sampler:
    """Return a sampler for a latency model; `delta` is the bound on one hop (s).

    The text is empty (uniform over (0, delta]), `0`, `5ms`, `uniform:1ms:9ms`, `exp:5ms` (mean) or
    `lognormal:5ms:0.5` (median, sigma of the logarithm), or a file of measured round trips. For any
    other, a ValueError says what is accepted.
    """
    uniform = rng.random
    if measured := measured_network(text):
        delays = measured.delays_ns
        return lambda: delays[floor(uniform() * len(delays))]
    with suppress(ValueError):
        match text.split(":"):
            case [""] | ["0"]:
                bound = default_latency_bound(text, delta)
                # This runs for each message: `int` instead of `floor` took 1.5 times as long
                return lambda: floor(uniform() * bound) + 1
            case [constant]:
                always = max(1, round(seconds(constant) * 1e9))
                return lambda: always
            case ["uniform", shortest, longest]:
                low = seconds(shortest) * 1e9
                high = seconds(longest) * 1e9
                if low <= high:
                    width = high - low
                    return lambda: int(low + width * uniform()) or 1
            case ["exp", word]:
                mean = seconds(word) * 1e9
                return lambda: max(1, int(-mean * math.log(1.0 - uniform())))
            case ["lognormal", word, number]:
                median = seconds(word) * 1e9
                sigma = float(number)
                return lambda: max(1, int(median * math.exp(sigma * rng.gauss(0.0, 1.0))))
    raise ValueError(f"unknown latency {text!r}; {suggest_latency()}")
