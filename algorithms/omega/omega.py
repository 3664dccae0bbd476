"""Omega: eventually all nodes trust the same live leader; until then they may disagree.

Every node regularly says that it is alive. A node that is silent for a timeout is suspected. If it
is heard again, the suspicion was wrong, and its timeout grows. The leader is the lowest id that is
not suspected. Once all timeouts have outgrown the delays, no live node is suspected any more, and
all trust the lowest live id. With `senders=leader` only a node that trusts itself sends, and every
node watches only its leader: this works as well, and costs n - 1 messages a period.

References: T. Chandra, V. Hadzilacos and S. Toueg, The Weakest Failure Detector for Solving
Consensus, J. ACM 43(4), 1996; with one sender: M. Larrea, A. Fernandez and S. Arevalo, Optimal
Implementation of the Weakest Failure Detector for Solving Consensus, SRDS, 2000.
"""

from algorithms.model import *


class Alive(Periodic, frozen=True):
    """I am alive. If only the leader sends, this also means that I lead."""


class Omega(Node):
    messages = (Alive,)
    senders: str = choice("all", "leader", meaning="which nodes say that they are alive")
    period: float = number(1, 0.1, "the heartbeat interval, in delta")
    timeout: float = number(
        3,
        1,
        "time to wait for a heartbeat, in delta; grows by 1 after each wrong suspicion",
        measured="5",  # in `make bench` and `run`, as that of the other algorithms' detector
    )

    def init(self) -> None:
        self.suspects: set[Port] = set()
        # The timeout of each other node
        self.patience = dict.fromkeys(self.ports, self.timeout)

    def on_start(self) -> None:
        self.begin()

    def begin(self) -> None:
        """Choose a leader, send and watch; called by the first event."""
        if self.leader is not None:
            return
        self.trust()
        self.speak()
        if self.senders == "all":
            for port in self.ports:
                self.watch(port)

    def speak(self) -> None:
        """Send a heartbeat, and schedule the next."""
        # Deviation: a leader sends to all nodes, not only to higher ids, so that they hear of it
        # when it comes back.
        if self.senders == "all" or self.leader == self.id:
            self.broadcast(Alive())
        self.set_timer("speak", self.period)

    def watch(self, port: Port) -> None:
        """Suspect a node if no heartbeat arrives within its timeout."""
        self.set_timer(str(port), self.patience[port])

    def trust(self) -> None:
        """Follow the lowest id that is not suspected."""
        leader = min({self.id, *self.ports} - self.suspects)
        if leader != self.leader:
            self.elect(leader)
            if leader != self.id:
                self.watch(leader)

    def on_alive(self, port: Port, msg: Alive) -> None:
        # Deviation: a node that is not an initiator wakes with the first message that it receives.
        self.begin()
        # The suspicion was wrong, so raise that node's timeout
        if port in self.suspects:
            self.suspects.remove(port)
            self.patience[port] += 1
        self.trust()
        if self.senders == "all" or port == self.leader:
            self.watch(port)

    def on_timeout(self, name: str) -> None:
        if name == "speak":
            self.speak()
        else:
            self.suspects.add(int(name))
            self.trust()

    # -- recovery ----------------------------------------------------------------------------------

    def on_recover(self, record: Message | None) -> None:
        self.begin()

    # Beyond the model: if delays grow faster than the timeouts, leaders come and go. A partition
    # has one leader on each side until it heals.

    # -- the theorem -------------------------------------------------------------------------------

    # Model: any number of nodes crash, and recover with nothing saved. Ids are unique and known to
    # all, and any nodes may start.
    model = Model(
        "complete",
        "partially synchronous",
        "lossy",
        "crash",
        knows=("neighbours",),
        safety="eventual",
        pulse=Pulse(
            period=lambda it: it["period"],
            timeout=lambda it: it["period"] + it["timeout"],
            messages=lambda arrangement: _heartbeats(arrangement),
            shortest=lambda it: it["timeout"],
        ),
    )

    # Guarantees: from some time on, all nodes trust the same live leader. No node knows when that
    # time has come. The algorithm is not stable: a lower id that comes back takes over from a
    # working leader.
    #
    # Complexity: no messages for an election, but heartbeats forever: n(n − 1) in each period, or
    # n − 1 with `senders=leader`.
    _NO_MESSAGES = Bounds(Formula("0, and n(n−1) or n−1 heartbeats a period", lambda n, a: 0))
    claims = Claims(
        # All are periodic
        messages=lambda arrangement: {},
        leader=lambda arrangement: min(arrangement.live_ids),
        all=_NO_MESSAGES,
        time="a timeout for each lower id that is dead",
        bits="O(1) a message",
        source="Chandra, Hadzilacos and Toueg 1996",
        corollary=lambda _: Claims(all=Omega._NO_MESSAGES),
    )


def _heartbeats(arrangement: Arrangement) -> int:
    """Count one period: every live node sends to all others, or only the leader does."""
    senders = len(arrangement.live) if arrangement.parameters["senders"] == "all" else 1
    return senders * (arrangement.n - 1)
