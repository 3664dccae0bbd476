"""Turn the faults of a trial into its plan: what is injected when, and into which node."""

import random
from collections.abc import Iterable, Iterator, Sequence

import msgspec

from algorithms.model import Position
from bench.trial.faults.catalogue import KINDS, FaultContext
from bench.trial.faults.parser import Fault, Faults
from bench.trial.faults.plan import (
    Crash,
    CrashPoint,
    Injection,
    Leave,
    LinkFaults,
    Pause,
    Plan,
)


# The last two arguments say when the first injection falls
def make_plan(  # noqa: PLR0913
    faults: Faults,
    ids: Sequence[int],
    dead: tuple[Position, ...],
    seed: int,
    period: float,
    phase: float | None = None,
) -> Plan:
    """Build the fault plan of a trial.

    The first injection falls at the fraction `phase` of the heartbeat `period` (s), which may be 0.
    Without a phase, the seed chooses one.
    """
    # This saves seeding two generators, a third of the time to reset a node
    if faults == (Fault("none"),):
        return Plan()
    rng = random.Random(f"{seed}/fault")
    if phase is None:
        phase = random.Random(f"{seed}/moment").random()
    moment = phase * period
    live = [position for position in range(len(ids)) if position not in dead]

    by_fault: list[list[Injection]] = []
    crash_point: CrashPoint | None = None
    link_faults = LinkFaults()
    drift = 0.0
    rates: list[str] = []
    for part, one in enumerate(faults):
        injections: list[Injection] = []
        given = one.with_defaults.values
        context = FaultContext(one.name, str(one), given, ids, live, moment, rng)
        for effect in one.form.effects(context):
            match effect:
                case Injection():
                    injections.append(msgspec.structs.replace(effect, part=part))
                case CrashPoint():
                    crash_point = effect
                case {"drift": drift}:
                    rates.append(str(one))
                case _:
                    link_faults = link_faults.combine(LinkFaults(**effect))
                    rates.append(str(one))
        by_fault.append(injections)

    in_order = sorted(sequence_leader_faults(by_fault), key=lambda injection: injection.at)
    return Plan(
        injections=tuple(in_order),
        link_faults=link_faults,
        crash_point=crash_point,
        rates=tuple(rates),
        settled=any(one.form.settled for one in faults),
        drift=drift,
    )


def sequence_leader_faults(by_fault: Iterable[list[Injection]]) -> Iterator[Injection]:
    """Order faults so that no two of them remove the same leader.

    Two simultaneous crashes of the leader would be one crash. So after a fault that removes the
    leader, the next one that targets the leader waits until all nodes agree on another.
    """
    # The nodes have a leader, and so does a recipe's backend: True stands for the latter
    without_leader = set[bool]()
    for injections in by_fault:
        if may_wait(injections):
            on_service = injections[0].on_service
            if on_service in without_leader:
                injections = [msgspec.structs.replace(it, waits=True) for it in injections]
            elif any(map(removes_leader, injections)):
                without_leader.add(on_service)
        yield from injections


def removes_leader(injection: Injection) -> bool:
    action = injection.action
    # After a power loss, the node that crashes is the leader that it has isolated
    hits_leader = action.includes_leader or injection.follows
    return isinstance(action, Crash | Leave | Pause) and hits_leader


def may_wait(injections: list[Injection]) -> bool:
    """Return whether a fault targets the leader and may wait until there is one."""
    if not injections:
        return False
    first = injections[0]
    has_time = first.has_own_time or first.fault.startswith("strike:")
    return first.targets_leader and not has_time


def is_covered(faults: Faults, timing: str, channels: str) -> bool:
    """Return whether an algorithm for such timing and channels must tolerate the faults."""
    exempt = set[str]()  # what it need not tolerate
    if timing == "synchronous":
        exempt.add("asynchronous")
    if channels == "reliable FIFO":
        exempt.add("unordered")
    if channels != "lossy":
        exempt.add("lossy")
    return not any(fault.covers in exempt for fault in faults)


def with_default_duration(faults: Faults, time: str) -> Faults:
    """Return the faults, with `time` as the duration of those that need and lack one."""
    timed = []
    for one in faults:
        # Each trial of `cut:every` gets its length from the timeout of its algorithm
        if one.form.has_duration and "for" not in one.parameters and not one.is_every_cut:
            one = Fault(one.name, one.parameters | {"for": time})
        timed.append(one)
    return tuple(timed)


def applicable_kinds(faults: Faults) -> list[str]:
    """Return the `KINDS` to which all of the faults apply."""
    return [kind for kind in KINDS if all(kind in it.form.applies_to for it in faults)]
