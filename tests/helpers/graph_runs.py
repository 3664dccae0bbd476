"""Provide small graphs for runs, and read their plots."""

import election_bench as eb
import pytest

from bench.report.text.text_blocks import list_blocks

SIMULATED = {"engine": "simulate", "faults": "none", "algorithms": "flood_max,bully,raft"}

LINE = "source,target,delay_ms\nOslo,Paris,10\nParis,Rome,30\nRome,Tunis,5\n"
ONE_TRIAL = {"engine": "simulate", "faults": "none", "trials": 1}


@pytest.fixture(scope="module")
def star(tmp_path_factory):
    """Return a run in which the highest id is the centre of a star, and has the lowest battery."""
    options = {"nodes": 4, "ids": "descending", "properties": "battery=10/50/60/70", "trials": 12}
    out = tmp_path_factory.mktemp("star")
    return eb.run(profile="pipes", topology="star", latency="6ms", out=out, **options, **SIMULATED)


def read_texts(results):
    return " ".join(getattr(block, "text", "") for block in list_blocks(results, is_brief=True))


@pytest.fixture
def line(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "line.csv").write_text(LINE)
    return tmp_path / "line.csv"
