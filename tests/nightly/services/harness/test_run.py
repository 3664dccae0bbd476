"""A run through etcd and Redis as users start it, after which no process remains."""

import csv
import os
import re
import subprocess
import sys
from contextlib import suppress
from pathlib import Path

import psutil

from tests import ROOT
from tests.helpers.needs import need_networks, need_system

LOCKS = ("etcd-lease", "redis-lock")
STRUCK = re.compile(r"(?:leader-crash: crash|pause:leader,for=6s: pause) (\d) \(leader\) after 0\.0")


def run_to_the_end(command: list[str], log: Path) -> tuple[int, list[str]]:
    """Run a command; returns its exit code, and the processes that it leaves behind, which are killed.

    It prints to a file: whoever reads from a pipe waits until the last of these processes has ended.
    """
    mark, found = f"ELECTION_BENCH_TEST_{os.getpid()}", []
    with log.open("w") as file:
        done = subprocess.run(command, stdout=file, stderr=file, cwd=ROOT, env=os.environ | {mark: "1"}, timeout=300)
    for process in psutil.process_iter():
        with suppress(psutil.Error):
            if (
                mark in process.environ() and process.status() != psutil.STATUS_ZOMBIE
            ):  # inherited, wherever it has gone
                found.append(process)
    _, left = psutil.wait_procs(found, 2)  # Python's own helpers end when they notice that the command has
    for process in left:
        process.kill()
    return done.returncode, [*map(str, left)]


def test_a_process_that_is_left_behind_is_named(tmp_path: Path) -> None:
    code, left = run_to_the_end(["sh", "-c", "setsid sleep 100 & echo $!"], tmp_path / "log")
    assert (code, len(left)) == (0, 1)
    assert f"pid={(tmp_path / 'log').read_text().strip()}, " in left[0]


def test_a_run_proves_its_strikes_and_leaves_no_process(tmp_path: Path) -> None:
    for name in LOCKS:
        need_system(name)
    words = ("-a", ",".join(LOCKS), "-n", "3", "-f", "leader-crash,pause:leader", "-t", "2", "--no-report")
    command = [sys.executable, "-m", "bench", "run", *words, "-o", str(tmp_path / "run")]
    code, left = run_to_the_end(command, tmp_path / "log")
    assert not left, "\n".join(left)
    assert code == 0, (tmp_path / "log").read_text()
    with (tmp_path / "run" / "trials.csv").open() as file:
        rows = list(csv.DictReader(file))
    assert len(rows) == 8
    for row in rows:
        struck = STRUCK.match(row["fault_log"])
        assert struck, row
        assert row["verdict"] == "elected", row
        assert int(row["leader"]) != int(struck[1]) + 1, row  # a successor proves that the strike was real


GULLIBLE = '''"""A leader that believes what its server says, also if the others have left that server behind."""

import math
import time
from contextlib import suppress

from bench.services.adapters.recipes.etcd_lease import EtcdLease


class Gullible(EtcdLease):
    def contend(self) -> None:
        from etcd3gw import Etcd3Client
        from etcd3gw.exceptions import Etcd3Exception
        from etcd3gw.utils import _encode

        client = Etcd3Client(self.host, self.port, timeout=1)
        lock = client.lock(self.key, ttl=3)
        while not self.try_acquire(lock):
            time.sleep(0.2)
        question = {"key": _encode(lock.key), "serializable": True}  # etcd answers from its own memory
        while True:
            kept = client.post(client.get_url("/kv/range"), json=question).get("kvs")
            if not kept or kept[0]["lease"] != str(lock.lease.id):
                break
            self.lead(until=math.inf)
            with suppress(Etcd3Exception):
                lock.refresh()
            time.sleep(0.5)
        self.lost()
'''


def test_who_believes_a_server_that_was_left_behind_leads_beside_the_next_one(tmp_path: Path) -> None:
    need_system("etcd-lease")
    need_networks()
    (tmp_path / "gullible.py").write_text(GULLIBLE)
    words = ("-a", f"{tmp_path}/gullible.py:Gullible,etcd-lease", "-n", "3", "-f", "service-split", "-t", "1")
    command = [sys.executable, "-m", "bench", "run", *words, "--no-report", "-o", str(tmp_path / "run")]
    code, left = run_to_the_end(command, tmp_path / "log")
    assert not left, "\n".join(left)
    assert code == 0, (tmp_path / "log").read_text()
    with (tmp_path / "run" / "trials.csv").open() as file:
        overlap = {row["algorithm"]: float(row["overlap_s"]) for row in csv.DictReader(file)}
    assert overlap.pop("etcd-lease") == 0
    assert min(overlap.values()) > 0.5
