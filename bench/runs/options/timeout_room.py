"""Work out how much room a timeout leaves for δ, for links and for heartbeats."""

from collections.abc import Mapping
from decimal import ROUND_DOWN, Context, Decimal
from math import inf
from typing import Any

from algorithms.model import Node
from bench.runs.parse_options import parse_options
from bench.runs.plan.value_sweep import expand_options
from bench.trial.network.latency import seconds
from bench.trial.parameter_units import resolve_units
from bench.trial.resolve import parse_parameters

# A timeout needs room for a round trip, and for two heartbeats. In δ, or in heartbeat intervals
MIN_TIMEOUT = 2
# Where it lacks that room, it gets as much as the heartbeat detector's
USUAL_TIMEOUT = 5


def list_deltas(options: Mapping[str, Any]) -> list[float]:
    """List the values of δ (s) in some options, without `auto`."""
    tables = expand_options({"delta": options.get("delta", "auto")})
    texts = (parse_options(table)["delta"] for table in tables)
    return [seconds(text) for text in texts if text != "auto"]


def read_timeout(node_class: type[Node], texts: Mapping[str, str], delta: float | None) -> float:
    """Return for how many δ an algorithm with its own heartbeats bears silence, or infinity.

    Raises:
        ValueError: if it does not accept these parameters at this `delta` (s).
    """
    pulse = node_class.model.pulse
    if pulse is None:
        return inf
    values = parse_parameters(node_class, resolve_units(node_class.parameters, texts, delta))
    of_follower = (pulse.shortest or pulse.timeout)(values)
    # A leader counts the answers of two windows
    window = pulse.quorum_window(values)
    return min(of_follower, 2 * window) if window else of_follower


def format_down(value: float) -> str:
    """Round a value down to three digits, so that what fitted still does."""
    rounded = Context(prec=3, rounding=ROUND_DOWN).create_decimal(f"{value:.12g}")
    return f"{Decimal.normalize(rounded):f}"
