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


@pytest.fixture
def tune(tmp_path, monkeypatch, capfd):
    """Return a function that runs the command in this process, without workers, and returns its JSON."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("bench.engines.simulate.engine.map_in_order", map)

    def run(*words):
        cli.main(["tune", "-n", "3", "-t", "9", "--no-report", "--json", *words], standalone_mode=False)
        return json.loads(capfd.readouterr().out)

    return run


def test_a_longer_timeout_trades_failover_time_for_fewer_spurious_elections(tune, tmp_path):
    network = ("--latency", "lognormal:5ms:0.8", "--loss", "0.02", "--pauses", "none", "--disk", "0")
    result = tune(*network, "--timeouts", "30ms,500ms", "--observe", "20s")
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


@pytest.mark.parametrize(
    ("algorithm", "setting"),
    [("raft", "--param raft.timeout=200ms"), ("bully", "--detector heartbeat:period=20ms,timeout=200ms")],
)
def test_the_text_gives_options_that_run_accepts(tmp_path, algorithm, setting):
    words = f"-a {algorithm} -n 3 -t 5 --pauses none --timeouts 200ms --observe 1s --no-report"
    text = " ".join(bench("tune", *words.split(), cwd=tmp_path).stdout.split())
    options = text.partition("As options of run: ")[2].partition(". ")[0]
    assert options.startswith(f"-a {algorithm} {setting}")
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
