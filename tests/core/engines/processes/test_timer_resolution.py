"""Every node waits for fractions of a millisecond, whatever its descriptor and its queues."""

import fcntl
import os
import resource
import select
from collections import deque
from unittest.mock import Mock

import pytest

from bench.engines.processes.ipc.shared_memory import SharedMemory
from bench.engines.processes.node.clocks import FD_SETSIZE
from bench.engines.processes.node.worker import Worker


@pytest.fixture
def worker(monkeypatch):
    """A node whose inbox has a descriptor that `select` refuses, and whose waits are only recorded."""
    limits = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (max(limits[0], 2 * FD_SETSIZE), limits[1]))
    reader, writer = os.pipe()
    high = fcntl.fcntl(reader, fcntl.F_DUPFD_CLOEXEC, FD_SETSIZE)
    node = Worker(0, high, [writer], SharedMemory(1, 10), claim=reader)
    node.node_clock.now = lambda: 0
    node.node_clock.poll = Mock(return_value=[])
    monkeypatch.setattr(select, "select", Mock(return_value=([], [], [])))
    yield node
    for descriptor in {reader, writer, high, node.inbox}:
        os.close(descriptor)
    resource.setrlimit(resource.RLIMIT_NOFILE, limits)


def test_a_node_with_a_high_descriptor_waits_for_the_exact_time(worker):
    worker.timers["soon"] = 2_500_000
    worker.node_clock.wait(worker.next_deadline())
    select.select.assert_called_once_with([worker.inbox], [], [], 0.0025)
    assert worker.inbox < FD_SETSIZE


def test_a_node_that_waits_for_a_full_inbox_does_not_round_up(worker):
    worker.transport.queues[0] = deque([b"frame"])
    worker.timers["soon"] = 2_500_000
    worker.node_clock.wait(worker.next_deadline())
    worker.node_clock.poll.assert_called_once_with(2)
    worker.node_clock.now = lambda: 2_000_000
    worker.node_clock.wait(worker.next_deadline())
    select.select.assert_called_once_with([worker.inbox], [], [], 0.0005)
