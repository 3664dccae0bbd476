"""With `--test-times=FILE`, append the time and the CPU time of each test to that file.

The CPU time includes the test's fixtures and all descendants of its process, also those that live on. Unlike the
elapsed time, it hardly depends on the other tests that run meanwhile.
"""

import os
import time
from collections.abc import Generator
from contextlib import suppress
from pathlib import Path

import pytest


@pytest.hookimpl(wrapper=True)
def pytest_runtest_protocol(item: pytest.Item) -> Generator[None, object, object]:
    file = item.config.option.test_times
    if file is None:
        return (yield)
    began, used = time.monotonic(), read_cpu_time(os.getpid())
    result = yield
    with open(file, "a", encoding="utf-8") as log:
        print(f"{time.monotonic() - began:6.1f} s {read_cpu_time(os.getpid()) - used:6.1f} s  {item.nodeid}", file=log)
    return result


def read_cpu_time(pid: int) -> float:
    """Return the seconds that a process and its descendants have used. psutil would read every process for that."""
    seconds = 0.0
    with suppress(OSError):  # it has ended meanwhile
        fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
        # User and system time, of its own and of the children that it has waited for
        seconds += sum(map(int, fields[11:15])) / os.sysconf("SC_CLK_TCK")
        for thread in os.listdir(f"/proc/{pid}/task"):
            children = Path(f"/proc/{pid}/task/{thread}/children").read_text()
            seconds += sum(read_cpu_time(int(child)) for child in children.split())
    return seconds
