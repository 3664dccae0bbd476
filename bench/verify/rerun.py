"""Tell a failure of an algorithm from one of the re-election that the suite adds.

With `failures="none"` a crash is outside the algorithm's model, and the suite reruns the algorithm
among the survivors. If only that fails, it is reported beside the verdict.
"""

from collections.abc import Iterator, Sequence
from itertools import combinations

from msgspec.structs import replace

from algorithms.model import Id
from bench.oracle.random_scenarios import count_planned_crashes
from bench.trial.network.topology import graphs_of
from bench.trial.properties import format_properties
from bench.trial.scenario import Scenario
from bench.verify.explorer.enumerate_moves import StateSpace
from bench.verify.options import VerifyOptions
from bench.verify.property_orders import find_varied
from bench.verify.small_graphs import EVERY_GRAPH

CANNOT_RERUN = "the suite cannot always rerun it after a crash"


def is_rerun(scenario: Scenario) -> bool:
    """Return whether the suite may rerun the algorithm in a trial."""
    may_suspect = count_planned_crashes(scenario) > 0 or scenario.detector_timing is not None
    return may_suspect and scenario.node_class.model.failures == "none"


def list_crash_free(
    options: VerifyOptions, system: StateSpace
) -> Iterator[tuple[VerifyOptions, int]]:
    """Yield the options and sizes of the elections that a rerun in this system consists of.

    The first has all nodes, and the others have the possible survivors.
    """
    n = system.n
    crash_free = replace(options, crashes=0, recoveries=0)
    yield crash_free, n
    for size in range(max(2, n - options.crashes), n):
        topology = options.topology if options.topology in graphs_of(size) else EVERY_GRAPH
        for survivors in filter(system.model.allows_ids, combinations(system.ids, size)):
            named = ",".join(map(str, survivors))
            smaller = replace(crash_free, ids=named, initiators="any", topology=topology)
            yield replace(smaller, properties=format_kept_values(options, system, survivors)), size


def format_kept_values(options: VerifyOptions, system: StateSpace, survivors: Sequence[Id]) -> str:
    """Return `--property` for the survivors, with the values that the user gave them."""
    varied = find_varied(options, system.scenario.algorithm)
    positions = list(map(system.ids.index, survivors))
    kept = {}
    for name, values in system.scenario.node_properties.items():
        if name not in varied:
            kept[name] = [values[position] for position in positions]
    return format_properties(kept)
