"""Strikes at chosen moments: their names, which of them are told, and what they find that others find only by chance."""

import os
import re
import signal
import subprocess
import sys
from collections.abc import Sequence
from pathlib import Path
from types import SimpleNamespace
from unittest.mock import Mock

import election_bench
import msgspec
import pytest

from bench.errors import BadInputError
from bench.services.infra.process_groups import wait_until
from bench.services.infra.supervisor import TRIAL_VARIABLE
from bench.services.probe.at_requests import inject
from bench.services.probe.at_requests.inject import NO_SUCCESSOR, ObservedRequest, Recording
from bench.services.probe.at_requests.parallel_runner import OUT_OF_TIME, POINT_MISSED, PointResult, ProbeSettings
from bench.services.probe.at_requests.search import PRIORITY_ORDER, list_deep_points, list_points
from bench.services.probe.at_requests.summary import format_coverage, format_longer_search, summarize_points
from bench.services.probe.failover_measurements import Evidence, SkippedFault
from bench.services.probe.fault_names import CLOCK_BACK, CLOCK_FORWARD, FAULTS, REQUEST_FAULTS
from bench.services.probe.injection_points import (
    TEMPLATES,
    InjectionPoint,
    RequestFault,
    parse_injection_point,
)
from bench.services.probe.judge_findings import Judgement
from bench.services.probe.main import ProbeReport
from bench.services.probe.options import plan_probe
from bench.services.probe.result import make_result
from bench.services.workload.leader_observer import LeaderDetector
from bench.services.workload.program_spec import Program
from tests import ROOT
from tests.helpers.commands import bench
from tests.helpers.needs import need_networks, need_system
from tests.helpers.try_commands import find_marked
from tests.helpers.try_results import LIMITS, NO_EVIDENCE, SOUND

LOST_GET = "the reply to GET never reaches the leader"

PROGRAMS = ROOT / "tests" / "service_programs"
LOCKS = PROGRAMS / "locks.py"
# One line of a careful program, and what careless people write there
CARELESS = {
    "deletes a lock that may not be its own": (
        'return client.eval(RELEASE, 1, "lock", me)',
        'return client.get("lock") == me.encode() and client.delete("lock")',
        "the terminating leader is paused before DEL",
    ),
    "looks whether the lock is free, and then takes it": (
        'return client.set("lock", me, nx=True, px=px)',
        'return client.get("lock") is None and client.set("lock", me, px=px)',
        "the candidate is paused before the reply to GET",
    ),
    "counts from the answer, and not from the request": (
        "until = began + TTL - MARGIN if has_lock else 0.0",
        "until = time.monotonic() + TTL - MARGIN if has_lock else 0.0",
        "the leader is paused before the reply to EVAL GET PEXPIRE",
    ),
    "lets the lock expire in a second request": (
        'return client.set("lock", me, nx=True, px=px)',
        'return client.setnx("lock", me) and client.pexpire("lock", px)',
        "the reply to SETNX never reaches the candidate",
    ),
}


@pytest.mark.parametrize("strike", TEMPLATES)
def test_a_moment_is_read_as_it_is_told(strike: str) -> None:
    moment = InjectionPoint(strike, "terminating leader", "SET … NX PX")
    assert parse_injection_point(moment.describe()) == moment
    row = InjectionPoint(strike, "leader", "GET", skips=2, then=moment)
    assert parse_injection_point(row.describe()) == row


def test_what_names_no_moment_is_refused() -> None:
    with pytest.raises(ValueError, match="is not an injection point; write for example"):
        parse_injection_point("the leader hangs")


def test_the_requests_that_decide_come_first() -> None:
    heard = [
        ObservedRequest("candidate", "HELLO"),
        ObservedRequest("candidate", "SET"),
        ObservedRequest("leader", "GET"),
    ]
    moments = list_points(heard, PRIORITY_ORDER)
    assert [it.request for it in moments if it.fault == RequestFault.LOST_REPLY] == ["GET", "SET", "HELLO"]
    more = list_deep_points(Recording(heard, {*heard[2:]}, 3), moments, clustered=True)
    assert len({*moments, *more}) == len(moments) + len(more)
    assert {it.fault for it in (*moments, *more)} == {*TEMPLATES}


def make_strike(*overlaps: float, strike: str = RequestFault.LOST_REPLY) -> PointResult:
    judged = []
    for overlap in overlaps:
        finding = msgspec.structs.replace(SOUND, fault=strike, overlap=overlap)
        judged.append((finding, Judgement(wrong="Two led." if overlap else "")))
    return PointResult(
        InjectionPoint(strike, "leader", "GET"), judged, skip_reason=None if judged else "there was no time left"
    )


@pytest.mark.parametrize(
    ("strikes", "worst"),
    [
        ([make_strike(0), make_strike(1, 3, 2), make_strike(4, 0, 0)], [3]),  # what came once may come from the machine
        ([make_strike(0, 5, 5)], [5]),
        ([make_strike(0), make_strike(2, 2, 2, strike=RequestFault.LATE_REPLY)], [2, 0]),
        ([make_strike()], []),
    ],
)
def test_the_worst_that_came_again_stands_in_the_table(strikes: Sequence[PointResult], worst: list[float]) -> None:
    rows = summarize_points(strikes)
    assert [finding.overlap for finding, _ in rows] == worst
    assert all(bool(verdict.wrong) == bool(finding.overlap) for finding, verdict in rows)
    assert all("Reproduced " in verdict.wrong for _, verdict in rows if verdict.wrong)


@pytest.mark.parametrize("overlaps", [(2,), (2, 0), (0, 0, 2)])
def test_a_failure_that_did_not_reproduce_is_no_pass(overlaps: tuple) -> None:
    ((finding, verdict),) = summarize_points([make_strike(0), make_strike(*overlaps)])
    assert (finding.overlap, verdict.outcome) == (2, "INCONCLUSIVE")
    assert verdict.doubt.startswith(f"Two led.\nSeen only 1/{len(overlaps)}: the reply to GET")


def test_what_was_not_tried_is_named() -> None:
    told = "\n".join(format_coverage([make_strike(0), make_strike()]))
    assert "Tested 1 of 2 injection points" in told
    assert "there was no time left:\n    the reply to GET never reaches the leader" in told


def test_what_had_no_time_comes_with_the_command_that_goes_on() -> None:
    typed = {"through": "URL=redis", "leads": "won", "stops": "", "ask": "", "patience": "30s", "at_most": "5s"}
    need_system("redis-lock")
    trial = plan_probe(("true",), nodes=5, **typed)
    late = PointResult(InjectionPoint(RequestFault.LOST_REPLY, "leader", "GET"), skip_reason=OUT_OF_TIME)
    told = format_longer_search(trial, [make_strike(0), late, late, late], took=55)
    assert told[1].endswith(" try --replicas 5 --through URL=redis --leads won --max-failover 5s --for 4m -- true")
    assert format_longer_search(trial, [make_strike(0), make_strike()], took=60) == []


@pytest.mark.parametrize(("leaders", "restarted"), [(set(), False), ({1}, True)])
def test_a_crashed_victim_returns_only_after_another_has_led(
    leaders: set[int], restarted: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(inject, "SETTLE_TIME_AFTER_FAULT", 0)
    pids = {1: 1}
    replicas = SimpleNamespace(pids=pids, restart_at={}, detector=LeaderDetector(), poll_leaders=lambda: leaders)
    replicas.recover = pids.setdefault
    inject.settle(replicas, victim=0, injected_ns=0, timeout=0.01, max_failover=0)
    assert (0 in pids) == restarted


@pytest.mark.parametrize(("began_ns", "is_successor"), [(5, False), (15, True), (25, True)])
def test_a_pause_ends_for_a_successor_that_led_before_the_signal_came(began_ns, is_successor):
    """A longer pause outlasts the victim's lease, and so hides the race."""
    awaited = []

    def supervise_until(condition, seconds):
        awaited.append(condition())
        return awaited[-1]

    replicas = Mock(point=parse_injection_point("the candidate is paused before the reply to GET"), terminating={})
    replicas.configure_mock(victim=0, reached_ns=10, injected_ns=20, supervise_until=supervise_until)
    replicas.detector.open_intervals = {1: SimpleNamespace(position=1, begin=began_ns)}
    inject.inject_once(replicas, timeout=30, max_failover=3)
    assert awaited[-1] is is_successor


def test_a_result_in_python_says_everything() -> None:
    program = Program(command=["worker"], leads="leads")
    trial = ProbeSettings(program, 3, {"REDIS_URL": "redis"}, LIMITS, end=0)
    evidence = Evidence(connections={}, stopped=True, skipped=[SkippedFault("cut off", "it cannot be")])
    strikes = [make_strike(2, 3, 2), make_strike(1, 0, 0, strike=RequestFault.LATE_REPLY), make_strike()]
    tried = make_result(ProbeReport(trial, [(SOUND, Judgement())], strikes, evidence))
    assert not tried.sound
    assert [(it.overlap, it.seen, it.times, bool(it.wrong)) for it in tried.found] == [
        (0.1, 0, 1, False),
        (3, 3, 3, True),
        (1, 1, 3, False),
    ]
    assert str(tried) == f"{LOST_GET}: Two led."
    assert (tried.verdict, tried.reason) == ("FAIL", "lost reply: two led")
    assert tried.untried == {"cut off": "it cannot be", LOST_GET: "there was no time left"}
    assert make_result(ProbeReport(trial, [(SOUND, Judgement())], [], NO_EVIDENCE)).sound


@pytest.mark.parametrize(
    ("points", "skipped", "code"),
    [
        ([make_strike(0), make_strike()], [], 3),
        ([make_strike(0), msgspec.structs.replace(make_strike(), is_required=False)], [], 0),
        ([make_strike(0), msgspec.structs.replace(make_strike(), skip_reason=POINT_MISSED)], [], 0),
        ([msgspec.structs.replace(make_strike(), skip_reason=POINT_MISSED)], [], 3),
        (
            [
                PointResult(
                    InjectionPoint(RequestFault.PAUSE_AFTER, "leader", "GET"),
                    skip_reason=NO_SUCCESSOR,
                    is_essential=True,
                )
            ],
            [],
            3,
        ),
        ([], [SkippedFault(REQUEST_FAULTS, "redis-0 exited")], 3),
        ([], [SkippedFault(CLOCK_BACK, "no libfaketime")], 0),
        ([], [SkippedFault(CLOCK_FORWARD, "no libfaketime")], 3),  # it was named
    ],
)
def test_an_injection_that_did_not_land_is_not_a_pass(points: list, skipped: list, code: int) -> None:
    trial = ProbeSettings(Program(command=["worker"]), 3, {"REDIS_URL": "redis"}, LIMITS, end=0, named=[CLOCK_FORWARD])
    trial = msgspec.structs.replace(trial, faults=[*FAULTS])
    evidence = Evidence(connections={}, stopped=True, skipped=skipped)
    assert ProbeReport(trial, [(SOUND, Judgement())], points, evidence).exit_code == code


def test_the_last_line_names_split_brain_first() -> None:
    trial = ProbeSettings(Program(command=["worker"]), 3, {}, LIMITS, end=0)
    crash = msgspec.structs.replace(SOUND, fault="crash")
    judged = [
        (crash, Judgement(wrong="No leader.")),
        (SOUND, Judgement(wrong="Split brain for 2 s.", is_split_brain=True)),
    ]
    assert ProbeReport(trial, judged, [], NO_EVIDENCE).verdict.reason == "partition: split brain for 2 s (also: crash)"


def test_the_release_of_the_lock_is_tested_first() -> None:
    sent = [ObservedRequest("leader", "GET"), ObservedRequest("terminating leader", "DEL")]
    assert list_points(sent, PRIORITY_ORDER)[0].describe() == "the terminating leader is paused before DEL"


def test_python_refuses_what_the_command_refuses() -> None:
    with pytest.raises(BadInputError, match="--replicas: with 1"):
        election_bench.try_service("true", leads="x", nodes=1)


def test_a_moment_needs_a_service() -> None:
    told = bench("try", "--leads", "x", "--at", LOST_GET, "--", "true", code=2).stderr
    assert told == "election-bench: --at: --through names no backend\n"


@pytest.mark.nightly
@pytest.mark.parametrize("flaw", ["", *CARELESS])
def test_one_careless_line_is_found_at_its_moment(flaw: str, tmp_path: Path) -> None:
    need_system("redis-lock")
    text = LOCKS.read_text()
    line, careless, moment = CARELESS[flaw or next(iter(CARELESS))]
    assert text.count(line) == 1
    program = tmp_path / "worker.py"
    program.write_text(text.replace(line, careless) if flaw else text)
    signs = ("--leads", "became leader", "--stops", "stopped leading", "--through", "REDIS_URL=redis")
    words = (
        "try",
        *signs,
        "--max-overlap",
        "0.2s",
        "--at",
        moment if flaw else "the terminating leader is paused before EVAL GET DEL",
    )
    told = bench(*words, "--", sys.executable, str(program), code=int(bool(flaw))).stdout
    assert bool(re.search(r"Reproduced [23]/3", told)) == bool(flaw)


@pytest.mark.nightly
def test_a_program_to_copy_does_not_wait_for_its_own_lock() -> None:
    need_system("zookeeper-leader")
    signs = ("--leads", "became leader", "--stops", "stopped leading", "--through", "ZOOKEEPER=zookeeper")
    # By then it has the lock, but does not know it
    at = ("--at", "the reply to sync never reaches the candidate")
    program = ROOT / "bench" / "docs" / "recipes" / "zookeeper_leader.py"
    bench("try", *signs, *at, "--", sys.executable, str(program))


@pytest.mark.nightly
def test_a_moment_that_never_comes_proves_nothing() -> None:
    need_system("redis-lock")
    signs = ("--leads", "became leader", "--through", "REDIS_URL=redis", "--at", "the leader crashes before DEL")
    told = bench("try", *signs, "--", sys.executable, str(LOCKS), code=2).stderr
    assert "--at: no leader sends 'DEL'; it sends 'EVAL GET PEXPIRE'" in told


@pytest.mark.nightly
@pytest.mark.parametrize("any_server", [False, True])
def test_a_leader_that_asks_a_separated_server_is_found(any_server: bool, tmp_path: Path) -> None:
    need_system("etcd-lease")
    need_networks()
    program = tmp_path / "worker.py"
    text = (PROGRAMS / "stale.py").read_text()
    program.write_text(text.replace("ANY_SERVER = False", f"ANY_SERVER = {any_server}"))
    signs = ("--leads", "became leader", "--stops", "stopped leading", "--through", "ETCD_URL=etcd")
    at = "the leader and its server are partitioned from the other servers at POST /v3/kv/range"
    bench("try", *signs, "--max-overlap", "0.2s", "--at", at, "--", sys.executable, str(program), code=int(any_server))


@pytest.mark.nightly
@pytest.mark.parametrize("how", [signal.SIGINT, signal.SIGKILL])
def test_nothing_remains_of_strikes_that_are_interrupted(how: signal.Signals, tmp_path: Path) -> None:
    need_system("redis-lock")
    signs = ("--leads", "became leader", "--through", "REDIS_URL=redis")
    at = ("--at", "the leader is paused before EVAL GET PEXPIRE")
    command = [sys.executable, "-m", "bench", "try", *signs, *at, "--", sys.executable, str(LOCKS)]
    given = os.environ | {"HERE": str(tmp_path)}
    with subprocess.Popen(command, cwd=ROOT, env=given, stdout=subprocess.PIPE, text=True) as harness:
        assert harness.stdout is not None
        assert any("at 1 injection point" in line for line in harness.stdout)
        assert wait_until(lambda: bool(find_marked(str(tmp_path))), 30)
        folder = Path(find_marked(str(tmp_path))[0].environ()[TRIAL_VARIABLE])
        harness.send_signal(how)
        harness.wait(30)
    assert wait_until(lambda: not find_marked(str(tmp_path)) and not folder.exists(), 10)
