"""The film of the race of real systems is small, and is dark for as long as a system has no leader."""

from pathlib import Path
from typing import Any
from xml.etree import ElementTree

import pytest

from bench.report.page.html_report import build_report
from bench.report.systems.failover_race import Racer, StoredTimes
from bench.report.systems.race_svg import format_race
from bench.runs.storage.reader import read_rows
from bench.trial.two_leaders import TwoLeaders
from tests import ROOT
from tests.helpers.written_runs import run_of, system_trials


def test_the_film_is_one_small_drawing_of_ten_seconds(tab: Any, tmp_path: Path) -> None:
    lanes = [
        Racer(f"<{name}>", name, {"leader-crash": StoredTimes(1, time, 0, TwoLeaders.SPLIT_BRAIN)})
        for name, time in (("a", 0.5), ("b", 7), ("c", -1))
    ]
    (tmp_path / "race.svg").write_text(film := format_race(lanes))
    ElementTree.fromstring(film)
    tab.goto((tmp_path / "race.svg").as_uri())
    assert tab.evaluate("document.getAnimations().every(one => one.effect.getTiming().duration === 10000)")
    for moment, dark in ((500, 0), (1200, 2), (2000, 1), (9900, 0)):
        tab.evaluate(f"for (const one of document.getAnimations()) {{ one.pause(); one.currentTime = {moment}; }}")
        opacity = "all => all.filter(one => getComputedStyle(one).opacity === '1').length"
        assert tab.locator("circle.g").evaluate_all(opacity) == dark, moment
    assert format_race(lanes[2:]) == ""
    assert len(film) < 60_000


def test_the_race_calls_two_leaders_what_the_outcome_of_their_trial_is(tab: Any, tmp_path: Path) -> None:
    paused = {"fault": "pause:leader,for=5s", "failover_s": 1.0, "overlap_s": 2.0}
    rows = system_trials(["redis-lock", "etcd"], **paused)
    results = run_of(tmp_path / "run", rows)
    assert list(results.trials["outcome"]) == ["split brain", "stale leader"]
    tab.goto(build_report(tmp_path / "run").as_uri())
    assert tab.locator(".race li b").all_text_contents() == [
        "1.0 s, then split brain for 2.0 s",
        "1.0 s, then stale leader for 2.0 s",
    ]
    assert tab.locator(".race .two").evaluate_all("all => all.map(it => it.className)") == ["two", "two idle"]


@pytest.mark.nightly
def test_each_row_is_dark_for_the_time_of_a_stored_trial(tab: Any, reports: dict[str, Path]) -> None:
    stored = {row.trial: row for row in read_rows(ROOT / "results" / "systems")}
    tab.clock.install(time=0)
    tab.goto(reports["systems"].as_uri())
    tab.clock.pause_at(1000)
    tab.locator(".replay summary:visible").click()
    race = tab.locator(".race:visible")
    look = "rows => rows.map(row => [row.querySelector('.who').textContent, row.title, row.className])"
    for button, fault in (("Crash", "leader-crash"), ("Pause", "pause:leader"), ("Isolate", "partition:leader-alone")):
        race.locator(f"button:has-text('{button}')").click()
        passed = 0.0
        for time in (0.3, 1.25, 4.0, 12.0, 35.0):
            tab.clock.run_for(1000 * (time - passed))
            passed = time
            shown = race.locator("li:not([hidden])").evaluate_all(look)
            assert len(shown) > 10
            for name, title, state in shown:
                row = stored[int(title.removeprefix("trial "))]
                assert (row.algorithm, row.fault.partition(",for")[0]) == (name, fault)
                back = row.verdict == "elected"
                if row.verdict == "split":
                    assert state == "both", name
                    continue
                nobody = max(row.leaderless_s or 0.0, row.failover_s or 0.0) if back else 1e9
                two = row.overlap_s or 0.0
                if min(abs(time - nobody), abs(time - nobody - two)) > 0.05:  # a frame may lie between
                    assert state == ("dark" if time < nobody else "both" if time < nobody + two else ""), (name, time)
    recovered = sum(state == "" for _, _, state in shown)
    assert race.locator(".told").inner_text().startswith(f"{recovered} of {len(shown)} have one leader again.")
