"""Find the CPU costs for a simulated run with `--cores`: in a stored run, or by calibration."""

from msgspec.structs import replace

from bench._support.host.platforms import HAS_FORK, NEEDS_FORK
from bench._support.notices import print_note
from bench.engines.base.interface import Job, Settings
from bench.engines.simulate.cpu_scheduler import FittedCosts
from bench.errors import BadInputError
from bench.runs.engine_registry import get_engine
from bench.runs.plan.trial_numbering import Schedule
from bench.runs.projection.fit_costs import fit_costs, is_usable
from bench.runs.storage.reader import find_run, read_manifest, read_rows
from bench.trial.network.graph_families import GRAPHS
from bench.trial.row import Row, Trial

# One algorithm alone cannot tell the four costs apart. These have many wake-ups, many messages
# and long messages
REFERENCE_ALGORITHMS = ("chang_roberts", "lamport", "ring")
REFERENCE_SIZES = (4, 16, 32)
CALIBRATION_TRIALS = 5
# In a broadcast of 60 bytes to 63 peers over a veth pair, TCP took 6 to 10 µs of CPU time to send a
# message and 2 to 3 µs to receive it [measured on two machines]. These are the higher values, less
# the 1 µs to write to a pipe, which the fitted costs include
TCP_COSTS = {"tcp_send_s": 9e-6, "tcp_receive_s": 3e-6}


def find_costs(settings: Settings) -> list[FittedCosts]:
    """Return the costs of the algorithms in every grid that has `cores`.

    Raises:
        BadInputError: if an algorithm has no trial on real processes to fit its costs to.
    """
    grids = [grid for grid in settings.grids if grid.cores]
    sources = {grid.costs for grid in grids}
    if not sources:
        return []
    if len(sources) > 1:
        raise BadInputError("--costs: the grids of a run must all name the same run, or none")
    source = sources.pop()
    rows = choose_rows(source, grids) if source else calibrate(grids)
    fitted = fit_costs(rows)
    names = [name for grid in grids for name in grid.algorithms]
    for name in names:
        if all(costs.algorithm != name for costs in fitted):
            raise BadInputError(explain_missing(name, source))
    needed = [it for it in fitted if it.algorithm in names]
    # The CPU time of trials across hosts includes that of TCP
    if any(isinstance(row, Trial) and row.clock_error_s is not None for row in rows):
        return needed
    return [replace(it, costs=replace(it.costs, **TCP_COSTS)) for it in needed]


def choose_rows(source: str, grids: list[Settings]) -> list[Row]:
    """Return the rows of the run that `--costs` names, or better ones if its links were delayed.

    Holding messages back doubles the CPU time of an election, as in a run of the default profile.
    """
    rows = read_measured(source)
    undelayed: list[Row] = [replace(it, link_delay="") for it in rows if isinstance(it, Trial)]
    if any(map(is_usable, rows)) or not any(map(is_usable, undelayed)):
        return rows
    outcome = "calibrated here" if HAS_FORK else "those of its delayed links, which are too high"
    problem = f"--costs: {source!r} has no trial on bare pipes"
    print_note(f"{problem}, so the costs are {outcome}")
    return calibrate(grids) if HAS_FORK else undelayed


def explain_missing(algorithm: str, source: str) -> str:
    """Return the error message for an algorithm that has no costs."""
    if not source:
        cause = f"{algorithm} elected no leader on real processes, so its CPU time is unknown"
        return f"--cores: {cause}; run it without --cores to see why"
    wanted = f"fault-free or leader-crash trial of {algorithm} on real processes"
    return f"--costs: {source!r} has no {wanted}; leave --costs out to calibrate"


def read_measured(source: str) -> list[Row]:
    """Return the rows of the run that `--costs` names."""
    folder = find_run(source)
    try:
        read_manifest(folder)
        return list(read_rows(folder))
    except BadInputError as error:
        raise BadInputError(f"--costs: {error}") from None


def calibrate(grids: list[Settings]) -> list[Row]:
    """Run a few fault-free elections of the grids' algorithms on real processes."""
    if not HAS_FORK:
        raise BadInputError(f"--cores: {NEEDS_FORK}; add --costs RUN with a run on bare pipes")
    engine = get_engine("processes")
    reference = calibration_grid(Settings(algorithms=REFERENCE_ALGORITHMS, nodes=REFERENCE_SIZES))
    settings = replace(reference, also=tuple(map(calibration_grid, grids)))
    with engine.open(settings.grids, {}) as session:
        finished = session.run(Job("calibration", shown=frozenset()), Schedule(settings, {}))
        return [row for row, _, _ in finished]


def calibration_grid(grid: Settings) -> Settings:
    """Return the fault-free elections that calibrate a grid; larger sizes use the largest here."""
    sizes = {min(n, max(REFERENCE_SIZES)) for n in grid.nodes}
    has_sizes = grid.topology in GRAPHS or sizes == set(grid.nodes)
    return Settings(
        algorithms=grid.algorithms,
        nodes=tuple(sorted(sizes)),
        faults=("none",),
        trials=CALIBRATION_TRIALS,
        topology=grid.topology if has_sizes else "grid",
        parameters=grid.parameters,
        delta="50ms",
        horizon="5s",
    )
