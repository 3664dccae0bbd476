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
# A trial has room for one of each
SINGLE_FAULTS = {"crash-at", "delay", "drift", "duplicate", "loss", "reorder", "slow", "write"}


def read_faults(options: Options, chosen: bool = False) -> list[Faults]:
    """Return the fault plans, each extended by `--loss`, by default that of a measured network.

    It replaces a fault of the same name, unless the user has `chosen` that.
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
        if chosen:
            check_compatible((*plan, *added))
        replaced = [fault.form for fault in added]
        # `none:for=10s` stays, because it says how long the trial lasts
        others = [it for it in plan if it.form not in replaced and it != Fault("none")]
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
        if fault.name not in SINGLE_FAULTS or fault.form.is_second_form:
            continue
        # Each node may be slow by a factor of its own
        node = fault.values["node"] if fault.name == "slow" else None
        other = seen.setdefault((fault.name, node), fault)
        if other.values != fault.values:
            option = " or --loss" if fault.name == "loss" else ""
            both = f"a trial cannot have both {other} and {fault}"
            raise BadInputError(f"--faults{option}: {both}; leave one out")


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
