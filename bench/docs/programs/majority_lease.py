# majority_lease.py: a majority grants a lease, as in PaxosLease
from election_bench import Announcement, Message, Model, Node, Periodic, Port, Pulse, number

NOBODY, FORGOTTEN = 0, -1  # in place of the id to which a node has promised the lease


class Ask(Message, frozen=True):
    round: int


class Grant(Message, frozen=True):
    round: int


class Renew(Periodic, frozen=True):
    round: int


class Renewed(Periodic, frozen=True):
    round: int


class Won(Announcement, frozen=True):
    pass


class MajorityLease(Node):
    lease = number(10, 6, "how long a grantor keeps its promise, from the request's arrival")
    hold = number(9, 6, "how long the holder leads, from before its request; safe up to `lease`")
    model = Model(
        topology="complete",
        timing="synchronous",
        channels="lossy",
        failures="minority",
        knows=("n", "neighbours"),
        safety="lease",  # never two leaders at the same time
        pulse=Pulse(
            period=lambda _: 3, shortest=lambda p: p["lease"], timeout=lambda p: 2 * p["lease"]
        ),
    )
    messages = (Ask, Grant, Renew, Renewed, Won)

    def init(self) -> None:
        self.promised = NOBODY
        self.round = 0
        self.held: int | None = None  # the round whose lease it uses
        self.grants = set[int]()

    def on_start(self) -> None:
        self.set_timer("try", self.rng.uniform(0, self.lease))

    def on_recover(self, record: Message | None) -> None:
        # It has no disk, so it waits until any promise from before the crash has expired
        self.promise(FORGOTTEN)

    def promise(self, to: int) -> bool:
        """Promise the lease to a node, unless another has this node's promise."""
        if self.promised not in (NOBODY, to):
            return False
        self.promised = to
        self.set_timer("promise", self.lease)
        self.cancel_timer("try")
        return True

    def request(self, kind: type[Ask | Renew]) -> None:
        if self.promise(self.id):
            # Two round numbers are enough, since a reply arrives within 2 δ or never. If it could
            # be later, this would have to be a counter
            self.round = 1 if self.held == 0 else 0
            self.grants = set()
            # A node has no clock, so each request has a timer
            self.set_timer(f"end{self.round}", self.hold)
            self.broadcast(kind(self.round))
            self.on_grant(self.id, Grant(self.round))  # its own

    def on_timeout(self, name: str) -> None:
        if name == "try":
            self.request(Ask)
        elif name == "renew":
            self.request(Renew)
            self.set_timer("renew", 3)
        elif name == "promise":
            self.promised = NOBODY
            if self.leader != self.id:
                self.doubt()
            self.on_start()
        elif name == f"end{self.held}":
            self.held, self.grants = None, set()
            self.cancel_timer("renew")
            self.doubt()

    def on_ask(self, port: Port, msg: Ask) -> None:
        if self.promise(port):
            self.send(port, Grant(msg.round))

    def on_renew(self, port: Port, msg: Renew) -> None:
        self.on_won(port, msg)
        if self.promise(port):
            self.send(port, Renewed(msg.round))

    def on_won(self, port: Port, msg: Won | Renew) -> None:
        if self.leader not in (port, self.id):
            self.elect(port)

    def on_grant(self, port: Port, msg: Grant | Renewed) -> None:
        is_open = msg.round == self.round and f"end{msg.round}" in self.armed
        if not is_open or msg.round == self.held:
            return
        self.grants.add(port)
        if 2 * len(self.grants) > self.n:
            self.cancel_timer(f"end{self.held}")
            self.held = msg.round
            if self.leader != self.id:
                self.elect(self.id)
                self.broadcast(Won())
                self.set_timer("renew", 1)

    on_renewed = on_grant
