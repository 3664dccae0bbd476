"""What is said of a service: a sentence for each thing that may be wrong, and files that hold none of its output."""

import math
from typing import Any

import msgspec
import pytest

from bench.services.probe.effects import Effect
from bench.services.probe.failover_measurements import (
    IsolatedWork,
    LateOperations,
    LogLine,
    OutdatedToken,
    ReusedToken,
    SplitBrain,
    StaleLeader,
)
from bench.services.probe.fault_names import NO_FAULT
from bench.services.probe.judge_findings import (
    Judgement,
    Limits,
    effective_resolution,
    format_overlap,
    format_success,
    format_timeline,
    judge,
)
from bench.services.workload.leader_observer import Pace
from bench.services.workload.program_replicas import Program
from tests.helpers.try_results import LIMITS, SOUND

PROGRAM = Program(command=["worker"], leads="leads", stops="lost it")

RIVALS = SplitBrain(old=0, new=1, victim_kept_leading=True, since=3.0, in_partition=True, until=5.0, claimed=2.0)
STALE = StaleLeader(old=0, old_term=2, new=1, new_term=3, duration=2, stepped_down=True)
OUTDATED = OutdatedToken(old=0, token=5, new=1, highest=6, count=40, duration=1)


def two(**changes: Any) -> dict[str, Any]:
    """The changes of a finding in which two copies led."""
    split_brain = msgspec.structs.replace(RIVALS, **changes)
    return {"overlap": 2, "split_brain": split_brain, "observed": 9 if split_brain.until else 5}


@pytest.mark.parametrize(
    ("changes", "says"),
    [
        ({}, ""),
        (two() | {"waited": 5.0}, "waits 5.0 s for a reply"),
        (two(until=None), "no local lease deadline"),
        (two(until=None) | {"never_logged_stop": True}, "silently"),
        (two(stale=7, accepted=3), "would accept 3 of them"),
        (two(until=None, stale=7, in_partition=False), "stopped it, unless it took the lock anew."),
        (two(until=None, stale=7), "stopped it.\n"),  # it could not take the lock in the partition
        (two(stale=7), "7 operations after replica 2 took over."),  # it sends no tokens
        (
            two(old=1, new=0, victim_kept_leading=False),
            "Then replica 2 led until 5.0 s, beside replica 1 from 3.0 s on",
        ),
        ({"fault": "rolling update", "gap": 3.0}, ""),
        ({"gap": 9.0, "missing": Effect.STOPPED}, ""),  # the real leader may still lead
        (two() | {"missing": Effect.STOPPED}, "Split brain for at least 2.0 s"),
        ({"gap": 5.1}, "no leader for 5.1 s; --max-failover is 5 s"),
        ({"gap": 30.0, "final_gap": 30.0}, "no leader for 30.0 s, until"),
        ({"failover": None, "gap": 0.0}, ""),  # it keeps its lock, and nothing is wrong with that
        ({"fault": "SIGTERM", "force_killed": True}, "still ran 10 s later"),
        ({"isolated_work": IsolatedWork(0, 1, 8)}, "began work after 8.0 s of isolation"),
        ({"returned": False}, "never led again"),
        ({"reused": ReusedToken(1, 3, 0, 5)}, "would reject the operations of replica 2"),
        ({"reused": ReusedToken(1, 5, 0, 5)}, "could not tell them apart"),
        (two() | {"force_killed": True}, "Split brain"),
        ({"fault": NO_FAULT, "gap": 9.0}, "No fault had been injected"),
        (two() | {"fault": NO_FAULT}, "with no fault active"),
        ({"stale_leader": STALE}, ""),
        ({"stale_leader": msgspec.structs.replace(STALE, stepped_down=False)}, "Stale leader for 2.0 s"),
        ({"outdated": OUTDATED}, "token 5 after replica 2 had used token 6"),
        ({"outdated": msgspec.structs.replace(OUTDATED, duration=0.02)}, ""),  # it noticed at once
    ],
)
def test_a_sentence_says_what_is_wrong(changes: dict[str, Any], says: str) -> None:
    verdict = judge(msgspec.structs.replace(SOUND, **changes), PROGRAM, LIMITS)
    assert says in verdict.wrong
    assert bool(verdict.wrong) == bool(says)
    assert verdict.doubt == ""


@pytest.mark.parametrize("until", [5.0, None], ids=["steps-down", "outlasts-the-observation"])
@pytest.mark.parametrize(("tolerated", "outcome"), [(None, "INCONCLUSIVE"), (1.0, "FAIL")])
def test_a_claim_without_work_fails_only_beyond_a_limit(
    until: float | None, tolerated: float | None, outcome: str
) -> None:
    finding = msgspec.structs.replace(SOUND, fault="hang", **two(worked=False, until=until, in_partition=False))
    verdict = judge(finding, PROGRAM, msgspec.structs.replace(LIMITS, overlap=tolerated))
    assert verdict.outcome == outcome
    assert f"for {'' if until else 'at least '}2.0 s" in verdict.wrong + verdict.doubt


@pytest.mark.parametrize(("tolerated", "outcome"), [(None, "INCONCLUSIVE"), (0.5, "INCONCLUSIVE"), (2, "PASS")])
def test_an_operation_after_the_successors_first_passes_only_within_a_limit(
    tolerated: float | None, outcome: str
) -> None:
    finding = msgspec.structs.replace(SOUND, late=LateOperations(0, 1, count=2, duration=1))
    assert judge(finding, PROGRAM, msgspec.structs.replace(LIMITS, overlap=tolerated)).outcome == outcome


@pytest.mark.parametrize(("command", "is_raft"), [("env SELF={address} ./manager", False), ("./raft {peers:1}", True)])
def test_advice_fits_the_program(command: str, is_raft: bool) -> None:
    program = Program(command=command.split(), leads="leads")
    advice = " ".join(judge(msgspec.structs.replace(SOUND, **two(worked=False)), program, LIMITS).advice)
    assert "--operation" in advice
    assert "import" not in advice
    assert ("Raft" in advice) == is_raft


def test_a_doubt_needs_more_than_a_busy_machine_causes() -> None:
    finding = msgspec.structs.replace(SOUND, **two(worked=False) | {"overlap": 0.3})
    assert judge(finding, PROGRAM, LIMITS).doubt
    assert judge(msgspec.structs.replace(finding, max_stall=0.2), PROGRAM, LIMITS) == Judgement()


@pytest.mark.parametrize(("fault", "fails"), [("hang", False), ("cut off", True)])
def test_rare_operations_fail_if_one_cannot_have_had_the_lock(fault: str, fails: bool) -> None:
    finding = msgspec.structs.replace(
        SOUND, fault=fault, pace=Pace(is_ambiguous=True), **two(in_partition=fault == "cut off")
    )
    verdict = judge(finding, PROGRAM, LIMITS)
    assert (verdict.is_split_brain, "two for 2.0 s after it" in verdict.doubt) == (fails, not fails)


def test_nobody_can_tell_whether_a_leader_that_tried_again_worked() -> None:
    verdict = judge(msgspec.structs.replace(SOUND, pause=6.0), PROGRAM, LIMITS)
    assert verdict.wrong == ""
    assert "almost no CPU time for 6.0 s" in verdict.doubt


@pytest.mark.parametrize("changes", [two(), {"stale_leader": STALE}])
@pytest.mark.parametrize(("tolerated", "fails"), [(1.0, True), (3.0, False)])
def test_users_set_the_overlap_that_they_tolerate(changes: dict[str, Any], tolerated: float, fails: bool) -> None:
    limits = msgspec.structs.replace(LIMITS, overlap=tolerated)
    verdict = judge(msgspec.structs.replace(SOUND, ended=9, **changes), PROGRAM, limits)
    assert (bool(verdict.wrong), verdict.doubt) == (fails, "")


@pytest.mark.parametrize(
    "changes", [two(until=None), two(), {"stale_leader": msgspec.structs.replace(STALE, stepped_down=False)}]
)
def test_an_overlap_that_did_not_end_by_itself_is_not_known_to_be_tolerable(changes: dict[str, Any]) -> None:
    limits = msgspec.structs.replace(LIMITS, overlap=15)
    assert "still led" in judge(msgspec.structs.replace(SOUND, **changes), PROGRAM, limits).doubt


@pytest.mark.parametrize(
    "changes",
    [
        {"fault": "hang"},
        {"pace": Pace(takes_turns=True, is_ambiguous=True)},
        {"late": LateOperations(0, 1, count=1, duration=0)},
        two(worked=False) | {"pace": Pace(takes_turns=True)},
        {"isolated_work": IsolatedWork(0, 1, 8), "bypasses": ["db:1"]},
    ],
)
def test_no_limit_is_suggested_that_would_accept_a_job_without_its_lock(changes: dict[str, Any]) -> None:
    jobs = Program(command=["worker"], operation="started", stops="done")
    verdict = judge(msgspec.structs.replace(SOUND, **changes), jobs, LIMITS)
    assert verdict.outcome == "INCONCLUSIVE"
    assert "--max-overlap" not in repr(verdict)


def test_the_timeline_shows_a_late_violation() -> None:
    lines = [LogLine(second, 1, f"job {second}") for second in range(40)]
    found = msgspec.structs.replace(SOUND, log_lines=lines, isolated_work=IsolatedWork(0, 1, 30))
    assert any(line.endswith("job 30") for line in format_timeline(found))


@pytest.mark.parametrize(
    ("changes", "text"),
    [
        (two(), "2.0 s"),
        (two(until=None, in_partition=False), "> 2.0 s"),
        (two(until=None, in_partition=False) | {"observed": 9}, "2.0 s"),  # the other one stepped down
        (two() | {"ended": 5.0}, "> 2.0 s"),  # it was let back
        (two(in_partition=False) | {"ended": 2.0}, "2.0 s"),  # it began after the partition, and ended by itself
        ({}, "—"),
    ],
)
def test_a_time_that_only_the_trial_ended_was_longer(changes: dict[str, Any], text: str) -> None:
    found = msgspec.structs.replace(SOUND, **({"ended": 9.0} | changes))
    assert format_overlap(found, 0.2) == text


@pytest.mark.parametrize(
    ("program", "has_service", "says"),
    [
        (PROGRAM, False, "Logs cannot show"),
        (Program(command=["x"], ask="http://{address}/"), False, "Answers cannot show"),
        (Program(command=["x"]), True, "loses its data"),
    ],
)
def test_all_is_well_as_far_as_it_was_seen(program: Program, has_service: bool, says: str) -> None:
    assert says in format_success(program, has_service)


def test_without_a_limit_any_time_without_a_leader_is_right() -> None:
    assert judge(msgspec.structs.replace(SOUND, gap=29), PROGRAM, Limits(90, math.inf, 0.2)) == Judgement()


def test_a_verdict_says_which_overlaps_a_busy_machine_may_have_hidden() -> None:
    findings = [SOUND, msgspec.structs.replace(SOUND, max_stall=0.45)]
    least = effective_resolution(findings, PROGRAM, 0.2)
    assert round(least, 1) == 0.7
    assert effective_resolution([SOUND], PROGRAM, 0.2) == 0.2
    # The kernel knows when each act came
    assert effective_resolution(findings, Program(command=["x"]), 0.05) == 0.05


def test_the_timeline_escapes_what_a_replica_printed() -> None:
    assert format_timeline(SOUND)[1] == r"     3.0 s  replica 2: leads, \x1b[1mpassword=secret"
