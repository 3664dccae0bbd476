"""Define the levels of the game: small elections in teaching order, with their texts."""

from typing import Any

import msgspec

from bench.play.goals import GOAL_LABELS, IN_TERM, Goal
from bench.verify.options import VerifyOptions, parse_verify_options

# The `verify` options that all levels share
LEVEL_OPTIONS: dict[str, Any] = {
    "nodes": "3",
    "ids": "ascending",
    "initiators": "all",
    "seed": "1",
    "param": (),
    "topology": "grid",
    "crashes": "0",
    "recoveries": "0",
    "losses": "0",
    "duplicates": "0",
    "early_timers": "0",
    "draws": "1",
    "late_timers": True,
    "epochs": None,
    "hunt": None,
    "limit": None,
    "replay": None,
    "out": "",
}


class Level(msgspec.Struct, frozen=True):
    """One election, and what the player learns from it."""

    title: str
    before: str
    after: str
    options: dict[str, Any]  # overrides of `LEVEL_OPTIONS`
    goal: Goal = Goal.SPLIT_BRAIN
    goal_label: str | None = None  # if the level has its own words for its goal
    in_term: str = IN_TERM

    @property
    def goal_labels(self) -> dict[Goal, str]:
        """Return the goals that the level offers, its own first."""
        labels = {self.goal: self.goal_label or GOAL_LABELS[self.goal]}
        for goal in (Goal.SPLIT_BRAIN, Goal.LEADERLESS):
            labels.setdefault(goal, GOAL_LABELS[goal])
        return labels

    @property
    def verify_options(self) -> VerifyOptions:
        """Return the level's system as options of the model checker."""
        return parse_verify_options(LEVEL_OPTIONS | self.options)


LEVELS = (
    Level(
        "A slow reply",
        "Two nodes run Bully: the highest id that replies leads. Node 1 has asked node 2 and has "
        "set a timeout. You decide when it fires. Make both nodes lead: that is split brain.",
        "A slow node cannot be told from a crashed one. An election that relies on timeouts alone "
        "allows split brain, in databases as well as here. Bully has no quorum that could stop "
        "either leader, so it is safe only in a synchronous system, where every reply arrives in "
        "time.",
        {"algorithms": "bully", "nodes": "2", "initiators": "0"},
    ),
    Level(
        "A ring",
        "Each node sends its id around the ring. A node forwards only ids higher than its own, "
        "and leads when its own returns. Does any order of messages cause split brain?",
        "This algorithm has no timeouts, so it is safe under any message delays. But it works "
        "only while no node fails.",
        {"algorithms": "chang_roberts"},
    ),
    Level(
        "A ring that lacks one line",
        "The same ring without the comparison: each node forwards every id, even a lower one. "
        "Cause split brain.",
        "Safety comes from what a node refuses to do. A test would have found this bug, because "
        "it shows in every order of messages. The next one shows only in some.",
        {"algorithms": "bench.play.flawed_algorithms:Generous"},
    ),
    Level(
        "A crash at the worst time",
        "Each node calls all others, and the caller with the highest id leads. One node may "
        "crash. This time, violate liveness: end the election without agreement on a live leader.",
        "The nodes follow a crashed leader, because they ignore the failure detector once they "
        "have decided. Real protocols number their elections as terms, and start the next term "
        "when the leader fails.",
        {"algorithms": "bench.play.flawed_algorithms:Settled", "crashes": "1"},
        goal=Goal.LEADERLESS,
    ),
    Level(
        "A forgotten vote",
        "Three Raft servers vote, and a quorum of two votes makes a leader. Each server must vote "
        "only once per term, but these forget their votes. Make two servers lead the same term.",
        "Both leaders have a quorum, so neither is a stale leader: this is split brain. That is "
        "why Raft writes each vote to stable storage before it replies. A server that loses its "
        "disk, or does not wait for the write, can vote twice.",
        {
            "algorithms": "bench.play.flawed_algorithms:Forgetful",
            "epochs": "1",
            "initiators": "0,2",
        },
    ),
    Level(
        "A paused lease holder",
        "Node 1 grants a lease, and its holder leads. The holder steps down at a local deadline, "
        "before the lease expires. But a paused process misses its deadline. Cause split brain.",
        "No quorum stops the old holder, so both can write. This is how services elect a leader "
        "through Redis, etcd or a database. A garbage collection pause or an overloaded machine "
        "is enough. election-bench try tests your service for it.",
        {"algorithms": "bench.play.flawed_algorithms:Lease"},
    ),
    Level(
        "The same lease with a fencing token",
        "Each grant now has a higher number than the last, a fencing token. Leaders send it with "
        "every write, and storage rejects a token lower than one it has seen. Two nodes may still "
        "lead at once. Can they have the same token?",
        "A paused holder can still resume and lead beside its successor. That is split brain, but "
        "the fencing token makes it harmless: once storage has seen the new token, it rejects the "
        "old holder's writes.",
        {"algorithms": "bench.play.flawed_algorithms:Fenced"},
        goal=Goal.VIOLATION,
        goal_label="two leaders with the same token",
        in_term="with token",
    ),
)
