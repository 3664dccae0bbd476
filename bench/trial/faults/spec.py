"""Parse the fault of a stored trial once, and answer what reports ask about it.

What a fault does is read from its effects in the catalogue, so every spelling gets one answer.

`trial/fault_log.py` says what a fault did in one trial, and `fault_title` names it in reports.
"""

import math
import random
from collections.abc import Collection
from dataclasses import dataclass, field
from functools import cache, cached_property, reduce
from typing import NamedTuple

from bench.trial.faults.catalogue import INTERACTIVE_PARTITIONS, FaultContext
from bench.trial.faults.parser import Fault, Faults, format_joined, list_steady_delays, parse_joined
from bench.trial.faults.partitions import resolve_links
from bench.trial.faults.plan import (
    Action,
    Crash,
    Cut,
    Degrade,
    Injection,
    Leave,
    NamedNodes,
    Pause,
    either,
)
from bench.trial.faults.spelling import LEADER_CRASH, expand_names, normalize_parts, use_names
from bench.trial.faults.whom import ALL, LEADER, Roles, parse_whom
from bench.trial.network.latency import seconds
from bench.trial.network.link_sets import list_links

# Parameters that say when a fault happens and for how long, but not what it does
TIMING = ("at", "every", "for")
UNITS = {  # of the placeholders that stand for a quantity
    "COUNT": "",
    "DRIFT": "fraction",
    "FACTOR": "",
    "FRACTION": "fraction",
    "K": "",
    "LATENCY": "s",
    "PERIOD": "s",
    "PROBABILITY": "fraction",
    "RATE": "1/s",
    "SHARE": "fraction",
    "TIME": "s",
}
# The cluster on which a fault shows what it does. The last node leads, so it is in the larger half
POSITIONS = list(range(9))


class FaultValue(NamedTuple):
    """A quantity in a fault, such as the 200 ms of `pause:leader,for=200ms`."""

    number: float
    unit: str  # a value of `UNITS`
    text: str  # as it was written


@dataclass(frozen=True)
class FaultSpec:
    """All faults of one trial. `read_fault` makes one."""

    text: str  # as it is stored, and as `--faults` accepts it
    parts: Faults = field(compare=False)  # empty if the text is damaged

    # -- what it is called -----------------------------------------------------------------------

    @cached_property
    def names(self) -> tuple[str, ...]:
        """Return the name of each part in the catalogue."""
        return tuple(part.name for part in self.parts)

    @cached_property
    def key(self) -> str:
        """Return one text for all its spellings, such as `leader-crash` for `crash:leader`."""
        return format_joined(normalize_parts(self.parts)) or self.text

    @cached_property
    def kind(self) -> str:
        """Return its `key` without `TIMING`, as in `pause:leader` or `loss:0.1`."""
        parts = [_drop(_respell(part), TIMING) for part in normalize_parts(self.parts)]
        return format_joined(tuple(parts)) or self.text

    def name_usually(self, is_real: bool) -> str:
        """Return its text with the usual names, for an algorithm or else for a real system."""
        rename = expand_names if is_real else use_names
        return format_joined(rename(self.parts)) or self.text

    # -- its values ------------------------------------------------------------------------------

    @cached_property
    def values(self) -> dict[str, FaultValue]:
        """Return its quantities by name: `loss`, `pause.for`, and `pause2.for` of a second one."""
        found = {}
        for place, part in enumerate(self.parts):
            for key, value in _read_values(part).items():
                found[self._name_value(place, key)] = value
        return found

    def without(self, *names: str) -> str:
        """Return its text without some of its `values`, which is equal across a sweep of them."""
        parts = []
        for place, part in enumerate(self.parts):
            keys = [key for key in part.parameters if self._name_value(place, key) in names]
            parts.append(_drop(part, keys))
        return format_joined(tuple(parts)) or self.text

    def with_cut(self, links: str) -> str:
        """Return its text with other links in its cut."""
        parts = []
        for part in self.parts:
            is_cut = part.name == "cut"
            parts.append(Fault("cut", part.parameters | {"": links}) if is_cut else part)
        return format_joined(tuple(parts)) or self.text

    def _name_value(self, place: int, key: str) -> str:
        name = self.names[place]
        if earlier := self.names[:place].count(name):
            name = f"{name}{earlier + 1}"
        return f"{name}.{key}" if key else name

    @cached_property
    def duration(self) -> FaultValue | None:
        """Return its first `for=TIME`."""
        durations = (_read_values(part).get("for") for part in self.parts)
        return next(filter(None, durations), None)

    @property
    def loss(self) -> float:
        """Return the fraction of messages that it drops at random throughout the trial."""
        rates = (float(it.values[""]) for it in self.link_faults if it.name == "loss")
        return reduce(either, rates, 0.0)

    @property
    def drift(self) -> float:
        """Return the fraction by which clocks drift."""
        return self.values["drift"].number if "drift" in self.values else 0.0

    @property
    def duration_s(self) -> float:
        """Return its `duration` in seconds, or NaN."""
        return self.duration.number if self.duration else math.nan

    @cached_property
    def interruption_s(self) -> float:
        """Return the seconds after which a pause or a partition of nodes ends, or NaN."""
        for part in self.parts:
            if isinstance(_first_action(part), Pause | Cut) and "for" in part.parameters:
                return float(part.values["for"])
        return math.nan

    @cached_property
    def longest_fault_s(self) -> float:
        """Return the seconds that its longest injected fault lasts; infinity if one has no end."""
        durations = []
        for part in self.parts:
            if part.is_steady or part.name in ("none", "observe"):
                continue
            key = "after" if part.name == "crash-recover" else "for"
            durations.append(float(part.values[key]) if key in part.parameters else math.inf)
        return max(durations, default=math.inf)

    @cached_property
    def delay_s(self) -> float:
        """Return the seconds that it adds to every hop; NaN if it disturbs links in another way."""
        delay = 0.0
        for part in self.link_faults:
            constant = _read_values(part).get("")
            if part.name != "delay" or constant is None:
                return math.nan
            delay += constant.number
        return delay

    @cached_property
    def undelayed(self) -> str:
        """Return its text without a constant link delay."""
        delays = [it for it in self.link_faults if it.name == "delay"]
        is_constant = delays and all(map(_read_values, delays))
        return self.split_delay()[0] if is_constant else self.text

    def split_delay(self) -> tuple[str, str]:
        """Return its text without any link delay, and that delay or an empty string."""
        others = tuple(it for it in self.parts if it.name != "delay" or not it.is_steady)
        return format_joined(others) or "none", next(iter(list_steady_delays(self.parts)), "")

    # -- what it does ----------------------------------------------------------------------------

    @cached_property
    def link_faults(self) -> Faults:
        """Return the parts that disturb links, disks or clocks throughout the trial."""
        return tuple(part for part in self.parts if part.is_steady)

    @cached_property
    def node_faults(self) -> tuple[str, ...]:
        """Return the names of the parts that begin during the trial, as they are usually spelt."""
        parts = [part for part in self.parts if not part.is_steady and part.name != "none"]
        return tuple("leader-crash" if _is_leader_crash(part) else part.name for part in parts)

    @property
    def is_every_cut(self) -> bool:
        """Return whether it stands for a trial of each shape; only a grid has such a fault."""
        return any(part.is_every_cut for part in self.parts)

    @property
    def is_none(self) -> bool:
        """Return whether it is an undisturbed first election."""
        return self.parts == (Fault("none"),)

    @property
    def is_idle(self) -> bool:
        """Return whether it watches a cluster after its first election."""
        return "none" in self.names and not self.is_none and not self.node_faults

    @cached_property
    def only_watches(self) -> bool:
        """Return whether it keeps a cluster running in which no node fails, on any links."""
        others = [part for part in self.parts if not part.is_steady]
        is_timed = any("for" in part.parameters for part in others)
        return is_timed and all(part.name in ("none", "observe") for part in others)

    @property
    def is_leader_crash(self) -> bool:
        """Return whether the settled leader crashes, and nothing else happens."""
        return len(self.parts) == 1 and self.node_faults == ("leader-crash",)

    @property
    def hits_first_election(self) -> bool:
        """Return whether it hits nodes without waiting for a first leader."""
        return bool(self.node_faults) and not any(part.form.settled for part in self.parts)

    @property
    def is_only_delay(self) -> bool:
        """Return whether it is a first election on links with a constant, positive delay."""
        return set(self.names) == {"delay"} and not self.node_faults and self.delay_s > 0

    @cached_property
    def actions(self) -> list[Action]:
        """Return the first thing that each part does to a node, if it does anything."""
        return [action for action in map(_first_action, self.parts) if action]

    @property
    def is_final(self) -> bool:
        """Return whether it only crashes nodes, none of which restarts."""
        return set(self.names) <= {"crash", "leader-crash", "cascade"} and self.duration is None

    @property
    def pauses(self) -> bool:
        return any(isinstance(action, Pause) for action in self.actions)

    @property
    def partitions(self) -> bool:
        """Return whether it cuts links and heals them, so that the nodes run on."""
        cuts = any(isinstance(action, Cut) for action in self.actions)
        return cuts and "power-loss" not in self.names

    @cached_property
    def isolates_leader(self) -> bool:
        """Return whether it cuts all links of the leader once, and does nothing else to a node."""
        if len(self.actions) != 1 or any("flap" in part.parameters for part in self.parts):
            return False
        (action,) = self.actions
        if not (isinstance(action, Cut) and self.partitions and _hits_leader(action)):
            return False
        *followers, leader = POSITIONS
        own = {link for it in followers for link in ((leader, it), (it, leader))}
        return _list_cut_links(action) == own

    @cached_property
    def impairs_links(self) -> bool:
        """Return whether links begin to lose or delay messages during the trial."""
        added = (action.faults for action in self.actions if isinstance(action, Degrade))
        return any(faults.loss or faults.spikes for faults in added)

    @cached_property
    def disables_target(self) -> bool:
        """Return whether a node that it hits could not serve as the leader."""
        return any(map(_disables, self.actions))

    @property
    def unseats_leader(self) -> bool:
        """Return whether the leader cannot serve while it lasts, so that a successor is due."""
        return any(map(_disables, filter(_hits_leader, self.actions)))

    @cached_property
    def largest_group(self) -> float:
        """Return the most nodes that one part names, which is infinite for `all`."""
        groups = map(_list_named, self.actions)
        return max((math.inf if ALL in words else len(words) for words in groups), default=0)

    @cached_property
    def most_disabled(self) -> float:
        """Return how many nodes all parts stop or isolate at most; 0 if none has a group."""
        if self.largest_group in (0, math.inf):
            return self.largest_group
        return sum(len(_list_named(action)) or 1 for action in self.actions if _disables(action))

    @cached_property
    def never_resumes(self) -> bool:
        """Return whether it pauses a node without an end."""
        strikes = [part.parameters for part in self.parts if part.name == "strike"]
        return any(given[""] == "pause" and "for" not in given for given in strikes)


@cache
def read_fault(text: str) -> FaultSpec:
    """Parse a stored fault. One that is damaged keeps its text, and has no values or effects."""
    try:
        return FaultSpec(text, parse_joined(text))
    except ValueError:
        return FaultSpec(text, ())


@cache
def name_cell_fault(fault: str, cut_shape: str | None) -> str:
    """Return the fault of a trial's cell. Under `cut:every`, each trial has links of its own."""
    return read_fault(fault).with_cut(cut_shape) if cut_shape else fault


def _drop(fault: Fault, keys: Collection[str]) -> Fault:
    kept = {key: text for key, text in fault.parameters.items() if key not in keys}
    return Fault(fault.name, kept)


def _is_leader_crash(fault: Fault) -> bool:
    return expand_names((fault,)) == (LEADER_CRASH,)


def _respell(fault: Fault) -> Fault:
    """Return the fault that does to a settled leader what a `strike` does at a fixed time."""
    if _is_leader_crash(_drop(fault, ["at"])):
        return LEADER_CRASH
    if fault.name != "strike" or "node" in fault.parameters:
        return fault
    match fault.parameters[""]:
        case "crash":
            return fault if "for" in fault.parameters else LEADER_CRASH
        case "pause":
            return Fault("pause", {"": "leader"})
        case cut:
            return Fault("partition", {"": INTERACTIVE_PARTITIONS[cut]})


def _read_values(fault: Fault) -> dict[str, FaultValue]:
    """Return the quantities of one fault, by the keys of its parameters."""
    found = {}
    for key, value in fault.values.items():
        placeholder = fault.form.parameters[key][-1]
        if placeholder == "LATENCY":
            try:
                value = seconds(value)
            except ValueError:  # a distribution or a file
                continue
        if placeholder in UNITS:
            found[key] = FaultValue(float(value), UNITS[placeholder], fault.parameters[key])
    return found


def _first_action(fault: Fault) -> Action | None:
    """Return the first planned action of a fault on a node; a backend is no node."""
    rng = random.Random(0)
    given = fault.with_defaults.values
    context = FaultContext(fault.name, str(fault), given, POSITIONS, POSITIONS, 0.0, rng)
    first = next(iter(fault.form.effects(context)), None)
    if isinstance(first, Injection) and first.planned and not first.on_service:
        return first.action
    return None


def _list_named(action: Action) -> tuple[str, ...]:
    """Return the words for the nodes that an action stops or isolates, if it has a WHOM."""
    if isinstance(action, Cut):
        return parse_whom(action.links).nodes
    return action.target.words if isinstance(action.target, NamedNodes) else ()


def _hits_leader(action: Action) -> bool:
    words = _list_named(action)
    return bool({LEADER, ALL}.intersection(words)) if words else action.includes_leader


def _list_cut_links(cut: Cut) -> set[tuple[int, int]]:
    """Return the source and the target of each link that a cut takes down among `POSITIONS`."""
    return set(list_links(resolve_links(cut, Roles(POSITIONS, POSITIONS, POSITIONS[-1]))))


def _disables(action: Action) -> bool:
    """Return whether an action stops its target, or lets its messages reach only a minority."""
    if not isinstance(action, Cut):
        return isinstance(action, Crash | Leave | Pause)
    if _list_named(action):
        return True
    down = _list_cut_links(action)
    reached = [POSITIONS[-1]]
    # The list grows, since others may pass a message on
    for source in reached:
        others = set(POSITIONS).difference(reached)
        reached.extend(other for other in others if (source, other) not in down)
    return 2 * len(reached) < len(POSITIONS)
