"""Build validated settings from options and a profile, before anything is written."""

import sys
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from functools import partial
from typing import Any

import msgspec

from bench._support.host.platforms import HAS_FORK, NEEDS_FORK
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
from bench.runs.options.graph_checks import check_against_graphs
from bench.runs.options.grids import ADAPT_DETECTOR, COMMON_OPTIONS, build_grids, join_grids
from bench.runs.options.link_timing import fit_to_links
from bench.runs.options.profile_additions import add_algorithms, leave_out_unfit, takes_added
from bench.runs.options.profile_notes import list_profile_notes
from bench.runs.options.profiles import (
    ADDS_LOSS,
    BRIEF,
    FEWER_TRIALS,
    SECTION,
    Table,
    apply_flags,
    check_known,
    complete_without_profile,
    inherit,
    list_profiles,
    list_usual_parameters,
    read_profile,
    select_grid,
    split_first_election,
    without_also,
)
from bench.runs.options.python_objects import register_objects
from bench.runs.parse_options import (
    is_algorithm,
    known_names,
    parse_options,
    split_words,
)
from bench.runs.plan.divide_grids import drop_repeated_cells, limit_trials
from bench.runs.plan.parameter_sweep import names_detector
from bench.runs.plan.trial_numbering import Schedule
from bench.runs.plan.value_sweep import expand_options
from bench.runs.projection.deployments import check_projectable
from bench.trial.algorithm_names import canonical_spelling
from bench.trial.format_names_and_units import join_names
from bench.trial.network.latency import (
    forget_measurements,
)


def choose_settings(options: dict[str, Any], profile: str, spread: bool = False) -> Settings:
    """Return the settings of a new run, which may be `spread` over a cluster.

    Options that are not given come from the profile.
    """
    check_known(options, "run has been given")
    forget_measurements()
    options = register_objects(options)
    added = load_added_or_warn() if takes_added(options, profile) else []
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
    if profile:
        print_notes(list_profile_notes(profile, options, partial(can_run_fault, options, profile)))
    print_notes(list_clock_notes(asked, options, profile))
    if "param" in options and not profile and settings.profile == "default":
        note_dropped_parameters(settings, options)
    if not HAS_FORK and "engine" not in options:
        print(f"election-bench: using the simulator, because {NEEDS_FORK}", file=sys.stderr)
    return settings


def print_notes(notes: Iterable[str]) -> None:
    for note in notes:
        print(f"election-bench: {note}", file=sys.stderr)


def can_run_fault(options: dict[str, Any], profile: str, fault: str) -> bool:
    """Return whether these options would be accepted with `-f fault`."""
    try:
        apply_profile(options | {"faults": fault}, profile)
    except BadInputError:
        return False
    return True


def note_dropped_parameters(settings: Settings, options: Mapping[str, Any]) -> None:
    """Say which parameters of a run without a profile `--param` has replaced by their defaults."""
    dropped = []
    for usual in list_usual_parameters(options):
        grids = [grid for grid in settings.grids if usual.owner in grid.algorithms]
        if any(usual.name not in grid.parameters.get(usual.owner, ()) for grid in grids):
            dropped.append(str(usual))
    if dropped:
        what = f"without a profile, --param drops the run's usual {join_names(dropped)}"
        hint = "give each as --param to keep it"
        print(f"election-bench: {what}; {hint}", file=sys.stderr)


def complete_options(
    options: dict[str, Any], profile: str, grid: int = 0, added: Sequence[str] = ()
) -> Settings:
    """Return the settings of these options, completed by a profile and fitted to their network."""
    apply = partial(apply_profile, profile=profile, grid=grid, added=added)
    return fit_to_links(options, profile, apply)


def choose_profile(algorithms: str) -> str:
    """Return the default profile: `systems` if a real system is named, else `default`."""
    words = split_words(algorithms)
    known = known_names(words)
    for word in words:
        if word.endswith(".toml"):
            return "systems"
        if canonical_spelling(word, known) in known and not is_algorithm(word):
            return "systems"
    return "default"


def apply_profile(
    options: dict[str, Any], profile: str, grid: int = 0, added: Sequence[str] = ()
) -> Settings:
    """Return the settings of these options, completed by a profile or one of its further grids.

    The `added` algorithms join the profile's own.
    """
    chosen = "faults" in options
    usual = choose_profile(options.get("algorithms", ""))
    if not profile and usual == "default":
        return make_settings(complete_without_profile(options), usual, chosen)
    stored: Table = {"even_phases": True} | select_grid(read_profile(profile or usual), grid)
    if usual == "systems" and choose_profile(stored.get("algorithms", "")) != usual:
        # Real systems take only the sizes, faults and trials of a profile for algorithms
        stored = {name: value for name, value in stored.items() if name in COMMON_OPTIONS}
    if profile in list_profiles() and "detector" not in options:
        stored[ADAPT_DETECTOR] = True  # the user has not chosen that profile's detector
    make = partial(make_settings, profile=profile or usual, chosen=chosen)
    if added and takes_added(options, profile):
        flagged = leave_out_unfit(apply_flags(add_algorithms(stored, added), options), added, make)
    else:
        flagged = apply_flags(stored, options)
    try:
        settings = make(flagged)
    except BadInputError:
        if not flagged["also"]:
            raise
        make(without_also(flagged))  # or else a flag is at fault
        make(apply_flags(stored, {}))  # or else the profile is
        settings = make(flagged | {"also": list(select_possible(flagged["also"], make))})
    return join_grids(drop_repeated_cells(settings.grids), settings.project, settings.brief)


def select_possible(tables: Iterable[Table], make: Callable[[Table], Settings]) -> Iterator[Table]:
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
        print(f"election-bench: a grid of the profile is left out: {reason}", file=sys.stderr)


def make_settings(options: Mapping[str, Any], profile: str, chosen: bool = True) -> Settings:
    """Build settings from options, keyed by long name, each a list or a string.

    `also` may hold more tables of options. Faults that apply to none of the algorithms are dropped,
    unless the user has `chosen` them.
    """
    tables = list[tuple[Options, Mapping[str, int], str]]()
    for own in ({}, *options.get("also", [])):
        for table in split_first_election(inherit(options, own)):
            limits = table.pop(FEWER_TRIALS, {})
            section = table.pop(SECTION, "")
            table.pop(BRIEF, None)  # it holds for the whole run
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
    # In the further grids of a profile, such algorithms are merely left out
    main, _ = limited[0]
    if not get_engine(main.engine).exclusive:
        check_start(main)
    settings = join_grids(grids, shared.get("project", False), options.get(BRIEF, False))
    # This refuses too many trials
    Schedule(settings, {})
    return settings


def parse_table(table: Table) -> Iterator[Options]:
    """Yield the options for each combination of a table's values."""
    table = dict(table)
    is_default = table.pop(ADAPT_DETECTOR, "detector" not in table)
    adds_loss = table.pop(ADDS_LOSS, False)
    for combination in expand_options(table):
        parsed = parse_options(combination)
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
