"""Elections whose nodes all agree at once, and which never end nevertheless."""

from algorithms.model import Announcement, Model, Node, Pulse


class Invite(Announcement, frozen=True):
    pass


class Repeats(Node):
    """The highest id repeats an announcement that is not `Periodic`."""

    model = Model("complete", "synchronous", "reliable", "none", knows=("neighbours",), start="all")
    messages = (Invite,)

    def on_start(self):
        if self.id > max(self.ports):
            self.elect(self.id)
            self.announce()
            self.set_timer("invite", 2.5)

    def announce(self):
        self.broadcast(Invite())

    def on_timeout(self, name):
        self.announce()
        self.set_timer(name, 2.5)

    def on_invite(self, port, msg):
        if self.leader != port:
            self.elect(port)


class RepeatsBesidePulse(Repeats):
    """The same with a pulse, so that its timers alone would let the trial end."""

    model = Model(
        "complete",
        "synchronous",
        "reliable",
        "none",
        knows=("neighbours",),
        start="all",
        pulse=Pulse(period=lambda _: 1, timeout=lambda _: 5),
    )


class Ticks(Repeats):
    """Only its timer goes on."""

    def on_timeout(self, name):
        self.set_timer(name, 2.5)


class ForgetsOne(Repeats):
    """The lowest id never hears of the leader."""

    def announce(self):
        for port in sorted(self.ports)[1:]:
            self.send(port, Invite())
