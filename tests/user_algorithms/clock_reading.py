"""Elections that read a clock of Python's."""

import time
from contextlib import contextmanager
from dataclasses import dataclass, field

from tests.user_algorithms.costly import Greeting


class ReadsRealTime(Greeting):
    def prepare(self):
        self.began = time.monotonic()


class ReadsRealTimeById(Greeting):
    def prepare(self):
        self.began = time.clock_gettime(time.CLOCK_MONOTONIC)


class ReadsCpuTime(Greeting):
    def prepare(self):
        self.used = time.process_time(), time.clock_gettime(time.CLOCK_THREAD_CPUTIME_ID)


class Deadline:
    def has_passed(self):
        return time.time() > 0


DEADLINE = Deadline()


@dataclass
class Stamp:
    at: float = field(default_factory=time.monotonic)


@contextmanager
def stopwatch():
    yield time.perf_counter()


class UsesInstance(Greeting):
    def prepare(self):
        _ = DEADLINE.has_passed()


class UsesDataclass(Greeting):
    def prepare(self):
        Stamp()


class UsesDecorated(Greeting):
    def prepare(self):
        with stopwatch():
            pass


class UsesDefault(Greeting):
    def prepare(self, clock=time.monotonic):
        clock()


class ImportsModuleLate(Greeting):
    def prepare(self):
        import time as clocks

        self.began = clocks.monotonic()


class ImportsNameLate(Greeting):
    def prepare(self):
        from datetime import UTC, datetime

        self.began = [datetime.now(zone) for zone in (UTC, None)]
