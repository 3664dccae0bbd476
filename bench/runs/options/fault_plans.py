"""Combine `--faults` with the options that add faults, and check the resulting plans."""

from collections.abc import Collection, Iterable

from bench._support.shell_commands import format_command
from bench.engines.base.options import Options
from bench.errors import BadInputError
from bench.trial.faults.parser import Fault, Faults, format_joined, parse_fault, parse_faults
from bench.trial.faults.planner import applicable_kinds
from bench.trial.network.latency import (
    measured_network,
)

DEFAULT_PLANS = tuple(parse_faults("none,leader-crash"))
# A trial has room for one of each. Losses, delays and the like add up instead
SINGLE_FAULTS = {"crash-at", "drift", "slow", "winner-crash", "write"}


def read_faults(options: Options, chosen: bool = False) -> list[Faults]:
    """Return the fault plans, each extended by `--loss`, by default that of a measured network.

    It replaces a plan's own loss, unless the user has `chosen` that: then both apply.
    """
    loss = options.get("loss")
    link_faults = [loss] if loss else []
    measured = measured_network(options.get("latency", ""))

    plans = list[Faults]()
    for plan in options.get("faults", DEFAULT_PLANS):
        added = list(link_faults)
        has_loss = "loss" in options or any(it.name == "loss" and it.is_steady for it in plan)
        if measured and measured.loss and not has_loss:
            added.insert(0, parse_fault(f"loss:{measured.loss:.3g}"))
        replaced = [] if chosen else [fault.form for fault in added]
        # `none:for=10s` stays, because it says how long the trial lasts
        void = [Fault("none"), *(earlier for earlier, _ in list_conflicts(plan))]
        others = [it for it in plan if it.form not in replaced and it not in void]
        plans.append((*others, *added) or plan)
    return plans


def list_conflicts(faults: Faults) -> list[tuple[Fault, Fault]]:
    """Return each fault that a trial has no room for, with the later one that takes its place."""
    singles = [fault for fault in faults if fault.name in SINGLE_FAULTS]
    last = {_name_slot(fault): fault for fault in singles}
    pairs = [(fault, last[_name_slot(fault)]) for fault in singles]
    return [(earlier, later) for earlier, later in pairs if earlier.values != later.values]


def _name_slot(fault: Fault) -> object:
    """Return what two of the `SINGLE_FAULTS` share if they exclude each other."""
    if fault.name == "slow":
        return fault.values["node"]  # each node may be slow by a factor of its own
    return "crash-at" if fault.name == "winner-crash" else fault.name


def describe_conflict(earlier: Fault, later: Fault) -> str:
    return f"a trial cannot have both {earlier} and {later}"


def describe_inapplicable(plan: Faults, kinds: Collection[str]) -> str | None:
    """Say what a fault plan applies to, or return None if that is one of these kinds of target."""
    possible = applicable_kinds(plan)
    if any(kind in possible for kind in kinds):
        return None
    if not possible:
        return f"{format_joined(plan)} applies to nothing, because its parts have different targets"
    return f"{format_joined(plan)} applies to {' and '.join(possible)} only"


def check_compatible(faults: Faults) -> None:
    """Refuse two faults of which a trial would apply only one."""
    if conflicts := list_conflicts(faults):
        raise BadInputError(f"--faults: {describe_conflict(*conflicts[0])}; leave one out")


def check_faults_apply(plans: Iterable[Faults], kinds: Collection[str]) -> None:
    """Check that each fault plan applies to at least one of these kinds of target."""
    for plan in plans:
        if problem := describe_inapplicable(plan, kinds):
            raise BadInputError(f"--faults: {problem}; see: {format_command('list', 'faults')}")
