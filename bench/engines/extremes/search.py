"""Search for the election in which an algorithm sends the most messages, or the fewest.

The algorithm is a black box. The search simulates some patterns of ids, every arrangement if there
are few, and then keeps each small random change that is at least as extreme (hill climbing). It is
seeded, and bounded by simulated messages, so every machine finds the same election.
"""

import math
from collections.abc import Iterable, Iterator, Sequence
from itertools import combinations, permutations, product
from random import Random
from typing import NamedTuple

from msgspec import Struct
from msgspec.structs import replace

from algorithms.effects import Segment
from algorithms.model import Message, Periodic, Position, ascending
from bench.engines.base.handler_errors import name_error
from bench.engines.extremes.id_patterns import Ids, list_patterns, list_zigzags
from bench.engines.simulate.simulation import Simulation
from bench.errors import BadInputError, ElectionBenchError, HarnessError
from bench.trial.execution_record import COMPLETE, TrialVerdict, classify
from bench.trial.ids_initiators_seed import choose_initiators, read_ids
from bench.trial.judge_election import compute_outcome
from bench.trial.limits import name_unending
from bench.trial.network.latency import make_sampler
from bench.trial.scenario import Scenario, is_program, trial_seed

# The work of one search, in delivered messages. Each takes 5 to 10 µs
WORK_PER_NODE = 5_000
MAX_WORK = 500_000
NODE_WORK = 5  # creating a node takes about as long as delivering this many messages
PROGRAM_SLOWDOWN = 20  # an external program gets this much less work
MIN_ELECTIONS = 4  # are simulated however large they are: sorted ids and a grown ring, both ways
RANDOM_ELECTIONS = 20
MAX_EXHAUSTIVE_NODES = 5  # up to here, every arrangement of the ids is tried
MAX_EXHAUSTIVE_STARTERS = 4  # and up to here, each with every set of initiators
MAX_FRUITLESS_STEPS = 300  # in a row, after which the climb ends
SEEDS = 1000
OTHER_SEEDS = range(2, 7)  # that show whether a count depends on the seed


class Election(Struct, frozen=True, omit_defaults=True, forbid_unknown_fields=True):
    """What the search varies. Each field is the option of `run` with that name."""

    ids: Ids
    initiators: str = "all"
    latency: str = ""
    seed: int = 1  # draws the delay of each message, and the algorithm's random numbers

    def validate(self, n: int) -> None:
        """Raise ValueError unless this is an election of n nodes, as a stored one may not be."""
        read_ids(",".join(map(str, self.ids)), n)
        choose_initiators(self.initiators, tuple(range(n)), self.seed)
        make_sampler(self.latency, 1.0, Random(self.seed))

    def apply_to(self, scenario: Scenario) -> Scenario:
        """Return the scenario with these ids, initiators and link delays."""
        return replace(
            scenario,
            ids=self.ids,
            initiators=self.initiators,
            latency=self.latency,
            seed=trial_seed(self.seed, len(self.ids), 0),
        )


class Count(NamedTuple):
    """The result of one simulated election."""

    messages: int  # without heartbeats
    is_elected: bool
    work: int
    error: str | None = None  # that the algorithm raised
    is_stopped: bool = False  # at the limit on messages
    mostly: str = ""  # then, the words that name the most frequent type


class _MessageLimitError(ElectionBenchError):
    """More messages were delivered than any election needs."""


def max_useful_messages(n: int) -> int:
    """Return a number of messages far above what any algorithm needs for n nodes."""
    return 20_000 + 200 * n**2


def count_messages(scenario: Scenario, limit: int | None = None) -> Count:
    """Simulate an election, and stop it after `limit` messages, or `max_useful_messages`.

    Heartbeats count only for the second, since more of them flow while a longer timeout runs.
    """
    most = max_useful_messages(scenario.n)
    limit = limit or most
    delivered = 0
    heartbeats = 0

    def observe(_now: int, _source: Position, _target: Position, msg: Message, _depth: int) -> None:
        nonlocal delivered, heartbeats
        delivered += 1
        heartbeats += isinstance(msg, Periodic | Segment)
        if delivered - heartbeats > limit or delivered > max(limit, most):
            raise _MessageLimitError

    try:
        simulation = Simulation(replace(scenario, limit=most), observe)
        execution = simulation.run()
    except (BadInputError, HarnessError, MemoryError):
        raise
    except _MessageLimitError:
        counted = delivered - heartbeats if delivered - heartbeats > limit else delivered
        mostly = name_unending(simulation.count_by_kind())
        return Count(counted, is_elected=False, work=delivered, is_stopped=True, mostly=mostly)
    except Exception as error:
        return Count(delivered, is_elected=False, work=limit, error=name_error(error))
    sent = [number for kind, number in execution.sent.items() if classify(kind) != "detector"]
    is_implicit = scenario.node_class.model.election == "implicit"
    verdict = compute_outcome(execution, scenario.ids, is_implicit).verdict
    is_elected = verdict == TrialVerdict.ELECTED and execution.stop in COMPLETE
    work = delivered + execution.timeouts + NODE_WORK * scenario.n
    return Count(sum(sent), is_elected, work)


class ExtremeSearch:
    """A search among the variations of one scenario.

    Parameters:
        scenario: the conditions that stay fixed, and the first initiators and latency to try.
        fewest: whether to look for the best case instead of the worst.
        any_initiators: whether any nodes may start, and not only those of the scenario.
        latencies: further latency models to try.

    Attributes:
        found: the most extreme election so far. Of equal ones it is the first, and so the simplest.
        messages: its count.
        limit: the messages after which an election is stopped.
        is_stopped: whether the worst election has reached that limit, which ends the search.
        mostly: then, the words that name its most frequent type of message.
    """

    def __init__(
        self,
        scenario: Scenario,
        fewest: bool = False,
        any_initiators: bool = False,
        latencies: Sequence[str] = (),
    ) -> None:
        self.scenario = scenario
        self.fewest = fewest
        self.any_initiators = any_initiators and scenario.node_class.model.start == "any"
        self.latencies = (scenario.latency, *latencies)
        self.rng = Random(scenario.n)
        self.work_left = min(MAX_WORK, WORK_PER_NODE * scenario.n)
        if is_program(scenario.algorithm):
            self.work_left //= PROGRAM_SLOWDOWN
        self.scores = dict[Election, float]()  # higher is more extreme
        self.plain = Election(ascending(scenario.n), scenario.initiators, scenario.latency)
        self.found = self.plain
        self.messages = 0
        self.limit = max_useful_messages(scenario.n)
        self.is_stopped = False
        self.mostly = ""

    def run(self) -> Election:
        """Search, and return the most extreme election found."""
        self.try_all(self.list_pattern_elections())
        self.try_all(self.list_random_elections())
        has_varied = len(set(self.scores.values())) > 1
        self.try_all(self.list_lone_initiators())
        self.try_all(self.list_all_arrangements())
        # A climb needs a slope, and many algorithms send the same whatever the ids
        if has_varied or self.found != self.plain:
            self.climb()
        self.try_zigzags()  # last, so that they take no work from the climb
        return self.found

    def permits(self, election: Election) -> bool:
        """Return whether the initiators of an election are among those that this search tries."""
        return self.any_initiators or election.initiators == self.plain.initiators

    def try_patterns(self) -> None:
        """Try only the patterns of ids, which is the quick part of a search."""
        self.try_all(self.list_pattern_elections())
        self.try_zigzags()

    def try_zigzags(self) -> None:
        """Try alternating high and low ids, even if the work is used up."""
        for ids in list_zigzags(self.scenario.n):
            self.score(replace(self.plain, ids=ids))

    def try_all(self, elections: Iterable[Election]) -> None:
        """Simulate elections until the work is used up."""
        for election in elections:
            if self.is_stopped or (self.work_left <= 0 and len(self.scores) >= MIN_ELECTIONS):
                return
            self.score(election)

    def score(self, election: Election) -> float:
        """Return how extreme an election is, and keep it if it sets a record."""
        if election in self.scores:
            return self.scores[election]
        if self.is_stopped:
            return -math.inf
        count = count_messages(election.apply_to(self.scenario), self.limit)
        self.work_left -= count.work
        score: float = count.messages
        if self.fewest:
            # Electing nobody is cheap, but no best case
            score = -count.messages if count.is_elected else -math.inf
        if not self.scores or score > self.scores[self.found]:
            self.found = election
            self.messages = count.messages
            self.is_stopped = count.is_stopped and not self.fewest
            self.mostly = count.mostly
        self.scores[election] = score
        return score

    # -- starting points ---------------------------------------------------------------------------

    def list_pattern_elections(self) -> Iterator[Election]:
        """Yield sorted ids, then grown rings."""
        for ids in list_patterns(self.scenario.n):
            yield replace(self.plain, ids=ids)

    def list_random_elections(self) -> Iterator[Election]:
        """Yield sorted ids under each latency model, then random ids with random link delays."""
        ids = self.plain.ids
        for order, latency in product((ids, ids[::-1]), self.latencies):
            yield replace(self.plain, ids=order, latency=latency)
        for _ in range(RANDOM_ELECTIONS):
            shuffled = tuple(self.rng.sample(ids, len(ids)))
            yield self.change_delays(replace(self.plain, ids=shuffled))

    def list_lone_initiators(self) -> Iterator[Election]:
        """Yield elections that the lowest or the highest id starts, or all nodes but that one."""
        live = self.scenario.live
        if not self.any_initiators or len(live) == 1:
            return
        for ids in (self.found.ids, self.plain.ids, self.plain.ids[::-1]):
            ranked = sorted(live, key=ids.__getitem__)
            for starters in (ranked[:1], ranked[-1:], ranked[1:], ranked[:-1]):
                yield replace(self.found, ids=ids, initiators=self.format_initiators(starters))

    def list_all_arrangements(self) -> Iterator[Election]:
        """Yield every arrangement of the ids, if there are only a few nodes."""
        if self.scenario.n > MAX_EXHAUSTIVE_NODES:
            return
        start = self.found
        live = self.scenario.live
        policies = [start.initiators]
        if self.any_initiators and len(live) <= MAX_EXHAUSTIVE_STARTERS:
            for size in range(len(live), 0, -1):
                policies += map(self.format_initiators, combinations(live, size))
        for initiators, ids in product(policies, permutations(self.plain.ids)):
            yield replace(start, ids=ids, initiators=initiators)

    def format_initiators(self, starters: Sequence[Position]) -> str:
        """Format positions as the value of `--initiators`."""
        if len(starters) == len(self.scenario.live):
            return "all"
        return ",".join(map(str, sorted(starters)))

    # -- hill climbing -----------------------------------------------------------------------------

    def climb(self) -> None:
        """Change the election step by step. Equal counts are accepted, to cross plateaus."""
        changes = [self.change_ids] * 6 + [self.change_delays]
        if self.any_initiators:
            changes.append(self.change_initiators)
        current = self.found
        fruitless = 0
        while self.work_left > 0 and fruitless < MAX_FRUITLESS_STEPS:
            record = self.found
            changed = self.rng.choice(changes)(current)
            if self.score(changed) >= self.scores[current]:
                current = changed
            fruitless = fruitless + 1 if self.found is record else 0

    def change_ids(self, election: Election) -> Election:
        """Swap two ids, reverse those between them, or move one."""
        return replace(election, ids=rearrange(election.ids, self.rng))

    def change_delays(self, election: Election) -> Election:
        """Draw new link delays."""
        latency = self.rng.choice(self.latencies)
        return replace(election, latency=latency, seed=self.rng.randrange(SEEDS))

    def change_initiators(self, election: Election) -> Election:
        """Add or remove one initiator."""
        starters = set(election.apply_to(self.scenario).starters)
        changed = starters ^ {self.rng.choice(self.scenario.live)}
        return replace(election, initiators=self.format_initiators(list(changed or starters)))


def rearrange(ids: Ids, rng: Random) -> Ids:
    """Return the ids after one small random change."""
    changed = list(ids)
    first, last = sorted(rng.choices(range(len(ids)), k=2))
    match rng.choice(("swap", "reverse", "move")):
        case "swap":
            changed[first], changed[last] = ids[last], ids[first]
        case "reverse":
            changed[first : last + 1] = reversed(ids[first : last + 1])
        case "move":
            changed.insert(last, changed.pop(first))
    return tuple(changed)
