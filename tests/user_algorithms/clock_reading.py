"""Elections that read a clock of Python's."""

import time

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
