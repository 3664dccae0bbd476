"""The race of real systems: each row is dark for as long as its stored trial took."""

from pathlib import Path
from typing import Any

from bench.runs.storage.reader import read_rows
from tests import ROOT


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
