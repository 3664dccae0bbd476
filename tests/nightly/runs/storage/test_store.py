"""The store loses nothing to a kill in the middle of a write, a second command, or random damage."""

import signal
import subprocess
from pathlib import Path
from random import Random

import pytest

from bench import BadInputError
from bench.report.data.load import load_results
from bench.runs.storage.reader import read_events, read_rows
from tests import ROOT
from tests.core.runs.storage.test_store import cut_off
from tests.core.runs.storage.test_store import run as run
from tests.core.runs.storage.test_store import whole as whole
from tests.helpers.commands import COMMAND, bench
from tests.helpers.waiting import wait_until
from tests.integration.runs.storage.test_store import FULL, KILLED, bench_on_a_small_disk

DAMAGES = 60  # of each file


def damage(data: bytes, rng: Random) -> bytes:
    """The same with a byte changed, or a few of them gone, new, or zero; or without its end."""
    at, some = rng.randrange(len(data)), rng.randrange(1, 40)
    changed = bytes([data[at] ^ 1 << rng.randrange(8)]) + data[at + 1 :]
    ends = (changed, data[at + some :], rng.randbytes(some) + data[at:], bytes(some) + data[at + some :], b"")
    return data[:at] + rng.choice(ends)


@pytest.mark.parametrize("name", ["manifest.json", "trials.csv", "kinds.csv", "events/0.jsonl.gz"])
def test_damage_costs_what_it_hit_and_no_more(whole: Path, run: Path, name: str) -> None:
    original, rng, refused = (whole / name).read_bytes(), Random(name), list[str]()
    rows = (whole / "trials.csv").read_bytes().splitlines(keepends=True)[1:]
    for _ in range(DAMAGES):
        (run / name).write_bytes(damage(original, rng))
        intact = set((run / "trials.csv").read_bytes().splitlines(keepends=True)).intersection(rows)
        try:
            assert len(load_results(run).trials) >= len(intact)
            read_events(run, 0)
        except BadInputError as error:
            refused.append(str(error))
    assert all(said.startswith((f"cannot read '{run / name}': ", f"'{run}' has schema ")) for said in refused)
    assert not any("\n" in said for said in refused)
    assert len(refused) < DAMAGES / 4 or name not in ("trials.csv", "kinds.csv")


@pytest.mark.parametrize("blow", [FULL, KILLED], ids=["disk full", "killed"])
def test_a_resume_that_cannot_rewrite_a_table_loses_no_row(whole: Path, run: Path, blow: int) -> None:
    size = cut_off(run, 30)
    failed = bench_on_a_small_disk(size // 2, blow, "run", "--resume", "--no-report", "-o", str(run))
    assert failed.returncode == (-signal.SIGXFSZ if blow == KILLED else 3)
    if blow == FULL:
        assert (
            failed.stderr
            == f"election-bench: the harness failed: cannot write '{run / 'trials.csv'}': File too large\n"
        )
    assert len(read_rows(run)) == 29
    bench("run", "--resume", "--no-report", "-o", str(run))
    assert (run / "trials.csv").read_bytes() == (whole / "trials.csv").read_bytes()
    assert (run / "kinds.csv").read_bytes() == (whole / "kinds.csv").read_bytes()
    assert not [path for path in run.rglob("*") if path.name.startswith(".")]


def test_a_second_command_on_a_run_in_progress_is_refused(tmp_path: Path) -> None:
    folder = tmp_path / "run"
    words = ("run", "-a", "ring", "-n", "3", "-t", "2000", "-f", "none", "--delta", "50ms", "--no-report", "-o")
    first = subprocess.Popen([*COMMAND, *words, str(folder)], cwd=ROOT, stderr=subprocess.DEVNULL)
    try:
        wait_until(lambda: (folder / "events" / "0.jsonl.gz").exists() and len(read_rows(folder)) >= 3, "three rows")
        # Paused, it holds the run for as long as the other commands take
        first.send_signal(signal.SIGSTOP)
        for second in (("run", "--resume", "--no-report", "-o", str(folder)), ("report", str(folder))):
            said = f"election-bench: '{folder}' is in use: another command writes to it; wait until that ends\n"
            assert bench(*second, code=2).stderr == said
        assert "is not a run" not in bench("trace", str(folder), "0").stderr, "a command that only reads may go on"
    finally:
        first.terminate()
        first.send_signal(signal.SIGCONT)
        first.wait(60)
    lines = (folder / "trials.csv").read_bytes().splitlines()[1:]
    assert len(read_rows(folder)) == len(lines)
