# closeness.py: the node with the shortest paths to all others leads
from heapq import heappop, heappush

from election_bench import Announcement, Message, Model, Node, Port


class Links(Message, frozen=True):
    node: int
    delays: tuple[tuple[int, float], ...]  # each neighbour's id, and the delay of the link


class Winner(Announcement, frozen=True):
    id: int


class Closeness(Node):
    model = Model("any", "asynchronous", "reliable", "none", knows=("n", "neighbours", "delays"))
    messages = (Links, Winner)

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
        self.flood(source, msg)
        if len(self.known) == self.n and self.id == max(self.known):  # one node decides
            self.on_winner(None, Winner(min(sorted(self.known), key=self.sum_paths)))

    def on_winner(self, port: Port | None, msg: Winner) -> None:
        if self.leader is None:
            self.elect(msg.id)
            self.flood(port, msg)

    def flood(self, source: Port | None, msg: Message) -> None:
        for port in self.ports:
            if port != source:
                self.send(port, msg)

    def sum_paths(self, start: int) -> float:
        """Add up the shortest paths from a node to all others, by Dijkstra's method."""
        lengths, queue = {}, [(0.0, start)]
        while queue:
            length, node = heappop(queue)
            if node not in lengths:
                lengths[node] = length
                for neighbour, delay in self.known[node]:
                    heappush(queue, (length + delay, neighbour))
        return sum(lengths.values())
