"""CPU costs are calibrated if no stored run gives them."""

from pathlib import Path

import pytest

from bench import api
from bench.runs.storage.reader import read_manifest, read_rows


@pytest.mark.parametrize(("has_fork", "said"), [(True, "calibrated here"), (False, "those of its delayed links")])
def test_costs_accepts_a_run_on_delayed_links(tmp_path: Path, capsys, monkeypatch, has_fork, said) -> None:
    monkeypatch.setattr("bench.runs.projection.find_costs.HAS_FORK", has_fork)
    options = {"algorithms": "ring", "nodes": 4, "faults": "none", "trials": 1}
    api.run(**options, latency="5ms", out=tmp_path / "delayed")
    run = api.run(**options, engine="simulate", cores=1, costs=tmp_path / "delayed", out=tmp_path / "run")
    assert f"has no trial on bare pipes, so the costs are {said}" in capsys.readouterr().err
    assert run.trials["latency_s"].item() > 0


def test_a_users_algorithm_is_calibrated(tmp_path: Path) -> None:
    mine = f"{Path(api.__file__).parent}/docs/programs/rollcall.py:RollCall"
    api.run(engine="simulate", algorithms=mine, nodes=5, faults="none", trials=1, cores=2, out=tmp_path)
    (fitted,) = read_manifest(tmp_path)["cpu_costs"]
    assert (fitted["algorithm"], fitted["n"]) == (mine, 5)
    assert sum(fitted["costs"].values()) > 0
    assert read_rows(tmp_path)[0].verdict == "elected"
