"""Checksums of an algorithm's code: a run never holds trials of two versions unnoticed."""

from hashlib import sha256
from pathlib import Path

import msgspec
import pytest

from bench.report.compare.compare import compare_runs
from bench.runs.options.settings import make_settings
from bench.runs.start_or_resume import list_revisions, start_run
from bench.runs.storage.reader import read_manifest, read_rows
from bench.trial.loader.checksums import find_sources, hash_sources
from tests import ROOT
from tests.helpers.commands import bench
from tests.helpers.fake_runs import grid, write_run
from tests.helpers.projects import commit

RING = (ROOT / "algorithms" / "ring" / "lelann.py").read_text()


@pytest.fixture
def own(tmp_path: Path) -> str:
    """The name of an algorithm with a neighbour."""
    (tmp_path / "mine.py").write_text(RING + "\nimport rules\n")
    (tmp_path / "rules.py").write_text("")
    (tmp_path / "other.py").write_text("")
    return f"{tmp_path}/mine.py:LeLann"


def test_the_sources_are_the_files_that_are_imported(tmp_path: Path) -> None:
    for name, text in {
        "mine.py": "import json, election_bench, deep.down\nfrom .near import it",
        "near.py": "from . import far\nimport mine",
        **dict.fromkeys(("far.py", "json.txt", "unused.py", "deep/__init__.py"), ""),
        "deep/down.py": "from ..far import x",
    }.items():
        (tmp_path / "in" / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / "in" / name).write_text(text)
    found = find_sources(f"{tmp_path}/in/mine.py:Mine")
    assert [*found] == ["mine.py", "deep/__init__.py", "deep/down.py", "far.py", "near.py"]
    assert hash_sources("/bin/sh") == {"sh": sha256(Path("/bin/sh").read_bytes()).hexdigest()}
    assert [*hash_sources("bully")] == ["complete/bully.py"]
    assert hash_sources("redis-lock") == {}


def test_code_that_changed_is_not_mixed_unless_told(own: str, tmp_path: Path) -> None:
    out = tmp_path / "run"
    bench("run", "-e", "simulate", "-a", own, "-n", "3", "-f", "none", "-t", "4", "--no-report", "-o", str(out))
    rows = (out / "trials.csv").read_bytes().splitlines(keepends=True)
    (out / "trials.csv").write_bytes(b"".join(rows[:3]))
    resume = ("run", "--resume", "--no-report", "-o", str(out), "-a", own)
    (tmp_path / "other.py").write_text("it = 1")
    (tmp_path / "rules.py").write_text("it = 1")
    before = (out / "manifest.json").read_bytes()
    said = bench(*resume, code=2).stderr
    assert said.startswith("election-bench: --resume: rules.py has changed")
    assert "--mixed" in said
    assert (out / "manifest.json").read_bytes() == before
    assert "rules.py changed after this run began" in bench("replay", str(out), "0", "-a", own).stderr
    assert "rules.py changed after 2 trials of this run" in bench(*resume, "--mixed").stderr
    assert len(read_rows(out)) == 4
    manifest = msgspec.json.decode((out / "manifest.json").read_bytes())
    assert manifest["sources"] == {own: hash_sources(own)}
    began = msgspec.json.decode(before)
    assert manifest["earlier"] == [{"trials": 2, "sources": began["sources"], "bases": began["bases"]}]
    assert bench("run", "-a", own, "--mixed", code=2).stderr.startswith("election-bench: --mixed: it needs --resume")


def test_an_older_run_without_checksums_goes_on(own: str, tmp_path: Path) -> None:
    out = tmp_path / "run"
    bench("run", "-e", "simulate", "-a", own, "-n", "3", "-f", "none", "-t", "1", "--no-report", "-o", str(out))
    manifest = msgspec.json.decode((out / "manifest.json").read_bytes())
    del manifest["sources"]
    (out / "manifest.json").write_bytes(msgspec.json.encode(manifest))
    (tmp_path / "mine.py").write_text(RING)
    bench("run", "--resume", "--no-report", "-o", str(out), "-a", own)
    assert "sources" not in msgspec.json.decode((out / "manifest.json").read_bytes())


@pytest.mark.nightly
def test_a_comparison_names_the_code_that_differs(tmp_path: Path) -> None:
    for name, checksum in (("base", "1"), ("pr", "2")):
        sources = {f"{name}/mine.py:Mine": {"mine.py": checksum, "rules.py": "0"}, "bully": {"bully.py": "0"}}
        write_run(tmp_path / name, grid(tuple(sources)), sources=sources)
    assert "other code: mine.py" in compare_runs(tmp_path / "base", tmp_path / "pr").notes
    assert "other code" not in str(compare_runs(tmp_path / "base", tmp_path / "base").notes)


def test_the_manifest_has_the_revision_of_the_users_files(own: str, tmp_path: Path) -> None:
    settings = make_settings({"algorithms": f"{own},ring", "nodes": 3, "engine": "simulate"}, "")
    assert list_revisions(settings) == {}
    head = commit(tmp_path, "first", {})[:12]
    (tmp_path / "other.py").write_text("it = 1")
    start_run(settings, str(tmp_path / "run"), "").close()
    assert read_manifest(tmp_path / "run").revisions == {own: head}
    (tmp_path / "rules.py").write_text("it = 1")
    assert list_revisions(settings) == {own: f"{head}+"}


@pytest.mark.nightly
@pytest.mark.parametrize(
    ("key", "older", "change", "note"),
    [
        ("defaults", {"timeout": "5"}, "the default of Slow.timeout (5 → 20)", "other defaults: Slow.timeout (5 → 20)"),
        ("bases", {"quorum/raft.py": "0"}, "quorum/raft.py", "other code: quorum/raft.py"),
    ],
)
def test_a_subclass_that_the_suite_has_changed_is_another_version(tmp_path, key, older, change, note) -> None:
    (tmp_path / "slow.py").write_text("from election_bench import Raft\nclass Slow(Raft):\n    timeout = 20\n")
    own = f"{tmp_path}/slow.py:Slow"
    old, new = tmp_path / "old", tmp_path / "new"
    for out in (old, new):
        bench("run", "-e", "simulate", "-a", own, "-n", "3", "-f", "none", "-t", "4", "--no-report", "-o", str(out))
    manifest = msgspec.json.decode((old / "manifest.json").read_bytes())
    manifest[key][own] |= older
    (old / "manifest.json").write_bytes(msgspec.json.encode(manifest))

    assert note in compare_runs(old, new).notes
    assert f"{change} changed after this run began" in bench("replay", str(old), "0", "-a", own).stderr
    assert f"{change} differs between" in bench("report", str(old), str(new), "-o", str(tmp_path / "m"), code=2).stderr

    rows = (old / "trials.csv").read_bytes().splitlines(keepends=True)
    (old / "trials.csv").write_bytes(b"".join(rows[:3]))
    resume = ("run", "--resume", "--no-report", "-o", str(old), "-a", own)
    assert f"--resume: {change} has changed" in bench(*resume, code=2).stderr
    said = bench(*resume, "--mixed").stderr
    assert f"{change} changed after 2 trials of this run" in said
    assert "after this run began" not in said
