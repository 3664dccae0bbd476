"""Algorithms of many kinds, each with one mistake or with what only looks like one.

The docstring of each begins with the right verdict.
"""

import random
from functools import cache, cached_property
from random import random as draw_fraction
from typing import ClassVar

from algorithms.model import NEXT, Announcement, Id, Message, Model, Node, Port, replace
from algorithms.quorum.raft import Raft, Voted
from tests.tools.fuzz_engines.kinds import votes
from tests.tools.fuzz_engines.kinds.pulses import Alive, Pulses

KNOWN = Model("complete", "asynchronous", "reliable", "none", knows=("n", "neighbours"))
UNKNOWN = replace(KNOWN, knows=("n",))
LOSSY = replace(UNKNOWN, channels="lossy")


class Call(Message, frozen=True):
    id: Id
    rank: int = 0


class Lead(Announcement, frozen=True):
    id: Id


class Roll(Node):
    """Right: each node calls all others, and the best of all leads."""

    model = UNKNOWN
    messages: tuple[type[Message], ...] = (Call,)

    def init(self) -> None:
        self.ranks: dict[Id, int] = {}
        self.calls = 0

    def on_start(self) -> None:
        if self.id not in self.ranks:
            self.ranks[self.id] = self.draw()
            self.broadcast(Call(self.id, self.ranks[self.id]))
            self.look()

    def draw(self) -> int:
        return 0

    def on_call(self, port: Port, msg: Call) -> None:
        self.on_start()
        self.calls += 1
        self.ranks[msg.id] = msg.rank
        self.look()

    def look(self) -> None:
        if len(self.ranks) == self.n:
            self.elect(self.best())

    def best(self) -> Id:
        return max(self.ranks, key=lambda it: (self.ranks[it], it))


# -- wrong ---------------------------------------------------------------------------------------


class Remembers(Roll):
    """Wrong: asks for the best before all have called, and a cache keeps the first answer."""

    @cache  # noqa: B019 (that is the mistake)
    def best(self) -> Id:
        return max(self.ranks)

    def look(self) -> None:
        self.best()
        super().look()


class FirstPort(Roll):
    """Wrong: the port that comes first means nothing, and two nodes may have the same."""

    model = KNOWN

    def best(self) -> Id:
        return max(self.id, self.ports[0])


class Modulo(Roll):
    """Wrong: among three numbers of which each beats the next, nobody is the best."""

    def draw(self) -> int:
        return self.rng.randrange(9)

    def look(self) -> None:
        if len(self.ranks) == self.n:
            best = [one for one in self.ranks if all(self.beats(one, it) for it in self.ranks)]
            self.elect(*best)

    def beats(self, one: Id, other: Id) -> bool:
        ahead = (self.ranks[one] - self.ranks[other]) % 9
        return one >= other if ahead == 0 else ahead <= 4


class DrawsElsewhere(Roll):
    """Wrong: two nodes with the same number of the module `random` both lead."""

    def draw(self) -> int:
        return random.randint(1, 100)

    def best(self) -> Id:
        top = max(self.ranks.values())
        return self.id if self.ranks[self.id] == top else max(self.ranks, key=lambda it: self.ranks[it])


class DrawsDirectly(Roll):
    """Wrong: two nodes may both draw less than a half with a function that was imported by its name."""

    def draw(self) -> int:
        return int(draw_fraction() < 0.5)

    def best(self) -> Id:
        return self.id if self.ranks[self.id] else max(self.ranks)


class CountsCalls(Roll):
    """Wrong: a message that arrives twice counts twice."""

    model = LOSSY

    def look(self) -> None:
        if self.calls == self.n - 1:
            self.elect(self.best())


class SaysItOnce(Roll):
    """Wrong: nobody repeats what is lost."""

    model = LOSSY


class CountsToN(Roll):
    """Wrong: the highest id need not be n."""

    def best(self) -> Id:
        return self.n


class ComparesTexts(Roll):
    """Wrong: as a text, 10 comes before 9, and then not all compare in the same way."""

    def best(self) -> Id:
        return int(max(map(str, self.ranks))) if self.id == min(self.ranks) else max(self.ranks)


class Hasty(Roll):
    """Wrong: does not wait for the last call."""

    def look(self) -> None:
        if self.leader is None and len(self.ranks) == self.n - 1:
            self.elect(self.best())


class OnlyOneStarts(Roll):
    """Wrong: if only another node starts by itself, nothing happens."""

    def on_start(self) -> None:
        if self.id == 1 or self.calls:
            super().on_start()

    def on_call(self, port: Port, msg: Call) -> None:
        self.calls += 1
        super().on_call(port, msg)


class Repeats(Roll):
    """Wrong: says everything again after a while, and counts what others repeat."""

    def on_start(self) -> None:
        if self.id not in self.ranks:
            super().on_start()
            self.set_timer("again", 5)

    def on_timeout(self, name: str) -> None:
        self.broadcast(Call(self.id))

    look = CountsCalls.look


class NeedsOrder(Roll):
    """Wrong: expects that two messages arrive in the order in which they were sent."""

    messages = (Call, Lead)

    def look(self) -> None:
        if len(self.ranks) == self.n and self.best() == self.id and self.leader is None:
            self.elect(self.id)
            self.broadcast(Lead(0))
            self.broadcast(Lead(self.id))

    def on_lead(self, port: Port, msg: Lead) -> None:
        self.elect(msg.id) if msg.id else self.doubt()


class Inherits(Roll):
    """Wrong: leads the term of a node that has crashed, although no term may ever have two leaders."""

    model = replace(KNOWN, failures="crash", safety="ever")

    def look(self) -> None:
        if len(self.ranks) + len(self.suspected - self.ranks.keys()) == self.n:
            self.elect(max(self.ranks.keys() - self.suspected))

    def on_suspect(self, port: Port) -> None:
        self.on_start()
        self.look()


class Token(Message, frozen=True):
    id: Id


class Ring(Node):
    """Right: the highest token comes back to its node."""

    model = Model("unidirectional ring", "asynchronous", "reliable", "none")
    messages: tuple[type[Message], ...] = (Token, Lead)

    def init(self) -> None:
        self.started = False

    def on_start(self) -> None:
        if not self.started:
            self.started = True
            self.send(NEXT, Token(self.id))

    def on_token(self, port: Port, msg: Token) -> None:
        self.on_start()
        if msg.id == self.id:
            self.elect(self.id)
            self.send(NEXT, Lead(self.id))
        elif self.passes(msg.id):
            self.send(NEXT, msg)

    def passes(self, other: Id) -> bool:
        return other > self.id

    def on_lead(self, port: Port, msg: Lead) -> None:
        if msg.id != self.id:
            self.elect(msg.id)
            self.send(NEXT, msg)


class PassesAll(Ring):
    """Wrong: every token comes back."""

    def passes(self, other: Id) -> bool:
        return True


class NeverStops(Ring):
    """Wrong: the news of the leader goes round and round."""

    def on_lead(self, port: Port, msg: Lead) -> None:
        self.elect(msg.id)
        self.send(NEXT, msg)


class Fickle(Node):
    """Wrong: votes for everybody who asks in a term."""

    model = replace(KNOWN, timing="partially synchronous", failures="minority", safety="ever")
    messages = (Call, Lead)

    def init(self) -> None:
        self.epoch = 0
        self.voted: set[int] = set()
        self.votes: set[Port] = set()

    def on_start(self) -> None:
        self.set_timer("stand", 3 * self.id)

    def on_timeout(self, name: str) -> None:
        if self.leader is None:
            self.epoch += 1
            self.voted.add(self.epoch)
            self.votes = set()
            self.broadcast(Call(self.id, self.epoch))
            self.on_start()

    def on_call(self, port: Port, msg: Call) -> None:
        if msg.id == self.id:
            self.votes.add(port)
            if len(self.votes) + 1 > self.n // 2 and self.leader is None and msg.rank == self.epoch:
                self.elect(self.id, self.epoch)
                self.broadcast(Lead(self.epoch))
        elif self.may_vote(msg.rank):
            self.epoch = msg.rank
            self.voted.add(msg.rank)
            self.leader = None
            self.on_start()
            self.send(port, msg)

    def may_vote(self, term: int) -> bool:
        return term >= self.epoch

    def on_suspect(self, port: Port) -> None:
        if self.leader in (None, port):
            self.doubt()
            self.on_start()

    def on_lead(self, port: Port, msg: Lead) -> None:
        if msg.id >= self.epoch and port not in self.suspected:
            self.epoch = msg.id
            self.elect(port, msg.id)


class Forgetful(Raft):
    """Wrong: a server that comes back has forgotten for whom it voted."""

    def on_recover(self, record: Message | None) -> None:
        self.epoch = record.epoch if isinstance(record, Voted) else 0
        self._reset_election_timer()


class Faint(Pulses):
    """Wrong: says too seldom that it is alive, so that the leader changes forever."""

    def say(self) -> None:
        self.broadcast(Alive())
        self.set_timer("say", 4)


class Certain(Pulses):
    """Wrong: promises that two never lead at the same time, but a node that is only slow seems to be dead."""

    model = replace(Pulses.model, safety="instant")


class Timeless(Pulses):
    """Open: if a message may take any time, silence says nothing, and no search can tell whether nodes will agree."""

    model = replace(Pulses.model, timing="asynchronous")


class OnceAlive(Timeless):
    """Open: heartbeats that are still on their way could repair what looks like an end."""

    def say(self) -> None:
        self.broadcast(Alive())


class OnlyOddSizes(Roll):
    """Wrong: half of the nodes are no majority if there are four."""

    model = KNOWN

    def look(self) -> None:
        better = sum(it > self.id for it in self.ranks)
        if self.leader is None and len(self.ranks) >= self.n / 2 + 0.5 and not better:
            self.elect(self.id)
        elif len(self.ranks) == self.n:
            self.elect(max(self.ranks))


class SmallIds(Roll):
    """Wrong: a table with n places has none for an id that is larger."""

    def best(self) -> Id:
        seats = [0] * (self.n + 1)
        for one in self.ranks:
            seats[one % len(seats)] = one
        return next(it for it in reversed(seats) if it)


class TieIsNobody(Roll):
    """Wrong: if two draw the same number, nobody leads."""

    def draw(self) -> int:
        return self.rng.randrange(3)

    def look(self) -> None:
        if len(self.ranks) == self.n:
            top = max(self.ranks.values())
            first = [it for it in self.ranks if self.ranks[it] == top]
            if len(first) == 1:
                self.elect(first[0])


class Sleepy(Roll):
    """Wrong: does not count the call that woke it."""

    def on_call(self, port: Port, msg: Call) -> None:
        if self.id not in self.ranks:
            self.on_start()
            return
        super().on_call(port, msg)


class WaitsForTheDead(Roll):
    """Wrong: waits for the call of a node that has crashed."""

    model = replace(KNOWN, failures="crash", safety="eventual")


class TooSoon(Node):
    """Wrong: waits for one hop, but an answer takes two."""

    model = Model("complete", "synchronous", "reliable", "none", knows=("n", "neighbours"))
    messages = (Call, Lead)

    def init(self) -> None:
        self.asked = False

    def on_start(self) -> None:
        if not self.asked:
            self.asked = True
            self.broadcast(Call(self.id))
            self.set_timer("nobody", 1)

    def on_call(self, port: Port, msg: Call) -> None:
        if msg.id < self.id:
            self.send(port, Lead(0))
        self.on_start()

    def on_lead(self, port: Port, msg: Lead) -> None:
        if msg.id:
            self.elect(msg.id)
        else:
            self.cancel_timer("nobody")

    def on_timeout(self, name: str) -> None:
        self.elect(self.id)
        self.broadcast(Lead(self.id))


class KeepsOwnToken(Ring):
    """Wrong: a node that has not sent its token yet lets a lower one pass."""

    def on_start(self) -> None:
        if not self.started:
            self.started = True
            self.send(NEXT, Token(self.id))

    def on_token(self, port: Port, msg: Token) -> None:
        if msg.id == self.id:
            self.elect(self.id)
            self.send(NEXT, Lead(self.id))
        elif msg.id > self.id or not self.started:
            self.started = True
            self.send(NEXT, msg)


class Swallows(Ring):
    """Wrong: the best node swallows all tokens and sends none of its own if another woke it."""

    def on_token(self, port: Port, msg: Token) -> None:
        if msg.id == self.id:
            self.elect(self.id)
            self.send(NEXT, Lead(self.id))
        elif msg.id > self.id:
            self.started = True
            self.send(NEXT, msg)


class ChangesItsMind(Roll):
    """Wrong: elects the lowest first and the highest later."""

    def look(self) -> None:
        if len(self.ranks) == self.n:
            self.elect(min(self.ranks))
            self.elect(max(self.ranks))


class TalksForever(Roll):
    """Wrong: answers each answer."""

    messages = (Call, Lead)

    def on_call(self, port: Port, msg: Call) -> None:
        super().on_call(port, msg)
        self.send(port, Lead(self.id))

    def on_lead(self, port: Port, msg: Lead) -> None:
        self.send(port, Lead(self.id))


class AnyMajority(Fickle):
    """Wrong: counts a vote of an earlier term."""

    def on_call(self, port: Port, msg: Call) -> None:
        if msg.id == self.id:
            self.votes.add(port)
            if len(self.votes) + 1 > self.n // 2 and self.leader is None:
                self.elect(self.id, self.epoch)
                self.broadcast(Lead(self.epoch))
        else:
            super().on_call(port, msg)

    def may_vote(self, term: int) -> bool:
        return term > self.epoch


class FirstHigher(Roll):
    """Wrong: follows the first that is better, but there may be others."""

    def look(self) -> None:
        better = [one for one in self.ranks if one > self.id]
        if self.leader is None and (better or len(self.ranks) == self.n):
            self.elect(better[0] if better else self.id)


# -- right ---------------------------------------------------------------------------------------


class Steady(Fickle):
    """Right: votes once in a term."""

    def may_vote(self, term: int) -> bool:
        return term > self.epoch


class RemembersAll(Roll):
    """Right: what it caches never changes."""

    @cached_property
    def own(self) -> Call:
        return Call(self.id)

    @cache  # noqa: B019
    def among(self, ids: frozenset[Id]) -> Id:
        return max(ids)

    def best(self) -> Id:
        return self.among(frozenset({*self.ranks, self.own.id}))


class DrawsALot(Roll):
    """Right: of a million numbers the highest wins, and of equal ones that with the higher id."""

    def draw(self) -> int:
        return self.rng.randint(1, 1_000_000)


class DrawsFromModule(DrawsALot):
    """Right: the same with the module `random`."""

    def draw(self) -> int:
        return random.randrange(1_000_000)


class Unlucky(Roll):
    """Right: draws until one node alone is lucky, which may take long."""

    messages = (Call,)
    lots: dict[int, dict[Id, int]]

    def init(self) -> None:
        super().init()
        self.round = 0
        self.lots = {}

    def on_start(self) -> None:
        if not self.round:
            self.begin()

    def begin(self) -> None:
        self.round += 1
        lucky = int(self.rng.random() < 0.1)
        self.lots.setdefault(self.round, {})[self.id] = lucky
        self.broadcast(Call(self.id, 2 * self.round + lucky))

    def on_call(self, port: Port, msg: Call) -> None:
        self.on_start()
        self.lots.setdefault(msg.rank // 2, {})[msg.id] = msg.rank % 2
        while self.leader is None and len(lots := self.lots[self.round]) == self.n:
            lucky = [identity for identity in lots if lots[identity]]
            del self.lots[self.round]
            if len(lucky) == 1:
                self.elect(lucky[0])
            else:
                self.begin()


class CountsOldVotes(votes.Votes):
    """Wrong: counts votes of an earlier term, which shows only if two elections overlap."""

    def on_yes(self, port: Port, msg: votes.Yes) -> None:
        if self.leader is None:
            self.cancel_timer("stand")
            self.elect(self.id, self.epoch)
            self.broadcast(votes.Lead(self.epoch))


class NeverAlone(Unlucky):
    """Wrong: however often nodes draw, all of them are lucky, and nobody ever leads."""

    def begin(self) -> None:
        self.round += 1
        self.rng.random()
        self.lots.setdefault(self.round, {})[self.id] = 1
        self.broadcast(Call(self.id, 2 * self.round + 1))


class ForNow(Roll):
    """Right: follows the highest id so far, which may be a node that has crashed."""

    model = replace(KNOWN, safety="eventual")

    def look(self) -> None:
        self.elect(max(self.ranks))


class Insists(Roll):
    """Right: repeats its call until it has heard of all, and links may lose and double messages."""

    model = LOSSY
    messages = (Call, Lead)
    heard: set[Port]

    def init(self) -> None:
        super().init()
        self.heard = set()

    def on_start(self) -> None:
        if self.id not in self.ranks:
            super().on_start()
            self.set_timer("again", 3)

    def on_timeout(self, name: str) -> None:
        deaf = [port for port in self.ports if port not in self.heard]
        for port in deaf:
            self.send(port, Call(self.id))
        if deaf:
            self.set_timer("again", 3)

    def on_call(self, port: Port, msg: Call) -> None:
        self.send(port, Lead(0))
        super().on_call(port, msg)

    def look(self) -> None:
        if self.leader is None:
            super().look()

    def on_lead(self, port: Port, msg: Lead) -> None:
        self.heard.add(port)


class Constant(Roll):
    """Right: a table that all nodes read."""

    TABLE: ClassVar[dict[str, int]] = {"first": 0}

    def draw(self) -> int:
        return self.TABLE["first"]


class RepeatsUntilHeard(Roll):
    """Right: repeats its call until each has confirmed it, so nothing is lost for good."""

    model = LOSSY
    messages = (Call, Lead)

    def init(self) -> None:
        super().init()
        self.confirmed: set[Port] = set()

    def on_start(self) -> None:
        if self.id not in self.ranks:
            super().on_start()
            self.set_timer("again", 3)

    def on_call(self, port: Port, msg: Call) -> None:
        super().on_call(port, msg)
        self.send(port, Lead(self.id))

    def on_lead(self, port: Port, msg: Lead) -> None:
        self.confirmed.add(port)

    def on_timeout(self, name: str) -> None:
        left = [port for port in self.ports if port not in self.confirmed]
        for port in left:
            self.send(port, Call(self.id))
        if left:
            self.set_timer("again", 3)


class LowestLeads(Ring):
    """Right: the lowest token comes back."""

    def passes(self, other: Id) -> bool:
        return other < self.id


class Delegates(Roll):
    """Right: the lowest counts the calls, and tells all others who is the best."""

    model = KNOWN
    messages = (Call, Lead)

    def look(self) -> None:
        if len(self.ranks) == self.n and self.id == min(self.ranks):
            self.elect(self.best())
            self.broadcast(Lead(self.best()))

    def on_lead(self, port: Port, msg: Lead) -> None:
        self.elect(msg.id)


class Patient(TooSoon):
    """Right: waits for two hops and a little more, which an answer needs at most."""

    def on_start(self) -> None:
        if not self.asked:
            self.asked = True
            self.broadcast(Call(self.id))
            self.set_timer("nobody", 2.5)


class CountsDead(Roll):
    """Right: whoever has crashed need not call."""

    model = replace(KNOWN, failures="crash", safety="eventual")

    def look(self) -> None:
        there = self.ranks.keys() - self.suspected
        if len(there) + len(self.suspected) == self.n:
            self.elect(max(there))

    def on_suspect(self, port: Port) -> None:
        self.on_start()
        self.look()


class FirstText(Roll):
    """Open: each machine has another order of a set of texts, and no search of one process sees that."""

    def best(self) -> Id:
        return int(next(iter({str(it) for it in sorted(self.ranks)})))


class Buckets(Roll):
    """Right: of those with the highest remainder the highest leads."""

    def best(self) -> Id:
        return max(self.ranks, key=lambda it: (it % 5, it))


class Reassures(Pulses):
    """Right: elects the same leader again at each heartbeat, which changes nothing."""

    def follow(self) -> None:
        self.elect(min({self.id, *self.ports} - self.silent))


class Restless(Reassures):
    """Wrong: waits for no time at all, so that it never stops taking the others for dead."""

    def set_timer(self, name: str, delay: float) -> None:
        super().set_timer(name, 1 if name == "say" else 0)


class Resentful(Reassures):
    """Wrong: a node that was silent once is never trusted again, although it was only slow."""

    def on_alive(self, port: Port, msg: Alive) -> None:
        self.on_start()
        self.set_timer(str(port), 3)
        self.follow()
