"""Plan the simulated clusters onto which the latencies of a run are projected."""

import shutil
from collections import defaultdict
from collections.abc import Iterable, Sequence
from enum import StrEnum
from itertools import product
from pathlib import Path

from msgspec.structs import replace

from bench.engines.base.interface import Settings
from bench.errors import BadInputError
from bench.runs.engine_registry import get_engine
from bench.runs.projection.fit_costs import is_usable
from bench.runs.storage.reader import read_rows
from bench.runs.storage.writer import Run
from bench.trial.failure_detector import Detector
from bench.trial.faults.spec import read_fault
from bench.trial.network.latency import read_matrix
from bench.trial.parameter_units import join_parameters, max_delta
from bench.trial.resolve import find_algorithm
from bench.trial.row import Row, Trial

PROJECTIONS = "projections"  # the directory within a run
HEADLINE_FAULTS = ("none", "leader-crash")


class Deployment(StrEnum):
    """Where the simulated nodes run."""

    THIS_MACHINE = "this-machine"  # as measured, which gives the error of the model
    DATA_CENTRE = "data-centre"  # one zone of it
    ZONES = "three-zones"  # older runs lack it
    REGIONS = "regions"


MATRICES = {
    Deployment.DATA_CENTRE: "lan",
    Deployment.ZONES: "one-region",
    Deployment.REGIONS: "five-regions",
}


def headline_grid(settings: Settings) -> Settings | None:
    """Return the first grid of plain elections on real processes, if there is one.

    Its further grids are those that sweep the parameters of its algorithms.
    """
    plain = []
    for grid in settings.grids:
        faults = tuple(fault for fault in grid.faults if read_fault(fault).key in HEADLINE_FAULTS)
        is_plain = grid.detector == Detector.PERFECT and grid.initiators == "all" and not grid.dead
        engine = get_engine(grid.engine)
        is_measured = not (engine.repeatable or engine.exclusive or engine.spans_hosts)
        if is_measured and is_plain and faults and not grid.link_latency:
            plain.append(replace(grid, faults=faults, also=(), project=False))
    if not plain:
        return None
    first, *others = plain
    swept = []
    for other in others:
        is_alike = replace(other, algorithms=first.algorithms, parameters=first.parameters) == first
        if is_alike and other.parameters and set(other.algorithms) <= set(first.algorithms):
            swept.append(other)
    return replace(first, also=tuple(swept))


def list_variants(grid: Settings) -> list[tuple[str, str]]:
    """List each algorithm of a headline grid with its parameters, as a row holds them."""
    return [
        (name, join_parameters(own.parameters.get(name, {})))
        for own in grid.grids
        for name in own.algorithms
    ]


def check_projectable(settings: Settings) -> None:
    """Refuse a run that has no headline cells."""
    if headline_grid(settings) is None:
        faults = " or ".join(HEADLINE_FAULTS)
        raise BadInputError(
            f"--project: it needs the fault {faults} on real processes, with the perfect detector "
            "and without --latency, --loss, --initiators or --dead"
        )


def headline_trials(grid: Settings, rows: Iterable[Row]) -> list[Trial]:
    """Return the trials of the headline grid that elected a leader."""
    variants = list_variants(grid)
    trials = []
    for row in rows:
        if not isinstance(row, Trial) or not is_usable(row):
            continue
        survivors = row.n - row.faults_fired
        all_started = len(row.initiators.split(",")) == survivors
        if all_started and (row.algorithm, row.parameters) in variants and row.n in grid.nodes:
            trials.append(row)
    return trials


def plan_projections(run: Run, settings: Settings) -> dict[Path, Settings]:
    """Return the simulated runs that project a finished one, by their directories."""
    grid = headline_grid(settings)
    trials = headline_trials(grid, read_rows(run.folder)) if grid else []
    if grid is None or not trials:
        return {}
    cores = str(run.manifest.machine.cores)
    grids = [
        replace(it, engine="simulate", cores=cores, costs=str(run.folder)) for it in grid.grids
    ]
    folder = run.folder / PROJECTIONS
    return {folder / it: deployment_settings(grids, trials, it) for it in Deployment}


def remove_projections(folder: Path) -> None:
    """Delete the projections of a run, without following a symbolic link."""
    path = folder / PROJECTIONS
    if path.is_dir() and not path.is_symlink():
        shutil.rmtree(path)
    else:
        path.unlink(missing_ok=True)


def deployment_settings(
    grids: Sequence[Settings], trials: Sequence[Trial], deployment: Deployment
) -> Settings:
    """Return the simulated run of one deployment, with a grid for each measured size and δ."""
    measured = {(trial.algorithm, trial.parameters, trial.n): trial.delta_s for trial in trials}
    simulated = []
    for grid, n in product(grids, sorted({trial.n for trial in trials})):
        own = replace(grid, nodes=(n,), also=())
        longest_link_ms = 0
        if name := MATRICES.get(deployment):
            # Nobody would build a ring on which every neighbour is in another region
            matrix = f"{name}@{n}"
            faults = [f"{fault}+delay:{matrix}".removeprefix("none+") for fault in grid.faults]
            own = replace(own, cores="each", latency=matrix, faults=tuple(faults))
            longest_link_ms = max(map(max, read_matrix(name) or ())) // 1_000_000
        by_delta = defaultdict[str, list[str]](list)
        for algorithm in grid.algorithms:
            texts = grid.parameters.get(algorithm, {})
            delta_s = measured.get((algorithm, join_parameters(texts), n))
            if delta_s is None:
                continue
            # With the measured δ alone, timeouts would expire before a distant node can answer. But
            # one in real units keeps its length; the nanosecond is for rounding
            limit_s = max_delta(find_algorithm(algorithm).parameters, texts) - 1e-9
            delta_ms = min(delta_s * 1e3 + longest_link_ms, limit_s * 1e3)
            by_delta[f"{delta_ms:f}ms"].append(algorithm)
        for delta, names in by_delta.items():
            theirs = {name: texts for name, texts in grid.parameters.items() if name in names}
            simulated.append(replace(own, algorithms=tuple(names), parameters=theirs, delta=delta))
    return replace(simulated[0], also=tuple(simulated[1:]))
