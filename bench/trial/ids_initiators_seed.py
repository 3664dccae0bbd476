"""Choose the ids, the initiators and the seed of a trial from the user's options."""

import random
from array import array
from functools import lru_cache

from algorithms.model import Claims, Id, Node, Position
from algorithms.theorem import Extreme

EXTREMES = ("best", "worst")  # the ids with the fewest and the most messages
SPREAD = "spread"  # one initiator, whose rank moves evenly through the trials of a cell
BY_ID = ("lowest", "highest")  # one initiator: the live node with that id
NAMED_INITIATORS = ("lowest", "random", "highest")  # reports show each by its name, in this order


def choose_initiators(
    policy: str,
    live: tuple[Position, ...],
    seed: int,
    victim: Position | None = None,
) -> tuple[Position, ...]:
    """Return the positions that start, or act on the suspicion of `victim`, ascending.

    `Scenario.resolve_initiators` turns the policies `BY_ID` into a position beforehand.

    Raises:
        ValueError: if the policy is unknown, or names a position that is dead in a first election.
    """
    first = live[0]
    if victim is not None:
        # The next live position on the ring
        first = min(live, key=lambda position: (position <= victim, position))
    if policy == "all":
        return live
    if policy == "one":
        return (first,)
    if policy == "random":
        policy = "random:1"
    kind, _, count = policy.partition(":")
    if kind == "random" and count.isdigit() and int(count) > 0:
        rng = random.Random(f"{seed}/initiators")
        chosen = rng.sample(live, min(int(count), len(live)))
        return tuple(sorted(chosen))

    if not policy.replace(",", "").isdigit():
        known = "all, one, lowest, random, highest, spread, random:K with K >= 1, or positions"
        raise ValueError(f"initiators cannot be {policy!r}; write {known} such as 0,3")
    positions = {int(word) for word in policy.split(",") if word}
    foreign = sorted(positions.difference(live))
    if victim is None and foreign:
        choice = f"choose from {live[0]} to {live[-1]}, without the dead"
        raise ValueError(f"initiator {foreign[0]} is not a live position; {choice}")
    return tuple(sorted(positions.intersection(live))) or (first,)


def choose_by_rank(ids: tuple[Id, ...], dead: tuple[Position, ...], quantile: float) -> Position:
    """Return the live position whose id lies at a `quantile`, from 0 for the lowest to below 1."""
    live = sorted(set(range(len(ids))).difference(dead), key=ids.__getitem__)
    return live[int(quantile * len(live))]


# Trials of one repetition share their ids, and run one after another
@lru_cache(maxsize=1)
def shuffle_ids(n: int, seed: int) -> tuple[Id, ...]:
    """Return the ids from 1 to n in random order."""
    # The items of an array lie in order: a list takes 1.03 times as long at a million nodes
    ids = array("q", range(1, n + 1))
    random.Random(f"{seed}/ids").shuffle(ids)
    return tuple(ids)


def declared_extreme(case: str, node_class: type[Node]) -> Extreme | None:
    """Return the `best` or `worst` case that an algorithm declares, if any."""
    claims: Claims = getattr(node_class, "claims", Claims())
    return claims.best_case if case == "best" else claims.worst_case


def choose_ids(
    policy: str,
    node_class: type[Node],
    n: int,
    seed: int,
) -> tuple[tuple[Id, ...], tuple[Position, ...] | None]:
    """Return the ids by position, and the initiators that the policy implies, or None.

    Raises:
        ValueError: for an unknown policy, a case that the algorithm does not declare, or ids that
            do not fit n.
    """
    match policy:
        case "best" | "worst":
            make_case = declared_extreme(policy, node_class)
            if make_case is None:
                choice = "choose random, ascending or descending ids"
                raise ValueError(f"{node_class.__name__} has no {policy} case; {choice}")
            return make_case(n)
        case "ascending":
            return tuple(range(1, n + 1)), None
        case "descending":
            return tuple(range(n, 0, -1)), None
        case "random":
            return shuffle_ids(n, seed), None
    return read_ids(policy, n), None


def read_ids(text: str, n: int) -> tuple[Id, ...]:
    """Parse n ids written as `3,1,2`."""
    try:
        ids = tuple(int(word) for word in text.split(","))
    except ValueError:
        known = "random, ascending, descending, best, worst or 3,1,2"
        raise ValueError(f"ids cannot be {text!r}; write {known}") from None
    if len(ids) != n:
        raise ValueError(f"{len(ids)} ids for {n} nodes; give as many as there are nodes")
    are_distinct = len(set(ids)) == n
    if not are_distinct or min(ids) < 1 or max(ids) >= 2**62:
        raise ValueError(f"ids {text} are not distinct whole numbers from 1 to 2^62")
    return ids


def trial_seed(seed: int, n: int, rep: int) -> int:
    """Derive the seed of a trial.

    It depends only on these three values, so all algorithms get the same ids and faults.
    """
    # Imported here because it loads all of OpenSSL, and node processes do not need it
    from hashlib import blake2b

    text = f"{seed}/{n}/{rep}"
    return int.from_bytes(blake2b(text.encode(), digest_size=6).digest())


def fault_seed(seed: int, fault: str) -> int:
    """Derive from the seed of a trial one that differs between faults."""
    return random.Random(f"{seed}/{fault}").getrandbits(48)
