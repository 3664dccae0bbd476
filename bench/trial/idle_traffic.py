"""Measure the heartbeat traffic of a cluster that has elected its leader, in every engine."""

from dataclasses import dataclass

from algorithms.model import Position


@dataclass(slots=True)
class Sender:
    """The heartbeats that one node sent after its first ones. Times are in ns."""

    first: int
    last: int = 0
    messages: int = 0
    size: int = 0


class IdleTraffic:
    """Counts the heartbeats that nodes send after the last of them has elected a leader.

    A node's window runs from its first heartbeat to its last, so it holds whole periods. A fixed
    window would be off by up to one period, which is a quarter of a short trial.
    """

    def __init__(self) -> None:
        self.elected: int | None = None  # ns
        self.senders: dict[Position, Sender] = {}

    def restart(self, elected: int) -> None:
        """Discard all heartbeats up to the time (ns) at which a node elected a leader."""
        self.elected = elected
        self.senders.clear()

    def add(self, time: int, position: Position, size: int) -> None:
        """Count a heartbeat of `size` bytes; those of one node must come in order of time (ns)."""
        if self.elected is None or time <= self.elected:
            return
        sender = self.senders.get(position)
        if sender is None:
            self.senders[position] = Sender(time)
        elif time > sender.first:
            sender.last = time
            sender.messages += 1
            sender.size += size

    def measure(self) -> dict[str, float]:
        """Return the columns `idle_messages_s` and `idle_bytes_s`; none if no node sent twice."""
        messages = 0.0
        size = 0.0
        for sender in self.senders.values():
            if sender.messages:
                seconds = (sender.last - sender.first) / 1e9
                messages += sender.messages / seconds
                size += sender.size / seconds
        return {"idle_messages_s": messages, "idle_bytes_s": size} if messages else {}
