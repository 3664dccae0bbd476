"""What earlier reports said can still be computed from a run, under the names that it had."""

from pathlib import Path
from typing import Any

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
from bench.report.tables import Table, list_algorithms, list_everything

from bench._compat.retired.report_outcomes import count_crashes, outages_by_fault, outcomes_by_fault
from bench._compat.retired.report_views import list_views
from bench._compat.retired.textbook_claims import CLAIMS, CLASSICS
from bench.report import findings, links, views
from bench.report.data.results import Results
from bench.report.data.theory_bounds import predict
from bench.report.plots.by_size import delay_slopes, plot_latency_by_delay
from bench.trial.format_names_and_units import link_delay
from bench.trial.row import Trial
from tests.helpers.fake_runs import ENDS, HALVES, PAUSE, make_trial, noticed, read
from tests.helpers.fake_system_runs import results_of, timed
from tests.helpers.written_runs import FAILED, KILLED, plain, run_of, system_trials, trials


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
    assert list_everything(book) == Table("everything", *list_algorithms(book)[1:])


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
    [((20.0, 21, 22, 23, 24), "confirmed"), ((10.0, 9, 8, 7, 6), "refuted"), ((20.0, 21), "not measured")],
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


def test_the_outcomes_of_a_fault_over_all_sizes(tmp_path) -> None:
    run = run_of(
        tmp_path / "run",
        trials("ring", n=[4, 8, 8, 8], verdict=["elected", "elected", "elected", "split"], violations=[1, 0, 0, 0]),
        trials("ring", stop="killed", verdict="split", violations=1),
        trials("bully", within_model=[True, False, False, False], verdict=["elected"] + ["no_leader"] * 3),
        trials("raft", within_model=False),
        trials("omega", **KILLED),
    )
    outcomes = outcomes_by_fault(run)
    assert [*outcomes.index] == [("none", name) for name in ("ring", "bully", "raft", "omega")]
    assert plain(outcomes) == {
        "trials": [5, 4, 1, 1],
        "invalid": [1, 0, 0, 1],
        "valid": [4, 4, 1, 0],
        "elected": [3, 1, 1, 0],
        "finished": [3, 0, 1, 0],
        "broken": [3, 0, 0, 0],
        "split": [1, 0, 0, 0],
        "two_led": [1, 0, 0, 0],
        "promised": [4, 1, 0, 0],
        "share": [0.75, 0.25, 1, None],
        "safe": [False, True, True, True],
        "promise": ["guaranteed", "guaranteed: 1 of 4", "not guaranteed", ""],
    }


def test_an_algorithm_that_failed_once_does_not_win(tmp_path: Path) -> None:
    ring = timed("ring", (1.0, 1, 1, 1))
    ring[-1].verdict = "no_leader"
    (cell,) = list_views(results_of(tmp_path / "r", timed("bully", (5.0, 6, 7)), ring).textbook)
    assert cell.at == ("one machine", 8, "first")
    assert {row.place: row.flaw for row in cell.rows} == {0: "", 1: "no leader in 1 of 4"}
    assert cell.rows[0].time.near == [], "it is the only one that can be best"


def test_the_verdicts_count_each_end(tmp_path: Path) -> None:
    rows = [noticed(number, fault=PAUSE, **end) for number, end in enumerate(ENDS)]
    rows.append(noticed(13, "ring", fault=PAUSE, faults_fired=0, leaderless_s=99.0))
    results = read(tmp_path / "r", rows).disturbed
    cell = outcomes_by_fault(results).loc[[(f"{PAUSE} · heartbeats", "bully")]].iloc[0]
    counted = ("trials", "invalid", "valid", "elected", "split", "two_led", "promised", "broken")
    assert [cell[column] for column in counted] == [13, 1, 12, 6, 3, 3, 8, 6]
    assert cell["share"] == pytest.approx(0.5)
    cost = outages_by_fault(results)
    assert cost.index.tolist() == [(f"{PAUSE} · heartbeats", "bully")]
    assert cost["leaderless"].item() == pytest.approx(2e-3)
    assert results.finished["traffic"].median() == pytest.approx(1.0)


def judged(results: Results) -> dict[tuple[str, str], str]:
    return {(claim.algorithm, claim.says): verdict for claim, _, verdict in judge_claims(results)}


def textbook(**changes: Any) -> list[Trial]:
    """Rows of the five classics at three sizes, with counts of the theorem, delays and a fault."""
    rows: list[Trial] = []
    cells = [(name, n, fault) for n in (4, 8, 16) for fault in ("none", "leader-crash") for name in CLASSICS]
    cells += [(name, 8, f"delay:{ms}ms") for ms in (2, 5, 20) for name in CLASSICS]
    for name, n, fault in cells:
        live = n - (fault == "leader-crash")
        lines = predict(name, "none" if "delay" in fault else fault, "all", [n])
        hops = {"ring": 2 * n, "chang_roberts": 2 * n}.get(name, 2) * (
            1e-3 + max(0.0, np.nan_to_num(link_delay(fault)))
        )
        counts = {
            "messages": round(lines["mean"].item()),
            "max_sent_by_node": 2 * live,
            "elect_s": hops,
            "agree_s": 0.0,
        }
        planned: dict[str, Any] = {"faults_planned": int(fault != "none"), "faults_fired": int(fault != "none")}
        if "delay" in fault:
            planned |= {"ids": ",".join(map(str, range(1, n + 1))), "initiators": ",".join(map(str, range(n)))}
        if name == "lamport":
            counts["leader"] = len(rows) % n + 1
        rows += [make_trial(len(rows) + k, name, n, fault, **(counts | planned | changes)) for k in range(5)]
    return rows


def test_claims_are_judged_by_their_rules(tmp_path: Path) -> None:
    results = read(tmp_path / "r", textbook())
    found = judged(results)
    assert len(found) == len(CLAIMS) == 12
    assert found["ring", "less traffic than Bully"] == "refuted"
    assert found["ring", "slow where latency is high"] == "confirmed"
    assert found["ring", "slow where the ring is long"] == "confirmed"
    assert found["ring", "must be reconfigured when a node fails"] == "confirmed"
    assert found["bully", "exchanges many messages"] == "confirmed"
    assert found["lamport", "fair"] == "confirmed"
    assert found["lamport", "robust"] == "not measured"
    assert found["chang_roberts", "more efficient than the simple ring"] == "partly"  # no faster in these rows
    assert delay_slopes(results.delayed)["ring"] == pytest.approx(16, rel=0.01)
    axis = plot_latency_by_delay(results.delayed).axes[0]
    assert axis.get_xlabel() == "link delay (ms)"
    assert "Ring, 16.0 hops" in {text.get_text() for text in axis.texts}
    heights = sorted(text.get_position()[1] for text in axis.texts if "hops" in text.get_text())
    assert min(np.diff(heights)) > 0.05, "Bully, Lamport and Randomized take as long, and all can be read"


def test_other_rows_turn_the_verdicts(tmp_path: Path) -> None:
    rows = textbook(lost=1, leader=16, ids="16,1,2,3")
    rows += [noticed(len(rows) + k, name, fault=HALVES) for k, name in enumerate(CLASSICS)]
    found = judged(read(tmp_path / "r", rows))
    assert found["ring", "must be reconfigured when a node fails"] == "partly"
    assert found["lamport", "fair"] == "partly"
    assert found["lamport", "robust"] == "confirmed"
    rows[-3] = noticed(rows[-3].trial, "lamport", fault=HALVES, verdict="split", within_model=False)
    found = judged(read(tmp_path / "s", rows))
    assert found["lamport", "robust"] == "refuted"
    assert set(judged(read(tmp_path / "t", [make_trial(0)])).values()) == {"not measured"}


def test_outages_are_taken_at_the_largest_size(tmp_path):
    run = run_of(
        tmp_path / "run",
        trials("chang_roberts", leaderless_s=[1.0, 2.0, 6.0], overlap_s=[0.0, 0.5, 4.0]),
        trials("bully", n=[8, 4], leaderless_s=[3.0, 99.0]),
        trials("chang_roberts", n=4),
        trials("bully", **FAILED, leaderless_s=99.0),
        trials(
            "bully", n=4, fault="churn", leaderless_s=7.0, fault_log="churn: crash 1; churn: recover 1; churn: crash 2"
        ),
    )
    assert plain(outages_by_fault(run).reset_index()) == {
        "fault": ["none", "none", "churn"],
        "algorithm": ["chang_roberts", "bully", "bully"],
        "leaderless": [2, 3, 7],
        "overlap": [2.25, 0, 0],  # of the two trials that had split brain
        "n": [8, 8, 4],
    }
    assert plain(count_crashes(run.trials)) == [0] * 7 + [2]
