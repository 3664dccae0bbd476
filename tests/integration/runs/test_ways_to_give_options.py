"""The same options give the same trials, whether they are flags, a profile or keywords."""

import json

import pytest

from bench import api
from bench.run_options import name_flag
from bench.runs.storage.reader import read_rows
from bench.trial.row import list_cells
from tests.helpers.in_process import succeed
from tests.helpers.nightly import parametrize
from tests.helpers.option_values import OPTION_VALUES

BASE = {"engine": "simulate", "algorithms": "bully,raft", "nodes": "8", "faults": "leader-crash", "trials": 2}
CASES = [
    # `cores` calibrates its costs on this machine
    *({name: value} for name, (value, _) in OPTION_VALUES.items() if name != "cores"),
    {"faults": "loss:0.3+loss:0.01"},
    {"faults": "loss:0.1", "loss": "0.1"},
    {"faults": "leader-crash+loss:0.1", "loss": "0,0.05"},
    {"faults": "delay:5ms+delay:6ms", "latency": "5ms"},
    {"faults": "duplicate:0.1+duplicate:0.2,reorder:0.1+reorder:0.2"},
    {"faults": "loss:0.9,on=leader,for=50ms+loss:0.01"},
    {"initiators": "lowest,random,highest"},
]


def read_cells(folder):
    return [list_cells(row) | {"run": ""} for row in read_rows(folder)]


@pytest.mark.usefixtures("no_events")
@parametrize(
    "case",
    [{"param": OPTION_VALUES["param"][0]}, {"faults": "leader-crash+loss:0.1", "loss": "0,0.05"}],
    nightly=CASES,
    ids=str,
)
def test_flags_a_profile_and_keywords_give_the_same_trials(case, tmp_path):
    options = BASE | case
    flags = [f"{name_flag(name)}={value}" for name, value in options.items()]
    succeed("run", *flags, "--no-report", "-o", str(tmp_path / "flags"))
    profile = tmp_path / "mine.toml"
    profile.write_text("".join(f"{name} = {json.dumps(value)}\n" for name, value in options.items()))
    succeed("run", "--profile", str(profile), "--no-report", "-o", str(tmp_path / "profile"))
    api.run(**options, out=tmp_path / "keywords")

    expected = read_cells(tmp_path / "flags")
    assert expected
    assert read_cells(tmp_path / "profile") == expected
    assert read_cells(tmp_path / "keywords") == expected
