"""Write down trials with a leader crash and its downtime."""

from tests.helpers.written_runs import FAILED, served, trials

CRASH = {"fault": "leader-crash", "failover_s": 0.1}
# It ends early, so that its stored downtime is the shortest
LEADERLESS = CRASH | FAILED | {"downtime_s": 0.01, "observed_s": 0.01, "serves_at_end": False}


def crashes(algorithm="bully", downtimes=(0.2, 0.3, 0.4), leaderless=0, **columns):
    failed = trials(algorithm, leaderless, **LEADERLESS | columns) if leaderless else []
    return [*trials(algorithm, **CRASH | served(list(downtimes)) | columns), *failed]
