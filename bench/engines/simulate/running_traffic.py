"""Count the heartbeats and suspicions of a simulation as they are sent, for `all_messages`."""

from bench.trial.outage_traffic import OutageTraffic


class RunningTraffic(OutageTraffic):
    """Gives all heartbeats between two changes one entry, so that memory does not grow with time.

    The sender updates the attributes itself: with a call for each instant, an idle Raft cluster
    took a tenth longer [measured]. Times are in ns.

    Attributes:
        pending: the links crossed by the heartbeats that have no entry yet.
        instant: when the latest of those were sent. A change may still follow in that instant.
        earlier: the part of `pending` from before that instant.
        since: from when nothing had changed while those were sent.
    """

    def __init__(self, now: int) -> None:
        super().__init__()
        self.pending = 0
        self.instant = now
        self.earlier = 0
        self.since = now

    def flush(self, now: int, last_change: int) -> None:
        """Give the pending heartbeats their entries, once their latest instant is over."""
        self.heartbeats[self.since] += self.earlier
        self.heartbeats[self.instant] += self.pending - self.earlier
        self.pending = 0
        self.earlier = 0
        self.since = min(now, last_change)
