"""Memory of a node and idle heartbeat traffic, and the selective reading of logs behind them."""

import pytest

from algorithms.ring.chang_roberts import ChangRoberts
from bench.commands.pytest_benchmark_helper import run_cell
from bench.engines.processes.collect.idle_traffic import compute_rates
from bench.engines.processes.ipc.log_records import (
    ELECT,
    MESSAGE_FIELDS,
    RECORD,
    SEND,
    TRUSTED,
    Record,
    last_event,
    select_records,
)
from bench.engines.processes.launcher_client import LauncherClient
from bench.engines.processes.node_memory import measure_uss_kb
from bench.trial.scenario import Scenario
from tests.helpers.needs import need_linux

HOARDED_KB = 8192


class Hoards(ChangRoberts):
    """Holds a block of memory in each node."""

    def init(self) -> None:
        super().init()
        self.hoard = b"x" * (HOARDED_KB * 1024)


def test_the_memory_of_a_node_is_its_own_and_not_that_of_an_earlier_algorithm() -> None:
    need_linux()
    names = (f"{__name__}:Hoards", "chang_roberts")
    with LauncherClient(names) as pool:
        scenarios = [Scenario(algorithm=it, ids=(1, 2, 3), seed=1, delta=1, horizon=60) for it in names]
        large = measure_uss_kb(pool, scenarios[0])
        used = set(pool.opened.pids)
        small = measure_uss_kb(pool, scenarios[1])
        assert used.isdisjoint(pool.opened.pids)
    assert 0 < small < HOARDED_KB
    assert large - small == pytest.approx(HOARDED_KB, rel=0.25)


def test_a_rate_counts_whole_periods() -> None:
    sends = [Record(SEND, size=3, time=tick * 50_000_000) for tick in range(4) for _ in range(2)]
    assert compute_rates(sends) == pytest.approx((40, 120))
    assert compute_rates(sends[:2]) == compute_rates([]) == (0, 0)


@pytest.mark.costly
def test_an_idle_cluster_sends_2n_minus_1_heartbeats_a_period() -> None:
    detector = "heartbeat:period=200ms,timeout=3s"
    options = {"algorithms": "ring", "nodes": "4", "faults": "none:for=2s", "detector": detector}
    rows = run_cell(options | {"trials": "2", "delta": "1s"})
    assert [row.idle_messages_s for row in rows] == pytest.approx([7 / 0.2] * 2, rel=0.2)
    assert [row.uss_kb is not None for row in rows] == [False, True]


def test_logs_are_read_selectively() -> None:
    types = (SEND, TRUSTED, ELECT, SEND)
    records = [Record(what, 2, sequence=5, body=bytes(24), time=t) for what, t in zip(types, (7, 8, 9, 9), strict=True)]
    log = memoryview(b"".join(RECORD.pack(*record) for record in records))
    assert list(select_records(log, (TRUSTED, ELECT))) == records[1:3]
    assert list(last_event(log)) == [records[3], records[2]]
    assert next(MESSAGE_FIELDS.iter_unpack(log)) == (SEND, 2, 5, 7)
