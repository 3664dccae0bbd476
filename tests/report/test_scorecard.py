"""The scorecard says what the rows say, and no more."""

from pathlib import Path

import pytest

from bench import api
from bench.report.data.load import load_results
from bench.report.data.scorecard import default_scorecard, list_scorecards
from bench.report.html_report import build_report
from bench.report.narrative.findings import describe_fastest
from bench.report.narrative.leaderless_time_panels import list_panels
from bench.report.narrative.scorecard_table import list_columns, list_parts
from bench.report.narrative.trade_off import describe_failover, list_conditions, list_headlines
from tests import ROOT
from tests.helpers.fake_runs import make_trial, noticed
from tests.helpers.fake_system_runs import results_of

ISOLATED = "partition:leader-alone,for=900ms"
FAILED = {"verdict": "no_leader", "stop": "horizon", "leader": None, "elect_s": None, "agree_s": None}
GOOD, SLOW = "5 6 7 8 9", "50 51 52 53 54"


def elections(name, times, n=8, **changes):
    """Return first elections that took so many ms; `x` elected no leader."""
    ends = [FAILED if time == "x" else {"elect_s": float(time) / 1e3, "agree_s": 0.0} for time in times.split()]
    return [make_trial(0, name, n, **{"messages": n * len(name), **end, **changes}) for end in ends]


def isolations(name, **changes):
    times = {"failover_s": 0.25, "overlap_s": 0.65, "leaderless_s": 0.0, "observed_s": 1.0} | changes
    return [noticed(0, name, fault=ISOLATED, **times) for _ in range(5)]


class Shown:
    """The default scorecard of a run, as texts."""

    def __init__(self, results):
        book = results.textbook.primary
        self.card = default_scorecard(list_scorecards(book))
        self.headlines = list_headlines(book, self.card)
        self.conditions = " ".join(list_conditions(book, self.card))
        self.columns = {it.key: [cell.text for cell in it.cells] for it in list_columns(book, self.card)}


@pytest.mark.parametrize(
    ("groups", "headlines"),
    [
        ([elections("bully", GOOD)], ["Bully elects in 7.00 ms with 40 messages."]),
        ([elections("bully", "5"), elections("ring", "7")], ["Too few trials to rank (each needs 5)."]),
        ([elections("bully", "x x"), elections("ring", "x x")], ["No algorithm ever elected a leader."]),
        (
            [elections("bully", GOOD), elections("ring", SLOW)],
            ["Ring sends the fewest messages.", "Bully elects fastest on one machine."],
        ),
        (
            [elections("bully", GOOD, messages=9), elections("ring", "6 7 8 9 10", messages=9)],
            [
                "No algorithm sends clearly fewer messages than the others.",
                "No algorithm is clearly faster than the others.",
            ],
        ),
        (
            [elections("bully", SLOW), elections("ring", "1 1 1 1 x")],
            ["Ring did not always elect exactly one leader.", "Bully elects in 52.0 ms with 40 messages."],
        ),
        (
            [elections("bully", SLOW), elections("ring", GOOD, violations=1)],
            ["Ring did not always elect exactly one leader.", "Bully elects in 52.0 ms with 40 messages."],
        ),
    ],
)
def test_the_headline_names_a_winner_only_if_there_is_one(tmp_path, groups, headlines):
    assert Shown(results_of(tmp_path / "r", *groups)).headlines == headlines


def test_a_time_with_a_timeout_is_not_ranked_against_one_without(tmp_path):
    """Raft's timeout is so short here that it would win."""
    raft = elections("raft", "1 1 1 1 1", waited_s=0.0005, timeouts=1, detector_messages=70)
    results = results_of(tmp_path / "r", elections("bully", GOOD), elections("lamport", SLOW), raft)
    assert Shown(results).headlines == [
        "Raft sends the fewest messages, but first waits for a timeout.",
        "Of those without a timeout, Bully elects fastest.",
    ]
    assert describe_fastest(results, "none").startswith("Of those without a timeout, Bully elects fastest")


def test_an_algorithm_that_elects_by_heartbeats_has_no_count(tmp_path):
    omega = elections("omega", GOOD, messages=0, detector_messages=70)
    shown = Shown(results_of(tmp_path / "r", elections("bully", GOOD), elections("ring", GOOD), omega))
    assert shown.columns["messages"] == ["40", "32", "periodic"]
    assert shown.headlines[0] == "Ring sends the fewest messages."


@pytest.mark.parametrize(
    ("name", "changes", "text"),
    [
        ("bully", {}, "✗ split brain until healed"),
        ("bully", {"overlap_s": 0.1}, "✗ split brain for 100 ms"),
        ("bully", {"overlap_s": 0.0}, "✓ old leader steps down"),
        ("bully", {"overlap_s": 0.0, "failover_s": None}, "? healed too soon to tell"),
        ("bully", {"verdict": "split"}, "✗ no leader after healing"),
        ("raft", {}, "✓ one has the quorum"),
        ("raft", {"violations": 1}, "✗ split brain until healed"),
    ],
)
def test_a_partition_passes_only_with_evidence(tmp_path, name, changes, text):
    shown = Shown(results_of(tmp_path / "r", isolations(name, **changes)))
    assert shown.columns["partition"] == [text]
    assert any("avoids split brain" in sentence for sentence in shown.headlines) == text.startswith("✓")


def test_split_brain_in_some_trials_says_in_how_many(tmp_path):
    trials = [*isolations("bully")[:2], *isolations("bully", overlap_s=0.0, failover_s=1.0)[:3]]
    results = results_of(tmp_path / "r", trials)
    assert Shown(results).columns["partition"] == ["✗ split brain in 2 of 5 trials"]
    (panel,) = list_panels(results.textbook)
    assert panel.rows[0].flaw == "3 of 5 trials: no successor before the partition healed"


def test_only_means_that_all_others_were_seen_to_fail(tmp_path):
    tested = [isolations("bully"), isolations("raft")]
    untested = isolations("ring", overlap_s=0.0, failover_s=None)
    assert Shown(results_of(tmp_path / "a", *tested)).headlines[-1].startswith("Only Raft avoids")
    assert Shown(results_of(tmp_path / "b", *tested, untested)).headlines[-1].startswith("Raft avoids")


def simulate(folder, **options):
    usual = {"engine": "simulate", "delta": "50ms", "latency": "uniform:0.1ms:1ms", "nodes": 8, "trials": 5}
    return api.run(**usual | options, out=folder)


def test_the_share_of_detection_names_those_that_detect(tmp_path):
    card = Shown(simulate(tmp_path / "r", algorithms="bully,raft", faults="leader-crash")).card
    assert describe_failover(card).startswith("Raft spends 9")


def test_unequal_heartbeats_are_printed_and_not_compared(tmp_path):
    options = {"algorithms": "bully,raft", "faults": "leader-crash", "detector": "heartbeat"}
    unequal = Shown(simulate(tmp_path / "a", **options)).conditions
    assert "cannot be compared" in unequal
    assert "Raft detects a crash by heartbeats every 125 ms" in unequal
    equal = Shown(simulate(tmp_path / "b", **options, param="raft.heartbeat=1"))
    assert "every 50 ms, with a shortest timeout of 250 ms" in equal.conditions
    assert "cannot be compared" not in equal.conditions
    bully, raft = (list_parts(score.failover) for score in equal.card.scores)
    assert bully == pytest.approx([0.225, 0.1, 0], abs=0.002)
    assert raft[1] == 0, "its first timeout is its detection"
    assert describe_failover(equal.card).startswith("The heartbeat timeout decides")


def test_a_users_algorithm_gets_every_column(tmp_path):
    mine = f"{ROOT}/bench/docs/programs/myring.py"
    faults = f"none,leader-crash,{ISOLATED}"
    shown = Shown(simulate(tmp_path / "r", algorithms=mine, nodes=[4, 8, 16], faults=faults))
    assert list(shown.columns) == ["messages", "growth", "latency", "delays", "failover", "partition", "needs"]
    assert shown.columns["growth"][0].startswith("≈ n^")
    assert shown.columns["needs"] == ["a ring, no loss"]


@pytest.mark.usefixtures("no_figures")
def test_a_flaw_says_what_happened(tmp_path):
    """The page said that such trials ended with two leaders, and none did."""
    rows = [noticed(0, fault="pause:leader,for=600ms", violations=1) for _ in range(5)]
    page = build_report(results_of(tmp_path / "r", rows)).read_text()
    assert "✗ 5 of 5 trials: two leaders in one election" in page
    assert "ended with two" not in page


def test_the_reference_run_shows_the_trade_off():
    folder = Path(ROOT / "results" / "reference")
    shown = Shown(load_results(folder))
    assert shown.headlines == [
        "Raft sends the fewest messages, but first waits for a timeout.",
        "Bully and Randomized need the fewest message delays.",
        "Only Raft avoids split brain when the leader is isolated.",
    ]
    assert shown.columns["growth"] == ["n²", "", "n²", "n²", "n log n", "n²", "n"]
    assert "only an announcement" in shown.conditions
    assert (folder / "report.html").stat().st_size <= 1_500_000
