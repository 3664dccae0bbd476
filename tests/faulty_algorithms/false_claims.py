"""Algorithms whose declared costs, or outcome, are a lie."""

from algorithms.model import Bounds, Claims, Message, Model, Node, replace

MODEL = Model("complete", "asynchronous", "reliable", "none", knows=("n",))


class Call(Message, frozen=True):
    id: int


class Talkative(Node):
    """Declares at most three messages, and sends n(n - 1)."""

    model = MODEL
    messages = (Call,)
    claims = Claims(
        messages=lambda arrangement: {}, exact=lambda arrangement: False, all=Bounds("≤ 3"), time="δ", source="a lie"
    )

    def init(self):
        self.heard, self.called = {self.id}, False

    def on_start(self):
        if not self.called:
            self.called = True
            self.broadcast(Call(self.id))

    def on_call(self, port, msg):
        self.on_start()
        self.heard.add(msg.id)
        if len(self.heard) == self.n:
            self.elect(max(self.heard))


class Declines(Talkative):
    """An implicit election in which nobody ever leads."""

    model = replace(MODEL, election="implicit")
    claims = replace(Talkative.claims, all=Bounds("n(n-1)"), one=Bounds("n(n-1)"))

    def on_call(self, port, msg):
        self.on_start()
        self.decline()


class Idle(Node):
    """Never sends, and never elects."""

    model = Model("complete", "asynchronous", "reliable", "none")
