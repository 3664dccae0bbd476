"""Run single trials across the hosts of a Dask cluster."""

from collections.abc import Iterator
from contextlib import contextmanager

from bench.engines.base.run_on_dask import Cluster
from bench.engines.hosts.host_pool import HostPool
from bench.engines.hosts.remote_host import start_hosts
from bench.engines.hosts.round_trips import ECHO
from bench.oracle.theorem_check import compare_with_theory
from bench.trial.measure_row import make_row
from bench.trial.row import Trial
from bench.trial.scenario import Scenario


@contextmanager
def open_pool(address: str, *algorithms: str) -> Iterator[HostPool]:
    cluster = Cluster(address, ())
    with cluster.client, start_hosts(cluster) as hosts:
        yield HostPool(hosts, (*algorithms, ECHO))


def run_trial(pool: HostPool, scenario: Scenario) -> Trial:
    """Run a trial and check it: against the theorem if there is one, and that it is complete and balances."""
    execution = pool.run(scenario)
    row, kinds = make_row(execution, scenario, "", 0, 0, "hosts")
    found = (row.verdict, row.unaccounted, row.in_flight, row.faults_fired, row.is_broken)
    assert found == ("elected", 0, 0, row.faults_planned, False), row
    if scenario.fault in ("none", "leader-crash") and scenario.has_perfect_detector and row.within_model:
        assert compare_with_theory(row, kinds, execution, scenario) == [], row
    return row
