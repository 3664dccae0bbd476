"""Run trials on real processes across the machines of a Dask cluster."""

import platform
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import cache, partial
from itertools import groupby
from typing import TYPE_CHECKING, Any

from bench._support.host.info import machine
from bench.engines.algorithm_engine import AlgorithmEngine
from bench.engines.base.interface import Finished, Job, Planned
from bench.engines.processes.launcher_client import LauncherClient
from bench.engines.processes.measure_hop_bound import BURST, HOP_ALGORITHM
from bench.engines.processes.scheduler import cell_key, measure_speed, run_cell

if TYPE_CHECKING:
    from bench.engines.base.run_on_dask import Cluster

Host = tuple[str, dict[str, Any]]  # its name and its entry in the manifest


@cache
def describe_host(sizes: tuple[int, ...]) -> Host:
    """Describe and calibrate the machine of this Dask worker."""
    with LauncherClient((HOP_ALGORITHM, BURST)) as pool:
        return platform.node(), {"machine": machine(), **measure_speed(pool, sizes)}


def run_on_host(
    engine: AlgorithmEngine, sizes: tuple[int, ...], job: Job, cell: Sequence[Planned]
) -> tuple[Host, list[Finished]]:
    """Run the trials of one size and fault on the machine of this Dask worker."""
    algorithms = {planned.scenario.algorithm for planned in cell}
    with LauncherClient(tuple(algorithms)) as pool:
        return describe_host(sizes), list(run_cell(engine, pool, job, cell))


def slowest_calibration(hosts: Sequence[dict[str, Any]]) -> dict[str, Any]:
    """Return the slowest calibration for each size, so that all hosts share their timeouts."""
    slowest = {}
    for n in hosts[0]["calibration"]:
        own = [host["calibration"][n] for host in hosts]
        slowest[n] = max(own, key=lambda calibration: calibration["delta_s"])
    return {"calibration": slowest, "hop_s": max(host["hop_s"] for host in hosts)}


@dataclass
class DaskSession:
    """Runs trials on real processes, one at a time on each machine of a cluster.

    Trials that are compared with one another run on the same machine.
    """

    engine: AlgorithmEngine
    cluster: "Cluster"
    sizes: tuple[int, ...]  # of the run
    # The machines that the manifest knows; those that join later are added to it
    hosts: dict[str, Any]
    measures: bool  # whether δ has to be calibrated

    def measure(self) -> Mapping[str, Any]:
        """Return a description of each machine, and the δ that suits all of them."""
        here = dict(self.cluster.run_on_each_host(describe_host, self.sizes))
        self.hosts = self.hosts | here
        measured = {"hosts": self.hosts}
        if self.measures:
            measured |= slowest_calibration(list(here.values()))
        return measured

    def run(self, job: Job, planned: Sequence[Planned]) -> Iterator[Finished]:
        """Run trials, each cell on one machine."""
        cells = [list(cell) for _, cell in groupby(planned, cell_key)]
        run_there = partial(run_on_host, self.engine, self.sizes, job)
        for (name, host), finished in self.cluster.map_on_hosts(run_there, cells):
            self.hosts[name] = host
            yield from finished
