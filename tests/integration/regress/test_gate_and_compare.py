"""The gate and `compare` give the same verdicts on the same planted edits."""

from dataclasses import replace
from itertools import count
from math import nan
from pathlib import Path

import election_bench as eb
import pytest

from bench.report.compare.compare import compare_results
from bench.report.compare.comparison import Difference
from bench.report.compare.output import judge_comparison
from tests import ROOT
from tests.helpers import announcing_leader as leader
from tests.helpers import raft_edits as edits
from tests.helpers.gate import SmallGate
from tests.helpers.nightly import parametrize

FAULTS = ("none", "leader-crash", "partition:leader-alone,for=40ms")
# By name: the edit of the older version, that of the newer, and the verdict
RAFT = {
    "redraws": ((), edits.REDRAWS, "unchanged"),
    "slow failover": ((), edits.ABSTAINS, "unchanged"),
    "its repair": (edits.ABSTAINS, (), "unchanged"),
    "split votes": ((), edits.SPLITS_VOTES, "worse"),
    "storm": ((), edits.FAILOVER_STORM, "worse"),
    "more heartbeats": ((), edits.MORE_HEARTBEATS, "worse"),
    "fewer heartbeats": ((), edits.FEWER_HEARTBEATS, "better"),
    "larger payload": ((), edits.LARGER_PAYLOAD, "worse"),
}
THRICE = ("self.broadcast(Alive())", "[self.broadcast(Alive()) for _ in range(3)]")
OMEGA = {
    "Omega's storm": ((), edits.OMEGA_STORM, "worse"),
    # Longer trials may hold one more period, so compare needs more than one added broadcast
    "its storm after a longer timeout": ((), (*edits.OMEGA_STORM, *THRICE, *edits.set_default("timeout = 4")), "worse"),
}
CASES = {name: (edits.RAFT, *case) for name, case in RAFT.items()}
CASES |= {name: (edits.OMEGA, *case) for name, case in OMEGA.items()}
FOLDERS = count()


def run_mine(faults=FAULTS, trials=40):
    options = {"nodes": 5, "faults": faults, "trials": trials, "seed": 1, "delta": "1ms", "engine": "simulate"}
    return eb.run(profile="pipes", algorithms="mine.py", **options, out=Path(f"run{next(FOLDERS)}"))


@pytest.mark.usefixtures("no_workers", "no_events", "shared_trials")
@parametrize("name", ["storm", "slow failover"], nightly=CASES)
def test_the_gate_and_compare_agree(tmp_path, monkeypatch, capsys, name):
    source, older, newer, verdict = CASES[name]
    # The gate finds a rise that varies widely only in several sizes together
    cases = [*(f"under {fault} n=5" for fault in FAULTS), *(f"under leader-crash n={n}" for n in (4, 6))]
    regress = SmallGate(tmp_path, monkeypatch, capsys, cases)
    regress(*older, source=source, update=True)
    before = run_mine()
    code, said = regress(*newer, source=source)
    comparison = compare_results(before, run_mine())

    found = {change.verdict for change in comparison.changes}
    by_compare = next((it for it in (Difference.WORSE, Difference.BETTER) if it in found), "unchanged")
    by_gate = next(it for it in ("worse", "better", "unchanged") if f" {it}" in said.splitlines()[-1])
    assert (by_gate, by_compare) == (verdict, verdict)
    assert (code == 1) == comparison.fails == (verdict == "worse")


@pytest.mark.usefixtures("no_workers", "no_events")
@parametrize(
    ("older", "newer", "fails"),
    [((), leader.BY_HEARTBEAT, False)],
    nightly=[((), leader.BY_TWO_HEARTBEATS, True), (leader.BY_HEARTBEAT, (), True)],
    ids=["as many", "more", "the reverse"],
)
def test_both_let_heartbeats_replace_messages(tmp_path, monkeypatch, capsys, older, newer, fails):
    regress = SmallGate(tmp_path, monkeypatch, capsys, ["under none n=5"])
    regress(*older, source=leader.SOURCE, update=True)
    before = run_mine(["none"], trials=20)
    code, _ = regress(*newer, source=leader.SOURCE)
    assert (code == 1, compare_results(before, run_mine(["none"], trials=20)).fails) == (fails, fails)


@pytest.mark.nightly
def test_compare_names_a_larger_type_and_ignores_a_longer_name(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)

    def run(source):
        Path("mine.py").write_text(source)
        return run_mine(["none"], trials=12)

    source = (ROOT / "bench/docs/programs/majority_lease.py").read_text()
    before = run(source)
    renamed = run(source.replace("Renewed", "RenewedAgain").replace("on_renewed", "on_renewed_again"))
    assert judge_comparison(compare_results(before, renamed)).outcome == "PASS"

    before = run(edits.RAFT)
    reason = judge_comparison(compare_results(before, run(edits.RAFT.replace(*edits.LARGER_PAYLOAD)))).reason
    assert reason.startswith("heartbeat bytes per second (Heartbeat) of Mine")


@pytest.mark.usefixtures("no_workers", "no_events")
def test_older_simulated_rows_have_no_idle_rates_to_compare(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("mine.py").write_text(edits.RAFT)
    run = run_mine(["none"], trials=5)
    # Four heartbeats and their answers in each period of 2.5 ms; the answers are delayed at random
    assert run.trials["idle_messages_s"].tolist() == pytest.approx([8 / 0.0025] * 5, rel=0.06)
    older = replace(run, trials=run.trials.assign(idle_messages_s=nan, idle_bytes_s=nan))
    verdict = judge_comparison(compare_results(older, run))
    assert verdict.outcome == "PASS"
    assert "idle rates not compared in 1 cell" in verdict.reason

    crashes = run_mine(["leader-crash"], trials=5)
    assert "idle rates not compared: that needs" in judge_comparison(compare_results(crashes, crashes)).reason


@pytest.mark.nightly
def test_another_timeout_is_no_other_rate_of_heartbeats(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    runs = []
    for timeout in (9, 3):
        Path("mine.py").write_text(edits.OMEGA.replace(*edits.set_default(f"timeout = {timeout}")))
        runs.append(run_mine(["none", "none:for=50ms", "leader-crash"], trials=20))
    for pair in (runs, runs[::-1]):
        rates = [it for it in compare_results(*pair).changes if it.what == "heartbeats"]
        assert len(rates) == 3
        assert {it.verdict for it in rates} == {Difference.SAME, Difference.CHANGED}


@pytest.mark.nightly
def test_compare_praises_nothing_that_a_slower_failover_has_bought(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    runs = []
    for source in (edits.RAFT, edits.RAFT.replace(*edits.HESITATES)):
        Path("mine.py").write_text(source)
        runs.append(run_mine([*FAULTS[1:], "loss:0.3"]))
    changes = compare_results(*runs).changes
    assert Difference.BETTER not in {it.verdict for it in changes}
    # A later suspicion would shorten a latency that ends with the partition
    verdicts = {it.what: it.verdict for it in changes if "partition" in it.cell.fault}
    assert "latency_s" not in verdicts
    assert verdicts["downtime_s"] is Difference.SLOWER


@pytest.mark.nightly
def test_a_fail_for_traffic_names_the_split_brain_that_it_has_ended(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    lease = (ROOT / "bench/docs/programs/majority_lease.py").read_text()
    runs = []
    for source in (lease.replace("number(9,", "number(30,"), lease.replace('"renew", 3)', '"renew", 2)')):
        Path("mine.py").write_text(source)
        runs.append(run_mine(FAULTS[::2], trials=20))
    verdict = judge_comparison(compare_results(*runs))
    assert verdict.outcome == "FAIL"
    assert verdict.reason.endswith("in 0 of 20 trials, before in 20 of 20")


@pytest.mark.nightly
@pytest.mark.parametrize(
    ("older", "newer", "fault", "says"),
    [
        ("timeout = 3", "timeout = 9; period = 0.7", "leader-crash", "heartbeats per second"),
        ("timeout = 9", "timeout = 3", "partition:halves,for=40ms", "no regression"),
    ],
)
def test_another_timeout_excuses_heartbeats_only_if_the_fault_ends(tmp_path, monkeypatch, older, newer, fault, says):
    monkeypatch.chdir(tmp_path)
    runs = []
    for line in (older, newer):
        Path("mine.py").write_text(edits.OMEGA.replace(*edits.set_default(f"senders = 'leader'; {line}")))
        runs.append(run_mine([fault], trials=30))
    assert judge_comparison(compare_results(*runs)).reason.startswith(says)


@pytest.mark.usefixtures("no_workers", "no_events")
@parametrize(
    ("storm", "fault", "says"),
    [
        (True, "partition:leader-alone,for=20ms", "heartbeats per second"),
        (False, "partition:leader-alone,for=20ms", "no regression"),
    ],
    nightly=[(False, "crash:f1,for=40ms+crash:f2,for=40ms", "no regression")],
)
def test_a_longer_timeout_excuses_heartbeats_only_up_to_the_idle_rate(tmp_path, monkeypatch, storm, fault, says):
    monkeypatch.chdir(tmp_path)
    Path("mine.py").write_text(edits.OMEGA)
    before = run_mine(["none", fault], trials=20)
    source = edits.OMEGA.replace(*edits.set_default("timeout = 10"))
    if storm:
        source = source.replace(*edits.OMEGA_STORM).replace(*THRICE)
    Path("mine.py").write_text(source)
    assert judge_comparison(compare_results(before, run_mine(["none", fault], trials=20))).reason.startswith(says)


@pytest.mark.nightly
def test_a_longer_timeout_excuses_no_rise_away_from_the_idle_rate(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    plain = edits.OMEGA.replace(*edits.set_default("senders = 'leader'; timeout = 3"))
    stormy = plain.replace("timeout = 3", "timeout = 9").replace(*edits.OMEGA_STORM).replace(*THRICE)
    runs = []
    for source in (plain, stormy):
        Path("mine.py").write_text(source)
        # Both sides have a leader, so the rate is above the idle rate already
        runs.append(run_mine(["none", "partition:minority,for=30ms"], trials=20))
    (rate,) = (it for it in compare_results(*runs).changes if it.what == "heartbeats" and "minority" in it.cell.fault)
    assert rate.verdict is Difference.WORSE


@pytest.mark.nightly
def test_a_shorter_timeout_that_notices_a_brief_partition_is_no_storm(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    runs = []
    for timeout in (15, 2.4):
        Path("mine.py").write_text(edits.OMEGA.replace(*edits.set_default(f"senders = 'leader'; timeout = {timeout}")))
        runs.append(run_mine(["none", "partition:halves,for=12ms"], trials=20))
    (rate,) = (it for it in compare_results(*runs).changes if it.what == "heartbeats" and "halves" in it.cell.fault)
    assert (rate.ratio > 1.3, rate.verdict) == (True, Difference.CHANGED)


@pytest.mark.nightly
def test_a_quicker_failover_is_no_storm_under_any_fault_that_ends(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    faults = ["cut:leader", "loss:0.999,on=leader", "delay:12ms,on=leader", "leader-crash+duplicate:0.9"]
    runs = []
    for timeout in (15, 5):
        Path("mine.py").write_text(edits.RAFT.replace(*edits.set_default(f"timeout = {timeout}; heartbeat = 1")))
        runs.append(run_mine([f"{fault},for=60ms" for fault in faults], trials=15))
    rates = [it.verdict for it in compare_results(*runs).changes if it.what == "heartbeats"]
    assert rates == [Difference.CHANGED] * len(faults)


@pytest.mark.nightly
def test_a_longer_timeout_that_keeps_a_slow_leader_has_the_idle_rate(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    faults = ["delay:12ms,on=leader", "delay:12ms,on=leader+observe:for=100ms"]
    runs = []
    for timeout in (5, 20):
        Path("mine.py").write_text(edits.RAFT.replace(*edits.set_default(f"timeout = {timeout}; heartbeat = 1")))
        runs.append(run_mine(["none", *faults], trials=15))
    comparison = compare_results(*runs)
    rates = [it.after for it in comparison.changes if it.what == "heartbeats" and "delay" in it.cell.fault]
    # A little less, since no heartbeat is answered until the first delayed one arrives
    assert rates == pytest.approx([runs[1].trials["idle_messages_s"].median()] * 2, rel=0.15)
    assert not comparison.fails
    assert (comparison.untimed, comparison.caveats) == (0, ["the leader is no longer replaced in 2 cells"])
