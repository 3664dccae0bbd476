"""Project the election latency that a run measured onto clusters with a machine for each node.

On one machine, latency is mostly time spent waiting for a core. So a run with `--project`
fits CPU costs to its own trials, and simulates its headline cells again for each `Deployment`.
Each simulation is an ordinary run in the directory `projections`, apart from the measured rows.
"""

import math
from collections import Counter, defaultdict
from collections.abc import Iterable, Mapping, Sequence
from itertools import product, starmap
from pathlib import Path
from statistics import median
from typing import TYPE_CHECKING, NamedTuple

from msgspec.structs import replace

from bench._support.stats import median_interval_rank
from bench.errors import BadInputError
from bench.runs.projection.deployments import (
    MATRICES,
    PROJECTIONS,
    Deployment,
    headline_grid,
    headline_trials,
    list_variants,
)
from bench.runs.storage.reader import read_manifest, read_rows
from bench.trial.faults.spec import read_fault
from bench.trial.row import Trial

if TYPE_CHECKING:
    import pandas as pd

MAX_MEDIAN_ERROR = 0.25  # beyond this, a report warns of the model
MIN_TRIALS = 5  # of a cell, for an interval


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
    simulated: Mapping[Deployment, Latency] = {}  # in each deployment, with intervals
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


def median_latencies(rows: Iterable[Trial]) -> dict[CellKey, Latency]:
    """Return the election latency of each cell, whatever its link delays."""
    cells = defaultdict[CellKey, list[tuple[float, bool]]](list)
    for row in rows:
        if row.is_elected and row.elect_s is not None and row.agree_s is not None:
            fault = "leader-crash" if read_fault(row.fault).node_faults else "none"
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
    faults = list(dict.fromkeys(read_fault(text).key for text in grid.faults))
    for cell in product(starmap(name, list_variants(grid)), sorted(grid.nodes), faults):
        here = measured.get(cell)
        if here is None or not here.median:
            continue
        simulated = {deployment: own.get(cell, Latency()) for deployment, own in medians.items()}
        projected = ProjectedCell(
            *cell,
            measured_s=here.median,
            modelled_s=simulated[Deployment.THIS_MACHINE].median,
            simulated=simulated,
            waits=here.waits,
        )
        cells.append(projected)
    return cells
