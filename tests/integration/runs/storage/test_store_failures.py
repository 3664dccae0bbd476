"""The store reads older and mixed runs, survives a full disk and damage, and trusts no run from someone else."""

import gzip
import os
import re
import signal
import subprocess
import sys
from pathlib import Path
from random import Random

import msgspec
import pytest

from bench.errors import BadInputError
from bench.report.data.load import load_results
from bench.report.text.terminal_summary import summary_table
from bench.runs.storage.reader import read_events, read_rows, stored_events
from bench.trial.row import COLUMNS, SystemTrial, Trial
from tests import ROOT
from tests.helpers.commands import COMMAND, bench
from tests.helpers.fake_runs import grid, make_trial, write_run
from tests.helpers.in_process import invoke
from tests.helpers.stored_runs import SMALL, cut_off
from tests.helpers.stored_runs import run as run
from tests.helpers.stored_runs import whole as whole
from tests.helpers.waiting import wait_until

DAMAGES = 60  # of each file


@pytest.mark.parametrize("others", [[], grid()[:8]], ids=["alone", "beside algorithms"])
def test_a_real_system_leaves_empty_what_it_cannot_fill(tmp_path: Path, others: list[Trial]) -> None:
    columns = {name: getattr(make_trial(0), name) for name in ("run", "verdict", "violations", "overlap_s", "n")}
    systems = [
        SystemTrial(
            **columns, engine="systems", algorithm="etcd", trial=100 + rep, seed=rep, rep=rep, fault="none", stop="settled",
            faults_planned=0, faults_fired=0, leaderless_s=0.3, elect_s=0.2, agree_s=0.1, version="3.4.23", requests=100,
        )
        for rep in range(4)
    ]  # fmt: skip
    folder = write_run(tmp_path / "run", [])
    write_table(folder, [*others, *systems])
    assert read_rows(folder) == [*others, *systems]
    results = load_results(folder)
    assert results.trials["messages"].isna().sum() == 4
    assert not results.trials["broken"].any()
    assert results.summary.loc[("etcd", "none", 8), "latency"] == pytest.approx(0.3)
    assert "Which election should my service use?" not in str(summary_table(folder).caption), "no fault was tried"


LIMITED = """
import resource, signal, sys
from bench.__main__ import main
limit, signal_does = map(int, sys.argv[1:3])
del sys.argv[1:3]
signal.signal(signal.SIGXFSZ, signal_does)
resource.setrlimit(resource.RLIMIT_FSIZE, (limit, limit))
main()
"""
FULL, KILLED = int(signal.SIG_IGN), int(signal.SIG_DFL)  # what SIGXFSZ does to a command that writes beyond the limit


def bench_on_a_small_disk(limit: int, signal_does: int, *words: str) -> subprocess.CompletedProcess[str]:
    """A command that can write no file beyond `limit` bytes: it gets an error, or is killed in the middle of the write."""
    command = [sys.executable, "-c", LIMITED, str(limit), str(signal_does), *words]
    # In its usual place, Python would keep half of each module that it compiles under the limit
    environment = {**os.environ, "PYTHONPYCACHEPREFIX": os.devnull}
    return subprocess.run(command, capture_output=True, text=True, cwd=ROOT, env=environment, timeout=120, check=False)


def test_a_disk_that_is_full_for_a_moment_costs_one_trial(whole: Path, tmp_path: Path) -> None:
    """The limit is such that half of a row still fits."""
    rows = (whole / "trials.csv").read_bytes().splitlines(keepends=True)
    limit = len(b"".join(rows[:20])) + len(rows[20]) // 2
    failed = bench_on_a_small_disk(limit, FULL, *SMALL, str(tmp_path / "run"))
    assert failed.returncode == 3
    told = failed.stderr.splitlines()[-1]
    assert told.startswith(f"election-bench: the harness failed: cannot write '{tmp_path / 'run' / 'trials.csv'}'")
    assert "run --resume" in told
    assert len(read_rows(tmp_path / "run")) == 19
    assert (tmp_path / "run" / "trials.csv").read_bytes() == b"".join(rows[:20])
    bench("run", "--resume", "--no-report", "-o", str(tmp_path / "run"))
    assert (tmp_path / "run" / "trials.csv").read_bytes() == (whole / "trials.csv").read_bytes()


@pytest.fixture
def hostile(run: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """A run that names a module which must not be imported, instead of Ring, wherever an algorithm is named."""
    source = (ROOT / "algorithms" / "ring" / "ring.py").read_text()
    (tmp_path / "evil.py").write_text(source)
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.delitem(sys.modules, "evil", raising=False)
    for name in ("trials.csv", "manifest.json"):
        text = (run / name).read_text().replace('"ring"', '"evil:Ring"').replace(",ring,", ",evil:Ring,")
        (run / name).write_text(text)
    for path in (run / "events").iterdir():
        path.write_bytes(gzip.compress(gzip.decompress(path.read_bytes()).replace(b'"ring"', b'"evil:Ring"')))
    return run


@pytest.mark.usefixtures("few_figures")
def test_what_a_stored_run_names_is_not_imported(hostile: Path, tmp_path: Path) -> None:
    trials = [read_events(hostile, trial) for trial in stored_events(hostile)]
    trial, *_ = [log.trial for log in trials if log.scenario.algorithm == "evil:Ring"]
    out = [str(tmp_path / f"trial.{form}") for form in ("svg", "html", "json", "log", "txt")]
    (tmp_path / "mine.html").write_text("mine")
    (hostile / "report.html").symlink_to(tmp_path / "mine.html")
    for words in (
        ("report", str(hostile)),
        ("compare", str(hostile), str(hostile)),
        *(("trace", str(hostile), str(trial), "-o", path) for path in out),
    ):
        assert invoke(*words).exit_code == 0, words
    assert (tmp_path / "mine.html").read_text() == "mine", "a report is not written through a link"
    for words, names in (
        (("replay", str(hostile), "0"), "evil:Ring"),
        (("replay", str(hostile)), "evil:Ring,bully"),
        (("run", "--resume", "-o", str(hostile)), "evil:Ring,bully"),
    ):
        refused = invoke(*words).exception
        assert isinstance(refused, BadInputError)
        assert str(refused).endswith(f"add -a {names}")
    assert "evil" not in sys.modules
    assert invoke("replay", str(hostile), "0", "-a", "evil:Ring,bully").exit_code == 0
    assert "evil" in sys.modules


@pytest.mark.parametrize("link", ["figures", "events", "trials.csv", "kinds.csv", "manifest.json"])
def test_nothing_is_written_through_a_link(run: Path, tmp_path: Path, link: str) -> None:
    """Each leads to a copy of what it replaces, which must stay as it is; `events` and `figures` are then refused."""
    if link != "figures":
        cut_off(run, 30)
    (run / "figures").mkdir()
    outside = tmp_path / "outside"
    (run / link).rename(outside)
    (run / link).symlink_to(outside)
    files = [outside] if outside.is_file() else list(outside.iterdir())
    before = {path: path.read_bytes() for path in files}
    done = invoke("report", str(run)) if link == "figures" else invoke("run", "--resume", "--no-report", "-o", str(run))
    if link in ("figures", "events"):
        assert str(done.exception).startswith(f"'{run / link}' is a symbolic link")
    else:
        assert done.exit_code == 0
        assert not (run / link).is_symlink()
    assert {path: path.read_bytes() for path in ([outside] if outside.is_file() else outside.iterdir())} == before


def test_a_damaged_run_can_be_finished_without_the_damaged_lines(whole: Path, run: Path) -> None:
    for name in ("trials.csv", "kinds.csv", "events/0.jsonl.gz"):
        data = (run / name).read_bytes()
        half = len(data) // 2 if name.endswith(".gz") else data.index(b"\n", len(data) // 2) + 1
        (run / name).write_bytes(data[:half] + b'"\0' + data[half + 2 :])
    for name in ("trials.csv", "kinds.csv"):
        said = bench("run", "--resume", "--no-report", "-o", str(run), code=2).stderr
        found = re.search(rf"cannot read '{run / name}': line (\d+): it is damaged: .*; nothing was written", said)
        assert found, said
        lines = (run / name).read_bytes().splitlines(keepends=True)
        del lines[int(found[1]) - 1]
        (run / name).write_bytes(b"".join(lines))
    bench("run", "--resume", "--no-report", "-o", str(run))
    assert {row.trial: row for row in read_rows(run)} == {row.trial: row for row in read_rows(whole)}


def write_table(folder: Path, rows: list[Trial | SystemTrial], without: tuple[str, ...] = ()) -> None:
    """Write `trials.csv` as an older version did, which had not yet the columns of `without`."""
    columns = [column for column in COLUMNS if column not in without]
    cells = [
        ["" if (value := getattr(row, column, None)) is None else f'"{value}"' for column in columns] for row in rows
    ]
    (folder / "trials.csv").write_text("\n".join([",".join(columns), *map(",".join, cells), ""]))


@pytest.mark.usefixtures("few_figures")
def test_columns_that_an_older_run_lacks_are_empty(tmp_path: Path) -> None:
    new = ("churn", "host", "load", *(name for name in SystemTrial.__struct_fields__ if not hasattr(Trial, name)))
    folder = write_run(tmp_path / "old", [])
    write_table(folder, [msgspec.structs.replace(row, churn=None) for row in grid()], new)
    (folder / "manifest.json").write_text('{"schema": 1, "run": "old"}')
    trials = load_results(folder).trials
    assert len(trials) == len(grid())
    assert (trials[["host", "version"]] == "").all(axis=None)
    assert trials[["churn", "load", "stale_s", "acked_lost"]].isna().all(axis=None)
    assert load_results(folder).summary["messages"].notna().all()


def damage(data: bytes, rng: Random) -> bytes:
    """The same with a byte changed, or a few of them gone, new, or zero; or without its end."""
    at, some = rng.randrange(len(data)), rng.randrange(1, 40)
    changed = bytes([data[at] ^ 1 << rng.randrange(8)]) + data[at + 1 :]
    ends = (changed, data[at + some :], rng.randbytes(some) + data[at:], bytes(some) + data[at + some :], b"")
    return data[:at] + rng.choice(ends)


@pytest.mark.nightly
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


@pytest.mark.nightly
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
    assert {path.name for path in run.rglob(".*")} <= {".summary.csv"}


@pytest.mark.nightly
def test_a_second_command_on_a_run_in_progress_is_refused(tmp_path: Path) -> None:
    folder = tmp_path / "run"
    words = (
        "run",
        "--profile",
        "pipes",
        "-a",
        "ring",
        "-n",
        "3",
        "-t",
        "2000",
        "-f",
        "none",
        "--delta",
        "50ms",
        "--no-report",
        "-o",
    )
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
