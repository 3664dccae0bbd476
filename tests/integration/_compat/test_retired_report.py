"""What earlier reports said can still be computed from a run, under the names that it had."""

import election_bench
import numpy as np
import pytest
from bench.exact import compare_ranks, share_of_orders
from bench.report.answer import find_answers
from bench.report.findings import find_fastest, find_fewest_messages, find_longest_overlap, find_noticing
from bench.report.narrative.textbook_claims import judge_claims
from bench.report.notices import list_panels
from bench.report.overlaps import find_overlaps
from bench.report.paper import write_algorithms
from bench.report.ranking import rank
from bench.report.significance import judge_samples
from bench.report.tables import list_algorithms

from bench.report import findings, links, views
from tests.helpers.fake_runs import PAUSE, noticed
from tests.helpers.fake_system_runs import results_of, timed
from tests.helpers.written_runs import plain, run_of, system_trials, trials


def test_the_retired_answers_rankings_and_tables(tmp_path):
    fast, slow = timed("bully", (5.0, 6, 7, 8, 9), messages=9), timed("ring", (50.0, 51, 52, 53, 54))
    book = results_of(tmp_path / "r", slow, fast, [noticed(0, fault=PAUSE, overlap_s=0.3)]).textbook
    ranking, pause = find_answers(book)
    for sentence in (ranking.sentence, find_fastest(book, "none"), find_fewest_messages(book, "none")):
        assert ("Bully" in sentence, "Ring" in sentence) == (True, False)
    assert "300 ms" in pause.sentence
    assert "300 ms" in find_longest_overlap(book.disturbed)
    assert "250 ms" in find_noticing(book.disturbed)
    assert list(rank(book.at("none")).index) == ["bully", "ring"]
    assert list_panels(book)[0].rows[0].two == 0.3
    assert "Bully & 5/5 & 9 &" in write_algorithms(list_algorithms(book))["8"]


def test_the_retired_functions_read_a_run_of_today(tmp_path):
    faults = "none,leader-crash,delay:1ms,delay:5ms,delay:10ms"
    run = election_bench.run(
        algorithms="bully,ring", nodes=[4], faults=faults, trials=6, engine="simulate", out=tmp_path / "r"
    )
    book = run.textbook
    *fastest, fewest, waiting = find_answers(book)[0].claims
    assert [claim.best[0].variant.name for claim in fastest] == ["bully"] * 4
    assert (fewest.best[0].value, waiting.variant.name) == (4**2 - 1, "bully")
    assert [cost.value for cost in findings.rank_algorithms(book, "none", "messages").algorithms] == [15, 32]
    [panel] = list_panels(book)
    assert (panel.fault, panel.n, panel.trials, panel.noticed) == ("leader-crash", 4, "6", False)
    assert {row.name: row.nobody for row in panel.rows} == book.at("leader-crash")["leaderless"].to_dict()
    assert links.rate_places(book)["between regions"]["time"].idxmin() == "bully"
    assert views.find_start(views.list_cells(book)) == ("simulated links", 4, "first")
    assert "6 to 8 messages" in findings.find_busiest(book, "none")
    for describe in (findings.find_announcements, findings.find_longest_phase, findings.find_longest_tail):
        assert "at n = 4" in describe(book, "none")


@pytest.mark.parametrize("fault", [PAUSE, "strike:pause,at=1s,for=600ms"])
def test_split_brain_in_a_minority_of_trials_shows_as_in_the_table(tmp_path, fault):
    overlaps = (0, 0, 0, 0.2, 0.4)
    rows = [noticed(number, fault=fault, overlap_s=overlap) for number, overlap in enumerate(overlaps)]
    book = results_of(tmp_path / "r", rows).textbook
    split_brain, _ = find_overlaps(book)
    assert (split_brain.two, split_brain.longest.value) == (2, pytest.approx(0.3))
    assert findings.measure_faults(book)["overlap"].item() == pytest.approx(0.3)
    [row] = views.list_cells(book)[0].rows
    assert (row.flaw, row.sound, row.time.ranked) == ("split brain in 2 of 5", 3, False)


@pytest.mark.parametrize(
    ("bully_ms", "verdict"),
    [((20.0, 21, 22, 23, 24), "confirmed"), ((6.0, 7, 8, 9, 10), "refuted"), ((20.0, 21), "not measured")],
    ids=["slower", "tied", "too few trials"],
)
def test_a_textbook_claim_is_ranked_as_in_the_table(tmp_path, bully_ms, verdict):
    book = results_of(tmp_path / "r", timed("bully", bully_ms), timed("ring", (5.0, 6, 7, 8, 9))).textbook
    judged = {claim.says: (texts, found) for claim, texts, found in judge_claims(book)}
    [text], found = judged["slow in large systems"]
    assert (found, "Ring 7.00 ms" in text) == (verdict, True)
    [view] = views.list_cells(book)
    assert views.make_cell(view.at, "none", book.at("none"), {"bully": 0, "ring": 1}).no_winner == view.no_winner
    assert (view.no_winner is None) == (verdict != "not measured")


def test_the_parameter_with_the_most_values_is_the_swept_one(tmp_path) -> None:
    run = run_of(
        tmp_path / "run",
        # `b` moves with `a`, and `c` starts another curve
        trials("plain", parameters=["a=1,b=x,c=p", "a=2,b=y,c=p", "a=3,b=z,c=p", "a=3,b=z"]),
        trials("plain", fault="churn", parameters="a=1"),
        # Beside a duration, a number is a multiple of δ, which is 50 ms
        trials("timed", parameters=["t=2s", "t=3"], fault=["observe:for=1s", "observe:for=2s"]),
        trials("detector", detector=["heartbeat:period=1ms,timeout=5ms", "heartbeat:period=2ms,timeout=10ms"]),
        trials("words", parameters=["mode=on", "mode=off"]),
        trials("by size", parameters=["a=1", "a=2"], n=[4, 8]),
        system_trials(parameters=["lag=1", "lag=2"]),
        system_trials("consul", count=2),
        system_trials("nats"),
    )
    assert plain(run.swept.trials[["trial", "swept", "value", "others", "is_duration", "plan"]]) == {
        "trial": [0, 1, 2, 3, 5, 6, 7, 8],
        "swept": ["a"] * 4 + ["t"] * 2 + ["detector timeout"] * 2,
        "value": [1, 2, 3, 3, 2000, 150, 5, 10],
        "others": [", c=p"] * 3 + [", c=default"] + [""] * 4,
        "is_duration": [False] * 4 + [True] * 4,
        "plan": ["none"] * 4 + ["observe"] * 2 + ["none"] * 2,
    }
    assert [*run.select(run.trials["trial"].between(13, 16)).swept.trials["trial"]] == [13, 14], (
        "half of the real systems' trials"
    )


def test_the_subsets_that_guessed_a_section_are_still_there(tmp_path) -> None:
    rows = trials(fault=["none", "churn", "none", "delay:1ms"], parameters=["", "", "victory=wait", ""])
    book = run_of(tmp_path / "run", rows).textbook
    parts = (book.primary, book.contest, book.headline, book.plain, book.disturbed, book.delayed)
    expected = [[0, 1, 2, 3], [0, 1, 3], [0, 1, 2], [0, 2, 3], [1], [0, 2, 3]]
    assert [[*part.trials["trial"]] for part in parts] == expected
    assert (book.election("none").plain, book.cells.at("none").loc["bully", "messages"]) == (True, 64)


def test_the_retired_rank_tests():
    """Two values can fall among three others in ten ways."""
    assert plain(judge_samples(np.array([2, 4, 6]), np.array([7, 8]))) == ((0.2, 0.2), True)
    found = compare_ranks([3, 7], [2, 4, 6])
    assert plain((found.higher, found.p, share_of_orders(4, 2, 3))) == (4, 0.8, 0.4)
