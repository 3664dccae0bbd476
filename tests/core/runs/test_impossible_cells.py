"""A cell that cannot run is left out, unless the user typed what conflicts."""

from collections import Counter

import pytest

from bench.engines.algorithm_engine import AlgorithmEngine
from bench.errors import BadInputError
from bench.runs.options.settings import choose_settings
from bench.runs.plan.divide_grids import list_cells


def plan(flags, profile=""):
    return {cell for grid in choose_settings(flags, profile).grids for cell in list_cells(grid)}


def test_a_dead_node_leaves_out_what_nobody_typed(capsys):
    usual = plan({"algorithms": "bully"})
    assert plan({"algorithms": "bully", "dead": "3"}) == {it for it in usual if it.n > 3 and it.fault != "cut:every"}
    assert capsys.readouterr().err.splitlines() == [
        "election-bench: the run leaves out n = 3: --dead: there is no position 3 among 3 nodes",
        "election-bench: the run leaves out cut:every: its shapes already include isolated nodes",
    ]


def test_each_option_gets_its_own_reason(capsys):
    assert {it.n for it in plan({"algorithms": "bully", "faults": "cut:every", "initiators": "0,4"})} == {5}
    few, many = capsys.readouterr().err.splitlines()
    assert "n = 3: --initiators" in few
    assert "n = 8 and 16: 8 nodes have too many shapes" in many


def test_only_the_impossible_cell_is_left_out(capsys):
    flags = {"algorithms": "bully", "faults": "leader-crash,crash:f4"}
    missing = {(n, fault) for n in (3, 5, 8, 16) for fault in ("leader-crash", "crash:f4")}
    assert missing - {(it.n, it.fault) for it in plan(flags)} == {(3, "crash:f4")}
    assert "1 cell, such as bully under crash:f4 at n = 3: f4 needs at least 5" in capsys.readouterr().err


@pytest.mark.parametrize(
    ("flags", "says"),
    [
        ({"dead": "3", "nodes": "3,8"}, "no position 3 among 3 nodes"),
        ({"dead": "3", "faults": "none,cut:every"}, "--dead"),
        ({"dead": "3", "faults": "none,crash:3"}, "3 is not a live position|no position 3"),
        ({"faults": "none,crash:f4", "nodes": "3,5"}, "f4 needs at least 5 live nodes, not 3"),
        ({"faults": "none,pause:leader", "detector": "perfect"}, "needs --detector heartbeat"),
        ({"ids": "random,worst", "faults": "none,cascade:2"}, "no single worst case under cascade:2"),
        ({"ids": "worst", "loss": "0,0.1"}, "no single worst case under"),
        ({"topology": "ring,hypercube", "nodes": "5"}, "a hypercube cannot have 5 nodes"),
        ({"dead": "99"}, "no position 99"),
    ],
    ids=str,
)
def test_what_was_typed_is_refused_and_nothing_else_is_said(flags, says, capsys):
    with pytest.raises(BadInputError, match=says):
        choose_settings({"algorithms": "bully"} | flags, "")
    assert capsys.readouterr().err == ""


@pytest.mark.parametrize(
    "flags",
    [
        {"nodes": "1"},
        {"faults": "cut:every"},
        {"param": "heartbeat.probe=all"},
        {"param": "heartbeat.direct=on"},
        {"param": "heartbeat.timeout=1s"},
        {"detector": "heartbeat:probe=all", "ids": "worst"},
        {"clock": "virtual", "ids": "3,1,2", "loss": "0,0.1"},
    ],
    ids=str,
)
def test_a_default_never_gets_a_flag_refused(flags):
    assert plan(flags)


def test_each_cell_is_asked_once(monkeypatch):
    asked = Counter()
    check = AlgorithmEngine.check_algorithm

    def count(engine, grid, n, algorithm):
        asked[repr(grid), n, algorithm] += 1
        check(engine, grid, n, algorithm)

    monkeypatch.setattr(AlgorithmEngine, "check_algorithm", count)
    assert {it.n for it in plan({"topology": "torus"})} == {16, 32, 64}
    assert set(asked.values()) == {1}
