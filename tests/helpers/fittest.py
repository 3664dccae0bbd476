"""Algorithms whose nodes have properties, or read the delays of their links."""

from algorithms.model import Claims, Message, Model, Node, per_node


class Charge(Message, frozen=True):
    battery: float


class Fittest(Node):
    """All nodes broadcast their charge; the fullest battery wins, and then the highest id."""

    model = Model("complete", "asynchronous", "reliable", "none", knows=("neighbours",), start="all")
    messages = (Charge,)
    battery = per_node(100, "charge in percent")

    def init(self):
        self.heard = {self.id: self.battery}

    def on_start(self):
        self.broadcast(Charge(self.battery))

    def on_charge(self, port, msg):
        self.heard[port] = msg.battery
        if len(self.heard) > len(self.ports):
            self.elect(self.choose())

    def choose(self):
        return max(self.heard, key=lambda it: (self.heard[it], it))


class ClaimsNoTies(Fittest):
    """Claims that the lowest id wins a tie."""

    claims = Claims(
        messages=lambda e: {"Charge": len(e.live) * (len(e.live) - 1)},
        leader=lambda e: -max((e.properties["battery"][it], -e.ids[it]) for it in e.live)[1],
    )


class WrongOnTies(Fittest):
    """Each node prefers itself among equals."""

    def choose(self):
        return max(self.heard, key=self.heard.get)


class WrongWithoutTies(Fittest):
    """A node prefers itself if three or more values all differ."""

    def choose(self):
        return self.id if len({*self.heard.values()}) == len(self.heard) > 2 else super().choose()


class WrongInOneOrder(Fittest):
    """A node prefers itself if the lowest and the highest of three ids tie above the middle one."""

    def choose(self):
        low, *others, high = (self.heard[it] for it in sorted(self.heard))
        return self.id if others and low == high > others[0] else super().choose()


class Informed(Node):
    """Elects the fullest battery without a message."""

    model = Model("complete", "asynchronous", "reliable", "none", knows=("neighbours", "delays"), start="all")
    battery = per_node(100, "charge in percent")

    def on_start(self):
        charges = self.view.of_neighbours("battery") | {self.id: self.battery}
        self.elect(max(charges, key=lambda it: (charges[it], it)))


class Survivor(Informed):
    model = Model("complete", "asynchronous", "reliable", "crash", knows=("neighbours",))


class Emptier(Fittest):
    battery = per_node(50, "charge in percent")


class Changing(Fittest):
    changes = per_node(0, "how often it has moved")


class Weighted(Fittest):
    weight = per_node(0.5, "a fraction")


class Token(Message, frozen=True):
    battery: float
    delay: float
    id: int


class OnRing(Node):
    """Each token goes round the ring; the fullest battery wins, and then the fastest link."""

    model = Model("unidirectional ring", "asynchronous", "reliable", "none", knows=("n", "delays"), start="all")
    messages = (Token,)
    battery = per_node(100, "charge in percent")

    def init(self):
        self.tokens = []

    def on_start(self):
        (port,) = self.ports
        self.send(port, Token(self.battery, self.view.delays[port], self.id))

    def on_token(self, port, msg):
        self.tokens.append((msg.battery, -msg.delay, msg.id))
        if msg.id != self.id:
            self.broadcast(msg)
        if len(self.tokens) == self.n:
            self.elect(max(self.tokens)[-1])


class Unnamed(OnRing):
    """The same on a complete graph, whose ports have no meaning."""

    model = Model("complete", "asynchronous", "reliable", "none", knows=("delays",), start="all")

    def on_start(self):
        self.broadcast(self.make_token())

    def make_token(self):
        return Token(self.battery, sum(self.view.delays[port] for port in self.ports), self.id)

    def on_token(self, port, msg):
        self.tokens.append(msg)
        if len(self.tokens) == len(self.ports):
            self.elect(max([*self.tokens, self.make_token()], key=lambda it: (it.battery, it.id)).id)


class OnGraph(Node):
    model = Model("any", "asynchronous", "reliable", "none")
    battery = per_node(100, "charge in percent")
