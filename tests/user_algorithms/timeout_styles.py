# The rotating primary, with two other ways to notice that the primary is silent.
from rotation import Rotation


class HeardFlag(Rotation):
    """A periodic timer checks a flag that each heartbeat sets."""

    def init(self):
        super().init()
        self.heard = False

    def on_commit(self, port, msg):
        if msg.term > self.term:
            self.enter(msg.term)
        if msg.term == self.term:
            self.heard = True
            if self.leader is None:
                self.elect(port, self.term)

    def on_timeout(self, name):
        if name == "view" and self.heard:
            self.heard = False
            self.set_timer("view", self.timeout)
        else:
            super().on_timeout(name)


class TwoStages(Rotation):
    """The timeout only starts a grace period, which a heartbeat cancels too."""

    def on_commit(self, port, msg):
        self.cancel_timer("grace")
        super().on_commit(port, msg)

    def on_timeout(self, name):
        if name == "view":
            self.set_timer("grace", 2)
        else:
            super().on_timeout("view" if name == "grace" else name)
