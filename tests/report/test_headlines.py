"""The three answers: rows that would mislead a careless rule, and what the report says about them."""

from pathlib import Path
from typing import TypeVar

import pandas as pd
import pytest

from bench.report.data.ranking import tied_for_best
from bench.report.data.results import Results
from bench.report.html_report import build_report, summary_table
from bench.report.narrative import recipe_rating as recipes
from bench.report.narrative.checkable_statements import (
    Advice,
    Best,
    Claim,
    FencingVerdict,
    Missing,
    NoneReliable,
    NoSplitBrain,
    NotFaster,
    NotRecommended,
    SplitBrain,
    StaleLeaders,
    WaitsForTimeout,
)
from bench.report.narrative.findings import describe_fastest
from bench.report.narrative.headlines import (
    HANG_QUESTION,
    SERVICE_QUESTION,
    TEXTBOOK_QUESTION,
    answer_questions,
    answer_service,
)
from bench.report.narrative.recipe_rating import rate_recipes
from bench.trial.row import SystemTrial, Trial
from tests.helpers.fake_runs import HALVES, PAUSE, make_trial, noticed, row_of, write_run
from tests.helpers.fake_system_runs import HANG, recipe, results_of, systems, timed

ALONE = "partition:leader-alone,for=800ms"
ClaimType = TypeVar("ClaimType", bound=Claim)


def say(results: Results, question: str) -> str:
    return next(found.sentence for found in answer_questions(results) if found.question == question)


def claims(results: Results, question: str, kind: type[ClaimType]) -> list[ClaimType]:
    """Return the claims of one kind in the answer to a question."""
    (answer,) = (found for found in answer_questions(results) if found.question == question)
    return [claim for claim in answer.claims if isinstance(claim, kind)]


def rejected(results: Results) -> dict[str, str]:
    """Return each lock or lease that is not recommended, with the reason."""
    return {name: it.reason for it in claims(results, SERVICE_QUESTION, NotRecommended) for name in it.names}


def winners(results: Results) -> dict[tuple[str, str], dict[str, float]]:
    """Return the medians of the best algorithms, by measure and place."""
    return {
        (claim.measure, claim.place): {cost.variant.name: round(cost.value, 6) for cost in claim.best}
        for claim in claims(results, TEXTBOOK_QUESTION, Best)
    }


def test_nobody_is_fastest_by_chance(tmp_path: Path) -> None:
    fast, near, slow = (5.0, 6, 7, 8, 9), (5.5, 6.5, 7.5, 8.5, 9.5), (50.0, 51, 52, 53, 54)
    results = results_of(tmp_path / "a", timed("bully", fast), timed("ring", near), timed("lamport", slow))
    assert next(iter(winners(results).values())) == {"bully": 0.007, "ring": 0.0075}
    assert describe_fastest(results, "none").startswith("Bully and Ring elect fastest")
    results = results_of(tmp_path / "b", timed("bully", fast), timed("lamport", slow))
    assert next(iter(winners(results).values())) == {"bully": 0.007}
    once = results_of(tmp_path / "c", timed("bully", (5.0,)), timed("lamport", (50.0,)))
    assert describe_fastest(once, "none").startswith("Too few trials")
    assert claims(once, TEXTBOOK_QUESTION, Best)[0].few


def test_links_decide_and_not_one_machine(tmp_path: Path) -> None:
    """On one machine Chang–Roberts is first, but its messages go one after the other."""
    rows = []
    for name, start, hops in (("chang_roberts", 1.0, 15), ("randomized", 3.0, 1)):
        for delay in (0, 1, 5, 20):
            fault = f"delay:{delay}ms" if delay else "none"
            rows.append(timed(name, tuple(start + hops * delay + k / 100 for k in range(5)), fault))
    here, data_centre, regions, _ = winners(results_of(tmp_path / "r", *rows)).values()
    assert (here, data_centre, regions) == (
        {"chang_roberts": 0.00102},
        {"randomized": 0.00402},
        {"randomized": 0.06302},
    )
    rows[-1][0].verdict = "no_leader"  # once in five trials, on links of 20 ms
    assert winners(results_of(tmp_path / "s", *rows))["latency", "between regions"].keys() == {"chang_roberts"}


def test_who_elects_nobody_needs_neither_time_nor_messages(tmp_path: Path) -> None:
    idle = timed("ring", (0.1, 0.1, 0.1, 0.1), messages=0)
    idle[-1].verdict = "no_leader"
    results = results_of(tmp_path / "r", timed("bully", (5.0, 6, 7)), idle)
    assert [*winners(results).values()] == [{"bully": 0.006}, {"bully": 64}]
    (claim,) = claims(results_of(tmp_path / "s", idle), TEXTBOOK_QUESTION, NoneReliable)
    assert (claim.good, claim.valid, claim.alone) == (3, 4, True)


def test_the_fastest_start_may_be_a_slow_replacement(tmp_path: Path) -> None:
    crash = [make_trial(0, fault="leader-crash", timeouts=1, leaderless_s=0.106) for _ in range(3)]
    results = results_of(tmp_path / "r", timed("bully", (5.0, 6, 7)), crash)
    (claim,) = claims(results, TEXTBOOK_QUESTION, WaitsForTimeout)
    assert (claim.variant.name, claim.leaderless, claim.delta) == ("bully", 0.106, 0.05)


def test_two_leaders_at_once_are_never_called_safe(tmp_path: Path) -> None:
    paused = [noticed(0, name, fault=PAUSE, overlap_s=time) for name, time in (("bully", 0.3), ("ring", 0.4))]
    isolated = [noticed(0, fault=ALONE, overlap_s=0.5), noticed(0, "ring", fault=ALONE, overlap_s=0.5)]
    results = results_of(tmp_path / "a", paused, isolated)
    spans = [(it.hangs, it.shortest.value, it.longest.value) for it in claims(results, HANG_QUESTION, SplitBrain)]
    assert spans == [(True, 0.3, 0.4), (False, 0.5, 0.5)]
    assert claims(results, HANG_QUESTION, FencingVerdict) == [FencingVerdict((), (), (), all_unseen=False)]
    paused[0].violations = 2
    (fencing,) = claims(results_of(tmp_path / "b", paused), HANG_QUESTION, FencingVerdict)
    assert [variant.name for variant in fencing.same] == ["bully"]
    safe = results_of(tmp_path / "c", [noticed(0, fault=PAUSE), noticed(0, fault=HALVES, overlap_s=1.0)])
    assert claims(safe, HANG_QUESTION, Claim) == [NoSplitBrain((PAUSE,), (8,), trials=1)]
    assert claims(results_of(tmp_path / "d", timed("bully", (5.0,))), HANG_QUESTION, Claim) == [Missing("hang")]


def test_a_second_leader_without_a_quorum_is_called_stale(tmp_path: Path) -> None:
    bully, raft = (noticed(0, name, fault=ALONE, overlap_s=0.5) for name in ("bully", "raft"))
    assert claims(results_of(tmp_path / "a", [bully]), HANG_QUESTION, StaleLeaders) == []
    (stale,) = claims(results_of(tmp_path / "b", [bully, raft]), HANG_QUESTION, StaleLeaders)
    assert [variant.name for variant in stale.variants] == ["raft"]


def test_the_nearest_share_a_place() -> None:
    times = pd.DataFrame({"time": [3.0, 1, 2], "low": [2.5, 0.5, 1.4], "high": [3.5, 1.5, 2.4]}, index=["c", "a", "b"])
    assert tied_for_best(times) == ["a", "b"]
    assert tied_for_best(times.iloc[:0]) == []
    times.loc["c", "low"] = 0.6
    assert tied_for_best(times) == ["a", "b", "c"]
    times.loc["b", "low"] = 1.6
    assert tied_for_best(times) == ["a", "b", "c"], "b is clearly slower than a, but better than c, which is not"


def test_a_quick_end_of_a_crash_does_not_hide_a_long_hang(tmp_path: Path) -> None:
    """The kernel closes the connection of a killed process, but not that of one that hangs."""
    etcd, postgres = recipe("etcd-lease", 2.5, 2.6, reps=5), recipe("postgres-lock", 0.01, 4.0, reps=5)
    results = results_of(tmp_path / "a", etcd, postgres)
    assert say(results, SERVICE_QUESTION) == (
        "etcd-lease: failover in 2,502 ms after a crash and in 2,602 ms after a pause of 6 s "
        "(medians of 5 and 5 trials, n = 3), 1.0 requests a second while idle, "
        "and a fencing token stops all 20 operations of stale leaders"
    )
    short = [(name, "pause:leader,for=100ms", 0.1, 0, 0, 1.0) for name in ("etcd-lease", "postgres-lock")]
    woken = systems(*short * 3)
    assert say(results_of(tmp_path / "b", etcd, postgres, woken), SERVICE_QUESTION).startswith("etcd-lease: failover")


def test_a_recipe_is_judged_at_its_usual_settings(tmp_path: Path) -> None:
    etcd, redis = recipe("etcd-lease", 2.5, 2.6), recipe("redis-lock", 3.5, 3.6)
    own = recipe("etcd-lease", 30, 30, parameters="defaults=yes"), recipe("redis-lock", 1, 1, parameters="deadline=no")
    assert say(results_of(tmp_path / "a", etcd, redis, *own), SERVICE_QUESTION).startswith(
        "etcd-lease: failover in 2,501"
    )
    hasty = recipe("redis-lock", 0.9, 0.9, parameters="ttl=1")
    text = say(results_of(tmp_path / "b", hasty, etcd), SERVICE_QUESTION)
    assert text.startswith("etcd-lease: ")
    assert text.endswith("; not redis-lock (ttl=1): measured at another TTL")
    assert say(results_of(tmp_path / "c", hasty), SERVICE_QUESTION).startswith("redis-lock (ttl=1): failover in 901 ms")


def test_servers_are_not_recipes(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """A server whose trial failed has counts of late acts, all 0."""
    servers = systems(("etcd", "leader-crash", 1.0, 0, 0, None), ("patroni", HANG, 30, 0, 0, None))
    servers[0].stop = "error"
    monkeypatch.setattr(recipes, "STORED_SYSTEMS", tmp_path)
    assert claims(results_of(tmp_path / "a", servers), SERVICE_QUESTION, Advice) == []
    (advice,) = claims(results_of(tmp_path / "b", servers, recipe("etcd-lease", 2.5, 2.6)), SERVICE_QUESTION, Advice)
    assert advice.name == "etcd-lease"


def test_a_fast_recipe_whose_tokens_stop_nothing_is_not_recommended(tmp_path: Path) -> None:
    redis = recipe("redis-lock", 2.5, 2.6, requests=3.0)
    results = results_of(tmp_path / "r", recipe("etcd-lease", 2.5, 2.6), redis, recipe("redlock", 0.1, 0.1, accepted=4))
    against = rate_recipes(results)["against"]
    assert against.map(bool).to_dict() == {"etcd-lease": False, "redis-lock": False, "redlock": True}
    assert "stale leader" in against["redlock"]
    assert claims(results, SERVICE_QUESTION, NotFaster) == [NotFaster(("redis-lock",))]
    assert rejected(results) == {"redlock": against["redlock"]}


def test_recipes_hang_for_as_long_as_each_needs_and_a_count_stays_whole(tmp_path: Path) -> None:
    """A program with a longer lease hangs for longer, and nobody counts its late acts."""
    seen = recipe("etcd-lease", 2.5, 2.6)
    program = recipe("zookeeper-leader", 4.5, 4.6)
    for row in program:
        row.stale_acts = row.stale_accepted = None
        row.fault = row.fault.replace("for=6s", "for=8s")
    results = results_of(tmp_path / "a", seen, program)
    (advice,) = claims(results, SERVICE_QUESTION, Advice)
    assert (advice.pause, advice.crashes, advice.hangs, advice.late) == (6, 3, 3, 12)
    assert advice.hang == pytest.approx(2.601)
    assert not any("fewer than three" in reason for reason in rejected(results).values())


def test_a_recipe_that_was_spared_a_fault_or_failed_is_not_recommended(tmp_path: Path) -> None:
    etcd = recipe("etcd-lease", 2.5, 2.6)
    few = results_of(tmp_path / "a", etcd, recipe("redlock", 0.1, 0.1)[:5])
    assert "fewer than three pauses" in rejected(few)["redlock"]
    cut = systems(("etcd-lease", ALONE, 1.0, 0, 0, 1.0))
    spared = results_of(tmp_path / "b", etcd, cut, recipe("redlock", 0.1, 0.1))
    assert "every fault" in rejected(spared)["redlock"]
    etcd[-1].verdict = "no_leader"
    failed = results_of(tmp_path / "c", etcd)
    assert claims(failed, SERVICE_QUESTION, Advice) == []
    assert "one leader" in rejected(failed)["etcd-lease"]


def test_a_run_of_the_textbook_names_the_newest_stored_comparison(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    book, folder = results_of(tmp_path / "r", timed("bully", (5.0, 6, 7))), tmp_path / "results" / "systems"
    monkeypatch.setattr(recipes, "STORED_SYSTEMS", folder)
    assert SERVICE_QUESTION not in [found.question for found in answer_questions(book)], "nobody asked"
    assert "none is stored" in answer_service(book).sentence
    write_run(folder / "old", recipe("redis-lock", 2.5, 2.6), created="2026-12-01")
    write_run(folder / "new", recipe("etcd-lease", 2.5, 2.6), created="2026-12-17")
    write_run(folder / "book", timed("bully", (5.0,)), created="2027-01-01")
    assert answer_service(book).sentence.startswith(
        "etcd-lease (stored comparison results/systems/new, 2026-12-17): failover"
    )


@pytest.mark.usefixtures("no_figures")
def test_the_page_shows_real_systems(tmp_path: Path) -> None:
    late = recipe("redlock", 0.1, 0.002, accepted=4)
    late[-1].overlap_s = late[-2].overlap_s = 1.5
    rows: list[Trial | SystemTrial] = [*recipe("etcd-lease", 2.5, 2.6), *late, *(make_trial(0) for _ in range(3))]
    for number, row in enumerate(rows):
        row.trial = number
    folder = write_run(tmp_path / "r", rows)
    text = build_report(folder).read_text()
    row = row_of(text, "everything", "redlock", HANG)
    heads = ("Elected", "Leaderless, ms", "Leaderless range", "Split brain, ms", "Stale operations accepted")
    assert [row[head] for head in heads] == ["3/3", "3.00", "2.00–4.00", "1,500", "12 of 12"]
    assert row_of(text, "everything", "Bully")["Messages"] == "64"
    assert "<dt>etcd-lease</dt><dd>The others wait until the lease has expired" in text
    answer = str(summary_table(folder).caption)
    assert "operations of stale leaders" in answer
    for fault in ("leader-crash", HANG):  # the answer and the table say the same
        assert f"in {row_of(text, 'everything', 'etcd-lease', fault)['Leaderless, ms']} ms" in answer
