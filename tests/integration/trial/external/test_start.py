"""Programs that do not start, do not answer, or round ids: what is said names the cause and the remedy."""

import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from bench.engines.simulate.run_trial import Simulate
from bench.trial.external.node import load_program
from bench.trial.external.process import Process, ProgramError
from bench.trial.measure_row import make_row
from bench.trial.scenario import Scenario
from tests import ROOT
from tests.helpers.external_programs import PYTHON, SOURCES, make_program
from tests.helpers.needs import need
from tests.helpers.nightly import parametrize
from tests.helpers.waiting import wait_until

SCRIPT = (SOURCES / "chang_roberts.js").read_bytes()
UNSTARTED = {
    b"#!/bin/sh\r\nexec cat\r\n": "its first line asks for '/bin/sh\\r', which does not exist; save it with Unix line ends",
    b"#!/usr/bin/nodejs-18\n"
    + SCRIPT: "asks for '/usr/bin/nodejs-18', which does not exist; install that, or name another",
    SCRIPT.partition(b"\n")[2]: "it has no first line that names its language, such as #!/usr/bin/env node",
    b"\xef\xbb\xbf" + SCRIPT: "it begins with a byte-order mark, before #!; save it as UTF-8 without one",
    b"MZ\0\0": "it was built for another system; build it here",
    SCRIPT.replace(
        b"\n", b"\r\n"
    ): " before it declared its algorithm; save it with Unix line ends",  # the status says why `env` found no `node\r`
}


@pytest.mark.parametrize("content", UNSTARTED, ids=lambda it: UNSTARTED[it][:30])
def test_a_program_that_does_not_start_is_explained(content: bytes, tmp_path: Path) -> None:
    path = tmp_path / "elector"
    path.write_bytes(content)
    path.chmod(0o755)
    with pytest.raises(ValueError, match="elector") as error:
        load_program(str(path))
    assert UNSTARTED[content] in str(error.value)


def test_a_disk_that_forbids_programs_is_named(tmp_path: Path) -> None:
    need("unshare")
    mount = 'mount -t tmpfs -o noexec none "$0" && cp "$1" "$0/elector" && chmod +x "$0/elector" && '
    mount += 'exec "$2" -c "$3" "$0/elector"'
    load = "import sys; from bench.trial.external.node import load_program; load_program(sys.argv[1])"
    words = ["sh", "-c", mount, tmp_path, SOURCES / "chang_roberts.js", sys.executable, load]
    done = subprocess.run(["unshare", "-rm", *words], cwd=ROOT, capture_output=True, text=True, check=False)
    if "ValueError" not in done.stderr:
        pytest.skip(f"this machine lets nobody mount a disk: {done.stderr}")
    assert "(noexec)" in done.stderr


@pytest.mark.parametrize(
    ("line", "says"),
    [("print('x')", "did not answer"), ("sys.stdout.write('x'), sys.stdout.flush()", "did not end its line")],
)
def test_a_program_that_keeps_its_answer_back_is_asked_for_it(
    line: str, says: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.delenv("PYTHONUNBUFFERED", raising=False)
    path = tmp_path / "quiet"
    path.write_text(f"#!{PYTHON} -SE\nimport sys\n{line}\nopen(__file__ + '.ready', 'w')\nsys.stdin.read()")
    path.chmod(0o755)
    process = Process(str(path))
    wait_until(path.with_suffix(".ready").exists, "the program to write")
    with pytest.raises(ProgramError, match=says) as error:
        process.read(0.2)
    assert "flush" in error.value.ending


THREADED = """
import os, sys, threading
from bench.trial.external.process import Process
os.register_at_fork(before=lambda: print("forked"))
threading.Thread(target=threading.Event().wait, daemon=True).start()
process = Process(sys.argv[1])
print(process.read().startswith(b'{"protocol"'), repr(process.end()))
"""


def test_a_program_starts_without_a_fork_if_another_thread_may_hold_a_lock(tmp_path: Path) -> None:
    """The lock would be held in the child for ever."""
    command = [sys.executable, "-c", THREADED, make_program(tmp_path, "none-ever")]
    done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)
    assert (done.stdout, done.stderr) == ("True '\\n'\n", "")


BIG = 2**53


@parametrize("ids", [(BIG + 1, BIG, BIG + 2)], nightly=[(2, 2**60 + 1, 1)])
def test_long_ids_are_exact_or_refused(ids: tuple[int, ...], tmp_path: Path) -> None:
    need("node")
    said = []
    rounding = SCRIPT.replace(b"read(line)", b"JSON.parse(line)")  # numbers of JavaScript
    floats = Path(make_program(tmp_path, "none-ever"))  # keeps the state to itself
    floats.write_text(
        floats.read_text().replace("json.loads(line)", "json.loads(line, parse_int=lambda it: int(float(it)))")
    )
    (tmp_path / "rounding.js").write_bytes(rounding)
    shutil.copy(SOURCES / "chang_roberts.js", tmp_path / "exact.js")
    for path in (tmp_path / "exact.js", tmp_path / "rounding.js", floats):
        path.chmod(0o755)
        scenario = Scenario(algorithm=str(path), ids=ids, seed=1, delta=0.001, horizon=1.0)
        row, _ = make_row(Simulate().run(scenario), scenario, "", 0, 0, "simulate")
        said.append((row.verdict, row.leader, "its numbers have 53 bits; read ids as BigInt" in row.error))
    assert said == [("elected", max(ids), False), ("unknown", None, True), ("unknown", None, True)]
