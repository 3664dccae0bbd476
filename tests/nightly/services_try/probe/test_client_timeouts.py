"""What a job does when it cannot reach its lock decides the verdict."""

import json
import sys

import pytest

from tests.helpers.commands import bench
from tests.helpers.needs import need_system
from tests.helpers.try_commands import PROGRAMS


@pytest.mark.parametrize(
    ("habit", "faults", "verdict"),
    [
        ("fails-open", "partition,follower-partition,backend-outage", "FAIL"),
        ("deletes-any", "partition", "FAIL"),  # its release arrives only after a brief partition
        ("stops-waiting", "crash", "FAIL"),
        ("stops-retrying", "backend-restart", "FAIL"),  # its retries outlast a brief restart
        ("fails-closed", "crash,partition,backend-restart,follower-partition,backend-outage", "PASS"),
    ],
)
def test_a_job_must_not_run_without_its_lock(habit: str, faults: str, verdict: str) -> None:
    need_system("redis-lock")
    signs = ("--through", "REDIS_URL=redis", "--operation", "operation", "--stops", "done", "--timeout", "15s")
    program = (sys.executable, str(PROGRAMS / "habits.py"), habit)
    done = bench("try", "--json", *signs, "-f", faults, "--", *program, code=int(verdict == "FAIL"))
    found = {it["fault"]: it["verdict"] for it in json.loads(done.stdout)["faults"]}
    added = {"partition": "PASS"} if faults == "backend-restart" else {}  # to measure the TTL
    assert found == added | dict.fromkeys(faults.split(","), verdict)
