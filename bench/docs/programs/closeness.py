# closeness.py: the node with the shortest paths to all others leads
from itertools import product
from math import inf

from election_bench import Message, Model, Node, Port


class Links(Message, frozen=True):
    node: int
    delays: tuple[tuple[int, float], ...]  # each neighbour's id, and the delay of the link


class Closeness(Node):
    model = Model("any", "asynchronous", "reliable", "none", knows=("n", "neighbours", "delays"))
    messages = (Links,)

    def init(self) -> None:
        self.known = {}  # the links of each node that it has heard of

    def on_start(self) -> None:
        self.learn(None, Links(self.id, tuple(self.view.delays.items())))

    def on_links(self, port: Port, msg: Links) -> None:
        self.on_start()
        self.learn(port, msg)

    def learn(self, source: Port | None, msg: Links) -> None:
        if msg.node in self.known:
            return
        self.known[msg.node] = msg.delays
        for port in self.ports:
            if port != source:
                self.send(port, msg)
        if len(self.known) == self.n:
            self.elect(self.find_centre())

    def find_centre(self) -> int:
        ids = sorted(self.known)
        path = {(a, b): 0 if a == b else inf for a, b in product(ids, ids)}
        path |= {(a, b): delay for a in ids for b, delay in self.known[a]}
        for via, a, b in product(ids, ids, ids):  # Floyd and Warshall
            path[a, b] = min(path[a, b], path[a, via] + path[via, b])
        return min(ids, key=lambda a: sum(path[a, b] for b in ids))
