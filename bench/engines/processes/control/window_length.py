"""Choose how long a window of the virtual clock is.

A message that is faster than a window is handled at the end of that window. So the length is also
the bound on its error, and all slower messages are exact.
"""

from bench.trial.network.latency import (
    compute_mean_delay,
    compute_shortest_delay,
    read_matrix,
    use_measurements,
)
from bench.trial.scenario import Scenario

MIN_WINDOW_NS = 10_000  # about one handler
MIN_FRACTION_OF_MEAN = 0.01  # for a random delay without a useful minimum, such as `exp:5ms`


def choose_window(scenario: Scenario) -> int:
    """Return the length (ns) of a trial's windows. Faults and paths only add to a link's delay."""
    use_measurements(scenario.measurements or {})
    latency = scenario.latency or "0"
    graph = scenario.given_graph
    if graph and latency == scenario.topology:
        length = min(graph.delays_ms) * 1e6
    elif matrix := read_matrix(latency, scenario.places_in(latency)):
        length = find_fastest_link(matrix, scenario.n)
    else:
        mean = compute_mean_delay(latency, scenario.delta)
        length = max(compute_shortest_delay(latency), MIN_FRACTION_OF_MEAN * mean) * 1e9
    return max(MIN_WINDOW_NS, round(length))


def find_fastest_link(matrix: tuple[tuple[int, ...], ...], n: int) -> int:
    """Return the shortest delay (ns) between two of n nodes, which take the places in turn."""
    if n > len(matrix) or n == 1:  # two share a place, or there is no link
        return min(map(min, matrix))
    return min(min(row[:own] + row[own + 1 : n]) for own, row in enumerate(matrix[:n]))
