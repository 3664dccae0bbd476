# Messages: exactly n(n-1), whoever starts.
# An implicit election: every node draws a ticket, and the highest wins. Ids break a tie.
from random import randint
from typing import NamedTuple

from election_bench import Bounds, Claims, Message, Model, Node


class Ticket(NamedTuple):
    number: int
    owner: int


class Show(Message, frozen=True):
    ticket: Ticket


class Lottery(Node):
    model = Model("complete", "asynchronous", "reliable", "none", election="implicit")
    messages = (Show,)
    claims = Claims(all=Bounds("n(n-1)"))

    def init(self):
        self.ticket = None
        self.rivals = []

    def on_start(self):
        if self.ticket is None:
            self.ticket = Ticket(randint(1, 3), self.id)
            self.broadcast(Show(self.ticket))
            self.decide()

    def on_show(self, port, msg):
        self.on_start()
        self.rivals.append(msg.ticket)
        self.decide()

    def decide(self):
        if len(self.rivals) < len(self.ports):
            return
        if max([self.ticket, *self.rivals]).owner == self.id:
            self.elect(self.id)
        else:
            self.decline()
