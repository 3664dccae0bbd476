"""In a whole `try`, each fault with several steps passes a correct program, and finds the bug that it is for."""

import csv
import json
import sys
from itertools import groupby
from pathlib import Path

import pytest

from bench.services.workload.replica_setup import find_libfaketime
from tests import ROOT
from tests.helpers.commands import bench
from tests.helpers.needs import need, need_networks
from tests.helpers.try_commands import PROGRAMS


def try_lease(bug: str, faults: str, code: int, *options: str) -> dict:
    program = (sys.executable, "-S", str(PROGRAMS / "lease_file.py"), "{shared}", bug)
    signs = ("--operation", r"wrote (?P<token>\d+)", "--replicas", "2", "--timeout", "8s", "--json")
    done = bench("try", *signs, "-f", faults, *options, "--", *program, code=code)
    found = json.loads(done.stdout)
    assert done.stderr.splitlines()[-1] == f"{found['verdict']}: {found['reason']}"
    return found


def test_a_long_pause_finds_a_leader_that_revives_its_lease(tmp_path: Path) -> None:
    found = try_lease("revives", "long-pause", 1, "-o", str(tmp_path / "timeline.csv"))
    assert found["verdict"] == "FAIL"
    assert [it["fault"] for it in found["faults"]] == ["pause", "long-pause"]
    with (tmp_path / "timeline.csv").open() as file:
        rows = [row for row in csv.DictReader(file) if row["fault"] == "long-pause"]
    old, successor, again, *_ = (who for who, _ in groupby(row["replica"] for row in rows if row["event"] == "lead"))
    assert old == again != successor


def test_a_correct_lease_passes() -> None:
    found = try_lease("none", "crash,long-pause,follower-crash,follower-pause,staggered-start", 0)
    assert [it["verdict"] for it in found["faults"]] == ["PASS"] * 6


@pytest.mark.parametrize(("bug", "verdict"), [("none", "PASS"), ("wall-clock", "FAIL")])
def test_a_clock_jump_finds_a_lease_on_the_wall_clock(bug: str, verdict: str) -> None:
    need("cc")
    if find_libfaketime() is None:
        pytest.skip("apt install libfaketime")
    found = try_lease(bug, "clock-back", int(verdict == "FAIL"))
    assert [it["verdict"] for it in found["faults"]] == ["PASS", verdict]


def test_healthy_etcd_passes() -> None:
    need("etcd")
    need_networks()
    faults = "pause,partition,follower-partition,majority-loss"
    found = json.loads(bench("try", "--json", "-f", faults, str(ROOT / "bench/docs/services/etcd.toml")).stdout)
    assert [it["split_brain_s"] for it in found["faults"]] == [0] * 4
