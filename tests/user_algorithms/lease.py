# Messages: n(n-1) Apply + (n-1) Holder = n^2 - 1 for the first election, (n-1)^2 + (n-1) = n(n-1) after
# the leader's crash, and n - 1 heartbeats in each period. Nothing is random.
# A lease: the holder renews it every delta. When it runs out, all nodes apply, and the highest takes it.
from election_bench import Announcement, Message, Model, Node, Periodic, Pulse

PERIOD = 1
LEASE = 4
COLLECT = 2.5


class Apply(Message, frozen=True):
    pass


class Holder(Announcement, frozen=True):
    pass


class Renew(Periodic, frozen=True):
    pass


class Lease(Node):
    model = Model(
        "complete",
        "synchronous",
        "reliable",
        "crash",
        knows=("neighbours",),
        start="all",
        safety="eventual",
        pulse=Pulse(period=lambda p: PERIOD, timeout=lambda p: LEASE + COLLECT),
    )
    messages = (Apply, Holder, Renew)

    def init(self):
        self.outranked = False

    def on_start(self):
        self.set_timer("expiry", LEASE)

    def on_recover(self, record):
        self.on_start()

    def on_timeout(self, name):
        if name == "expiry":
            self.doubt()
            self.broadcast(Apply())
            self.set_timer("collect", COLLECT)
        elif name == "collect" and self.outranked:
            self.outranked = False
            self.set_timer("expiry", LEASE)
        elif name == "collect":
            self.elect(self.id)
            self.broadcast(Holder())
            self.set_timer("renew", PERIOD)
        else:
            self.broadcast(Renew())
            self.set_timer("renew", PERIOD)

    def on_apply(self, port, msg):
        if port > self.id:
            self.outranked = True

    def on_holder(self, port, msg):
        if self.leader == self.id and port < self.id:
            return  # the other holder gives way when it gets the next Renew
        self.cancel_timer("collect", "renew")
        self.outranked = False
        self.set_timer("expiry", LEASE)
        if self.leader != port:
            self.elect(port)

    on_renew = on_holder
