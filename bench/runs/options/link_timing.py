"""Choose a link delay and a δ that suit the network of a new run, if the user gave none."""

from collections.abc import Callable
from itertools import product
from operator import itemgetter
from typing import Any

from bench._support.notices import print_note
from bench.engines.base.interface import Settings
from bench.engines.base.overlay import bound_any_pair, bound_messages, list_overlays
from bench.errors import BadInputError
from bench.runs.engine_registry import (
    get_engine,
)
from bench.trial.faults.parser import list_steady_delays, parse_joined
from bench.trial.network.latency import (
    seconds,
)
from bench.trial.network.topology import shorten

OVERLAY_LATENCY = "5ms"  # of a link between real processes, if nothing else gives it a delay

MakeSettings = Callable[[dict[str, Any]], Settings]  # completes options with the profile


def fit_to_links(
    settings: Settings, options: dict[str, Any], make: MakeSettings, gives_way: bool
) -> Settings:
    """Return the settings of these options, with a link delay and a δ that suit their network.

    If the profile `gives_way`, δ also suits a typed fault that delays all messages.
    """
    undelayed = [grid for grid in settings.grids if list_overlays(grid) and not grid.link_latency]
    is_bare = any(not get_engine(grid.engine).takes_latency for grid in undelayed)
    # A profile may compare delayed links with bare pipes, and a projection starts from those
    is_meant = settings.project or any(grid.latency or grid.section for grid in settings.grids)
    if is_bare and not is_meant and "latency" not in options:
        # On bare pipes a path would be as fast as a link, and an overlay would ignore the graph
        options = options | {"latency": OVERLAY_LATENCY}
        settings = make(options)
        outcome = f"each link takes {OVERLAY_LATENCY}; --latency sets another delay"
        print_note(f"the graph has no delays, so {outcome}")
    covers_faults = gives_way and "faults" in options
    return fit_delta(settings, options, make, covers_faults)


def fit_delta(
    settings: Settings, options: dict[str, Any], make: MakeSettings, covers_faults: bool
) -> Settings:
    """Return the settings with a longer δ, if a message may take as long as the profile's δ.

    Otherwise timeouts would expire while an answer is under way. The profile's δ is added to the
    slowest message, since it also allows for the time that nodes need.
    """
    if "delta" in options:
        return settings
    has_network = not options.keys().isdisjoint({"latency", "topology"})
    fixed = []
    for grid in (it for it in settings.grids if it.delta != "auto"):
        of_faults = bound_steady_delays(grid) if covers_faults else 0.0
        if has_network or of_faults:
            fixed.append((bound_messages(grid) + of_faults, grid))
    slow = [(bound, grid) for bound, grid in fixed if bound >= seconds(grid.delta)]
    if not slow:
        return settings
    slowest, grid = max(slow, key=itemgetter(0))
    delta = f"{1e3 * (slowest + seconds(grid.delta)):.10g}ms"
    ways = f"paths of {shorten(grid.topology)}" if grid.routed else f"links of {grid.latency}"
    if covers_faults and bound_steady_delays(grid):
        ways += " with the fault delay"
    problem = f"{ways} are too slow for a δ of {grid.delta}"
    try:
        settings = make(options | {"delta": delta})
    except BadInputError:  # a parameter in real units is shorter than that δ allows
        outcome = "timeouts will expire too early"
    else:
        outcome = f"δ is {delta}; --delta sets another"
    print_note(f"{problem}, so {outcome}")
    return settings


def bound_steady_delays(grid: Settings) -> float:
    """Return the most (s) that a fault of a grid adds to every message for a whole trial."""
    bound = 0.0
    for fault, n in product(grid.faults, grid.nodes):
        delays = list_steady_delays(parse_joined(fault))
        bound = max(bound, sum(bound_any_pair(grid, delay, n) for delay in delays))
    return bound
