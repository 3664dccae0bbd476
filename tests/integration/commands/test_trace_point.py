"""`trace RUN` with flags shows the median trial of the plotted point that they name."""

import re
import shlex
import shutil
from contextlib import chdir

import pytest

from bench import api
from bench.commands.trace_point import find_point
from bench.report.data.load import load_results
from bench.report.data.points import list_points, name_point
from bench.report.page.all_cells import tabulate_everything
from bench.runs.storage.reader import stored_events
from tests import ROOT
from tests.helpers.commands import run_command
from tests.helpers.fake_runs import read_lines
from tests.helpers.in_process import refusal, succeed
from tests.helpers.nightly import parametrize

CRASH = ("-f", "leader-crash")


@pytest.fixture(scope="module")
def run(tmp_path_factory):
    folder = tmp_path_factory.mktemp("points") / "run"
    faults = "none,leader-crash,pause:leader,for=700ms"
    options = {"latency": "10ms,20ms", "delta": "50ms", "param": "raft.pre_vote=off,on", "engine": "simulate"}
    return api.run(profile="pipes", algorithms="ring,raft", nodes="3,8", faults=faults, trials=9, out=folder, **options)


def select(run, algorithm, n, latency, parameters=""):
    trials = run.trials
    is_point = (trials.algorithm == algorithm) & (trials.n == n) & (trials.option_latency == latency)
    return trials[is_point & (trials.fault_spec == "leader-crash") & (trials.parameters == parameters)]


def read_trials(notes):
    return [int(number) for number in re.findall(r"trial (\d+) \(", notes)]


@pytest.mark.parametrize("n", [3, 8])
def test_it_shows_the_median_trial_and_names_the_slowest(run, n):
    flags = ("-a", "raft", "-n", str(n), *CRASH, "--latency", "0.01s", "--param", "raft.pre_vote=on")
    done = succeed("trace", str(run.folder), *flags)
    point = select(run, "raft", n, "10ms", "pre_vote=on").set_index("trial")
    median, slowest = read_trials(done.stderr)
    assert point.downtime_s[median] == point.downtime_s.median()
    assert point.downtime_s[slowest] == point.downtime_s.max() > point.downtime_s.median()
    assert f"seed {point.seed[median]}:" in done.stdout
    assert ("repeated" in done.stderr) == (median not in stored_events(run.folder)) == (n == 3)

    _, *command = shlex.split(done.stderr.splitlines()[-1].partition("): ")[2].replace(" -m bench", ""))
    assert f"Critical path of the downtime: {1e3 * point.downtime_s[slowest]:.0f} ms" in succeed(*command).stdout


def test_it_shows_a_trial_that_the_page_names_although_its_events_were_not_kept(tmp_path, no_figures):
    options = {"nodes": 5, "faults": "pause:leader,for=700ms", "trials": 9, "engine": "simulate"}
    run = api.run(algorithms="bully", out=tmp_path / "run", **options)
    shutil.rmtree(run.folder / "events")
    (line,) = read_lines(tabulate_everything(run))
    trial = int(re.match(r"split brain in 9 of 9 \(trials \d+, (\d+)", line["What went wrong"])[1])
    done = succeed("trace", str(run.folder), str(trial))
    assert f"seed {run.trials.set_index('trial').seed[trial]}:" in done.stdout
    assert "so it was repeated" in done.stderr


@pytest.mark.nightly
def test_several_points_are_told_apart_by_their_flags(run):
    line = refusal("trace", str(run.folder), "-a", "raft", "-n", "8", *CRASH)
    choices = line.partition("add one of: ")[2].split(" | ")
    assert len(choices) == 4
    shown = {succeed("trace", str(run.folder), "-a", "raft", "-n", "8", *CRASH, *it.split()).stderr for it in choices}
    assert len(shown) == 4


def check_flags_of_points(results):
    points = list_points(results)
    for point in points:
        words = name_point(point, points)
        options = {"param": []}
        for flag, value in zip(words[::2], words[1::2], strict=True):
            name = {"-a": "algorithms", "-n": "nodes", "-f": "faults", "-e": "engine"}.get(flag, flag[2:])
            options[name] = [*options["param"], value] if name == "param" else value
        assert find_point(points, options) is point, words


def test_the_flags_of_every_point_find_it(run):
    check_flags_of_points(run)


@pytest.mark.nightly
def test_the_flags_of_every_point_of_a_benchmark_find_it(small_bench):
    check_flags_of_points(load_results(small_bench))


def test_a_fault_may_leave_out_its_length(run):
    assert (
        "for=700ms"
        in succeed("trace", str(run.folder), "-a", "ring", "-n", "3", "-f", "pause:leader", "--latency", "10ms").stdout
    )


@pytest.mark.nightly
@pytest.mark.parametrize(
    ("typed", "stored"),
    [
        ({"algorithms": "Chang–Roberts", "faults": "leader-crash", "loss": "0.1"}, {"faults": "leader-crash+loss:0.1"}),
        ({"algorithms": "ring", "faults": "none", "initiators": "one"}, {"initiators": "spread"}),
    ],
)
def test_the_words_of_the_report_and_of_run_name_a_point(small_bench, typed, stored):
    point = find_point(list_points(load_results(small_bench)), typed | {"nodes": "5"})
    assert stored.items() <= point.flags.items()


@pytest.mark.parametrize(
    ("flags", "hint"),
    [
        ("-a ring -n 4", "choose from 3 | 8"),
        ("-a bully", "choose from ring | raft"),
        ("-f nonsense", "--faults"),
        ("-a ring --seed 3", "leave it out"),
    ],
)
def test_flags_that_name_no_point_are_refused(run, flags, hint, tmp_path):
    assert hint in refusal("trace", str(run.folder), *flags.split(), "-o", str(tmp_path / "out.txt"))
    assert not list(tmp_path.iterdir())


@pytest.mark.usefixtures("no_workers")
def test_the_code_of_a_user_is_loaded_only_to_repeat_a_trial_and_only_if_it_is_named(tmp_path):
    shutil.copy(ROOT / "bench/docs/programs/lcr.py", tmp_path / "traced_lcr.py")
    with chdir(tmp_path):
        succeed(
            "run",
            "--profile",
            "pipes",
            "-e",
            "simulate",
            "-a",
            "ring,traced_lcr.py",
            "-n",
            "3,5,8",
            "-f",
            "none",
            "-t",
            "3",
            "--no-report",
            "-o",
            "run",
        )
        assert "repeated" not in succeed("trace", "run", "-a", "ring", "-n", "8").stderr
        assert succeed("trace", "run", "-a", "ring", "-n", "5").stdout.startswith("ring, n=5")
        line = refusal("trace", "run", "-a", "LCR", "-n", "5", cwd=tmp_path)
        typed = shlex.split(line.partition("if you trust it, write ")[2])
        assert "Critical path" in succeed("trace", "run", *typed, "-n", "5").stdout
        assert "Critical path" in succeed("trace", "run", "-a", "traced_lcr.py", "-n", "5").stdout
        rows = load_results(tmp_path / "run").trials
        number = str(rows.trial[(rows.algorithm != "ring") & ~rows.trial.isin(stored_events(tmp_path / "run"))].min())
        assert "if you trust it, write" in refusal("trace", "run", number, cwd=tmp_path)
        assert "Critical path" in succeed("trace", "run", number, *typed).stdout


@parametrize("flags", ["-e simulate --topology star --param spy.py.answer_timeout=3"], nightly=["-e processes"])
def test_a_trial_is_repeated_without_loading_the_other_algorithms(tmp_path, flags):
    source = "from algorithms.complete.bully import Bully\nopen('loaded', 'w').close()\nclass Spy(Bully): ...\n"
    (tmp_path / "spy.py").write_text(source)

    def command(words):
        return run_command("election-bench", *words.split(), cwd=tmp_path)

    assert command(f"run -a spy.py,raft -n 3 -f leader-crash -t 2 {flags} --no-report -o run").returncode == 0
    (tmp_path / "loaded").unlink()
    of_spy, of_raft = command("replay run 2"), command("replay run 3")
    assert (of_spy.returncode, of_raft.returncode) == (2, 0)
    assert "if you trust it, add -a spy.py" in of_spy.stderr
    assert of_raft.stdout.startswith("raft, n=3")
    assert not (tmp_path / "loaded").exists()


@pytest.fixture
def moved(tmp_path, no_workers):
    """A directory with a run of `patient.py`, which has another name by now."""
    source = "from algorithms.complete.bully import Bully\nclass Patient(Bully):\n    label = 'Slow'\n"
    (tmp_path / "patient.py").write_text(source)
    flags = "-e simulate -a ring,patient.py -n 3,5,8 -f none -t 3 --param patient.py.answer_timeout=2,3"
    with chdir(tmp_path):
        succeed("run", "--profile", "pipes", *flags.split(), "--no-report", "-o", "run")
        (tmp_path / "patient.py").rename(tmp_path / "newer.py")
        yield tmp_path


@parametrize("name", ["patient.py"], nightly=["./patient.py", "patient.py:Patient", "Patient"])
def test_a_stored_log_is_shown_after_its_file_has_moved(moved, name):
    done = succeed("trace", "run", "-a", name, "-n", "8", "--param", f"{name}.answer_timeout=3")
    assert "n=8" in done.stdout
    assert "repeated" not in done.stderr


@parametrize(
    "command",
    ["trace run -a patient.py -n 5 --param patient.py.answer_timeout=3"],
    nightly=["replay run 0 -a patient.py"],
)
def test_repeating_a_trial_says_that_its_file_is_missing(moved, command):
    done = run_command("election-bench", *command.split(), cwd=moved)  # this process has the class
    assert (done.returncode, done.stderr) == (2, "election-bench: --algorithms: there is no file 'patient.py'\n")
