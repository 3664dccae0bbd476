"""A stopwatch counts what a process computes or sleeps, and not its waits for a core."""

from types import SimpleNamespace

import pytest

from bench._support.host import stopwatch
from bench._support.host.core_waits import CoreWaits


@pytest.fixture
def machine(monkeypatch: pytest.MonkeyPatch) -> SimpleNamespace:
    """A clock, and the seconds that each of two threads has waited."""
    machine = SimpleNamespace(now=0.0, waited=[0, 0])
    monkeypatch.setattr(stopwatch, "monotonic", lambda: machine.now)
    monkeypatch.setattr(stopwatch, "list_threads", lambda pid: [0, 1])
    monkeypatch.setattr(stopwatch, "read_core_waits", lambda it: CoreWaits(round(1e9 * machine.waited[it])))
    return machine


@pytest.mark.parametrize(
    ("waits", "seconds"), [((0, 0), 11), ((0.9, 0), 2), ((0.5, 0.9), 2)], ids=["asleep", "starved", "two threads"]
)
def test_waits_do_not_count_after_the_first_sample(machine: SimpleNamespace, waits: tuple, seconds: float) -> None:
    watch = stopwatch.Stopwatch(1)
    for second in range(1, 12):
        machine.now = second
        machine.waited = [100 + second * wait for wait in waits]
        watch.read()
    assert watch.read() == pytest.approx(seconds)


def test_a_suspension_hardly_counts(machine: SimpleNamespace) -> None:
    watch = stopwatch.Stopwatch(1)
    machine.now = 3600
    assert watch.read() == stopwatch.MAX_GAP


def test_processes_share_a_core_if_the_system_tells_no_waits(machine: SimpleNamespace) -> None:
    watch = stopwatch.Stopwatch(1)
    machine.now = 1
    assert watch.read(sharing=4) == 0.25
