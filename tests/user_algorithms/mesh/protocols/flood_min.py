# Messages on a graph with m links: exactly 2m(n-1), whoever starts.
# Flooding in rounds: a node begins the next round when it has heard all neighbours in this one.
import logging
from collections import defaultdict

from election_bench import Claims, Model, Node

from ..wire import Lowest

log = logging.getLogger(__name__)


class FloodMin(Node):
    model = Model("any", "asynchronous", "reliable", "none", knows=("n",))
    messages = (Lowest,)
    claims = Claims(leader=lambda e: min(e.live_ids))

    def init(self):
        self.round = 0
        self.lowest = self.id
        self.inbox = defaultdict(list)

    def on_start(self):
        if self.round == 0:
            self.next_round()

    def next_round(self):
        self.round += 1
        log.debug("node %s begins round %d", self.id, self.round)
        if self.round < self.n:
            self.broadcast(Lowest(self.round, self.lowest))
        else:
            self.elect(self.lowest)

    def on_lowest(self, port, msg):
        self.on_start()
        self.inbox[msg.round].append(msg.id)
        while len(self.inbox[self.round]) == len(self.ports):
            self.lowest = min(self.lowest, *self.inbox.pop(self.round))
            self.next_round()
