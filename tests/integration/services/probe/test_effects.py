"""A verdict needs evidence: that each fault took effect, and that a violation was no accident."""

import json
import re
import signal
import subprocess
import sys
from collections.abc import Iterator
from contextlib import nullcontext
from functools import partial
from types import SimpleNamespace

import pytest
from msgspec.structs import replace

from bench.services.probe import main
from bench.services.probe.at_requests.parallel_runner import ProbeSettings
from bench.services.probe.effects import REQUIRED_EFFECTS, Effect
from bench.services.probe.failover_measurements import FaultFinding, Progress
from bench.services.probe.fault_names import (
    BACKEND_OUTAGE,
    CRASH,
    CUT,
    FAULTS,
    LATE_CRASH,
    NO_FAULT,
    PAUSE,
    REQUEST_FAULTS,
)
from bench.services.probe.fault_sequence import Attempt, FaultRunner, run_all_faults
from bench.services.probe.multi_step_faults import FaultNotInjectedError
from bench.services.workload.leader_observer import Pace
from bench.services.workload.program_replicas import Exit
from bench.services.workload.program_spec import Program
from tests import ROOT
from tests.helpers.commands import bench
from tests.helpers.needs import need_system
from tests.helpers.try_commands import PROGRAMS
from tests.helpers.try_results import LIMITS, NO_EVIDENCE, SOUND
from tests.helpers.waiting import wait_until

NO_LEADER = replace(SOUND, failover=None, gap=60, final_gap=60)

SIGNS = ("--through", "REDIS_URL=redis", "--operation", "operation")
HABITS = ("--", sys.executable, str(PROGRAMS / "habits.py"))


def make_runner(*findings: FaultFinding, faults: tuple[str, ...] = ()) -> tuple[FaultRunner, list[Attempt]]:
    """Return a runner whose attempts have these outcomes, and the list of its attempts."""
    attempts = []

    def receive(work: partial) -> Iterator[tuple]:
        attempts.append(work.args[1])
        yield replace(findings[len(attempts) - 1], fault=attempts[-1].fault), NO_EVIDENCE

    trial = ProbeSettings(Program(command=["x"]), 3, {}, replace(LIMITS, leaderless=99), end=0, faults=faults)
    return FaultRunner(trial, receive), attempts


def test_a_fault_without_its_effect_is_not_tested() -> None:
    assert FAULTS.keys() - REQUIRED_EFFECTS.keys() == {REQUEST_FAULTS}
    runner, _ = make_runner(replace(SOUND, missing=Effect.SUCCESSOR, bypasses=["db:1"]))
    with pytest.raises(FaultNotInjectedError, match=r"no other replica took over.* db:1.* --timeout"):
        runner.run(CUT)


@pytest.mark.parametrize("chosen", [(), (CRASH,), (PAUSE,)])
def test_the_length_of_a_fault_does_not_depend_on_the_others(chosen: tuple) -> None:
    crash = [replace(SOUND, failover=1)] * (CRASH in chosen)
    runner, attempts = make_runner(*crash, replace(SOUND, failover=17), SOUND, faults=(*chosen, BACKEND_OUTAGE))
    assert [finding.fault for finding, _ in run_all_faults(runner)][-2:] == [PAUSE, BACKEND_OUTAGE]
    assert attempts[-1].ttl == 17


def test_no_job_is_paused_only_to_measure_the_ttl() -> None:
    runner, _ = make_runner(SOUND, SOUND, faults=(BACKEND_OUTAGE,))
    jobs = Program(command=["x"], operation="started", stops="done")
    runner.trial = replace(runner.trial, program=jobs, through={"REDIS_URL": "redis"})
    planned = [runner.run(fault)[0].fault for fault in runner.plan_faults()]
    assert planned == [CUT, BACKEND_OUTAGE]


@pytest.mark.parametrize(
    ("pause", "outcomes"),
    [
        (replace(SOUND, force_killed=True), ["FAIL", "PASS"]),
        (replace(NO_LEADER, missing=Effect.SUCCESSOR), [None, "PASS"]),  # its lock has no TTL
    ],
)
def test_whatever_is_seen_while_the_ttl_is_measured_is_reported(pause: FaultFinding, outcomes: list[str]) -> None:
    runner, attempts = make_runner(pause, SOUND, faults=(BACKEND_OUTAGE,))
    assert (runner.ttl, attempts) == (3, [])
    assert [it[1].outcome if isinstance(it, tuple) else None for it in run_all_faults(runner)] == outcomes


def test_faults_that_cannot_run_are_each_named_once() -> None:
    runner, _ = make_runner(faults=(CRASH, PAUSE, BACKEND_OUTAGE, LATE_CRASH))
    runner.run = lambda _: (replace(SOUND, fault=NO_FAULT), None)
    _, *skipped = run_all_faults(runner)
    assert tuple(it.fault for it in skipped) == runner.trial.faults


def test_later_faults_get_the_pace_that_the_first_one_measured() -> None:
    pace = Pace(takes_turns=True, turn_gap_ns=5)
    runner, attempts = make_runner(replace(SOUND, pace=pace), SOUND, faults=(CRASH, PAUSE))
    assert len([*run_all_faults(runner)]) == 2
    assert [it.pace for it in attempts] == [Pace(), pace]


def test_no_leader_fails_only_if_a_rerun_has_none_either() -> None:
    runner, attempts = make_runner(NO_LEADER, NO_LEADER, NO_LEADER, SOUND)
    assert "no leader for 60.0 s" in runner.run(CRASH)[1].wrong
    assert attempts[1].lead_in > attempts[0].lead_in
    assert "--after-start" in runner.run(CRASH)[1].doubt


@pytest.mark.parametrize(("gaps", "fails"), [((4,), False), ((20, 20), False), ((20, 35), True)])
def test_a_late_crash_fails_if_the_failover_time_keeps_growing(gaps: tuple, fails: bool) -> None:
    runner, _ = make_runner(*(replace(SOUND, gap=gap) for gap in gaps))
    assert bool(runner.run(LATE_CRASH)[1].wrong) == fails


STANDBY_EXIT = Exit(1, 0, "with exit code 1", "no lock", waited=15)


@pytest.mark.parametrize(
    ("without_fault", "outcome"),
    [
        ([STANDBY_EXIT], "PASS"),
        ([], "FAIL"),
        ([replace(STANDBY_EXIT, how="with exit code 0")], "FAIL"),
        ([replace(STANDBY_EXIT, waited=None)], "FAIL"),
    ],
)
def test_a_standby_that_also_exits_without_a_fault_is_reported_apart(without_fault: list, outcome: str) -> None:
    exits = replace(SOUND, exits=[STANDBY_EXIT])
    runner, attempts = make_runner(exits, replace(SOUND, exits=without_fault), *[exits] * 3)
    for fault in (CRASH, PAUSE):
        finding, verdict = runner.run(fault)
        assert (verdict.outcome, bool(finding.routine_exits)) == (outcome, outcome == "PASS")
    [control] = [it for it in attempts if it.fault == NO_FAULT]
    assert control.lead_in > STANDBY_EXIT.waited


def test_a_long_step_is_named_while_it_lasts(monkeypatch: pytest.MonkeyPatch, capfd: pytest.CaptureFixture) -> None:
    def send() -> Iterator[Progress | None]:
        yield Progress("pause: waiting")
        wait_until(lambda: " s: pause: waiting\n" in capfd.readouterr().err)
        raise KeyboardInterrupt

    pipe = SimpleNamespace(recv=send().__next__)
    monkeypatch.setattr(main, "Supervisor", lambda _: SimpleNamespace(pipe=pipe, close=int))
    monkeypatch.setattr("bench._support.progress_clock.PROGRESS_INTERVAL", 0.01)
    assert main.run_probe(main.plan_probe(["sh"], faults="pause", as_="service")).is_interrupted


def test_an_attempt_during_which_the_machine_stood_still_is_rerun_or_not_judged(monkeypatch):
    stalls = iter([3, 0, 3, 3, 3])
    watch = lambda: nullcontext(SimpleNamespace(longest=next(stalls)))  # noqa: E731
    monkeypatch.setattr("bench.services.probe.fault_sequence.watch_stalls", watch)
    runner, attempts = make_runner(NO_LEADER, *[SOUND] * 4, faults=(SOUND.fault,))
    assert runner.attempt(SOUND.fault, 1).gap == SOUND.gap
    (skipped,) = run_all_faults(runner)
    assert (len(attempts), skipped.reason) == (5, "this machine stood still for 3.0 s, also in every rerun")


@pytest.mark.nightly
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


@pytest.mark.nightly
@pytest.mark.parametrize(("more", "code"), [((), 3), (("--max-overlap", "0.2s"), 0)])
def test_a_job_that_resumes_after_its_lock_passes_only_if_that_is_accepted(more: tuple[str, ...], code: int) -> None:
    need_system("redis-lock")
    done = bench("try", *SIGNS, "-f", "pause", "--stops", "done", *more, *HABITS, "jobs", code=code)
    assert ("resumed a job after another had begun" in done.stdout) == (code == 3)


JOBS = ("--operation", r"started (?P<token>\d+)", "--stops", "done")


@pytest.mark.nightly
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


@pytest.mark.nightly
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


@pytest.mark.nightly
def test_a_pattern_that_matches_followers_is_named() -> None:
    script = "mkdir {shared}/lock 2>&- && echo became leader || echo not leader; sleep 99"
    told = bench("try", "--leads", "leader", "-f", "crash", "--", "sh", "-c", script, code=2).stderr
    assert re.search(r"--leads: it matches '(became|not) leader' of replica \d and '(became|not) leader'", told)
