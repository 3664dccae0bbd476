"""An engine is a class and a line in `ENGINES`: it refuses what it cannot run, and every command works with it."""

import ast

import pytest

from bench.cli import cli
from bench.errors import BadInputError
from bench.runs.engine_registry import ENGINES, get_engine
from bench.runs.options.settings import make_settings
from tests import ROOT
from tests.helpers.run_rows import rows


def test_an_unknown_engine_and_one_that_cannot_run_an_algorithm_are_refused():
    for options, says in (
        ({"algorithms": "ring", "engine": "steam"}, "--engine: unknown engine 'steam'"),
        ({"algorithms": "raft", "engine": "systems"}, "--engine: systems does not run raft; choose processes or sim"),
        ({"algorithms": "redis-lock", "delta": "5ms"}, "--delta: redis-lock has no such option; leave it out"),
    ):
        with pytest.raises(BadInputError) as refused:
            make_settings({"nodes": "3", "faults": "none"} | options, "")
        assert str(refused.value).startswith(says)


def test_engines_say_what_they_are():
    for name in ENGINES:
        engine = get_engine(name)
        assert engine.name == name
        assert engine.about


@pytest.fixture
def lockstep(monkeypatch):
    monkeypatch.setitem(ENGINES, "lockstep", "tests.core.engines.lockstep:Lockstep")


def command(capsys, *words):
    """What a command prints, run in this process, because the engine is registered here alone."""
    capsys.readouterr()
    try:
        code = cli.main([*map(str, words)], standalone_mode=False)
    except SystemExit as end:
        code = end.code
    assert not code
    told = capsys.readouterr()
    return told.out + told.err


@pytest.mark.usefixtures("lockstep", "few_figures")
def test_an_engine_of_ones_own_works_with_every_command(tmp_path, capsys):
    run = tmp_path / "run"
    grid = ("--profile", "pipes", "-a", "chang_roberts", "-n", "4", "-f", "none,leader-crash", "-e", "lockstep")
    assert "all messages travel in rounds" in command(capsys, "list", "engines")
    assert command(capsys, "run", *grid, "-t", "3", "--dry-run").startswith("6 trials, about ")
    assert "report: " in command(capsys, "run", *grid, "-t", "3", "-o", run)
    assert {(row["engine"], row["verdict"]) for row in rows(run)} == {("lockstep", "elected")}
    # in rounds, the id of the highest node and its announcement take n hops each, whatever the seed
    assert {float(row["elect_s"]) for row in rows(run) if row["fault"] == "none"} == {0.004}
    assert (run / "report.html").exists()
    assert "verdict            elected\n" in command(capsys, "replay", run, "1")
    assert "(stored:" not in command(capsys, "replay", run, "1")
    assert "elects 4" in command(capsys, "trace", *grid[:6], "-e", "lockstep")
    assert "elects 4" in command(capsys, "trace", run, "0")


def compared_names(source):
    """The lines that compare something with the name of an engine."""
    names = {*ENGINES}
    found = []
    for node in ast.walk(ast.parse(source)):
        if isinstance(node, ast.Compare) and "engine" in ast.unparse(node):
            words = {it.value for it in ast.walk(node) if isinstance(it, ast.Constant)}
            found += [node.lineno] if words & names else []
        elif isinstance(node, ast.MatchValue) and isinstance(node.value, ast.Constant) and node.value.value in names:
            found.append(node.value.lineno)
    return found


def test_no_module_compares_the_name_of_an_engine():
    assert compared_names("if engine == 'simulate' or it.engine in ('processes', 'x'): pass") == [1, 1]
    for path in (ROOT / "bench").rglob("*.py"):
        # Parsing takes long, and few files name an engine
        is_exempt = path.relative_to(ROOT).parts[1] in ("engines", "tools")
        if not is_exempt and any(f'"{name}"' in path.read_text() for name in ENGINES):
            assert not compared_names(path.read_text()), path
