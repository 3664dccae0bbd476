"""Each link fault does what it says: its rate or its delay, measured on a busy link in both engines."""

import math
from collections import Counter

import pytest

from bench.engines.processes.collect.build_execution import make_execution
from bench.engines.processes.collect.merge_logs import merge_events
from bench.engines.processes.launcher_client import LauncherClient
from bench.engines.simulate.recording import record
from bench.trial.execution_record import EventKind
from tests.helpers import busy_link
from tests.helpers.busy_link import MESSAGES
from tests.helpers.nightly import parametrize
from tests.helpers.process_trials import scene

BUSY_LINK = f"{busy_link.__file__}:BusyLink"


@pytest.fixture(scope="module", params=["simulate", "processes"])
def run(request):
    """Return a function that runs the busy link, and returns its sends by type and its events."""
    with LauncherClient((BUSY_LINK,)) as engine:

        def run_trial(fault, latency):
            scenario = scene(BUSY_LINK, fault, 2, latency=latency)
            if request.param == "simulate":
                execution, events = record(scenario)
            else:
                observation = engine.observe(scenario)
                execution, events = make_execution(observation, scenario), merge_events(observation, scenario)
            return Counter({kind.__name__: count for kind, count in execution.sent.items()}), list(events)

        yield run_trial


@parametrize("latency", ["10ms"], nightly=[""], ids=lambda it: it or "default latency")
@parametrize(
    ("fault", "rate"), [("{0}:0.3+{0}:0.2", 0.44)], nightly=[("{0}:2%", 0.02), ("{0}:0.1", 0.1), ("{0}:0.3", 0.3)]
)
@pytest.mark.parametrize("name", ["loss", "duplicate", "reorder"])
def test_the_rate(run, name, fault, rate, latency):
    sent, _ = run(fault.format(name), latency)
    assert sent["Numbered"] == MESSAGES
    hit = {"loss": MESSAGES - sent["InOrder"] - sent["Late"], "duplicate": sent["Again"], "reorder": sent["Late"]}
    standard_error = math.sqrt(rate * (1 - rate) / MESSAGES)
    assert hit.pop(name) / MESSAGES == pytest.approx(rate, abs=3 * standard_error)
    assert not any(hit.values())


@pytest.mark.timing(reason="one message of the real processes must be handled in time")
@parametrize(
    ("fault", "delay_ms"),
    [("delay:50ms+delay:50ms+delay:20ms", 120)],
    nightly=[("delay:30ms", 30), ("delay:60ms", 60), ("delay:120ms", 120)],
)
def test_the_delay(run, fault, delay_ms):
    _, events = run(fault, "10ms")
    sends = {event.message: event.time for event in events if event.what == EventKind.SEND}
    receives = [event for event in events if event.what == EventKind.RECEIVE and event.message in sends]
    fastest_ms = min(event.time - sends[event.message] for event in receives) / 1e6
    assert 1 <= fastest_ms / (10 + delay_ms) < 1.25
