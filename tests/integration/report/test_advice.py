"""The advice on locks: rows that would mislead a careless rule, and what the report says about them."""

from pathlib import Path
from typing import TypeVar

import pytest

from bench.report.data.results import Results
from bench.report.page.html_report import build_report
from bench.report.systems import recipe_rating as recipes
from bench.report.systems.advice import answer_service
from bench.report.systems.claims import Advice, Claim, NotFaster, NotRecommended
from bench.report.systems.recipe_rating import rate_recipes
from bench.report.text.terminal_summary import summary_table
from bench.report.text.text_blocks import list_blocks
from bench.trial.format_names_and_units import fault_title
from bench.trial.row import SystemTrial, Trial
from tests.helpers.fake_runs import make_trial, row_of, write_run
from tests.helpers.fake_system_runs import HANG, recipe, results_of, systems, timed
from tests.helpers.nightly import parametrize
from tests.helpers.written_runs import run_of, system_trials

ALONE = "partition:leader-alone,for=800ms"
ClaimType = TypeVar("ClaimType", bound=Claim)


def claims(results: Results, kind: type[ClaimType]) -> list[ClaimType]:
    """Return the claims of one kind in the advice."""
    return [claim for claim in answer_service(results).claims if isinstance(claim, kind)]


def say(results: Results) -> str:
    return answer_service(results).sentence


def rejected(results: Results) -> dict[str, str]:
    """Return each lock or lease that is not recommended, with the reason."""
    return {name: it.reason for it in claims(results, NotRecommended) for name in it.names}


def test_a_quick_end_of_a_crash_does_not_hide_a_long_hang(tmp_path: Path) -> None:
    """The kernel closes the connection of a killed process, but not that of one that hangs."""
    etcd, postgres = recipe("etcd-lease", 2.5, 2.6, reps=5), recipe("postgres-lock", 0.01, 4.0, reps=5)
    results = results_of(tmp_path / "a", etcd, postgres)
    assert say(results) == (
        "etcd-lease: failover in 2,502 ms after a crash and in 2,602 ms after a pause of 6 s "
        "(medians of 5 and 5 trials, n = 3), 1.0 requests a second while idle, "
        "and a fencing token stops all 20 operations of stale leaders"
    )
    short = [(name, "pause:leader,for=100ms", 0.1, 0, 0, 1.0) for name in ("etcd-lease", "postgres-lock")]
    woken = systems(*short * 3)
    assert say(results_of(tmp_path / "b", etcd, postgres, woken)).startswith("etcd-lease: failover")


def test_the_advice_names_the_split_brain_that_it_tolerates(tmp_path: Path) -> None:
    rows = recipe("postgres-lock", 0.01, 2.5)
    for row in rows:
        row.overlap_s = 0.0
    assert "split brain" not in say(results_of(tmp_path / "a", rows))
    rows[-1].overlap_s = 0.0036
    rows[-2].overlap_s = 0.001
    assert say(results_of(tmp_path / "b", rows)).endswith("; it had split brain in 2 of 6 trials, for up to 3.60 ms")


def test_a_recipe_is_judged_at_its_usual_settings(tmp_path: Path) -> None:
    etcd, redis = recipe("etcd-lease", 2.5, 2.6), recipe("redis-lock", 3.5, 3.6)
    own = recipe("etcd-lease", 30, 30, parameters="defaults=yes"), recipe("redis-lock", 1, 1, parameters="deadline=no")
    assert say(results_of(tmp_path / "a", etcd, redis, *own)).startswith("etcd-lease: failover in 2,501")
    hasty = recipe("redis-lock", 0.9, 0.9, parameters="ttl=1")
    text = say(results_of(tmp_path / "b", hasty, etcd))
    assert text.startswith("etcd-lease: ")
    assert text.endswith("; not redis-lock (ttl=1): measured at another TTL")
    assert say(results_of(tmp_path / "c", hasty)).startswith("redis-lock (ttl=1): failover in 901 ms")


def test_servers_are_not_recipes(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """A server whose trial failed has counts of late acts, all 0."""
    servers = systems(("etcd", "leader-crash", 1.0, 0, 0, None), ("patroni", HANG, 30, 0, 0, None))
    servers[0].stop = "error"
    monkeypatch.setattr(recipes, "STORED_SYSTEMS", tmp_path)
    assert claims(results_of(tmp_path / "a", servers), Advice) == []
    (advice,) = claims(results_of(tmp_path / "b", servers, recipe("etcd-lease", 2.5, 2.6)), Advice)
    assert advice.name == "etcd-lease"


def test_a_fast_recipe_whose_tokens_stop_nothing_is_not_recommended(tmp_path: Path) -> None:
    redis = recipe("redis-lock", 2.5, 2.6, requests=3.0)
    results = results_of(tmp_path / "r", recipe("etcd-lease", 2.5, 2.6), redis, recipe("redlock", 0.1, 0.1, accepted=4))
    against = rate_recipes(results)["against"]
    assert against.map(bool).to_dict() == {"etcd-lease": False, "redis-lock": False, "redlock": True}
    assert "stale leader" in against["redlock"]
    assert claims(results, NotFaster) == [NotFaster(("redis-lock",))]
    assert rejected(results) == {"redlock": against["redlock"]}


def test_recipes_hang_for_as_long_as_each_needs_and_a_count_stays_whole(tmp_path: Path) -> None:
    """A program with a longer lease hangs for longer, and nobody counts its late acts."""
    seen = recipe("etcd-lease", 2.5, 2.6)
    program = recipe("zookeeper-leader", 4.5, 4.6)
    for row in program:
        row.stale_acts = row.stale_accepted = None
        row.fault = row.fault.replace("for=6s", "for=8s")
    results = results_of(tmp_path / "a", seen, program)
    (advice,) = claims(results, Advice)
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
    assert claims(failed, Advice) == []
    assert "one leader" in rejected(failed)["etcd-lease"]
    assert say(failed) == "No recommendation. etcd-lease: a crash or a pause did not always end with one leader"


@pytest.mark.parametrize(("fault", "missing"), [("leader-crash", "pauses of the leader"), (HANG, "leader crashes")])
def test_a_run_with_too_few_trials_names_the_options_that_add_them(tmp_path, fault, missing):
    rows = [*recipe("etcd-lease", 2.5, 2.6), *recipe("redis-lock", 2.5, 2.6)]
    results = results_of(tmp_path / "r", [row for row in rows if row.fault == fault])
    assert say(results) == (
        f"No recommendation. etcd-lease and redis-lock: fewer than three {missing} were measured. "
        "For the missing trials, run with -f leader-crash,pause:leader -t 3"
    )


def test_a_run_of_the_textbook_names_the_newest_stored_comparison(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    book, folder = results_of(tmp_path / "r", timed("bully", (5.0, 6, 7))), tmp_path / "results" / "systems"
    monkeypatch.setattr(recipes, "STORED_SYSTEMS", folder)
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
    row = row_of(text, "everything", "redlock", fault_title(HANG))
    heads = ("Elected", "Leaderless, ms", "Leaderless range", "Two leaders, ms", "Stale operations accepted")
    assert [row[head] for head in heads] == ["3/3", "3.00", "2.00–4.00", "1,500", "12 of 12"]
    assert row_of(text, "everything", "Bully")["Messages"] == "64"
    assert "<dt>etcd-lease</dt>\n<dd>\nThe others wait until the lease has expired" in text
    answer = str(summary_table(folder).caption)
    assert "operations of stale leaders" in answer
    for fault in ("leader-crash", HANG):  # the answer and the table say the same
        assert f"in {row_of(text, 'everything', 'etcd-lease', fault_title(fault))['Leaderless, ms']} ms" in answer


@pytest.mark.usefixtures("no_figures")
@parametrize(
    ("columns", "has_lock"),
    [({"algorithm": "lock.toml", "schema": 11, "requests": 4, "idle_requests_s": 0.0}, True)],
    nightly=[
        ({"algorithm": "etcd"}, False),
        ({"algorithm": "peers.toml"}, False),
        ({"algorithm": "peers.toml", "schema": 11, "requests": 0, "idle_requests_s": 0.0}, False),
    ],
)
def test_only_a_run_with_a_lock_has_requests_and_advice_on_locks(tmp_path: Path, columns: dict, has_lock: bool) -> None:
    results = run_of(tmp_path / "run", system_trials(count=3, **columns))
    assert results.trials["idle_requests_s"].notna().any() == has_lock
    assert any(str(it[0]).startswith("For a service") for it in list_blocks(results)) == has_lock
    assert ('id="advice"' in build_report(results).read_text()) == has_lock
