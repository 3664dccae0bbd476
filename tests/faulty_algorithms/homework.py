"""Algorithms as students hand them in: rings in two directions, other graphs, permissions, and nodes without ids.

The docstring of each begins with the right verdict.
"""

from algorithms.model import NEXT, PREVIOUS, Announcement, Id, Message, Model, Node, Port, replace
from algorithms.quorum.raft import Appended, AppendEntries, Raft
from tests.faulty_algorithms.verdicts import KNOWN, Call, Lead, Ring, Roll, Token

WAYS = (NEXT, PREVIOUS)
ANY_GRAPH = Model("any", "asynchronous", "reliable", "none")


class Yes(Message, frozen=True):
    id: Id


class Hop(Announcement, frozen=True):
    hop: int


# -- wrong ---------------------------------------------------------------------------------------


class LeadsAtFirst(Roll):
    """Wrong: each node leads until it hears of a better one, although there may never be two."""

    def look(self) -> None:
        self.elect(max(self.ranks))


class TellsOnlyOthers(Ring):
    """Wrong: the winner announces itself and forgets to follow itself."""

    def on_token(self, port: Port, msg: Token) -> None:
        self.on_start()
        if msg.id == self.id:
            self.send(NEXT, Lead(self.id))
        elif msg.id > self.id:
            self.send(NEXT, msg)


class AsksForPermission(Node):
    """Wrong: each node permits only the first that asks, so all may wait for each other."""

    model = KNOWN
    messages = (Call, Yes, Lead)

    def init(self) -> None:
        self.permitted: Id = 0
        self.allowed = 0

    def on_start(self) -> None:
        if not self.permitted:
            self.permitted = self.id
            self.broadcast(Call(self.id))

    def on_call(self, port: Port, msg: Call) -> None:
        if not self.permitted:
            self.permitted = msg.id
            self.send(port, Yes(self.id))

    def on_yes(self, port: Port, msg: Yes) -> None:
        self.allowed += 1
        if self.allowed == self.n - 1:
            self.elect(self.id)
            self.broadcast(Lead(self.id))

    def on_lead(self, port: Port, msg: Lead) -> None:
        self.elect(msg.id)


class ExpectsItsTurn(Roll):
    """Wrong: strikes names off a list, and one may be gone already."""

    model = KNOWN

    def init(self) -> None:
        super().init()
        self.missing = [*self.ports]

    def on_call(self, port: Port, msg: Call) -> None:
        self.missing.remove(msg.id)
        if len(self.missing) == 1 and msg.id > self.id:
            self.missing.remove(min(self.missing))
        super().on_call(port, msg)


class PacksNumbers(Roll):
    """Wrong: puts a number and the id into one, which has room for ids below 10."""

    def draw(self) -> int:
        return self.rng.randrange(2)

    def best(self) -> Id:
        return max(rank * 10 + one for one, rank in self.ranks.items()) % 10


class PausesAtRandom(Node):
    """Wrong: whoever waits for the shortest time leads, but the news of that may take longer."""

    model = KNOWN
    messages = (Lead,)

    def on_start(self) -> None:
        self.set_timer("mine", self.rng.random() * 10)

    def on_timeout(self, name: str) -> None:
        if self.leader is None:
            self.elect(self.id)
            self.broadcast(Lead(self.id))

    def on_lead(self, port: Port, msg: Lead) -> None:
        self.cancel_timer("mine")
        self.elect(msg.id)


class SetsTheLeader(Roll):
    """Wrong: followers set an attribute, and do not elect anybody."""

    def look(self) -> None:
        if len(self.ranks) == self.n:
            if self.best() == self.id:
                self.elect(self.id)
            else:
                self.leader = self.best()


class NobodyWins(Roll):
    """Wrong: each node expects that another one leads."""

    model = replace(KNOWN, election="implicit")

    def look(self) -> None:
        if len(self.ranks) == self.n:
            self.decline()


class NamesAnother(Roll):
    """Wrong: the best node names another one, which does not lead."""

    model = replace(KNOWN, election="implicit")

    def look(self) -> None:
        if len(self.ranks) == self.n:
            if self.best() == self.id:
                self.elect(min(self.ranks))
            else:
                self.decline()


class CallsItself(Roll):
    """Wrong: tells all ids that it knows, and one is its own."""

    model = KNOWN

    def on_start(self) -> None:
        if self.id not in self.ranks:
            self.ranks[self.id] = 0
            for port in range(1, self.n + 1):
                self.send(port, Call(self.id))


class Confirms(Raft):
    """Wrong: the leader announces itself again whenever a server confirms that."""

    def on_appended(self, port: Port, msg: Appended) -> None:
        super().on_appended(port, msg)
        if self.role == "leader":
            self.send(port, AppendEntries(self.epoch))


class Courier(Node):
    """Right: sends its id both ways round a ring, and leads when the first comes back."""

    model = Model("bidirectional ring", "asynchronous", "reliable", "none")
    messages: tuple[type[Message], ...] = (Call, Lead)

    def init(self) -> None:
        self.started = False

    def on_start(self) -> None:
        if not self.started:
            self.started = True
            for way in WAYS:
                self.send(way, Call(self.id))

    def on_call(self, port: Port, msg: Call) -> None:
        self.on_start()
        if msg.id > self.id:
            self.forward(port, msg)
        elif msg.id == self.id and self.leader is None:
            self.elect(self.id)
            self.send(NEXT, Lead(self.id))

    def forward(self, port: Port, msg: Message) -> None:
        self.pass_on(port, msg)

    def on_lead(self, port: Port, msg: Lead) -> None:
        if msg.id != self.id:
            self.elect(msg.id)
            self.pass_on(port, msg)


class BouncesBack(Courier):
    """Wrong: sends a token back to where it came from, not onward."""

    def forward(self, port: Port, msg: Message) -> None:
        self.send(port, msg)


class Wave(Node):
    """Right: the wave of the highest id goes through the whole graph and comes back."""

    model = ANY_GRAPH
    messages: tuple[type[Message], ...] = (Call, Lead)

    def init(self) -> None:
        self.wave: Id = 0
        self.father: Port | None = None
        self.heard = 0

    def on_start(self) -> None:
        if not self.wave:
            self.wave = self.id
            self.broadcast(Call(self.id))

    def on_call(self, port: Port, msg: Call) -> None:
        if self.joins(msg.id):
            self.wave, self.father, self.heard = msg.id, port, 0
            for other in self.ports:
                if other != port:
                    self.send(other, msg)
        if msg.id == self.wave:
            self.heard += 1
            if self.heard == len(self.ports):
                self.end(msg)

    def joins(self, wave: Id) -> bool:
        return wave > self.wave

    def end(self, msg: Call) -> None:
        if self.father is not None:
            self.send(self.father, msg)
        else:
            self.elect(self.id)
            self.broadcast(Lead(self.id))

    def on_lead(self, port: Port, msg: Lead) -> None:
        if self.leader is None:
            self.elect(msg.id)
            self.broadcast(msg)


class FirstWave(Wave):
    """Wrong: joins only the first wave, so that none comes back if two nodes start."""

    def joins(self, wave: Id) -> bool:
        return not self.wave


class NoNames(Node):
    """Wrong: without ids and random numbers, all nodes of a ring do the same."""

    model = Model("unidirectional ring", "asynchronous", "reliable", "none", "anonymous", ("n",), start="all")
    messages = (Hop,)

    def on_start(self) -> None:
        self.send(NEXT, Hop(1))

    def on_hop(self, port: Port, msg: Hop) -> None:
        if msg.hop < self.n:
            self.send(NEXT, Hop(msg.hop + 1))
        else:
            self.elect(0)


class MixesRounds(Roll):
    """Wrong: begins again after a crash, and counts calls of the time before."""

    model = replace(KNOWN, failures="crash", safety="eventual")

    def on_suspect(self, port: Port) -> None:
        self.ranks = {self.id: 0}
        self.broadcast(Call(self.id))

    def look(self) -> None:
        if len(self.ranks) == self.n - len(self.suspected):
            self.elect(self.best())


class Countdown(Node):
    """Right: waits for a hop for each lower id, and leads if nobody else did before."""

    model = Model("complete", "synchronous", "reliable", "none", knows=("n", "neighbours"), start="all")
    messages = (Lead,)
    hops = 1.0  # for each lower id

    def on_start(self) -> None:
        lower = sum(port < self.id for port in self.ports)
        self.set_timer("mine", self.hops * lower)

    def on_timeout(self, name: str) -> None:
        self.elect(self.id)
        self.broadcast(Lead(self.id))

    def on_lead(self, port: Port, msg: Lead) -> None:
        self.cancel_timer("mine")
        self.elect(msg.id)


class HurriedCountdown(Countdown):
    """Wrong: half a hop lies between two ids, and the news of a leader takes one."""

    hops = 0.5


# -- right ---------------------------------------------------------------------------------------


class AsksInTurn(Node):
    """Right: each node asks the next higher one, and the highest has nobody to ask."""

    model = KNOWN
    messages = (Call, Lead)

    def init(self) -> None:
        self.asked = False

    def on_start(self) -> None:
        if self.asked:
            return
        self.asked = True
        higher = [port for port in self.ports if port > self.id]
        if higher:
            self.send(min(higher), Call(self.id))
        else:
            self.elect(self.id)
            self.broadcast(Lead(self.id))

    def on_call(self, port: Port, msg: Call) -> None:
        self.on_start()

    def on_lead(self, port: Port, msg: Lead) -> None:
        self.elect(msg.id)


class OnlyYesOrNo(Roll):
    """Right: each node learns only whether it leads."""

    model = replace(KNOWN, election="implicit")

    def look(self) -> None:
        if len(self.ranks) == self.n:
            if self.best() == self.id:
                self.elect(self.id)
            else:
                self.decline()
