"""A profile arranges its report with the keys `section` and `brief`, which are refused where they do not fit."""

import pytest

from bench import api
from bench.errors import BadInputError
from bench.report.page.html_report import build_report
from bench.runs.options.settings import choose_settings
from bench.runs.options.stored_settings import check_resumed, without_layout
from bench.runs.storage.manifest import Manifest

TOP = 'algorithms = ["bully", "ring"]\nnodes = [3, 4]\nfaults = "leader-crash"\ntrials = 2\ndelta = "20ms"\n'


def write_profile(tmp_path, text: str) -> str:
    (tmp_path / "mine.toml").write_text(TOP + text)
    return str(tmp_path / "mine.toml")


@pytest.mark.nightly
@pytest.mark.usefixtures("few_figures")
def test_a_simulation_that_is_named_main_stands_beside_the_real_processes(tmp_path):
    grids = 'section = "tables"\n[[also]]\nengine = "simulate"\nsection = "main"'
    run = api.run(profile=write_profile(tmp_path, grids), out=tmp_path / "run")
    assert run.trials.groupby("engine")["section"].agg(set).to_dict() == {"processes": {"tables"}, "simulate": {"main"}}
    assert (run.textbook.plotted.engine, run.textbook.simulation.trials.empty) == ("simulate", True)
    assert "engine simulate" in build_report(run, every=True).read_text()


@pytest.mark.parametrize("profile", ["default", ""])
def test_only_the_whole_overview_is_brief(profile):
    flags = ({}, {"trials": "3"}, {"nodes": "4"}, {"faults": "none"})
    assert [choose_settings(own, profile).brief for own in flags] == [True, True, False, False]


def test_a_run_from_before_these_keys_is_still_brief_and_resumes():
    stored = Manifest(settings=without_layout(choose_settings({}, "default"))).as_stored()
    del stored["settings"]["brief"]
    settings = Manifest.parse(stored).settings
    assert settings.brief
    check_resumed(settings, {}, "default")


@pytest.mark.parametrize(
    ("text", "words"),
    [
        ('section = "appendix"', "choose main, sizes"),
        ("[[also]]\nbrief = true", "move it above the first"),
        ('section = "simulation"', 'is for a grid with engine = "simulate"'),
        ('section = "bare-pipes"\nlatency = "5ms"', "is for a grid with processes and no latency"),
    ],
)
def test_a_section_that_does_not_exist_or_fit_is_refused(tmp_path, text, words):
    with pytest.raises(BadInputError, match=words):
        choose_settings({}, write_profile(tmp_path, text))
