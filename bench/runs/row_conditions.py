"""Name the conditions of a trial, alike when it is stored, merged and loaded."""

from bench.engines.base.interface import Settings
from bench.runs.engine_registry import has_clock
from bench.trial.ids_initiators_seed import SPREAD
from bench.trial.network.topology import names_graph
from bench.trial.parameter_units import normalize_value


def format_condition(grid: Settings, option: str) -> str:
    """Return the cell of a grid's option. All spellings of a horizon give the same."""
    if option == "clock" and not has_clock(grid.engine):
        return ""
    text = str(getattr(grid, option))
    return normalize_value(text) if option == "horizon" else text


def name_initiator(initiators: str, ids: str, topology: str, faults: int) -> str:
    """Return how a single initiator was chosen, or an empty string if `one` would do the same.

    `initiators` and `ids` are the options, and `faults` counts those that the trial planned.
    """
    if initiators in (SPREAD, "random:1"):
        # Among random ids, each of them starts a node of any rank
        return "" if ids == "random" else initiators
    is_first_node = initiators == "0" and not faults and not names_graph(topology)
    return initiators if initiators.isdigit() and not is_first_node else ""
