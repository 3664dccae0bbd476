"""The program works on any terminal, inside a user's script, below any parent, and with any settings of matplotlib."""

import os
import subprocess
import sys

import pytest

from tests.helpers.commands import COMMAND, bench
from tests.helpers.needs import need_linux, need_system

RUN = ("run", "-a", "ring,bully", "-n", "3", "-t", "1", "-f", "none", "-e", "simulate", "-o")


def start(folder, *words, **environment):
    """A command in an interpreter of its own; what it prints stays bytes."""
    return subprocess.run(
        [*COMMAND, *words], capture_output=True, cwd=folder, env=os.environ | environment, check=False
    )


@pytest.mark.parametrize(("encoding", "square"), [("ascii", b"n^2"), ("latin-1", b"n\xb2")])
def test_a_terminal_without_some_signs_gets_others(tmp_path, encoding, square):
    done = start(tmp_path, "list", "algorithms", PYTHONIOENCODING=encoding, PYTHONUTF8="0")
    assert done.returncode == 0, done.stderr
    assert square in done.stdout


@pytest.mark.parametrize("words", [("list",), ("trace", "-a", "bully", "-n", "3", "-e", "simulate"), ("--help",)])
def test_output_that_cannot_be_written_is_said_to_be_that(words):
    need_linux()
    with open("/dev/full", "w") as full:
        done = subprocess.run([*COMMAND, *words], stdout=full, stderr=subprocess.PIPE, text=True, check=False)
    assert done.stderr == "election-bench: cannot write the output: No space left on device\n"
    assert done.returncode == 3


@pytest.mark.nightly
def test_a_report_does_not_obey_the_matplotlib_of_the_user(tmp_path):
    (tmp_path / "matplotlibrc").write_text("text.usetex: True\n")
    backend = "module://matplotlib_inline.backend_inline"  # of a notebook
    done = start(tmp_path, *RUN, "run", MPLBACKEND=backend, MATPLOTLIBRC=str(tmp_path))
    assert done.returncode == 0, done.stderr
    assert (tmp_path / "run" / "report.html").exists()


@pytest.mark.nightly
def test_a_script_needs_no_main_guard(tmp_path):
    options = 'algorithms="ring", nodes=3, trials=99, engine="simulate", faults="none", out="run"'
    (tmp_path / "script.py").write_text(f"import election_bench\nprint(len(election_bench.run({options}).trials))\n")
    done = subprocess.run([sys.executable, "script.py"], capture_output=True, text=True, cwd=tmp_path, check=False)
    assert (done.stdout, done.returncode) == ("99\n", 0), done.stderr


@pytest.mark.nightly
def test_a_backend_does_not_obey_the_settings_of_the_user(tmp_path, monkeypatch):
    need_system("etcd-lease")
    for name in ("ETCD_NAME", "ETCD_DATA_DIR", "ETCDCTL_ENDPOINTS", "HTTP_PROXY", "http_proxy", "ALL_PROXY"):
        monkeypatch.setenv(name, "http://127.0.0.1:9")
    done = bench(
        "run", "-a", "etcd-lease", "-n", "2", "-t", "1", "-f", "none", "--no-report", "-o", str(tmp_path / "run")
    )
    assert "1/1" in done.stdout


OF_A_PROGRAM = """
import os
import signal
import sys

import election_bench


def collect(*_):
    try:
        while os.waitpid(-1, os.WNOHANG)[0]:
            pass
    except ChildProcessError:
        pass


signal.signal(signal.SIGCHLD, {handler})
names = ("SIGINT", "SIGTERM", "SIGHUP", "SIGCHLD", "SIGPIPE")
before = [signal.getsignal(getattr(signal, name)) for name in names], os.getcwd(), sys.stdout, sys.stderr
for number, engine in enumerate(("processes", "simulate")):
    options = dict(profile="pipes", algorithms="bully", nodes=4, faults="none", trials=3, delta="50ms")
    found = election_bench.run(**options, engine=engine, out=f"{{number}}")
    print(len(found.trials))
after = [signal.getsignal(getattr(signal, name)) for name in names], os.getcwd(), sys.stdout, sys.stderr
assert before == after
"""


@pytest.mark.nightly
@pytest.mark.parametrize("handler", ["signal.SIG_IGN", "collect"])
def test_a_program_may_ignore_or_collect_its_children_and_stays_as_it_is(tmp_path, handler):
    (tmp_path / "script.py").write_text(OF_A_PROGRAM.format(handler=handler))
    done = subprocess.run([sys.executable, "script.py"], capture_output=True, text=True, cwd=tmp_path, check=False)
    assert (done.stdout, done.stderr, done.returncode) == ("3\n3\n", "", 0)


@pytest.mark.nightly
def test_a_command_works_below_a_program_that_ignores_its_children(tmp_path):
    run = (
        "run",
        "--profile",
        "pipes",
        "-a",
        "bully",
        "-n",
        "3",
        "-t",
        "2",
        "-f",
        "leader-crash",
        "--delta",
        "50ms",
        "--no-report",
        "-o",
        "run",
    )
    ignoring = ["env", "--ignore-signal=CHLD", *COMMAND, *run]
    done = subprocess.run(ignoring, capture_output=True, text=True, cwd=tmp_path, check=False)
    assert done.returncode == 0, done.stderr
