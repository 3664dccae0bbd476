"""What a person sees of a run: the time that is left, plain lines in a pipe, a bar that keeps to its line on a terminal."""

import fcntl
import json
import os
import pty
import re
import struct
import subprocess
import termios
from pathlib import Path
from types import SimpleNamespace

import pytest

from bench._support.host.info import count_cores, cpu_name
from bench.commands.progress import MIN_ANNOUNCED_S, Progress, forecast, format_duration
from bench.engines.processes.engine import CPU_SECONDS_PER_NODE
from bench.runs.options.settings import choose_settings, make_settings
from bench.runs.plan.duration_estimate import Estimate, predict_report, read_pace
from bench.runs.plan.time_budget import TimeBudget
from bench.runs.plan.trial_numbering import Schedule
from tests import ROOT
from tests.helpers.commands import COMMAND, bench
from tests.helpers.in_process import succeed

RUN = ("run", "--profile", "pipes", "-a", "bully,chang_roberts", "-n", "3,6", "-t", "3", "-e", "simulate", "-o")
SUMMARY = (
    r"rows: .*\none trial: (election-bench|\S+ -m bench) trace .* 0 -o trial\.svg \(trials with stored events: \d\)\n"
)


def test_the_simulator_knows_how_long_trials_take() -> None:
    grid = {"algorithms": "bully", "nodes": "4", "faults": "leader-crash", "trials": "20", "delta": "50ms"}
    estimate = Estimate(Schedule(make_settings(grid, ""), {}))
    assert 20 * 0.1 < estimate.left < 20 * 0.12, "Bully waits 2 delta for the dead leader"
    beating = Estimate(Schedule(make_settings(grid | {"detector": "heartbeat"}, ""), {}))
    waiting = beating.left * count_cores() - 20 * 4 * CPU_SECONDS_PER_NODE
    assert 20 * 0.225 < waiting * 5 < 20 * 0.8, "side by side"


@pytest.fixture
def clock(monkeypatch: pytest.MonkeyPatch) -> SimpleNamespace:
    clock = SimpleNamespace(now=0, monotonic=lambda: clock.now)
    monkeypatch.setattr("bench.commands.progress.time", clock)
    monkeypatch.setattr("bench.runs.plan.time_budget.time", clock)
    return clock


def begin(budget: TimeBudget | None = None, tail: float = 0, **options: str) -> tuple[Progress, Schedule]:
    grid = {"algorithms": "bully", "nodes": "4", "faults": "none", "trials": "300"} | options
    planned = Schedule(make_settings(grid, ""), {})
    progress = Progress("run", budget, tail)
    progress.plan([planned])
    progress.begin(planned)
    progress.close()
    return progress, planned


@pytest.mark.parametrize("span", ["", "10s"])
def test_progress_is_the_finished_work_however_long_the_run_was_suspended(clock: SimpleNamespace, span: str) -> None:
    progress, planned = begin(TimeBudget(span) if span else None)
    clock.now = 10**6
    assert str(progress) == "0% done"
    for count, one in enumerate(planned, 1):
        progress.finish(one)
        assert str(progress).startswith(f"{count // 3}% done")


@pytest.mark.parametrize("slowdown", [0.2, 1, 10])
def test_the_time_left_follows_the_measured_rate(
    clock: SimpleNamespace, monkeypatch: pytest.MonkeyPatch, slowdown: float
) -> None:
    """The rate holds for the report too, but the start of the processes is no part of it."""
    monkeypatch.setattr("bench.engines.processes.engine.ProcessesEngine.estimate_seconds", lambda *_: 4.0)
    progress, planned = begin(tail=60)
    clock.now = 30
    for one in planned[:15]:  # 5% of the trials
        clock.now += 4 * slowdown
        progress.finish(one)
    assert progress.left.until - clock.now == pytest.approx((285 * 4 + 60) * slowdown, rel=0.08)


def test_progress_ends_at_all_work_although_each_trial_draws_its_timeouts() -> None:
    network = {"topology": "geometric:0.5", "latency": "1ms", "detector": "heartbeat"}
    progress, planned = begin(None, nodes="6,12", trials="8", **network)
    assert len({Estimate.cell_key(one) for one in planned}) > 2
    fractions = []
    for one in planned:
        progress.finish(one)
        fractions.append(progress.fraction)
    assert fractions[7] == pytest.approx(8 * fractions[0]), "the trials of a cell count alike"
    assert fractions[-1] == pytest.approx(1)


def test_the_further_turns_of_a_time_budget_count_by_time(clock: SimpleNamespace) -> None:
    progress, planned = begin(TimeBudget("100s", most=300), tail=1)
    clock.now = 40
    progress.begin(planned[5:10])
    assert str(progress) == "40% done, about 1 min 0 s left"
    for one in planned[5:10]:
        clock.now += 10
        progress.finish(one)
    assert str(progress) == "90% done, about 10 s left"


def test_a_dry_run_says_what_the_run_says_and_writes_nothing(tmp_path: Path) -> None:
    done = bench(*RUN, str(tmp_path / "run"), "--dry-run")
    assert re.fullmatch(r"24 trials, about \d+ s\n", done.stdout)
    assert done.stderr == ""
    assert not list(tmp_path.iterdir())


def test_times_are_told_in_words() -> None:
    assert [format_duration(seconds) for seconds in (0.2, 59, 61.5, 3599.5, 3900)] == [
        *("1 s", "59 s", "1 min 2 s", "1 h 0 min", "1 h 5 min")
    ]


def test_in_a_pipe_it_is_plain_and_short(tmp_path: Path) -> None:
    done = bench(*RUN, str(tmp_path / "run"), "--no-report")
    assert "\x1b" not in done.stdout + done.stderr
    lines = done.stderr.splitlines()
    assert lines[1] == "24 trials", "an estimate of a second would be mostly wrong"
    assert all(re.fullmatch(r"after \d+ s: \d+% done(, about .* left)?", line) for line in lines[2:-1])
    assert re.fullmatch(r"24 trials after [\d.]+ s", lines[-1])
    assert re.search(SUMMARY, done.stdout)


@pytest.mark.nightly
@pytest.mark.usefixtures("no_figures")
def test_a_piped_summary_has_no_trailing_blanks(tmp_path: Path) -> None:
    done = succeed(*RUN, str(tmp_path / "run"))
    assert "Uniqueness" in done.stdout
    assert " \n" not in done.stdout


def test_on_a_terminal_a_bar_keeps_to_its_line(tmp_path: Path) -> None:
    ours, theirs = pty.openpty()
    fcntl.ioctl(theirs, termios.TIOCSWINSZ, struct.pack("HHHH", 40, 100, 0, 0))
    grid = "run --profile pipes -a bully -n 3 -t 10 -f leader-crash --delta 50ms --no-report"
    words = (*COMMAND, *grid.split(), "-o", str(tmp_path / "run"))
    process = subprocess.Popen(words, cwd=ROOT, stdout=theirs, stderr=theirs, env={**os.environ, "TERM": "xterm"})
    os.close(theirs)
    output = b""
    while True:
        try:
            output += os.read(ours, 65536)
        except OSError:  # the other side is closed
            break
    os.close(ours)
    assert process.wait(60) == 0
    text = re.sub(r"\x1b\[[0-9;?]*[A-Za-z]", "", output.decode())
    lines = [line for part in text.splitlines() for line in part.split("\r")]
    bars = [line for line in lines if "━" in line and "%" in line]
    assert max(map(len, bars)) <= 100, "nothing wraps"
    assert any(re.search(r" [1-9]\d% +\d+ s left n=3 bully leader-crash", line) for line in bars)
    assert len({line.index("%") for line in bars}) == 1, "the bar stays where it is"
    assert re.search(SUMMARY, text.replace("\r\n", "\n"))


def test_a_forecast_follows_what_earlier_trials_took_on_this_machine(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    settings = make_settings({"algorithms": "redis-lock", "nodes": "3", "faults": "leader-crash", "trials": "100"}, "")
    monkeypatch.setattr("bench.services.catalogue.missing_dependencies", lambda adapter: {})
    monkeypatch.chdir(tmp_path)

    def foresee(cpu: str, pace: float) -> float:
        folder = tmp_path / "results" / f"{cpu} {pace}"
        folder.mkdir(parents=True)
        manifest = {"machine": {"cpu": cpu}, "pace": {"systems": pace}}
        (folder / "manifest.json").write_text(json.dumps(manifest))
        return Estimate(planned := Schedule(settings, {}), read_pace(planned[0].engine)).remaining_seconds()

    usual = foresee("another", 7)
    assert foresee(cpu_name(), 3) == pytest.approx(3 * usual)
    assert forecast(settings, set(), report=False) == f"100 trials, about {format_duration(3 * usual)}"


@pytest.mark.nightly
@pytest.mark.usefixtures("no_figures")
def test_the_estimate_includes_the_report_if_there_is_one(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    earlier = tmp_path / "results" / "earlier"
    earlier.mkdir(parents=True)
    (earlier / "manifest.json").write_text(json.dumps({"machine": {"cpu": cpu_name()}, "pace": {"drawing": 1e4}}))
    assert " h " in bench(*RUN, "run", "--dry-run", cwd=tmp_path).stdout
    assert " h " not in bench(*RUN, "run", "--dry-run", "--no-report", cwd=tmp_path).stdout
    assert re.search(
        r"the report takes about \d+ h", bench(*RUN, "run", "--dry-run", "--for", "1m", cwd=tmp_path).stdout
    )
    assert re.search(r"^24 trials, about \d+ h", succeed(*RUN, "run").stderr, re.MULTILINE)


def test_the_report_of_a_small_run_is_expected_to_take_less_than_that_of_a_large_one() -> None:
    small = predict_report(choose_settings({"algorithms": "bully", "nodes": "5", "faults": "none"}, ""))
    assert small < MIN_ANNOUNCED_S < predict_report(choose_settings({}, ""))


def test_a_resumed_run_is_judged_as_a_whole(tmp_path: Path) -> None:
    out, algorithm = str(tmp_path / "run"), "tests.helpers.nodes:TwoLeaders"
    bench(
        "run", "-a", algorithm, "-n", "3", "-t", "1", "-f", "none", "-e", "simulate", "--no-report", "-o", out, code=1
    )
    again = bench("run", "--resume", "-a", algorithm, "--no-report", "-o", out, code=1)
    assert "0 trials after" in again.stderr
    assert "trial 0 (tests.helpers.nodes:TwoLeaders, n=3, none): " in again.stderr
