"""On the wall clock, nodes that repeatedly wait for a core for longer than a timeout make a trial invalid."""

from itertools import accumulate
from unittest.mock import Mock

import pytest

from bench._support.host.core_waits import CoreWaits
from bench._support.host.stalls import MACHINE_OVERLOADED
from bench.engines.processes.control import overload
from bench.engines.processes.control.nodes import ExternalKillError
from bench.engines.processes.ipc import shared_memory as shm
from bench.engines.processes.testbed import observe_undisturbed
from tests.helpers.process_trials import scene

MS = 1_000_000


@pytest.fixture
def is_overloaded(monkeypatch):
    def judge(waits_ms, detector="heartbeat", timer_ms=0, turns=1):
        """Check a node after each of its waits. Heartbeats time out after 250 ms, and a hop was late."""
        totals = enumerate(accumulate([0, *waits_ms]))
        monkeypatch.setattr(
            overload, "read_core_waits", Mock(side_effect=[CoreWaits(it * MS, turns * k) for k, it in totals])
        )
        memory = shm.SharedMemory(1, 0)
        memory.column(shm.MAX_HOP)[0] = 9000 * MS
        memory.column(shm.SHORTEST_TIMER)[0] = timer_ms * MS
        watch = overload.OverloadDetector(Mock(memory=memory, pids={0: 1}), scene("bully", "none", detector=detector))
        try:
            for _ in range(len(waits_ms) + 1):
                watch.check()
        except ExternalKillError:
            return True
        return False

    return judge


def test_repeated_long_waits_are_an_overload(is_overloaded):
    assert is_overloaded([300, 1, 300, 300])
    assert is_overloaded([150] * 3, "perfect", timer_ms=100)


def test_one_late_hop_is_none(is_overloaded):
    assert not is_overloaded([1, 5000, 1, 1, 1])


def test_nor_are_slow_handlers_that_take_turns_on_a_core(is_overloaded):
    assert not is_overloaded([600] * 5, turns=100)


def test_nor_is_an_election_without_timers_or_with_long_ones(is_overloaded):
    assert not is_overloaded([900] * 5, "perfect")
    assert not is_overloaded([900] * 5, "perfect", timer_ms=1000)


def test_an_overloaded_trial_is_not_repeated():
    first = Mock(stop="killed", error=f"{MACHINE_OVERLOADED}: nodes waited")
    assert observe_undisturbed(first, again=Mock()) is first
