"""Places: a run goes on wherever its machine is now called, and a place that cannot be written is refused at once."""

import os
from pathlib import Path

import msgspec
import pytest

from bench._support.host.info import machine_fingerprints
from bench.cli import cli
from bench.errors import BadInputError
from bench.regress import main as regress
from bench.runs.start_or_resume import stable_host_name
from bench.runs.storage.manifest import Machine
from bench.runs.storage.writer import Run
from tests.helpers.commands import bench


def test_the_same_machine_keeps_its_name_in_a_run() -> None:
    marks, here = machine_fingerprints(), os.uname().nodename
    assert all(len(mark) == 16 for mark in marks)
    assert stable_host_name(Machine(host="laptop.home", marks=["another", *marks])) == "laptop.home"
    assert stable_host_name(Machine(host="another", marks=["another"])) == here
    assert stable_host_name(Machine()) == here


@pytest.mark.nightly
def test_another_machine_is_told(tmp_path: Path) -> None:
    out = tmp_path / "run"
    bench(
        "run",
        "--profile",
        "pipes",
        "-a",
        "ring",
        "-n",
        "3",
        "-f",
        "none",
        "-t",
        "2",
        "--delta",
        "50ms",
        "--no-report",
        "-o",
        str(out),
    )
    manifest = msgspec.json.decode((out / "manifest.json").read_bytes())
    rows = (out / "trials.csv").read_bytes().splitlines(keepends=True)
    for marks, name in ((manifest["machine"]["marks"], "laptop.home"), (["another"], os.uname().nodename)):
        manifest["machine"] |= {"host": "laptop.home", "marks": marks}
        (out / "manifest.json").write_bytes(msgspec.json.encode(manifest))
        (out / "trials.csv").write_bytes(b"".join(rows[:2]))
        said = bench("run", "--resume", "--no-report", "-o", str(out)).stderr
        assert ("this run began on laptop.home" in said) == (name != "laptop.home")
        assert f",{name},".encode() in (out / "trials.csv").read_bytes().splitlines()[2]


def test_what_cannot_be_written_is_refused_before_the_work(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    (tmp_path / "results").mkdir()
    monkeypatch.setattr(os, "access", lambda path, mode: False)  # as on a disk that is read-only
    monkeypatch.setattr(regress, "collect_results", lambda *given: pytest.fail("it should not begin"))
    file = str(tmp_path / "file.svg")
    for words in (
        *(("regress", "-a", "ring", *more) for more in (("--update",), ("--junit", file), ("--markdown", file))),
        *((command, *what, "-o", file) for command, what in (("compare", ("a", "b")), ("trace", ("-a", "ring")))),
    ):
        with pytest.raises(BadInputError, match=r"^--[a-z]+: .* cannot be written; name a file where you may write$"):
            cli.main([*words], standalone_mode=False)
    with pytest.raises(BadInputError, match="you may not write into"):
        Run(tmp_path)
