"""Rafts with the textbook mistakes; some need more than three nodes, or more than one fault, to show."""

from algorithms.model import Message, Port
from algorithms.quorum.raft import Appended, Raft, RequestVote, Vote, Voted


class CountsAnswers(Raft):
    """Counts answers, not voters, so that a duplicated vote counts twice."""

    def on_vote(self, port: Port, msg: Vote | Appended) -> None:
        is_repeated = port in self.heard and self.role == "candidate"
        super().on_vote(-port if is_repeated else port, msg)


class VotesInMemory(Raft):
    """Saves its term and its own candidacy, but not a vote that it grants."""

    def on_recover(self, record: Message | None) -> None:
        if isinstance(record, Voted) and record.voted != self.id:
            record = Voted(record.epoch, 0)
        super().on_recover(record)


class SavesNothing(Raft):
    """Restarts without its term and its vote."""

    def on_recover(self, record: Message | None) -> None:
        super().on_recover(None)


class VotesTwice(Raft):
    """Grants every request of the current term."""

    def on_request_vote(self, port: Port, msg: RequestVote) -> None:
        self.voted = 0
        super().on_request_vote(port, msg)


class CountsRefusals(Raft):
    """Takes every answer for a vote."""

    def on_vote(self, port: Port, msg: Vote | Appended) -> None:
        super().on_vote(port, Vote(msg.term, True) if type(msg) is Vote else msg)


class NeedsNoQuorum(Raft):
    """Wins with its own vote."""

    def is_majority(self, others: int) -> bool:
        return True


class ForgetsOnRepeat(Raft):
    """Frees its vote when a request arrives twice, which matters only if another timer is early."""

    def on_request_vote(self, port: Port, msg: RequestVote) -> None:
        is_repeated = (msg.term, port) == (self.epoch, self.voted)
        super().on_request_vote(port, msg)
        if is_repeated:
            self.voted = 0
