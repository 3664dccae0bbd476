"""Runs with `--cores`, and the projections that a run on real processes stores."""

import shutil
from pathlib import Path

import pytest
from msgspec.structs import astuple

from bench import api
from bench.errors import BadInputError
from bench.runs.projection.deployments import Deployment
from bench.runs.projection.projections import load_projections
from bench.runs.single_trial import rerun_trial
from bench.runs.storage.reader import read_manifest, read_rows
from tests.helpers.commands import bench

PROFILE = """
algorithms = ["bully", "chang_roberts"]
nodes = [4, 8]
faults = "none,leader-crash"
trials = 2
delta = "50ms"
project = true

[[also]] # not a headline cell
nodes = [4]
faults = "delay:20ms"
trials = 1
"""


@pytest.fixture(scope="module")
def measured(tmp_path_factory: pytest.TempPathFactory) -> Path:
    folder = tmp_path_factory.mktemp("projection")
    (folder / "profile.toml").write_text(PROFILE)
    api.run(profile=str(folder / "profile.toml"), out=folder / "run")
    return folder / "run"


def test_a_run_projects_each_headline_cell_apart_from_its_own_rows(measured: Path) -> None:
    assert {row.engine for row in read_rows(measured)} == {"processes"}
    projections = load_projections(measured)
    assert projections is not None
    assert projections.cores == read_manifest(measured).machine.cores
    assert list(projections.delta_s.values()) == pytest.approx([0.05, 0.05, 0.051, 0.172])
    cells = {cell[:3]: cell for cell in projections.cells}
    assert len(cells) == 8

    # Simulated time has lower bounds on any machine: 15 hops, and Bully's timeout of 2 δ
    ring = cells["chang_roberts", 8, "none"]
    assert 15 * 45e-6 < ring.simulated[Deployment.DATA_CENTRE].median < ring.simulated[Deployment.REGIONS].median
    assert ring.simulated[Deployment.REGIONS].median > 5 * 6.5e-3, "it crosses each border at least once"
    assert cells["bully", 8, "leader-crash"].modelled_s >= 0.1
    assert cells["bully", 8, "leader-crash"].simulated[Deployment.REGIONS].median >= 2 * 0.172
    assert cells["chang_roberts", 4, "none"].measured_s == pytest.approx(
        sum(
            row.elect_s + row.agree_s
            for row in read_rows(measured)
            if (row.algorithm, row.n, row.fault) == ("chang_roberts", 4, "none")
        )
        / 2
    )


@pytest.mark.parametrize("deployment", Deployment)
def test_a_projected_trial_replays_exactly(measured: Path, deployment: Deployment) -> None:
    folder = measured / "projections" / deployment
    stored = read_rows(folder)[-1]
    assert (stored.engine, stored.is_broken) == ("simulate", False)
    assert rerun_trial(folder, stored.trial, "")[0] == stored


def test_incomplete_projections_are_not_shown(measured: Path, tmp_path: Path) -> None:
    copy = Path(shutil.copytree(measured, tmp_path / "copy"))
    assert load_projections(copy) == load_projections(measured)
    (copy / "projections/regions/trials.csv").write_text("")
    assert load_projections(copy) is None
    shutil.rmtree(copy / "projections")
    assert load_projections(copy) is None


@pytest.mark.nightly
def test_a_resumed_run_prints_and_appends_its_projections(measured: Path, tmp_path: Path) -> None:
    copy = shutil.copytree(measured, tmp_path / "copy")
    summary = tmp_path / "summary.md"
    summary.write_text("earlier\n")
    done = bench("run", "--resume", "-o", str(copy), "--project", "--no-report", "--markdown", str(summary))
    assert "three zones (ms)" in done.stdout
    text = summary.read_text()
    assert text.startswith("earlier\n\n\n### ")
    assert "\n| Bully | 15 |" in text
    assert "\n| leader crash, 8 nodes | one zone (ms) |" in text


def test_costs_come_from_a_stored_run(measured: Path, tmp_path: Path) -> None:
    options = {"profile": "pipes", "engine": "simulate", "algorithms": "chang_roberts", "nodes": 8, "trials": 1}
    run = api.run(**options, faults="none,delay:1ms", cores="each", costs=measured, out=tmp_path)
    plain, delayed = run.trials["latency_s"]
    assert set(run.trials["cores"]) == {"each"}
    assert plain > 0
    # The same ids, so each of the 15 hops takes the delay longer, and no random hop is added
    assert delayed - plain == pytest.approx(15e-3, abs=plain)


def test_runs_with_different_cores_are_not_pooled(measured: Path, tmp_path: Path) -> None:
    options = {
        "profile": "pipes",
        "engine": "simulate",
        "algorithms": "bully",
        "nodes": 4,
        "faults": "none",
        "trials": 1,
    }
    for cores in ("1", "each"):
        api.run(**options, cores=cores, costs=measured, out=tmp_path / cores)
    joined = api.read(tmp_path / "1", tmp_path / "each")
    assert set(joined.trials["cores"]) == {"1", "each"}


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"cores": "0"}, "--cores: '0' is not a number of cores"),
        ({"cores": "2", "engine": "processes"}, "--cores: .* simulator"),
        ({"costs": "RUN"}, "--costs: it needs --cores"),
        ({"cores": "2", "costs": "nowhere"}, "--costs: .* is not a run"),
        ({"cores": "2", "costs": "RUN", "algorithms": "ring"}, "--costs: .* no .* trial of ring"),
    ],
)
def test_bad_options_write_nothing(measured: Path, tmp_path: Path, options: dict[str, str], message: str) -> None:
    given = {name: value.replace("RUN", str(measured)) for name, value in options.items()}
    with pytest.raises(BadInputError, match=message):
        api.run(
            profile="pipes",
            **{"engine": "simulate", "algorithms": "bully", "nodes": "4", **given},
            out=tmp_path / "new",
        )
    assert not (tmp_path / "new").exists()


@pytest.mark.nightly
@pytest.mark.parametrize(("has_fork", "said"), [(True, "calibrated here"), (False, "those of its delayed links")])
def test_costs_accepts_a_run_on_delayed_links(tmp_path: Path, capsys, monkeypatch, has_fork, said) -> None:
    monkeypatch.setattr("bench.runs.projection.find_costs.HAS_FORK", has_fork)
    options = {"profile": "pipes", "algorithms": "ring", "nodes": 4, "faults": "none", "trials": 1}
    api.run(**options, latency="5ms", out=tmp_path / "delayed")
    run = api.run(**options, engine="simulate", cores=1, costs=tmp_path / "delayed", out=tmp_path / "run")
    assert f"has no trial on bare pipes, so the costs are {said}" in capsys.readouterr().err
    assert run.trials["latency_s"].item() > 0


@pytest.mark.nightly
def test_a_users_algorithm_is_calibrated(tmp_path: Path) -> None:
    mine = f"{Path(api.__file__).parent}/docs/programs/rollcall.py:RollCall"
    api.run(
        profile="pipes", engine="simulate", algorithms=mine, nodes=5, faults="none", trials=1, cores=2, out=tmp_path
    )
    (fitted,) = read_manifest(tmp_path).cpu_costs
    assert (fitted.algorithm, fitted.n) == (mine, 5)
    assert sum(astuple(fitted.costs)) > 0
    assert read_rows(tmp_path)[0].verdict == "elected"


@pytest.mark.nightly
def test_a_leader_crash_is_projected_in_its_other_spelling(tmp_path: Path) -> None:
    run = api.run(algorithms="bully", nodes=4, faults="crash:leader", trials=2, project=True, out=tmp_path / "run")
    assert run.projections is not None
    assert [cell.fault for cell in run.projections.cells] == ["leader-crash"]
