"""The verdict of `try` on real programs with a habit, and its reason."""

import json
import re
import signal
import subprocess
import sys

import pytest

from tests import ROOT
from tests.helpers.commands import bench
from tests.helpers.needs import need_system
from tests.helpers.try_commands import PROGRAMS

SIGNS = ("--through", "REDIS_URL=redis", "--operation", "operation")
HABITS = ("--", sys.executable, str(PROGRAMS / "habits.py"))


@pytest.mark.parametrize(
    ("habit", "options", "code", "says"),
    [
        ("long-lease", "-f partition", 1, "partition: split brain"),
        ("long-lease", "-f crash --timeout 10s", 0, r"in 1 of 1 fault; longest leaderless time 1\d"),
        ("discovers", "-f partition --timeout 10s", 3, "bypasses the proxy to reach 127.0.0.1"),
        (
            "discovers",
            "-f backend-restart,follower-partition,backend-outage --timeout 10s --max-overlap 1s",
            3,
            "bypasses",
        ),
        ("scans", "-f basic", 3, "turns with a lock for each"),
        ("jobs", "-f crash,partition,rolling-update --stops done", 0, "in 3 of 3 faults"),
        ("standby-exits", "-f crash,shutdown", 0, "in 2 of 2 faults"),
        ("unlocked-jobs", "-f crash --stops done", 1, "no fault: split brain"),
        ("rare", "-f partition", 1, "partition: split brain"),
        ("rare", "-f partition --stops done", 1, "partition: split brain"),
        ("forgets", "-f pause", 1, "pause: split brain"),
        ("forgets", "-f pause --max-overlap 12s", 1, "pause: split brain for at least 1[2-9]"),
        ("numb", "-f backend-restart --timeout 4s", 1, "backend-restart"),
        ("adds", "-f late-crash --max-overlap 1s", 1, "failover time grows"),
        ("renews", "-f late-crash --max-overlap 1s", 0, "in 2 of 2 faults"),
    ],
)
def test_the_last_line_on_a_program_with_a_habit(habit: str, options: str, code: int, says: str) -> None:
    need_system("redis-lock")
    found = json.loads(bench("try", "--json", *SIGNS, *options.split(), *HABITS, habit, code=code).stdout)
    assert re.search(says, found["reason"])
    if code == 3:  # no chosen fault counts as tested; a pause may have been added to measure the TTL
        assert {it["fault"] for it in found["faults"]} <= {"no fault", "pause"}


@pytest.mark.parametrize(("more", "code"), [((), 3), (("--max-overlap", "0.2s"), 0)])
def test_a_job_that_resumes_after_its_lock_passes_only_if_that_is_accepted(more: tuple[str, ...], code: int) -> None:
    need_system("redis-lock")
    done = bench("try", *SIGNS, "-f", "pause", "--stops", "done", *more, *HABITS, "jobs", code=code)
    assert ("resumed a job after another had begun" in done.stdout) == (code == 3)


JOBS = ("--operation", r"started (?P<token>\d+)", "--stops", "done")


@pytest.mark.parametrize(
    ("habit", "options", "code", "says"),
    [
        ("first-job-overruns", ("--operation", "started", "--stops", "done", "-f", "crash"), 1, "no fault: split"),
        ("long-jobs", (*JOBS, "-f", "pause"), 3, "resumed a job"),
        ("long-jobs", (*JOBS, "-f", "pause", "--max-overlap", "6s"), 0, "longest stale leader"),
        ("loses-every-race", ("--operation", r"wrote (?P<token>\d+)", "-f", "pause"), 1, "with fencing token 1"),
    ],
)
def test_work_just_before_and_after_a_fault_counts(habit: str, options: tuple, code: int, says: str) -> None:
    need_system("redis-lock")
    program = (sys.executable, str(PROGRAMS / "shared_work.py"), habit)
    done = bench("try", "--json", "-n", "2", "--through", "REDIS_URL=redis", *options, "--", *program, code=code)
    assert says in json.loads(done.stdout)["reason"]


def test_an_interrupted_run_explains_its_rows() -> None:
    need_system("redis-lock")
    command = [sys.executable, "-m", "bench", "try", *SIGNS, "-f", "partition,late-crash", *HABITS, "renews"]
    with subprocess.Popen(command, cwd=ROOT, stdout=subprocess.PIPE, text=True) as harness:
        assert any(line.startswith("partition ") for line in harness.stdout)
        harness.send_signal(signal.SIGTERM)
        told = harness.stdout.read()
    assert harness.returncode == 130
    assert "Not tested: late-crash; the run was interrupted" in told
    assert told.splitlines()[-1].startswith("FAIL: partition: split brain")


def test_a_pattern_that_matches_followers_is_named() -> None:
    script = "mkdir {shared}/lock 2>&- && echo became leader || echo not leader; sleep 99"
    told = bench("try", "--leads", "leader", "-f", "crash", "--", "sh", "-c", script, code=2).stderr
    assert re.search(r"--leads: it matches '(became|not) leader' of replica \d and '(became|not) leader'", told)
