"""Read profiles, and combine one with the flags of a command.

A profile is plain data: options at its top, and further grids under `[[also]]` that inherit them.
Nothing here depends on which profile it is.
"""

import os
from collections.abc import Collection, Iterable, Mapping, Sequence
from copy import deepcopy
from difflib import get_close_matches
from functools import cache
from pathlib import Path
from typing import Annotated, Any, Final

import msgspec

from algorithms import ALGORITHMS
from bench._support.text_files import expand_home, explain_unreadable, read_toml
from bench.engines.base.interface import PageSection
from bench.engines.base.options import Assignment, name_owners
from bench.errors import BadInputError
from bench.run_options import RUN_OPTIONS, Role
from bench.runs.parse_options import (
    OPTIONS,
    Option,
    parse_assignments,
    read_algorithms,
    split_words,
)
from bench.runs.plan.parameter_sweep import DETECTOR, names_detector
from bench.runs.plan.value_sweep import expand_options
from bench.trial.algorithm_names import canonical_name, canonical_names
from bench.trial.failure_detector import DIRECT, Detector

PROFILES = Path(__file__).parents[2] / "profiles"

Table = dict[str, Any]  # options by their long names; at the top of a profile, with `also`


def parse_section(text: str) -> str:
    if text not in list(PageSection):
        raise ValueError(f"the report has no section {text!r}; choose {', '.join(PageSection)}")
    return text


FEWER_TRIALS = "fewer_trials"
FIRST_ELECTION_HEARTBEATS = "first_election_heartbeats"
SECTION = "section"
BRIEF = "brief"
MEASURED_VALUES = "measured_values"
GIVES_WAY = "gives_way"
# A key that no flag or profile has. A profile's `loss` adds to its faults, unlike the flag
ADDS_LOSS: Final = "adds_loss"
# The keys that no flag has: two divide one grid into several, two arrange the report, and two
# decide on values that the user has not typed
PROFILE_KEYS = {
    FEWER_TRIALS: Option(dict, dict[str, Annotated[int, msgspec.Meta(ge=1)]], "{ ring = 5 }"),
    FIRST_ELECTION_HEARTBEATS: Option(bool, bool, "false"),
    SECTION: Option(parse_section, str, '"main"'),
    BRIEF: Option(bool, bool, "true"),
    MEASURED_VALUES: Option(bool, bool, "true"),
    GIVES_WAY: Option(bool, bool, "true"),
}
WHOLE_RUN_KEYS = (BRIEF, GIVES_WAY)
# The options that give a grid other cells, and not only other trials
CELL_OPTIONS = [name for name, it in RUN_OPTIONS.items() if it.role in (Role.CELL, Role.CONDITION)]


# -- reading -------------------------------------------------------------------------------------


def list_profiles() -> list[str]:
    """Return the names of the built-in profiles."""
    return sorted(profile.stem for profile in PROFILES.glob("*.toml"))


def is_users_profile(name: str) -> bool:
    """Return whether a profile is named by the path of its file, and so is not built in."""
    return bool(os.path.dirname(name)) or name.endswith(".toml")


def read_profile(name: str) -> dict[str, Any]:
    """Read a TOML profile, whose keys are the long options of `run`.

    `name` is a built-in profile or a path.
    """
    return parse_profile(name) if is_users_profile(name) else deepcopy(parse_built_in(name))


@cache  # a run reads its profile and the default one several times
def parse_built_in(name: str) -> dict[str, Any]:
    return parse_profile(name)


def parse_profile(name: str) -> dict[str, Any]:
    is_path = is_users_profile(name)
    path = Path(name) if is_path else PROFILES / f"{name}.toml"
    try:
        options = read_toml(path)
    except OSError as error:
        if is_path:
            raise BadInputError(f"--profile: {explain_unreadable(name, error)}") from None
        choice = f"choose from {', '.join(list_profiles())}, or give the path of a file"
        raise BadInputError(f"--profile: no built-in profile {name!r}; {choice}") from None
    except ValueError as error:
        raise BadInputError(f"--profile: {name!r} is not valid TOML: {error}") from None
    also = options.get("also", [])
    if not isinstance(also, list) or not all(isinstance(table, dict) for table in also):
        hint = "begin each further grid with a line [[also]]"
        raise BadInputError(f"--profile: {name!r}: also is not a list of tables; {hint}")
    if misplaced := [key for table in also for key in WHOLE_RUN_KEYS if key in table]:
        hint = "move it above the first [[also]]"
        raise BadInputError(f"--profile: {name!r}: {misplaced[0]} holds for the whole run; {hint}")
    for table in (options, *also):
        for option, value in table.items():
            if isinstance(value, str):
                table[option] = expand_home(value)
    for table in (without_also(options), *also):
        check_profile_table(table, name)
        check_fewer_trials(options | table, name)
    return options


def without_also(options: Mapping[str, Any]) -> dict[str, Any]:
    """Return the options that all grids share."""
    return {name: value for name, value in options.items() if name != "also"}


def check_profile_table(table: Mapping[str, Any], profile: str) -> None:
    """Check each key of a profile against the schema and the range of its option."""
    known = OPTIONS | PROFILE_KEYS
    check_known(table, f"--profile: {profile!r} sets", known)
    for key, value in table.items():
        option = known[key]
        try:
            msgspec.convert(value, option.schema)
            for expanded in expand_options({key: value}):
                option.parse(expanded[key])
        except (msgspec.ValidationError, ValueError, BadInputError) as error:
            reason = str(error).removeprefix(f"--{key}: ")
            if "; " not in reason:
                reason += f"; write for example {key} = {option.example}"
            raise BadInputError(f"--profile: {profile!r}: {key}: {reason}") from None


def check_fewer_trials(table: Table, profile: str) -> None:
    """Check that `fewer_trials` names only algorithms that are built in, or that the grid runs."""
    known = [*ALGORITHMS, *split_words(table.get("algorithms", ()))]
    for name in table.get(FEWER_TRIALS, ()):
        if name not in known:
            problem = f"no algorithm {name!r}; write it as in algorithms"
            raise BadInputError(f"--profile: {profile!r}: {FEWER_TRIALS}: {problem}")


def check_known(options: Iterable[str], where: str, known: Collection[str] = OPTIONS) -> None:
    """Check that `run` has all of these options. `where` begins the error message."""
    unknown = [option for option in options if option not in known]
    if not unknown:
        return
    near = get_close_matches(unknown[0], known, 1)
    hint = f"choose from {', '.join(sorted(known))}"
    if near:
        hint = f"did you mean {near[0]!r}?"
    raise BadInputError(f"{where} {unknown[0]!r}, which is not an option; {hint}")


# -- flags ---------------------------------------------------------------------------------------


def asks_one_question(flags: Mapping[str, Any]) -> bool:
    """Return whether the flags name sizes or faults, and so ask for one grid and its full table."""
    return not flags.keys().isdisjoint({"nodes", "faults"})


def apply_flags(profile: Table, flags: Mapping[str, Any], defaults: Table) -> list[Table]:
    """Return the grids of a profile, in each of which a flag has replaced its option.

    They lack the default conditions, which only tell what a flag repeats.
    """
    top = without_also(profile)
    if asks_one_question(flags) or "engine" in flags:
        top.pop("check_clock", None)
    if flags.get("project"):  # a projection starts from bare pipes, and from one grid
        top = {name: value for name, value in top.items() if name not in ("latency", FEWER_TRIALS)}

    repeated = {name: flags[name] for name in list_repeated(defaults | top, flags)}
    changes = {name: value for name, value in flags.items() if name not in repeated}
    if "trials" in flags:
        changes[FEWER_TRIALS] = {}
    typed = parse_assignments(flags.get("param", ()))

    tables: list[Table] = []
    for own in ({}, *select_further(profile, flags).values()):
        table = top | repeated | own
        if names_detector(typed) and table.get("detector") == f"{DETECTOR}:{DIRECT}":
            table["detector"] = DETECTOR  # `--param` chooses the kind, as `--detector` would
        stored = _select_parameters(table, changes.get("algorithms"))
        if "loss" in table and "loss" not in changes:
            table[ADDS_LOSS] = True
        table |= changes
        tables.append(table | {"param": _merge_parameters(stored, typed, table)})
    return [inherit(tables[0], table) for table in tables]


def select_further(profile: Table, flags: Mapping[str, Any]) -> dict[int, Table]:
    """Return the tables under `[[also]]` that still run with these flags, numbered from 1."""
    if asks_one_question(flags):
        return {}
    further = dict(enumerate(profile.get("also", []), start=1))
    if "engine" in flags:
        return {number: table for number, table in further.items() if "engine" not in table}
    return further


def list_repeated(top: Table, flags: Mapping[str, Any]) -> list[str]:
    """Return the flags that repeat the value at the top, and so leave a further grid its own."""
    always_apply = ("trials", "param")
    return [name for name, it in flags.items() if it == top.get(name) and name not in always_apply]


def _select_parameters(table: Table, algorithms: Any) -> list[Assignment]:
    """Return the parameters of a grid, without those of algorithms that a flag has replaced."""
    assignments = parse_assignments(table.get("param", ()))
    if algorithms is None:
        return list(assignments)
    owners = _list_owners(algorithms)
    own = name_owners(assignments, read_algorithms(table.get("algorithms", ())))
    return [it for it in own if canonical_name(it.owner) in owners]


def _list_owners(algorithms: Any) -> set[str]:
    """Return the canonical names of some algorithms, and that of the detector if one may use it."""
    names = read_algorithms(algorithms)
    owners = canonical_names(names)
    if any(name not in ALGORITHMS or ALGORITHMS[name].model.pulse is None for name in names):
        owners.add(DETECTOR)
    return owners


def _merge_parameters(
    stored: Sequence[Assignment], typed: Sequence[Assignment], table: Table
) -> list[Assignment]:
    """Let each `--param` replace the profile's value of that parameter, and of no other."""
    if not stored or not typed:
        return [*stored, *typed]
    names = read_algorithms(table.get("algorithms", ()))
    replaced = {(it.owner, it.name) for it in name_owners(typed, names)}
    kept = [it for it in name_owners(stored, names) if (it.owner, it.name) not in replaced]
    return [*kept, *typed]


def inherit(top: Mapping[str, Any], own: Table) -> Table:
    """Return the options of a grid, without the parameters of algorithms that only the top runs."""
    table = without_also({**top, **own})
    if "param" not in table or table.get("algorithms") == top.get("algorithms"):
        return table
    names = read_algorithms(top.get("algorithms", ()))
    omitted = _list_owners(names) - _list_owners(table["algorithms"])
    assignments = parse_assignments(table["param"])
    named = zip(assignments, name_owners(assignments, names), strict=True)
    kept = [given for given, it in named if canonical_name(it.owner) not in omitted]
    return table | {"param": kept}


def select_grid(profile: Table, number: int) -> Table:
    """Return a profile that has only its further grid of this number, from 1; 0 keeps it whole."""
    return inherit(profile, profile["also"][number - 1]) if number else profile


def split_first_election(table: Table) -> list[Table]:
    """Give the fault `none` a grid of its own, if the profile runs it without heartbeats."""
    faults = split_words(table.get("faults", "none,leader-crash"))
    if table.get(FIRST_ELECTION_HEARTBEATS, True) or "none" not in faults:
        return [table]
    parameters = [it for it in parse_assignments(table.get("param", ())) if it.owner != DETECTOR]
    first = table | {"faults": "none", "detector": Detector.PERFECT, "param": parameters}
    others = [word for word in faults if word != "none"]
    return [first, table | {"faults": others}] if others else [first]
