"""The process engine: errors inside nodes, large messages, and the records of its logs."""

import random
import time
from types import SimpleNamespace
from typing import Any

import pytest

from bench.engines.processes.ipc import pipe_frames
from bench.engines.processes.ipc.log_records import (
    BODY_BYTES,
    ELECT,
    ELECT_RECORD,
    RECEIVE,
    RECEIVE_RECORD,
    RECORD,
    SEND,
    SEND_RECORD,
    Record,
    read_records,
)
from bench.engines.processes.ipc.shared_memory import SharedMemory
from bench.engines.processes.launcher_client import LauncherClient
from bench.engines.processes.node.worker import Worker
from tests.helpers.process_trials import run_election


@pytest.mark.parametrize(
    ("algorithm", "says"),
    [
        ("Raises", "RuntimeError: planted"),
        ("RaisesAtBirth", "RuntimeError: stillborn"),
        ("Exits", "ended by itself (status 7)"),
    ],
)
def test_a_node_that_fails_ends_its_trial_and_the_next_goes_on(
    engine: LauncherClient, algorithm: str, says: str
) -> None:
    row = run_election(engine, f"tests.helpers.nodes:{algorithm}", 3)
    assert (row.stop, row.verdict) == ("error", "unknown")
    assert says in row.error
    assert "node " in row.error
    assert row.is_broken
    assert run_election(engine, "ring", 3).verdict == "elected"


@pytest.mark.parametrize("algorithm", ["Hangs", "Chatters"])
def test_a_trial_that_does_not_end_is_cut_off_at_the_horizon(engine: LauncherClient, algorithm: str) -> None:
    row = run_election(engine, f"tests.helpers.nodes:{algorithm}", 3, horizon=0.5)
    assert (row.stop, row.verdict) == ("horizon", "unknown")
    assert row.unaccounted == 0
    assert run_election(engine, "bully", 3).verdict == "elected"


def test_two_leaders_of_one_key_are_a_violation(engine: LauncherClient) -> None:
    row = run_election(engine, "tests.helpers.nodes:TwoLeaders", 3)
    assert (row.verdict, row.violations) == ("split", 2)
    assert row.is_broken


def test_messages_of_many_frames_arrive_whole_from_all_at_once(engine: LauncherClient) -> None:
    row = run_election(engine, "tests.helpers.nodes:Bulky", 8)
    assert (row.verdict, row.messages, row.received) == ("elected", 56, 56)
    assert row.bytes > 56 * 10_000


@pytest.mark.parametrize("size", [1, 4056, 4057, 8112, 8113, 70_000])
def test_a_long_message_keeps_its_header_and_its_bytes(size: int) -> None:
    values, body = (4, 5, 6, 2, 7, 8, 9, 10, 11), random.Random(size).randbytes(size)
    frames = pipe_frames.split_frame(pipe_frames.HEADER.pack(0, pipe_frames.FROM_DETECTOR, *values) + body)
    headers = [pipe_frames.HEADER.unpack_from(frame) for frame in frames]
    assert b"".join(frame[pipe_frames.HEADER.size :] for frame in frames) == body
    assert [length for length, *_ in headers] == [len(frame) for frame in frames]
    assert max(map(len, frames)) <= pipe_frames.PIPE_BUF
    assert {header[2:] for header in headers} == {values}
    last = len(frames) - 1
    assert [flags for _, flags, *_ in headers] == [
        pipe_frames.FROM_DETECTOR | pipe_frames.CONTINUES * (at > 0) | pipe_frames.MORE_FOLLOWS * (at < last)
        for at in range(last + 1)
    ]


def test_half_of_a_long_message_is_not_mistaken_for_another() -> None:
    """Its source was killed while it sent the message, or its target came back from a crash meanwhile."""
    node: Any = SimpleNamespace(pieces={})
    first, middle, last = (
        pipe_frames.MORE_FOLLOWS,
        pipe_frames.MORE_FOLLOWS | pipe_frames.CONTINUES,
        pipe_frames.CONTINUES,
    )
    assert [Worker.reassemble(node, 1, flags, b"tail") for flags in (middle, last)] == [None, None]
    assert Worker.reassemble(node, 1, first, b"half") is None
    assert [Worker.reassemble(node, 2, flags, b"other") for flags in (first, last)] == [None, b"otherother"]
    assert [Worker.reassemble(node, 1, flags, b"new") for flags in (first, middle, last)] == [None, None, b"newnewnew"]
    assert not node.pieces


def test_a_log_ends_where_what_is_left_of_another_trial_begins() -> None:
    memory = SharedMemory(2, 4)
    for records in (4, 0, 1, 3):
        memory.clear(1)
        for i in range(records):
            at = memory.log_offset(1) + i * RECORD.size
            RECORD.pack_into(memory.map, at, *Record(SEND, sequence=i, time=time.monotonic_ns()))
        assert [record.sequence for record in read_records(memory.read_log(1))] == list(range(records))
        assert not memory.read_log(0)


def test_what_a_record_of_a_message_tells_is_where_any_record_has_it() -> None:
    frame = pipe_frames.HEADER.pack(pipe_frames.HEADER.size + 3, 0, 4, 5, 6, 0, 7, 8, 9, 10, 11) + b"abc"
    sent, received = read_records(
        SEND_RECORD.pack(SEND, 1, 3, frame, 2) + RECEIVE_RECORD.pack(RECEIVE, 1, 4, 7, 9, 5, 2)
    )
    assert sent == Record(SEND, 1, 3, kind=4, sequence=7, depth=8, number=9, value=10, check=11, body=sent.body, time=2)
    assert sent.body[:3] == b"abc"
    assert received == Record(RECEIVE, 1, kind=4, sequence=7, number=9, value=5, body=bytes(BODY_BYTES), time=2)


def test_what_a_record_of_an_election_tells_is_where_any_record_has_it() -> None:
    (elected,) = read_records(ELECT_RECORD.pack(ELECT, 3, 4, 5, 6, 7))
    assert elected == Record(ELECT, sequence=3, number=4, value=5, check=6, body=bytes(BODY_BYTES), time=7)
