"""Algorithms that rely on nothing but the failure detector."""

from algorithms.model import Message, Model, Node, replace


class Highest(Node):
    """Follows the highest id that it trusts, which is correct with an eventually perfect detector."""

    model = Model(
        "complete", "partially synchronous", "lossy", "crash", knows=("neighbours",), safety="eventual", start="all"
    )

    def choose(self, *_):
        best = max({self.id, *self.ports} - self.suspected)
        if best != self.leader:
            self.elect(best)

    on_start = on_suspect = on_trust = on_recover = choose


class Ask(Message, frozen=True):
    pass


class Answer(Message, frozen=True):
    pass


class Polls(Highest):
    """After a suspicion, it also asks its leader until that answers."""

    messages = (Ask, Answer)

    def on_suspect(self, port):
        self.choose()
        self.set_timer("ask", 4)

    def on_timeout(self, name):
        if self.leader != self.id:
            self.send(self.leader, Ask())
            self.set_timer("ask", 4)

    def on_ask(self, port, msg):
        self.send(port, Answer())

    def on_answer(self, port, msg):
        self.cancel_timer("ask")


class IgnoresCrashes(Highest):
    def on_suspect(self, port):
        pass


class NeverRests(Polls):
    def on_answer(self, port, msg):
        pass


class ClaimsSafety(Highest):
    model = replace(Highest.model, safety="ever")
