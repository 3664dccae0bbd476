"""Give all spellings of a fault one form, which `FaultSpec.key` writes as text.

Two faults are the same if a seed gives them the same trial. A fault on single links implies another
detector than a partition does, so `cut:leader` is not `partition:leader-alone`.
"""

from itertools import groupby

from msgspec.structs import replace

from bench.trial.faults.parser import Fault, Faults
from bench.trial.faults.plan import Injection
from bench.trial.faults.planner import make_plan
from bench.trial.faults.whom import ALL, LEADER, list_leader_and_followers, parse_whom
from bench.trial.network.latency import format_duration, normalize_latency

LEADER_CRASH = Fault("leader-crash")
IDS = range(9)  # of the cluster on which the order of two faults is tried
# A key is also made of a fault that is then refused, because it has too many injections
MAX_EXPANDED = 1000
UNBOUNDED = ("cascade", "churn", "random-pauses")


def normalize_parts(parts: Faults) -> Faults:
    """Return one form for all spellings of a trial's faults."""
    return _sort_parts(expand_names(tuple(map(_normalize_part, parts))))


# -- named faults --------------------------------------------------------------------------------


def expand_names(parts: Faults) -> Faults:
    """Write crashes of the leader in the forms that real systems accept, too."""
    expanded = []
    for part in parts:
        given = dict(part.parameters)
        if part.values.get("followers") == 0:
            del given["followers"]
        if part.name == "cascade" and part.values[""] <= MAX_EXPANDED:
            expanded += [LEADER_CRASH] * part.values[""]
        elif part.name == "crash-recover":
            expanded.append(Fault("crash", {"": LEADER, "for": given["after"]}))
        elif part.name == "crash" and given == {"": LEADER}:
            expanded.append(LEADER_CRASH)
        else:
            expanded.append(Fault(part.name, given))
    return tuple(expanded)


def use_names(parts: Faults) -> Faults:
    """Write crashes of the leader by their names, as the profiles of algorithms do."""
    named = []
    for part, group in groupby(expand_names(parts)):
        count = len(list(group))
        given = part.parameters
        if part == LEADER_CRASH and count > 1:
            named.append(Fault("cascade", {"": str(count)}))
        elif part.name == "crash" and given.keys() == {"", "for"} and given[""] == LEADER:
            named += [Fault("crash-recover", {"after": given["for"]})] * count
        else:
            named += [part] * count
    return tuple(named)


# -- the parameters of one fault -----------------------------------------------------------------


def _normalize_part(part: Fault) -> Fault:
    """Return a fault with its parameters in the order of its syntax, and without its defaults."""
    form = part.form
    given = {key: _normalize_value(part, key) for key in part.parameters}
    if part.name == "crash" and "" in given:
        given |= _count_followers(given[""])
    ordered = {key: given[key] for key in form.parameters if key in given}
    stated = {key: text for key, text in ordered.items() if text != form.defaults.get(key)}
    # Without any other parameter, `on=all` is what makes a link fault wait for a leader
    is_same_form = Fault(part.name, stated).form is form
    return Fault(part.name, stated if is_same_form else ordered)


def _normalize_value(part: Fault, key: str) -> str:
    value = part.values[key]
    text = part.parameters[key]
    match part.form.parameters[key][-1]:
        case "TIME" | "PERIOD":
            hours, rest = divmod(value, 3600)
            return f"{hours:g}h" if hours and not rest else format_duration(value)
        case "LATENCY":
            return normalize_latency(text)
        case "LINKS" | "WHOM":
            return _normalize_whom(text)
        case "POSITION":
            return str(value.position)
        case "NODES":  # their order is that in which they are hit
            return "/".join(parse_whom(text).nodes) or str(value.position)
    return f"{value:.12g}" if isinstance(value, int | float) else text


def _count_followers(nodes: str) -> dict[str, str]:
    """Return the parameters that count the followers in `leader/f1/f2`; none for other nodes."""
    followers = nodes.count("/")
    if followers and parse_whom(nodes).nodes == list_leader_and_followers(followers):
        return {"": LEADER, "followers": str(followers)}
    return {}


def _normalize_whom(text: str) -> str:
    """Return one text for all ways to list the same nodes and links."""
    whom = parse_whom(text)
    arrows = {(it.source, it.target) for it in whom.links}
    arrows |= {(it.target, it.source) for it in whom.links if it.both_ways}
    links = set()
    for source, target in arrows:
        ends = sorted([source, target], key=_rank_node)
        is_two_way = (target, source) in arrows
        links.add("-".join(ends) if is_two_way else f"{source}-to-{target}")
    words = [*sorted(whom.nodes, key=_rank_node), *sorted(links, key=_rank_link)]
    if words == [f"{LEADER}-{ALL}"]:
        return LEADER
    return "/".join(words) or text


def _rank_node(word: str) -> tuple[bool, bool, bool, int, str]:
    """Return a key that sorts the leader, its followers, positions and `all`, in that order."""
    return word == ALL, word.isdigit(), word != LEADER, len(word), word


def _rank_link(link: str) -> list[tuple[bool, bool, bool, int, str]]:
    return [_rank_node(word) for word in link.split("-")]


# -- the order of several faults -----------------------------------------------------------------


def _sort_parts(parts: Faults) -> Faults:
    """Sort the faults as far as their order changes no trial. Steady ones come last."""
    # Of two with one name, the later may replace the earlier, or draw its random numbers later
    steady = sorted((it for it in parts if it.is_steady), key=lambda it: it.name)
    injected = tuple(it for it in parts if not it.is_steady)
    by_time = tuple(sorted(injected, key=_rank_start))
    may_move = by_time != injected and not any(it.name in UNBOUNDED for it in injected)
    # Injections of the same instant happen in the order in which they were written
    if may_move and _list_injections(by_time) == _list_injections(injected):
        injected = by_time
    return (*injected, *steady)


def _rank_start(part: Fault) -> tuple[bool, float]:
    """Return a key that sorts faults by `at`, and those that only let a trial run on after them."""
    return part.name in ("none", "observe"), part.values.get("at", -1.0)


def _list_injections(parts: Faults) -> list[Injection]:
    """List the injections of some faults in order, without where each fault was written."""
    plan = make_plan(parts, IDS, dead=(), seed=0, period=0.0)
    return [replace(it, part=0) for it in plan.injections]
