"""Arrange the ids of `--ids best` and `worst` for the initiators and the fault of a trial.

A declared case holds for a first election with its own initiators. For any other election, ids are
accepted only if the theorem says that they reach the declared bound. Otherwise they are searched.
"""

from collections.abc import Mapping

from algorithms.model import Arrangement, Id, Node, ascending
from bench.engines.base.interface import Settings
from bench.trial.failure_detector import Detector
from bench.trial.faults.parser import parse_joined
from bench.trial.faults.spelling import expand_names
from bench.trial.ids_initiators_seed import EXTREMES, SPREAD, choose_initiators, declared_extreme
from bench.trial.network.graph_families import RANDOM_FAMILIES
from bench.trial.properties import Uniform, parse_properties
from bench.trial.resolve import parse_parameters
from bench.trial.scenario import find_variant


def needs_search(grid: Settings, algorithm: str, n: int, fault: str) -> bool:
    """Return whether a grid asks for a best or worst case that no theorem gives."""
    return grid.ids in EXTREMES and proven_extreme(grid, algorithm, n, fault) is None


def check_extreme(grid: Settings, fault: str) -> None:
    """Raise ValueError unless a grid's trials under a fault have one best and one worst case."""
    unknown = f"there is no single {grid.ids} case"
    if grid.initiators == SPREAD:
        raise ValueError(f"{unknown} with --initiators {SPREAD}; write one or all")
    # A search would vary these, too, and end with other ones for each algorithm
    if grid.topology.partition(":")[0] in RANDOM_FAMILIES:
        raise ValueError(f"{unknown} if each trial draws a graph {grid.topology}; give one graph")
    if any(isinstance(it, Uniform) for it in parse_properties(grid.properties).values()):
        raise ValueError(f"{unknown} if each trial draws its properties; list their values")
    if _list_failures(fault) not in ([], ["leader-crash"]):
        raise ValueError(f"{unknown} under {fault}; write -f none or -f leader-crash")


def _list_failures(fault: str) -> list[str]:
    """List the names of the faults that do more than delay messages."""
    parts = expand_names(parse_joined(fault))
    return [part.name for part in parts if part.name not in ("none", "delay")]


def proven_extreme(
    grid: Settings, algorithm: str, n: int, fault: str
) -> tuple[tuple[Id, ...], str] | None:
    """Return the ids with the fewest or most messages, and the policy of their initiators.

    Return None if the algorithm's claims do not give them for this election.
    """
    node_class = find_variant(algorithm, grid.parameters.get(algorithm, {}))
    make_case = declared_extreme(grid.ids, node_class)
    crashes = _list_failures(fault) == ["leader-crash"]
    if make_case is None or not _covers_conditions(grid, node_class, crashes):
        return None

    declared, starts = make_case(n - 1 if crashes else n)
    own = {1: "one", len(declared): "all"}.get(len(starts), "some")
    asked = _requested_initiators(grid) or own
    is_declared_election = not crashes and (asked == own or n == 1)
    if is_declared_election:
        return declared, ",".join(map(str, starts))

    if asked == "some" or not _covers_parameters(node_class, grid.parameters.get(algorithm, {})):
        return None
    for ids in _list_candidates(declared, starts[0], crashes):
        if _reaches_bound(node_class, grid.ids, ids, asked, crashes):
            return ids, asked
    return None


def _covers_conditions(grid: Settings, node_class: type[Node], crashes: bool) -> bool:
    """Return whether theorems cover the live nodes, initiators and failure detector of a grid."""
    if grid.dead or grid.initiators not in ("one", "all"):
        return False
    uses_heartbeats = node_class.model.pulse or grid.detector != Detector.PERFECT
    return not (crashes and uses_heartbeats)


def _requested_initiators(grid: Settings) -> str | None:
    """Return the initiators that the user chose, or None if the case may bring its own."""
    return grid.initiators if grid.initiators == "one" or grid.all_start else None


def _covers_parameters(node_class: type[Node], texts: Mapping[str, str]) -> bool:
    """Return whether each value is a declared variant, or a timeout, which has a minimum."""
    for name, text in texts.items():
        parameter = node_class.parameters[name]
        if not parameter.least and text not in (parameter.default, *parameter.variants):
            return False
    return True


def _list_candidates(declared: tuple[Id, ...], start: int, crashes: bool) -> list[tuple[Id, ...]]:
    """List ids that may reach the bound. In each, the first live node starts or notices."""
    rotated = declared[start:] + declared[:start]
    in_order = ascending(len(declared))
    rings = [rotated, in_order, in_order[::-1]]
    if crashes:
        return [(max(ring) + 1, *ring) for ring in rings]
    return rings


def _reaches_bound(
    node_class: type[Node], case: str, ids: tuple[Id, ...], policy: str, crashes: bool
) -> bool:
    """Return whether the theorem gives these ids its `case`, best or worst, in every schedule.

    If the leader `crashes`, it must be the node at position 0.
    """
    claims = node_class.claims
    bounds = getattr(claims, policy)
    defaults = parse_parameters(node_class, {})

    def arrange(dead: tuple[int, ...]) -> Arrangement:
        # All nodes start the election that precedes a crash
        who = "all" if crashes and not dead else policy
        starts = choose_initiators(who, tuple(range(len(dead), len(ids))), 0)
        return Arrangement(ids=ids, initiators=starts, dead=dead, crashed=dead, parameters=defaults)

    election = arrange((0,) if crashes else ())
    live = len(election.live)
    if live == 1:
        return True
    depends_on_ids = bounds.best.text != bounds.worst.text
    if crashes and depends_on_ids and not (claims.leader and claims.leader(arrange(())) == ids[0]):
        return False
    ranges = claims.ranges(election).values()
    if claims.drawn or not claims.exact(election) or any(len(it) > 1 for it in ranges):
        return False
    count = sum(claims.messages(election).values()) + sum(it[0] for it in ranges)
    bound = getattr(bounds, case).value
    return bound is not None and count == bound(len(ids), live)
