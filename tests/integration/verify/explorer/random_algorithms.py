"""Random small algorithms, right and wrong: `A17` is the one with the seed 17."""

import random
from functools import cache

from algorithms.model import Announcement, Id, Message, Model, Node, Port


class Call(Message, frozen=True):
    rank: int
    id: Id


class Lead(Announcement, frozen=True):
    id: Id


class Roll(Node):
    """Every node calls all others; who heard enough of them knows the leader. What that means is up to chance."""

    genes: dict[str, object]
    messages = (Call, Lead)

    def init(self) -> None:
        self.heard: dict[Id, int] = {}
        self.called = self.told = False

    def on_start(self) -> None:
        if not self.called:
            self.called = True
            self.heard[self.id] = self.rng.randint(0, 1) if self.genes["draws"] else 0
            if self.genes["pause"]:
                self.set_timer("call", self.genes["pause"])
            else:
                self.call()

    def call(self) -> None:
        self.broadcast(Call(self.heard[self.id], self.id))
        if self.genes["patience"]:
            self.set_timer("decide", self.genes["patience"])
        self.look()

    def on_timeout(self, name: str) -> None:
        if name == "call":
            self.call()
        else:
            self.decide()

    def on_call(self, port: Port, msg: Call) -> None:
        if self.genes["wakes"]:
            self.on_start()
        self.heard[msg.id] = msg.rank
        self.look()

    def on_suspect(self, port: Port) -> None:
        if self.genes["forgets"]:
            self.heard.pop(port, None)
        if self.genes["renews"] and self.leader == port:
            self.epoch, self.leader, self.told = self.epoch + 1, None, False
        self.on_start()
        self.look()

    def look(self) -> None:
        """Decide if it has heard enough."""
        if not self.genes["patience"] and len(self.heard) >= self.n - len(self.suspected) - self.genes["hasty"]:
            self.decide()

    def decide(self) -> None:
        if self.told:
            return
        self.told = True
        order = [*self.heard]
        best = {
            "highest": max(order, key=lambda id: (self.heard[id], id)),
            "tied": max(order, key=lambda id: self.heard[id]),
            "first": order[0],
        }[self.genes["picks"]]
        if not self.genes["announces"]:
            self.elect(best)
        elif best == self.id:
            self.elect(best)
            self.broadcast(Lead(best))

    def on_lead(self, port: Port, msg: Lead) -> None:
        self.told = True
        self.elect(msg.id)


@cache
def __getattr__(name: str) -> type[Node]:
    if not name.removeprefix("A").isdigit():
        raise AttributeError(name)
    rng = random.Random(int(name[1:]))
    exact = rng.random() < 0.4
    genes = {
        "draws": rng.random() < 0.3,
        "pause": rng.choice((0, 0, 0, 0.5, 1)),
        "patience": rng.choice((0, 1, 2, 2.5, 3)) if exact else rng.choice((0, 0, 0, 0, 1)),
        "wakes": rng.random() < 0.9,
        "forgets": rng.random() < 0.9,
        "renews": rng.random() < 0.9,
        "hasty": rng.random() < 0.05,
        "picks": rng.choice((*["highest"] * 8, "tied", "first")),
        "announces": rng.random() < 0.4,
    }
    model = Model(
        topology="complete",
        timing="synchronous" if exact else "asynchronous",
        channels="reliable",
        failures="crash" if genes["draws"] or rng.random() < 0.5 else "none",
        knows=("n", "neighbours"),
        safety=rng.choice(("instant", "ever")),
    )
    return type(name, (Roll,), {"__module__": __name__, "genes": genes, "model": model})
