"""A correct majority lease, and three mistakes from public bug reports, each written anew."""

from election_bench import Bounds, Claims, Message, Model, Node, Periodic, Pulse

TTL = 9  # in delta
PERIOD = 3


class Acquire(Message, frozen=True): ...


class Grant(Message, frozen=True): ...


class Renew(Periodic, frozen=True): ...


class Renewed(Periodic, frozen=True): ...


class Correct(Node):
    """Each node grants the lease to one holder for a TTL. The holder's own deadline is shorter."""

    model = Model(
        "complete",
        "partially synchronous",
        "lossy",
        "minority",
        knows=("n", "neighbours"),
        safety="eventual",
        pulse=Pulse(lambda _: PERIOD, lambda _: 2 * TTL),
    )
    messages = (Acquire, Grant, Renew, Renewed)
    claims = Claims(messages=lambda _: {}, exact=lambda _: False, all=Bounds("unbounded"), time="", source="")

    def init(self):
        self.holder = None
        self.grants = set()

    def on_start(self):
        if self.holder is None:
            self.stand_by()

    def on_recover(self, record):
        # It may have granted the lease just before the crash
        self.grant(0)

    def stand_by(self):
        self.set_timer("campaign", 1 + TTL * self.rng.random())

    def grant(self, holder):
        self.holder = holder
        self.cancel_timer("campaign")
        self.set_timer("expiry", TTL)

    def request(self, msg):
        self.grant(self.id)
        self.grants = set()
        self.broadcast(msg)
        self.count_grants()

    def on_timeout(self, name):
        if name == "campaign":
            self.request(Acquire())
        elif name == "renew":
            self.renew()
        elif name == "deadline":
            self.resign()
        else:
            self.expire()

    def renew(self):
        self.set_timer("renew", PERIOD)
        self.request(Renew())

    def resign(self):
        self.cancel_timer("renew", "deadline")
        self.doubt()

    def expire(self):
        self.holder = None
        self.doubt()
        self.stand_by()

    def on_acquire(self, port, msg):
        if self.holder in (None, port):
            self.grant(port)
            self.send(port, Grant())

    def on_renew(self, port, msg):
        if self.leader in (None, port):
            self.grant(port)
            self.send(port, Renewed())
            if self.leader != port:
                self.elect(port)

    def on_grant(self, port, msg):
        if self.holder == self.id:
            self.grants.add(port)
            self.count_grants()

    on_renewed = on_grant

    def count_grants(self):
        if len(self.grants) + 1 > self.n // 2:
            # The request was sent up to two hops ago
            self.set_timer("deadline", TTL - 3)
            if self.leader != self.id:
                self.lead()

    def lead(self):
        self.elect(self.id)
        self.set_timer("renew", PERIOD)


class LeadsAfterLosingTheLease(Correct):
    """https://github.com/kubernetes/kubernetes/issues/23731"""

    def resign(self):
        pass


class NeverCampaignsAgain(Correct):
    """https://github.com/elastic/elastic-agent/pull/4542"""

    def init(self):
        super().init()
        self.has_lost = False

    def resign(self):
        self.has_lost = True
        super().resign()

    def stand_by(self):
        if not self.has_lost:
            super().stand_by()


class StandbyLetsItsLeaseExpire(Correct):
    """https://github.com/cloudamqp/lavinmq/pull/906"""

    def init(self):
        super().init()
        self.has_waited = False

    def on_renew(self, port, msg):
        self.has_waited = True
        super().on_renew(port, msg)

    def lead(self):
        super().lead()
        if self.has_waited:
            self.has_waited = False
            self.resign()
