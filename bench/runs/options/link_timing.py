"""Choose a link delay and a δ that suit the network of a new run, if the user gave none."""

import sys
from collections.abc import Callable
from operator import itemgetter
from typing import Any

from bench.engines.base.interface import Settings
from bench.engines.base.overlay import bound_messages, list_overlays
from bench.errors import BadInputError
from bench.runs.engine_registry import (
    get_engine,
)
from bench.trial.network.latency import (
    seconds,
)
from bench.trial.network.topology import shorten

OVERLAY_LATENCY = "5ms"  # of a link between real processes, if nothing else gives it a delay

MakeSettings = Callable[[dict[str, Any]], Settings]  # completes options with the profile


def fit_to_links(options: dict[str, Any], make: MakeSettings) -> Settings:
    """Return the settings of these options, with a link delay and a δ that suit their network."""
    settings = make(options)
    undelayed = [grid for grid in settings.grids if list_overlays(grid) and not grid.link_latency]
    is_bare = any(not get_engine(grid.engine).takes_latency for grid in undelayed)
    # A profile may compare delayed links with bare pipes, and a projection starts from those
    is_meant = settings.project or any(grid.latency or grid.section for grid in settings.grids)
    if is_bare and not is_meant and "latency" not in options:
        # On bare pipes a path would be as fast as a link, and an overlay would ignore the graph
        options = options | {"latency": OVERLAY_LATENCY}
        settings = make(options)
        outcome = f"each link takes {OVERLAY_LATENCY}; --latency sets another delay"
        print(f"election-bench: the graph has no delays, so {outcome}", file=sys.stderr)
    return fit_delta(settings, options, make)


def fit_delta(settings: Settings, options: dict[str, Any], make: MakeSettings) -> Settings:
    """Return the settings with a longer δ, if a message may take as long as the profile's δ.

    Otherwise timeouts would expire while an answer is under way. The profile's δ is added to the
    slowest message, since it also allows for the time that nodes need.
    """
    if options.keys().isdisjoint({"latency", "topology"}) or "delta" in options:
        return settings
    fixed = [(bound_messages(grid), grid) for grid in settings.grids if grid.delta != "auto"]
    slow = [(bound, grid) for bound, grid in fixed if bound >= seconds(grid.delta)]
    if not slow:
        return settings
    slowest, grid = max(slow, key=itemgetter(0))
    delta = f"{1e3 * (slowest + seconds(grid.delta)):.10g}ms"
    ways = f"paths of {shorten(grid.topology)}" if grid.routed else f"links of {grid.latency}"
    problem = f"{ways} are too slow for the profile's δ of {grid.delta}"
    try:
        settings = make(options | {"delta": delta})
    except BadInputError:  # a parameter in real units is shorter than that δ allows
        outcome = "timeouts will expire too early"
    else:
        outcome = f"δ is {delta}; --delta sets another"
    print(f"election-bench: {problem}, so {outcome}", file=sys.stderr)
    return settings
