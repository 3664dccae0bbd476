"""Put a fault of the grammar into words, as in `follower 2 crashes at 10 s`.

A report also labels a sweep, whose text lacks the swept value. So this reads the text itself.
"""

import re
from contextlib import suppress

from bench.trial.faults.parser import read_fraction, split_parameter
from bench.trial.faults.whom import ALL, LEADER, NamedLink, Whom, parse_whom
from bench.trial.network.partial_connectivity import PATTERNS

NOUNS = {
    "loss": "loss",
    "delay": "delay",
    "drift": "clock drift",
    "duplicate": "duplication",
    "reorder": "reordering",
}
PARTITION_NAMES = {
    "leader-alone": "leader isolated",
    "halves": "partition in halves",
    "majority": "half the followers isolated",
    "minority": "leader in minority",
    "bridge": "partition with a bridge",
    "one-way": "leader cannot send",
}
TIME_WORDS = {"at": "at", "for": "for", "flap": "with flap period"}


def describe_fault(text: str) -> str | None:
    """Return the words for one fault, or None if it is not of the grammar."""
    name, _, rest = text.partition(":")
    given = dict(split_parameter(word, has_timing=False) for word in rest.split(","))
    what = _describe_action(name, given.pop("", ""), given.pop("on", ""))
    if name == "crash" and "followers" in given:
        what = _describe_joint_crash(given.pop("followers"))
    if what is None or given.keys() - TIME_WORDS.keys():
        return None
    times = [f"{word} {_add_space(given[key])}" for key, word in TIME_WORDS.items() if key in given]
    return " ".join([what, *times])


def _describe_action(name: str, value: str, on: str) -> str | None:
    whom = parse_whom(value)
    match name:
        case "crash" if whom.nodes:
            is_one = len(whom.nodes) == 1 and ALL not in whom.nodes
            return f"{_name_nodes(whom)} {'crashes' if is_one else 'crash'}"
        case "pause" if whom.nodes:
            return f"{_name_nodes(whom)} paused"
        case "cut":
            return f"{value} partition" if value in PATTERNS else _describe_cut(whom)
        case "partition":
            return PARTITION_NAMES.get(value)
        case _ if name in NOUNS:
            return _describe_link_fault(name, value, parse_whom(on))
    return None


def _describe_joint_crash(followers: str) -> str:
    if followers == "0":
        return "leader crashes alone"
    return f"leader and {followers} follower{'' if followers == '1' else 's'} crash"


def _describe_cut(whom: Whom) -> str | None:
    parts = []
    if whom.nodes:
        parts.append(f"{_name_nodes(whom)} isolated")
    if whom.links:
        parts.append(f"{_name_links(whom)} down")
    return " and ".join(parts) or None


def _describe_link_fault(name: str, value: str, whom: Whom) -> str:
    amount = _add_space(value)
    if name != "delay":
        with suppress(ValueError):
            amount = f"{100 * read_fraction(value):.10g}%"
    what = f"{amount} {NOUNS[name]}".lstrip()
    where = " and ".join(filter(None, [_name_nodes(whom), _name_links(whom)]))
    return f"{what} on {where}" if where else what


def _name_nodes(whom: Whom) -> str:
    """Name the nodes, as in `leader and followers 1 and 2`; none give an empty string."""
    if ALL in whom.nodes:
        return "all nodes"
    followers = [word.removeprefix("f") for word in whom.nodes if word.startswith("f")]
    positions = [word for word in whom.nodes if word.isdigit()]
    leader = LEADER if LEADER in whom.nodes else ""
    groups = [leader, _enumerate("follower", followers), _enumerate("position", positions)]
    return " and ".join(filter(None, groups))


def _name_links(whom: Whom) -> str:
    if whom.links == (NamedLink(ALL, ALL, both_ways=True),):
        return "all links"
    links = [f"{it.source}{'–' if it.both_ways else ' to '}{it.target}" for it in whom.links]
    return _enumerate("link", links, is_plural=ALL in whom.words)


def _enumerate(noun: str, items: list[str], is_plural: bool = False) -> str:
    match items:
        case []:
            return ""
        case [only]:
            return f"{noun}s {only}" if is_plural else f"{noun} {only}"
    return f"{noun}s {', '.join(items[:-1])} and {items[-1]}"


def _add_space(time: str) -> str:
    return re.sub(r"^([\d.]+)([a-zµ]+)$", r"\1 \2", time)
