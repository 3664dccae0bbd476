"""Let the default links, δ and heartbeats give way, so that they never contradict another option.

Each changes once for the whole run, by the grid that needs it most, so that the points of a sweep
differ in nothing else. A value from the flags or from the profile never changes.
"""

from collections.abc import Iterable, Sequence
from itertools import product
from math import inf
from operator import itemgetter

from msgspec.structs import replace

from bench.engines.base.interface import Settings
from bench.engines.base.overlay import bound_any_pair, bound_messages, has_delays, list_overlays
from bench.errors import BadInputError
from bench.runs.engine_registry import get_engine
from bench.runs.options.default_conditions import DEFAULT_CONDITIONS
from bench.runs.options.grids import Draft
from bench.runs.options.measured_values import shorten_heartbeats
from bench.runs.options.timeout_room import Room, find_room, format_down, narrowest, read_duration
from bench.trial.faults.parser import list_steady_delays, parse_joined
from bench.trial.format_names_and_units import join_names
from bench.trial.network.latency import seconds
from bench.trial.network.topology import shorten

OVERLAY_LATENCY = "5ms"  # of a link between real processes, if nothing else gives it a delay
USUAL_DELTA = seconds(DEFAULT_CONDITIONS["delta"])  # at which timeouts are read, if δ is `auto`
# Of a hop, which the slowest message takes once the links have shrunk: as much as it usually does
HOP_FRACTION = seconds(DEFAULT_CONDITIONS["latency"]) / USUAL_DELTA

Fitted = tuple[list[Draft], list[str]]  # with what has changed, in words


def fit_defaults(drafts: list[Draft], has_typed_latency: bool) -> Fitted:
    """Return the drafts with defaults that suit their other options, and a line for each change."""
    notes = list[str]()
    if not has_typed_latency:
        drafts, notes = _delay_overlays(drafts)
    drafts, shrunk = _shrink_links_and_delta(drafts)
    drafts, grown = _grow_delta(drafts)
    drafts, shortened = shorten_heartbeats(drafts)
    notes += grown
    if values := [*shrunk, *shortened]:
        purpose = "to leave room for the shortest δ or timeout"
        notes.append(f"{purpose}, the whole run has {join_names(values)}")
    return drafts, notes


def _gives_way(draft: Draft, option: str) -> bool:
    """Return whether the `latency` or the `delta` of a draft is a default, and a plain duration."""
    return option in draft.defaults and read_duration(getattr(draft.grid, option)) is not None


def _get_default(drafts: Iterable[Draft], option: str) -> str | None:
    """Return the `latency` or the `delta` that gives way, or None if no draft has one."""
    return next((getattr(it.grid, option) for it in drafts if _gives_way(it, option)), None)


def _set_default(drafts: Iterable[Draft], option: str, value: str) -> list[Draft]:
    changed = []
    for draft in drafts:
        grid = replace(draft.grid, **{option: value}) if _gives_way(draft, option) else draft.grid
        changed.append(draft._replace(grid=grid))
    return changed


def _delay_overlays(drafts: list[Draft]) -> Fitted:
    """Delay bare pipes if they carry an overlay, whose paths would else be as fast as its links."""
    grids = [draft.grid for draft in drafts]
    undelayed = [grid for grid in grids if list_overlays(grid) and not grid.link_latency]
    is_bare = any(not get_engine(grid.engine).takes_latency for grid in undelayed)
    # A profile may compare delayed links with bare pipes, and a projection starts from those
    is_meant = any(grid.project or grid.latency or grid.section for grid in grids)
    if is_meant or not is_bare:
        return drafts, []
    delayed = []
    for draft in drafts:
        if "latency" in get_engine(draft.grid.engine).options:
            grid = replace(draft.grid, latency=OVERLAY_LATENCY)
            delayed.append(draft._replace(grid=grid, defaults=set(draft.defaults) - {"latency"}))
        else:
            delayed.append(draft)
    outcome = f"each link takes {OVERLAY_LATENCY}; --latency sets another delay"
    return delayed, [f"the graph has no delays, so {outcome}"]


def _shrink_links_and_delta(drafts: list[Draft]) -> Fitted:
    """Shrink δ if a timeout is too short for it, and the links if δ or a timeout is for them."""
    usual_links = _get_default(drafts, "latency")
    usual_delta = _get_default(drafts, "delta")
    room = _find_room(drafts)
    changes = []

    has_room = usual_delta is None or room.delta >= seconds(usual_delta)
    if not has_room:
        # A timeout that is a multiple of δ becomes shorter, too
        shrunk = _set_default(drafts, "delta", _format_time(room.delta))
        room = narrowest([room, _find_room(shrunk)])

    if usual_links and room.hop < inf:
        grids = [it.grid for it in drafts if _has_default_links(it)]
        if slowest := _find_too_slow(grids, room):
            link = seconds(usual_links) * HOP_FRACTION * _subtract_faults(grids, room) / slowest
            drafts = _set_default(drafts, "latency", _format_time(link))
            changes.append(f"links of {_format_time(link)} (usually {usual_links})")

    if usual_delta and not has_room:
        delta = room.delta
        grids = [it.grid for it in drafts if _gives_way(it, "delta") and not _has_default_links(it)]
        if slowest := _find_too_slow(grids, room):
            # These links cannot shrink, so δ covers them as far as the timeouts allow
            delta = min(slowest + room.hop, room.max_delta)
        if delta < seconds(usual_delta):
            drafts = _set_default(drafts, "delta", _format_time(delta))
            changes.append(f"a δ of {_format_time(delta)} (usually {usual_delta})")
    return drafts, changes


def _has_default_links(draft: Draft) -> bool:
    """Return whether the default delay applies, and not that of a graph."""
    return _gives_way(draft, "latency") and draft.grid.link_latency == draft.grid.latency


def _find_room(drafts: Iterable[Draft]) -> Room:
    """Return the room that the δ and the timeouts of a run leave for its defaults."""
    rooms = []
    for draft in drafts:
        delta = read_duration(draft.grid.delta)
        if _gives_way(draft, "delta"):
            rooms.append(find_room(draft, delta or USUAL_DELTA))
        elif _gives_way(draft, "latency"):
            hop = find_room(draft, delta or USUAL_DELTA).hop
            rooms.append(Room(hop=min(hop, delta or inf)))
    return narrowest(rooms)


def _find_too_slow(grids: Sequence[Settings], room: Room) -> float | None:
    """Return the bound (s) on the slowest message of some grids, unless it fits into the room."""
    delayed = list(filter(has_delays, grids))
    slowest = max(map(bound_messages, delayed), default=0.0)
    return slowest if slowest >= _subtract_faults(delayed, room) else None


def _subtract_faults(grids: Sequence[Settings], room: Room) -> float:
    """Return the part (s) of a hop that is left by a fault which delays all messages, if any is."""
    of_faults = max(map(_bound_steady_delays, grids), default=0.0)
    return room.hop - of_faults if of_faults < room.hop else room.hop


def _grow_delta(drafts: list[Draft]) -> Fitted:
    """Lengthen δ if a message may take as long, since timeouts would expire while it is under way.

    The usual δ is added to the slowest message, as it also allows for the time that nodes need.
    """
    grids = [draft.grid for draft in drafts if _gives_way(draft, "delta")]
    if not grids:
        return drafts, []
    bounds = [(bound_messages(grid) + _bound_steady_delays(grid), grid) for grid in grids]
    slowest, grid = max(bounds, key=itemgetter(0))
    if slowest < seconds(grid.delta):
        return drafts, []

    ways = f"paths of {shorten(grid.topology)}" if grid.routed else f"links of {grid.latency}"
    if _bound_steady_delays(grid):
        ways += " with the fault delay"
    problem = f"{ways} are too slow for a δ of {grid.delta}"
    delta = f"{1e3 * (slowest + seconds(grid.delta)):.10g}ms"
    grown = _set_default(drafts, "delta", delta)
    if not _accepts_parameters(grown):
        return drafts, [f"{problem}, so timeouts will expire too early"]
    return grown, [f"{problem}, so δ is {delta}; --delta sets another"]


def _accepts_parameters(drafts: list[Draft]) -> bool:
    """Return whether each parameter in real units is long enough for the δ of its grid."""
    fitted, _ = shorten_heartbeats(drafts)
    try:
        for draft in fitted:
            get_engine(draft.grid.engine).check_parameters(draft.grid)
    except BadInputError:
        return False
    return True


def _bound_steady_delays(grid: Settings) -> float:
    """Return the most (s) that a fault of a grid adds to every message for a whole trial."""
    bound = 0.0
    for fault, n in product(grid.faults, grid.nodes):
        delays = list_steady_delays(parse_joined(fault))
        bound = max(bound, sum(bound_any_pair(grid, delay, n) for delay in delays))
    return bound


def _format_time(time: float) -> str:
    return f"{format_down(1e3 * time)}ms"
