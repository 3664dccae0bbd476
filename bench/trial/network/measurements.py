"""Define what a file of latencies or of a graph holds, in the form in which a run stores it."""

import re
from collections.abc import Mapping
from functools import lru_cache
from math import sqrt
from statistics import median
from typing import Annotated, Any, NamedTuple

from msgspec import UNSET, Meta, Struct, UnsetType, convert
from msgspec.structs import replace

from algorithms.model import Position
from bench._support.plural import pluralize

Probe = float | None  # a round trip in ms, or None if the probe was lost
MIN_REPLIES = 10
MAX_PROBES = 1_000_000
MAX_TRIP_MS = 86_400e3
# Of a graph that a user brings: every trial carries it to each of its nodes
MAX_GRAPH_NODES = 2_000
MAX_GRAPH_LINKS = 50_000
COORDINATES = (("lon", "lat"), ("longitude", "latitude"), ("x", "y"))  # as node attributes
UNUSED_QUANTITIES = "not a plain number, so not used"  # begins a note on a graph


def check_size(probes: float) -> None:
    """Raise ValueError if a file has too many probes."""
    if probes > MAX_PROBES:
        raise ValueError(f"it has more than {MAX_PROBES:,} probes, lost ones included; keep a part")


class Matrix(Struct, frozen=True, tag=True, omit_defaults=True):
    """The round trips (ms) between places."""

    round_trip_ms: tuple[tuple[Annotated[float, Meta(ge=0, le=MAX_TRIP_MS)], ...], ...]
    places: tuple[str, ...] = ()  # the name of each row, if the file has names

    def __post_init__(self) -> None:
        if len(self.places) not in (0, len(self.round_trip_ms)):
            raise ValueError("a matrix must have one row for each place")

    def name_place(self, row: int) -> str:
        """Return the name of a place, or else its number, from 1."""
        return self.places[row] if self.places else str(row + 1)


class RoundTrips(Struct, frozen=True, tag=True):
    """Probes of one link, in the order in which they were sent. Both directions are alike."""

    # Round trips in ms, and `-` for a lost probe. As text, they take one line of a manifest
    text: Annotated[str, Meta(pattern=r"^(?=.*\d)(?:(?:\d{1,8}\.\d*+|-) )++$")]
    interval_s: float | None = None  # between two probes, if the file says it
    unplaced: Annotated[int, Meta(ge=0)] = 0  # lost probes that only a summary counts

    @classmethod
    def of(
        cls, probes: list[Probe], interval_s: float | None = None, unplaced: int = 0
    ) -> "RoundTrips":
        """Store probes, or raise ValueError if they are no measurement."""
        replies = [trip for trip in probes if trip is not None]
        if len(replies) < MIN_REPLIES:
            found = f"{len(replies)} replies to {len(probes) + unplaced} probes"
            raise ValueError(f"it has {found}; measure at least {MIN_REPLIES} replies")
        check_size(len(probes) + unplaced)
        words = ["-" if trip is None else f"{trip:.6f}".rstrip("0") for trip in probes]
        return cls(" ".join(words) + " ", interval_s, unplaced)

    @property
    def in_order(self) -> list[Probe]:
        return [None if word == "-" else float(word) for word in self.text.split()]

    @property
    def probes(self) -> int:
        """Return the number of probes, including the lost ones."""
        return self.text.count(" ") + self.unplaced

    @property
    def delays_ns(self) -> tuple[int, ...]:
        """Return the one-way delays: half of each round trip, ascending."""
        return _sort_delays(self)

    @property
    def loss(self) -> float:
        """Return the one-way loss probability: a probe needs two messages to arrive."""
        return 1 - sqrt(len(self.delays_ns) / self.probes)


@lru_cache(maxsize=8)  # every trial asks
def _sort_delays(trips: RoundTrips) -> tuple[int, ...]:
    return tuple(sorted(max(1, round(trip * 5e5)) for trip in trips.in_order if trip is not None))


class GivenGraph(Struct, frozen=True, tag=True):
    """A connected, undirected graph that a user brings. Its nodes are in the order of positions."""

    labels: tuple[str, ...]  # the name of each node
    links: tuple[tuple[Position, Position], ...]  # no pair occurs twice
    # The one-way delay of each link. If there are none, `--latency` applies
    delays_ms: tuple[Annotated[float, Meta(ge=0, le=MAX_TRIP_MS)], ...] = ()
    # The numbers that every node has, by name, such as `battery` or `lon`
    attributes: dict[str, tuple[float, ...]] = {}
    notes: tuple[str, ...] = ()  # what the reader converted, assumed or left out
    # Whether the attribute `y` grows downwards, as on a screen
    y_points_down: bool | UnsetType = UNSET

    @property
    def coordinates(self) -> tuple[str, str] | None:
        """Return the two attributes that place the nodes on a map, or None."""
        names = {name.lower(): name for name in self.attributes}
        found = ((names[x], names[y]) for x, y in COORDINATES if x in names and y in names)
        return next(found, None)


Measurement = Matrix | RoundTrips | GivenGraph


def strip_additions(measurement: Measurement) -> Measurement:
    """Return a measurement without the fields and notes that earlier versions did not store."""
    if isinstance(measurement, Matrix):
        return replace(measurement, places=())
    if isinstance(measurement, GivenGraph):
        notes = tuple(it for it in measurement.notes if not it.startswith(UNUSED_QUANTITIES))
        return replace(measurement, notes=notes, y_points_down=UNSET)
    return measurement


def is_same_network(one: Measurement, other: Measurement) -> bool:
    """Return whether two readings agree, of which one may be that of an earlier version."""
    if isinstance(one, GivenGraph) and isinstance(other, GivenGraph):
        one, other = (replace(it, notes=()) for it in (one, other))
    return one in (other, strip_additions(other)) or other == strip_additions(one)


class Reading(NamedTuple):
    """What a file holds, and how it was understood."""

    measurement: Matrix | RoundTrips
    source: str  # where the round trips are, and their unit
    is_ordered: bool = False  # whether a probe without a line would show, by its number or time
    notes: tuple[str, ...] = ()  # what the reader filled in or assumed

    def describe(self) -> str:
        """Say what was read, so that users can compare it with what they measured."""
        return "; ".join([self.summarize(), *self.notes])

    def summarize(self) -> str:
        it = self.measurement
        if isinstance(it, Matrix):
            longest = max(map(max, it.round_trip_ms))
            return (
                f"{self.source}, {len(it.round_trip_ms)} places, round trips up to {longest:g} ms"
            )
        replies = [trip for trip in it.in_order if trip is not None]
        found = f"{self.source}, {it.probes:,} probes, median {median(replies):.4g} ms"
        lost = it.probes - len(replies)
        if not lost and not self.is_ordered:
            return f"{found}; loss and gaps cannot be known without seq, Unix times or ISO dates"
        found += f", {lost:,} lost ({100 * lost / it.probes:.3g}%)"
        if it.unplaced:
            return f"{found}; gaps cannot be known, because only a summary counts the losses"
        gap = max((run.count("-") for run in re.findall("(?:- )+", it.text)), default=0)
        length = f" ({round(gap * it.interval_s, 2):,g} s)" if it.interval_s else ""
        return f"{found}, longest gap {pluralize(gap, 'probe')}{length}" if gap else found


def read_stored(manifest: Mapping[str, Any]) -> dict[str, Measurement]:
    """Return what the latency files of a run held, by name."""
    return convert(manifest.get("measurements", {}), dict[str, Measurement])
