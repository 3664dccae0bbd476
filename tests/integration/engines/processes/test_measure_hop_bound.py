"""The calibration of delta, from 1 to 64 real processes."""

from bench.engines.processes import measure_hop_bound
from bench.engines.processes.launcher_client import LauncherClient
from bench.engines.processes.measure_hop_bound import measure_delta, round_up
from tests.core.engines.processes.test_measure_hop_bound import burster as burster


def test_delta_is_at_least_twice_the_burst_and_50_ms_in_few_steps(burster: LauncherClient) -> None:
    measured = measure_delta(burster, (1, 2, 4, 64), budget_s=1.0)
    assert list(measured) == [1, 2, 4, 64]
    for calibration in measured.values():
        assert calibration.burst_s > 0
        assert calibration.delta_s == round_up(2 * calibration.burst_s)
    steps = {0: 50, 50: 50, 51: 75, 75: 75, 76: 100, 101: 150, 151: 200, 201: 300, 700: 800}
    assert {ms: round(round_up(ms / 1e3) * 1e3) for ms in steps} == steps
    # A calibration takes its slowest burst, which one stall decides
    fastest = min(measure_hop_bound.time_burst(burster, 4) for _ in range(30))
    assert measured[64].burst_s > 2 * fastest  # 256 times as many messages
