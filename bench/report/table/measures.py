"""Define what a report measures. A new entry in `MEASURES` appears in every output."""

from enum import Enum
from typing import NamedTuple

import pandas as pd

from bench.report.data.results import Results
from bench.report.table.setups import Stage
from bench.trial.format_names_and_units import format_count, format_ms


class Caveat(Enum):
    """Why a cell is not ranked although its trials succeeded."""

    PERIODIC = "elects by periodic messages, which do not count"
    DETECTION = "detects faults differently ({detector})"
    NO_MAJORITY = "no majority alive"
    CPU_BOUND = "CPU-bound, since all nodes share the cores"


class Measure(NamedTuple):
    """A quantity of each trial, of which less is better. A cell holds its median."""

    name: str
    column: str  # of `Results.trials`; a time is in seconds
    unit: str  # `ms` for a time, and otherwise what is counted
    note: str  # what it is, in a sentence
    stages: tuple[Stage, ...] = ()  # under which the scorecard shows and ranks it
    caveats: tuple[Caveat, ...] = ()  # that matter for it
    # What `Cell.extra` means, in a sentence and in a table
    explanation: str = ""
    aside: str = ""
    counts_failures: bool = False  # whether a trial that failed has it, too; it may be infinite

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

    def select_trials(self, results: Results) -> pd.DataFrame:
        """Return the trials over which it is taken."""
        return results.valid if self.counts_failures else results.finished

    def format(self, value: float) -> str:
        """Format a value without its unit."""
        return format_ms(value) if self.is_time else format_count(value)

    def format_quantity(self, value: float) -> str:
        """Format a value with its unit, as in `1 hop` or `21.6 ms`."""
        text = self.format(value)
        is_singular = text == "1" and self.unit in ("hops", "messages")
        return f"{text} {self.unit.removesuffix('s') if is_singular else self.unit}"


OWN_TIMEOUT = "of which {} ms are its own timeout"
MESSAGES = Measure(
    name="Messages",
    column="messages",
    unit="messages",
    note="All messages of an election and its announcement, also those to dead nodes; after "
    "several crashes, of all elections. Heartbeats do not count, and what the failure detector "
    "sends about its suspicions is given beside them.",
    stages=(Stage.FIRST_ELECTION, Stage.LEADER_CRASH),
    caveats=(Caveat.PERIODIC,),
    explanation="plus {} of the failure detector",
    aside="+ {} detector",
)
FAILOVER = Measure(
    name="Failover",
    column="failover_time_s",
    unit="ms",
    note="From the fault until a successor leads, including detection; after several crashes, "
    "the sum.",
    stages=(Stage.LEADER_CRASH,),
    caveats=(Caveat.DETECTION, Caveat.CPU_BOUND),
    explanation=OWN_TIMEOUT,
    aside="{} own timeout",
)
LATENCY = Measure(
    name="Latency",
    column="latency_s",
    unit="ms",
    note="From the start or the first suspicion until the last live node agrees on the leader. A "
    "node with its own heartbeats first waits for a leader, which is detection.",
    stages=(Stage.FIRST_ELECTION,),
    caveats=(Caveat.PERIODIC, Caveat.CPU_BOUND),
    explanation=OWN_TIMEOUT,
    aside="{} own timeout",
)
HOPS = Measure(
    name="Hops",
    column="message_delays",
    unit="hops",
    note="The message delays until all nodes agree, when the same election is simulated on links "
    "that are all equally fast. On a network, multiply them by its one-way delay.",
    stages=(Stage.FIRST_ELECTION,),
    caveats=(Caveat.PERIODIC,),
    explanation="plus its own timeout",
    aside="+ timeout",
)
DOWNTIME = Measure(
    name="Downtime",
    column="downtime_s",
    unit="ms",
    note="All the time, since the fault or the start, without a leader that a quorum follows. A "
    "trial that ends without one counts as longer than all others.",
    stages=(Stage.FIRST_ELECTION, Stage.LEADER_CRASH),
    caveats=(Caveat.DETECTION, Caveat.CPU_BOUND),
    explanation=OWN_TIMEOUT,
    aside="{} own timeout",
    counts_failures=True,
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
# In the order of the columns
MEASURES = [MESSAGES, FAILOVER, LATENCY, HOPS, DOWNTIME, DETECTION, LEADERLESS]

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
