"""Define the clock behind `Node.now`."""


class NoClockError(BaseException):
    """A node reads its clock in the model checker, whose steps have no time.

    This is not an `Exception`, so that a handler cannot catch it by accident.
    """


class LocalClock:
    """A clock that an engine sets before each event. Nodes whose clocks agree may share one.

    Attributes:
        delta_ns: the length of δ.
        start: the engine's time (ns) at which this clock showed 0.
        time: the engine's time (ns) of the current event.
        shown: the last reading (δ) of each node, by id. Its later instances continue from there.
    """

    __slots__ = ("delta_ns", "shown", "start", "time")

    def __init__(self, delta_ns: int, start: int = 0) -> None:
        self.delta_ns = delta_ns
        self.start = start
        self.time = start
        self.shown: dict[int | None, float] = {}

    def count_elapsed(self) -> float:
        """Return the ns that this clock has counted since its start."""
        return self.time - self.start

    def read(self, reader: int | None, at_least: float = 0.0) -> float:
        """Return the time (δ) for the node with the id `reader`; it never goes back."""
        elapsed = self.count_elapsed() / self.delta_ns
        self.shown[reader] = now = max(elapsed, at_least, self.shown.get(reader, 0.0))
        return now
