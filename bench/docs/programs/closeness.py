# closeness.py: the node with the shortest paths to all others leads
from heapq import heappop, heappush

from election_bench import Message, Model, Node, Port


class Links(Message, frozen=True):
    node: int
    delays: tuple[tuple[int, float], ...]  # each neighbour's id, and the delay of the link


class Closeness(Node):
    model = Model("any", "asynchronous", "reliable", "none", knows=("n", "neighbours", "delays"))
    messages = (Links,)

    def init(self) -> None:
        self.known: set[Links] = set()

    def on_start(self) -> None:
        self.learn(None, Links(self.id, tuple(self.view.delays.items())))

    def on_links(self, port: Port, msg: Links) -> None:
        self.on_start()
        self.learn(port, msg)

    def learn(self, source: Port | None, msg: Links) -> None:
        if msg in self.known:
            return
        self.known.add(msg)
        for port in self.ports:
            if port != source:
                self.send(port, msg)
        if len(self.known) == self.n:
            graph = {links.node: links.delays for links in self.known}
            self.elect(min(sorted(graph), key=lambda node: sum_paths(graph, node)))


def sum_paths(graph: dict, start: int) -> float:
    """Add up the shortest paths from a node to all others, by Dijkstra's method."""
    lengths, queue = {}, [(0.0, start)]
    while queue:
        length, node = heappop(queue)
        if node not in lengths:
            lengths[node] = length
            for neighbour, delay in graph[node]:
                heappush(queue, (length + delay, neighbour))
    return sum(lengths.values())
