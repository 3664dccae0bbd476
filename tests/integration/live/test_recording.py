"""`live -o DIR` keeps its trials, however it is ended."""

import json
import os
import pty
import signal
import subprocess
import sys
from pathlib import Path
from urllib.request import urlopen

import psutil

from bench.runs.storage.reader import read_rows
from tests import ROOT
from tests.helpers.nightly import parametrize
from tests.helpers.waiting import wait_until


def heed_signals() -> None:
    """Undo `nohup` and a shell's `&`, under which the tests themselves may run."""
    for one in (signal.SIGHUP, signal.SIGINT, signal.SIGQUIT):
        signal.signal(one, signal.SIG_DFL)


class Recording:
    """The command in a process group of its own, with a terminal as its output, and one crash."""

    def __init__(self, out: Path) -> None:
        terminal, theirs = pty.openpty()
        words = [sys.executable, "-m", "bench", "live", "bully", "-n", "3", "--no-browser", "-o", str(out)]
        self.command = subprocess.Popen(
            words, stdout=theirs, stderr=theirs, cwd=ROOT, start_new_session=True, preexec_fn=heed_signals
        )
        os.close(theirs)
        self.terminal = os.fdopen(terminal)
        self.address = self.terminal.readline().strip()
        self.views = urlopen(f"{self.address}views", timeout=30)
        self.wait_for(lambda view: view["leaders"] == [3])
        self.wish("crash")
        self.wait_for(lambda view: view["leaders"] == [2])

    def wish(self, what: str) -> None:
        urlopen(f"{self.address}wish", json.dumps({"what": what}).encode()).close()

    def wait_for(self, is_wanted) -> None:
        views = (json.loads(line.removeprefix(b"data: ")) for line in self.views if line.strip())
        next(filter(is_wanted, views))

    def end(self, how: int) -> int:
        processes = psutil.Process(self.command.pid).children(recursive=True)
        os.killpg(self.command.pid, how)
        code = self.command.wait(timeout=60)
        self.views.close()
        self.terminal.close()
        assert psutil.wait_procs(processes, timeout=5)[1] == []
        return code


@parametrize("how", [signal.SIGTERM], nightly=[signal.SIGINT, signal.SIGQUIT])
def test_a_signal_to_the_whole_group_keeps_the_trial(tmp_path: Path, how: int) -> None:
    assert Recording(tmp_path / "run").end(how) == 0
    assert [(row.faults_fired, row.leader) for row in read_rows(tmp_path / "run")] == [(1, 2)]


def test_a_closed_terminal_keeps_the_trial(tmp_path: Path) -> None:
    recording = Recording(tmp_path / "run")
    recording.terminal.close()
    recording.end(signal.SIGHUP)
    assert [(row.faults_fired, row.leader) for row in read_rows(tmp_path / "run")] == [(1, 2)]


@parametrize("stage", ["is stored"], nightly=["stops"])
def test_an_interrupt_just_after_new_election_keeps_the_trial(tmp_path: Path, stage: str) -> None:
    recording = Recording(tmp_path / "run")
    recording.wish("real")
    if stage == "is stored":
        wait_until((tmp_path / "run").exists, "the run")
    assert recording.end(signal.SIGINT) == 0
    assert read_rows(tmp_path / "run")[0].faults_fired == 1
