"""A run without `--profile` keeps its settings, because users' scripts rely on them."""

import shlex
from pathlib import Path

import pytest

from bench.runs.options.settings import apply_profile, choose_settings

# Each paragraph has some options, and then a line for each grid that they make
PINNED = [text.splitlines() for text in Path(__file__).with_suffix(".txt").read_text().split("\n\n")]


def describe_grids(command):
    options = dict(word.split("=", 1) for word in shlex.split(command)[1:])
    for grid in apply_profile(options, "").grids:
        parameters = [f"{owner}.{key}={text}" for owner, own in grid.parameters.items() for key, text in own.items()]
        yield " | ".join(
            [
                grid.engine,
                "all" if len(grid.algorithms) > 20 else ",".join(grid.algorithms),
                ",".join(map(str, grid.nodes)),
                " ".join(grid.faults),
                f"{grid.trials} trials",
                f"links {grid.latency or '-'}",
                f"delta {grid.delta}",
                grid.detector,
                grid.initiators,
                f"phases {grid.even_phases}, independent {grid.independent_faults}",
                " ".join(sorted(parameters)) or "-",
            ]
        )


@pytest.mark.parametrize("pinned", PINNED, ids=lambda lines: lines[0])
def test_options_make_the_grids_that_they_always_made(pinned):
    command, *grids = pinned
    assert list(describe_grids(command)) == grids


@pytest.mark.parametrize(
    ("options", "profile", "dropped"),
    [
        ({"param": ["raft.pre_vote=off"]}, "", "raft.heartbeat=1 and lamport.mode=clock"),
        ({"param": ["raft.pre_vote=off"], "algorithms": "raft"}, "", "raft.heartbeat=1"),
        ({"param": ["Raft.heartbeat=2"], "algorithms": "raft"}, "", ""),
        ({"param": ["raft.pre_vote=off"], "nodes": "4"}, "", ""),
        ({"param": ["raft.pre_vote=off"]}, "default", ""),
        ({}, "", ""),
    ],
)
def test_one_line_says_which_parameters_a_param_drops(options, profile, dropped, capsys):
    choose_settings(options | {"engine": "simulate"}, profile)
    notes = [line for line in capsys.readouterr().err.splitlines() if "--param" in line]
    assert [note.partition("usual ")[2].partition(";")[0] for note in notes] == ([dropped] if dropped else [])
