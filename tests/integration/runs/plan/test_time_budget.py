"""`run --for`: every cell gets the same share of the time, and the end depends on the clock alone."""

from collections import Counter
from pathlib import Path

import msgspec
import pytest

from bench.runs.options.settings import make_settings
from bench.runs.plan.time_budget import MIN_TRIALS, TimeBudget
from bench.runs.plan.trial_numbering import Schedule
from bench.runs.storage.reader import read_rows
from tests.helpers.commands import bench
from tests.helpers.in_process import refusal

GRID = ("--profile", "pipes", "-a", "bully,ring", "-n", "4,3", "-f", "none", "-e", "simulate", "--no-report")


@pytest.mark.nightly
def test_a_run_takes_its_time_and_can_be_made_more_precise(tmp_path: Path) -> None:
    out = str(tmp_path / "run")

    def count() -> int:
        counts = Counter((row.algorithm, row.n) for row in read_rows(tmp_path / "run"))
        assert len(counts) == 4
        assert len({*counts.values()}) == 1, "every cell has the same share"
        return counts["bully", 3]

    done = bench("run", *GRID, "--for", "4s", "-o", out)
    assert "20 trials, about 1 s; then more, up to 4 s in total" in done.stderr
    assert (first := count()) >= MIN_TRIALS
    bench("run", "--resume", "--for", "2s", "--no-report", "-o", out)
    assert count() > first
    manifest = msgspec.json.decode((tmp_path / "run" / "manifest.json").read_bytes())
    assert (manifest["continued"], manifest["finished"]) == (1, True)
    last = max(row.trial for row in read_rows(tmp_path / "run"))
    assert "stored:" not in bench("replay", out, str(last)).stdout
    assert "has no trial" in bench("replay", out, str(last + 1), code=2).stderr


def test_a_number_of_trials_is_the_limit(tmp_path: Path) -> None:
    bench("run", *GRID, "--for", "1min", "-t", "7", "-o", str(tmp_path / "run"))
    assert len(read_rows(tmp_path / "run")) == 4 * 7


def plan(**options: str) -> Schedule:
    grid = {"algorithms": "bully,ring", "nodes": "9,3", "faults": "none", "trials": "3", "engine": "simulate"}
    return Schedule(make_settings(grid | options, ""), {})


def test_further_trials_repeat_no_earlier_one_and_come_smallest_first() -> None:
    planned = plan()
    first = planned.fill_up(3, {})
    assert sorted(first.numbers) == [*range(12)]
    assert [one.scenario.n for one in first] == [3] * 6 + [9] * 6
    more = planned.fill_up(8, dict.fromkeys(first.numbers))
    assert set(more.numbers).isdisjoint(first.numbers)
    both = [*first, *more]
    assert {*Counter((one.scenario.algorithm, one.scenario.n) for one in both).values()} == {8}
    assert len({(one.scenario.algorithm, one.scenario.n, one.scenario.seed) for one in both}) == len(both)
    assert {one.rep for one in both} == {*range(8)}


def test_the_cells_with_the_fewest_trials_come_first() -> None:
    planned = plan()
    done = dict.fromkeys(number for number in range(12) if number not in (0, 2))  # two of bully at n = 9
    assert planned.min_done_per_cell(done) == 1
    assert [*planned.fill_up(3, done).numbers] == [0, 2]


def take_turns(patience: TimeBudget, fewest: int, pace: float, monkeypatch: pytest.MonkeyPatch) -> list[int]:
    """The turns of a run in which one more trial of every cell takes `pace` seconds."""
    now, turns = [0.0], [fewest]  # not the time of this machine, with which results are rounded otherwise
    patience.end = now[0] + patience.given
    monkeypatch.setattr("bench.runs.plan.time_budget.time.monotonic", lambda: now[0])
    for each in patience.take_turns(fewest):
        now[0] += pace * (each - turns[-1])
        turns.append(each)
    assert len(turns) == 2 or now[0] <= patience.end
    assert patience.max_trials in turns or patience.end - now[0] < pace, "no time is left over"
    return turns


def test_turns_fill_the_time(monkeypatch: pytest.MonkeyPatch) -> None:
    assert take_turns(TimeBudget("60s"), 0, 20, monkeypatch) == [0, MIN_TRIALS], "however short the time is"
    assert take_turns(TimeBudget("60s"), 0, 1, monkeypatch)[-1] == 60
    assert take_turns(TimeBudget("60s"), 0, 0.01, monkeypatch)[-1] >= 5999
    assert take_turns(TimeBudget("10s"), 30, 1, monkeypatch)[-1] == 40, "it goes on from there"
    assert take_turns(TimeBudget("60s", 12), 0, 1, monkeypatch) == [0, 5, 11, 12]


@pytest.mark.parametrize("wrong", ["90", "soon", "-3s", "2 days"])
def test_what_is_no_time_is_refused(wrong: str, tmp_path: Path) -> None:
    said = refusal("run", *GRID, "--for", wrong, "-o", str(tmp_path / "run"))
    assert said.startswith(f"--for: {wrong!r} is not a duration")
    assert not (tmp_path / "run").exists()
