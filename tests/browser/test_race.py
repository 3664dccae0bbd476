"""The film of the race of real systems is small, and is dark while a system has no leader."""

from pathlib import Path
from typing import Any
from xml.etree import ElementTree

from bench.report.systems.failover_race import Racer, StoredTimes
from bench.report.systems.race_svg import format_race


def test_the_film_is_one_small_drawing_of_ten_seconds(tab: Any, tmp_path: Path) -> None:
    lanes = [
        Racer(f"<{name}>", name, {"leader-crash": StoredTimes(1, time, 0)})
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
