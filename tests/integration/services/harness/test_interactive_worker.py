"""What the viewer of a real system is told about its leaders."""

from multiprocessing import Pipe
from types import SimpleNamespace
from typing import Any

from bench.services.harness.interactive_worker import RESUME_GRACE_NS, InteractiveDriver
from bench.trial.execution_record import EventKind, FiredFault


def test_a_resume_is_reported_together_with_the_loss_of_office() -> None:
    viewer, worker = Pipe()
    injector: Any = SimpleNamespace(fired=[])
    group = SimpleNamespace(last_led_ns=lambda _: 1)
    control: Any = SimpleNamespace(clock=0, live=(0, 1), paused={}, leaders={0}, group=group)
    driver = InteractiveDriver(worker, injector, control)

    def poll(clock: int) -> list[tuple[int, EventKind, int]]:
        control.clock = clock
        driver.choose()
        events = []
        while viewer.poll():
            events += viewer.recv()
        return [(it.node, it.what, it.leader) for it in events]

    assert poll(0) == [(0, EventKind.ELECT, 1)]
    injector.fired.append(FiredFault("pause", EventKind.PAUSE, 0, 2))
    control.paused = {0: 0}
    control.leaders = {1}
    assert poll(3) == [(0, EventKind.PAUSE, 0), (1, EventKind.ELECT, 2)]
    injector.fired.append(FiredFault("pause", EventKind.RESUME, 0, 4))
    control.paused = {}
    assert poll(5) == [], "otherwise the page would show two leaders"
    assert poll(4 + RESUME_GRACE_NS) == [(0, EventKind.ELECT, 0), (0, EventKind.RESUME, 0)]
