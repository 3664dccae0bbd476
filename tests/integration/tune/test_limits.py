"""The timeouts that the input of `tune` rules out."""

from random import Random

import pytest

from bench.cli import tune
from bench.trial.network.table_reader import parse_table
from bench.tune import etcd
from bench.tune.limits import choose_timeouts, find_objection
from bench.tune.options import parse_tune_options
from bench.tune.rare_events import Outage, find_outages


@pytest.mark.parametrize(
    ("words", "shortest", "limit"),
    [
        ("-a etcd --latency one-region", 1, "assumed stall"),
        ("-a etcd --pauses 10s/week", 1, "assumed stall"),
        ("-a etcd --latency five-regions", 3, "ten round trips of 243.5 ms"),
        ("-a etcd --pauses 20ms/1min,2.7s/6h,30s/month --target 1/day", 5, "pauses of 2.7 s"),
        ("-a etcd --pauses none --disk 40ms", 0.5, "disk write"),
        ("-a etcd --pauses none --loss 1%", 0.5, "retransmit"),
        ("-a etcd --pauses none --latency outage --interval 100ms --target 1/day", 2, "TCP's backoff"),
        ("-a raft --pauses none --latency outage --interval 100ms --target 1/day", 1.5, "outages of 700 ms"),
        ("-a etcd --pauses 2.7s/6h", 1, "assumed stall"),
        ("-a etcd --loss 30%", None, "loss above 5%"),
        ("-a etcd --latency short", None, "only 20 probes"),
    ],
)
def test_the_candidates_lie_on_both_sides_of_the_limit(tmp_path, monkeypatch, words, shortest, limit):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "outage").write_text("2\n" * 500 + "lost\n" * 7)
    (tmp_path / "short").write_text("2\n" * 20)
    options = parse_tune_options(tune.make_context("tune", words.split()).params)
    objections = {it: find_objection(options, it, options.heartbeat_s(it)) for it in choose_timeouts(options)}
    assert len(objections) == 8
    assert next((it for it, objection in objections.items() if not objection), None) == shortest
    assert limit in [objection for objection in objections.values() if objection][-1].reason


def test_a_place_without_a_node_does_not_change_the_candidates(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "near").write_text("0,20,30\n20,0,24\n30,24,0\n")
    (tmp_path / "far").write_text("0,20,30,9000\n20,0,24,9000\n30,24,0,9000\n9000,9000,9000,0\n")
    commands = (["-a", "raft", "-n", "3", "--latency", name] for name in ("near", "far"))
    near, far = (parse_tune_options(tune.make_context("tune", words).params) for words in commands)
    assert choose_timeouts(near) == choose_timeouts(far)


@pytest.mark.parametrize("loss", [0.001, 0.04, 0.2])
def test_independent_losses_are_no_outages_but_a_burst_and_a_spike_are(loss):
    rng = Random(1)
    probes = [None if rng.random() < loss else 10.0 for _ in range(20_000)]
    assert find_outages(probes) == []
    assert find_outages([*[None] * 12, 10, 910, 810, 10, *probes]) == [Outage(12, 0), Outage(0, 0.9)]


def test_scattered_losses_under_congestion_do_not_add_up() -> None:
    congestion = [*[260.0] * 49, None] * 30
    assert find_outages([*[10.0] * 2000, *congestion, 10.0]) == [Outage(1, 0.25)]


def test_a_hole_in_the_timestamps_is_an_outage() -> None:
    rows = [f"{1_700_000_000 + second},10" for second in range(200) if not 50 <= second < 58]
    measured = parse_table("\n".join(["timestamp,rtt_ms", *rows])).measurement
    assert (find_outages(measured.in_order), measured.interval_s) == ([Outage(8, 0)], 1)


@pytest.mark.parametrize(("outage", "silence"), [(0.9, 1.5), (3.5, 5), (8, 9), (12.5, 16), (600, 600)])
def test_etcd_connects_again_before_the_backoff_of_tcp_ends(outage, silence) -> None:
    assert etcd.tcp_silence(outage, 0.1, 0) == pytest.approx(silence)
