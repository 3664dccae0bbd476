"""Parse durations and latency models, and sample the delay of a hop."""

import math
import os
import random
import re
from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from functools import cache
from math import floor
from pathlib import Path
from typing import Annotated

from msgspec import Meta, Struct

from algorithms.model import Position
from bench._support.text_files import read_toml
from bench._support.toml_schema import convert_table
from bench.trial.network.ping_reader import RoundTrips, read_round_trips

Sampler = Callable[[], int]  # the delay of the next hop, in ns, at least 1
LinkSampler = Callable[[Position, Position], int]  # the same, from one position to another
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


def matrix_names() -> list[str]:
    """Return the names of the bundled latency matrices."""
    return sorted(path.stem for path in MATRICES.glob("*.toml"))


@cache
def read_matrix(text: str) -> tuple[tuple[int, ...], ...] | None:
    """Return the one-way delays (ns) of a matrix, or None if `text` names no matrix.

    `text` is one of `matrix_names`, or a TOML file with `places` and a square `round_trip_ms`. The
    delays are half of the round trips. Any other file is a ValueError.
    """
    if (together := re.fullmatch(r"(.+)@([1-9]\d{0,3})", text)) and together[1] in matrix_names():
        return place_together(read_matrix(together[1]) or (), int(together[2]))
    is_ours = text in matrix_names()
    if not is_ours and not text.lower().endswith(".toml"):
        return None
    path = MATRICES / f"{text}.toml" if is_ours else Path(text)
    try:
        table = convert_table(read_toml(path), LatencyTable)
        table.check_square()
    except (OSError, ValueError) as error:
        raise ValueError(f"cannot read a matrix of latencies from {text!r}: {error}") from None
    return tuple(map(one_way_delays, table.round_trip_ms))


def place_together(rows: Sequence[Sequence[int]], n: int) -> tuple[tuple[int, ...], ...]:
    """Return the matrix `NAME@n`: that of n nodes whose neighbours share a place, if they can."""
    places = [position * min(len(rows), n) // n for position in range(n)]
    widened = [tuple(row[target] for target in places) for row in rows]
    return tuple(widened[source] for source in places)


def one_way_delays(row: Iterable[float]) -> tuple[int, ...]:
    """Convert round trips in ms to one-way delays in ns, at least 1."""
    return tuple(max(1, round(float(cell) * 5e5)) for cell in row)


def make_link_sampler(text: str, delta: float, rng: random.Random) -> LinkSampler:
    """Return a per-link sampler for a latency model or a matrix.

    With a matrix of k places, position p is at place p modulo k.
    """
    rows = read_matrix(text)
    if rows is None:
        sampler = make_sampler(text, delta, rng)
        return lambda source, target: sampler()
    size = len(rows)
    return lambda source, target: rows[source % size][target % size]


# -- models --------------------------------------------------------------------------------------


@cache
def measured_network(text: str) -> RoundTrips | None:
    """Return the round trips in the file that `text` names, or None if it names no such file."""
    is_model = re.fullmatch(rf"0?|({NUMBER_AND_UNIT})+|(uniform|exp|lognormal):.*", text)
    if is_model or read_matrix(text) is not None or not os.path.isfile(text):
        return None
    return read_round_trips(text)


def choose_delta(text: str) -> float:
    """Return the bound on one hop (s) under a latency model.

    It is the longest hop, rounded up to milliseconds, or 1 ms without a model. `exp` and
    `lognormal` are unbounded, so they use their 99.9th percentile, as measured round trips do.
    """
    matrix = read_matrix(text)
    match text.split(":"):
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
    return max(1, math.ceil(round(longest * 1000, 6))) / 1000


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
    models = "0, 5ms, uniform:1ms:9ms, exp:5ms, lognormal:5ms:0.5"
    known = f"{models}, {', '.join(matrix_names())}, a file of ping's output or a TOML file"
    raise ValueError(f"unknown latency {text!r}; write {known}")
