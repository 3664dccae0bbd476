"""Measure the locks and elections of libraries, and our recipes, and rewrite their page.

    python -m bench.tools.studies.libraries                   installs and measures all
    python -m bench.tools.studies.libraries kazoo redis-py    only programs whose name contains one of these
    python -m bench.tools.studies.libraries --for 20m         stops then; cells without rows come first

A cell is one program under one fault. Its rows are added to `results/studies/libraries` as soon as all its trials are
done, and a cell that was measured today is skipped, so the command can be interrupted and repeated. Only rows of other
versions are replaced; after a change to a program, delete its rows.

A library is a directory in `bench/docs/libraries`. To add one, copy a directory; no code changes:

    library.toml    `name`, `language`, `install`, the URL of the example (`follows`), linked warnings (`warns`),
                    what its source explains (`cause`), faults that would be unfair (`omits`), and, if
                    there is no careful program, why (`careful`)
    example.toml    the shortest example of its docs; `election-bench run -a` takes this file
    careful.toml    the same with the warnings of its docs followed

What is installed stays there: `.venv` or `node_modules`, and `.installed` with the versions. Delete them to upgrade.
"""

import json
import math
import re
import shlex
import subprocess
import sys
import time
import tomllib
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from contextlib import closing
from datetime import date
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, NamedTuple

import click
import msgspec

from bench._support.host.adaptive_pool import run_concurrently
from bench.engines.base.interface import Settings
from bench.runs.merge import join_settings
from bench.runs.plan.trial_numbering import Schedule
from bench.runs.storage.reader import read_manifest, read_rows
from bench.runs.storage.writer import Run
from bench.services.harness.options_and_rows import (
    SystemWorker,
    clustered_backend,
    default_fault_duration,
    lease_duration,
    make_system_row,
    skip_reason,
)
from bench.trial.format_names_and_units import split_duration
from bench.trial.network.latency import seconds
from bench.trial.row import SCHEMA, SystemTrial
from bench.trial.scenario import Scenario
from tests import ROOT

LIBRARIES = ROOT / "bench" / "docs" / "libraries"
STORED = ROOT / "results" / "studies" / "libraries"
TRIALS = 5
ATTEMPTS = 3  # for a trial that the machine disturbs
VARIANTS = ("example", "careful")
# Ends a split brain that does not heal, about 30 s after the fault
LIBRARY_HORIZON = "35s"

PAUSE = "pause:leader,for={time}s"
# With the names that the page gives them. `time` is twice the TTL, or twice the backend's failover time
LIBRARY_FAULTS = {
    "crash": "leader-crash",
    "pause": PAUSE,
    "partition": "partition:leader-alone,for={time}s",
    "backend crash": "service-crash",
    "backend split": "service-split:for={time}s",
}
RECIPE_FAULTS = LIBRARY_FAULTS | {
    "graceful shutdown": "leader-leave",
    "power loss": "power-loss",
    "rolling update": "rolling-update:every=10s",
    "CPU starvation": "starve:0.05,for=20s",
    "lost reply": "lost-answer",
    "backend pause": "service-pause:for={time}s",
    "backend partition": "service-cut:for={time}s",
    "crash with backend crash": "leader-crash+service-crash",
    "crash with WAN delay": "delay:150ms+leader-crash",
}
NEED_A_CLUSTER = ("service-split", "delay")
MIN_RECIPE_FAULT_TIME = 8  # seconds
KUBERNETES = "bench.tools.studies.kubernetes_recipe:KubernetesLeader"
SENTINEL = "bench.tools.studies.sentinel_recipe:SentinelLeader"
WITHOUT_WAIT = "bench.tools.studies.sentinel_recipe:WithoutWait"
# The name under which `election-bench run -a` takes each file of `bench/docs/recipes`
RECIPES = {
    "redis_leader.py": "redis-leader",
    "redis_leader.py with Sentinel": SENTINEL,
    "redlock_leader.js": "bench/docs/libraries/redlock-4/recipe.toml",
    "postgres_leader.py": "postgres-leader",
    "etcd_leader.py": "etcd-leader",
    "zookeeper_leader.py": "zookeeper-leader",
    "curator_leader.java": "curator-leader",
    "kubernetes_leader.py": KUBERNETES,
}
# Seconds of a pause just below the longest that a leader survives by design, and for some one above it
SHORT_PAUSES: dict[str, tuple[float, ...]] = dict.fromkeys(RECIPES.values(), (1.9,))
SHORT_PAUSES |= {"zookeeper-leader": (1.9, 2.6), "curator-leader": (1.5, 1.9), KUBERNETES: (12.5,)}
SHORT_PAUSES["kube-scheduler"] = (12.5,)
# The Python programs with `TTL = 10`, by their name at the usual TTL
RAISED_TTL = {
    f"{name.lower()}-leader": f"bench.tools.studies.raised_ttl:{name}"
    for name in ("Postgres", "Etcd", "ZooKeeper", "Redis")
}
SHORT_PAUSES |= dict.fromkeys(RAISED_TTL.values(), (6.5,)) | {RAISED_TTL["zookeeper-leader"]: (7.9,)}
RAISED_TTL_PARTITION = "partition:leader-alone,for=20s"
# The primary resumes while the sentinels replace it
SENTINEL_RACE = "service-pause:for=6.3s"


class Cell(NamedTuple):
    """One program under one fault, both as `election-bench run` takes them."""

    program: str
    fault: str


Store = dict[Cell, list[SystemTrial]]
FENCING = Cell("bench/docs/libraries/redis-py-lock/fencing.toml", PAUSE.format(time=10))


def read(file: Path) -> dict[str, Any]:
    """Parse a TOML file."""
    return tomllib.loads(file.read_text())


def list_libraries() -> list[Path]:
    """Return the directory of each library."""
    return sorted(file.parent for file in LIBRARIES.glob("*/library.toml"))


# -- what is measured ------------------------------------------------------------------------------


def make_cells(program: str, faults: Mapping[str, str], duration: float) -> dict[str, Cell]:
    """Return a cell for each fault that applies to the program's backend, by the fault's name."""
    is_clustered = clustered_backend(program) is not None
    cells = {}
    for name, fault in faults.items():
        if is_clustered or not fault.startswith(NEED_A_CLUSTER):
            time = max(duration, default_fault_duration(program, {}, fault))
            cells[name] = Cell(program, fault.format(time=f"{time:g}"))
    return cells


def recipe_cells(file: str) -> dict[str, Cell]:
    """Return the cells of a file in `bench/docs/recipes`."""
    duration = max(MIN_RECIPE_FAULT_TIME, 2 * lease_duration(RECIPES[file], {}))
    return make_cells(RECIPES[file], RECIPE_FAULTS, duration)


def library_cells(library: Path, variant: str) -> dict[str, Cell]:
    """Return the cells of a library's program, or none if it lacks this variant."""
    file = library / f"{variant}.toml"
    if not file.exists():
        return {}
    omitted = read(library / "library.toml").get("omits", [])
    faults = {name: fault for name, fault in LIBRARY_FAULTS.items() if fault not in omitted}
    return make_cells(str(file.relative_to(ROOT)), faults, 2 * read(file)["ttl"])


def list_cells() -> list[Cell]:
    """Return all cells: each library at its best, our recipes, bare examples, and last the most expensive recipe."""
    best = list[Cell]()
    bare = list[Cell]()
    for library in list_libraries():
        example, careful = (library_cells(library, variant).values() for variant in VARIANTS)
        best += careful or example
        if careful:
            bare += example
    recipes = [cell for file in RECIPES for cell in recipe_cells(file).values()]
    recipes += [Cell(program, PAUSE.format(time=time)) for program, times in SHORT_PAUSES.items() for time in times]
    recipes += [Cell(program, RAISED_TTL_PARTITION) for program in RAISED_TTL.values()]
    recipes += [Cell(program, SENTINEL_RACE) for program in (SENTINEL, WITHOUT_WAIT)]
    return sorted([FENCING, *best, *recipes, *bare], key=lambda cell: cell.program == KUBERNETES)


def make_grid(cell: Cell, trials: int) -> Settings:
    """Return the settings of a run of one cell."""
    is_library = Path(cell.program).stem in VARIANTS
    return Settings(
        engine="systems",
        algorithms=(cell.program,),
        faults=(cell.fault,),
        nodes=(3,),
        trials=trials,
        horizon=LIBRARY_HORIZON if is_library else "auto",
    )


# -- the stored rows -------------------------------------------------------------------------------


def load_store(folder: Path = STORED) -> Store:
    """Read the stored rows by cell. Their column `run` holds the day of the measurement."""
    store = defaultdict[Cell, list[SystemTrial]](list)
    for row in read_rows(folder):
        assert isinstance(row, SystemTrial)
        store[Cell(row.algorithm, row.fault)].append(row)
    return dict(store)


def add_rows(store: Store, cell: Cell, rows: list[SystemTrial]) -> None:
    """Add new rows to a cell. A rerun with the same versions never replaces a row."""
    store[cell] = [row for row in store.get(cell, []) if row.version == rows[0].version] + rows


def pool_rows(store: Store, cell: Cell) -> list[SystemTrial]:
    """Return the rows of a cell's program under its fault, however long that lasted."""
    kind, _ = split_duration(cell.fault)
    alike = [it for it in store if it.program == cell.program and split_duration(it.fault)[0] == kind]
    return [row for it in alike for row in store[it]]


def save_store(store: Store, folder: Path = STORED) -> None:
    """Replace the stored run by one with these rows, and a grid for each cell."""
    cells = sorted(store)
    rows = [row for cell in cells for row in sorted(store[cell], key=lambda row: row.rep)]
    settings = join_settings(make_grid(cell, len(store[cell])) for cell in cells)
    manifest = read_manifest(folder).as_stored() | {
        "schema": SCHEMA,
        "settings": msgspec.to_builtins(settings),
        "trials": len(rows),
    }
    with TemporaryDirectory(dir=folder.parent) as name, closing(Run.create(Path(name), manifest)) as run:
        run.fill([msgspec.structs.replace(row, trial=at) for at, row in enumerate(rows)], [], iter(()))
        for file in ("manifest.json", "trials.csv"):
            (run.folder / file).replace(folder / file)


# -- measuring -------------------------------------------------------------------------------------


def install(library: Path) -> None:
    """Install a library into its own directory, and record its version for the rows."""
    tool, _, *packages = shlex.split(read(library / "library.toml")["install"])
    names = [re.split(r"(?<=.)[=<>@\[]", package)[0] for package in packages]

    def run(*command: str) -> str:
        return subprocess.run(command, cwd=library, stdout=subprocess.PIPE, text=True, check=True).stdout

    if tool == "pip":
        run(sys.executable, "-m", "venv", "--without-pip", ".venv")
        run(sys.executable, "-m", "pip", "--python", ".venv/bin/python", "install", "--quiet", *packages)
        ask = "import sys; from importlib.metadata import version; print(*map(version, sys.argv[1:]))"
        versions = run(".venv/bin/python", "-c", ask, *names).split()
    else:
        run("npm", "install", "--prefix", ".", "--no-save", "--no-package-lock", "--silent", *packages)
        manifests = [library / "node_modules" / name / "package.json" for name in names]
        versions = [json.loads(file.read_text())["version"] for file in manifests]
    found = [f"{name} {version}" for name, version in zip(names, versions, strict=True)]
    (library / ".installed").write_text(", ".join(found))


class OneTrialWorker(SystemWorker):
    """A worker that is not reused, so that trials start in the order given."""

    def fits(self, scenario: Scenario) -> bool:
        return False


def report_skipped(cells: Sequence[Cell], complete: bool) -> None:
    """Print why this machine cannot measure some cells; then exit if all must be measured."""
    reasons = [skip_reason(one.scenario) for cell in cells for one in Schedule(make_grid(cell, 1), {})]
    for reason in dict.fromkeys(filter(None, reasons)):
        print("SKIPPED", reason)
    if complete and any(reasons):
        raise click.UsageError("--complete: install what is named above")


def measure(cells: Sequence[Cell], jobs: int, deadline: float, trials: int = TRIALS) -> Iterator[list[SystemTrial]]:
    """Run `jobs` trials at a time until the monotonic `deadline`, and yield the rows of each complete cell."""
    planned = [one for cell in cells for one in Schedule(make_grid(cell, trials), {})]
    planned = [one for one in planned if not skip_reason(one.scenario)]
    done = defaultdict[Cell, list[SystemTrial]](list)
    for _ in range(ATTEMPTS):
        if time.monotonic() > deadline:
            return
        again = []
        # No machine is more than 100% idle, so the pool does not grow beyond `jobs`
        results = run_concurrently([one.scenario for one in planned], OneTrialWorker, least=jobs, idle=101)
        with closing(results):  # type: ignore[type-var]
            for index, result in results:
                one = planned[index]
                row = make_system_row(result, one.scenario, str(date.today()), one.trial, one.rep)
                rows = done[Cell(row.algorithm, row.fault)]
                if row.invalid_reason:
                    print(f"{row.algorithm}, {row.fault}: invalid: {row.invalid_reason}", flush=True)
                    again.append(one)
                else:
                    rows.append(row)
                if len(rows) == trials:
                    yield rows
                if time.monotonic() > deadline:
                    return
        planned = again


def plan_rounds(cells: Sequence[Cell], store: Store, today: str) -> tuple[list[Cell], list[Cell]]:
    """Return the cells without rows, and those with rows from before today, pauses first."""
    missing = [cell for cell in cells if cell not in store]
    old = [cell for cell in cells if cell in store and max(row.run for row in store[cell]) < today]
    old.sort(key=lambda cell: (cell.program in RECIPES.values(), not cell.fault.startswith("pause")))
    return missing, old


@click.command()
@click.argument("names", nargs=-1)
@click.option("--for", "budget", metavar="DURATION", help="Stop measuring after this long.")
@click.option("--jobs", default=6, show_default=True, help="Trials at a time; they mostly wait.")
@click.option("--complete", is_flag=True, help="Fail at once if a cell would be skipped.")
def main(names: tuple[str, ...], budget: str | None, jobs: int, complete: bool) -> None:
    """Install and measure libraries, and rewrite their page."""
    deadline = time.monotonic() + (seconds(budget) if budget else math.inf)

    def is_chosen(program: object) -> bool:
        return not names or any(name in str(program) for name in names)

    # Loading a program looks up its files, so they must exist before the cells are listed
    for library in list_libraries():
        is_needed = any(is_chosen(file.relative_to(ROOT)) for file in library.glob("*.toml"))
        if is_needed and not (library / ".installed").exists():
            install(library)
    cells = list_cells()
    store = load_store()
    cells = [cell for cell in cells if is_chosen(cell.program)]
    report_skipped(cells, complete)
    try:
        for chosen in plan_rounds(cells, store, str(date.today())):
            for rows in measure(chosen, jobs, deadline):
                cell = Cell(rows[0].algorithm, rows[0].fault)
                add_rows(store, cell, rows)
                save_store(store)
                print(f"{cell.program}, {cell.fault}: stored", flush=True)
    finally:
        subprocess.run([sys.executable, "-m", "bench.tools.docs.pages", "libraries"], cwd=ROOT, check=True)
    print(f"{sum(cell not in store for cell in cells)} of {len(cells)} cells have no rows")


if __name__ == "__main__":
    main()
