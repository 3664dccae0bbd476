"""Results of `try` in which all is well, for tests that change one value."""

from bench.services.probe.failover_measurements import Evidence, FaultFinding, LogLine
from bench.services.probe.judge_findings import (
    Limits,
)

LIMITS = Limits(30, 5, 0.2)
NO_EVIDENCE = Evidence(connections={}, stopped=False, skipped=[])
SOUND = FaultFinding(
    fault="cut off",
    victim=0,
    gap=0.1,
    overlap=0.1,
    failover=3.0,
    ended=3.3,
    observed=9.0,
    waited=0,
    force_killed=False,
    exits=[],
    never_logged_stop=False,
    log_lines=[LogLine(3.0, 1, "leads, \x1b[1mpassword=secret")],
)
