"""Describe the elections of a run by the values of their conditions, whichever ran first."""

import math
from collections.abc import Iterable
from enum import IntEnum, auto
from typing import NamedTuple

import pandas as pd

from bench.report.data.grouping import (
    BARE_PIPES,
    ONE_INITIATOR,
    ElectionKind,
    count_leader_faults,
    trial_conditions,
)
from bench.report.data.results import Results
from bench.trial.faults.spec import FaultSpec
from bench.trial.format_names_and_units import fault_title

# These ids need not give the shortest or the longest time
EXTREME_IDS = {"ids best": "ids for fewest messages", "ids worst": "ids for most messages"}


class Stage(IntEnum):
    """What a setup measures, in the order of the table."""

    FIRST_ELECTION = auto()
    LEADER_CRASH = auto()
    OTHER_FAULT = auto()
    IDLE = auto()  # the heartbeats after a first election


class Setup(NamedTuple):
    """A fault with its conditions. Under one setup, algorithms can be compared."""

    name: str  # the value of column `fault`
    election: ElectionKind
    stage: Stage
    title: str  # as in `first election, one node starts`
    initiators: str  # `one`, `all`, or as on the command line
    has_random_ids: bool
    scope: str = ""  # what its values cover, if that is not one failover

    @property
    def is_first(self) -> bool:
        """Return whether it is an election without a former leader."""
        return self.stage in (Stage.FIRST_ELECTION, Stage.IDLE)


def list_setups(results: Results) -> list[Setup]:
    """List the setups of a run by stage. Those of one fault are sorted by their conditions."""
    trials = results.trials
    conditions = trial_conditions(trials, results.metadata).assign(starts=trials["starts"])
    elections = [results.election(name) for name in results.faults]
    leader_faults = count_leader_faults(trials)
    setups = []
    for name, own in conditions.groupby(trials["fault"], sort=False):
        election = results.election(str(name))
        # A title names the failure detector only if its fault ran with both
        detectors = {other.beats for other in elections if other.fault == election.fault}
        setup = _make_setup(str(name), election, own, names_detector=len(detectors) > 1)
        # Older runs do not have it among their conditions
        if name in results.bare_pipes.faults and BARE_PIPES not in election.conditions:
            setup = setup._replace(title=f"{setup.title}, {BARE_PIPES}")
        setups.append(setup._replace(scope=_describe_scope(setup, leader_faults[own.index])))
    faults = [election.fault for election in elections]

    def order(setup: Setup) -> tuple[Stage, int, bool, str]:
        return (
            setup.stage,
            faults.index(setup.election.fault),
            setup.initiators != "one",
            setup.name,
        )

    return sorted(setups, key=order)


def choose_plainest(setups: Iterable[Setup], stage: Stage) -> list[Setup]:
    """Return the setups of a stage whose links are disturbed least."""

    def severity(fault: FaultSpec) -> tuple[int, float, str]:
        # Loss or a random delay disturbs more than any constant delay
        delay = math.inf if math.isnan(fault.delay_s) else fault.delay_s
        return len(fault.link_faults), delay, fault.key

    candidates = [setup for setup in setups if setup.stage is stage]
    mildest = min((setup.election.spec for setup in candidates), key=severity, default=None)
    return [setup for setup in candidates if setup.election.spec == mildest]


def _make_setup(
    name: str, election: ElectionKind, conditions: pd.DataFrame, names_detector: bool
) -> Setup:
    stage = _classify_stage(election.spec)
    initiators = conditions["initiators"].iloc[0]
    # The best and the worst ids bring their own initiators
    is_plain = election.spec.is_none and not election.beats
    if initiators == "all" and is_plain and (conditions["starts"] == "some").any():
        initiators = "some"

    words = [fault_title(election.fault)]
    if stage is Stage.FIRST_ELECTION or not election.beats:
        words.append(describe_initiators(initiators, stage))
    stated = (ONE_INITIATOR, f"initiators {initiators}")
    for condition in election.conditions:
        if condition not in stated:
            words.append(EXTREME_IDS.get(condition, condition))
    if names_detector:
        words.append("heartbeats" if election.beats else "perfect detector")
    has_random_ids = bool((conditions["ids"] == "random").all())
    return Setup(name, election, stage, ", ".join(words), initiators, has_random_ids)


def _describe_scope(setup: Setup, leader_faults: "pd.Series[int]") -> str:
    """Say how the values of a setup differ from those of one failover, if they do."""
    if setup.is_first:
        return ""
    parts = []
    most = leader_faults.max()
    if most > 1:
        count = most if leader_faults.min() == most else f"up to {most}"
        parts.append(f"sum of {count} failovers")
    if setup.election.spec.hits_first_election:
        parts.append("counted from the start")
    return "; ".join(parts)


def _classify_stage(fault: FaultSpec) -> Stage:
    if fault.is_idle:
        return Stage.IDLE
    if fault.parts and not fault.node_faults:
        return Stage.FIRST_ELECTION
    if fault.node_faults == ("leader-crash",):
        return Stage.LEADER_CRASH
    return Stage.OTHER_FAULT


def describe_initiators(initiators: str, stage: Stage) -> str:
    verb = "start" if stage in (Stage.FIRST_ELECTION, Stage.IDLE) else "notice"
    if initiators == "one":
        return f"one node {verb}s"
    if initiators in ("all", "some"):
        return f"{initiators} {verb}"
    return f"initiators {initiators}"
