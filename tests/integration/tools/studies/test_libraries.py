"""The study of libraries: its directories, its store, and the verdicts of its page."""

import shlex
import shutil
from pathlib import Path
from typing import Any

import click
import msgspec
import pytest

from bench.services.workload.service_toml import load_service
from bench.tools.docs.library_page import find_outcomes, label_cell
from bench.tools.studies.libraries import (
    LIBRARIES,
    RECIPES,
    SENTINEL,
    STORED,
    TRIALS,
    Cell,
    Store,
    add_rows,
    list_cells,
    list_libraries,
    load_store,
    plan_rounds,
    pool_rows,
    read,
    recipe_cells,
    report_skipped,
    save_store,
)
from bench.trial.faults.catalogue import FAULTS
from bench.trial.faults.parser import parse_joined
from bench.trial.row import SystemTrial

REQUIRED = {"name", "language", "install", "follows"}
ALLOWED = REQUIRED | {"warns", "cause", "careful", "omits"}


@pytest.fixture(scope="module")
def store() -> Store:
    return load_store()


def make_rows(store: Store, count: int = 1, **columns: Any) -> list[SystemTrial]:
    """Return copies of a stored row with one leader throughout, but for `columns`."""
    row = next(iter(store.values()))[0]
    calm = {"overlap_s": 0.0, "verdict": "elected", "faults_fired": 1}
    return [msgspec.structs.replace(row, **calm | columns)] * count


@pytest.mark.parametrize("folder", list_libraries(), ids=lambda folder: folder.name)
def test_a_library_has_all_that_its_page_needs(folder: Path) -> None:
    about = read(folder / "library.toml")
    assert REQUIRED <= about.keys() <= ALLOWED
    assert about["follows"].startswith("https://")
    tool, verb, *packages = shlex.split(about["install"])
    assert (tool in ("pip", "npm"), verb, bool(packages)) == (True, "install", True)
    programs = {file.stem for file in folder.glob("*.toml")} - {"library"}
    assert "example" in programs
    assert ("careful" in programs) != ("careful" in about), "add a careful program, or say why there is none"
    if about.get("careful") != "no warning":
        assert "](https://" in about["warns"]
    for program in programs:
        service = load_service(str(folder / f"{program}.toml"))
        assert service.through
        assert service.asks_version


@pytest.mark.parametrize("file", RECIPES)
def test_a_recipe_meets_every_fault_that_applies_to_it(file: str) -> None:
    # A program has the machine's clock, and `strike` only schedules other faults
    wanted = {name for name, fault in FAULTS.items() if "recipes" in fault.applies_to} - {"none", "clock", "strike"}
    if not (file.startswith(("etcd", "zookeeper", "curator")) or "Sentinel" in file):
        wanted -= {"service-split", "delay"}
    assert {fault.name for cell in recipe_cells(file).values() for fault in parse_joined(cell.fault)} == wanted


def test_every_recipe_is_in_the_study() -> None:
    files = (LIBRARIES.parent / "recipes").glob("*_leader.*")
    assert {file.name for file in files} == {name.split()[0] for name in RECIPES}


def test_each_stored_cell_belongs_to_the_study_and_has_enough_valid_trials(store: Store) -> None:
    pools = [pool_rows(store, cell) for cell in list_cells()]
    assert {row.trial for rows in pools for row in rows} == {row.trial for rows in store.values() for row in rows}
    for rows in filter(None, pools):
        assert sum(not row.invalid_reason for row in rows) == len(rows) >= TRIALS, rows[0]


def test_a_rerun_replaces_only_the_rows_of_another_version(store: Store) -> None:
    cell = Cell("a", "x")
    bad, older, good = make_rows(store, overlap_s=0.2), make_rows(store, version="0.1"), make_rows(store)
    stored = {cell: bad + older}
    add_rows(stored, cell, good)
    assert stored == {cell: bad + good}


def test_the_store_replaces_one_cell_and_keeps_the_others(store: Store, tmp_path: Path) -> None:
    folder = Path(shutil.copytree(STORED, tmp_path / "libraries"))
    first, second = list(store)[:2]
    changed = [msgspec.structs.replace(row, overlap_s=7.0) for row in store[first]]
    save_store({second: store[second], first: changed}, folder)
    again = load_store(folder)
    assert {row.overlap_s for row in again[first]} == {7.0}
    assert again == {first: changed, second: store[second]}
    assert [*tmp_path.iterdir()] == [folder]


def test_cells_without_rows_come_first_and_those_of_today_are_skipped(store: Store) -> None:
    today, old, old_pause, missing = (Cell("a", fault) for fault in ("x", "y", "pause", "z"))
    days = {today: "2027-01-02", old: "2027-01-01", old_pause: "2027-01-01"}
    stored = {cell: make_rows(store, run=day) for cell, day in days.items()}
    assert plan_rounds([today, old, old_pause, missing], stored, "2027-01-02") == ([missing], [old_pause, old])


@pytest.mark.parametrize(
    ("columns", "label"),
    [
        ({"failover_s": None, "leaderless_s": 10.1}, "not tested"),
        ({"failover_s": 5.0}, "0/1"),
        ({"overlap_s": 0.04}, "1/1, up to 0.040 s"),
        ({"overlap_s": 90.0, "verdict": "split"}, "1/1, to the end"),
        ({"overlap_s": 90.0, "verdict": "split", "faults_fired": 0}, "1/1, before the fault"),
        ({"verdict": "no_leader"}, "0/1; leaderless 1/1"),
    ],
)
def test_only_trials_whose_fault_took_effect_decide_the_verdict(
    store: Store, columns: dict[str, Any], label: str
) -> None:
    cell = Cell("redis-lock", "pause:leader,for=10s")
    too_short = make_rows(store, 4, fault=cell.fault, failover_s=12.0)
    outcomes = find_outcomes({"pause": cell}, {cell: too_short + make_rows(store, fault=cell.fault, **columns)})
    assert label_cell(outcomes["pause"])[0] == label


def test_a_complete_study_skips_nothing(monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]) -> None:
    monkeypatch.setattr("bench.tools.studies.libraries.skip_reason", lambda _: "redis-sentinel is not installed")
    cells = [Cell(SENTINEL, "leader-crash")]
    report_skipped(cells, complete=False)
    assert "redis-sentinel" in capsys.readouterr().out
    with pytest.raises(click.UsageError):
        report_skipped(cells, complete=True)
