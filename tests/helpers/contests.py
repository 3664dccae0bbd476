"""Run the six algorithms of `make bench` on one problem."""

import pytest

from bench import api

SIX = ["bully", "ring", "lamport", "chang_roberts", "randomized", "raft"]
SIM = {"engine": "simulate", "delta": "50ms", "latency": "uniform:0.1ms:1ms", "detector": "heartbeat", "trials": 5}


@pytest.fixture
def run(tmp_path):
    """Return a function that simulates with heartbeats, and returns the rows."""
    folders = (tmp_path / str(number) for number in range(100))
    return lambda **options: api.run(**{"profile": "pipes"} | SIM | options, out=next(folders)).trials
