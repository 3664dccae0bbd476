"""Simulate an asyncio program briefly, to find what keeps it from being measured."""

from msgspec.structs import replace

from bench.engines.base.interface import Settings
from bench.engines.simulate.run_trial import Simulate
from bench.trial.faults.parser import parse_joined
from bench.trial.faults.spec import read_fault
from bench.trial.handlers_apart import runs_handlers
from bench.trial.resolve import load_node_classes, runs_asyncio
from bench.trial.scenario import Scenario

FAST_LINKS = "1ms"
REHEARSAL_DELTA = 0.05  # seconds; without faults, a program does not depend on it
PROBE_TIMEOUTS = 20  # of the program, for which a probe runs


def rehearse_programs(settings: Settings) -> None:
    """Let each asyncio program elect, so that a refusal precedes any writing."""
    for name, node_class in load_node_classes(settings.names).items():
        if runs_asyncio(node_class):
            grid = next(it for it in settings.grids if name in it.algorithms)
            scenario = Scenario(
                algorithm=name,
                ids=tuple(range(1, min(grid.nodes) + 1)),
                seed=grid.seed,
                delta=REHEARSAL_DELTA,
                horizon=0,
                latency=FAST_LINKS,
                parameters=grid.parameters.get(name, {}),
            )
            _ = has_any_leader(scenario)


def explain_slow_links(scenario: Scenario) -> str | None:
    """Return a hint if no node of a program leads in this scenario, but one does on fast links.

    A program's timeouts were chosen for some network, and do not scale with delta.
    """
    if not runs_asyncio(scenario.node_class):
        return None
    undelayed, _ = read_fault(scenario.fault).split_delay()
    fast = replace(scenario, latency=FAST_LINKS, faults=parse_joined(undelayed))
    if has_any_leader(scenario) or not has_any_leader(fast):
        return None
    cause = "so a timeout of the program is too short for these links"
    return f"nobody is elected, but a leader is with --latency {FAST_LINKS}, {cause}"


@runs_handlers
def has_any_leader(scenario: Scenario) -> bool:
    """Return whether a node takes office within `PROBE_TIMEOUTS`, whatever the horizon."""
    assert scenario.own_heartbeat is not None
    horizon = PROBE_TIMEOUTS * scenario.own_heartbeat.timeout
    return bool(Simulate().run(replace(scenario, horizon=horizon)).monitor.intervals)
