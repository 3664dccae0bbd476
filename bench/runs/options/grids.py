"""Divide parsed options among the engines, which each build their grids."""

from collections.abc import Iterable, Sequence
from difflib import get_close_matches
from typing import Final

import msgspec

from bench.engines.base.interface import Engine, Settings
from bench.engines.base.options import Options, name_owners
from bench.errors import BadInputError, reading
from bench.run_options import RUN_OPTIONS, Engines, list_options, name_flag
from bench.runs.engine_registry import (
    DEFAULT_ENGINE,
    get_engine,
    select_engine,
)
from bench.runs.options.fault_plans import check_compatible, check_faults_apply, read_faults
from bench.runs.options.profiles import ADDS_LOSS
from bench.runs.parse_options import (
    is_algorithm,
    known_names,
)
from bench.runs.plan.parameter_sweep import expand_sweeps
from bench.trial.faults.catalogue import KINDS
from bench.trial.faults.planner import applicable_kinds
from bench.trial.network.topology import count_nodes
from bench.trial.resolve import is_users_code

# A key that no flag or profile has. By default, it holds for a grid that names no detector
ADAPT_DETECTOR: Final = "adapt_detector"
# Another such key: the algorithms that take this table, if the others of the run take another one
ONLY: Final = "only"
# The options that every engine accepts
COMMON_OPTIONS = {ADAPT_DETECTOR, ADDS_LOSS, ONLY, *list_options(Engines.ALL)}
COMMON_OPTIONS |= {name for name, it in RUN_OPTIONS.items() if it.is_ignored_elsewhere}
# Each with an example for the error message
REQUIRED_OPTIONS = {"algorithms": "bully,ring", "nodes": "4,8"}


def build_grids(options: Options, profile: str, chosen: bool) -> list[Settings]:
    """Return the grids of a run.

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


def join_grids(grids: Sequence[Settings], project: bool, brief: bool = False) -> Settings:
    """Return the settings of a run with these grids. The switches hold for the whole run."""
    alone = (msgspec.structs.replace(it, also=(), project=False, brief=False) for it in grids)
    first, *others = alone
    return msgspec.structs.replace(first, also=tuple(others), project=project, brief=brief)
