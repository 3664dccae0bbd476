"""A run says where it does less than its profile or its flags seem to ask for."""

import pytest

from bench.runs.options.settings import choose_settings

TOP = 'engine = "simulate"\nalgorithms = ["raft"]\nnodes = [3]\nlatency = "10ms"\ndelta = "100ms"\n'
SLOW_GRID = '[[also]]\nnodes = [4]\n[[also]]\nnodes = [5]\nlatency = "80ms"'


@pytest.fixture
def choose(tmp_path, capsys):
    """Return a function that returns the settings of a profile, and the lines that they print."""

    def choose_with(text, **flags):
        profile = tmp_path / "mine.toml"
        profile.write_text(TOP + text)
        return choose_settings(flags, str(profile)), capsys.readouterr().err.splitlines()

    return choose_with


@pytest.mark.parametrize("where", ["", "[[also]]\n"])
def test_a_fault_that_cannot_apply_is_named_once(choose, where):
    _, (line,) = choose(f'{where}faults = ["leader-crash", "leader-leave"]\n{SLOW_GRID}')
    assert line.endswith("left out: leader-leave applies to recipes and systems only")


def test_a_built_in_profile_leaves_faults_out_in_silence(capsys):
    settings = choose_settings({"algorithms": "raft", "engine": "simulate"}, "systems")
    assert "leader-leave" not in settings.faults
    assert capsys.readouterr().err == ""


@pytest.mark.parametrize(
    ("earlier", "later"),
    [
        ("write:1ms", "write:2ms"),
        ("drift:0.1", "drift:0.2"),
        ("slow:node=1,factor=2", "slow:node=1,factor=3"),
        ("crash-at:any", "winner-crash"),
    ],
)
def test_a_fault_that_another_overrides_is_named_and_not_stored(choose, earlier, later):
    settings, (line,) = choose(f'faults = "{earlier}+{later}"')
    assert settings.faults == (later,)
    assert f"{earlier} is left out" in line


def test_a_grid_that_keeps_its_own_value_is_named(choose):
    settings, (line,) = choose(SLOW_GRID, latency="10ms")
    assert {(grid.nodes, grid.latency) for grid in settings.grids} == {((3,), "10ms"), ((4,), "10ms"), ((5,), "80ms")}
    assert '[[also]] number 2 keeps latency = "80ms"' in line


@pytest.mark.parametrize("flags", [{"latency": "11ms"}, {"latency": "10ms", "nodes": "7"}])
def test_a_flag_that_holds_in_all_grids_needs_no_line(choose, flags):
    settings, lines = choose(SLOW_GRID, **flags)
    assert {grid.latency for grid in settings.grids} == {flags["latency"]}
    assert lines == []


def test_the_flag_for_loss_names_the_loss_that_it_overrides(choose):
    settings, (line,) = choose('faults = "leader-crash+loss:0.3"', loss="0.01")
    assert settings.faults == ("leader-crash+loss:0.01",)
    assert "--loss replaces the profile's loss:0.3" in line


FURTHER = """
[[also]]
nodes = [9]
faults = "none"
initiators = "spread"
[[also]]
nodes = [5]
faults = "pause:leader,for=1s,crash:leader/f3"
independent_faults = true
trials = 3
[[also]]
engine = "processes"
faults = "loss:0.1"
"""


@pytest.mark.parametrize(("nodes", "possible"), [("10,20", ["crash:leader/f3"]), ("3,20", [])])
def test_other_sizes_name_what_they_drop_and_the_faults_that_run_there(choose, nodes, possible):
    _, (line,) = choose(FURTHER, nodes=nodes)
    assert "(--initiators spread; faults pause, crash, loss; other --engine)" in line
    settings, lines = choose(FURTHER, nodes=nodes, faults=line.partition(" add -f ")[2])
    faults = {fault for grid in settings.grids for fault in grid.faults}
    assert faults == {"none", "leader-crash", "pause:leader,for=1s", *possible}
    assert lines == []


@pytest.mark.parametrize(
    ("flag", "value", "what"),
    [("faults", "none", "--nodes 9; --initiators spread"), ("engine", "simulate", "faults loss")],
)
def test_other_faults_and_another_engine_name_what_they_drop(choose, flag, value, what):
    _, lines = choose(FURTHER, **{flag: value})
    assert lines == [f"election-bench: --{flag} leaves out further grids of the profile ({what})"]
