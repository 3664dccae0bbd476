"""Repeat published results on leader election in the simulator, and tabulate both.

python -m bench.tools.studies.papers     rewrites the tables of bench/docs/studies/papers.md, and prints them

Every trial is seeded, so the tables change only if an algorithm or the simulator does.
"""

import re
from collections import Counter
from enum import StrEnum
from pathlib import Path
from statistics import mean, median, quantiles
from typing import NamedTuple

from bench.engines.base.grid_scenario import make_grid_scenario
from bench.engines.base.interface import Settings
from bench.engines.simulate.run_trial import Simulate
from bench.trial.format_names_and_units import format_availability
from bench.trial.measure_row import make_row
from bench.trial.row import Trial

PAGE = Path(__file__).parents[3] / "bench" / "docs" / "studies" / "papers.md"
DELTA = 0.001  # s
WAN_TRIALS = 10_000  # as in the dissertation
CUT_TRIALS = 20
CUT_DURATION = "500ms"
RULE_TRIALS = 100


class Protocol(NamedTuple):
    """An algorithm with its parameters."""

    label: str
    algorithm: str
    parameters: dict[str, str] = {}


RAFT = Protocol("Raft", "raft")
PRE_VOTE = Protocol("Raft, PreVote", "raft", {"pre_vote": "on"})
PATCHED = Protocol("Raft, PreVote, CheckQuorum", "raft", {"pre_vote": "on", "check_quorum": "on"})
PAXOS = Protocol("Multi-Paxos", "paxos")
VR = Protocol("Viewstamped Replication", "viewstamped")
ZAB = Protocol("Zab (ZooKeeper's election)", "zookeeper_fle")


def simulate(protocol: Protocol, n: int, fault: str, trials: int, **options) -> list[Trial]:
    """Run the trials that `run --profile pipes --engine simulate --ids ascending --delta 1ms` would."""
    name = protocol.algorithm
    settings = Settings(
        algorithms=(name,),
        nodes=(n,),
        ids="ascending",
        parameters={name: protocol.parameters},
        **options,
    )
    rows = []
    for rep in range(trials):
        scenario = make_grid_scenario(settings, name, n, fault, rep, DELTA)
        row, _ = make_row(Simulate().run(scenario), scenario, "papers", rep, rep, "simulate")
        rows.append(row)
    return rows


# -- Ongaro 2014, chapter 9: a wide-area network ---------------------------------------------------

WAN_RAFT = Protocol("Raft", "raft", {"timeout": "300", "spread": "300"})
# By servers down: the mean, and the time within which 99.9% of elections complete, in ms
WAN_PUBLISHED = {1: (475, 1500), 2: (650, 3000)}


def wan_times(down: int, trials: int) -> list[float]:
    """Return the ms from fresh election timers until all live servers know the leader."""
    dead = tuple(range(down))
    rows = simulate(WAN_RAFT, 5, "none", trials, dead=dead, latency="uniform:30ms:40ms")
    return [1e3 * (row.detect_s + row.elect_s + row.agree_s) for row in rows]


def wan_table() -> list[list[str]]:
    table = [["servers down", "published mean", "mean here", "published 99.9%", "99.9% here"]]
    for down, (average, tail) in WAN_PUBLISHED.items():
        times = wan_times(down, WAN_TRIALS)
        figures = (average, mean(times), tail, quantiles(times, n=1000)[-1])
        table.append([f"{down} of 5", *(f"{figure:,.0f} ms" for figure in figures)])
    return table


# -- partial connectivity --------------------------------------------------------------------------


class Progress(StrEnum):
    """What a cluster does while links are cut."""

    STABLE = "stable"
    LIVELOCK = "livelock"
    DEADLOCK = "deadlock"


class Case(NamedTuple):
    """A protocol under a pattern, and whether the source says that it makes stable progress."""

    protocol: Protocol
    pattern: str
    n: int
    is_stable: bool


def classify(row: Trial) -> Progress:
    if row.livelock:
        return Progress.LIVELOCK
    return Progress.STABLE if row.availability > 0.5 else Progress.DEADLOCK


def run_case(case: Case, trials: int) -> list[Trial]:
    protocol = case.protocol
    if case.pattern == "constrained" and protocol.algorithm == "raft":
        # The only server that is linked to a quorum, the first follower, has an older log
        protocol = protocol._replace(parameters=protocol.parameters | {"behind": "1"})
    fault = f"cut:{case.pattern},for={CUT_DURATION}"
    return simulate(protocol, case.n, fault, trials, detector="heartbeat:direct")


def omni_paxos_row(protocol: Protocol, *stable: bool) -> list[Case]:
    patterns = (("quorum-loss", 5), ("constrained", 5), ("chained", 3))
    return [Case(protocol, *pattern, it) for pattern, it in zip(patterns, stable, strict=True)]


OMNI_PAXOS = [
    *omni_paxos_row(PAXOS, False, True, False),
    *omni_paxos_row(RAFT, False, False, False),
    *omni_paxos_row(PATCHED, True, False, True),
    *omni_paxos_row(VR, False, False, False),
    *omni_paxos_row(ZAB, False, False, False),
]
HOWARD_ABRAHAM = [
    Case(RAFT, "howard-abraham-1", 5, False),
    Case(PRE_VOTE, "howard-abraham-1", 5, True),
    Case(PRE_VOTE, "howard-abraham-2", 5, False),
    Case(PATCHED, "howard-abraham-2", 5, True),
]


# Not in the published table: they test the explanations of the differences from it
CONTROLS = [Case(PRE_VOTE, "quorum-loss", 5, False), Case(VR, "chained", 5, False)]


def agreement(case: Case, rows: list[Trial]) -> str:
    """Return yes if every trial matches the source, no if none does, and else partly."""
    matches = {(classify(row) is Progress.STABLE) == case.is_stable for row in rows}
    if len(matches) > 1:
        return "partly"
    return "yes" if all(matches) else "no"


def cut_table(cases: list[Case], claim: str = "published") -> list[list[str]]:
    table = [["protocol", "pattern", claim, "here", "availability", "leader changes", "agrees"]]
    for case in cases:
        rows = run_case(case, CUT_TRIALS)
        outcomes = Counter(map(classify, rows)).most_common()
        table.append(
            [
                case.protocol.label,
                f"`{case.pattern}`, n = {case.n}",
                "stable" if case.is_stable else "unavailable",
                ", ".join(f"{count} {outcome}" for outcome, count in outcomes),
                f"{format_availability(mean(row.availability for row in rows))}%",
                f"{median(row.leader_changes for row in rows):g}",
                agreement(case, rows),
            ]
        )
    return table


# -- the rules of production libraries, in a chain of three ------------------------------------------

VARIANTS = f"{Path(__file__).with_name('raft_variants.py')}:"
LIBRARY_TIMERS = {"timeout": "20", "spread": "20", "heartbeat": "2"}  # as in raft-libraries.md
LIBRARY_RULES = [
    Protocol("none", "raft", LIBRARY_TIMERS),
    Protocol("a new leader appends an empty entry", VARIANTS + "EmptyEntry", LIBRARY_TIMERS),
    Protocol("heartbeats of an earlier term get no answer", VARIANTS + "IgnoresOldLeader", LIBRARY_TIMERS),
    Protocol("a server that knows a leader refuses to vote", VARIANTS + "KeepsLeader", LIBRARY_TIMERS),
]


def cut_one_link(protocol: Protocol, timeouts: int, trials: int) -> list[Trial]:
    """Cut the link between the leader and one of two followers, for so many election timeouts."""
    return simulate(protocol, 3, f"cut:leader-f1,for={20 * timeouts}ms", trials)


def format_range(values: list[float]) -> str:
    spread = f" ({min(values):g} to {max(values):g})" if min(values) < max(values) else ""
    return f"{median(values):g}{spread}"


def rule_table() -> list[list[str]]:
    table = [["rule added to our Raft", "leader changes in 10 T", "in 50 T", "time with a stale leader, of 10 T"]]
    for rule in LIBRARY_RULES:
        short, long = (cut_one_link(rule, timeouts, RULE_TRIALS) for timeouts in (10, 50))
        changes = [format_range([row.leader_changes for row in rows]) for rows in (short, long)]
        stale = median(row.overlap_s for row in short) / (20 * DELTA)
        table.append([rule.label, *changes, f"{stale:.1f} T"])
    return table


# -- the page --------------------------------------------------------------------------------------


def format_table(table: list[list[str]]) -> str:
    heads, *rows = table
    return "".join(f"| {' | '.join(row)} |\n" for row in (heads, ["---"] * len(heads), *rows))


def fill_page(page: str) -> str:
    """Return the page with each of its tables computed anew, in order."""
    tables = iter(
        [wan_table(), cut_table(OMNI_PAXOS), cut_table(CONTROLS, "expected"), rule_table(), cut_table(HOWARD_ABRAHAM)]
    )
    return re.sub(r"(?m)(^\|.*\n)+", lambda _: format_table(next(tables)), page)


if __name__ == "__main__":
    PAGE.write_text(fill_page(PAGE.read_text()))
    print(PAGE.read_text())
