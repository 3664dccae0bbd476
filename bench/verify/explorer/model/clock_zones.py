"""Track time symbolically, for exact timers and messages that take up to delta.

A *zone* holds, for each timer and in-flight message, bounds on its remaining time and on the
differences between these. No point in time has to be chosen, and every possible order is found.
These are the state classes of a time Petri net (B. Berthomieu and M. Diaz, Modeling and
Verification of Time Dependent Systems Using Time Petri Nets, IEEE TSE 17(3), 1991), as
difference-bound matrices (D. Dill, LNCS 407, 1990). A message may always arrive earlier, so only
its deadline is kept. If a timer and the deadline of a message coincide, the message comes first.
"""

from collections import Counter
from collections.abc import Callable, Iterable, Sequence
from functools import lru_cache

import msgspec

from bench.verify.explorer.model.states import InFlight

NodeTimer = tuple[int, int]  # position and event
# Bounds, in millionths of delta, times two, and one more if the bound itself is included
ZoneRow = tuple[int, ...]
MessageRow = tuple[InFlight, ZoneRow]  # a message, and the bounds on when it arrives
AT_ONCE = 1  # the bound "at most 0"
cache_zones = lru_cache(maxsize=1 << 17)


class Zone(msgspec.Struct, frozen=True, cache_hash=True):
    """A difference-bound matrix in canonical form: tight bounds, sorted rows."""

    timers: tuple[NodeTimer, ...] = ()
    # `matrix[i][j]` bounds how much later timer i - 1 fires than timer j - 1; 0 stands for now
    matrix: tuple[ZoneRow, ...] = ((AT_ONCE,),)
    # How much later than each timer each message may arrive; 0 stands for now
    messages: tuple[MessageRow, ...] = ()


def bound(delay: float) -> int:
    """Encode the bound "at most `delay`", given in delta."""
    return 2 * round(delay * 1e6) + 1


DELTA = bound(1)


def add(one: int, other: int) -> int:
    """Return the sum of two bounds, which is inclusive if both are."""
    return one + other - ((one | other) & 1)


def add_to_all(one: int, row: Sequence[int]) -> list[int]:
    """Add a bound to each of a row. This inlines `add`, whose calls took half the time."""
    if one & 1:
        return [one - 1 + other for other in row]
    return [one + other - (other & 1) for other in row]


# The matrix of a zone is already canonical. So a changed bound can only tighten others by way of
# "now", and one pass over the rows finds them. A full closure took half of the time of Bully with 4
# nodes
def tighten(row: Sequence[int], matrix: Sequence[ZoneRow]) -> list[int]:
    """Return the tightest bounds that follow from a row and a canonical matrix."""
    return column_minima(map(add_to_all, row, matrix))


def column_minima(rows: Iterable[Sequence[int]]) -> list[int]:
    """Return the tightest bound in each column."""
    columns = zip(*rows, strict=True)
    return [*map(min, columns)]


@cache_zones
def pass_time(zone: Zone) -> Zone:
    """Let time pass, at most until a timer is due or a message's deadline."""
    at_due = [AT_ONCE] * len(zone.matrix)
    latest = [row for _, row in zone.messages]
    now = limit_now(zone, [at_due, *latest])
    # Time only loosens the bounds on now, so nothing new follows for the timers
    matrix = tuple(now), *zone.matrix[1:]
    return Zone(zone.timers, matrix, zone.messages)


def limit_now(zone: Zone, rows: Iterable[Sequence[int]]) -> list[int]:
    """Return the bounds on now, if it is no later than any of these rows allows."""
    row = column_minima(rows)
    row[0] = AT_ONCE
    matrix = tuple(row), *zone.matrix[1:]
    return tighten(row, matrix)


def may_fire(zone: Zone, timer: NodeTimer) -> bool:
    """Return whether a timer can be the next event, after some time has passed."""
    place = zone.timers.index(timer) + 1
    now = zone.matrix[0]
    if now[place] < AT_ONCE:
        return False  # another is due before
    # At the same moment, a message comes first
    return all(min(row[0], row[place]) > AT_ONCE for _, row in zone.messages)


def is_due(zone: Zone, timer: NodeTimer) -> bool:
    """Return whether a timer fires before any more time passes."""
    return timer in zone.timers and zone.matrix[zone.timers.index(timer) + 1][0] <= AT_ONCE


@cache_zones
def fire(zone: Zone, timer: NodeTimer) -> Zone:
    """Return the zone after an enabled timer has fired."""
    place = zone.timers.index(timer) + 1
    # No message has arrived yet, so now is before the deadline of each
    limits: list[Sequence[int]] = [zone.matrix[0]]
    for _, row in zone.messages:
        limits.append([latest & ~1 for latest in row])
    now = limit_now(zone, limits)
    due = min(zone.matrix[place][0], AT_ONCE)
    until = list[int]()  # how much later than now each timer fires
    for row in zone.matrix:
        after_due = add(row[place], due)
        until.append(min(row[0], after_due))

    # Only the bounds on now have changed. So a bound is as it was, or follows from two of those
    def narrow(row: ZoneRow, to_now: int) -> ZoneRow:
        over_now = add_to_all(to_now, now)
        return tuple(map(min, row, over_now))

    def narrow_mail(row: ZoneRow) -> ZoneRow:
        to_now = min(map(add, row, until))
        return narrow(row, to_now)

    matrix = tuple(map(narrow, zone.matrix, until))
    messages = map_messages(zone, narrow_mail)
    return drop_timer(Zone(zone.timers, matrix, messages), timer)


def map_messages(zone: Zone, change: Callable[[ZoneRow], ZoneRow]) -> tuple[MessageRow, ...]:
    """Return the messages of a zone with `change` applied to their bounds."""
    messages = [(message, change(row)) for message, row in zone.messages]
    return tuple(sorted(messages))


def drop_timer(zone: Zone, timer: NodeTimer) -> Zone:
    """Return the zone without a timer."""
    if timer not in zone.timers:
        return zone
    timers = list(zone.timers)
    timers.remove(timer)
    place = zone.timers.index(timer) + 1

    def shorten(row: ZoneRow) -> ZoneRow:
        return row[:place] + row[place + 1 :]

    matrix = [*map(shorten, zone.matrix)]
    del matrix[place]
    messages = map_messages(zone, shorten)
    return Zone(tuple(timers), tuple(matrix), messages)


@cache_zones
def set_timer(zone: Zone, timer: NodeTimer, delay: float | None) -> Zone:
    """Set a timer, perhaps again; without a delay it is cancelled."""
    zone = drop_timer(zone, timer)
    if delay is None:
        return zone
    timers = sorted([*zone.timers, timer])
    place = timers.index(timer) + 1
    latest = bound(delay)
    earliest = bound(-delay)

    def extend(row: ZoneRow) -> ZoneRow:
        longer = list(row)
        longer.insert(place, add(row[0], earliest))
        return tuple(longer)

    own = add_to_all(latest, zone.matrix[0])
    own.insert(place, AT_ONCE)
    matrix = [*map(extend, zone.matrix)]
    matrix.insert(place, tuple(own))
    messages = map_messages(zone, extend)
    return Zone(tuple(timers), tuple(matrix), messages)


def arrive(zone: Zone, message: InFlight) -> Zone:
    """Return the zone without a message that arrives; of equal ones, the oldest."""
    items = [item for item, _ in zone.messages]
    place = items.index(message)
    messages = zone.messages[:place] + zone.messages[place + 1 :]
    return Zone(zone.timers, zone.matrix, messages)


def deliver(zone: Zone, messages: Sequence[InFlight]) -> Zone:
    """Return the zone in which exactly these messages are in flight.

    Each new message takes at most delta, and of equal ones the oldest has arrived.
    """
    new = tuple(add_to_all(DELTA, zone.matrix[0]))
    known = dict(zone.messages)
    had_equal = len(known) < len(zone.messages)
    has_equal = len({*messages}) < len(messages)
    if had_equal or has_equal:
        rows = match_equal(zone.messages, messages, new)
    else:
        rows = [(message, known.get(message, new)) for message in messages]
    return Zone(zone.timers, zone.matrix, tuple(sorted(rows)))


def match_equal(
    known: Iterable[MessageRow],
    messages: Iterable[InFlight],
    new: ZoneRow,
) -> list[MessageRow]:
    """Match bounds to messages of which some are equal, which takes twice as long."""
    found = list[MessageRow]()
    for message, number in Counter(messages).items():
        rows = [row for other, row in known if other == message]
        rows += [new] * (number - len(rows))
        found += [(message, row) for row in rows[-number:]]
    return found
