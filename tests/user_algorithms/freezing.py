"""Elections in which a hypervisor seems to freeze a node. Each start is noted in the file `STARTS`."""

import os
import time
from pathlib import Path

from tests.user_algorithms.costly import Greeting

FREEZE_S = 50


def freeze():
    """Let the CPU clocks of this process jump, as they do when the guest books a freeze as work."""

    def jump(clock):
        return lambda: clock() + FREEZE_S * 10**9

    for name in ("thread_time_ns", "process_time_ns"):
        setattr(time, name, jump(getattr(time, name)))


class FrozenOnce(Greeting):
    frozen_trials = 1

    def prepare(self):
        if self.id > max(self.ports):
            starts = Path(os.environ["STARTS"])
            with starts.open("a") as file:
                print(os.getpid(), file=file)
            if len(starts.read_text().split()) <= self.frozen_trials:
                freeze()


class AlwaysFrozen(FrozenOnce):
    frozen_trials = 100
