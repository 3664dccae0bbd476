"""Define what a report measures. A new entry in `MEASURES` appears in every output."""

from enum import Enum
from typing import NamedTuple

from bench.report.table.setups import Stage
from bench.trial.format_names_and_units import format_count, format_ms


class Caveat(Enum):
    """Why a value is not ranked: its mark, and what holds for its algorithm."""

    CPU_BOUND = "*", "CPU-bound, since all nodes share the cores"
    TIMEOUT = "†", "includes a timeout"
    TIMERS = "‡", "random timers decide how many nodes start"
    PERIODIC = "§", "elects by periodic messages, which do not count"
    DETECTION = "¶", "detects faults differently ({detector})"
    UNPROMISED = "°", "ran outside its model, so one leader is not guaranteed"
    HEALED = "#", "no successor before the fault ended"
    ONE_BY_ONE = "‖", "adjacent nodes were detected one by one; use --detector heartbeat:probe=all"

    def __init__(self, mark: str, text: str) -> None:
        self.mark = mark
        self.text = text


class Measure(NamedTuple):
    """A quantity of each trial, of which less is better. A cell holds its median."""

    name: str
    column: str  # of `Results.trials`; a time is in seconds
    unit: str  # `ms` for a time, and otherwise what is counted
    note: str  # what it is, in a sentence
    stages: tuple[Stage, ...] = ()  # under which the scorecard shows and ranks it
    least: str = ""  # what a finding calls the best
    caveats: tuple[Caveat, ...] = ()  # that matter for it; a cell names the first that holds

    @property
    def is_time(self) -> bool:
        return self.unit == "ms"

    @property
    def scale(self) -> float:
        """Return the factor from a value to its unit."""
        return 1e3 if self.is_time else 1.0

    @property
    def head(self) -> str:
        """Return the heading of its column."""
        return f"{self.name}, ms" if self.is_time else self.name

    def format(self, value: float) -> str:
        """Format a value without its unit."""
        return format_ms(value) if self.is_time else format_count(value)


MESSAGES = Measure(
    name="Messages",
    column="messages",
    unit="messages",
    note="All messages of an election and its announcement, also those to dead nodes; after "
    "several crashes, of all elections. Heartbeats do not count.",
    stages=(Stage.FIRST_ELECTION, Stage.LEADER_CRASH),
    least="Fewest messages",
    caveats=(Caveat.UNPROMISED, Caveat.PERIODIC, Caveat.TIMERS),
)
FAILOVER = Measure(
    name="Failover",
    column="failover_time_s",
    unit="ms",
    note="From the fault until a successor leads, including detection; after several crashes, "
    "the sum.",
    stages=(Stage.LEADER_CRASH,),
    least="Shortest failover",
    caveats=(
        Caveat.ONE_BY_ONE,
        Caveat.HEALED,
        Caveat.UNPROMISED,
        Caveat.DETECTION,
        Caveat.TIMEOUT,
        Caveat.CPU_BOUND,
    ),
)
LATENCY = Measure(
    name="Latency",
    column="latency_s",
    unit="ms",
    note="From the start or the first suspicion until the last live node agrees on the leader. A "
    "node with its own heartbeats first waits for a leader, which is detection.",
    stages=(Stage.FIRST_ELECTION,),
    least="Lowest latency",
    caveats=(Caveat.UNPROMISED, Caveat.PERIODIC, Caveat.TIMEOUT, Caveat.CPU_BOUND),
)
HOPS = Measure(
    name="Hops",
    column="message_delays",
    unit="hops",
    note="The message delays until all nodes agree, when the same election is simulated on links "
    "that are all equally fast. On a network, multiply them by its one-way delay.",
    stages=(Stage.FIRST_ELECTION,),
    least="Fewest hops",
    caveats=(Caveat.PERIODIC, Caveat.TIMEOUT),
)
DETECTION = Measure(
    name="Detection",
    column="detect_s",
    unit="ms",
    note="From the fault until the first node suspects the leader.",
)
LEADERLESS = Measure(
    name="Leaderless",
    column="leaderless_s",
    unit="ms",
    note="The time in which no running node leads. An isolated leader counts as leading, and a "
    "paused one does not.",
)
# In the order of the columns and the findings
MEASURES = [MESSAGES, FAILOVER, LATENCY, HOPS, DETECTION, LEADERLESS]

OUTAGE = Measure(
    name="Writes fail",
    column="outage_s",
    unit="ms",
    note="The longest time without a successful client write.",
)
REQUESTS = Measure(
    name="Requests/s, idle",
    column="idle_requests_s",
    unit="requests/s",
    note="What all replicas send to their backend while nothing fails.",
)
# Real systems count no messages, but have clients and backends
SYSTEM_MEASURES = [FAILOVER, LEADERLESS, OUTAGE, REQUESTS]
