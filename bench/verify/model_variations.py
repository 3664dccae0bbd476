"""List what an algorithm's model allows and the main search did not vary.

An algorithm is called safe only if all of these hold as well:

- Other ids, and the same ids at other positions. Nodes that only compare ids behave alike
  then, which a `Bisimulation` shows without a search. If they do more, further ids are searched,
  and random ones are sampled.
- Other values of random draws, in the same way.
- Early timers, lost or duplicated messages, an isolated node, and recoveries. Each is searched
  alone, and together with the faults that the user asked for. None exceeds a typed limit.
"""

import random
from collections.abc import Iterator, Mapping, Sequence
from itertools import permutations
from typing import Any, NamedTuple

import msgspec

from algorithms import ALGORITHMS
from algorithms.model import Id, Model, Node
from bench._support.plural import pluralize
from bench.trial.guards.redirect_rngs import is_redirectable
from bench.trial.resolve import is_program
from bench.trial.scenario import Scenario, allows_recovery, handles_recovery
from bench.verify.describe_search_limits import (
    allows_isolation,
    omits_early_timers,
    omits_false_suspicions,
)
from bench.verify.explorer.enumerate_moves import StateSpace
from bench.verify.explorer.model.assumptions import HANDOVER_EPOCHS, late_epochs
from bench.verify.explorer.model.random_choices import tried_values
from bench.verify.explorer.model.states import SEEDED_DELAY, SHORTEST_DELAY
from bench.verify.explorer.symmetry import Bisimulation
from bench.verify.options import (
    FAULT_BUDGETS,
    LATE_SEARCH_LIMIT,
    SEARCH_LIMIT,
    VerifyOptions,
    make_system,
)

# Ids that do not follow one another. Four of them keep their order in a set of Python, as 1 to 4 do
OTHER_IDS = (9, 10, 12, 15, 20, 27)
# The same with the same hashes modulo 32, but above 256: equal ones need not be the same object
LARGE_IDS = tuple(1024 + identity for identity in OTHER_IDS)
# Ids for nodes that compute with them: all have the same remainder by any number up to 10, and as
# texts they have another order
SIMILAR_IDS = (5040, 10080, 15120, 20160, 25200, 30240)
ID_RANGES = (30, 300, 10**6)  # of sampled ids: scores tie more often among small ones
NO_FAULTS = dict.fromkeys(FAULT_BUDGETS, 0)
CRASH_SEARCH_LIMIT = 20_000  # states of an optional variation, as with the default crash
WALK_EPOCHS = 3  # terms of the walks before a search, unless the user bounds them
WALK_EARLY_TIMERS = 6  # in those of them that keep the heartbeats
VALUES = 8  # how many values around each that was tried are compared with it
ISOLATION = "an isolated node"
RECOVERY = "a crash and a recovery"
LINK_FAULTS = {"losses": "lost", "duplicates": "duplicated"}


class Variation(NamedTuple):
    """Something that the model allows, with the options that explore it."""

    words: str
    options: VerifyOptions
    flags: str = ""  # the options of the command line that it varies
    # Whether an algorithm is not called safe without it. Otherwise it is a fault budget, such as
    # the number of crashes, which users choose
    is_needed: bool = True


# -- faults and timers ---------------------------------------------------------------------------


def list_variations(options: VerifyOptions, system: StateSpace) -> list[Variation]:
    """List each fault that the main search left out, alone and with the faults of `options`."""
    asked = {name: getattr(options, name) for name in NO_FAULTS}
    if not system.model.spares(system.n):
        asked |= {"crashes": 0, "recoveries": 0}
    alone = list(list_further_faults(options, system))
    combined = [add_faults(variation, asked) for variation in alone]
    distinct = list[Variation]()
    for variation in sorted(alone + combined, key=lambda it: not it.is_needed):
        if all(variation.options != other.options for other in distinct):
            distinct.append(variation)
    return distinct


def add_faults(variation: Variation, asked: Mapping[str, int]) -> Variation:
    """Return a variation that has at least the fault budgets that the user `asked` for."""
    own = variation.options
    more = {name: count for name, count in asked.items() if count > getattr(own, name)}
    if own.late:
        more.pop("early_timers", None)  # all timers may be early already
    if not more:
        return variation
    options = msgspec.structs.replace(own, **more)
    flags = " ".join(f"--{name.replace('_', '-')} {count}" for name, count in more.items())
    is_default = more == {"crashes": 1}
    if is_default and own.delays != (SEEDED_DELAY,):
        return variation  # which has many states already
    if is_default:
        options.limit = min(options.limit, CRASH_SEARCH_LIMIT)
    is_needed = variation.is_needed and not is_default
    return Variation(f"{variation.words} ({flags})", options, variation.flags, is_needed)


def list_further_faults(options: VerifyOptions, system: StateSpace) -> Iterator[Variation]:
    """Yield each fault that the model and the user allow, and that the main search left out."""
    yield from list_early_timers(options, system)
    yield from list_link_faults(options, system)
    if options.clamp("isolations"):
        yield from list_isolations(with_only(options, isolations=1), system)
    if options.clamp("recoveries"):
        yield from list_recoveries(options, system)


def with_only(options: VerifyOptions, **changes: Any) -> VerifyOptions:
    """Return the options of a further search, which has no faults but those in `changes`."""
    limit = LATE_SEARCH_LIMIT if options.limit == SEARCH_LIMIT else options.limit
    return msgspec.structs.replace(options, limit=limit, **(NO_FAULTS | changes))


def choose_epochs(options: VerifyOptions, system: StateSpace) -> int:
    """Return the terms of a further search with timers at any time."""
    return options.epochs or (HANDOVER_EPOCHS if system.rules.is_lease else 1)


def list_early_timers(options: VerifyOptions, system: StateSpace) -> Iterator[Variation]:
    """Yield the variations with early timers that the main search left out."""
    if not options.allows_late:
        return  # it had as many as the user allows
    model = system.model
    one_early = Variation("an early timer", with_only(options, early_timers=1), "--early-timers")
    if omits_early_timers(system):
        epochs = choose_epochs(options, system)
        late = with_only(options, late=True, epochs=epochs)
        # Without terms, no limit on elections bounds the retransmissions. A fault budget does
        has_budget = system.rules.forgets and model.timing == "partially synchronous"
        yield Variation(describe_lateness(model, epochs), late, "--late-timers", not has_budget)
        if has_budget:
            yield one_early
        # Two nodes have few enough states for one more
        if system.n == 2 and epochs == 1 and not options.epochs:
            both = with_only(options, late=True, epochs=2)
            yield Variation(describe_lateness(model, 2), both, "--late-timers", False)
    if omits_false_suspicions(system):
        yield one_early


def list_link_faults(options: VerifyOptions, system: StateSpace) -> Iterator[Variation]:
    """Yield the variation with a lost and a duplicated message, unless the main search had both."""
    faults = list(filter(options.clamp, LINK_FAULTS))
    if system.model.channels != "lossy" or all(getattr(options, it) for it in faults):
        return
    words = " or ".join(LINK_FAULTS[it] for it in faults)
    flags = " ".join(f"--{it}" for it in faults)
    yield Variation(f"a {words} message", with_only(options, **dict.fromkeys(faults, 1)), flags)


def list_recoveries(options: VerifyOptions, system: StateSpace) -> Iterator[Variation]:
    """Yield the variation with a crash and a recovery, unless the main search had it."""
    model = system.model
    if not (options.crashes and model.spares(system.n) and has_own_recovery(system.scenario)):
        return
    back = with_only(options, crashes=1, recoveries=1)
    # A node that forgets its vote does harm only while that election is still open
    is_hasty = model.timing == "partially synchronous" and model.safety != "eventual"
    if is_hasty and options.allows_late:
        if not (options.recoveries and options.late):
            late = msgspec.structs.replace(back, late=True, epochs=choose_epochs(options, system))
            yield Variation(RECOVERY, late, "--recoveries --late-timers", False)
    elif not options.recoveries:
        back.limit = min(back.limit, CRASH_SEARCH_LIMIT)
        yield Variation(RECOVERY, back, "--recoveries", False)


def list_isolations(options: VerifyOptions, system: StateSpace) -> Iterator[Variation]:
    """Yield the variations with the isolation in `options` that the main search left out."""
    rules = system.rules
    if not allows_isolation(system.model) or system.n < 2:
        return
    # A lease is there for this fault. Others may retry on both sides, so that no state recurs
    if not rules.is_lease:
        options.limit = min(options.limit, CRASH_SEARCH_LIMIT)
    if not rules.isolations:
        yield Variation(ISOLATION, options, "--isolations", rules.is_lease)
    if rules.delays_matter and system.randomness.drawn:
        # Only an early rival shows that a holder stays a little too long
        hasty = msgspec.structs.replace(options, delays=(SHORTEST_DELAY,))
        words = f"{ISOLATION} with the shortest random delays"
        yield Variation(words, hasty, "--isolations", False)


def describe_lateness(model: Model, epochs: int) -> str:
    """Describe what `--late-timers` allows in so many terms."""
    if model.safety == "lease":
        return "late messages"
    return f"timers at any time in {pluralize(epochs, 'election')}"


def has_own_recovery(scenario: Scenario) -> bool:
    """Return whether the algorithm handles a recovery itself."""
    model = scenario.node_class.model
    if is_program(scenario.algorithm):
        # Its handlers cannot be seen, so this is a guess from the kind of algorithm
        return model.timing == "partially synchronous" and model.safety != "eventual"
    return model.failures != "none" and handles_recovery(scenario.node_class)


def list_mixed_faults(options: VerifyOptions, system: StateSpace) -> list[VerifyOptions]:
    """List options with all the faults at once that the variations add one at a time."""
    mixed = msgspec.structs.replace(options)
    if system.model.channels == "lossy":
        mixed.losses = options.losses or options.clamp("losses")
        mixed.duplicates = options.duplicates or options.clamp("duplicates")
    may_recover = has_own_recovery(system.scenario) and allows_recovery(system.node_class)
    if options.crashes and system.model.spares(system.n) and may_recover:
        mixed.recoveries = options.recoveries or options.clamp("recoveries")
    if system.model.timing != "partially synchronous" or not options.allows_late:
        return [mixed]
    return list_early_timings(mixed, system)


def list_early_timings(options: VerifyOptions, system: StateSpace) -> list[VerifyOptions]:
    """List the options with each way in which timers may be early under partial synchrony."""
    if system.model.safety == "eventual":
        if not system.rules.settles:
            return [options]
        return [msgspec.structs.replace(options, early_timers=options.early_timers or 1)]

    if options.has_default_epochs or not options.epochs:
        options = msgspec.structs.replace(options, epochs=WALK_EPOCHS)
    late = msgspec.structs.replace(options, late=True, early_timers=0)
    if options.late or not system.rules.has_heartbeats:
        return [late]
    # With timers at any time heartbeats are left out, and with a number of early ones they stay
    early_timers = options.early_timers or WALK_EARLY_TIMERS
    return [late, msgspec.structs.replace(options, early_timers=early_timers)]


def describe_further_faults(options: VerifyOptions, asked: VerifyOptions, model: Model) -> str:
    """Describe the faults of `options` beyond those `asked` for; an empty string if none is."""
    is_later = options.late and (options.epochs > asked.epochs or not asked.late)
    further = {
        describe_lateness(model, options.epochs): is_later,
        "early timers": options.early_timers > asked.early_timers,
        "a lost message": options.losses > asked.losses,
        "a duplicated message": options.duplicates > asked.duplicates,
        ISOLATION: options.isolations > asked.isolations,
        RECOVERY: options.recoveries > asked.recoveries,
    }
    return ", ".join(words for words, is_further in further.items() if is_further)


def list_samples(options: VerifyOptions, system: StateSpace) -> Iterator[Variation]:
    """Yield the variations that no search can exhaust, which random walks sample."""
    if omits_early_timers(system) and options.allows_late:
        epochs = options.epochs or late_epochs(system.model)
        early = msgspec.structs.replace(options, late=True, early_timers=0, epochs=epochs)
        yield Variation("timers that fire before messages arrive", early)
    if system.randomness.drawn and not (system.rules.has_heartbeats or system.rules.retries):
        yield Variation("", options)


def list_quorum_samples(options: VerifyOptions, node_class: type[Node]) -> Iterator[Variation]:
    """Yield the faults under which a miscounted majority of five nodes elects two leaders.

    Among three nodes one vote besides a node's own is a majority, so no count can be wrong.
    """
    model = node_class.model
    if model.failures != "minority" or model.timing == "synchronous":
        return
    early = msgspec.structs.replace(options, late=True, epochs=1, crashes=0, initiators="all")
    if model.channels == "lossy":
        yield Variation("duplicated messages", msgspec.structs.replace(early, duplicates=3))
    restarts = msgspec.structs.replace(early, epochs=2, crashes=2)
    if allows_recovery(node_class):
        restarts.recoveries = 2
    yield Variation("crashes in two elections", restarts)


# -- ids and positions ---------------------------------------------------------------------------


def list_asymmetric_ids(options: VerifyOptions, system: StateSpace) -> Iterator[tuple[Id, ...]]:
    """Yield the arrangements of ids that may not be symmetric to a searched one.

    There are none if the user named the ids.
    """
    if options.ids != "all" or system.model.identity == "anonymous" or system.n < 2:
        return
    ids = tuple(system.ids)
    if max(ids) > system.n:
        return  # it is such an arrangement itself
    algorithm = system.scenario.algorithm
    if computes_with_ids(options, system):
        yield from list_renamed(system, (OTHER_IDS, SIMILAR_IDS))
    if system.model.topology != "complete" or ids != tuple(sorted(ids)):
        return

    # Nodes iterate over the others in the order of their positions
    backwards = ids[::-1]
    turned = (*ids[1:], ids[0])
    others = (make_system(options, algorithm, other) for other in (backwards, turned))
    bisimulations = [Bisimulation(system, other) for other in others]
    if not all(bisimulation.holds for bisimulation in bisimulations):
        yield from permutations(ids)
    elif system.rules.crashes and any(bisimulation.reorders for bisimulation in bisimulations):
        yield backwards  # a node that crashes has told others first


def rename(ids: Sequence[Id], others: Sequence[Id]) -> tuple[Id, ...]:
    """Return ids in the same order that are not consecutive."""
    return tuple(others[it - 1] for it in ids)


def list_renamed(system: StateSpace, choices: Sequence[Sequence[Id]]) -> list[tuple[Id, ...]]:
    """Rename the ids to those choices that lie in the declared range, and to its ends."""
    max_id = system.model.max_id
    if isinstance(max_id, int):
        choices = [
            *choices,
            range(max_id - system.n + 1, max_id + 1),
            (*range(1, system.n), max_id),
        ]
    renamed = [rename(system.ids, others) for others in choices]
    return [ids for ids in renamed if system.model.allows_ids(ids)]


def find_id_dependence(options: VerifyOptions, system: StateSpace) -> str | None:
    """Name the ids that need a sample, or return None if the searched ones stand for all."""
    if options.ids != "all" or system.model.identity == "anonymous":
        return None
    return "other ids" if computes_with_ids(options, system) else None


def sample_ids(model: Model, n: int, count: int, seed: int) -> Iterator[tuple[Id, ...]]:
    """Yield random arrangements of random ids from the declared range."""
    ends = [model.max_id + 1] if isinstance(model.max_id, int) else ID_RANGES
    rng = random.Random(f"{seed}/ids")
    for _ in range(count):
        yield tuple(rng.sample(range(1, rng.choice(ends)), n))


def computes_with_ids(options: VerifyOptions, system: StateSpace) -> bool:
    """Return whether nodes do more with ids than compare them."""
    if system.n > len(OTHER_IDS):
        return False
    for ids in list_renamed(system, (OTHER_IDS, LARGE_IDS, SIMILAR_IDS)):
        other = make_system(options, system.scenario.algorithm, ids)
        if not Bisimulation(system, other).holds:
            return True
    return False


# -- other machines ------------------------------------------------------------------------------


def find_hash_dependence(_options: VerifyOptions, system: StateSpace) -> str | None:
    """Describe how a user's nodes depend on the process's hash seed, or return None.

    A search runs in one process, where all nodes see a set of strings in the same order.
    """
    algorithm = system.scenario.algorithm
    if algorithm in ALGORITHMS or is_program(algorithm):
        return None
    # Imported late, because a search that finds a violation does not need it
    from bench.verify.purity import fingerprint_in_subprocess

    if fingerprint_in_subprocess(algorithm, 1) == fingerprint_in_subprocess(algorithm, 2):
        return None
    otherwise = "sets of texts have another order there, and hash() and id() other values"
    return f"nodes do something else in another process: {otherwise}; use sorted() and self.id"


# -- random numbers ------------------------------------------------------------------------------


def find_foreign_rng(_options: VerifyOptions, system: StateSpace) -> str | None:
    """Describe why the search cannot choose the nodes' random numbers, or return None."""
    algorithm = system.scenario.algorithm
    if algorithm in ALGORITHMS or is_program(algorithm):
        return None
    from bench.verify.purity import has_hidden_draws  # late, as above

    is_redirected = all(map(is_redirectable, system.randomness.shared_rngs))
    if is_redirected and not has_hidden_draws(algorithm):
        return None
    return "it draws random numbers that no search can choose; draw from self.rng"


def find_draw_dependence(options: VerifyOptions, system: StateSpace) -> str | None:
    """Name the draws that need a sample, or return None if the searched ones stand for all."""
    for step in range(VALUES):
        substitute = NearbyValues(max(2, system.n), step)
        if has_known_responses(system, substitute):
            continue
        other = make_system(options, system.scenario.algorithm, system.ids)
        other.randomness.substitute = substitute
        # Some numbers are delays. If timers need not be exact, early ones are searched, too
        are_exact = system.rules.timed or system.rules.is_lease
        if not Bisimulation(system, other, has_late_timers=not are_exact).holds:
            return "other random numbers"
    return None


def has_known_responses(system: StateSpace, substitute: "NearbyValues") -> bool:
    """Return whether substituted draws lead only to responses that the search saw."""
    system.randomness.substitute = substitute
    try:
        for local_input in system.randomness.partial:
            outcomes = system.nodes.responses(local_input)
            for draws in outcomes:
                response = system.nodes.try_once(local_input, system.randomness.make_script(draws))
                if response not in outcomes.values():
                    return False
        return True
    finally:
        system.randomness.substitute = None


class NearbyValues:
    """Substitutes nearby values for those that a search tries, in the same order."""

    def __init__(self, max_values: int, step: int) -> None:
        self.max_values = max_values
        self.step = step

    def __call__(self, size: int, chosen: int) -> int:
        if size <= self.max_values:
            return chosen
        place = tried_values(size, self.max_values).index(chosen)
        block = size // self.max_values
        return place * size // self.max_values + self.step * block // VALUES
