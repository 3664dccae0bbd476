"""The manifest is typed where it is read, and loses nothing where it is written."""

import json
from contextlib import closing

import pytest

from bench.errors import BadInputError
from bench.runs.storage.reader import read_manifest
from bench.runs.storage.writer import Run
from tests.helpers.fake_runs import make_trial, read, write_run


def test_keys_of_a_user_or_a_later_version_survive_a_resume(tmp_path):
    folder = write_run(tmp_path / "run", [make_trial(0)], note={"rack": 7}, other_load=0.0)
    with closing(Run.resume(folder)) as run:
        run.finish()
    stored = json.loads((folder / "manifest.json").read_text())
    assert (stored["note"], stored["other_load"], stored["trials"]) == ({"rack": 7}, 0.0, 1)


@pytest.mark.parametrize("wrong", [{"machine": {"cores": "two"}}, {"machine": {"load": 3}}, {"pace": []}])
def test_a_wrong_type_is_refused_with_its_place(tmp_path, wrong):
    (key,) = wrong
    with pytest.raises(BadInputError, match=key):
        read_manifest(write_run(tmp_path / "run", [], **wrong))


def test_results_have_it_as_plain_types(tmp_path):
    results = read(tmp_path / "run", [make_trial(0)], machine={"cores": 2})
    assert json.loads(json.dumps(results.manifest))["machine"] == {"cores": 2}
