"""Which clock a run gets: a profile's virtual clock gives way, and a typed one is refused."""

import pytest

from bench._support.host.platforms import IS_LINUX
from bench.errors import BadInputError
from bench.runs.options.settings import choose_settings
from bench.runs.options.stored_settings import check_resumed
from bench.tools.docs.pages import DOCS
from tests.helpers.needs import need

SMALL = {"algorithms": "bully", "nodes": "3", "faults": "none"}
ON_LINUX = pytest.mark.skipif(not IS_LINUX, reason="real hosts need Linux")
UNSUITED = [
    ({"latency": ""}, "add for example --latency"),
    ({"latency": "0ms"}, "add for example --latency"),
    ({"project": True}, "add for example --latency"),
    pytest.param({"engine": "hosts"}, "only for the engine processes", marks=ON_LINUX),
    ({"engine": "simulate"}, "only for the engine processes"),
    ({"algorithms": f"bully,{DOCS}/programs/chang_roberts.js"}, "external program"),
]


def choose(profile="default", **options):
    return choose_settings(SMALL | options, profile, spread=options.get("engine") == "hosts")


@pytest.mark.parametrize("profile", ["default", "quick", "full", "faults"])
def test_four_profiles_use_the_virtual_clock(profile):
    assert choose(profile).clock == "virtual"
    assert choose(profile, clock="wall").clock == "wall"


@pytest.mark.parametrize("profile", ["pipes", "scale"])
def test_two_profiles_keep_the_wall_clock(profile):
    assert choose(profile, latency="20ms").clock == "wall"


@pytest.mark.parametrize(("options", "reason"), UNSUITED)
def test_only_a_typed_clock_is_refused(options, reason, capsys):
    if "algorithms" in options:
        need("node")
    assert choose(**options).grids[-1].clock == "wall"
    lines = [line for line in capsys.readouterr().err.splitlines() if "on the wall clock" in line]
    # Another engine has no choice of clock, and a projection has the conditions of `pipes`
    assert len(lines) == options.keys().isdisjoint({"engine", "project"})
    with pytest.raises(BadInputError, match=f"--clock virtual: .*{reason}"):
        choose(clock="virtual", **options)


def test_a_coarse_cpu_clock_cannot_serve(monkeypatch, capsys):
    monkeypatch.setattr("bench._support.host.work_meter.can_measure_work", lambda: False)
    assert choose().clock == "wall"
    assert "CPU time" in capsys.readouterr().err


@pytest.mark.parametrize("counts_sleep", [True, False])
def test_a_run_says_if_its_clock_counts_no_sleep(counts_sleep, monkeypatch, capsys):
    monkeypatch.setattr("bench._support.host.work_meter.can_measure_blocking", lambda: counts_sleep)
    assert choose().clock == "virtual"
    assert choose(clock="wall").clock == "wall"
    assert capsys.readouterr().err.count("sleep or I/O") == (not counts_sleep)


@pytest.mark.filterwarnings("ignore::bench.errors.UnrepeatableWarning")
@pytest.mark.parametrize(
    ("name", "clock"), [("ReadsRealTime", "wall"), ("ReadsRealTimeById", "wall"), ("ReadsCpuTime", "virtual")]
)
def test_only_an_algorithm_that_reads_the_real_time_loses_the_virtual_clock(name, clock, capsys):
    own = f"tests.user_algorithms.clock_reading:{name}"
    options = SMALL | {"algorithms": f"bully,{own},ring"}
    settings = choose(**options)
    clocks = {name: grid.clock for grid in settings.grids for name in grid.algorithms}
    assert clocks == {"bully": "virtual", own: clock, "ring": "virtual"}
    assert capsys.readouterr().err.count("clock_reading.py, line") == (clock == "wall")
    check_resumed(settings, options, "default")

    typed = choose(**options, clock="virtual")
    assert {grid.clock for grid in typed.grids} == {"virtual"}
    assert capsys.readouterr().err.count("warning") == (clock == "wall")
    check_resumed(typed, options, "default")  # as a run of 0.9.0 has it


def test_an_unknown_clock_is_refused():
    with pytest.raises(BadInputError, match="write wall or virtual"):
        choose(clock="cpu")


def test_a_run_resumes_on_its_own_clock():
    older = choose(clock="wall")
    check_resumed(older, SMALL, "default")
    with pytest.raises(BadInputError, match="--clock: it differs"):
        check_resumed(older, SMALL | {"clock": "virtual"}, "default")


@pytest.mark.parametrize("flags", [{}, {"nodes": "5"}, {"faults": "none"}, {"engine": "processes"}, {"clock": "wall"}])
def test_only_the_whole_profile_checks_its_clock(flags):
    settings = choose_settings({"algorithms": "ring"} | flags, "default")
    assert any(grid.check_clock for grid in settings.grids) == (not flags)


@pytest.mark.filterwarnings("ignore::bench.errors.UnrepeatableWarning")
@pytest.mark.parametrize(
    "name", ["UsesInstance", "UsesDataclass", "UsesDecorated", "UsesDefault", "ImportsModuleLate", "ImportsNameLate"]
)
def test_the_real_time_is_also_found_behind_other_code(name):
    assert choose(algorithms=f"tests.user_algorithms.clock_reading:{name}").clock == "wall"
