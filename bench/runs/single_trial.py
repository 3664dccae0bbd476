"""Run a single trial, either a new one or a stored one again."""

from collections.abc import Callable, Mapping
from functools import partial
from pathlib import Path
from typing import Any

import msgspec

from bench._support.notices import print_note
from bench._support.shell_commands import format_command
from bench.engines.base.interface import Job, Settings
from bench.engines.base.node_state_history import replay_states
from bench.errors import BadInputError
from bench.runs.engine_registry import get_engine
from bench.runs.options.choose_clocks import choose_clocks, list_clock_notes
from bench.runs.options.graph_checks import check_against_graphs
from bench.runs.options.profile_grids import find_grid_of_fault, list_own_conditions
from bench.runs.options.profiles import read_profile, select_grid
from bench.runs.options.python_objects import register_objects
from bench.runs.options.settings import (
    complete_options,
    make_settings,
    print_notes,
    share_properties,
)
from bench.runs.options.stored_settings import list_untrusted, settings_of
from bench.runs.parse_options import OPTIONS, split_words
from bench.runs.plan.trial_numbering import Schedule, add_conditions
from bench.runs.plan.value_sweep import expand_options
from bench.runs.run_warnings import explain_horizon
from bench.runs.storage.manifest import Manifest
from bench.runs.storage.reader import read_events, read_manifest, read_rows
from bench.runs.unattributed_waits import settle_clocks, warn_of_unattributed_wait
from bench.trial.events import Log
from bench.trial.failure_detector import split_detectors
from bench.trial.faults.spec import read_fault
from bench.trial.labels import MAJORITY
from bench.trial.network.latency import forget_measurements
from bench.trial.row import Row, Trial
from bench.trial.scenario import Scenario
from bench.trial.undeclared_knowledge import warn_of_undeclared


def rerun_trial(
    folder: Path, trial: int, named: str, keep: Callable[[Log], None] | None = None
) -> tuple[Row, Scenario]:
    """Run one trial of a stored run again, and pass its log to `keep`, if that is given.

    Its algorithm must be `named`, unless it is part of the suite.
    """
    row, scenario, log = repeat_with_log(folder, trial, named, wants_log=keep is not None)
    if keep:
        if log is None:
            why = "it is of a real system, or has too many events"
            raise BadInputError(f"--out: trial {trial} has no trace: {why}; leave it out")
        keep(log)
    return row, scenario


def repeat_with_log(
    folder: Path, trial: int, named: str, wants_log: bool = True
) -> tuple[Row, Scenario, Log | None]:
    """Run one trial of a stored run again. A real system or a very long trial has no log."""
    manifest = read_manifest(folder)
    planned = Schedule(_check_settings_for(manifest, trial, named), manifest.as_stored())
    if trial not in planned.numbers and trial not in {row.trial for row in read_rows(folder)}:
        last = len(planned) - 1
        raise BadInputError(f"{folder.name} has no trial {trial}; it has 0 to {last}")
    reason = planned.skip_reason(trial)
    if reason:
        raise BadInputError(reason)
    grid = planned.grid_of(trial)
    scenario = planned.make(trial).scenario
    # The manifest says what delta was, so nothing has to be measured
    only = msgspec.structs.replace(
        grid, algorithms=(scenario.algorithm,), nodes=(scenario.n,), delta="1s", also=()
    )
    job = Job(folder.name, shown=frozenset([trial] if wants_log else []))
    with get_engine(grid.engine).open([only], planned.manifest) as session:
        ((row, _, log),) = session.run(job, planned.pick([trial]))
    add_conditions(row, grid)
    row.cut_shape = planned.shape_of(trial)
    explain_if_broken(row)
    warn_of_unattributed_wait(row)
    return row, scenario, log


def _check_settings_for(manifest: Manifest, trial: int, named: str) -> Settings:
    """Return the stored settings, checked as far as one trial needs them.

    A check loads the algorithms. So if the run has one that is not `named`, only the cell of the
    trial is checked.
    """
    stored = manifest.settings
    if stored is None or not list_untrusted(stored, named):
        return settings_of(manifest, named)
    try:
        schedule = Schedule(stored, {})
        cell = schedule.cell_of(trial)
    except (ValueError, ZeroDivisionError, IndexError):
        return settings_of(manifest, named)  # which refuses the run
    _, grid, n, fault = schedule.blocks[cell.block]
    algorithm = grid.algorithms[cell.algorithm]
    parameters = {name: texts for name, texts in grid.parameters.items() if name == algorithm}
    alone = msgspec.structs.replace(
        grid, algorithms=(algorithm,), nodes=(n,), faults=(fault,), parameters=parameters, also=()
    )
    settings_of(msgspec.structs.replace(manifest, settings=alone), named)
    return stored


def format_trace_command(folder: Path, manifest: Manifest, trial: int, out: object) -> str:
    """Return the command that repeats a trial of a run, and writes its trace to `out`."""
    own = manifest.settings.algorithm_arguments if manifest.settings else ()
    return format_command("replay", folder, trial, *own, "-o", out)


def read_trace(folder: Path, trial: int) -> Log:
    """Read the events of a stored trial."""
    manifest = read_manifest(folder)  # refuses a directory that is not a run
    log = read_events(folder, trial)
    if log.by_majority is None and MAJORITY in manifest.needs.get(log.scenario.algorithm, ()):
        log.by_majority = True
    return log


def choose_cell(profile: Mapping[str, Any]) -> dict[str, Any]:
    """Return the default size and fault: those of a profile, where it has only one."""
    cell = {"nodes": "5", "faults": "none"}
    for option in cell.keys() & profile.keys():
        (expanded,) = expand_options({option: profile[option]})
        if len(OPTIONS[option].parse(expanded[option])) == 1:
            cell[option] = profile[option]
    return cell


def single_trial_settings(options: Mapping[str, Any], profile: str = "") -> Settings:
    """Return the settings of the one trial that the options describe, completed by a profile.

    If a typed profile runs the fault only in a further grid, the trial has the conditions of that
    one. Without one, it is a trial of the `run` with the same options.
    """
    stored = read_profile(profile) if profile else {}
    grid = find_grid_of_fault(stored, options)
    own = ", ".join(list_own_conditions(stored, grid, options))
    if not own:
        return make_single_settings(options, profile, number=0)
    where = f"the profile runs {options['faults']} in [[also]] number {grid}"
    try:
        settings = make_single_settings(options, profile, grid)
    except BadInputError as error:
        settings = make_single_settings(options, profile, number=0)
        print_notes([f"{where} with {own}, but this trial cannot have that: {error}"])
    else:
        print_notes([f"{where}, so this trial has {own}"])
    return settings


def make_single_settings(options: Mapping[str, Any], profile: str, number: int) -> Settings:
    """Return the settings of one trial in the grid `number` of a profile; 0 is its top."""
    stored = select_grid(read_profile(profile), number) if profile else {}
    complete = partial(complete_options, profile=profile, grid=number)
    return _make_checked(options, complete, stored)


def bare_trial_settings(options: Mapping[str, Any]) -> Settings:
    """Return the settings of one trial under no conditions but those of the options."""
    return _make_checked(options, partial(make_settings, profile=""), stored={})


def _make_checked(
    options: Mapping[str, Any],
    complete: Callable[[dict[str, Any]], Settings],
    stored: Mapping[str, Any],
) -> Settings:
    """Complete the options, and refuse them if they describe more than one trial."""
    forget_measurements()
    options = register_objects(options)
    flags = {**choose_cell(stored), "trials": "1", **options}
    asked = share_properties(complete(flags))
    check_against_graphs(asked, options)
    settings = choose_clocks(asked, options)
    notes = list_clock_notes(asked, options)
    options = {**stored, **flags}
    for option, value in options.items():
        if len(expand_options({option: value})) > 1:
            raise BadInputError(f"--{option}: only one trial is shown; give one value")
    for option in ("algorithms", "nodes", "faults"):
        values = set[object]()
        for grid in settings.grids:
            values.update(getattr(grid, option))
        if len(values) != 1:
            raise BadInputError(f"--{option}: only one trial is shown; give one, not {len(values)}")
    if read_fault(settings.faults[0]).is_every_cut:
        raise BadInputError(
            "--faults: only one trial is shown; name its links, as in cut:leader-f1"
        )
    if len(split_detectors(",".join(split_words(options.get("detector", ""))))) > 1:
        raise BadInputError("--detector: only one trial is shown; give one")
    if any(grid.ids != settings.ids for grid in settings.also):
        raise BadInputError("--ids: only one trial is shown; give one arrangement")
    if settings.also:
        raise BadInputError("--param: only one trial is shown; give each parameter one value")
    print_notes(notes)
    return settings


def run_one(options: Mapping[str, Any], profile: str = "") -> tuple[Log, bool]:
    """Run the one trial that the options describe.

    Return its log and whether it violated a safety or liveness property.
    """
    settings = settle_clocks(single_trial_settings(options, profile), options)
    row, log = get_engine(settings.engine).record(settings)
    log.states = replay_states(log)
    notes = row.notes if isinstance(row, Trial) else ""
    for reason in (explain_horizon(row, log.scenario), row.error, notes):
        if reason:
            print_note(reason)
    explain_if_broken(row)
    warn_of_unattributed_wait(row)
    return log, row.is_broken


def explain_if_broken(row: Row) -> None:
    """Warn of what the algorithm of a failed trial may have to declare."""
    if isinstance(row, Trial) and row.is_broken:
        warn_of_undeclared(row.algorithm)
