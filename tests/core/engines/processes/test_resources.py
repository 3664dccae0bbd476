"""The rates of idle traffic, and the selective reading of logs behind them."""

import pytest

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


def test_a_rate_counts_whole_periods() -> None:
    sends = [Record(SEND, size=3, time=tick * 50_000_000) for tick in range(4) for _ in range(2)]
    assert compute_rates(sends) == pytest.approx((40, 120))
    assert compute_rates(sends[:2]) == compute_rates([]) == (0, 0)


def test_logs_are_read_selectively() -> None:
    types = (SEND, TRUSTED, ELECT, SEND)
    records = [Record(what, 2, sequence=5, body=bytes(24), time=t) for what, t in zip(types, (7, 8, 9, 9), strict=True)]
    log = memoryview(b"".join(RECORD.pack(*record) for record in records))
    assert list(select_records(log, (TRUSTED, ELECT))) == records[1:3]
    assert list(last_event(log)) == [records[3], records[2]]
    assert next(MESSAGE_FIELDS.iter_unpack(log)) == (SEND, 2, 5, 7)
