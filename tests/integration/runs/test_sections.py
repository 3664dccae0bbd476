"""A profile arranges its report with the keys `section` and `brief`."""

import pytest

from bench import api
from bench.report.html_report import build_report
from bench.runs.settings import choose_settings
from bench.runs.storage.manifest import Manifest
from bench.runs.stored_settings import check_resumed, without_layout
from tests.core.runs.test_sections import write_profile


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
