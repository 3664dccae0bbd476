"""Say where a run does less than its profile or its flags seem to ask for."""

from collections import defaultdict
from collections.abc import Iterator, Mapping
from typing import Any

from bench.run_options import name_flag
from bench.runs.engine_registry import DEFAULT_ENGINE, get_engine
from bench.runs.fault_plans import describe_conflict, describe_inapplicable, list_conflicts
from bench.runs.grids import group_names
from bench.runs.parse_options import parse_names, split_words
from bench.runs.plan.value_sweep import expand_faults, expand_options
from bench.runs.profiles import (
    Table,
    apply_flags,
    is_users_profile,
    list_repeated,
    read_profile,
    select_further,
)
from bench.trial.faults.parser import parse_faults


def list_profile_notes(name: str, flags: Mapping[str, Any]) -> list[str]:
    """Return one line for each flag that a grid ignores, and for each fault that does not run."""
    profile = read_profile(name)
    notes = list(_describe_kept_values(profile, flags))
    # A built-in profile lists the faults of many targets, and `-a` is meant to choose among them
    if is_users_profile(name) and "faults" not in flags:
        notes += _describe_unused_faults(apply_flags(profile, flags), flags)
    return list(dict.fromkeys(notes))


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


def _describe_unused_faults(flagged: Table, flags: Mapping[str, Any]) -> Iterator[str]:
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


def _collect_targets(flagged: Table) -> dict[str, set[str]]:
    """Return each list of faults, with the kinds of target of all grids that have it."""
    targets = defaultdict[str, set[str]](set)
    for table in (flagged, *flagged["also"]):
        if "faults" in table:
            groups = group_names(parse_names(table["algorithms"]), get_engine(DEFAULT_ENGINE))
            targets[_format_value(table["faults"])].update(kind for _, kind in groups)
    return targets
