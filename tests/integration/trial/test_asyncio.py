"""Asyncio programs on real processes, and in the commands."""

import gc
import gzip
import os
import signal
import subprocess
import warnings
from itertools import product
from pathlib import Path

import election_bench
import pytest

from bench.engines.processes.launcher_client import LauncherClient
from bench.engines.simulate.run_trial import Simulate
from bench.report.table.idle import explain_delta, list_idle_sections
from bench.trial.faults.catalogue import FAULTS
from tests import BIN, ROOT
from tests.conftest import list_examples
from tests.helpers.asyncio_programs import BALLOT, HEAD, VOTE, simulate, write_program
from tests.helpers.commands import bench
from tests.helpers.needs import need_linux
from tests.helpers.nightly import parametrize
from tests.helpers.virtual_trials import STEP_NS, plan, run_real, run_simulated
from tests.helpers.waiting import wait_until

HTTP = f"{ROOT / 'tests' / 'user_algorithms' / 'asyncio_http.py'}:Highest"
PROGRAMS = {"streams": VOTE, "datagrams": BALLOT, "aiohttp": HTTP}
RECOVERY = "crash-recover:after=1s+write:5ms"
RUN = ("run", "-n", "3", "-t", "2", "--no-report", "-o", "run")
ENGINES = ["simulate", "processes"]
# The lowest address leads from the start
FIXED = """
    async def main(self):
        {}
        await asyncio.sleep(60)

    def status(self):
        return min(self.host, *self.peers), {}
"""


def write_fixed(folder, line, term=1):
    head = HEAD.replace("from all_nodes import seen\n", "")
    (folder / "probe.py").write_text(head + FIXED.format(line, term))


@parametrize(
    ("kind", "fault"),
    [("streams", RECOVERY), ("aiohttp", "leader-crash")],
    nightly=product(PROGRAMS, ["leader-crash", RECOVERY, "pause:leader,for=1s", "drift:0.2"]),
)
def test_both_engines_give_the_same_trial(kind, fault):
    algorithm = PROGRAMS[kind]
    if algorithm == HTTP:
        pytest.importorskip("aiohttp")
    if algorithm != VOTE:
        fault = fault.partition("+")[0]
    (scenario,) = plan(algorithm, faults=fault, nodes=3)
    with LauncherClient((algorithm,), fixed_cost_ns=STEP_NS) as launcher:
        real, _ = run_real(launcher, scenario)
    simulated, _ = run_simulated(scenario)
    assert (real.verdict, real.violations, real.error, real.notes) == ("elected", 0, "", "")
    assert (real.leader, real.term, real.messages) == (simulated.leader, simulated.term, simulated.messages)
    assert real.downtime_s == pytest.approx(simulated.downtime_s, abs=0.001)


@pytest.mark.nightly
def test_a_restarted_node_of_an_implicit_election_agrees_on_real_processes(tmp_path):
    body = """
    model = replace(AsyncioNode.model, election="implicit")

    async def main(self):
        await asyncio.sleep(0.2)
        self.leader = self.host if self.host < min(self.peers) else None
        await asyncio.sleep(60)

    def status(self):
        return self.leader, 1
    """
    algorithm = write_program(tmp_path, body)
    path = Path(algorithm.removesuffix(":Probe"))
    path.write_text(path.read_text().replace("from all_nodes import seen\n", ""))
    (scenario,) = plan(algorithm, faults="crash:f1,for=1s", nodes=3)
    with LauncherClient((algorithm,), fixed_cost_ns=STEP_NS) as launcher:
        real, _ = run_real(launcher, scenario)
    assert (real.verdict, real.leader, real.faults_fired) == ("elected", 1, run_simulated(scenario)[0].faults_fired)


@pytest.mark.nightly
def test_the_fault_has_the_same_phase_on_both_engines_if_the_leader_sends_no_heartbeat(tmp_path):
    write_fixed(tmp_path, "pass")
    algorithm = f"{tmp_path / 'probe.py'}:Probe"
    with LauncherClient((algorithm,), fixed_cost_ns=STEP_NS) as launcher:
        for scenario in plan(algorithm, faults="crash:f1", nodes=3, trials=3):
            real, simulated = launcher.run(scenario), Simulate().run(scenario)
            periods = (real.began - real.clock_starts[0] - simulated.began) / 1e8
            assert periods == pytest.approx(round(periods), abs=0.01)


@pytest.mark.parametrize(("algorithm", "follows_delta"), [("raft", True), (BALLOT, False)], ids=["raft", "program"])
def test_a_report_recommends_delta_only_if_the_timeouts_follow_it(tmp_path, algorithm, follows_delta):
    grid = {"nodes": 3, "faults": "leader-crash,none:for=1s", "trials": 1, "engine": "simulate"}
    run = election_bench.run(algorithms=algorithm, out=tmp_path / "run", **grid).textbook
    (idle,) = list_idle_sections(run)
    assert bool(list(explain_delta(run, idle))) == follows_delta


def test_an_unclosed_session_of_aiohttp_leaves_no_warning():
    pytest.importorskip("aiohttp")
    with warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter("always")
        simulate(HTTP, "leader-crash", n=3, seconds=20)
        gc.collect()
    assert caught == []


def list_faults():
    """List the catalogue's faults, with times that suit a timeout of half a second."""
    examples = dict.fromkeys(it for name in FAULTS for it in list_examples(name))
    texts = (it.replace("Election", "Ask").replace("rate=10", "rate=1") for it in examples)
    return [it if it.startswith("write") else it.replace("=2ms", "=700ms").replace("=1ms", "=350ms") for it in texts]


@parametrize(("engine", "step"), [("simulate", 12)], nightly=product(ENGINES, [1]))
def test_every_fault_gives_a_result_or_a_refusal(engine, step):
    refusals = []
    for fault in list_faults()[::step]:
        try:
            (scenario,) = plan(VOTE, faults=fault, horizon="6s")
        except election_bench.BadInputError as error:
            refusals.append(str(error))
            continue
        if engine == "simulate":
            row, _ = run_simulated(scenario)
        else:
            with LauncherClient((VOTE,)) as launcher:
                row, _ = run_real(launcher, scenario)
        assert (row.error, row.notes, row.violations, row.unaccounted) == ("", "", 0, 0), fault
    assert [it for it in refusals if "applies to recipes" not in it] == []


@parametrize("engine", ["simulate"], nightly=ENGINES)
@pytest.mark.parametrize(
    ("line", "term", "said"),
    [("socket.socket().bind((self.host, 0))", 1, "socket.bind (probe.py, line 22)"), ("pass", 0, "model = replace(")],
)
def test_what_cannot_be_measured_gets_one_line_and_leaves_no_run(tmp_path, engine, line, term, said):
    write_fixed(tmp_path, line, term)
    done = bench(*RUN, "-a", "probe.py:Probe", "-e", engine, cwd=tmp_path, code=2)
    assert said in done.stderr.splitlines()[-1]
    assert not (tmp_path / "run").exists()


@parametrize("engine", ["simulate"], nightly=ENGINES)
def test_a_failed_task_is_shown_once_and_no_directory_remains(tmp_path, engine, monkeypatch):
    scratch = tmp_path / "scratch"
    scratch.mkdir()
    monkeypatch.setenv("TMPDIR", str(scratch))
    write_fixed(tmp_path, "asyncio.get_running_loop().call_soon(lambda: int(self.directory))")
    done = bench(*RUN, "-a", "probe.py:Probe", "-e", engine, "-f", "crash:f1,for=1s,crash:f1", cwd=tmp_path)
    assert done.stderr.count("raised ValueError") == done.stderr.count("(probe.py, line 22)") == 1
    assert [*scratch.glob("election-bench-*"), *scratch.glob("node-*")] == []


@pytest.mark.parametrize("engine", ENGINES)
def test_no_directory_remains_after_a_kill(tmp_path, engine):
    need_linux()
    scratch = tmp_path / "scratch"
    scratch.mkdir()
    command = [BIN / "election-bench", *RUN, "-a", VOTE, "-e", engine, "-f", "none:for=1h"]
    with subprocess.Popen(command, cwd=tmp_path, env=os.environ | {"TMPDIR": str(scratch)}) as process:
        try:
            wait_until(lambda: any(scratch.glob("*/node-*/data/vote")))
        finally:
            process.send_signal(signal.SIGKILL)
    wait_until(lambda: not any(scratch.iterdir()))


@pytest.mark.nightly
def test_a_trace_shows_no_segment_or_repetition_off_the_critical_path(tmp_path):
    # What was on its way to the crashed leader is repeated in vain
    bench(*RUN, "-a", VOTE, "-e", "simulate", "-f", "leader-crash", cwd=tmp_path)
    stored = gzip.decompress((tmp_path / "run" / "events" / "0.jsonl.gz").read_bytes()).decode()
    assert "(repeat)" in stored
    shown = bench("trace", "run", "0", cwd=tmp_path).stdout.count("sends Segment")
    assert 0 < shown < stored.count('"send"') / 10
    for name in "trial.html", "trial.json":
        bench("trace", "run", "0", "-o", name, cwd=tmp_path)
        assert "(repeat)" not in (tmp_path / name).read_text()


@pytest.mark.nightly
def test_a_program_that_never_waits_is_stopped_with_its_line(tmp_path):
    write_fixed(tmp_path, "await asyncio.create_task(asyncio.to_thread(lambda: [0 for _ in iter(int, 1) if False]))")
    done = bench(*RUN, "-a", "probe.py:Probe", "-e", "simulate", cwd=tmp_path, code=2)
    assert "for 5 s (probe.py, line 22)" in done.stderr


@pytest.mark.nightly
def test_links_that_are_too_slow_for_a_timeout_are_named(tmp_path):
    words = ("run", "-n", "3", "-t", "1", "--no-report", "-e", "simulate", "--horizon", "3s", "--latency", "70ms")
    # A request takes two round trips, and may take 250 ms
    assert "--latency 1ms" in bench(*words, "-a", VOTE, cwd=tmp_path, code=1).stderr
    write_fixed(tmp_path, "self.status = lambda: (None, 0)")
    assert "--latency 1ms" not in bench(*words, "-a", "probe.py:Probe", cwd=tmp_path, code=1).stderr


@pytest.mark.nightly
def test_a_duration_of_a_parameter_is_seconds_and_a_constant_reaches_every_node(tmp_path, monkeypatch):
    (tmp_path / "later.py").write_text(
        "import asyncio\nfrom election_bench import *\nEXTRA = 0\n"
        "class Later(AsyncioNode):\n"
        "    heartbeat_s, timeout_s, wait = 0.1, 2, number(0.1, 0, 'until it follows')\n"
        "    async def main(self):\n"
        "        await asyncio.sleep(self.wait + EXTRA)\n"
        "        self.leader = min(self.host, *self.peers)\n"
        "    def status(self): return self.leader, 1\n"
    )
    monkeypatch.syspath_prepend(tmp_path)
    import later

    later.EXTRA = 1
    options = {"nodes": 3, "faults": "none", "trials": 1, "engine": "simulate", "out": tmp_path / "run"}
    results = election_bench.run(algorithms=later.Later, param="later.wait=300ms", **options)
    assert results.trials["downtime_s"].tolist() == [pytest.approx(1.3, abs=1e-4)]


@pytest.mark.parametrize("command", [("play",), ("verify", "--conformance"), ("tune", "-a")])
def test_commands_that_copy_its_state_or_set_its_timers_refuse_it(tmp_path, command):
    assert "is an asyncio program" in bench(*command, BALLOT, cwd=tmp_path, code=2).stderr


@pytest.mark.nightly
def test_it_runs_under_pytest_benchmark(benchmark):
    election_bench.benchmark_election(benchmark, VOTE, nodes=3, faults="leader-crash", trials=2)
    assert benchmark.extra_info["messages_max"] >= 2
