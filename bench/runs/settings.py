"""Build validated settings from options and a profile, before anything is written."""

import os
import sys
from collections.abc import Collection, Iterable, Mapping, Sequence
from contextlib import suppress
from difflib import get_close_matches
from pathlib import Path
from typing import Any

import msgspec

import bench.services as services
from algorithms import ALGORITHMS
from bench._support.host.platforms import HAS_FORK, NEEDS_FORK
from bench._support.shell_commands import format_arguments, format_command
from bench._support.text_files import expand_home, read_toml
from bench.engines.base.interface import OVERVIEW_PROFILES, Engine, Settings
from bench.engines.base.parse_run_options import (
    OPTIONS,
    Options,
    canonical_name,
    canonical_names,
    canonical_spelling,
    parse_assignments,
    parse_options,
    read_algorithms,
    split_words,
)
from bench.engines.base.validate_grid import check_start
from bench.errors import BadInputError, LoadError, reading
from bench.runs.engine_registry import (
    DEFAULT_ENGINE,
    ENGINES,
    check_distributable,
    check_local,
    get_engine,
    select_engine,
)
from bench.runs.plan.parameter_sweep import expand_sweeps, has_values
from bench.runs.plan.trial_numbering import Schedule
from bench.runs.plan.value_sweep import expand_options
from bench.runs.project_cluster_latency import check_projectable
from bench.runs.storage.manifest import Manifest
from bench.trial.faults import (
    KINDS,
    Fault,
    Faults,
    applicable_kinds,
    format_joined,
    parse_fault,
    parse_faults,
)
from bench.trial.ids_initiators_seed import EXTREMES
from bench.trial.loader.resolve import is_users_code
from bench.trial.network.latency import (
    forget_measurements,
    measured_network,
    read_matrix,
    use_measurements,
)

# The options that every engine supports
COMMON_OPTIONS = {
    "algorithms",
    "nodes",
    "faults",
    "engine",
    "trials",
    "seed",
    "horizon",
    "param",
    "project",
    "even_phases",
    "independent_faults",
}
GRID_OPTIONS = {"nodes", "faults", "detector", "ids", "initiators", "dead", "topology"}
# Each with an example for the error message
REQUIRED_OPTIONS = {"algorithms": "bully,ring", "nodes": "4,8"}
DEFAULT_PLANS = tuple(parse_faults("none,leader-crash"))
# Of a run that chooses its own sizes or faults; `make bench` has no time for as many
DEFAULT_TRIALS = 30
DEFAULT_NODES = (4, 8, 16, 64)  # of a run without the link delay of `make bench`
# `make bench` runs this variant, but `-a lamport` means the algorithm's defaults
PROFILE_VARIANT = "lamport.mode=clock"
# A trial has room for one of each
SINGLE_FAULTS = {"crash-at", "delay", "duplicate", "loss", "reorder", "slow", "write"}
PROFILES = Path(__file__).parents[1] / "profiles"


# -- profiles ------------------------------------------------------------------------------------


def list_profiles() -> list[str]:
    """Return the names of the built-in profiles."""
    return sorted(profile.stem for profile in PROFILES.glob("*.toml"))


def read_profile(name: str) -> dict[str, Any]:
    """Read a TOML profile, whose keys are the long options of `run`.

    `name` is a built-in profile or a path.
    """
    is_path = os.path.dirname(name) or name.endswith(".toml")
    path = Path(name) if is_path else PROFILES / f"{name}.toml"
    try:
        options = read_toml(path)
    except OSError:
        choice = f"choose from {', '.join(list_profiles())}, or give the path of a file"
        raise BadInputError(f"--profile: cannot read {name!r}; {choice}") from None
    except ValueError as error:
        raise BadInputError(f"--profile: {name!r} is not valid TOML: {error}") from None
    also = options.get("also", [])
    if not isinstance(also, list) or not all(isinstance(table, dict) for table in also):
        hint = "begin each further grid with a line [[also]]"
        raise BadInputError(f"--profile: {name!r}: also is not a list of tables; {hint}")
    for table in (options, *also):
        for option, value in table.items():
            if isinstance(value, str):
                table[option] = expand_home(value)
    for table in (without_also(options), *also):
        check_profile_table(table, name)
    return options


def without_also(options: Mapping[str, Any]) -> dict[str, Any]:
    """Return the options that all grids share."""
    return {name: value for name, value in options.items() if name != "also"}


def check_profile_table(table: Mapping[str, Any], profile: str) -> None:
    """Check each key of a profile against the schema and the range of its option."""
    check_known(table, f"--profile: {profile!r} sets")
    for key, value in table.items():
        option = OPTIONS[key]
        try:
            msgspec.convert(value, option.schema)
            for expanded in expand_options({key: value}):
                option.parse(expanded[key])
        except (msgspec.ValidationError, ValueError, BadInputError) as error:
            reason = str(error).removeprefix(f"--{key}: ")
            if "; " not in reason:
                reason += f"; write for example {key} = {option.example}"
            raise BadInputError(f"--profile: {profile!r}: {key}: {reason}") from None


def check_known(options: Iterable[str], where: str) -> None:
    """Check that `run` has all of these options. `where` begins the error message."""
    known = OPTIONS.keys()
    unknown = [option for option in options if option not in known]
    if not unknown:
        return
    near = get_close_matches(unknown[0], known, 1)
    hint = f"choose from {', '.join(sorted(known))}"
    if near:
        hint = f"did you mean {near[0]!r}?"
    raise BadInputError(f"{where} {unknown[0]!r}, which is not an option; {hint}")


def known_names(words: Iterable[str] | None = None) -> list[str]:
    """Return the names of all algorithms, recipes and real systems.

    If all `words` are algorithms, return only algorithms: importing the adapters would slow down
    every run.
    """
    if words is not None and all(word == "all" or is_algorithm(word) for word in words):
        return [*ALGORITHMS]
    return [*ALGORITHMS, *services.list_recipes(), *services.list_systems()]


def is_algorithm(word: str) -> bool:
    """Return whether a word names a built-in algorithm."""
    return canonical_spelling(word, ALGORITHMS) in ALGORITHMS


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


# -- from options to settings --------------------------------------------------------------------


def profile_defaults(profile: str, options: Mapping[str, Any]) -> dict[str, Any]:
    """Return what a profile sets for a run with these options."""
    defaults = read_profile(profile)
    if profile not in OVERVIEW_PROFILES:
        return defaults
    # Their fixed δ suits only their own sizes, engine and links
    if options.keys() & {*GRID_OPTIONS, "engine", "latency"}:
        del defaults["delta"]
    # Their link delay goes with that δ, and a projection starts from bare pipes
    if "delta" not in defaults or "delta" in options or options.get("project"):
        del defaults["latency"]
        defaults["also"] = [table for table in defaults["also"] if table.get("latency") != ""]
        if profile == "default":
            defaults["nodes"] = list(DEFAULT_NODES)
    if options.keys() & GRID_OPTIONS:
        del defaults["param"]
        if profile == "default":
            defaults["trials"] = DEFAULT_TRIALS
    if options.keys() & {*GRID_OPTIONS, "algorithms", "engine"}:
        del defaults["faults"]  # which leaves `DEFAULT_PLANS`
    narrow_parameters(defaults, options)
    # Real systems take only the sizes, faults and trials
    if choose_profile(options.get("algorithms", "")) == "systems":
        return {name: value for name, value in defaults.items() if name in COMMON_OPTIONS}
    return defaults


def narrow_parameters(profile: dict[str, Any], options: Mapping[str, Any]) -> None:
    """Keep only those parameters of a built-in profile that set up the chosen algorithms."""
    if "algorithms" not in options:
        return
    words = split_words(options["algorithms"])
    chosen = {canonical_spelling(word, ALGORITHMS) for word in words}
    if "all" in words:
        chosen |= ALGORITHMS.keys()
    for table in (profile, *profile["also"]):
        if "param" in table:
            timings = [text for text in table["param"] if text != PROFILE_VARIANT]
            table["param"] = [text for text in timings if text.partition(".")[0] in chosen]


def choose_settings(options: dict[str, Any], profile: str, spread: bool = False) -> Settings:
    """Return the settings of a new run, which may be `spread` over a cluster.

    Options that are not given come from the profile.
    """
    check_known(options, "run has been given")
    forget_measurements()
    settings = apply_profile(options, profile)
    if spread:
        # Report what can never work before what is merely not installed
        check_distributable(settings)
    else:
        check_local(settings)
    if settings.project and "project" in options:
        check_projectable(settings)
    Schedule(settings, {}).check_possible()
    if not HAS_FORK and "engine" not in options:
        print(f"election-bench: using the simulator, because {NEEDS_FORK}", file=sys.stderr)
    return settings


def apply_profile(options: dict[str, Any], profile: str) -> Settings:
    """Return the settings of these options, completed by a profile or the default one."""
    profile = profile or choose_profile(options.get("algorithms", ""))
    base = {"even_phases": True, **profile_defaults(profile, options)}
    more = base.pop("also", [])
    # An explicit grid option replaces the profile's additional grids
    if options.keys() & GRID_OPTIONS:
        more = []
    # These grids repeat cells of the others on another engine
    if "engine" in options:
        more = [table for table in more if "engine" not in table]
    also = []
    for table in more:
        own = {name: value for name, value in table.items() if name not in options}
        also.append(own)
    return make_settings({**base, **options, "also": also}, profile, "faults" in options)


def make_settings(options: Mapping[str, Any], profile: str, chosen: bool = True) -> Settings:
    """Build settings from options, keyed by long name, each a list or a string.

    `also` may hold more tables of options. Faults that apply to none of the algorithms are dropped,
    unless the user has `chosen` them.
    """
    tables = list[Options]()
    for own in ({}, *options.get("also", [])):
        tables += map(parse_options, expand_options(without_also({**options, **own})))
    shared = tables[0]
    grids = [grid for table in tables for grid in make_grids(table, profile, chosen)]
    if not grids:
        # This raises the error that says what the faults apply to
        make_grids(shared, profile, chosen=True)
    # In the further grids of a profile, such algorithms are merely left out
    if not get_engine(grids[0].engine).exclusive:
        check_start(grids[0])
    settings = msgspec.structs.replace(
        grids[0], also=tuple(grids[1:]), project=shared.get("project", False)
    )
    # This refuses too many trials
    Schedule(settings, {})
    return settings


def make_grids(options: Options, profile: str, chosen: bool) -> list[Settings]:
    """Return the grids of a run.

    Algorithms that one engine cannot run together get separate grids.
    """
    for option, example in REQUIRED_OPTIONS.items():
        if not options.get(option):
            raise BadInputError(f"--{option}: nothing is given; write for example {example}")
    known = known_names(options["algorithms"])
    names = read_algorithms(options["algorithms"], known)
    preferred = get_engine(canonical_spelling(options.get("engine", DEFAULT_ENGINE), ENGINES))
    groups = group_names(names, known, preferred)
    check_supported(options, names[0], [engine for engine, _ in groups])
    plans = read_faults(options, preferred.takes_latency, chosen)
    if chosen:
        check_faults_apply(plans, [kind for _, kind in groups])

    grids = list[Settings]()
    for engine, kind in sorted(groups, key=lambda group: KINDS.index(group[1])):
        fitting = [plan for plan in plans if kind in applicable_kinds(plan)]
        if not fitting:
            continue
        group = groups[engine, kind]
        # A parameter that names an algorithm of another group is not for this one
        others = canonical_names(set(names) - set(group))
        own = tuple(it for it in options.get("param", ()) if canonical_name(it.owner) not in others)
        given: Options = {
            **options,
            "algorithms": tuple(group),
            "param": own,
            "engine": engine.name,
        }
        for swept in expand_sweeps(given, are_algorithms=kind == "algorithms"):
            grids += engine.make_grids(swept, fitting, profile)
    return grids


def group_names(
    names: Sequence[str], known: Sequence[str], preferred: Engine
) -> dict[tuple[Engine, str], list[str]]:
    """Group the names by the engine that runs them and by their kind."""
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
    usual = Settings(algorithms=(), nodes=())
    for option, value in options.items():
        if option not in understood and value != getattr(usual, option, ""):
            if option in ("cores", "costs") and is_algorithm(name):
                raise BadInputError(
                    f"--{option}: it applies only to the simulator; add -e simulate"
                )
            raise BadInputError(f"--{option}: {name} has no such option; leave it out")


def check_faults_apply(plans: Iterable[Faults], kinds: Collection[str]) -> None:
    """Check that each fault plan applies to at least one of these kinds of target."""
    for plan in plans:
        possible = applicable_kinds(plan)
        if any(kind in possible for kind in kinds):
            continue
        only = (
            f"{' and '.join(possible)} only"
            if possible
            else "nothing, because its parts have different targets"
        )
        see = format_command("list", "faults")
        raise BadInputError(f"--faults: {format_joined(plan)} applies to {only}; see: {see}")


def read_faults(options: Options, takes_latency: bool, chosen: bool = False) -> list[Faults]:
    """Return the fault plans, each extended by the link faults of other options.

    These are `--loss`, by default that of a measured network, and `--latency` unless the
    engine `takes_latency`. They replace a fault of the same name, unless the user has `chosen` it.
    """
    link_faults = []
    latency = options.get("latency", "")
    if loss := options.get("loss", ""):
        link_faults.append(parse_fault(f"loss:{loss}"))
    # A simulation uses anything but a matrix as the latency of all links
    if latency and (not takes_latency or read_matrix(latency) is not None):
        if set(latency) & set(",+="):
            raise BadInputError(f"--latency: {latency!r} has one of , + = in its path; rename it")
        with reading("--latency"):
            link_faults.append(parse_fault(f"delay:{latency}"))
    measured = measured_network(latency)

    plans = list[Faults]()
    for plan in options.get("faults", DEFAULT_PLANS):
        added = list(link_faults)
        has_loss = "loss" in options or any(it.name == "loss" for it in plan)
        if measured and measured.loss and not has_loss:
            added.insert(0, parse_fault(f"loss:{measured.loss:.3g}"))
        if chosen:
            check_compatible((*plan, *added))
        replaced = {fault.name for fault in added}
        # `none:for=10s` stays, because it says how long the trial lasts
        others = [it for it in plan if it.name not in replaced and it != Fault("none")]
        plans.append((*others, *added) or plan)
    return plans


def check_compatible(faults: Faults) -> None:
    """Refuse two faults of which a trial would apply only one."""
    if {"crash-at", "winner-crash"} <= {fault.name for fault in faults}:
        raise BadInputError(
            "--faults: a trial cannot have both crash-at and winner-crash; give one"
        )
    seen = dict[tuple[str, object], Fault]()
    for fault in faults:
        if fault.name not in SINGLE_FAULTS:
            continue
        # Each node may be slow by a factor of its own
        node = fault.values["node"] if fault.name == "slow" else None
        other = seen.setdefault((fault.name, node), fault)
        if other.values != fault.values:
            option = {"loss": " or --loss", "delay": " or --latency"}.get(fault.name, "")
            both = f"a trial cannot have both {other} and {fault}"
            raise BadInputError(f"--faults{option}: {both}; leave one out")


# -- from stored settings to options -------------------------------------------------------------


def settings_of(manifest: Manifest, named: str) -> Settings:
    """Return the settings stored in a manifest, to run them again.

    The run may be untrusted, so a user's algorithm is imported only if this command line has
    `named` it with `-a`.
    """
    settings = manifest.settings
    if settings is None:
        raise BadInputError("the run's manifest.json does not say what was run")
    use_measurements(manifest.measurements)
    trusted = canonical_names(read_algorithms(named))
    foreign = [
        name
        for name in settings.names
        if is_users_code(name) and canonical_name(name) not in trusted
    ]
    if foreign:
        add = format_arguments(*settings.algorithm_arguments)
        raise BadInputError(
            f"the run uses {foreign[0]!r}, which is not part of the suite; "
            f"if you trust it, add {add}"
        )
    try:
        make_settings(options_of(settings), settings.profile)
    except (BadInputError, ValueError) as error:
        # The user's file has changed; the manifest is not at fault
        if LoadError.caused(error):
            raise
        raise BadInputError(
            f"the run's manifest.json contains impossible settings: {error}"
        ) from None
    return settings


def options_of(settings: Settings) -> dict[str, Any]:
    """Return the options that `make_settings` turns into `settings`."""
    options: dict[str, Any] = msgspec.to_builtins(settings)
    del options["profile"]
    # The best and the worst ids bring their own initiators, unless the option is given
    if not options.pop("all_start") and settings.initiators == "all" and settings.ids in EXTREMES:
        del options["initiators"]
    # If there was one, it is among the faults
    if not settings.latency:
        del options["latency"]
    # So is the loss, which a measured network must not add again
    options["loss"] = ""
    words = []
    for algorithm, texts in options.pop("parameters").items():
        words += [f"{algorithm}.{name}={text}" for name, text in texts.items()]
    options["param"] = words
    options["also"] = [options_of(grid) for grid in settings.also]
    return options


def check_resumed(settings: Settings, options: dict[str, Any], profile: str | None) -> None:
    """Check that the options of a resumed run agree with its stored `settings`."""
    # The command that started a run resumes it, whatever grids its lists made
    with suppress(BadInputError):
        if options and apply_profile(options, profile or "") == settings:
            return
    differs = "it differs from the run to resume; leave it out, or start a new run"
    options = dict(options)
    named = options.pop("algorithms", "")
    if named and canonical_names(read_algorithms(named)) != canonical_names(settings.names):
        raise BadInputError(f"--algorithms: {differs}")
    if not has_values(settings, parse_assignments(options.pop("param", ()))):
        raise BadInputError(f"--param: {differs}")
    base = profile_defaults(profile, options) if profile else {}
    asked = make_settings(
        options_of(settings) | base | options, settings.profile, "faults" in options
    )
    for field in settings.__struct_fields__:
        if getattr(asked, field) != getattr(settings, field):
            # These fields are no options
            is_derived = field in ("also", "parameters")
            option = next(iter(options), "profile") if is_derived else field
            raise BadInputError(f"--{option}: {differs}")
