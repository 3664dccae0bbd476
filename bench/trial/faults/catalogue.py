"""Define the catalogue of faults.

A fault is one function under `@fault`. Its docstring tells users what the fault means, and the
function yields what happens in a trial. The target may depend on the trial: see `Leader`.

A name may have a second form with other parameters, as `crash:NODES` beside `crash:rank=K`.

If a new fault applies to algorithms, also add it to `SAMPLED_FAULTS` in `regress/sampled/cases.py`.
"""

import math
import random
import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from functools import cached_property
from typing import Any, NamedTuple, TypeVar

import msgspec

from algorithms.model import Position
from bench.trial.faults.plan import (
    PARTITIONS,
    SERVICE,
    VICTORY,
    WITH_SERVER,
    Action,
    Crash,
    CrashPoint,
    Cut,
    Degrade,
    Heal,
    Injection,
    Leader,
    Leave,
    LinkFaults,
    LoseAnswer,
    NamedNodes,
    Nobody,
    NodeAt,
    Pause,
    Recover,
    Rest,
    Resume,
    SameNode,
    SetClock,
    Starve,
    Suspect,
    Target,
    end_of,
)
from bench.trial.faults.whom import ALL, list_leader_and_followers, parse_whom

# What holds the election: nodes, clients of a backend, or real servers
KINDS = ("algorithms", "recipes", "systems")


class FaultContext(NamedTuple):
    """What a fault knows of its trial."""

    name: str  # of the fault
    text: str  # the same with its parameters
    given: dict[str, Any]  # their values, and the defaults of the others
    ids: Sequence[int]
    live: list[Position]
    moment: float  # of the first injection: s after the measured interval began
    rng: random.Random

    @property
    def choice(self) -> Any:
        """Return the value of the unnamed parameter."""
        return self.given[""]

    def inject(self, action: Action, after: float = 0.0, **more: Any) -> Injection:
        """Return an injection `after` seconds after the fault's start."""
        if "at" in self.given:
            # Rounded, so that `at=0.1s,for=0.2s` ends exactly when `at=0.3s` begins
            after = round(self.given["at"] + after, 9)
            more["has_own_time"] = True
        return Injection(self.text, action, self.moment + after, **more)

    def inject_at(self, at: float, action: Action, **more: Any) -> Injection:
        """Return an injection at a time (s) that is independent of the heartbeat phase."""
        return Injection(self.text, action, at, **more)

    def inject_and_end(
        self,
        action: Action,
        default: float | None = 1.0,
        **more: Any,
    ) -> Iterator[Injection]:
        """Yield an injection, and its end after `for` or else `default` seconds, if any."""
        time = self.given.get("for", default)
        yield self.inject(action, **more)
        if time is not None:
            yield self.inject(end_of(action), after=time, planned=False, **more)


FaultEffects = Iterable[Injection | CrashPoint | dict[str, Any]]  # a dict sets what is steady
Effects = TypeVar("Effects", bound=Callable[[FaultContext], FaultEffects])
FAULTS: dict[str, "fault"] = {}  # the first form of each name
SECOND_FORMS: dict[str, "fault"] = {}
WHEN = "[,at=TIME][,for=TIME]"
MAX_PAUSES = 1000  # of one node in a trial, on average
MAX_FLAPS = 500  # each adds two entries to the row's fault log
CRASH_TIMINGS = ("before", "after")
INTERACTIVE_FAULTS = ("crash", "pause", "cut", "halves")  # what a user can inject into a live trial
INTERACTIVE_PARTITIONS = {"cut": "leader-alone", "halves": "halves"}  # keys of `PARTITIONS`
ENDS = {"crash": "recover", "pause": "resume", "cut": "heal"}  # what ends each in the fault log


class fault(msgspec.Struct, dict=True):  # noqa: N801 (a decorator)
    """A kind of fault; creating one adds it to the catalogue."""

    # How to write it, with placeholders in capitals. Parameters outside of brackets must be given,
    # unless there is a `default`
    syntax: str
    meaning: str = ""  # in a sentence
    # What it does in a trial. By default, it sets the field of its name in `LinkFaults` or `Plan`
    effects: Callable[[FaultContext], FaultEffects] = lambda it: [{it.name: it.choice}]
    # Whether the perfect detector misses it, so that the trial needs the heartbeat detector
    needs_heartbeats: bool = False
    # Which algorithms must tolerate it. This may depend on the unnamed parameter.
    #   all: it only crashes and recovers nodes
    #   timely: all, unless it makes a hop or a clock break the assumptions of their model
    #   asynchronous: those that need no synchrony
    #   unordered: those that need no FIFO links
    #   lossy: those that tolerate unreliable links
    # Whether each hop took at most delta is checked separately
    covers: str | Mapping[str, str] = "all"
    # Whether it lasts for a time, `for`, which is chosen if it is not given
    has_duration: bool = False
    default: str | None = None  # of the unnamed parameter
    defaults: dict[str, str] = {}  # of the others, by name; a stored fault may lack them
    applies_to: tuple[str, ...] = ("algorithms",)  # a subset of `KINDS`
    settled: bool = False  # whether it is injected once all nodes agree on a leader
    is_second_form: bool = False  # whether it applies to parameters that the first does not take

    def __post_init__(self) -> None:
        name = re.split(r"\[?:", self.syntax)[0]
        forms = SECOND_FORMS if self.is_second_form else FAULTS
        forms[name] = self

    def __call__(self, effects: Effects) -> Effects:
        """Take the effects from a function, and the meaning from its docstring."""
        self.effects = effects
        self.meaning = " ".join((effects.__doc__ or "").split())
        return effects

    @cached_property
    def parameters(self) -> dict[str, list[str]]:
        """Return the words and capitalised placeholders that each parameter accepts.

        The keys are those of `Fault.parameters`.
        """
        found: dict[str, list[str]] = {}
        _, _, written = self.syntax.partition(":")
        for name, word in re.findall(r"(?:(\w+)=)?([\w-]+)", written):
            key = "when" if word in CRASH_TIMINGS else name
            found.setdefault(key, []).append(word)
        return found


def list_forms(name: str) -> list[fault]:
    """Return the one or two forms of a fault's name."""
    return [forms[name] for forms in (FAULTS, SECOND_FORMS) if name in forms]


# -- the catalogue -------------------------------------------------------------------------------


@fault("none[:for=TIME]", applies_to=KINDS)
def rest(it: FaultContext) -> FaultEffects:
    """no fault: measures the first election, then keeps running for TIME (default 0)"""
    if "for" in it.given:
        yield it.inject_at(it.given["for"], Rest(Nobody()), planned=False)


@fault("observe:for=TIME", settled=True)
def observe(it: FaultContext) -> FaultEffects:
    """the trial runs for TIME after all nodes agree on a leader; add it to a fault such as loss
    to measure availability and spurious elections"""
    yield it.inject_at(it.given["for"], Rest(Nobody()), planned=False)


@fault("leader-crash", applies_to=KINDS, settled=True)
def crash_leader(it: FaultContext) -> FaultEffects:
    """the leader crashes (SIGKILL) once all nodes agree on it; measures failover time"""
    return crash(it._replace(given={"": Leader()}))


@fault("leader-leave", applies_to=KINDS[1:])
def dismiss_leader(it: FaultContext) -> FaultEffects:
    """graceful shutdown (SIGTERM) of the leader, as in a rolling deployment"""
    yield it.inject(Leave(Leader()))


@fault("power-loss", applies_to=KINDS[1:])
def cut_power(it: FaultContext) -> FaultEffects:
    """the leader's machine loses power: unlike after leader-crash, its connections are not
    closed"""
    yield it.inject(Cut(Leader(), "leader-alone"))
    yield it.inject(Crash(SameNode(), power_loss=True), planned=False)


@fault("rolling-update:every=TIME", applies_to=KINDS[1:])
def replace_each(it: FaultContext) -> FaultEffects:
    """each replica in turn is shut down gracefully (SIGTERM), and replaced TIME/2 later"""
    every = it.given["every"]
    for turn, position in enumerate(it.live):
        node = NodeAt(position)
        yield it.inject(Leave(node), after=turn * every)
        yield it.inject(Recover(node), after=(turn + 0.5) * every, planned=False)


@fault("starve:SHARE[,for=TIME]", has_duration=True, applies_to=("recipes",))
def starve_leader(it: FaultContext) -> FaultEffects:
    """for TIME, the leader may run for only the fraction SHARE of each 100 ms, like a container
    that exceeds its CPU quota"""
    yield from it.inject_and_end(Starve(Leader(), it.choice))


@fault("clock:leader|all,ahead=TIME|back=TIME", applies_to=("recipes",), settled=True)
def set_clock(it: FaultContext) -> FaultEffects:
    """the wall clock of the leader or of all replicas jumps, as after an NTP step or a daylight
    saving change; only Python clients see the jump"""
    shift = it.given.get("ahead", 0) - it.given.get("back", 0)
    targets: list[Target] = [Leader()]
    if it.choice == "all":
        targets = [NodeAt(position) for position in it.live]
    for target in targets:
        yield it.inject(SetClock(target, shift))


@fault("service-crash[:for=TIME]", defaults={"for": "1s"}, applies_to=("recipes",))
def crash_service(it: FaultContext) -> FaultEffects:
    """the backend's leading server crashes (SIGKILL); a single server restarts after TIME (default
    1 s)"""
    yield from it.inject_and_end(Crash(Leader()), on_service=True)


@fault("service-pause[:for=TIME]", has_duration=True, applies_to=("recipes",))
def pause_service(it: FaultContext) -> FaultEffects:
    """the backend's leading server is paused (SIGSTOP), and resumes after TIME"""
    yield from it.inject_and_end(Pause(Leader()), on_service=True)


@fault("service-cut[:for=TIME]", has_duration=True, applies_to=("recipes",))
def cut_off_service(it: FaultContext) -> FaultEffects:
    """a network partition isolates the backend's leading server from the other servers and from the
    replicas, and heals after TIME"""
    yield from it.inject_and_end(Cut(Leader(), SERVICE), on_service=True)


@fault("service-split[:for=TIME]", has_duration=True, applies_to=("recipes",))
def split_service(it: FaultContext) -> FaultEffects:
    """a network partition isolates the leader together with its backend server, and heals after
    TIME"""
    yield from it.inject_and_end(Cut(Leader(), WITH_SERVER))


@fault("lost-answer", applies_to=("recipes",))
def lose_answer(it: FaultContext) -> FaultEffects:
    """the backend executes the leader's next request, but the reply and the connection are lost"""
    yield it.inject(LoseAnswer(Leader()))


@fault("crash:rank=K|random=K[,within=TIME]", defaults={"within": "1ms"})
def crash_some(it: FaultContext) -> FaultEffects:
    """the node with the K-th highest id (rank=K), or K random nodes at once (random=K), crash at a
    random time within TIME after the start (default 1 ms)"""
    by_rank = sorted(it.live, key=lambda position: -it.ids[position])
    if "rank" in it.given:
        rank = it.given["rank"]
        victims = by_rank[rank - 1 : rank]
    else:
        # One node survives
        together = min(it.given["random"], len(by_rank) - 1)
        victims = it.rng.sample(by_rank, together)
    at = it.rng.uniform(0, it.given["within"])
    for position in sorted(victims):
        yield it.inject_at(at, Crash(NodeAt(position)))


@fault(f"crash:NODES[,followers=COUNT]{WHEN}", applies_to=KINDS, settled=True, is_second_form=True)
def crash(it: FaultContext) -> Iterator[Injection]:
    """NODES crash (SIGKILL): leader, f1, a position or all, or several as in leader/f1;
    leader,followers=2 is leader/f1/f2. They restart after for=TIME with only their stable storage;
    without it, they stay down"""
    target = it.choice
    if followers := it.given.get("followers"):
        target = NamedNodes(list_leader_and_followers(followers))
    return it.inject_and_end(Crash(target), default=None)


@fault("cascade:K", settled=True)
def crash_leaders(it: FaultContext) -> FaultEffects:
    """K leaders crash in a row, each as soon as all nodes agree on it"""
    for turn in range(it.choice):
        yield it.inject(Crash(Leader()), waits=turn > 0)


@fault(
    "crash-at:KIND[,nth=K][,before|after][,node=POSITION]", defaults={"nth": "1", "when": "before"}
)
def crash_while_sending(it: FaultContext) -> FaultEffects:
    """a node crashes just before (or after) it sends its K-th message of type KIND, for example in
    the middle of a broadcast. Without node=POSITION, the first node to reach that message crashes.
    Write any as KIND to count messages of all types"""
    yield CrashPoint(
        it.text,
        kind=it.choice,
        nth=it.given["nth"],
        after=it.given["when"] == "after",
        position=it.given["node"].position if "node" in it.given else None,
    )


@fault("winner-crash")
def crash_winner(it: FaultContext) -> FaultEffects:
    """the winner of the first election crashes as soon as it knows that it has won, before it
    tells the others"""
    yield CrashPoint(it.text, kind=VICTORY, nth=1, after=False, position=None)


@fault("crash-recover:after=TIME", settled=True)
def restart_leader(it: FaultContext) -> FaultEffects:
    """the leader crashes, and recovers after TIME with only its stable storage"""
    # Unlike in `crash:leader,for=TIME`, the recovery counts as a fault of its own
    for injection in crash(it._replace(given={"": Leader(), "for": it.given["after"]})):
        yield msgspec.structs.replace(injection, planned=True)


@fault("rolling:every=TIME", settled=True)
def restart_each(it: FaultContext) -> FaultEffects:
    """the nodes crash in turn, one every TIME, and each recovers TIME/2 after its crash"""
    every = it.given["every"]
    for turn, position in enumerate(it.live):
        node = NodeAt(position)
        yield it.inject(Crash(node), after=turn * every)
        yield it.inject(Recover(node), after=(turn + 0.5) * every)


@fault(
    f"pause:NODES{WHEN}",
    needs_heartbeats=True,
    covers="asynchronous",
    has_duration=True,
    default="leader",
    applies_to=KINDS,
    settled=True,
)
def pause(it: FaultContext) -> FaultEffects:
    """NODES are paused (SIGSTOP): leader (the default), f1, a position or all, or several as in
    leader/f1. They resume after for=TIME, and a leader may then be a stale leader"""
    yield from it.inject_and_end(Pause(it.choice))


@fault("slow:node=POSITION,factor=FACTOR", covers="timely")
def slow_down(it: FaultContext) -> FaultEffects:
    """a node handles each message late, by 0.1 ms times FACTOR (at most 1,000,000)"""
    position = it.given["node"].position
    delay = it.given["factor"] * 1e-4
    yield {"slow": {position: delay}}


@fault(
    f"partition:{'|'.join(PARTITIONS)}{WHEN}[,side=SIDE]",
    needs_heartbeats=True,
    covers="lossy",
    has_duration=True,
    default="leader-alone",
    defaults={"side": "first"},
    applies_to=KINDS,
    settled=True,
)
def cut_off(it: FaultContext) -> FaultEffects:
    """a network partition that heals after for=TIME. It leaves the leader with the majority, with
    the minority or alone (leader-alone, the default), splits the nodes into halves, leaves one node
    linked to both halves (bridge), or drops only the leader's outgoing messages (one-way). SIDE
    places a cut between groups: one group has the lowest positions (first, the default), or the
    leader and the nodes after it (next), or is spread evenly around the ring (spread)"""
    return cut_some_links(it._replace(given=it.given | {"": partition_of(it.text)}))


@fault(
    f"cut:LINKS{WHEN}[,flap=PERIOD]",
    needs_heartbeats=True,
    covers="lossy",
    has_duration=True,
    applies_to=("algorithms", "systems"),
    settled=True,
)
def cut_some_links(it: FaultContext) -> FaultEffects:
    """LINKS are down until for=TIME has passed: leader-f1 is one link, f2-to-all is all that
    follower 2 sends, and 0/1 isolates two nodes together. LINKS may also be quorum-loss,
    constrained, chained, howard-abraham-1 or howard-abraham-2. With flap, the links are down for
    only the first half of each PERIOD. cut:every runs all ways to cut the links of 3 to 6 nodes"""
    whom = parse_whom(it.choice)
    has_only_positions = whom.positions and not whom.roles
    duration = it.given.get("for", 1.0)
    period = it.given.get("flap", math.inf)
    yield it.inject(Cut(Nobody() if has_only_positions else Leader(), it.choice))
    yield it.inject(Heal(Nobody()), after=min(period / 2, duration), planned=False)
    for flap in range(1, count_flaps(duration, period)):
        down = flap * period
        yield it.inject(Cut(SameNode(), it.choice), after=down, planned=False)
        yield it.inject(Heal(Nobody()), after=min(down + period / 2, duration), planned=False)


def count_flaps(duration: float, period: float) -> int:
    """Return how often links that flap go down, at most `MAX_FLAPS`; times are in seconds."""
    return min(MAX_FLAPS, math.ceil(round(duration / period, 6)))


fault("loss:PROBABILITY", "each message is lost with this probability", covers="lossy")
fault(
    "delay:LATENCY",
    "each message, or each packet between the servers of a real system, is delayed by LATENCY: "
    "5ms, uniform:1ms:9ms, exp:5ms, lan, one-region, five-regions or a latency file. A simulation "
    "without --cores adds LATENCY to its random delay of up to 1 ms; --latency replaces that delay",
    covers="timely",
    applies_to=KINDS,
)
fault(
    "write:TIME",
    "each write to stable storage takes TIME, and delays the messages that a node sends after it",
    covers="timely",
)
fault(
    "drift:DRIFT",
    "from the start of the trial, the timers of a leader run slow by this fraction (below 1), and "
    "those of all other nodes run fast: the worst case for a lease",
    covers="timely",
)
fault("duplicate:PROBABILITY", "each message arrives twice with this probability", covers="lossy")
fault(
    "reorder:PROBABILITY",
    "each message is held up with this probability, so that the next ones on its link overtake it",
    covers="unordered",
)


def degrade(it: FaultContext) -> FaultEffects:
    """Yield a link fault that has a target, a start or a length."""
    links = it.given["on"]
    target = Leader() if parse_whom(links).roles else Nobody()
    action: Action
    if it.name == "delay":
        action = Degrade(target, links, LinkFaults(spikes=(it.choice,)))
    elif it.name == "loss" and it.choice == 1:
        action = Cut(target, links, keeps_inner_links=False)
    else:
        action = Degrade(target, links, LinkFaults(**{it.name: it.choice}))
    return it.inject_and_end(action, default=None)


for _name in ("loss", "delay", "duplicate", "reorder"):
    fault(
        f"{_name}:{'LATENCY' if _name == 'delay' else 'FRACTION'}[,on=WHOM]{WHEN}",
        f"{_name} once all nodes agree on a leader, on the links of WHOM (default all), such as "
        "leader, 0/1 or f1-to-leader. Without for=TIME, it lasts until the trial ends",
        degrade,
        needs_heartbeats=_name in ("loss", "delay"),
        covers=FAULTS[_name].covers,
        defaults={"on": ALL},
        settled=True,
        is_second_form=True,
    )


@fault("false-suspicion[:for=TIME]", covers="asynchronous", defaults={"for": "50ms"}, settled=True)
def suspect_leader(it: FaultContext) -> FaultEffects:
    """the failure detector wrongly tells all other nodes that the leader has crashed; they trust
    the leader again after TIME (default 50 ms)"""
    yield from it.inject_and_end(Suspect(Leader()))


@fault("churn:rate=RATE[,for=TIME]", defaults={"for": "1s"}, settled=True)
def churn(it: FaultContext) -> FaultEffects:
    """random nodes crash and recover, RATE times a second on average (at most 1,000), for TIME
    (default 1 s)"""
    up = list(it.live)
    down: list[Position] = []
    at = 0.0
    end = it.given["for"]
    rate = it.given["rate"]
    while (at := at + it.rng.expovariate(rate)) < end:
        # At least one node is alive at any time
        if down and (len(up) == 1 or it.rng.random() < 0.5):
            position = down.pop(it.rng.randrange(len(down)))
            up.append(position)
            yield it.inject_at(at, Recover(NodeAt(position)))
        elif len(up) > 1:
            position = up.pop(it.rng.randrange(len(up)))
            down.append(position)
            yield it.inject_at(at, Crash(NodeAt(position)))
    for position in down:
        yield it.inject_at(end, Recover(NodeAt(position)))


@fault(
    "random-pauses:length=TIME,every=PERIOD,for=TIME",
    needs_heartbeats=True,
    covers="asynchronous",
    settled=True,
)
def pause_at_random(it: FaultContext) -> FaultEffects:
    """each node is paused for the given length at random times, as by garbage collection, once a
    PERIOD on average; the pauses go on until for=TIME, which is at most 1,000 PERIODs"""
    length = it.given["length"]
    gap = max(it.given["every"] - length, 0.001)
    for position in it.live:
        node = NodeAt(position)
        at = 0.0
        while (at := at + it.rng.expovariate(1 / gap)) < it.given["for"]:
            yield it.inject_at(at, Pause(node), planned=False)
            at += length
            yield it.inject_at(at, Resume(node), planned=False)


@fault(
    f"strike:{'|'.join(INTERACTIVE_FAULTS)},at=TIME[,node=POSITION][,for=TIME]",
    needs_heartbeats=True,
    covers={"crash": "all", "pause": "asynchronous", "cut": "lossy", "halves": "lossy"},
    applies_to=KINDS,
)
def inject_interactively(it: FaultContext) -> FaultEffects:
    """a fault at a fixed TIME after the start: the leader or the node at POSITION crashes, is
    paused or is isolated (cut), or the network is partitioned into halves; the fault ends after
    for=TIME. The live command records your clicks as such faults"""
    at = it.given["at"]
    target = it.given.get("node", Leader())
    action: Action
    match it.choice:
        case "crash":
            action = Crash(target)
        case "pause":
            action = Pause(target)
        case cut:
            action = Cut(target, INTERACTIVE_PARTITIONS[cut])
    yield it.inject_at(at, action)
    if "for" in it.given:
        yield it.inject_at(at + it.given["for"], end_of(action), planned=False)


def partition_of(text: str) -> str:
    """Return the partition that a fault's text names. By default, its target is isolated."""
    _, _, parameters = text.partition(":")
    side = re.findall(r"side=(\w+)", parameters)
    for word in parameters.split(","):
        if word and "=" not in word:
            return " ".join([INTERACTIVE_PARTITIONS.get(word, word), *side])
    return "leader-alone"
