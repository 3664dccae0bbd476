# Messages on a graph with m links: exactly n(2m - n + 1), whoever starts.
# Every node floods its list of neighbours. Once the map is complete, the best connected node leads.
from election_bench import Message, Model, Node
from flooding_mixin import Flooding


class LinkState(Message, frozen=True):
    router: int
    neighbours: frozenset[int]


class Hub(Flooding, Node):
    model = Model("any", "asynchronous", "reliable", "none", knows=("neighbours",))
    messages = (LinkState,)

    def init(self):
        super().init()
        self.graph = {}

    def on_start(self):
        self.flood(LinkState(self.id, frozenset(self.ports)))

    def on_link_state(self, port, msg):
        self.on_start()
        self.flood(msg, port)

    def learn(self, msg):
        self.graph[msg.router] = msg.neighbours
        if set().union(*self.graph.values()) <= self.graph.keys():
            self.elect(max(self.graph, key=lambda router: (len(self.graph[router]), -router)))
