"""Run the trials of a grid of scenarios and store their rows."""

import platform
from collections.abc import Callable, Iterable, Iterator
from contextlib import ExitStack, closing, contextmanager, suppress
from typing import TYPE_CHECKING, NamedTuple

from bench._support.host.other_load import OtherLoad
from bench.engines.base.interface import Engine, Job, Planned, Session, Settings
from bench.engines.simulate.undeclared_values import warn_of_changed_values
from bench.errors import ElectionBenchError
from bench.runs.clock_check import check_clock
from bench.runs.engine_registry import check_distributable, get_engine
from bench.runs.plan.cut_examples import CutExamples
from bench.runs.plan.median_trials import MedianTrials
from bench.runs.plan.shuffled_rounds import ROUNDS, round_of, shuffle
from bench.runs.plan.time_budget import TimeBudget
from bench.runs.plan.trial_numbering import Schedule, add_conditions
from bench.runs.projection.deployments import plan_projections, remove_projections
from bench.runs.start_or_resume import record_environment, stable_host_name, start_run
from bench.runs.storage.reader import read_rows, stored_events
from bench.runs.storage.writer import Run
from bench.runs.unattributed_waits import warn_of_unattributed_wait
from bench.trial.row import Row, Trial

if TYPE_CHECKING:
    from bench.engines.base.run_on_dask import Cluster


class EngineBatch(NamedTuple):
    """The trials of a run that one engine runs."""

    session: Session
    planned: Schedule
    traced: frozenset[int]  # the trials whose events are stored, besides those of `choosers`
    choosers: tuple[MedianTrials, CutExamples]  # of trials that stand out only once others have run
    in_rounds: bool  # whether they are shuffled, because their times depend on this machine


def sweep(  # noqa: PLR0913 (the last four are optional)
    run: Run,
    settings: Settings,
    begin: Callable[[Schedule], None],
    cluster: "Cluster | None" = None,
    budget: TimeBudget | None = None,
    plan: Callable[[list[Schedule]], None] = lambda _: None,
    end: Callable[[], None] = lambda: None,
) -> Iterator[tuple[Planned, Row]]:
    """Run the missing trials of a run, and yield each with its row once it is stored.

    Parameters:
        run: where the rows are stored.
        settings: those of the run.
        begin: called with each batch of trials before it runs, after calibration.
        cluster: runs the trials on its machines instead of this one.
        budget: how long to continue; without one, until no trial is missing.
        plan: called once with the missing trials of each engine, before any runs.
        end: called after the last trial, to stop any work that would disturb the clock's check.
    """
    run.manifest.finished = False
    run.manifest.trials = None
    run.manifest.skipped = []
    run.manifest.cluster = cluster.address if cluster else None
    run.manifest.not_applicable = Schedule(settings, {}).list_exclusions()
    batches = list[EngineBatch]()
    # The load is read last, since the CPU time of a node is ours only once it has ended
    with recording_load(run, batches), ExitStack() as engines:
        for engine, grids in group_by_engine(settings).items():
            session = engines.enter_context(engine.open(grids, run.manifest.as_stored(), cluster))
            planned, traced = plan_batch(run, settings, engine, session, budget)
            is_host_per_cell = cluster is not None and not engine.spans_hosts
            # Real systems start anew for each trial
            in_rounds = not (engine.repeatable or engine.exclusive or is_host_per_cell)
            if in_rounds:
                run.manifest.order = {"seed": settings.seed, "rounds": ROUNDS}
            if planned:
                choosers = start_choosers(run, planned, engine, has_medians=bool(traced))
                batches.append(EngineBatch(session, planned, traced, choosers, in_rounds))
        if run.done:
            run.manifest.continued += 1
        run.write_manifest()
        plan([batch.planned.without(run.done) for batch in batches])

        # The trials per cell after each turn. Without a time budget there is one turn
        turns: Iterable[int] = (0,)
        if budget and batches:
            fewest = min(batch.planned.min_done_per_cell(run.done) for batch in batches)
            turns = budget.take_turns(fewest)
        for each in turns:
            for batch in batches:
                missing = batch.planned.fill_up(each, run.done) if budget else batch.planned
                if batch.in_rounds:
                    missing = shuffle(missing, settings.seed)
                begin(missing)
                yield from run_batch(run, batch, missing)
        store_chosen_trials(run, batches)
        end()
        if cluster is None and budget is None:
            store_clock_check(run, batches)
    run.finish()


@contextmanager
def recording_load(run: Run, batches: list[EngineBatch]) -> Iterator[None]:
    """Store the load of other programs in the manifest, also if the run is interrupted."""
    other_load = OtherLoad()
    try:
        yield
    finally:
        if run.manifest.cluster is None and any(batch.in_rounds for batch in batches):
            loads = (other_load.read(), run.manifest.other_load)  # a resumed run has its own
            run.manifest.other_load = max((it for it in loads if it is not None), default=None)
            with suppress(ElectionBenchError, OSError):  # it must not hide why the run ended
                run.write_manifest()


def store_clock_check(run: Run, batches: Iterable[EngineBatch]) -> None:
    """Repeat a few virtual trials on the wall clock, if their grids ask for that."""
    for batch in batches:
        schedule = batch.planned
        if any(schedule.grid_of(first).check_clock for first in schedule.count_cells()):
            run.manifest.clock_check = check_clock(batch.session, schedule, read_rows(run.folder))


def run_batch(run: Run, batch: EngineBatch, missing: Schedule) -> Iterator[tuple[Planned, Row]]:
    """Run some trials of a batch, and yield each with its row once it is stored."""
    here = platform.node()
    home = stable_host_name(run.manifest.machine)
    job = Job(run.folder.name, batch.traced.union(*(it.held for it in batch.choosers)))
    for row, kinds, log in batch.session.run(job, missing):
        if row.host == here:
            row.host = home
        add_conditions(row, missing.grid_of(row.trial))
        if batch.in_rounds and isinstance(row, Trial):
            row.round = round_of(missing, row.trial)
        planned = missing.make(row.trial)
        row.cut_shape = planned.shape
        for chooser in batch.choosers:
            chooser.note(row, log)
        is_stored = row.trial in batch.traced or row.is_evidence
        run.append(row, kinds, log if is_stored else None)
        warn_of_changed_values(planned.scenario, row)
        warn_of_unattributed_wait(row)
        yield planned, row


def store_chosen_trials(run: Run, batches: Iterable[EngineBatch]) -> None:
    """Store the events of the median trials and of the examples. A simulation repeats them."""
    # `tune` continues its run several times, and mostly chooses the same trials again
    stored = set(stored_events(run.folder))
    for session, planned, _, choosers, _ in batches:
        for chooser in choosers:
            chosen = [trial for trial in chooser.choose() if trial not in stored]
            logs = [chooser.get_log(trial) for trial in chosen]
            if chosen and chooser.is_repeatable:
                job = Job(run.folder.name, frozenset(chosen))
                logs = [log for _, _, log in session.run(job, planned.pick(chosen))]
            for log in filter(None, logs):
                run.store_events(log)


def start_choosers(
    run: Run, planned: Schedule, engine: Engine, has_medians: bool
) -> tuple[MedianTrials, CutExamples]:
    """Return what chooses an engine's trials to store. It knows those that have already run."""
    whole = Schedule(planned.settings, run.manifest.as_stored()).select(engine.name)
    medians = MedianTrials(whole if has_medians else whole.pick([]), engine.repeatable)
    examples = CutExamples(planned, engine.repeatable)
    for row in read_rows(run.folder) if run.done else ():
        if row.engine == engine.name:
            medians.note(row, None)
            examples.note(row, None)
    return medians, examples


def plan_batch(
    run: Run,
    settings: Settings,
    engine: Engine,
    session: Session,
    budget: TimeBudget | None,
) -> tuple[Schedule, frozenset[int]]:
    """Calibrate an engine, and plan its trials with what it measured, and which are traced."""
    record_environment(run)
    run.manifest.add_measured(session.measure())
    planned = Schedule(settings, run.manifest.as_stored()).select(engine.name)
    # A simulation that only accompanies measured trials stores no events: there would be hundreds
    is_companion = engine.repeatable and engine.name != settings.engine
    traced = frozenset[int]() if is_companion else planned.choose_traced()
    # With a time budget, each turn leaves out what is done
    if budget is None:
        planned = planned.without(run.done)
    planned, skipped = planned.split_runnable()
    run.manifest.skipped += sorted(skipped)
    return planned, traced


def group_by_engine(settings: Settings) -> dict[Engine, list[Settings]]:
    """Group the grids of a run by their engine."""
    groups = dict[Engine, list[Settings]]()
    for grid in settings.grids:
        groups.setdefault(get_engine(grid.engine), []).append(grid)
    return groups


def join_cluster(address: str, settings: Settings) -> "Cluster":
    """Connect to a Dask scheduler, and check that its workers can run the trials."""
    from bench.engines.base.run_on_dask import Cluster

    check_distributable(settings)  # a resumed run was not chosen now
    cluster = Cluster(address, settings.names)
    # Opening an engine checks the machines of the cluster
    for engine, grids in group_by_engine(settings).items():
        with engine.open(grids, {}, cluster):
            pass
    return cluster


def store_projections(run: Run, settings: Settings) -> None:
    """Simulate the headline cells of a finished run, replacing any earlier projections."""
    planned = plan_projections(run, settings)
    if planned:
        remove_projections(run.folder)
    for folder, simulated in planned.items():
        with closing(start_run(simulated, str(folder), run.manifest.command)) as projection:
            for _ in sweep(projection, simulated, begin=lambda _: None):
                pass
