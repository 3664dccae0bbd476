"""Check the other options of a run against its graphs, which may overrule or outgrow them."""

from collections.abc import Mapping
from typing import Any

import msgspec

from bench._support.notices import print_note
from bench.engines.base.grid_properties import describe_plain_values, describe_sources
from bench.engines.base.interface import Settings
from bench.engines.base.overlay import bound_messages, list_overlays
from bench.errors import BadInputError
from bench.runs.engine_registry import get_engine
from bench.runs.options.place_checks import check_places, describe_places
from bench.runs.parse_options import parse_options
from bench.runs.plan.value_sweep import expand_options
from bench.trial.network.latency import seconds
from bench.trial.network.topology import shorten


def check_against_graphs(settings: Settings, options: Mapping[str, Any]) -> None:
    """Refuse the `options` that no graph allows, and warn of those that will not do as meant."""
    check_sizes_used(settings, options)
    check_places(settings)
    lines = list(describe_places(settings))
    for grid in settings.grids:
        lines += [*describe_sources(grid), *describe_plain_values(grid)]
    for line in dict.fromkeys(lines):
        print_note(line)
    warn_of_slow_paths(settings)
    warn_of_unused_latency(settings, options)


def warn_of_slow_paths(settings: Settings) -> None:
    """Warn if a δ that was given may suit the links of a graph, but not its paths."""
    for grid in settings.grids:
        if grid.delta == "auto" or not list_overlays(grid):
            continue
        if get_engine(grid.engine).takes_latency and not grid.cores:
            grid = msgspec.structs.replace(grid, latency=grid.latency or grid.delta)
        if (slowest := bound_messages(grid)) > seconds(grid.delta):
            problem = f"a path of {shorten(grid.topology)} takes up to {1e3 * slowest:g} ms"
            outcome = f"with δ = {grid.delta}, timeouts will expire too early"
            print_note(f"{problem}, so {outcome}")
            return


def warn_of_unused_latency(settings: Settings, options: Mapping[str, Any]) -> None:
    """Warn if `--latency` was given, but every graph has its own delays."""
    if "latency" in options and all(it.link_latency == it.topology for it in settings.grids):
        problem = f"{shorten(settings.topology)} has its own delays"
        print_note(f"{problem}, so --latency has no effect")


def check_sizes_used(settings: Settings, options: Mapping[str, Any]) -> None:
    """Refuse a size that was asked for, if the graphs of the run have others."""
    if "nodes" not in options or not settings.routed:
        return
    (expanded,) = expand_options({"nodes": options["nodes"]})
    sizes = {n for grid in settings.grids for n in grid.nodes}
    for n in parse_options(expanded)["nodes"]:
        if n not in sizes:
            problem = f"{shorten(settings.topology)} has {settings.nodes[0]:,} nodes, not {n:,}"
            raise BadInputError(f"--nodes: {problem}; leave this option out")
