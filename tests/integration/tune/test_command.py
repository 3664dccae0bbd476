"""`election-bench tune`, as users run it."""

import json
import shlex
from pathlib import Path

import pytest

from bench.cli import cli
from bench.errors import BadInputError
from bench.runs.storage.reader import read_manifest, read_rows
from bench.runs.storage.rerun_commands import format_resume
from tests.helpers.commands import bench
from tests.helpers.in_process import refusal
from tests.helpers.nightly import parametrize

OWN = """
from algorithms.model import *
from algorithms.omega.omega import Omega
from algorithms.quorum.raft import Raft

class Mine(Raft): ...

class Fixed(Omega):
    model = replace(Omega.model, pulse=Pulse(period=lambda it: 1, timeout=lambda it: 4))
Fixed.parameters = {}
"""


@pytest.fixture
def tune(tmp_path, monkeypatch, capfd):
    """Return a function that runs the command in this process, without workers, and returns its JSON."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("bench.engines.simulate.engine.should_run_inline", lambda _: True)

    def run(*words):
        cli.main(["tune", "-n", "3", "-t", "9", "--no-report", "--json", *words], standalone_mode=False)
        return json.loads(capfd.readouterr().out)

    return run


def test_the_answer_names_all_elections_whose_leaderless_time_it_has(tune):
    result = tune("--loss", "0.15", "--heartbeats", "5", "--observe", "10s", "--pauses", "3s/1h", "--timeouts", "1s")
    (found,) = result["candidates"]
    from_loss = found["leaderless_s_per_day"]["loss and jitter"] / found["failover_mean_s"]
    charged = 24 * found["causes"]["pauses"]["per_hour"] + from_loss
    assert charged > 2 * 24 * found["spurious_per_hour"] > 0
    assert result["answer"][1].endswith(f"spurious elections: {float(f'{charged:.2g}'):g}/day expected.")


def test_a_longer_timeout_trades_failover_time_for_fewer_spurious_elections(tune, tmp_path):
    network = ("--latency", "lognormal:5ms:0.8", "--loss", "0.02", "--pauses", "none", "--disk", "0")
    result = tune(*network, "--timeouts", "30ms,500ms", "--observe", "5s")
    short, long = result["candidates"]
    assert short["spurious_per_hour_lower"] > 1000
    assert (long["spurious_elections"], long["heartbeat_s"]) == (0, 0.05)
    assert long["spurious_per_hour_upper"] == pytest.approx(3 * 3600 / long["observed_s"], rel=0.01)
    assert short["failover_p50_s"] < 0.45 < long["failover_p50_s"] <= long["failover_p99_s"]
    recommended = result["recommended"]
    assert (recommended["timeout_s"], recommended["confirmed"]) == (0.5, False)
    assert recommended["simulated_s_to_confirm"] == pytest.approx(3 * 86400, rel=0.01)
    # It is an ordinary run
    rows = read_rows(tmp_path / result["run"])
    assert sum(row.spurious_elections for row in rows if "observe" in row.fault) == short["spurious_elections"]
    assert "stored" not in bench("replay", result["run"], "0", cwd=tmp_path).stdout


def test_no_two_observations_share_a_seed_and_a_resumed_run_gives_the_same_answer(tune, tmp_path):
    whole = tune("--timeouts", "100ms,1s", "--observe", "100s", "--target", "60/hour", "--confirm", "-o", "run")
    seeds = [row.seed for row in read_rows(tmp_path / "run") if "observe" in row.fault]
    assert len(set(seeds)) == len(seeds) > 1
    manifest, table = tmp_path / "run/manifest.json", tmp_path / "run/trials.csv"
    manifest.write_text(json.dumps(json.loads(manifest.read_text()) | {"finished": False}))
    table.write_text("".join(table.read_text().splitlines(True)[:15]))
    assert refusal("tune", "--resume", "-o", "run", "-n", "5", cwd=tmp_path).startswith("--nodes: it differs")
    assert format_resume(Path("run"), read_manifest(tmp_path / "run")).endswith(" tune --resume --out run")
    assert tune("--resume", "-o", "run") == whole | {"run": str(tmp_path / "run")}
    manifest.write_text(manifest.read_text().replace("observe:for=100s", "observe:for=50s"))
    with pytest.raises(BadInputError, match="another version"):
        tune("--resume", "-o", "run")


@parametrize(
    ("algorithm", "setting"),
    [("raft", "--param raft.timeout=200ms")],
    nightly=[("bully", "--detector heartbeat:period=20ms,timeout=200ms")],
)
def test_the_text_gives_options_that_run_accepts(tmp_path, algorithm, setting):
    words = f"-a {algorithm} -n 3 -t 5 --pauses none --timeouts 200ms --observe 1s --no-report"
    text = " ".join(bench("tune", *words.split(), cwd=tmp_path).stdout.split())
    options = text.partition("As options of run: ")[2].partition(". ")[0]
    assert options.startswith(f"--profile pipes -a {algorithm} {setting}")
    bench("run", *shlex.split(options), *["--engine", "simulate", "-n", "3", "-t", "1", "--no-report"], cwd=tmp_path)


@pytest.mark.parametrize(
    "words",
    [
        "-a raft,bully",
        "-a zookeeper",
        "-a kubernetes",
        "--detector heartbeat -a raft",
        "--disk 5ms -a ring",
        "--heartbeats 4 --param raft.heartbeat=5ms",
        "--crash-rate often",
        "--trials 1000000",
        "-n 10000001 --latency five-regions",
        "--interval 1s",
        "--disk fast",
        "--timeouts 60s -a etcd",
        "--heartbeats 4 -a etcd",
        "-n 2",
        "--target 0/day",
        "--pauses 200ms",
        "--vary none",
        "--param raft.timeout=5",
        "--param raft.pre_vote=on,off",
    ],
)
def test_bad_input_names_its_option_and_writes_nothing(tmp_path, words):
    option = {"-a": "--algorithms", "-n": "--nodes"}.get(words[:2], words.split()[0])
    assert refusal("tune", *words.split(), cwd=tmp_path).startswith(f"{option}: ")
    assert not list(tmp_path.iterdir())


@pytest.mark.nightly
def test_a_target_waits_out_a_pause_and_says_what_that_costs(tune):
    result = tune("-a", "etcd", "--pauses", "2.7s/6h", "--timeouts", "3s,5s", "--observe", "1s", "--target", "1/day")
    default, _, long = result["candidates"]
    assert default["causes"]["pauses"]["per_hour"] == pytest.approx(1 / 6)
    assert long["spurious_per_hour"] == 0
    flags, gain, limit, trade, lease, members, deadline = result["answer"]
    assert flags == "Recommended: --heartbeat-interval=500 --election-timeout=5000 --pre-vote=true"
    assert "defaults" in gain
    assert "4/day" in gain
    assert "pauses of 2.7 s" in limit
    assert "2.7 s in the longest pause" in trade
    assert "at least 8 s" in lease
    assert "all members" in members
    assert "Patroni" in deadline
    assert long["leaderless_s_per_day"]["pauses"] == pytest.approx(4 * 2.7)
    assert default["leaderless_s_per_day"]["pauses"] == pytest.approx(4 * default["failover_mean_s"], rel=0.3)
    assert long["leaderless_s_per_day"]["crashes"] == pytest.approx(long["failover_mean_s"] / 7)


@pytest.mark.nightly
def test_an_outage_that_is_longer_than_a_failover_is_not_waited_out(tune, tmp_path):
    (tmp_path / "ping.txt").write_text("2\n" * 1000 + "lost\n" * 8 + "2\n" * 2592)
    words = ("--latency", "ping.txt", "--interval", "1s", "--pauses", "10ms/1min,300ms/day")
    result = tune("-a", "etcd", *words, "--timeouts", "20s", "--observe", "1s")
    assert result["recommended"]["timeout_s"] == 1
    lost = result["candidates"][1]["leaderless_s_per_day"]
    assert (lost["outages"], lost["pauses"]) == pytest.approx((24 * 9, 1440 * 0.01 + 0.3))


@pytest.mark.nightly
def test_an_outage_of_a_file_counts_once_in_the_time_that_the_file_covers(tune, tmp_path):
    (tmp_path / "ping.txt").write_text("2\n" * 1000 + "lost\n" * 40 + "2\n" * 760)
    words = ("--latency", "ping.txt", "--timeouts", "1s", "--observe", "1s", "--target", "1/day")
    with pytest.raises(BadInputError, match="--interval"):
        tune(*words)
    # Without Pre-Vote, each of the three nodes deposes the leader when it comes back
    for algorithm, nodes in (("etcd", 1), ("raft", 3)):
        result = tune("-a", algorithm, *words, "--interval", "1s", "-o", algorithm)
        assert 2 * nodes <= result["candidates"][0]["causes"]["outages"]["per_hour"] < 2 * nodes * 1.9
        assert result["recommended"] is None
        assert "outages of 40 s" in result["answer"][1]


@pytest.mark.nightly
def test_confirm_simulates_until_the_bound_meets_the_target(tune):
    result = tune("--timeouts", "1s", "--observe", "100s", "--target", "20/hour", "--confirm")
    assert result["recommended"]["confirmed"]
    assert 540 <= result["recommended"]["observed_s"] < 800


@pytest.mark.nightly
@pytest.mark.parametrize("algorithm", ["raft", "omega", "bully", "paxos", "own.py:Mine", "own.py:Fixed"])
def test_failover_time_follows_the_timeout_of_any_algorithm(tune, tmp_path, algorithm):
    (tmp_path / "own.py").write_text(OWN)
    result = tune("-a", algorithm, "--latency", "1ms", "--timeouts", "100ms,1s", "--observe", "1s", "--pauses", "none")
    for candidate in result["candidates"]:
        assert 0.5 < candidate["failover_p50_s"] / candidate["timeout_s"] < 2
    assert result["recommended"]["etcd_flags"] is None, "only the model of etcd has them"


@pytest.mark.nightly
def test_longer_timeouts_are_added_if_none_meets_the_target(tune, monkeypatch):
    monkeypatch.setattr("bench.tune.experiment.choose_timeouts", lambda options: [0.1])
    result = tune("--pauses", "300ms/2s", "--observe", "10s", "--target", "400/hour")
    assert result["candidates"][0]["timeout_s"] == 0.1
    assert result["recommended"]["timeout_s"] > 0.1


@pytest.mark.nightly
@pytest.mark.parametrize(
    ("pauses", "words", "is_named"),
    [
        ("300ms/10min", (), True),
        ("100ms/1h,2s/10min", (), True),  # 2 s is longer than every timeout that is tried
        ("300ms/week", (), False),
        ("300ms/10min", ("--target", "1000/day"), False),
    ],
)
def test_frequent_elections_point_to_the_option_that_limits_them(tune, pauses, words, is_named):
    found = tune("--latency", "1ms", "--pauses", pauses, "--timeouts", "50ms,500ms", "--observe", "1s", *words)
    assert found["recommended"]["timeout_s"] == 0.05
    assert any("give --target" in line for line in found["answer"]) == is_named


@pytest.mark.nightly
def test_the_text_gives_bounds_flags_assumptions_and_a_plot(tmp_path):
    words = ("-a", "etcd", "-t", "5", "--timeouts", "200ms", "--observe", "1s", "-o", "run")
    text = bench("tune", *words, cwd=tmp_path).stdout
    assert text.startswith("Keep etcd's default")
    for words in ("none seen", "no margin", "leaderless", "Not confirmed", "3 days", "assumed to stall"):
        assert words in text
    assert (tmp_path / "run/figures/timeout_tradeoff.png").exists()
    assert "by_parameter" in (tmp_path / "run/report.html").read_text()
