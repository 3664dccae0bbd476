"""Find the timeouts of an algorithm, with which the times of its timelines scale."""

from functools import partial

from msgspec.structs import replace

from algorithms.model import Position, SetTimer
from bench.engines.base.validate_grid import undetectable_crash_reason
from bench.engines.simulate.run_trial import run_simulation
from bench.engines.simulate.simulation import Simulation
from bench.trial.failure_detector import choose_times
from bench.trial.faults.parser import parse_joined
from bench.trial.scenario import Scenario
from bench.verify.timelines.trial import name_timeline

DOWN_TIMEOUTS = 4
MAX_TIMER = 20  # in heartbeat timeouts; a longer timer would make every trial slow


class TimerProbe(Simulation):
    """A simulation that collects the delays (in δ) of the timers that nodes set."""

    def __init__(self, delays: list[float], scenario: Scenario) -> None:
        super().__init__(scenario)
        self.delays = delays

    def arm_timer(self, now: int, position: Position, effect: SetTimer) -> tuple[int, int]:
        self.delays.append(effect.delay)
        return super().arm_timer(now, position, effect)


def get_heartbeat_timeout(scenario: Scenario) -> float:
    """Return the timeout (in δ) of a trial's heartbeats, or else that of the usual detector."""
    timing = scenario.heartbeats or choose_times(0, 0, scenario.delta)
    return timing.timeout / scenario.delta


def find_longest_timer(scenario: Scenario) -> float:
    """Return the longest timeout (in δ) of a failover and a restart.

    An algorithm need not declare its timers, so a simulation looks for them.
    """
    timeout = get_heartbeat_timeout(scenario)
    fault = "none"
    if scenario.n > 1 and not undetectable_crash_reason(scenario.node_class):
        fault = f"crash:leader,for={DOWN_TIMEOUTS * timeout * scenario.delta:f}s"
    horizon = 2 * MAX_TIMER * timeout * scenario.delta
    failover = replace(scenario, faults=parse_joined(fault), horizon=horizon)
    delays = [timeout]
    with name_timeline(failover):
        run_simulation(failover, partial(TimerProbe, delays))
    return max(delays)
