"""Each fault with several steps passes a correct program, and finds the bug that it is for."""

import csv
import json
import sys
from contextlib import closing
from itertools import dropwhile, groupby
from pathlib import Path
from types import SimpleNamespace

import pytest
from msgspec.structs import replace

from bench.errors import BadInputError
from bench.services.probe.failover_measurements import FaultFinding
from bench.services.probe.fault_free_start import observe_start
from bench.services.probe.fault_names import (
    BASIC_FAULTS,
    CUT,
    FAULTS,
    LATE_CRASH,
    LONG_PAUSE,
    PAUSE,
    REQUEST_FAULTS,
    parse_faults,
)
from bench.services.probe.fault_sequence import confirm_exits
from bench.services.probe.judge_findings import FAULT_PHRASES, judge
from bench.services.probe.multi_step_faults import SCRIPTS, FaultScript, run_script
from bench.services.probe.options import plan_probe
from bench.services.workload.leader_observer import Pace
from bench.services.workload.program_replicas import Exit, Replicas
from bench.services.workload.program_spec import Program
from bench.services.workload.replica_setup import find_libfaketime
from tests import ROOT
from tests.helpers.commands import bench
from tests.helpers.needs import need, need_networks
from tests.helpers.try_commands import PROGRAMS
from tests.helpers.try_results import LIMITS, SOUND


def test_every_fault_has_a_name_a_phrase_and_steps() -> None:
    assert FAULTS.keys() == {*BASIC_FAULTS, *SCRIPTS, LATE_CRASH, REQUEST_FAULTS}
    assert FAULTS.keys() - FAULT_PHRASES.keys() == {REQUEST_FAULTS}
    assert parse_faults("partition, hang") == (PAUSE, CUT)
    assert parse_faults("basic,crash") == BASIC_FAULTS
    assert LATE_CRASH in BASIC_FAULTS


def test_options_override_the_keys_of_a_file(tmp_path: Path) -> None:
    path = tmp_path / "service.toml"
    path.write_text('command = "true"\nleads = "won"\ntimeout = "9s"\nmax_overlap = "2s"\nas = "service"')
    (tmp_path / "app.conf").write_text("id={id}")
    trial = plan_probe([str(path)], max_overlap="1s", config=str(tmp_path / "app.conf"))
    assert (trial.limits.patience, trial.limits.overlap) == (9, 1)
    assert (trial.program.leads, trial.program.contained, trial.program.files) == (
        "won",
        False,
        {"app.conf": "id={id}"},
    )
    path.write_text('command = "true"\n[files]\n"../x" = ""')
    with pytest.raises(BadInputError, match="not a plain file name"):
        plan_probe([str(path)])


def test_the_exit_of_a_bystander_counts_only_if_it_happens_again() -> None:
    def seen(*exits: Exit, overlap: float = 0) -> FaultFinding:
        return replace(SOUND, exits=[*exits], overlap=overlap)

    end = Exit(1, 0, "with exit code 1", "timed out")
    assert confirm_exits(iter([seen()]).__next__) == seen()
    assert confirm_exits(iter([seen(end), seen(), seen(end)]).__next__).exits == [end]
    once = confirm_exits(iter([seen(end), seen(overlap=2), seen()]).__next__)
    assert (once.exits, once.unconfirmed_exits, once.overlap) == ([], [end], 2)


def test_a_long_pause_waits_for_the_start_of_a_job() -> None:
    turns = iter([{0}, {0}, set(), {2}, {2}])
    detector = SimpleNamespace(operations=["some"])
    replicas = SimpleNamespace(outputs=[None] * 3, detector=detector, poll_leaders=lambda: next(turns))
    replicas.proxy = SimpleNamespace(open_connections=[])
    replicas.count_accepted = int
    script = FaultScript(replicas, "long-pause", leader=0, timeout=60, ttl=60)
    script.target_fresh_leader()
    assert script.victim == 2

    detector.last_operation_ns = {0: script.began - 1, 1: script.began + 1}
    assert script.list_successors({0, 1}) == [1], "the previous job's replica has not taken over"


def test_the_steps_of_a_long_pause_find_a_leader_that_revives_its_lease(tmp_path: Path) -> None:
    command = (sys.executable, "-S", str(PROGRAMS / "lease_file.py"), "{shared}", "revives")
    program = Program(command=command, operation=r"wrote (?P<token>\d+)")
    with closing(Replicas(program, 2, (), tmp_path)) as replicas:
        replicas.detector.pace = Pace(turn_gap_ns=200_000_000)  # as the first fault of a run finds
        observe_start(replicas, timeout=30, lead_in=0)
        finding = run_script(replicas, LONG_PAUSE, timeout=30, ttl=0.8)
    assert judge(finding, program, LIMITS).wrong
    # An operation after SIGTERM can give the successor a second interval
    leaders = (who for who, _ in groupby(it.who for it in finding.leaderships))
    # The victim's last operation before the pause may be read after the fault began
    successor, revived, *_ = dropwhile(lambda who: who == finding.victim, leaders)
    assert successor != revived == finding.victim


def try_lease(bug: str, faults: str, code: int, *options: str) -> dict:
    program = (sys.executable, "-S", str(PROGRAMS / "lease_file.py"), "{shared}", bug)
    signs = ("--operation", r"wrote (?P<token>\d+)", "--replicas", "2", "--timeout", "8s", "--json")
    done = bench("try", *signs, "-f", faults, *options, "--", *program, code=code)
    found = json.loads(done.stdout)
    assert done.stderr.splitlines()[-1] == f"{found['verdict']}: {found['reason']}"
    return found


@pytest.mark.nightly
def test_a_long_pause_finds_a_leader_that_revives_its_lease(tmp_path: Path) -> None:
    found = try_lease("revives", "long-pause", 1, "-o", str(tmp_path / "timeline.csv"))
    assert found["verdict"] == "FAIL"
    assert [it["fault"] for it in found["faults"]] == ["pause", "long-pause"]
    with (tmp_path / "timeline.csv").open() as file:
        rows = [row for row in csv.DictReader(file) if row["fault"] == "long-pause"]
    old, successor, again, *_ = (who for who, _ in groupby(row["replica"] for row in rows if row["event"] == "lead"))
    assert old == again != successor


@pytest.mark.nightly
def test_a_correct_lease_passes() -> None:
    found = try_lease("none", "crash,long-pause,follower-crash,follower-pause,staggered-start", 0)
    assert [it["verdict"] for it in found["faults"]] == ["PASS"] * 6


@pytest.mark.nightly
@pytest.mark.parametrize(("bug", "verdict"), [("none", "PASS"), ("wall-clock", "FAIL")])
def test_a_clock_jump_finds_a_lease_on_the_wall_clock(bug: str, verdict: str) -> None:
    need("cc")
    if find_libfaketime() is None:
        pytest.skip("apt install libfaketime")
    found = try_lease(bug, "clock-back", int(verdict == "FAIL"))
    assert [it["verdict"] for it in found["faults"]] == ["PASS", verdict]


@pytest.mark.nightly
def test_healthy_etcd_passes() -> None:
    need("etcd")
    need_networks()
    faults = "pause,partition,follower-partition,majority-loss"
    found = json.loads(bench("try", "--json", "-f", faults, str(ROOT / "bench/docs/services/etcd.toml")).stdout)
    assert [it["split_brain_s"] for it in found["faults"]] == [0] * 4
