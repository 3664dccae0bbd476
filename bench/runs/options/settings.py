"""Build validated settings from options and a profile, before anything is written.

`resolve_settings` takes these steps, each once:

1. Combine the flags, the profile and the default conditions (`combine.py`).
2. Expand every list of values into grids of cells (`grids.py`).
3. Ask each cell why it cannot run, and then leave it out or refuse it (`impossible_cells.py`).
4. Let the default links, δ and heartbeats give way to the other options (`give_way.py`).
5. Give each cell its number of trials, and join the grids.
"""

from collections.abc import Iterable, Mapping, Sequence
from functools import partial
from typing import Any, NamedTuple

from bench._support.host.platforms import HAS_FORK, NEEDS_FORK
from bench._support.notices import print_note
from bench.engines.base.grid_properties import add_declared
from bench.engines.base.interface import Settings
from bench.engines.base.validate_grid import check_start
from bench.errors import BadInputError, reading
from bench.runs.added_algorithms import load_added_or_warn
from bench.runs.engine_registry import check_distributable, check_local, get_engine
from bench.runs.options.choose_clocks import choose_clocks, list_clock_notes
from bench.runs.options.combine import choose_profile, combine
from bench.runs.options.default_conditions import DEFAULT_CONDITIONS
from bench.runs.options.give_way import fit_defaults
from bench.runs.options.graph_checks import check_against_graphs
from bench.runs.options.grids import Draft, Request, check_section, expand_requests, join_grids
from bench.runs.options.impossible_cells import check_grid, drop_impossible
from bench.runs.options.profile_additions import takes_added
from bench.runs.options.profile_notes import list_profile_notes
from bench.runs.options.profiles import BRIEF, Table, asks_one_question, check_known, inherit
from bench.runs.options.python_objects import register_objects
from bench.runs.plan.divide_grids import drop_repeated_cells, limit_trials
from bench.runs.plan.trial_numbering import Schedule
from bench.runs.projection.deployments import check_projectable
from bench.trial.network.latency import forget_measurements


class Resolution(NamedTuple):
    """The settings of a run, and a line for each way in which they differ from the usual ones."""

    settings: Settings
    notes: list[str]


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
    print_notes(list_clock_notes(asked, options))
    if not HAS_FORK and "engine" not in options:
        print_note(f"using the simulator, because {NEEDS_FORK}")
    return settings


def print_notes(notes: Iterable[str]) -> None:
    for note in notes:
        print_note(note)


def can_run_fault(options: dict[str, Any], profile: str, fault: str) -> bool:
    """Return whether these options would be accepted with `-f fault`."""
    try:
        resolve_settings(options | {"faults": fault}, profile)
    except BadInputError:
        return False
    return True


def complete_options(
    options: dict[str, Any], profile: str, grid: int = 0, added: Sequence[str] = ()
) -> Settings:
    """Return the settings of `resolve_settings`, and print its notes."""
    settings, notes = resolve_settings(options, profile, grid, added)
    print_notes(notes)
    return settings


def resolve_settings(
    flags: Mapping[str, Any],
    profile: str,
    grid: int = 0,
    added: Sequence[str] = (),
    conditions: Table = DEFAULT_CONDITIONS,
) -> Resolution:
    """Complete the flags with a profile, or with its further `grid`, and the default `conditions`.

    The `added` algorithms join the profile's own.
    """
    requests = combine(flags, profile, grid, added, conditions)
    drafts = expand_requests(requests, chosen="faults" in flags)
    drafts, left_out = drop_impossible(drafts)
    drafts, changed = fit_defaults(drafts, has_typed_latency="latency" in flags)
    for draft in drafts:
        # A parameter in real units can only be checked once δ is final
        get_engine(draft.grid.engine).check_parameters(draft.grid)
    grids = drop_repeated_cells(_limit_trials(drafts))
    is_brief = requests[0].options.get(BRIEF, False) and not asks_one_question(flags)
    return Resolution(_join_checked(grids, is_brief), [*left_out, *changed])


def make_settings(options: Mapping[str, Any], profile: str, chosen: bool = True) -> Settings:
    """Build settings from exactly these options, without a profile's or the default conditions.

    The options are keyed by long name, and `also` may hold more tables of them. Faults that apply
    to none of the algorithms are dropped, unless the user has `chosen` them.
    """
    requests = [Request(profile, inherit(options, own)) for own in ({}, *options.get("also", []))]
    drafts = expand_requests(requests, chosen)
    for draft in drafts:
        check_grid(draft.grid)
    return _join_checked(_limit_trials(drafts), options.get(BRIEF, False))


def _limit_trials(drafts: Iterable[Draft]) -> list[Settings]:
    return [grid for draft in drafts for grid in limit_trials(draft.grid, draft.max_trials)]


def _join_checked(grids: Sequence[Settings], is_brief: bool) -> Settings:
    """Return the settings of a run with these grids, if it has trials and not too many."""
    for grid in grids:
        check_section(grid)
    # In the further grids of a profile, such algorithms are merely left out
    main = grids[0]
    if not get_engine(main.engine).exclusive:
        check_start(main)
    settings = join_grids(grids, main.project, is_brief)
    # This refuses too many trials
    Schedule(settings, {})
    return settings


def share_properties(settings: Settings) -> Settings:
    """Give each grid of a new run the node properties that any of its algorithms declares."""
    grids = settings.grids
    own = [grid for grid in grids if "properties" in get_engine(grid.engine).options]
    algorithms = list(dict.fromkeys(name for grid in own for name in grid.algorithms))
    engines = {grid.engine for grid in own}
    with reading("--property"):
        shared = [add_declared(it, algorithms) if it.engine in engines else it for it in grids]
    return join_grids(shared, settings.project, settings.brief)
