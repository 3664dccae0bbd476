"""The report of real systems leads with the failover time, and says no more than its trials show."""

from pathlib import Path

import pytest

from bench.report.page.html_report import build_report
from bench.report.systems.failover_matrix import list_matrices
from bench.report.systems.fault_columns import FAULT_ORDER, MAX_COLUMNS, divide_columns
from bench.report.systems.matrix_cells import MatrixCell
from bench.report.systems.recipe_rating import rate_recipes
from bench.trial.row import SystemTrial
from tests.helpers.fake_system_runs import recipe, results_of, systems

pytestmark = pytest.mark.usefixtures("few_figures")
PARTITION = "partition:leader-alone,for=6s"


def cells_of(folder: Path, *rows: list[SystemTrial]) -> dict[str, MatrixCell]:
    """Return the first cell of each system."""
    (matrix,) = list_matrices(results_of(folder / "r", *rows).systems)
    return {name: cells[0] for _, members in matrix.groups for name, cells in members if cells[0]}


def test_an_isolated_leader_does_not_shorten_the_failover_time(tmp_path: Path) -> None:
    new = systems(("redis-lock", PARTITION, 0.06, 0, 0, 1.0), failover_s=2.6)
    log = f"{PARTITION}: cut 0 (leader) after 0s"
    old = systems(("etcd-lease", PARTITION, 0.06, 0, 0, 1.0), fault_log=log, leader=2)
    cells = cells_of(tmp_path, new, old)
    assert cells["redis-lock"].time == 2.6
    assert cells["etcd-lease"].text == "?", "its leaderless time is no failover time"


@pytest.mark.nightly
def test_a_stale_leader_is_not_drawn_like_a_split_brain(tmp_path: Path) -> None:
    cells = [(name, PARTITION, 0.0, 0, 0, None) for name in ("etcd", "keepalived")]
    results = results_of(tmp_path / "r", systems(*cells, failover_s=1.0, overlap_s=2.0))
    page = build_report(results).read_text()
    assert (page.count(">stale leader 2.00 s"), page.count(">split brain 2.00 s")) == (1, 1)
    assert page.index(">stale leader 2.00 s") < page.index(">split brain 2.00 s"), "etcd is listed first"


def test_a_trial_that_ends_first_gives_a_lower_bound(tmp_path: Path) -> None:
    rows = systems(("redis-failover", "leader-crash", 526.0, 0, 0, None), verdict="no_leader", stop="horizon")
    assert cells_of(tmp_path, rows)["redis-failover"].text == "> 526 s"


def test_a_stand_in_is_named(tmp_path: Path) -> None:
    fake = recipe("kubernetes-lease", 3.5, 3.5, version="a stand-in for the API server of Kubernetes")
    cells = cells_of(tmp_path, fake, recipe("kube-scheduler", 16, 16, version="kube-apiserver 1.34.3"))
    assert {name: cell.uses_stand_in for name, cell in cells.items()} == {
        "kubernetes-lease": True,
        "kube-scheduler": False,
    }


def test_tuned_locks_stand_apart_from_what_runs_at_its_defaults(tmp_path: Path) -> None:
    rows = [recipe(name, 3, 3) for name in ("redis-lock", "kube-scheduler", "etcd")]
    (matrix,) = list_matrices(results_of(tmp_path / "r", *rows).systems)
    groups = [[name for name, _ in members] for _, members in matrix.groups]
    assert groups == [["redis-lock"], ["etcd", "kube-scheduler"]]


def test_a_program_with_split_brain_after_a_backend_crash_is_not_recommended(tmp_path: Path) -> None:
    split = systems(("redis-leader", "service-crash", 0.0, 0, 0, 1.0), overlap_s=0.3)
    for row in split:
        row.stale_acts = row.stale_accepted = None
    rated = rate_recipes(results_of(tmp_path / "r", recipe("redis-leader", 2.5, 2.5), split))
    assert rated["against"].tolist() == ["split brain lasted 0.15 s or more"]


def test_each_fault_is_in_one_table_that_fits_a_phone() -> None:
    faults = [*FAULT_ORDER, *(f"loss:0.{digit}" for digit in range(1, 9))]
    tables = [columns for _, columns in divide_columns(faults)]
    assert [column for table in tables for column in table] == list(range(len(faults)))
    assert max(len(table) for table in tables) == MAX_COLUMNS
