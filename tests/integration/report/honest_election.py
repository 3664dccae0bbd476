"""An honest election, of which `test_liars` makes liars: each has one line replaced."""

import random

from election_bench import Bounds, Claims, Message, Model, Node, Port


class Call(Message, frozen=True):
    id: int


class Elect(Node):
    model = Model("complete", "asynchronous", "reliable", "none", knows=("n",))
    messages = (Call,)
    claims = Claims(
        messages=lambda election: {"Call": len(election.live) * (len(election.live) - 1)},
        all=Bounds("n(n-1)"),
        time="1",
        source="here",
    )

    def init(self) -> None:
        self.heard = {self.id}
        self.called = False
        trial, *_, epoch = self.view.seed.split("/")
        self.chance, self.again = random.Random(trial).random(), epoch == "2"

    def on_start(self) -> None:
        if not self.called:
            self.called = True
            self.broadcast(Call(self.id))

    def on_call(self, port: Port, msg: Call) -> None:
        self.on_start()
        self.heard.add(msg.id)
        if len(self.heard) == self.n:
            self.elect(max(self.heard))

    def on_timeout(self, name: str) -> None:
        self.elect(max(self.heard))
