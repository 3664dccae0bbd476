"""A variant of Raft that uses both payloads."""

from typing import NamedTuple

from election_bench import Raft


class Rank(NamedTuple):
    place: int
    clock: int


class Ranked(Raft):
    """As in ESCAPE: the leader gives each follower a timeout, and a candidate needs the latest assignment."""

    rank = Rank(0, 0)

    def time_until_candidacy(self):
        return self.timeout + self.spread * (self.rank.place if self.rank.clock else self.rng.uniform(0, 4)) / 4

    def payload_for_follower(self, follower) -> Rank:
        return Rank(sorted(self.ports).index(follower), self.term)

    def heard_from_leader(self, leader, payload):
        self.rank = Rank(payload.place, payload.clock)

    def payload_for_voter(self, voter) -> int:
        return self.rank.clock

    def supports_candidate(self, candidate, payload):
        return payload >= self.rank.clock
