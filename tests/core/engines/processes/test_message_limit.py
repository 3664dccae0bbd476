"""The most messages of a trial on real processes: heartbeats and many faults are no endless election."""

from bench.runs.options.settings import make_settings
from bench.runs.plan.trial_numbering import Schedule


def find_limit(**options: str) -> int:
    grid = {"algorithms": "bully", "nodes": "9", "trials": "1"}
    return Schedule(make_settings(grid | options, ""), {})[0].scenario.limit


def test_what_goes_on_by_itself_has_no_limit() -> None:
    calm = find_limit(faults="none")
    assert calm > 0 == find_limit(faults="pause:leader,for=60s", detector="heartbeat")
    assert find_limit(faults="none", algorithms="omega") == 0
    assert find_limit(faults="cascade:3") > calm, "each crash may cost an election"
