"""The command line as a user meets it: rows, exit codes, one line for what is wrong, nothing left behind."""

import csv
import json
import os
import pickle
import shlex
import signal
import subprocess
import sys
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from functools import partial
from pathlib import Path

import psutil
import pytest

from bench._support.host import fresh_interpreter
from bench._support.host import node_capacity as system_limits
from bench._support.host.node_capacity import SystemLimits
from bench.engines.base import validate_grid
from bench.errors import BadInputError
from bench.runs.options.settings import make_settings
from bench.runs.start_or_resume import choose_folder
from bench.trial.scenario import load_class
from tests import ROOT
from tests.helpers.commands import COMMAND, bench
from tests.helpers.in_process import refusal
from tests.helpers.needs import need_linux
from tests.helpers.nightly import parametrize
from tests.helpers.run_rows import rows
from tests.helpers.waiting import list_launchers, wait_until

HUGE = 1 << 16  # nodes: one more than a frame has room for


def test_an_algorithm_by_file_finds_its_neighbours_and_can_be_pickled(tmp_path: Path) -> None:
    (tmp_path / "neighbour.py").write_text("class Call: ...")
    (tmp_path / "own.py").write_text(
        "from neighbour import Call\nfrom .neighbour import Call as Same\nclass Own(Call): is_same = Call is Same"
    )
    own = load_class(f"{tmp_path}/own.py:Own")
    assert own.is_same
    assert pickle.loads(pickle.dumps(own)) is own


SMALL = ("run", "--profile", "pipes", "-a", "chang_roberts,lamport", "-n", "3,5", "-t", "2")
SMALL += ("--delta", "50ms", "--no-report")


def test_a_run_leaves_its_rows(tmp_path: Path) -> None:
    out = tmp_path / "run"
    done = bench(*SMALL, "--json", "-o", str(out))
    stored = rows(out)
    assert len(stored) == 2 * 2 * 2 * 2
    printed = [json.loads(line) for line in done.stdout.splitlines()]
    assert sorted(row["trial"] for row in printed) == [int(row["trial"]) for row in stored]
    assert {row["verdict"] for row in stored} == {"elected"}
    assert {row["epochs"] for row in stored} == {"1"}
    by_cell = {(row["n"], row["fault"], row["rep"]): set() for row in stored}  # type: dict[tuple[str, ...], set[str]]
    for row in stored:
        by_cell[row["n"], row["fault"], row["rep"]].add(row["ids"] + row["seed"])
    assert all(len(seen) == 1 for seen in by_cell.values()), "algorithms of one repetition must meet the same ids"
    manifest = json.loads((out / "manifest.json").read_text())
    assert manifest["finished"]
    assert manifest["settings"]["seed"] == 1
    with (out / "kinds.csv").open(newline="") as file:
        sent = sum(int(kind["count"]) for kind in csv.DictReader(file))
    assert sent == sum(int(row["messages"]) for row in stored)


@pytest.mark.nightly
def test_a_run_can_be_repeated_from_its_seed(tmp_path: Path) -> None:
    words = "run --profile pipes -a randomized,bully -n 5 -t 3 -f none --delta 50ms --no-report -o"
    for name in ("one", "two"):
        bench(*words.split(), str(tmp_path / name))
    same = ("ids", "seed", "leader", "messages", "bytes")
    one, two = ([[row[column] for column in same] for row in rows(tmp_path / name)] for name in ("one", "two"))
    assert one == two


def test_a_killed_run_goes_on_where_it_stopped(tmp_path: Path) -> None:
    out = tmp_path / "run"
    bench(*SMALL, "-o", str(out))
    for name, whole in (
        ("trials.csv", 9),
        ("kinds.csv", 40),
    ):  # what a kill leaves: kinds are written before their trial
        lines = (out / name).read_bytes().splitlines(keepends=True)
        (out / name).write_bytes(b"".join(lines[:whole]) + lines[whole][:3])
    bench("run", "--resume", "--no-report", "-o", str(out))
    stored = rows(out)
    assert sorted(int(row["trial"]) for row in stored) == list(range(16))
    with (out / "kinds.csv").open(newline="") as file:
        kinds = list(csv.DictReader(file))
    assert sum(int(kind["count"]) for kind in kinds) == sum(int(row["messages"]) for row in stored)


RUNS = {
    "processes": ("-n", "4", "-t", "8", "-a", "bully,ring", "--delta", "50ms"),
    "simulate": ("-n", "60", "-t", "60", "-a", "chang_roberts,franklin", "-e", "simulate"),
}


def heed_signals() -> None:
    """`nohup` and `&` start the tests with some signals ignored."""
    for name in (signal.SIGINT, signal.SIGHUP, signal.SIGQUIT):
        signal.signal(name, signal.SIG_DFL)


@parametrize(
    ("engine", "ending"),
    [("processes", signal.SIGTERM), ("processes", signal.SIGKILL)],
    nightly=[
        ("processes", signal.SIGINT),
        ("simulate", signal.SIGINT),
        ("simulate", signal.SIGHUP),
        ("simulate", signal.SIGQUIT),
    ],
)
def test_a_run_ends_cleanly_on_a_signal_and_can_be_finished(
    tmp_path: Path, engine: str, ending: signal.Signals
) -> None:
    out = tmp_path / "run"
    words = [*COMMAND, "run", "--profile", "pipes", *RUNS[engine], "--no-report", "-o", str(out)]
    process = subprocess.Popen(words, cwd=ROOT, stderr=subprocess.PIPE, text=True, preexec_fn=heed_signals)
    wait_until(lambda: (out / "trials.csv").exists() and rows(out), "the first row")
    family = wait_until(lambda: psutil.Process(process.pid).children(recursive=True), "a child process")
    process.send_signal(ending)
    _, said = process.communicate(timeout=30)
    assert process.returncode == (-ending if ending == signal.SIGKILL else 130), said
    assert "Traceback" not in said
    _, alive = psutil.wait_procs(family, timeout=10)
    assert not alive
    if ending != signal.SIGKILL:
        assert "run --resume --out" in said
        kept = len(rows(out))
        bench("run", "--resume", "--no-report", "-o", str(out))
        assert len(rows(out)) == 4 * int(RUNS[engine][3]) > kept >= 1


@parametrize("closed", ["<&- >&- 2>&-"], nightly=["<&-", ">&-", "2>&-"])
def test_the_command_works_with_closed_streams(tmp_path: Path, closed: str) -> None:
    words = f"run --profile pipes -a ring -n 3 -t 1 -f none --delta 50ms --no-report -o {tmp_path / 'run'} {closed}"
    assert (
        subprocess.run(f"{shlex.quote(sys.executable)} -m bench {words}", shell=True, cwd=ROOT, timeout=60).returncode
        == 0
    )
    assert len(rows(tmp_path / "run")) == 1


BAD = [
    (("-t", "1000000000"), "--trials: 72,000,000,000 trials are too many; a run has room for 5,000,000"),
    (("-f", "churn:rate=1e9"), "--faults: churn cannot take 'rate=1e9'"),
    (("-f", "slow:node=1,factor=1e300"), "--faults: slow cannot take 'factor=1e300'"),
    (("-f", "pause:leader,for=999999s"), "--faults: pause cannot take 'for=999999s'"),
    (("-a", "buly"), "--algorithms: no algorithm 'buly'; did you mean 'bully'?"),
    (("-a", "no.such:Thing"), "--algorithms: cannot load 'no.such:Thing'"),
    (("-n", "0"), "--nodes: 0 is too small; it must be at least 1"),
    (("-n", "four"), "--nodes: 'four' is not a whole number"),
    (("-t", "0"), "--trials: 0 is too small"),
    (("-n", "3", "--ids", "1,2,2"), "--ids: ids 1,2,2 are not distinct"),
    (("-n", "3", "--ids", "1,2"), "--ids: 2 ids for 3 nodes"),
    (("-n", "3", "--ids", "wurst"), "--ids: ids cannot be 'wurst'"),
    (("-a", "randomized", "-n", "3", "--ids", "worst", "-f", "loss:0.1"), "--ids: there is no single worst case"),
    (("-n", "2", "--dead", "0,1"), "--dead: all 2 nodes would be down"),
    (("-n", "2", "--dead", "5"), "--dead: there is no position 5 among 2 nodes"),
    (("-n", "3", "--initiators", "0,7"), "--initiators: initiator 7 is not a live position"),
    (("-n", "3", "--initiators", "nobody"), "--initiators: initiators cannot be 'nobody'"),
    (("-n", "1", "-f", "leader-crash"), "--faults: leader-crash at n = 1 with 1 alive would leave no node"),
    (("-f", "earthquake"), "--faults: no fault 'earthquake'; choose from none, "),
    (("-f", "crash"), "--faults: 'crash' lacks a parameter or has one too many; write crash:rank=K|random=K[,within="),
    (("-f", "crash:rank=0"), "--faults: crash cannot take 'rank=0': K is a whole number of at least 1"),
    (("--delta", "5"), "--delta: '5' is not a duration; write for example 5ms"),
    (("--engine", "steam"), "--engine: unknown engine 'steam'; choose processes or simulate or hosts"),
    (("--param", "bully.colour=red"), "--param: bully: no parameter 'colour'"),
    (("--param", "bully.victory=never"), "--param: bully: victory cannot be 'never'; it accepts immediate or wait"),
    (("--param", "victory"), "--param: 'victory' is not of the form algorithm.name=value"),
    (
        ("--profile", "fastest"),
        "--profile: no built-in profile 'fastest'; choose from default, families, faults, full, pipes, quick",
    ),
    (("-n", "60000"), "--nodes: "),
    (("-n", "4,5000000"), "--nodes: 5,000,000 nodes are too many"),
    (("-n", ""), "--nodes: nothing is given; write for example 4,8"),
    (("-a", ""), "--algorithms: nothing is given; write for example bully,ring"),
    (("bully",), "Got unexpected extra argument (bully). Give algorithms with -a"),
    (("-a", "bully", "ring"), "Got unexpected extra argument (ring). Separate the items"),
    (("-a", "./mine.py:LeLann"), "--algorithms: there is no file './mine.py'"),
    (
        ("-a", "unheard_of:LeLann"),
        "--algorithms: cannot load 'unheard_of:LeLann': No module named 'unheard_of'; write path/to/unheard_of.py:LeLann",
    ),
    (("-f", "split-brain"), "--faults: no fault 'split-brain'; that is an outcome, which -f partition or -f pause"),
    (("-f", "kill"), "--faults: no fault 'kill'; did you mean leader-crash?"),
    (("-f", "SIGSTOP"), "--faults: no fault 'SIGSTOP'; did you mean pause:"),
    (("-f", "leader_crash"), "--faults: no fault 'leader_crash'; did you mean leader-crash?"),
    (("-f", "none,leader-crsh:for=1s"), "--faults: no fault 'leader-crsh'; did you mean leader-crash?"),
    (("-f", "loss=0.05"), "--faults: no fault 'loss=0.05'; did you mean loss:PROBABILITY?"),
    (
        ("-n", "3", "-f", "slow:node=3,factor=9"),
        "--faults: slow:node=3,factor=9: 3 is not a live position among 3 nodes",
    ),
    (("-n", "3", "-f", "crash:rank=4"), "--faults: crash:rank=4: there are only 3 live nodes at n = 3"),
    (
        ("-f", "crash-at:Electoin"),
        "--faults: crash-at:Electoin: no node sends 'Electoin'; choose from Ack, App",
    ),
    (("--frobnicate",), "No such option"),
]


@pytest.mark.parametrize(("words", "says"), BAD, ids=lambda value: value if isinstance(value, str) else "-")
def test_bad_input_gets_one_line_and_writes_nothing(tmp_path: Path, words: tuple[str, ...], says: str) -> None:
    profile = () if "--profile" in words else ("--profile", "quick")
    assert refusal("run", *profile, *words, "-o", str(tmp_path / "run")).startswith(says)
    assert list(tmp_path.iterdir()) == []


@pytest.mark.parametrize(
    ("limits", "says"),
    [
        (SystemLimits(), "65,536 nodes "),
        (SystemLimits(descriptors=20_000), "65,536 nodes need 131,136 open files"),
        (SystemLimits(kernel=(32_768, 0)), "65,536 nodes need 65,538 process ids"),
        (SystemLimits(memory=24e9), "65,536 nodes need "),
    ],
    ids=["frame", "descriptors", "pids", "memory"],
)
@pytest.mark.parametrize("grid", ["first", "second"])
def test_what_cannot_fit_is_refused_before_anything_grows_with_it(
    monkeypatch: pytest.MonkeyPatch, limits: SystemLimits, says: str, grid: str
) -> None:
    def refuse(build: Callable[..., object], *given: object) -> object:
        assert HUGE not in given, "built for a size that is refused"
        return build(*given)

    monkeypatch.setattr(system_limits, "read_limits", lambda: limits)
    if limits != SystemLimits():
        monkeypatch.setattr(system_limits, "MAX_NODES", HUGE)
    for name in ("get_graph", "check_targets", "make_grid_scenario"):
        monkeypatch.setattr(validate_grid, name, partial(refuse, getattr(validate_grid, name)))
    sizes = {"nodes": str(HUGE)} if grid == "first" else {"nodes": "4", "also": [{"nodes": f"5,{HUGE}"}]}
    with pytest.raises(BadInputError) as refused:
        make_settings({"algorithms": "flood_max,ring", **sizes}, "")
    assert str(refused.value).startswith(f"--nodes: {says}")
    assert "\n" not in str(refused.value)


def test_foreign_and_unwritable_directories_are_refused(tmp_path: Path) -> None:
    foreign = tmp_path / "foreign"
    foreign.mkdir()
    (foreign / "thesis.tex").write_text("all I have")
    assert "is not a run" in refusal(*SMALL, "-o", str(foreign))
    assert [path.name for path in foreign.iterdir()] == ["thesis.tex"]
    file = tmp_path / "file"
    file.write_text("")
    assert "--out: " in refusal(*SMALL, "-o", str(file))
    assert "--out: " in refusal(*SMALL, "-o", str(file / "below"))
    assert "is not a run" in refusal("run", "--resume", "-o", str(foreign))
    assert "is not a run" in refusal("report", str(foreign))
    assert refusal("regress", "--baseline", str(tmp_path / "none" / "baseline.json")).startswith("--baseline: ")


def test_a_counterexample_that_cannot_be_drawn_is_printed_all_the_same(tmp_path: Path) -> None:
    (tmp_path / "file").write_text("")
    words = ("verify", "-a", "bully", "-n", "2", "--late-timers", "--timelines", "0")
    said = bench(*words, "-o", str(tmp_path / "file" / "below")).stdout
    assert "WRONG: " in said
    assert "not drawn: cannot write to " in said
    assert "--replay '" in said


def test_an_existing_run_is_not_overwritten_and_not_mixed(tmp_path: Path) -> None:
    out = tmp_path / "run"
    bench(*SMALL, "-e", "simulate", "-o", str(out))
    assert "add --resume" in refusal(*SMALL, "-o", str(out))
    assert refusal("run", "--resume", "-n", "4", "-o", str(out)).startswith("--nodes: it differs")
    bench("run", "--resume", "-n", "3,5", "--no-report", "-o", str(out))


def test_a_broken_profile_is_refused(tmp_path: Path) -> None:
    for text, says in (
        ("nodes = [", "is not valid TOML"),
        ("colour = 3", "sets 'colour'"),
        ("nodes = [0]", "0 is too small"),
    ):
        profile = tmp_path / "mine.toml"
        profile.write_text(f'algorithms = ["bully"]\n{"" if "nodes" in text else "nodes = [2]"}\n{text}\n')
        assert says in refusal("run", "--profile", str(profile), "-o", str(tmp_path / "run"))
    assert not (tmp_path / "run").exists()


def test_an_algorithm_of_ones_own_runs_from_its_directory(tmp_path: Path) -> None:
    source = (ROOT / "algorithms" / "ring" / "chang_roberts.py").read_text()
    (tmp_path / "own.py").write_text(source.replace("class ChangRoberts", "class Mine"))
    words = "run --profile pipes -a own:Mine -n 4 -t 2 --delta 50ms --no-report -o run"
    bench(*words.split(), cwd=tmp_path)
    assert {row["verdict"] for row in rows(tmp_path / "run")} == {"elected"}


def test_an_algorithm_that_raises_is_named_and_the_rest_goes_on(tmp_path: Path) -> None:
    words = (
        "run",
        "--profile",
        "pipes",
        "-a",
        "tests.helpers.nodes:Raises,ring",
        "-n",
        "3",
        "-t",
        "2",
        "-f",
        "none",
        "--no-report",
        "-o",
        str(tmp_path / "run"),
    )
    done = bench(*words, code=1)
    assert "2 trials failed like trial 0 (tests.helpers.nodes:Raises, n=3, none): node " in done.stderr
    assert "RuntimeError: planted" in done.stderr
    verdicts = [(row["algorithm"], row["verdict"]) for row in rows(tmp_path / "run")]
    assert sorted(verdicts) == [("ring", "elected")] * 2 + [("tests.helpers.nodes:Raises", "unknown")] * 2


def test_a_stored_trial_can_be_replayed(tmp_path: Path) -> None:
    out = str(tmp_path / "run")
    words = (
        "run",
        "--profile",
        "pipes",
        "-a",
        "chang_roberts",
        "-n",
        "4",
        "-t",
        "2",
        "-f",
        "leader-crash+delay:1ms",
        "--delta",
        "50ms",
        "--no-report",
    )
    for engine in ("processes", "simulate"):
        bench(*words, "-e", engine, "-o", out + engine)
        done = bench("replay", out + engine, "1", "--json")
        row, stored = json.loads(done.stdout), rows(Path(out + engine))[1]
        for column in ("ids", "seed", "fault", "messages", "leader", "verdict", "faults_fired"):
            assert str(row[column]) == stored[column].replace(" ", ""), column
        assert "verdict            elected\n" in bench("replay", out + engine, "1").stdout
    assert refusal("replay", out + "simulate", "2").endswith("has no trial 2; it has 0 to 1")


def test_faults_that_need_a_detector_or_are_wrong_are_refused() -> None:
    for words, says in (
        (("-f", "pause:leader", "--detector", "perfect"), "--faults: the perfect detector never suspects live nodes"),
        (("-f", "cascade"), "--faults: 'cascade' lacks a parameter or has one too many; write cascade:K ("),
        (("--loss", "2"), "--loss: "),
        (("--latency", "slow"), "--latency: "),
        (("--detector", "oracle"), "--detector: "),
    ):
        assert refusal("run", "-a", "ring", "-n", "3", *words).startswith(says)


@pytest.mark.nightly
def test_loss_and_latency_go_with_every_fault(tmp_path: Path) -> None:
    out = tmp_path / "run"
    words = (
        "run",
        "--profile",
        "pipes",
        "-a",
        "ring",
        "-n",
        "3",
        "-t",
        "1",
        "-f",
        "none,leader-crash",
        "--loss",
        "0.001",
        "--latency",
        "lan",
    )
    bench(*words, "--no-report", "-o", str(out))
    assert [row["fault"] for row in rows(out)] == ["loss:0.001", "leader-crash+loss:0.001"]
    assert [row["link_delay"] for row in rows(out)] == ["lan", "lan"]


def test_runs_of_the_same_second_go_to_directories_of_their_own(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("time.strftime", lambda form: "now")
    settings = make_settings({"algorithms": ["ring"], "nodes": [4], "faults": "none", "trials": 1}, "quick")
    with ThreadPoolExecutor(8) as tasks:
        found = [*tasks.map(choose_folder, [settings] * 8)]
    assert {*found} == {Path("results", name) for name in ("now", *(f"now-{again}" for again in range(2, 9)))}


@pytest.mark.parametrize("command", ["run", "trace", "verify", "regress"])
def test_a_class_that_is_not_there_is_bad_input(command: str) -> None:
    assert "cannot load 'unheard_of:LeLann'" in refusal(command, "-a", "unheard_of:LeLann")


def test_an_algorithm_beside_the_suite_itself_is_found() -> None:
    """The command that an installation makes does not look into the current directory by itself."""
    code = "from bench._support.import_path import add_working_directory as f; f()"
    code += "; import tests.helpers.nodes"
    subprocess.run([sys.executable, "-P", "-c", code], cwd=ROOT, check=True)


@pytest.mark.nightly
def test_a_simulation_goes_on_if_the_system_kills_a_worker(tmp_path: Path) -> None:
    words = ("run", "--profile", "pipes", *RUNS["simulate"], "--no-report", "-o")
    bench(*words, str(tmp_path / "undisturbed"))
    process = subprocess.Popen([*COMMAND, *words, str(tmp_path / "run")], cwd=ROOT, stderr=subprocess.DEVNULL)

    def find_worker() -> psutil.Process | None:
        assert process.poll() is None, "the run has ended without a worker"
        for child in psutil.Process(process.pid).children():
            with suppress(psutil.NoSuchProcess):  # a child may end meanwhile
                if fresh_interpreter.__name__ in " ".join(child.cmdline()):
                    return child
        return None

    wait_until(find_worker, "a worker").kill()
    assert process.wait(timeout=60) == 0
    undisturbed, run = ((tmp_path / name / "trials.csv").read_text() for name in ("undisturbed", "run"))
    assert undisturbed.replace(",undisturbed,", ",run,") == run


@pytest.mark.nightly
def test_a_deleted_directory_is_named(tmp_path: Path) -> None:
    command = f"mkdir -p {tmp_path}; cd {tmp_path}; rmdir {tmp_path}; {shlex.quote(sys.executable)} -P -m bench"
    environment = {**os.environ, "PYTHONPATH": str(ROOT)}
    for words, code, says in (("list engines", 0, ""), ("run -a ring -n 3", 2, "directory was deleted")):
        done = subprocess.run(f"{command} {words}", shell=True, env=environment, capture_output=True, text=True)
        assert (done.returncode, says in done.stderr) == (code, True), done.stderr


@pytest.mark.nightly
def test_a_counterexample_is_drawn_although_nobody_reads_to_the_end(tmp_path: Path) -> None:
    words = ("verify", "-a", "bully", "-n", "2", "--late-timers", "--timelines", "0", "-o", str(tmp_path))
    with subprocess.Popen([*COMMAND, *words], stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, cwd=ROOT) as done:
        assert done.stdout is not None
        assert b"two leaders" in done.stdout.readline()
        done.stdout.close()
    assert {path.suffix for path in tmp_path.iterdir()} == {".html", ".svg", ".txt"}


@pytest.mark.nightly
def test_a_trial_in_which_somebody_else_kills_a_node_runs_again(tmp_path: Path) -> None:
    need_linux()
    out = tmp_path / "run"
    words = (
        "run",
        "--profile",
        "pipes",
        "-a",
        "zookeeper_fle",
        "-n",
        "5",
        "-f",
        "none:for=1500ms",
        "-t",
        "1",
        "--delta",
        "50ms",
        "--no-report",
    )
    process = subprocess.Popen([*COMMAND, *words, "-o", str(out)], cwd=ROOT, stderr=subprocess.PIPE, text=True)
    command = psutil.Process(process.pid)
    (launcher,) = wait_until(lambda: list_launchers(command), "the launcher")
    wait_until(lambda: len(launcher.children()) == 5, "five nodes")
    # Only a trial makes a node send heartbeats
    node = launcher.children()[0]
    wait_until(lambda: node.io_counters().write_count > 8, "a trial")
    node.kill()
    _, said = process.communicate(timeout=60)
    assert process.returncode == 0, said
    assert [row["verdict"] for row in rows(out)] == ["elected"]


@pytest.mark.nightly
def test_the_command_works_whatever_its_directory_holds(tmp_path: Path) -> None:
    for name in ("random", "click", "socket", "algorithms/__init__", "bench/__init__"):
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / f"{name}.py").write_text("raise SystemExit('this is not the module that was meant')")
    # as in an editable installation, which finds the suite only after the directories of `sys.path`
    start = f"import sys; sys.path.insert(1, {str(ROOT)!r}); from bench.__main__ import main"
    code = f"{start}; sys.path.remove({str(ROOT)!r}); main()"
    for engine in ("processes", "simulate"):
        words = (
            "run",
            "--profile",
            "pipes",
            "-a",
            "ring",
            "-n",
            "3",
            "-t",
            "1",
            "-e",
            engine,
            "--delta",
            "50ms",
            "--no-report",
            "-o",
            engine,
        )
        command = [sys.executable, "-P", "-c", code, *words]
        done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, timeout=60)
        assert done.returncode == 0, done.stderr
        assert len(rows(tmp_path / engine)) == 2


@pytest.mark.nightly
@pytest.mark.parametrize(
    "words",
    [
        "list",
        "verify -a ring -n 2,3",
        "run --profile pipes -a ring -n 3 -t 99 --delta 50ms --json --no-report -o {}/run",
    ],
)
def test_a_reader_that_goes_away_ends_the_command_by_sigpipe(tmp_path: Path, words: str) -> None:
    command = [*COMMAND, *words.format(tmp_path).split()]
    process = subprocess.Popen(command, cwd=ROOT, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
    assert process.stdout is not None
    process.stdout.close()
    assert process.wait(timeout=300) == -signal.SIGPIPE
