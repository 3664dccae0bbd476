"""A run without `--profile` keeps its settings, because users' scripts rely on them."""

import shlex
from pathlib import Path

import pytest

from bench.runs.settings import apply_profile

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
