"""Count the cost of an outage, `all_messages`, in every engine.

That is `messages`, plus the heartbeats and suspicions that are sent while no leader serves. So it
does not depend on which of its messages an algorithm declares as `Periodic`. A message that takes a
path of a graph counts once for each link.
"""

from bisect import bisect_right
from collections import Counter
from collections.abc import Sequence


class OutageTraffic:
    """What `messages` leaves out, since counting began. Times are in ns.

    Attributes:
        heartbeats: the links that heartbeats and suspicions crossed, by the time of their send.
        relays: the links that the other messages crossed after their first one.
    """

    def __init__(self) -> None:
        self.heartbeats = Counter[int]()
        self.relays = 0

    def count(self, handovers: Sequence[int]) -> int:
        """Count the relays, and the heartbeats and suspicions that were sent during the downtime.

        `handovers` are the times at which, in turn, a leader began to serve and none did any more.
        What is sent in such an instant belongs to the time after it.
        """
        in_downtime = (it for it in self.heartbeats if bisect_right(handovers, it) % 2 == 0)
        return self.relays + sum(self.heartbeats[time] for time in in_downtime)
