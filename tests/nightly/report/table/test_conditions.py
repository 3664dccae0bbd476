"""The printed conditions, typed back, repeat the run."""

import re
from random import Random

import pandas as pd
import pytest

from bench import api
from bench.report.data.measures import FAILOVER, Caveat
from bench.report.table.sheets import list_sheets
from tests import ROOT

# What a reader types for each phrase. A later one replaces an earlier one
PHRASES = [
    ("one node notices", "initiators", "one"),
    (r"; ids ([^;]+)", "ids", r"\1"),
    (r"link delay ([^;]+)", "latency", r"\1"),
    (r"link delay up to (\S+) ms", "latency", r"uniform:0ms:\1ms"),
    (r"dead from the start: position ([^;]+)", "dead", r"\1"),
    (r"graph ([^;]+)", "topology", r"\1"),
    (r"δ = (\S+) ms", "delta", r"\1ms"),
    (r"by heartbeats every (\S+) ms, timeout (\S+) ms", "detector", r"heartbeat:period=\1ms,timeout=\2ms"),
    (r"every (\S+) ms, timeout (\S+) ms, (probe=all)", "detector", r"heartbeat:period=\1ms,timeout=\2ms,\3"),
    (r"own heartbeats every (\S+) ms, timeout (\S+) to", "param", r"raft.heartbeat=\1ms,raft.timeout=\2ms"),
    (r"; (lamport\.[^;]+)", "param", r"\1"),
    *((rf"; {name} ([^;]+)", name, r"\1") for name in ("seed", "horizon", "initiators")),
]
CONDITIONS = {
    "ids": [None, "descending", "3,9,1,7,5"],
    "latency": [None, None, "0.31234ms", "uniform:0.1ms:0.9ms", "exp:0.2ms"],
    "delta": [None, "50ms", "12.34567ms"],
    "seed": [None, 77],
    "horizon": [None, "9s"],
}
DETECTED = {
    "detector": ["heartbeat", "heartbeat:probe=all", "heartbeat:period=7.65432ms", "heartbeat:timeout=123.456ms"],
    "initiators": [None, "one"],
    "dead": [None, "1,3"],
}
# What the titles and labels name, and which further conditions apply
ELECTIONS = [
    ("ring", "leader-crash+crash:random=1", DETECTED),
    ("bully", "leader-crash+delay:3ms", DETECTED),
    ("ring", "leader-crash", DETECTED),
    ("raft", "leader-crash", {"param": [None, "raft.heartbeat=1", "raft.timeout=333.333ms"]}),
    ("chang_roberts", "none", {"dead": [None, "2"]}),
    ("lamport", "none", {"param": ["lamport.mode=clock"], "initiators": [None, "spread"]}),
    ("floodmax", "none", {"topology": ["grid", "tree"]}),
]
RESULTS = ["ids", "leader", "messages", "detector_messages", "elect_s", "agree_s", "failover_s"]


def type_back(conditions):
    options = {}
    for phrase, name, value in PHRASES:
        if found := re.search(phrase, conditions.removesuffix(".")):
            options[name] = found.expand(value)
    return options


@pytest.mark.parametrize("seed", range(21))
def test_the_printed_conditions_repeat_the_run(tmp_path, seed):
    rng = Random(seed)
    algorithm, fault, more = ELECTIONS[seed % len(ELECTIONS)]
    named = {"engine": "simulate", "algorithms": algorithm, "faults": fault, "nodes": 5, "trials": 3}
    options = {name: rng.choice(values) for name, values in (CONDITIONS | more).items()}
    first = api.run(profile="pipes", **named, **options, out=tmp_path / "first")
    (sheet,) = list_sheets(first.textbook)
    printed = f"{sheet.sections[0].title}. {sheet.conditions}"
    again = api.run(profile="pipes", **named, **type_back(printed), out=tmp_path / "again")
    described = f"{options}: {printed}".replace("{", "").replace("}", "")
    pd.testing.assert_frame_equal(first.trials[RESULTS], again.trials[RESULTS], rtol=0, atol=2e-8, obj=described)


@pytest.mark.parametrize(
    ("own", "param"),
    [("raft", "raft.heartbeat=1"), (f"{ROOT}/bench/docs/programs/vote.py:MajorityVote", None)],
    ids=["raft", "vote"],
)
def test_own_heartbeats_are_ranked_with_the_detector_and_keep_their_timeout(tmp_path, own, param):
    timing = {"detector": "heartbeat:probe=all", "delta": "50ms", "param": param}
    election = {"algorithms": ["ring", own], "faults": "leader-crash", "nodes": 4, "trials": 1}
    run = api.run(profile="pipes", engine="simulate", **election, **timing, out=tmp_path / "run")
    (sheet,) = list_sheets(run.textbook)
    cells = sheet.sections[0].columns[FAILOVER].values()
    assert [(cell.detection.words, cell.caveat is Caveat.DETECTION) for cell in cells] == [
        ("heartbeats every 50 ms, timeout 250 ms, probe=all", False),
        ("own heartbeats every 50 ms, timeout 250 to 500 ms", False),
    ]
