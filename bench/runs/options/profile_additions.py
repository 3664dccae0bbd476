"""Put the algorithms that a user has added to `algorithms/` into the grids of a profile."""

from collections.abc import Callable, Mapping, Sequence
from typing import Any

from bench._support.notices import print_note
from bench.errors import BadInputError
from bench.runs.options.profiles import Table, without_also
from bench.runs.parse_options import split_words

PROFILES_WITH_ADDED = ("quick", "default", "full", "faults")


def takes_added(flags: Mapping[str, Any], profile: str) -> bool:
    """Return whether a run includes the algorithms that a user has added to `algorithms/`."""
    return profile in PROFILES_WITH_ADDED and "algorithms" not in flags


def add_algorithms(profile: Table, names: Sequence[str]) -> Table:
    """Return a profile with more algorithms at its top, and in each grid that runs `all`."""

    def extend(table: Table) -> Table:
        return table | {"algorithms": [*split_words(table["algorithms"]), *names]}

    further = []
    for table in profile.get("also", []):
        runs_all = "all" in split_words(table.get("algorithms", ()))
        further.append(extend(table) if runs_all else table)
    return extend(profile) | {"also": further}


def leave_out_unfit(flagged: Table, added: Sequence[str], make: Callable[[Table], object]) -> Table:
    """Leave each added algorithm out of the grids that it cannot run, and say why.

    A limit of one algorithm, such as its `max_id`, then takes no grid from the others.
    """
    reasons = dict[str, str]()

    def explain_refusal(table: Table, names: list[str]) -> str | None:
        try:
            make(table | {"algorithms": names})
        except BadInputError as error:
            return str(error).partition("; ")[0]
        return None

    def fit(table: Table) -> Table:
        names = split_words(table["algorithms"])
        kept = [name for name in names if name not in added]
        # A grid that is also impossible without them has another fault
        if not explain_refusal(table, names) or explain_refusal(table, kept):
            return table
        for name in (it for it in names if it in added):
            if reason := explain_refusal(table, [*kept, name]):
                reasons.setdefault(name, reason)
            else:
                kept.append(name)
        return table | {"algorithms": kept}

    fitted = fit(without_also(flagged)) | {"also": list(map(fit, flagged["also"]))}
    for name, reason in reasons.items():
        print_note(f"{name} is left out of some grids: {reason}")
    return fitted
