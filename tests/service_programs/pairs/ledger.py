"""A ledger of what each copy did as the leader: the truth that `try` cannot see."""

import os
import socket
import time
from itertools import combinations
from pathlib import Path

GAP = 150_000_000  # ns between two acts of a leader that works all the time, on a busy machine


def act() -> None:
    """Do a piece of work as the leader."""
    now = time.monotonic_ns()
    with open(f"{os.environ['LEDGER']}/{os.uname().nodename}-{os.getpid()}", "a") as file:
        file.write(f"{now}\n")
    if "ACTS" in os.environ:
        host, port = os.environ["ELECTION_BENCH_ACT"].split(":")
        with socket.socket(type=socket.SOCK_DGRAM) as there:
            there.sendto(b"", (host, int(port)))
    time.sleep(0.02)


def read_spans(file: Path) -> list[tuple[int, int]]:
    """When one copy worked, as (from, until)."""
    spans: list[tuple[int, int]] = []
    for time_ in map(int, file.read_text().split()):
        if spans and time_ - spans[-1][1] < GAP:
            spans[-1] = spans[-1][0], time_
        else:
            spans.append((time_, time_))
    return spans


def find_overlap(folder: Path) -> float:
    """The longest time in which two copies worked, in seconds."""
    longest = 0
    for one, other in combinations([read_spans(file) for file in folder.iterdir()], 2):
        for begin, end in one:
            for since, until in other:
                longest = max(longest, min(end, until) - max(begin, since))
    return longest / 1e9
