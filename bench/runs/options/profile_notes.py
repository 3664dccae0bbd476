"""Say where a run does less than its profile or its flags seem to ask for."""

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import Any

from bench._support.shell_commands import format_argument
from bench.run_options import RUN_OPTIONS, name_flag
from bench.runs.engine_registry import DEFAULT_ENGINE, get_engine
from bench.runs.options.combine import choose_profile
from bench.runs.options.default_conditions import DEFAULT_CONDITIONS
from bench.runs.options.fault_plans import describe_conflict, describe_inapplicable, list_conflicts
from bench.runs.options.grids import group_names
from bench.runs.options.profiles import (
    CELL_OPTIONS,
    Table,
    apply_flags,
    is_users_profile,
    list_repeated,
    read_profile,
    select_further,
    without_also,
)
from bench.runs.parse_options import parse_names, split_words
from bench.runs.plan.value_sweep import expand_faults, expand_options
from bench.trial.faults.parser import format_joined, parse_faults, parse_joined
from bench.trial.faults.spec import read_fault

CanRun = Callable[[str], bool]  # whether a fault is possible with the flags of the command
NAMED_OPTIONS = ("nodes", "initiators", "faults")  # a line has room for the values of these


def list_profile_notes(name: str, flags: Mapping[str, Any], can_run: CanRun) -> list[str]:
    """Return a line for the dropped grids, each flag that a grid ignores, and each unused fault.

    A user who has typed no profile `name` expects none of its grids.
    """
    profile = DEFAULT_CONDITIONS | read_profile(choose_profile(flags, name))
    notes = list(_describe_dropped_grids(profile, flags, can_run)) if name else []
    notes += _describe_kept_values(profile, flags)
    # A built-in profile lists the faults of many targets, and `-a` is meant to choose among them
    if is_users_profile(name) and "faults" not in flags:
        notes += _describe_unused_faults(apply_flags(profile, flags, {}), flags)
    return list(dict.fromkeys(notes))


def _describe_dropped_grids(
    profile: Table, flags: Mapping[str, Any], can_run: CanRun
) -> Iterator[str]:
    """Name what only the grids have that `-n`, `-f` or `-e` drops."""
    if flags.keys() >= {"nodes", "faults"}:
        return  # such a command names its cells itself
    top = {"faults": RUN_OPTIONS["faults"].default, "engine": DEFAULT_ENGINE}
    top |= without_also(profile)
    further = select_further(profile, flags).values()
    kept = [top, *(top | own for own in further)]
    dropped = [top | own for own in profile.get("also", []) if own not in further]
    if "faults" in flags:
        dropped = [it for it in dropped if _list_fault_keys(flags) & _list_fault_keys(it)]
    options = [option for option in CELL_OPTIONS if option not in flags]
    missing = _find_missing(dropped, kept, options)
    if not missing:
        return

    cause = next(option for option in ("nodes", "faults", "engine") if option in flags)
    named = [_name_values(it, missing[it]) for it in NAMED_OPTIONS if it in missing]
    if others := [name_flag(it) for it in missing if it not in NAMED_OPTIONS]:
        named.append(f"other {', '.join(others)}")
    what = "; ".join(named)
    line = f"{name_flag(cause)} leaves out further grids of the profile ({what})"
    # Under the conditions at the top, the faults of any other grid would measure something else
    alike = [it for it in dropped if _find_missing([it], [top], options).keys() == {"faults"}]
    faults = list(filter(can_run, _list_values([top, *alike], "faults"))) if alike else []
    if cause == "nodes" and set(faults).intersection(missing.get("faults", ())):
        argument = format_argument(",".join(faults))
        line += f"; for its failure patterns at these sizes, add -f {argument}"
    yield line


def _find_missing(
    dropped: list[Table], kept: list[Table], options: Iterable[str]
) -> dict[str, list[str]]:
    """Return the values of each option that only dropped grids have."""
    missing = {}
    for option in options:
        present = _list_values(kept, option)
        if values := [it for it in _list_values(dropped, option) if it not in present]:
            missing[option] = values
    return missing


def _list_values(tables: Iterable[Mapping[str, Any]], option: str) -> list[str]:
    """List the values that some grids give an option, each once."""
    values = list[str]()
    for value in (table[option] for table in tables if option in table):
        if option == "faults":
            values += map(format_joined, parse_faults(expand_faults(_format_value(value))))
        else:
            values += split_words(value)
    return list(dict.fromkeys(values))


def _list_fault_keys(table: Mapping[str, Any]) -> set[str]:
    return {read_fault(text).key for text in _list_values([table], "faults")}


def _name_values(option: str, values: list[str]) -> str:
    """Name some values of an option briefly: faults without their parameters."""
    if option == "faults":
        names = ("+".join(fault.name for fault in parse_joined(plan)) for plan in values)
        return f"faults {', '.join(dict.fromkeys(names))}"
    return f"{name_flag(option)} {format_argument(','.join(values))}"


def _describe_kept_values(profile: Table, flags: Mapping[str, Any]) -> Iterator[str]:
    for option in list_repeated(profile, flags):
        given = _format_value(flags[option])
        for number, table in select_further(profile, flags).items():
            own = _format_value(table.get(option, given))
            if own != given:
                reason = f"{name_flag(option)} {given} only repeats the top of the profile"
                yield f'[[also]] number {number} keeps {option} = "{own}", because {reason}'


def _format_value(value: Any) -> str:
    return ",".join(split_words(value))


def _describe_unused_faults(flagged: list[Table], flags: Mapping[str, Any]) -> Iterator[str]:
    has_loss = any(it["loss"] for it in expand_options({"loss": flags.get("loss", "")}))
    for faults, kinds in _collect_targets(flagged).items():
        for plan in parse_faults(expand_faults(faults)):
            if problem := describe_inapplicable(plan, kinds):
                yield f"a fault of the profile is left out: {problem}"
            for earlier, later in list_conflicts(plan):
                yield f"{earlier} is left out: {describe_conflict(earlier, later)}"
            for fault in plan:
                if has_loss and fault.name == "loss" and fault.is_steady:
                    yield f"--loss replaces the profile's {fault}"


def _collect_targets(flagged: list[Table]) -> dict[str, set[str]]:
    """Return each list of faults, with the kinds of target of all grids that have it."""
    targets = defaultdict[str, set[str]](set)
    for table in flagged:
        if "faults" in table:
            groups = group_names(parse_names(table["algorithms"]), get_engine(DEFAULT_ENGINE))
            targets[_format_value(table["faults"])].update(kind for _, kind in groups)
    return targets
