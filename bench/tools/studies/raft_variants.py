"""Our Raft with one rule of a production library each, to find the rule that ends its livelock in a chain."""

from algorithms.model import Id, Port
from algorithms.quorum.raft import AppendEntries, Heartbeat, Raft, RequestVote


class EmptyEntry(Raft):
    """A new leader appends an empty entry, which each follower has once it hears that leader."""

    def elect(self, leader: Id, term: int = 0) -> None:
        # An entry's term orders the logs alone. The log is not saved: no trial restarts a server
        self.log = (1 + self.epoch, 1)
        super().elect(leader, term)


class IgnoresOldLeader(Raft):
    """A server does not answer a heartbeat of an earlier term, so its sender stays a stale leader."""

    def on_append_entries(self, port: Port, msg: AppendEntries | Heartbeat) -> None:
        if msg.term >= self.epoch:
            super().on_append_entries(port, msg)

    on_heartbeat = on_append_entries


class KeepsLeader(Raft):
    """A server that knows a leader neither votes nor takes the candidate's term, until its own timer fires."""

    def on_request_vote(self, port: Port, msg: RequestVote) -> None:
        if self.leader is None:
            super().on_request_vote(port, msg)
