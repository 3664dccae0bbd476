"""Build validated settings from options and a profile, before anything is written."""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from functools import partial
from typing import Any

import msgspec

from bench._support.host.platforms import HAS_FORK, NEEDS_FORK
from bench._support.notices import discarding_notes, print_note
from bench.engines.base.grid_properties import add_declared
from bench.engines.base.interface import PageSection, Settings
from bench.engines.base.options import Options
from bench.engines.base.overlay import has_delays
from bench.engines.base.validate_grid import check_start
from bench.errors import BadInputError, reading
from bench.runs.added_algorithms import load_added_or_warn
from bench.runs.engine_registry import (
    check_distributable,
    check_local,
    get_engine,
)
from bench.runs.options.choose_clocks import choose_clocks, list_clock_notes
from bench.runs.options.give_way import describe_shrinking, drop_impossible_sizes, shrink_defaults
from bench.runs.options.graph_checks import check_against_graphs
from bench.runs.options.grids import ADAPT_DETECTOR, ONLY, build_grids, join_grids
from bench.runs.options.link_timing import fit_to_links
from bench.runs.options.measured_values import add_measured_values
from bench.runs.options.profile_additions import add_algorithms, leave_out_unfit, takes_added
from bench.runs.options.profile_choice import Part, choose_profile, list_parts, read_stored
from bench.runs.options.profile_notes import list_profile_notes
from bench.runs.options.profiles import (
    ADDS_LOSS,
    BRIEF,
    FEWER_TRIALS,
    GIVES_WAY,
    MEASURED_VALUES,
    SECTION,
    WHOLE_RUN_KEYS,
    Table,
    apply_flags,
    asks_one_question,
    check_known,
    inherit,
    split_first_election,
    without_also,
)
from bench.runs.options.python_objects import register_objects
from bench.runs.parse_options import (
    parse_assignments,
    parse_options,
)
from bench.runs.plan.divide_grids import drop_repeated_cells, limit_trials
from bench.runs.plan.parameter_sweep import names_detector
from bench.runs.plan.trial_numbering import Schedule
from bench.runs.plan.value_sweep import expand_options
from bench.runs.projection.deployments import check_projectable
from bench.trial.network.latency import (
    forget_measurements,
)


def choose_settings(options: dict[str, Any], profile: str, spread: bool = False) -> Settings:
    """Return the settings of a new run, which may be `spread` over a cluster.

    Options that are not given come from the `profile`, which is empty if the user has typed none.
    """
    check_known(options, "run has been given")
    forget_measurements()
    options = register_objects(options)
    added = load_added_or_warn() if takes_added(options, choose_profile(options, profile)) else []
    asked = share_properties(complete_options(options, profile, added=added))
    check_against_graphs(asked, options)
    settings = choose_clocks(asked, options)
    if spread:
        # Report what can never work before what is merely not installed
        check_distributable(settings)
    else:
        check_local(settings)
    if settings.project and "project" in options:
        check_projectable(settings)
    Schedule(settings, {}).check_possible()
    print_notes(list_profile_notes(profile, options, partial(can_run_fault, options, profile)))
    print_notes(list_clock_notes(asked, options, profile))
    if not HAS_FORK and "engine" not in options:
        print_note(f"using the simulator, because {NEEDS_FORK}")
    return settings


def print_notes(notes: Iterable[str]) -> None:
    for note in notes:
        print_note(note)


def can_run_fault(options: dict[str, Any], profile: str, fault: str) -> bool:
    """Return whether these options would be accepted with `-f fault`."""
    try:
        apply_profile(options | {"faults": fault}, profile)
    except BadInputError:
        return False
    return True


def complete_options(
    options: dict[str, Any], profile: str, grid: int = 0, added: Sequence[str] = ()
) -> Settings:
    """Return the settings of these options, completed by a profile and fitted to each other."""
    apply = partial(apply_profile, profile=profile, grid=grid, added=added)

    def try_out(flags: dict[str, Any], shrunk: Table) -> Settings:
        # Its notes would repeat those of the run
        with discarding_notes():
            return apply(flags, shrunk=shrunk)

    top = read_stored(options, profile, grid)
    shrunk = shrink_defaults(top, options, added, partial(try_out, options))
    asked = apply(options, shrunk=shrunk)
    remake = partial(try_out, shrunk=shrunk)
    settings = fit_to_links(asked, options, remake, top.get(GIVES_WAY, False))
    print_notes(filter(None, [describe_shrinking(top, options, shrunk, settings)]))
    return settings


def apply_profile(
    options: dict[str, Any],
    profile: str,
    grid: int = 0,
    added: Sequence[str] = (),
    shrunk: Table | None = None,
) -> Settings:
    """Return the settings of these options, completed by a profile or one of its further grids.

    The `added` algorithms join the profile's own, and the `shrunk` values replace its own.
    """
    stored = read_stored(options, profile, grid) | (shrunk or {})
    parts = list_parts(options, profile, stored)
    grids = [it for part in parts for it in apply_part(options, part, added)]
    is_brief = parts[0].stored.get(BRIEF, False) and not asks_one_question(options)
    return join_checked(drop_repeated_cells(grids), is_brief)


def apply_part(options: dict[str, Any], part: Part, added: Sequence[str]) -> list[Settings]:
    """Return the grids of one part of a run, without the further ones that the flags rule out."""

    def make(flagged: Table) -> list[Settings]:
        measured = add_measured_values(flagged, parse_assignments(options.get("param", ())))
        return make_grids(measured, part.name, chosen="faults" in options)

    if added and takes_added(options, part.name):
        extended = add_algorithms(part.stored, added)
        flagged = leave_out_unfit(apply_flags(extended, options), added, make)
    else:
        flagged = apply_flags(part.stored, options)
    with suppress(BadInputError):
        return make(flagged)
    if part.stored.get(GIVES_WAY) and "nodes" not in options:
        flagged = drop_impossible_sizes(flagged, make)
    try:
        return make(flagged)
    except BadInputError:
        if not flagged["also"]:
            raise
        make(without_also(flagged))  # or else a flag is at fault
        make(apply_flags(part.stored, {}))  # or else the profile is
        return make(flagged | {"also": list(select_possible(flagged["also"], make))})


def select_possible(tables: Iterable[Table], make: Callable[[Table], object]) -> Iterator[Table]:
    """Yield the further grids that the flags leave possible, and say why any other is left out."""
    reasons = []
    for table in tables:
        try:
            make(table)
        except BadInputError as error:
            reasons.append(str(error).partition("; ")[0])
        else:
            yield table
    for reason in dict.fromkeys(reasons):
        print_note(f"a grid of the profile is left out: {reason}")


def make_settings(options: Mapping[str, Any], profile: str, chosen: bool = True) -> Settings:
    """Build settings from options, keyed by long name, each a list or a string.

    `also` may hold more tables of options. Faults that apply to none of the algorithms are dropped,
    unless the user has `chosen` them.
    """
    return join_checked(make_grids(options, profile, chosen), options.get(BRIEF, False))


def make_grids(options: Mapping[str, Any], profile: str, chosen: bool) -> list[Settings]:
    """Build the grids of `make_settings`."""
    tables = list[tuple[Options, Mapping[str, int], str]]()
    for own in ({}, *options.get("also", [])):
        for table in split_first_election(inherit(options, own)):
            limits = table.pop(FEWER_TRIALS, {})
            section = table.pop(SECTION, "")
            for key in (*WHOLE_RUN_KEYS, MEASURED_VALUES):  # these have had their effect
                table.pop(key, None)
            tables += [(parsed, limits, section) for parsed in parse_table(table)]
    shared, _, _ = tables[0]
    limited = []
    for parsed, limits, section in tables:
        for grid in build_grids(parsed, profile, chosen):
            limited.append((name_section(grid, section), limits))
    grids = [part for grid, limits in limited for part in limit_trials(grid, limits)]
    if not grids:
        # This raises the error that says what the faults apply to
        build_grids(shared, profile, chosen=True)
    return grids


def join_checked(grids: Sequence[Settings], is_brief: bool) -> Settings:
    """Return the settings of a run with these grids, if it has trials and not too many."""
    # In the further grids of a profile, such algorithms are merely left out
    main = grids[0]
    if not get_engine(main.engine).exclusive:
        check_start(main)
    settings = join_grids(grids, main.project, is_brief)
    # This refuses too many trials
    Schedule(settings, {})
    return settings


def parse_table(table: Table) -> Iterator[Options]:
    """Yield the options for each combination of a table's values."""
    table = dict(table)
    is_default = table.pop(ADAPT_DETECTOR, "detector" not in table)
    adds_loss = table.pop(ADDS_LOSS, False)
    only = table.pop(ONLY, None)
    for combination in expand_options(table):
        parsed = parse_options(combination)
        if only:
            parsed[ONLY] = tuple(only)
        parsed[ADAPT_DETECTOR] = is_default and not names_detector(parsed.get("param", ()))
        parsed[ADDS_LOSS] = adds_loss
        yield parsed


def name_section(grid: Settings, section: str) -> Settings:
    """Return a grid with its section of the report, unless that would mislabel its trials."""
    is_simulated = get_engine(grid.engine).repeatable
    is_bare = not is_simulated and not has_delays(grid)
    needs = {
        PageSection.SIMULATION: (is_simulated, 'engine = "simulate"'),
        PageSection.BARE_PIPES: (is_bare, "processes and no latency"),
    }
    for name, (fits, what) in needs.items():
        if section == name and not fits:
            problem = f"section {section!r} is for a grid with {what}"
            raise BadInputError(f"--profile: {problem}; name another section, or none")
    return msgspec.structs.replace(grid, section=section)


def share_properties(settings: Settings) -> Settings:
    """Give each grid of a new run the node properties that any of its algorithms declares."""
    grids = settings.grids
    own = [grid for grid in grids if "properties" in get_engine(grid.engine).options]
    algorithms = list(dict.fromkeys(name for grid in own for name in grid.algorithms))
    engines = {grid.engine for grid in own}
    with reading("--property"):
        shared = [add_declared(it, algorithms) if it.engine in engines else it for it in grids]
    return join_grids(shared, settings.project, settings.brief)
