"""Find out whether an asyncio program elects nobody only because its links are too slow.

Its timeouts are seconds that were chosen for some network, and do not scale with delta.
"""

from msgspec.structs import replace

from bench.engines.simulate.run_trial import Simulate
from bench.trial.faults.parser import parse_joined
from bench.trial.faults.spec import read_fault
from bench.trial.handlers_apart import runs_handlers
from bench.trial.resolve import runs_asyncio
from bench.trial.scenario import Scenario

FAST_LINKS = "1ms"
PROBE_TIMEOUTS = 20  # of the program, for which a probe runs


def explain_slow_links(scenario: Scenario) -> str | None:
    """Return a hint if no node ever leads in this scenario, but one does on fast links."""
    heartbeat = scenario.own_heartbeat
    if heartbeat is None or not runs_asyncio(scenario.node_class):
        return None
    slow = replace(scenario, horizon=PROBE_TIMEOUTS * heartbeat.timeout)
    undelayed, _ = read_fault(scenario.fault).split_delay()
    fast = replace(slow, latency=FAST_LINKS, faults=parse_joined(undelayed))
    if has_any_leader(slow) or not has_any_leader(fast):
        return None
    cause = "so a timeout of the program is too short for these links"
    return f"nobody is elected, but a leader is with --latency {FAST_LINKS}, {cause}"


@runs_handlers
def has_any_leader(scenario: Scenario) -> bool:
    return bool(Simulate().run(scenario).monitor.intervals)
