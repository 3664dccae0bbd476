"""On the virtual clock, a trial whose nodes cannot keep up with the heartbeats is invalid."""

import re

import pytest

from bench.engines.processes.launcher_client import LauncherClient
from tests.helpers.virtual_trials import plan, run_real

REFUSING = "tests.faulty_algorithms.storm:Refusing"
SLOW_STEP_NS = 200_000  # in place of the CPU time, so that a few nodes suffice on every machine


@pytest.fixture(scope="module")
def launcher():
    with LauncherClient(("bully", REFUSING), fixed_cost_ns=SLOW_STEP_NS) as client:
        yield client


def run(launcher, nodes, delta, faults):
    (scenario,) = plan("bully", nodes=nodes, faults=faults, delta=delta, latency="900us", detector="heartbeat:direct")
    row, _ = run_real(launcher, scenario)
    return row


def test_an_overload_blames_no_algorithm_and_names_a_delta_that_does(launcher):
    row = run(launcher, 6, "1ms", "observe:for=200ms")
    assert (row.is_beyond_limit, row.is_broken) == (True, False)
    (delta,) = re.findall(r"cannot keep up with a heartbeat every 1 ms; use --delta (\d+ms)", row.error)
    row = run(launcher, 6, delta, "leader-crash")
    assert (row.is_elected, row.false_suspicions) == (True, 0)


def test_the_backlog_of_a_pause_is_no_overload(launcher):
    assert run(launcher, 3, "5ms", "pause:leader,for=1500ms").is_elected


def test_a_storm_that_keeps_a_node_busy_is_no_overload(launcher):
    """The leader is busy from about 2 s on, but a longer δ would not help."""
    (scenario,) = plan(REFUSING, nodes=3, faults="partition:leader-alone,for=1s", horizon="4s")
    row, _ = run_real(launcher, scenario)
    assert (row.stop, row.invalid_reason) == ("horizon", None)
