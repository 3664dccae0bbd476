"""Runs that spell the same cell in two ways are compared, merged and shown as one."""

import re
import shutil
import sys
from pathlib import Path

import pytest

from bench import api
from bench.errors import BadInputError, ElectionBenchWarning
from bench.report.compare.compare import compare_results
from bench.report.compare.comparison import Difference
from bench.report.compare.paired_cells import overlay_runs
from bench.report.data.load import load_results
from bench.report.page.html_report import build_report
from tests.helpers.nightly import parametrize

USUAL = {"algorithms": "bully", "nodes": 4, "faults": "leader-crash", "trials": 2, "engine": "simulate"}
MINE = """
from election_bench import number, switch
from algorithms.complete.bully import Bully

class Mine(Bully):
    wait: float = number(5, 1, "how long to wait")
    eager: bool = switch("whether to hurry")
"""
OWN = {"algorithms": "spelt.py"}
RAFT = {"algorithms": "raft"}
GRAPH = {"algorithms": "floodmax", "faults": "none"}


@pytest.fixture(autouse=True)
def project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for folder, round_trip in ((Path(), 4), (Path("far"), 8)):
        folder.mkdir(exist_ok=True)
        (folder / "spelt.py").write_text(MINE)
        (folder / "zones.toml").write_text(f"round_trip_ms = [[0, {round_trip}], [{round_trip}, 0]]\n")
    Path("graph.csv").write_text("source,target\na,b\nb,c\nc,a\nc,d\n")


def run(out, **options):
    return api.run(out=out, **USUAL | options)


def run_both(option, one, other, more):
    return run("a", **more, **({option: one} if one else {})), run("b", **more, **{option: other})


def check_paired(first, second):
    for before, after in ((first, second), (second, first)):
        changes = compare_results(before, after).changes
        assert {it.verdict for it in changes} == {Difference.SAME}
        assert any(it.pairs == (0, USUAL["trials"]) for it in changes)
        assert overlay_runs(after, before).before.faults == after.faults


def check_pooled(first, second):
    """The second run repeats the trials of the first. With other seeds, it would add to their cell."""
    with pytest.warns(ElectionBenchWarning, match="left out 2 of 2 trials"):
        load_results(first.folder, second.folder)
    table = second.folder / "trials.csv"
    text = table.read_text()
    for seed in second.trials["seed"]:
        text = text.replace(str(seed), str(seed + 1))
    table.write_text(text)
    assert [len(rows) for rows in load_results(first.folder, second.folder).cell_rows.values()] == [4]


@parametrize(
    ("option", "one", "other", "more"),
    [("faults", "loss:1%+leader-crash", "crash:leader+loss:0.010", {})],
    nightly=[
        ("faults", "leader-crash", "crash:leader", {}),
        ("faults", "leader-crash", "crash:leader", {"ids": "worst"}),
        ("faults", "crash-recover:after=1s", "crash:leader,for=1000ms", {}),
        ("faults", "delay:zones.toml", "delay:./zones.toml", {}),
        ("latency", None, "0.02s", {}),
        ("latency", "0", "0ms", {}),
        ("latency", "exp:5ms", "exp:5000us", {}),
        ("latency", "zones.toml", "far/../zones.toml", {}),
        ("delta", None, "0.05s", {}),
        ("detector", None, "heartbeat:period=auto,probe=all", {}),
        ("detector", "heartbeat", "heartbeat:probe=suspects,direct=off", {}),
        ("detector", "heartbeat:direct,timeout=1s", "heartbeat:timeout=1000ms,direct=on", {}),
        ("initiators", "0,2", "2,0", {}),
        ("initiators", "random", "random:1", {}),
        ("ids", "ascending", "1,2,3,4", {}),
        ("topology", "0-1/1-2/2-3", "3-2/1-0/1-2", GRAPH),
        ("topology", "geometric:0.9", "geometric:0.90", GRAPH),
        ("topology", "graph.csv", "./graph.csv", GRAPH),
        ("param", None, "bully.victory=immediate", {"profile": "pipes"}),
        ("param", "raft.timeout=500ms", "raft.timeout=0.5s", RAFT),
        ("param", None, ["Mine.wait=5.0", "Mine.eager=False"], OWN),
        ("algorithms", "spelt.py", "./spelt.py:Mine", {}),
        ("algorithms", "spelt.py", "far/spelt.py", {}),
    ],
)
def test_two_spellings_are_paired_and_pooled(option, one, other, more):
    runs = run_both(option, one, other, more)
    check_paired(*runs)
    check_pooled(*runs)


@pytest.mark.nightly
def test_a_class_is_the_algorithm_of_its_file(monkeypatch):
    monkeypatch.syspath_prepend(Path.cwd())
    try:
        runs = run_both("algorithms", str(Path("spelt.py").resolve()), [__import__("spelt").Mine], {})
    finally:
        sys.modules.pop("spelt", None)
    check_paired(*runs)
    check_pooled(*runs)


@parametrize(
    ("option", "one", "other", "more"),
    [("param", None, "Mine.wait=250ms", OWN)],
    nightly=[
        ("detector", None, "heartbeat:probe=all,period=50ms,timeout=0.25s", {}),
        ("param", "raft.timeout=10", "raft.timeout=500ms", RAFT),
        ("detector", "perfect", "heartbeat:direct", RAFT),
    ],
)
def test_runs_are_paired_by_what_their_options_come_to(option, one, other, more):
    check_paired(*run_both(option, one, other, more))


@parametrize(
    ("option", "one", "other", "more"),
    [("faults", "delay:zones.toml", "delay:far/zones.toml", {}), ("param", None, "Mine.wait=6", OWN)],
    nightly=[
        ("faults", "partition:leader-alone", "cut:leader", {}),
        ("faults", "partition:leader-alone", "cut:leader", RAFT),
        ("faults", "loss:0.01", "loss:0.01,on=all", {}),
        ("latency", "zones.toml", "far/zones.toml", {}),
        ("detector", None, "heartbeat:probe=all,period=40ms", {}),
        ("detector", "perfect", "heartbeat", {}),
        ("ids", "ascending", "1,2,3,5", {}),
        ("param", "raft.timeout=10", "raft.timeout=400ms", RAFT),
    ],
)
def test_cells_that_differ_stay_apart(option, one, other, more):
    first, second = run_both(option, one, other, more)
    with pytest.raises(BadInputError, match="cannot be compared"):
        compare_results(first, second)
    assert len(load_results(first.folder, second.folder).cell_rows) == 2


@pytest.mark.nightly
def test_a_typed_value_is_not_taken_for_a_default_that_was_edited():
    Path("far/spelt.py").write_text(MINE.replace("number(5", "number(9"))
    edited = {"algorithms": "far/spelt.py"}
    check_paired(run("a", **OWN, param="Mine.wait=9"), run("b", **edited, param="Mine.wait=9"))
    with pytest.raises(BadInputError, match="other parameters: wait=5; the defaults;"):
        compare_results(run("c", **OWN, param="Mine.wait=5"), run("d", **edited))


def test_other_code_and_copies_that_ran_side_by_side_are_not_pooled():
    assert len(run("both", algorithms="spelt.py,far/spelt.py").cell_rows) == 2
    Path("edited").mkdir()
    Path("edited/spelt.py").write_text(MINE + "    extra = 1\n")
    assert len(load_results(run("a", **OWN).folder, run("b", algorithms="edited/spelt.py").folder).cell_rows) == 2


def test_a_crash_among_several_initiators_does_not_split_their_cell():
    results = run("a", initiators="0,2", trials=10)
    assert (set(results.trials["starts"]), len(results.cell_rows)) == ({"one", "some"}, 1)


@pytest.mark.nightly
def test_a_sweep_keeps_the_point_that_another_spelling_shares():
    results = run("a", nodes=5, faults="leader-crash,crash:leader,followers=0..1")
    assert set(results.trials["fault_spec"]) == {"crash:leader,followers=0", "crash:leader,followers=1"}


@pytest.mark.nightly
@pytest.mark.parametrize(
    ("named", "spelt"), [("leader-crash", "crash:leader"), ("crash-recover:after=1s", "crash:leader,for=1s")]
)
def test_a_report_has_the_same_figures_and_words_for_both_forms(named, spelt):
    outputs = []
    for fault in (named, spelt):
        shutil.rmtree("out", ignore_errors=True)
        results = run("out", algorithms="bully,ring", nodes="4,5", faults=f"none,{fault}")
        assert set(results.trials["fault_spec"]) == {"none", fault}
        assert results.faults[1].startswith(fault)
        page = build_report(Path("out")).read_text()
        figures = {path.name for path in Path("out/figures").iterdir()}
        titles = [it.title for it in results.list_conditions()]
        outputs.append((figures, titles, re.findall(r"<(?:h[1-4]|th|figcaption)\b[^>]*>([^<]*)", page)))
    assert "messages_by_n.svg" in outputs[0][0]
    assert outputs[0] == outputs[1]
