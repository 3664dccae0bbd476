"""Describe what a search varied, what it held fixed, and what it never reached."""

import random
from collections.abc import Iterable, Iterator, Sequence

from algorithms.model import Model, Node, Periodic
from bench._support.plural import pluralize
from bench.trial.external.node import ProgramNode
from bench.trial.scenario import allows_recovery
from bench.verify.explorer.enumerate_moves import StateSpace
from bench.verify.explorer.model.random_choices import MAX_SEEDED_DRAWS

NODE_HANDLERS = ("on_start", "on_timeout", "on_suspect", "on_trust", "on_recover")
SAMPLE_WALKS = 100  # random walks that stand in for a search that would take too long
# Random walks that look for a handler under another option; more if they end early
COVERAGE_WALKS = 20
COVERAGE_WALK_STEPS = 200  # in each of those

# -- what was varied -----------------------------------------------------------------------------


# One condition for each thing that a search may vary
def describe_varied(system: StateSpace) -> str:
    """Describe what was explored."""
    spares = system.model.spares(system.n)
    recoveries = min(system.rules.recoveries, system.rules.crashes) if spares else 0
    crashes = min(system.rules.crashes, spares + recoveries)
    words = ["every order of messages"]
    if system.rules.fifo:
        words.append("but each link in order")
    if system.any_initiators:
        words.append("any nodes start")
    words += describe_draws(system)
    if crashes:
        words.append(f"up to {pluralize(crashes, 'crash', 'crashes')}, between and inside events")
    else:
        words.append("no crash")
    if recoveries:
        words.append(f"up to {pluralize(recoveries, 'recovery', 'recoveries')}, at any step")
    words += describe_links(system)
    if crashes:
        words.append("re-election included")
        if system.rules.forgets:
            words.append("messages of an earlier election are dropped without a reply")
    words += describe_timers(system)
    if system.rules.epochs:
        words.append(f"at most {pluralize(system.rules.epochs, 'election')}")
    if system.rules.has_heartbeats and system.rules.late:
        words.append("heartbeats left out")
    if system.transitions.reduce:
        words.append("equivalent orders explored once")
    return ", ".join(words)


def describe_draws(system: StateSpace) -> Iterator[str]:
    """Describe which random draws were choices of the search."""
    if system.randomness.drawn and system.rules.draws:
        draws = pluralize(system.rules.draws, "random draw")
        yield f"up to {draws} of each node"
    if system.randomness.draws_truncated:
        limit = system.rules.draws + MAX_SEEDED_DRAWS
        yield f"without executions in which a node draws more than {limit} times"


def describe_links(system: StateSpace) -> Iterator[str]:
    """Describe the link faults that were explored."""
    if system.rules.losses:
        yield f"up to {pluralize(system.rules.losses, 'message')} lost"
    if system.rules.duplicates:
        yield f"up to {pluralize(system.rules.duplicates, 'message')} duplicated"
    if system.rules.isolations:
        yield f"up to {pluralize(system.rules.isolations, 'node')} isolated from any step on"


def describe_timers(system: StateSpace) -> Iterator[str]:
    """Describe when timers fired, if any did."""
    if "on_timeout" not in system.nodes.reached:
        return
    if system.early:
        yield "timers at any time"
    if system.rules.timed:
        yield "timers on time, and hops of up to delta"
    if system.rules.late_messages:
        yield "timers on time, and hops of any length"
    if not system.early and not system.rules.messages_take_time:
        yield "timers only when nothing is in flight"
        if system.rules.early_timers:
            yield f"but for {pluralize(system.rules.early_timers, 'early one')}"
        if not system.rules.late:
            yield "in the order in which they are due"


# -- what was not --------------------------------------------------------------------------------


def omits_early_timers(system: StateSpace) -> bool:
    """Return whether the model lets timers fire earlier than the search did."""
    if "on_timeout" not in system.nodes.reached or system.early:
        return False
    return not system.rules.messages_take_time and system.model.safety != "eventual"


def allows_isolation(model: Model) -> bool:
    """Return whether a model allows that a node is isolated, and promises safety meanwhile."""
    return model.channels == "lossy" and model.safety != "eventual"


def omits_false_suspicions(system: StateSpace) -> bool:
    """Return whether nodes must recover from false suspicions, and none was explored."""
    if "on_timeout" not in system.nodes.reached or system.rules.early_timers or system.rules.timed:
        return False
    return system.rules.settles and system.model.safety == "eventual"


def omits_late_heartbeats(system: StateSpace) -> bool:
    """Return whether a late heartbeat could cause a violation, and none was explored."""
    may_be_late = system.model.timing != "synchronous" and system.model.safety != "eventual"
    # The searches of a lease keep its heartbeats
    is_left_out = not (system.rules.late or system.rules.is_lease)
    return may_be_late and system.rules.has_heartbeats and is_left_out


def describe_fixed(system: StateSpace, ids: str, initiators: str, others: str = "") -> str:
    """Describe what was not varied, each with the option that varies it.

    `others` holds the options that separate searches covered.
    """
    could_vary = list_fixed_inputs(system, ids, initiators) | list_fixed_faults(system)
    variants = [name for name, it in system.node_class.parameters.items() if it.variants]
    could_vary[f"{' and '.join(variants)} (--param)"] = bool(variants)
    left = [words for words, could in could_vary.items() if could]
    return ", ".join(it for it in left if not any(f"({flag})" in it for flag in others.split()))


def list_fixed_inputs(system: StateSpace, ids: str, initiators: str) -> dict[str, bool]:
    """Map each input of an election to whether the search held it fixed."""
    model = system.model
    start = "--crashes 0" if initiators == "any" else "--initiators any"
    has_delays = system.rules.has_heartbeats or system.rules.retries
    later_draws = f"later random draws, but for {SAMPLE_WALKS} random walks (--draws)"
    return {
        "ids (--ids all)": model.identity == "unique" and ids != "all",
        f"initiators ({start})": model.start == "any" and not system.any_initiators,
        "random delays (-s)": has_delays and system.randomness.drawn,
        later_draws: not has_delays and system.randomness.drew_later,
        "random numbers (-s)": has_external_rng(system.node_class),
        "the graph (--topology)": model.is_on_graph,
        "the link delays that nodes read, which are all 1": "delays" in model.knows,
    }


def list_fixed_faults(system: StateSpace) -> dict[str, bool]:
    """Map each kind of fault to whether the model allows it and the search left it out."""
    model = system.model
    rules = system.rules
    is_lossy = model.channels == "lossy"
    may_recover = rules.crashes > 0 and allows_recovery(system.node_class)
    untimely = "late messages" if rules.is_lease else "early timers"
    return {
        f"any number of {untimely} (--late-timers)": omits_early_timers(system),
        "late heartbeats": omits_late_heartbeats(system),
        "crashes (--crashes)": model.spares(system.n) > 0 and not rules.crashes,
        "which node reacts to a crash (--initiators one)": may_recover and system.any_initiators,
        "recoveries (--recoveries)": may_recover and not rules.recoveries,
        "lost messages (--losses)": is_lossy and not rules.losses,
        "duplicated messages (--duplicates)": is_lossy and not rules.duplicates,
        "isolated nodes (--isolations)": allows_isolation(model) and not rules.isolations,
    }


def has_external_rng(node_class: type[Node]) -> bool:
    """Return whether the algorithm is an external program that draws random numbers."""
    return issubclass(node_class, ProgramNode) and bool(node_class.program.declared.random)


# -- what was never reached ----------------------------------------------------------------------


def find_unreached(system: StateSpace, reached: set[str]) -> list[str]:
    """Return the message types that never arrived and the handlers that never ran.

    Those that these options make unreachable are left out.
    """
    node_class = system.node_class
    kinds = list(node_class.messages)
    if system.rules.has_heartbeats and system.rules.late:  # then heartbeats are left out
        kinds = [kind for kind in kinds if not issubclass(kind, Periodic)]
    found = [kind.__name__ for kind in kinds]
    if not issubclass(node_class, ProgramNode):
        found += [it for it in NODE_HANDLERS if getattr(node_class, it) is not getattr(Node, it)]

    impossible = set[str]()
    if not system.rules.crashes:
        impossible.add("on_suspect")
    if not system.rules.recoveries:
        impossible |= {"on_trust", "on_recover"}
    return [name for name in found if name not in reached | impossible]


def find_reaching_options(
    missing: Sequence[str],
    variations: Iterable[tuple[str, StateSpace]],
) -> dict[str, str]:
    """Map each missing handler that random walks reach to the first options that do."""
    found = dict[str, str]()
    for flags, system in variations:
        if len(found) == len(missing):
            return found
        seed = 0
        steps = 0
        while steps < COVERAGE_WALKS * COVERAGE_WALK_STEPS and set(missing) - system.nodes.reached:
            steps += max(1, walk_for_coverage(system, random.Random(seed)))
            seed += 1
        for name in missing:
            if name in system.nodes.reached:
                found.setdefault(name, flags)
    return found


def walk_for_coverage(system: StateSpace, rng: random.Random) -> int:
    """Take random steps, so that the system records which handlers they reach; return how many."""
    state = system.initial
    for taken in range(COVERAGE_WALK_STEPS):
        moves = system.moves(state)
        if not moves:
            return taken
        state = system.transitions.step(state, rng.choice(moves))
    return COVERAGE_WALK_STEPS
