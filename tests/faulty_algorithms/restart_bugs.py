"""Bugs that show only if a restart meets a partial cut, or other restarts."""

from bench.docs.programs.majority_lease import NOBODY, MajorityLease
from bench.docs.programs.vote import MajorityVote


class WaitsForAPeer(MajorityVote):
    """Starts no timer after a restart until a peer writes, so all nodes may wait for each other."""

    def on_recover(self, record):
        super().on_recover(record)
        self.cancel_timer("election")


class GrantsAfterRestart(MajorityLease):
    """Waits a lease before it campaigns again, but grants at once.

    Only a rival that no longer hears the holder asks that early, and a bridge node must reach both.
    """

    def on_recover(self, record):
        self.set_timer("promise", self.lease)


class WaitsOnePeriod(MajorityLease):
    """Refuses for one renewal period after a restart, and not for a whole lease."""

    def on_recover(self, record):
        super().on_recover(record)
        self.set_timer("amnesia", 2)

    def on_timeout(self, name):
        if name == "amnesia":
            self.promised = NOBODY
        super().on_timeout(name)
