"""`trace` and `benchmark_election` take their variant and conditions from a profile."""

import pytest

from bench.commands.pytest_benchmark_helper import run_cell
from bench.errors import BadInputError
from bench.runs.options.settings import choose_settings
from bench.runs.single_trial import single_trial_settings
from tests.helpers.in_process import succeed


@pytest.mark.parametrize("fault", ["none", "leader-crash"])
@pytest.mark.parametrize("algorithm", ["bully", "lamport", "raft"])
def test_one_trial_has_the_settings_of_a_run(algorithm, fault):
    cell = {"algorithms": algorithm, "nodes": "5", "faults": fault, "trials": "1"}
    assert single_trial_settings(cell, "default") == choose_settings(cell, "default")


def test_a_keyword_overrides_only_its_own_value():
    typed = {"algorithms": "raft", "engine": "simulate", "latency": "3ms", "param": "raft.heartbeat=2"}
    (row,), _ = run_cell(typed | {"profile": "default"})
    assert (row.n, row.fault, row.link_delay) == (5, "none", "3ms")
    assert "heartbeat=2" in row.parameters
    assert "pre_vote=on" in row.parameters


def test_trace_shows_the_only_cell_of_a_profile(tmp_path):
    profile = tmp_path / "mine.toml"
    profile.write_text('engine = "simulate"\nnodes = [3]\nfaults = "leader-crash"\n[[also]]\nnodes = [4]')
    typed = succeed("trace", "-a", "bully", "-e", "simulate", "-n", "3", "-f", "leader-crash")
    assert succeed("trace", "-a", "bully", "--profile", str(profile)).stdout == typed.stdout


def write_further_grid(folder, latency):
    profile = folder / "mine.toml"
    top = 'engine = "simulate"\nfaults = "none"\nlatency = "10ms"'
    profile.write_text(f'{top}\n[[also]]\nfaults = "pause:leader,for=1s"\nlatency = "{latency}"\nnodes = [4]')
    return str(profile)


def test_a_fault_has_the_conditions_of_the_grid_that_runs_it(tmp_path, capsys):
    profile = write_further_grid(tmp_path, "80ms")
    paused = {"algorithms": "bully", "faults": "pause:leader,for=1000ms"}
    settings = single_trial_settings(paused, profile)
    assert (settings.latency, settings.nodes) == ("80ms", (4,))
    assert "latency 80ms" in capsys.readouterr().err
    assert single_trial_settings(paused | {"latency": "3ms"}, profile).latency == "3ms"
    assert single_trial_settings(paused | {"faults": "none"}, profile).latency == "10ms"
    assert single_trial_settings(paused | {"faults": "leader-crash"}, profile).latency == "10ms"
    assert capsys.readouterr().err == ""


def test_a_note_says_that_one_trial_cannot_have_the_sweep_of_its_grid(tmp_path, capsys):
    paused = {"algorithms": "bully", "faults": "pause:leader,for=1s"}
    assert single_trial_settings(paused, write_further_grid(tmp_path, "1ms,2ms")).latency == "10ms"
    assert "cannot have" in capsys.readouterr().err


@pytest.mark.parametrize(("option", "values"), [("latency", "1ms,2ms"), ("detector", "perfect,heartbeat")])
def test_an_option_that_the_profile_sweeps_needs_a_flag(tmp_path, option, values):
    profile = tmp_path / "mine.toml"
    profile.write_text(f'{option} = "{values}"')
    with pytest.raises(BadInputError, match=f"--{option}: only one trial"):
        single_trial_settings({"algorithms": "bully"}, str(profile))
