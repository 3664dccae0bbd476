"""Draw random timelines from the faults that an algorithm's model covers.

Faults at independent times seldom meet. So each begins at a telling moment of an earlier one, and
most timelines have only a few kinds: swarm testing (Groce et al., ISSTA 2012).
"""

import math
from collections.abc import Iterator, Sequence
from random import Random

from bench.trial.faults.whom import ALL, LEADER, parse_whom
from bench.trial.scenario import Scenario
from bench.verify.timelines.coverage import Budgets, list_kinds
from bench.verify.timelines.timeline import (
    RATES,
    TICKS_PER_DELTA,
    Kind,
    TimedFault,
    Timeline,
    count_most_down,
    measure_length,
)

WEIGHTS = {Kind.RESTART: 5, Kind.ISOLATION: 6, Kind.PAUSE: 2, Kind.LINK: 2, Kind.ONE_WAY: 2}
KINDS_PER_TIMELINE = 3
SEQUENCE_LENGTHS = (1, 2, 2, 2, 3, 3, 4, 6)
BURST_LENGTHS = (5, 11)
SERIES_LENGTH = 10
MAX_TIMEOUTS = 5  # for which a fault lasts
# Probabilities of a timeline
STEADY = 0.1  # a link fault is in force throughout; alone, it hits the first election
FURTHER_CRASH = 0.4  # so that a majority needs a node that the other faults have left stuck
FIRST_OUTLASTS = 0.4  # the first fault lasts until all others have begun
LOOP_ON_BRIDGE = 0.4  # a crash loop meets cut links, whose ends may hear only the restarting node
# Probabilities of a fault
SHORT = 0.15  # it ends before a timeout can notice it
QUICK_RESTART = 0.5
MASS_RESTART = 0.15  # of a majority at once, where that is allowed
SEVERAL_NODES = 0.3
FIRST_ON_LEADER = 0.7
LATER_ON_LEADER = 0.3


class TimelineGenerator:
    """Draws timelines for one algorithm, size and detector.

    The faults last from a hundredth of `timeout` (in δ) to several times as long. With
    `restarts_all`, any number of nodes may be down at a time, if enough of them come back.
    """

    def __init__(
        self, scenario: Scenario, timeout: float, budgets: Budgets, restarts_all: bool = False
    ) -> None:
        self.restarts_all = restarts_all
        self.spares = scenario.node_class.model.spares(scenario.n)
        self.n = scenario.n
        self.timeout = timeout * TICKS_PER_DELTA
        self.budgets = budgets
        self.kinds = list_kinds(scenario, budgets, restarts_all=restarts_all)
        self.steady_kinds = list_kinds(scenario, budgets, is_timed=False)

    def draw(self, rng: Random) -> Timeline:
        """Draw a timeline in the order of time. It is empty if no drawn fault is allowed."""
        timeline: Timeline = ()
        for fault in self.draw_faults(rng):
            if self.allows((*timeline, fault)):
                timeline += (fault,)
        return tuple(sorted(timeline, key=lambda fault: fault.at or 0))

    def add_duplicates(self, timeline: Timeline) -> Timeline:
        """Duplicate every message while the timed faults last, if that is allowed.

        A duplicate does harm only in an election, and other faults must bring that about.
        """
        length = measure_length(timeline) + math.ceil(self.timeout)
        doubled = (TimedFault(Kind.DUPLICATION, at=0, length=length, amount=100), *timeline)
        is_timed = any(fault.at is not None for fault in timeline)
        return doubled if is_timed and self.allows(doubled) else timeline

    def allows(self, timeline: Timeline) -> bool:
        """Return whether a timeline keeps to the kinds and budgets, and leaves enough nodes up."""
        if any(it.at is not None and it.kind not in self.kinds for it in timeline):
            return False
        for kinds, most in self.budgets.items():
            if sum(len(it.targets) or 1 for it in timeline if it.kind in kinds) > most:
                return False
        if self.restarts_all:
            timeline = tuple(it for it in timeline if it.kind != Kind.RESTART)
        return count_most_down(timeline) <= self.spares

    def draw_faults(self, rng: Random) -> Iterator[TimedFault]:
        if rng.random() < STEADY or not self.kinds:
            yield from self.draw_steady(rng)
            if self.steady_kinds and rng.random() < 0.5:
                return
        if not self.kinds:
            return
        weights = [WEIGHTS.get(kind, 1) for kind in self.kinds]
        kinds = rng.choices(self.kinds, weights, k=KINDS_PER_TIMELINE)
        shapes = {
            self.draw_sequence: 7,
            self.draw_burst: 2,
            self.draw_rolling: 1,
            self.draw_series: 2,
            self.draw_crash_loop: 1,
        }
        (draw,) = rng.choices(list(shapes), list(shapes.values()))
        yield from draw(rng, kinds)

    # -- when --------------------------------------------------------------------------------------

    def draw_sequence(self, rng: Random, kinds: Sequence[Kind]) -> list[TimedFault]:
        """Draw faults that overlap, or follow one another closely."""
        faults = list[TimedFault]()
        for _ in range(rng.choice(SEQUENCE_LENGTHS)):
            kind = rng.choice(kinds)
            at = self.draw_start(rng, rng.choice(faults[-2:])) if faults else 0
            is_short = rng.random() < (QUICK_RESTART if kind == Kind.RESTART else SHORT)
            faults.append(self.draw_fault(rng, kind, at, is_short))
        if rng.random() < FURTHER_CRASH:
            at = self.draw_start(rng, rng.choice(faults))
            faults.append(self.draw_fault(rng, Kind.CRASH, at, is_short=False))
        first = faults[0]
        if first.length and rng.random() < FIRST_OUTLASTS:
            last = max(fault.at or 0 for fault in faults)
            faults[0] = first._replace(length=last + math.ceil(self.timeout * rng.uniform(0.1, 3)))
        return faults

    def draw_start(self, rng: Random, earlier: TimedFault) -> float:
        """Draw a time while an earlier fault lasts, just before its end, or soon after it."""
        length = earlier.length or 2 * self.timeout
        during = (0, length)
        late = (max(0, length - self.timeout / 2), length)
        after = (length, length + 1.5 * self.timeout)
        return (earlier.at or 0) + rng.uniform(*rng.choice([during, during, late, after]))

    def draw_burst(self, rng: Random, kinds: Sequence[Kind]) -> list[TimedFault]:
        """Draw one long fault, and many short ones from about when the nodes notice it."""
        faults = [self.draw_fault(rng, rng.choice(kinds), 0, is_short=False)]
        at = rng.uniform(self.timeout / 3, self.timeout)
        for _ in range(rng.choice(BURST_LENGTHS)):
            faults.append(self.draw_fault(rng, rng.choice(kinds), at, is_short=True))
            at += rng.uniform(0, self.timeout / 8)
        return faults

    def draw_rolling(self, rng: Random, kinds: Sequence[Kind]) -> list[TimedFault]:
        """Draw one long fault, and a restart of each node in turn."""
        first = self.draw_fault(rng, rng.choice(kinds), 0, is_short=False)
        at = round(rng.choice([0, self.draw_start(rng, first)]))
        down = self.draw_ticks(rng, 0.002, 1)
        faults = [first]
        for node in rng.sample(range(self.n), rng.choice([self.n - 1, self.n])):
            faults.append(TimedFault(Kind.RESTART, (str(node),), at, down))
            at += 2 * down
        return faults

    def draw_series(self, rng: Random, _kinds: Sequence[Kind]) -> list[TimedFault]:
        """Draw one long fault, and short ones of any kind while it lasts.

        The other shapes favour a few kinds, and begin with the leader. This one does neither, so
        that every pair overlaps; `make study NAME=timeline-overlaps` counts how often.
        """
        kinds = rng.choices(self.kinds, k=1 + SERIES_LENGTH)
        # All get the targets of a fault that begins later
        first, *later = (self.draw_fault(rng, it, self.timeout, is_short=True) for it in kinds)
        return self.spread_within(rng, first, later)

    def draw_crash_loop(self, rng: Random, kinds: Sequence[Kind]) -> list[TimedFault]:
        """Draw one long fault, and quick restarts of one other node while it lasts.

        What a node forgets matters only until its next heartbeat, so one restart seldom shows it.
        """
        has_bridge = Kind.LINK in self.kinds and rng.random() < LOOP_ON_BRIDGE
        kind = Kind.LINK if has_bridge else rng.choice(kinds)
        first = self.draw_fault(rng, kind, 0, is_short=False)
        named = parse_whom("/".join(first.targets)).positions
        others = [node for node in range(self.n) if node not in named]
        node = str(rng.choice(others or named))
        restart = TimedFault(Kind.RESTART, (node,), length=self.draw_ticks(rng, 0.01, 0.1))
        return self.spread_within(rng, first, [restart] * SERIES_LENGTH)

    def spread_within(
        self, rng: Random, first: TimedFault, later: Sequence[TimedFault]
    ) -> list[TimedFault]:
        """Let the later faults begin in turn once nodes notice the first, which outlasts them."""
        at = self.timeout / 2
        spread = []
        for fault in later:
            spread.append(fault._replace(at=round(at)))
            at += rng.uniform(0, self.timeout)
        length = None if first.kind == Kind.CRASH else math.ceil(at)
        return [first._replace(at=0, length=length), *spread]

    def draw_ticks(self, rng: Random, shortest: float, longest: float) -> int:
        """Draw a time between two multiples of the timeout, evenly on a logarithmic scale."""
        return math.ceil(self.timeout * shortest * math.pow(longest / shortest, rng.random()))

    # -- what and where ----------------------------------------------------------------------------

    def draw_steady(self, rng: Random) -> Timeline:
        """Draw a timeline of one fault that is mild enough to last throughout, if there is any."""
        if not self.steady_kinds:
            return ()
        kind = rng.choice(self.steady_kinds)
        if kind == Kind.SLOW:
            # The node must keep up with a heartbeat from every other in each δ
            ticks = math.ceil(TICKS_PER_DELTA / (3 * self.n))
            return (TimedFault(kind, (str(rng.randrange(self.n)),), amount=ticks),)
        return (TimedFault(kind, amount=rng.choice([5, 10]) if kind == Kind.LOSS else 20),)

    def draw_fault(self, rng: Random, kind: Kind, at: float, is_short: bool) -> TimedFault:
        nodes = list(map(str, rng.sample(range(self.n), self.n)))
        if rng.random() < (LATER_ON_LEADER if at else FIRST_ON_LEADER):
            nodes[0] = LEADER
        fault = TimedFault(kind, self.draw_targets(rng, kind, nodes), round(at))
        if kind == Kind.CRASH:
            return fault

        amount = 0
        if kind == Kind.DELAY:
            amount = self.draw_ticks(rng, 0.25, 3)
        elif kind in RATES:
            amount = rng.choice([20, 50])
        if is_short:
            length = self.draw_ticks(rng, 0.01, 0.5)
        else:
            length = round(self.timeout * rng.uniform(0.5, MAX_TIMEOUTS))
        return fault._replace(length=length, amount=amount)

    def draw_targets(self, rng: Random, kind: Kind, nodes: Sequence[str]) -> tuple[str, ...]:
        """Draw the nodes or links of a fault, around the first of the shuffled `nodes`."""
        node, peer, *_ = nodes
        one_way = [f"{node}-to-{peer}", f"{peer}-to-{node}", f"{node}-to-{ALL}", f"{ALL}-to-{node}"]
        match kind:
            case Kind.RESTART if self.restarts_all and rng.random() < MASS_RESTART:
                return self.draw_majority(rng)
            case Kind.CRASH | Kind.RESTART:
                return draw_group(rng, nodes, self.spares)
            case Kind.PAUSE:
                return draw_group(rng, nodes, self.n - 1)
            case Kind.ISOLATION:
                return draw_group(rng, nodes, self.n // 2)
            case Kind.LINK:
                # The nodes that are in neither group still reach both: a bridge
                near = draw_group(rng, nodes, (self.n - 1) // 2)
                far = draw_group(rng, nodes[len(near) :], self.n - len(near) - 1)
                return tuple(f"{one}-{other}" for one in near for other in far)
            case Kind.ONE_WAY:
                return (rng.choice(one_way),)
            case Kind.DELAY:
                return (rng.choice([node, *one_way]),)
        return ()

    def draw_majority(self, rng: Random) -> tuple[str, ...]:
        """Draw a majority of the nodes, or all of them."""
        size = rng.randint(self.n // 2 + 1, self.n)
        return tuple(map(str, sorted(rng.sample(range(self.n), size))))


def draw_group(rng: Random, nodes: Sequence[str], most: int) -> tuple[str, ...]:
    """Return the first of the nodes, or sometimes up to `most` of them."""
    has_several = most > 1 and rng.random() < SEVERAL_NODES
    return tuple(nodes[: rng.randint(2, most) if has_several else 1])
