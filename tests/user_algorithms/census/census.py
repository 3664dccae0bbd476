# Messages: n for each initiator's Census, and n for its Result.
# A census travels round the ring and lists each node's load. The least loaded node leads.
from census_load import least_loaded, load_of
from election_bench import NEXT, Announcement, Claims, Message, Model, Node


class Census(Message, frozen=True):
    entries: tuple[tuple[int, tuple[int, int]], ...]  # of (id, (jobs, queue))


class Result(Announcement, frozen=True):
    origin: int
    winner: int


class RingCensus(Node):
    model = Model("unidirectional ring", "asynchronous", "reliable", "none")
    messages = (Census, Result)
    claims = Claims(leader=lambda e: least_loaded((id, load_of(id)) for id in e.live_ids))

    def init(self):
        self.entry = (self.id, load_of(self.id))

    def on_start(self):
        self.send(NEXT, Census((self.entry,)))

    def on_census(self, port, msg):
        if self.entry in set(msg.entries):
            self.follow(least_loaded(msg.entries))
            self.send(NEXT, Result(self.id, self.leader))
        else:
            self.send(NEXT, Census((*msg.entries, self.entry)))

    def on_result(self, port, msg):
        if msg.origin != self.id:
            self.follow(msg.winner)
            self.send(NEXT, msg)

    def follow(self, winner):
        if self.leader is None:
            self.elect(winner)
