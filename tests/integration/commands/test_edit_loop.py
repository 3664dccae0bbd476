"""Edit an algorithm and run it again: the summary comes first, and ends with what changed."""

import json
import shutil
import subprocess
import sys
from contextlib import chdir, suppress
from pathlib import Path

import pytest

from bench.cli import cli
from bench.commands import preload
from bench.commands.preload import may_preload
from bench.report.compare.compare import compare_runs
from bench.runs.options.settings import choose_settings
from bench.trial import resolve
from tests import ROOT
from tests.helpers.commands import COMMAND, bench
from tests.helpers.fake_runs import make_trial, write_run
from tests.helpers.in_process import capture, succeed
from tests.helpers.needs import need_system
from tests.helpers.nightly import parametrize

SWEEP = {"-e": "simulate", "-a": "lcr.py", "-n": "3,5", "-f": "none", "-t": "9"}
SEND = "self.send(NEXT, Token(self.id))"
TWICE = (SEND, f"{SEND}; {SEND}")
COMMENT = ("# lcr.py:", "# Edited:")
MORE = "LCR: more messages (Token and Leader), +100% in total, in 2 of 2 cells (n = 3 to 5: first election)"


class Project:
    """A directory with `lcr.py`, in which a user repeats one sweep."""

    def __init__(self, folder):
        self.folder = folder
        self.file = Path(shutil.copy(ROOT / "bench/docs/programs/lcr.py", folder))

    def edit(self, old, new):
        text = self.file.read_text()
        assert old in text
        self.file.write_text(text.replace(old, new))

    def command(self, *words, code=0):
        return bench(*words, cwd=self.folder, code=code)

    def run(self, name, *words, code=0, **changed):
        options = SWEEP | {f"-{flag}": value for flag, value in changed.items()}
        flags = [word for option in options.items() for word in option]
        return self.command("run", *flags, "-o", f"results/{name}", *words, code=code)

    def store(self, name, *words, **changed):
        self.run(name, "--no-report", *words, **changed)

    def since(self, name, *words, **changed):
        return list_changes(self.run(name, *words, **changed).stdout)


class InProcessProject(Project):
    """Its commands run in this process. They leave their runs locked, and `--json` bypasses the captured output."""

    def command(self, *words, code=0):
        resolve.refresh()
        with chdir(self.folder):
            done = subprocess.CompletedProcess(words, *capture(*words))
        assert done.returncode == code, done.stdout + done.stderr
        return done


def list_changes(output):
    return [line for line in output.splitlines() if line.startswith("Since ")]


@pytest.fixture
def project(tmp_path, no_workers, no_figures):
    return InProcessProject(tmp_path)


# -- what changed ------------------------------------------------------------------------------------------------


def test_the_summary_ends_with_the_opening_lines_of_compare(project):
    project.store("first")
    project.edit(*TWICE)
    output = project.run("second", "--markdown", "job.md").stdout
    compared = project.command("compare", "results/first", "results/second", code=1).stdout
    assert compared.startswith(f"{MORE}\n")
    summary, paths = output.split(f"Since results/first: {MORE}\n")
    assert "Uniqueness" in summary
    assert paths.lstrip().startswith("values as CSV")
    assert "Since results/first: LCR: more messages" in (project.folder / "job.md").read_text()


def test_equal_code_gets_no_line_and_equal_results_get_one(project):
    project.store("first")
    project.edit(*TWICE)
    project.store("second")
    assert project.since("third", "--no-report") == [], "only the newest run counts"
    project.edit(*COMMENT)
    (line,) = project.since("fourth", "--no-report")
    assert line.startswith("Since results/third: lcr.py changed, with no difference in ")


def test_runs_of_other_cells_or_conditions_are_passed_over(project):
    project.store("same", "--latency", "0.02s", a="./lcr.py:LCR", n="5,3", t="20", s="7")
    project.edit(*TWICE)
    project.store("sizes", n="3,5,8")
    project.store("faults", f="leader-crash")
    project.store("links", "--latency", "5ms")
    project.store("more", a="lcr.py,bully")
    shutil.copy(project.file, project.folder / "other.py")
    project.store("file", a="other.py")
    (line,) = project.since("new", "--no-report")
    assert line.startswith("Since results/same: LCR: more messages")


@pytest.mark.nightly
def test_a_copy_in_another_directory_is_another_algorithm(project):
    (project.folder / "v2").mkdir()
    project.store("first")
    project.edit(*TWICE)
    shutil.copy(project.file, project.folder / "v2")
    assert project.since("copy", "--no-report", a="v2/lcr.py") == []
    assert project.since("second", "--no-report") == [f"Since results/first: {MORE}"]


@pytest.mark.nightly
def test_a_renamed_class_or_file_is_the_same_algorithm_but_a_second_class_is_not(project):
    project.store("first")
    project.edit(*TWICE)
    project.edit("class LCR(", "class Circle(")
    (line,) = project.since("class", "--no-report")
    assert line.startswith("Since results/first: LCR: more messages")
    project.file = project.file.rename(project.folder / "circle.py")
    (line,) = project.since("file", "--no-report", a="circle.py")
    assert line.startswith("Since results/class: circle.py and lcr.py changed, with no difference")
    project.file.write_text(project.file.read_text() + "\n\nclass Other(Circle):\n    pass\n")
    assert project.since("other", "--no-report", a="circle.py:Other") == []


def test_an_equal_latency_with_other_parts_is_no_change(tmp_path):
    folders = []
    for name, parts in (("before", (0.12, 0.0)), ("after", (0.1, 0.02))):
        rows = [make_trial(number, seed=number, elect_s=parts[0], agree_s=parts[1]) for number in range(20)]
        folders.append(write_run(tmp_path / name, rows))
    (latency,) = [it for it in compare_runs(*folders).changes if it.what == "latency_s"]
    assert latency.verdict == "same"


@pytest.mark.nightly
def test_an_election_that_broke_is_not_praised_and_its_repair_not_blamed(project):
    project.store("right")
    project.edit("if msg.id > self.id:", "if False:")
    (line,) = project.since("wrong", "--no-report", code=1)
    assert "LCR: more property violations in 2 of 2 cells" in line
    assert "fewer" not in line
    project.edit("if False:", "if msg.id > self.id:")
    (line,) = project.since("repaired", "--no-report")
    assert line.startswith("Since results/right: no difference")


@pytest.mark.nightly
def test_a_run_that_a_typo_broke_is_passed_over_unless_none_has_worked(project):
    project.edit(SEND, "self.sned()")
    project.store("typo", code=1)
    project.edit("self.sned()", SEND)
    (line,) = project.since("first", "--no-report")
    assert line.startswith("Since results/typo: LCR: fewer property violations")
    assert "more" not in line
    project.edit(SEND, f"{SEND}; self.sned()")
    project.store("again", code=1)
    project.edit("self.sned()", SEND)
    assert project.since("twice", "--no-report") == [f"Since results/first: {MORE}"]


@pytest.mark.nightly
def test_against_says_if_delta_differs(project):
    project.store("first")
    lines = project.since("second", "--delta", "100ms", "--against", "results/first", "--no-report")
    assert lines[0].startswith("Since results/first: delta is 100 ms instead of 50")


@pytest.mark.nightly
def test_unreadable_and_unfinished_runs_are_passed_over(project):
    project.store("whole")
    project.edit(*TWICE)
    project.store("damaged")
    results = project.folder / "results"
    for name in ("unfinished", "future", "noise", "no rows"):
        shutil.copytree(results / "damaged", results / name)
    manifest = json.loads((results / "damaged/manifest.json").read_text())
    (results / "unfinished/manifest.json").write_text(json.dumps(manifest | {"finished": False}))
    (results / "future/manifest.json").write_text(json.dumps(manifest | {"schema": 99}))
    (results / "noise/manifest.json").write_bytes(bytes(range(256)))
    (results / "no rows/trials.csv").unlink()
    (results / "damaged/trials.csv").write_text("trial,n\n1,2,3\n")
    done = project.run("new", "--no-report")
    assert list_changes(done.stdout) == [f"Since results/whole: {MORE}"]
    assert "election-bench:" not in done.stderr


@pytest.mark.nightly
def test_a_later_copy_of_an_old_run_is_not_the_newest(project):
    project.store("first")
    results = project.folder / "results"
    manifest = json.loads((results / "first/manifest.json").read_text())
    project.edit(*TWICE)
    project.store("second")
    shutil.copytree(results / "first", results / "copy")
    (results / "copy/manifest.json").write_text(json.dumps(manifest | {"created": "2020-01-01T00:00:00+0000"}))
    assert project.since("third") == []


def add_parameter(project, measured):
    project.edit("Node, Port", "Node, Port, number")
    project.edit("    def init(", f'    copies = number(1, 1, "of a token", measured="{measured}")\n\n    def init(')
    project.edit(SEND, f"for _ in range(int(self.copies)): {SEND}")


@pytest.mark.nightly
def test_parameters_that_were_not_typed_belong_to_the_code(project):
    project.store("none")
    add_parameter(project, 2)
    assert project.since("two") == [f"Since results/none: {MORE}"]
    project.edit('measured="2"', 'measured="4"')
    assert project.since("four") == [f"Since results/two: {MORE}"]
    compared = project.command("compare", "results/two", "results/four", code=1).stdout
    assert "other measured values: LCR.copies (2 → 4)" in compared


@pytest.mark.nightly
def test_a_typed_parameter_makes_another_cell(project):
    add_parameter(project, 2)
    project.store("typed", "--param", "lcr.copies=2")
    project.store("other", "--param", "lcr.copies=3")
    project.edit('measured="2"', 'measured="4"')
    (line,) = project.since("again", "--param", "lcr.copies=2")
    assert line.startswith("Since results/typed: lcr.py changed, with no difference")


@pytest.mark.nightly
def test_against_names_another_run_and_shows_it_in_the_report(tmp_path):
    project = Project(tmp_path)
    project.store("first")
    project.edit(*TWICE)
    project.store("second")
    assert project.since("third", "--against", "results/first") == [f"Since results/first: {MORE}"]
    assert MORE in (project.folder / "results/third/report.html").read_text()
    (line,) = project.since("fourth", "--against", "results/latest", "--no-report")
    assert line.startswith("Since results/third: no difference in ")
    report = project.command("report", "results/second", "--against", "results/first")
    assert list_changes(report.stdout) == [f"Since results/first: {MORE}"]


@pytest.mark.nightly
def test_against_leaves_the_rows_of_json_alone(tmp_path):
    project = Project(tmp_path)
    project.store("first")
    project.edit(*TWICE)
    done = project.run("second", "--against", "results/first", "--json", "--no-report")
    assert len([json.loads(line) for line in done.stdout.splitlines()]) == 18
    assert f"Since results/first: {MORE}" in done.stderr


def test_against_no_run_is_refused_before_anything_is_written(project):
    assert "is not a run" in project.run("new", "--against", "nowhere", code=2).stderr
    assert not (project.folder / "results").exists()


@pytest.mark.nightly
def test_against_a_run_of_other_cells_costs_neither_the_report_nor_the_exit_code(project):
    project.store("other", n="4")
    assert "election-bench: not compared with " in project.run("new", "--against", "results/other").stderr
    assert (project.folder / "results/new/report.html").exists()


# -- the answer first --------------------------------------------------------------------------------------------

SMALL = ("run", "-e", "simulate", "-a", "bully", "-n", "3,4", "-f", "none", "-t", "1", "-o", "run")
INTERRUPTED = """
import os, signal, sys
import election_bench
import bench.report.page.html_report as page
from bench.__main__ import main

page.build_report = lambda *_: os.kill(os.getpid(), signal.SIGINT)
signal.signal(signal.SIGINT, signal.default_int_handler)
main()
"""


@pytest.mark.usefixtures("no_figures")
def test_ctrl_c_while_drawing_comes_after_the_summary_and_costs_no_row(tmp_path):
    command = [sys.executable, "-c", INTERRUPTED, *SMALL]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
    assert done.returncode == 130
    assert "Uniqueness" in done.stdout
    assert "interrupted with all 2 trials kept; write the report with: " in done.stderr
    report = succeed("report", str(tmp_path / "run")).stdout
    assert report.split() == [*done.stdout.split(), str(tmp_path / "run" / "report.html")]


@pytest.mark.nightly
@pytest.mark.parametrize("words", [SMALL, ("report", "run")], ids=["run", "report"])
def test_a_reader_that_has_left_does_not_cost_the_report(tmp_path, monkeypatch, words):
    monkeypatch.delenv("PYTHONUNBUFFERED", raising=False)
    if words != SMALL:
        bench(*SMALL, "--no-report", cwd=tmp_path)
    with subprocess.Popen([*COMMAND, *words], cwd=tmp_path, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as process:
        process.stdout.close()
        assert b"Traceback" not in process.stderr.read()
    assert (tmp_path / "run" / "report.html").exists()


@pytest.mark.parametrize(
    ("options", "profile", "expected"),
    [
        ({"engine": "simulate"}, "", True),
        ({}, "", True),
        ({"clock": "wall"}, "", False),
        ({}, "pipes", False),  # it calibrates
        ({"algorithms": "etcd"}, "", False),
        ({"algorithms": "bully,etcd"}, "", False),
    ],
)
def test_nothing_is_imported_beside_trials_that_feel_the_load(options, profile, expected):
    if "etcd" in options.get("algorithms", ""):
        need_system("etcd")
    settings = choose_settings({"algorithms": "bully", "nodes": "3", "faults": "leader-crash"} | options, profile)
    assert may_preload(settings) is expected


def test_no_import_runs_beside_the_check_of_the_clock(monkeypatch, tmp_path):
    importing = []
    monkeypatch.setattr("bench.runs.sweep.check_clock", lambda *_: importing.append(bool(preload._running)) or [])
    monkeypatch.setattr("bench.commands.run.RunOutcome.show", lambda *_: None)
    profile = tmp_path / "checked.toml"
    profile.write_text('check_clock = true\nalgorithms = ["bully"]\nnodes = [5]\nfaults = "none"\ntrials = 1\n')
    with suppress(SystemExit):
        cli.main(["run", "--profile", str(profile), "-o", str(tmp_path / "run")], standalone_mode=False)
    assert importing == [False]


FORKS = """
import os, sys, time
import election_bench
from bench.commands import preload

preload.SUMMARY_MODULES = ("slow",)
preload.Preloader().start()
while "slow" not in sys.modules:
    time.sleep(0.001)
if os.fork() == 0:
    print(hasattr(sys.modules["slow"], "DONE"), flush=True)
    os._exit(0)
os.wait()
"""


def test_a_fork_waits_for_the_current_import(tmp_path):
    (tmp_path / "slow.py").write_text("import time\ntime.sleep(1)\nDONE = True\n")
    done = subprocess.run([sys.executable, "-c", FORKS], cwd=tmp_path, capture_output=True, text=True, check=True)
    assert done.stdout == "True\n"


@parametrize(
    "program",
    ["import bench.report.compare.since, bench.report.text.terminal_summary, bench.report.systems.text_table"],
    nightly=["election_bench.run, election_bench.table"],
)
def test_tables_need_no_matplotlib(program):
    code = f"import sys, election_bench; {program}; print('matplotlib' in sys.modules)"
    assert subprocess.check_output([sys.executable, "-c", code], text=True) == "False\n"


# -- exceptions --------------------------------------------------------------------------------------------------


@pytest.mark.nightly
def test_an_exception_is_printed_once_with_its_trials_and_one_command(tmp_path):
    project = Project(tmp_path)
    project.edit("self.elect(self.id)", "{}[self.id]")  # its text differs from size to size
    done = project.run("raises", code=1)
    (line,) = [line for line in (done.stdout + done.stderr).splitlines() if "KeyError" in line]
    assert line.startswith("election-bench: 18 trials failed like trial 0 (lcr.py:LCR, n=3, none): node ")
    assert line.endswith("(lcr.py, line 35); inspect: election-bench trace results/raises 0")
    assert "KeyError: 3" in project.command("trace", "results/raises", "0").stdout

    report = project.command("report", "results/raises").stdout
    assert report.count("KeyError") == 1
    assert "A node raised an exception in 18 trials: " in report
    assert (project.folder / "results/raises/report.html").read_text().count("A node raised") == 1


def test_exceptions_of_different_lines_are_printed_apart(project):
    project.edit("self.elect(self.id)", "{}[0]")
    project.edit("self.started = True", "self.started = {1: True, 2: True, 3: True}[self.id]")
    lines = project.run("raises", "--no-report", code=1).stderr.splitlines()
    assert [line.split(" like ")[0] for line in lines if "KeyError" in line] == ["election-bench: 9 trials failed"] * 2
