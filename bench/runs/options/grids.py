"""Expand the options of a run into grids, in which each option has one value.

Whether the cells of these grids can run is a later question: see `impossible_cells.py`.
"""

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from difflib import get_close_matches
from typing import Final, NamedTuple

import msgspec

from bench.engines.base.interface import Engine, PageSection, Settings
from bench.engines.base.options import Options, name_owners
from bench.engines.base.overlay import has_delays
from bench.errors import BadInputError, reading
from bench.run_options import RUN_OPTIONS, Engines, list_options, name_flag
from bench.runs.engine_registry import (
    DEFAULT_ENGINE,
    get_engine,
    select_engine,
)
from bench.runs.options.fault_plans import check_compatible, check_faults_apply, read_faults
from bench.runs.options.profiles import (
    ADDS_LOSS,
    FEWER_TRIALS,
    PROFILE_KEYS,
    SECTION,
    Table,
    split_first_election,
)
from bench.runs.parse_options import (
    AUTO,
    is_algorithm,
    known_names,
    parse_options,
)
from bench.runs.plan.parameter_sweep import expand_sweeps, names_detector
from bench.runs.plan.value_sweep import expand_options
from bench.trial.faults.catalogue import KINDS
from bench.trial.faults.planner import applicable_kinds
from bench.trial.network.topology import count_nodes
from bench.trial.resolve import is_users_code

# A key that no flag or profile has. It holds unless the user has chosen the detector
ADAPT_DETECTOR: Final = "adapt_detector"
# Another such key: the algorithms that take this table, if the others of the run take another one
ONLY: Final = "only"
# The options that every engine accepts
COMMON_OPTIONS = {ADAPT_DETECTOR, ADDS_LOSS, ONLY, *list_options(Engines.ALL)}
COMMON_OPTIONS |= {name for name, it in RUN_OPTIONS.items() if it.is_ignored_elsewhere}
# Each with an example for the error message
REQUIRED_OPTIONS = {"algorithms": "bully,ring", "nodes": "4,8"}


class Request(NamedTuple):
    """The options of one grid of a profile, which may still have lists of values."""

    profile: str
    options: Table
    typed: Collection[str] = ()  # the options whose values the user insists on
    defaults: Collection[str] = ()  # the conditions that neither a flag nor the profile has set
    measured: Collection[tuple[str, str]] = ()  # such parameters, by algorithm and name


class Draft(NamedTuple):
    """A grid that has yet to be checked, with what its `Request` says about it."""

    grid: Settings
    typed: Collection[str]
    defaults: Collection[str]
    measured: Collection[tuple[str, str]]
    values: dict[str, str]  # of its options, which tell it from the other points of a sweep
    max_trials: Mapping[str, int]  # by algorithm


def expand_requests(requests: Sequence[Request], chosen: bool) -> list[Draft]:
    """Return a draft for each combination of values, and for each engine that it needs.

    Faults that apply to none of the algorithms are dropped, unless the user has `chosen` them.
    """
    drafts = [draft for request in requests for draft in _expand_request(request, chosen)]
    # If no fault applies, this raises the error that says what they apply to
    return drafts or list(_expand_request(requests[0], chosen=True))


def _expand_request(request: Request, chosen: bool) -> Iterator[Draft]:
    profile, options, typed, defaults, measured = request
    for table in split_first_election(options):
        max_trials = table.get(FEWER_TRIALS, {})
        for parsed in _parse_table(table, is_default="detector" in defaults):
            for built in build_grids(parsed, profile, chosen):
                grid = msgspec.structs.replace(built, section=table.get(SECTION, ""))
                values = {name: repr(value) for name, value in parsed.items()} | {"ids": grid.ids}
                yield Draft(grid, typed, defaults, measured, values, max_trials)


def _parse_table(table: Table, is_default: bool) -> Iterator[Options]:
    """Yield the options for each combination of values. `is_default` is about the detector."""
    table = {name: value for name, value in table.items() if name not in PROFILE_KEYS}
    if table.get("detector") == AUTO:
        del table["detector"]  # the engine then chooses one for each fault
    may_adapt = is_default or "detector" not in table
    adds_loss = table.pop(ADDS_LOSS, False)
    only = table.pop(ONLY, None)
    for combination in expand_options(table):
        parsed = parse_options(combination)
        if only:
            parsed[ONLY] = tuple(only)
        parsed[ADAPT_DETECTOR] = may_adapt and not names_detector(parsed.get("param", ()))
        parsed[ADDS_LOSS] = adds_loss
        yield parsed


def build_grids(options: Options, profile: str, chosen: bool) -> list[Settings]:
    """Return the grids of one combination of options.

    Algorithms that one engine cannot run together get separate grids.
    """
    if size := count_nodes(options.get("topology", "")):
        options = {**options, "nodes": (size,)}
    for option, example in REQUIRED_OPTIONS.items():
        if not options.get(option):
            raise BadInputError(f"--{option}: nothing is given; write for example {example}")
    names = options["algorithms"]
    groups = group_names(names, get_engine(options.get("engine", DEFAULT_ENGINE)))
    check_supported(options, names[0], [engine for engine, _ in groups])
    plans = read_faults(options, chosen=chosen or options.get(ADDS_LOSS, False))
    if chosen:
        for plan in options.get("faults", ()):
            check_compatible(plan)
        check_faults_apply(plans, [kind for _, kind in groups])

    assignments = name_owners(options.get("param", ()), names)
    grids = list[Settings]()
    for engine, kind in sorted(groups, key=lambda group: KINDS.index(group[1])):
        fitting = [plan for plan in plans if kind in applicable_kinds(plan)]
        group = [name for name in groups[engine, kind] if name in options.get(ONLY, names)]
        if not fitting or not group:
            continue
        # A parameter that names an algorithm of another group is not for this one
        others = set(names) - set(group)
        own = tuple(it for it in assignments if it.owner not in others)
        given: Options = {
            **options,
            "algorithms": tuple(group),
            "param": own,
            "engine": engine.name,
        }
        for swept in expand_sweeps(given, are_algorithms=kind == "algorithms"):
            grids += engine.make_grids(swept, fitting, profile)
    return grids


def group_names(names: Sequence[str], preferred: Engine) -> dict[tuple[Engine, str], list[str]]:
    """Group the names by the engine that runs them and by their kind."""
    known = known_names(names)
    groups = dict[tuple[Engine, str], list[str]]()
    for name in names:
        if not is_users_code(name) and name not in known:
            near = get_close_matches(name, known, 1)
            if near:
                raise BadInputError(
                    f"--algorithms: no algorithm {name!r}; did you mean {near[0]!r}?"
                )
        with reading("--algorithms"):
            groups.setdefault(select_engine(name, preferred), []).append(name)
    return groups


def check_supported(options: Options, name: str, engines: Iterable[Engine]) -> None:
    """Check that an engine supports each option that differs from its default."""
    understood = COMMON_OPTIONS.union(*(engine.options for engine in engines))
    defaults = Settings(algorithms=(), nodes=())
    usual = msgspec.structs.asdict(defaults)
    usual |= {"ids": (defaults.ids,), "detector": (defaults.detector,), "loss": None}
    for option, value in options.items():
        if option not in understood and value != usual.get(option):
            if option in list_options(Engines.SIMULATOR) and is_algorithm(name):
                raise BadInputError(
                    f"{name_flag(option)}: it applies only to the simulator; add -e simulate"
                )
            raise BadInputError(f"{name_flag(option)}: {name} has no such option; leave it out")


def check_section(grid: Settings) -> None:
    """Refuse a section of the report that would mislabel the trials of a grid."""
    is_simulated = get_engine(grid.engine).repeatable
    is_bare = not is_simulated and not has_delays(grid)
    needs = {
        PageSection.SIMULATION: (is_simulated, 'engine = "simulate"'),
        PageSection.BARE_PIPES: (is_bare, "processes and no latency"),
    }
    for name, (fits, what) in needs.items():
        if grid.section == name and not fits:
            problem = f"section {grid.section!r} is for a grid with {what}"
            raise BadInputError(f"--profile: {problem}; name another section, or none")


def join_grids(grids: Sequence[Settings], project: bool, brief: bool = False) -> Settings:
    """Return the settings of a run with these grids. The switches hold for the whole run."""
    alone = (msgspec.structs.replace(it, also=(), project=False, brief=False) for it in grids)
    first, *others = alone
    return msgspec.structs.replace(first, also=tuple(others), project=project, brief=brief)
