"""Which clock a run gets: a profile's virtual clock gives way, and a typed one is refused."""

import pytest

from bench.errors import BadInputError
from bench.runs.settings import choose_settings
from bench.runs.stored_settings import check_resumed
from tests.helpers.needs import need
from tests.tools.docs.pages import DOCS

SMALL = {"algorithms": "bully", "nodes": "3", "faults": "none"}
UNSUITED = [
    ({"latency": ""}, "add for example --latency"),
    ({"latency": "0ms"}, "add for example --latency"),
    ({"project": True}, "add for example --latency"),
    ({"engine": "hosts"}, "only for the engine processes"),
    ({"engine": "simulate"}, "only for the engine processes"),
    ({"algorithms": f"bully,{DOCS}/programs/chang_roberts.js"}, "external program"),
]


def choose(profile="default", **options):
    return choose_settings(SMALL | options, profile, spread=options.get("engine") == "hosts")


@pytest.mark.parametrize("profile", ["default", "quick", "full", "faults"])
def test_four_profiles_use_the_virtual_clock(profile):
    assert choose(profile).clock == "virtual"
    assert choose(profile, clock="wall").clock == "wall"


def test_all_other_runs_keep_the_wall_clock(tmp_path):
    (tmp_path / "own.toml").write_text("trials = 2")
    for profile in ("", "scale", str(tmp_path / "own.toml")):
        assert choose(profile, latency="20ms").clock == "wall"


@pytest.mark.parametrize(("options", "reason"), UNSUITED)
def test_only_a_typed_clock_is_refused(options, reason):
    if "algorithms" in options:
        need("node")
    assert choose(**options).clock == "wall"
    with pytest.raises(BadInputError, match=f"--clock virtual: .*{reason}"):
        choose(clock="virtual", **options)


def test_a_coarse_cpu_clock_cannot_serve(monkeypatch):
    monkeypatch.setattr("bench._support.host.work_meter.can_measure_work", lambda: False)
    assert choose().clock == "wall"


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
