"""Project the election latency that a run measured onto clusters with a machine for each node.

On one machine, latency is mostly time spent waiting for a core. So a run with `--project`
fits CPU costs to its own trials, and simulates its headline cells again for each `Deployment`.
Each simulation is an ordinary run in the directory `projections`, apart from the measured rows.
"""

import math
import shutil
from collections import Counter, defaultdict
from collections.abc import Iterable, Mapping, Sequence
from contextlib import closing
from enum import StrEnum
from itertools import product, starmap
from pathlib import Path
from statistics import median
from typing import TYPE_CHECKING, NamedTuple

from msgspec.structs import replace

from bench._support.stats import median_interval_rank
from bench.engines.base.interface import Settings
from bench.engines.fit_cpu_costs import is_usable
from bench.errors import BadInputError
from bench.runs.engine_registry import get_engine
from bench.runs.start_or_resume import start_run
from bench.runs.storage.reader import read_manifest, read_rows
from bench.runs.storage.writer import Run
from bench.runs.sweep import sweep
from bench.trial.failure_detector import Detector
from bench.trial.network.latency import read_matrix
from bench.trial.parameter_units import join_parameters, max_delta
from bench.trial.resolve import find_algorithm
from bench.trial.row import Row, Trial

if TYPE_CHECKING:
    import pandas as pd

PROJECTIONS = "projections"  # the directory within a run
HEADLINE_FAULTS = ("none", "leader-crash")
MAX_MEDIAN_ERROR = 0.25  # beyond this, a report warns of the model
MIN_TRIALS = 5  # of a cell, for an interval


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

CellKey = tuple[str, int, str]  # algorithm, n, and one of `HEADLINE_FAULTS`


class Latency(NamedTuple):
    """The median latency (s) of some trials, with its 95% interval; NaN if they are too few."""

    median: float = math.nan
    low: float = math.nan
    high: float = math.nan
    trials: int = 0
    waits: bool = False  # whether most of them include a timeout of the algorithm


class ProjectedCell(NamedTuple):
    """The median election latency of one cell, measured and simulated; NaN if no trial elected."""

    algorithm: str
    n: int
    fault: str
    measured_s: float
    modelled_s: float  # on this machine's cores
    data_centre_s: float
    regions_s: float
    simulated: Mapping[Deployment, Latency] = {}  # the same and more, with intervals
    waits: bool = False  # whether the measured latency includes a timeout

    @property
    def error(self) -> float:
        """Return the signed relative error of the model; infinite if it elected no leader."""
        if math.isnan(self.modelled_s):
            return math.inf
        return self.modelled_s / self.measured_s - 1

    def project(self, deployment: Deployment) -> Latency:
        """Return a projection, whose interval covers both the sampling and the model's error."""
        sampled = self.simulated.get(deployment, Latency())
        margin = max(self.modelled_s / self.measured_s, self.measured_s / self.modelled_s)
        return sampled._replace(low=sampled.low / margin, high=sampled.high * margin)


class Projections(NamedTuple):
    """The projections of a run."""

    cells: list[ProjectedCell]
    cores: int  # of the machine that measured
    delta_s: dict[Deployment, float]  # the largest δ of each

    @property
    def errors(self) -> list[float]:
        """Return the model's errors. Timeouts are easy to predict, so they count only alone."""
        telling = [cell for cell in self.cells if not cell.waits] or self.cells
        return [abs(cell.error) for cell in telling]

    @property
    def median_error(self) -> float:
        return median(self.errors)

    @property
    def worst_error(self) -> float:
        return max(self.errors)

    @property
    def is_reliable(self) -> bool:
        """Return whether the model matches the run's measurements well enough to go by."""
        return self.median_error <= MAX_MEDIAN_ERROR

    def to_frame(self) -> "pd.DataFrame":
        """Return the fields of `Latency`, by algorithm, fault, n and cluster."""
        import pandas as pd

        clusters = [deployment for deployment in MATRICES if deployment in self.delta_s]
        latencies = {}
        for cell, cluster in product(self.cells, clusters):
            latencies[cell.algorithm, cell.fault, cell.n, str(cluster)] = cell.project(cluster)
        index = pd.MultiIndex.from_tuples(latencies, names=["algorithm", "fault", "n", "cluster"])
        return pd.DataFrame(list(latencies.values()), index)


# -- the headline cells ----------------------------------------------------------------------------


def headline_grid(settings: Settings) -> Settings | None:
    """Return the first grid of plain elections on real processes, if there is one.

    Its further grids are those that sweep the parameters of its algorithms.
    """
    plain = []
    for grid in settings.grids:
        faults = tuple(fault for fault in grid.faults if fault in HEADLINE_FAULTS)
        is_plain = grid.detector == Detector.PERFECT and grid.initiators == "all" and not grid.dead
        engine = get_engine(grid.engine)
        is_measured = not (engine.repeatable or engine.exclusive or engine.spans_hosts)
        if is_measured and is_plain and faults and not grid.latency:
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


def median_latencies(rows: Iterable[Trial]) -> dict[CellKey, Latency]:
    """Return the election latency of each cell, whatever its link delays."""
    cells = defaultdict[CellKey, list[tuple[float, bool]]](list)
    for row in rows:
        if row.is_elected and row.elect_s is not None and row.agree_s is not None:
            fault = "leader-crash" if "leader-crash" in row.fault else "none"
            waits = bool(row.timeouts if row.waited_s is None else row.waited_s)
            cells[row.algorithm, row.n, fault].append((row.elect_s + row.agree_s, waits))
    return {cell: summarise_latencies(trials) for cell, trials in cells.items()}


def summarise_latencies(trials: Sequence[tuple[float, bool]]) -> Latency:
    """Summarise the trials of a cell, each a latency and whether that includes a timeout."""
    times = sorted(time for time, _ in trials)
    waiting = sum(waits for _, waits in trials)
    latency = Latency(median(times), trials=len(times), waits=2 * waiting > len(times))
    if len(times) < MIN_TRIALS:
        return latency
    rank = median_interval_rank(len(times))
    return latency._replace(low=times[rank - 1], high=times[-rank])


# -- simulating them -------------------------------------------------------------------------------


def store_projections(run: Run, settings: Settings) -> None:
    """Simulate the headline cells of a finished run, replacing any earlier projections."""
    grid = headline_grid(settings)
    trials = headline_trials(grid, read_rows(run.folder)) if grid else []
    if grid is None or not trials:
        return
    cores = str(run.manifest.machine.cores)
    grids = [
        replace(it, engine="simulate", cores=cores, costs=str(run.folder)) for it in grid.grids
    ]
    remove_projections(run.folder)
    for deployment in Deployment:
        simulated = deployment_settings(grids, trials, deployment)
        folder = run.folder / PROJECTIONS / deployment
        with closing(start_run(simulated, str(folder), run.manifest.command)) as projection:
            for _ in sweep(projection, simulated, begin=lambda _: None):
                pass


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


# -- reading them ----------------------------------------------------------------------------------


def load_projections(folder: Path) -> Projections | None:
    """Return the projections of a run; None if it has none, or they are unfinished or damaged."""
    rows = _read_deployments(folder)
    if rows is None:
        return None
    cells = _match_cells(folder, rows)
    cores = rows[Deployment.THIS_MACHINE][0].cores
    if not cells or not cores.isdecimal():
        return None
    deltas = {deployment: max(row.delta_s for row in rows[deployment]) for deployment in rows}
    return Projections(cells, int(cores), deltas)


def _read_deployments(folder: Path) -> dict[Deployment, list[Trial]] | None:
    """Return the simulated trials of each deployment; None unless all finished and have some."""
    rows = {}
    for deployment in Deployment:
        path = folder / PROJECTIONS / deployment
        if deployment == Deployment.ZONES and not path.exists():
            continue
        try:
            stored = read_rows(path) if read_manifest(path).finished else []
        except BadInputError:
            return None
        rows[deployment] = [row for row in stored if isinstance(row, Trial)]
    return rows if all(rows.values()) else None


def _match_cells(folder: Path, rows: dict[Deployment, list[Trial]]) -> list[ProjectedCell]:
    """Pair each measured headline cell of a run with its simulated medians."""
    stored = read_manifest(folder).settings
    grid = headline_grid(stored) if stored else None
    if grid is None:
        return []
    # As in the report, an algorithm that ran with several parameters has them in its name
    every_row = read_rows(folder)
    variants = Counter(name for name, _ in {(it.algorithm, it.parameters) for it in every_row})

    def name(algorithm: str, parameters: str) -> str:
        is_one_of_several = parameters and variants[algorithm] > 1
        return f"{algorithm} [{parameters}]" if is_one_of_several else algorithm

    def summarise(trials: Iterable[Trial]) -> dict[CellKey, Latency]:
        named = (replace(it, algorithm=name(it.algorithm, it.parameters)) for it in trials)
        return median_latencies(named)

    measured = summarise(headline_trials(grid, every_row))
    medians = {deployment: summarise(own) for deployment, own in rows.items()}
    cells = []
    for cell in product(starmap(name, list_variants(grid)), sorted(grid.nodes), grid.faults):
        here = measured.get(cell)
        if here is None or not here.median:
            continue
        simulated = {deployment: own.get(cell, Latency()) for deployment, own in medians.items()}
        projected = ProjectedCell(
            *cell,
            measured_s=here.median,
            modelled_s=simulated[Deployment.THIS_MACHINE].median,
            data_centre_s=simulated[Deployment.DATA_CENTRE].median,
            regions_s=simulated[Deployment.REGIONS].median,
            simulated=simulated,
            waits=here.waits,
        )
        cells.append(projected)
    return cells
