"""Name the conditions of a run's trials, so that only equal ones are pooled or compared.

If the grids of a run differ in a condition, column `fault` says how. So `leader-crash · dead 0` and
`leader-crash` are two of its values, and each stands for one object of the class `Conditions`.
"""

from collections.abc import Iterable
from dataclasses import dataclass, replace
from enum import IntEnum, auto
from functools import partial

import numpy as np
import pandas as pd

from bench.report.data.condition_columns import DEFAULTS, USUAL_CONDITIONS, read_conditions
from bench.report.data.grouping import has_heartbeats, mark_delayed, mark_every_cut, mark_measured
from bench.run_options import CONDITION_OPTIONS
from bench.trial.failure_detector import DIRECT, read_detector_parameters
from bench.trial.faults.spec import FaultSpec, read_fault
from bench.trial.format_names_and_units import BASELINE_FAULTS, fault_label, fault_title
from bench.trial.parameter_units import join_parameters, normalize_parameters
from bench.trial.row import NEW_RULES_SCHEMA

ONE_CELL = ("algorithm", "parameters", "n", "fault")
# Among which trials a condition must be equal, if not among those of `ONE_CELL`
EQUAL_AMONG = {name: it.equal_among for name, it in CONDITION_OPTIONS.items() if it.equal_among}
EQUAL_AMONG["initiator"] = (*ONE_CELL, "initiated_by", "option_ids")
EQUAL_AMONG["routing"] = (*ONE_CELL, "topology")
# Two runs may differ in these. They set cells apart only where one run has several values
LOOSE_CONDITIONS = tuple(sorted(name for name, it in CONDITION_OPTIONS.items() if it.is_loose))
ONE_INITIATOR = "one initiator"  # in a run whose other trials have all nodes initiate
SINGLE_INITIATORS = {  # in the order of their panels
    "one": "one node",
    "lowest": "the lowest id",
    "random": "a random node",
    "highest": "the highest id",
}
BARE_PIPES = "bare pipes"  # in a run whose other real processes have a link delay
SHUFFLED = "any followers"  # under `cut:every`
HEADING_WORDS = {
    # These ids need not give the shortest or the longest time
    "ids best": "ids for fewest messages",
    "ids worst": "ids for most messages",
    "engine simulate": "simulated",
}


class Stage(IntEnum):
    """What the trials under a fault measure, in the order of the table."""

    FIRST_ELECTION = auto()
    LEADER_CRASH = auto()
    OTHER_FAULT = auto()
    IDLE = auto()  # the heartbeats after a first election


@dataclass(frozen=True)
class Conditions:
    """A fault and the other conditions under which algorithms are compared."""

    fault: str  # as the command line accepts it
    conditions: tuple[str, ...] = ()  # in words, those that distinguish it from others in the run
    beats: bool = False  # whether heartbeats detect the fault
    # The fault of an older run, if it also has the link delay: see `separate_link_delay`
    delayed_fault: str = ""
    initiators: str = "all"  # or `one`, `some`, or as on the command line
    has_random_ids: bool = True
    failovers: tuple[int, int] = (0, 0)  # the fewest and the most leaders that a trial removed
    remarks: tuple[str, ...] = ()  # that its heading needs beside those of its neighbours
    name: str = ""  # the value of column `fault`

    def __post_init__(self) -> None:
        object.__setattr__(self, "name", self.name or self._join(self.delayed_fault or self.fault))

    @property
    def spec(self) -> FaultSpec:
        """Return the parsed fault."""
        return read_fault(self.fault)

    @property
    def stage(self) -> Stage:
        fault = self.spec
        if fault.is_idle:
            return Stage.IDLE
        if fault.parts and not fault.node_faults:
            return Stage.FIRST_ELECTION
        return Stage.LEADER_CRASH if fault.node_faults == ("leader-crash",) else Stage.OTHER_FAULT

    @property
    def is_first(self) -> bool:
        """Return whether it is an election without a former leader."""
        return self.stage in (Stage.FIRST_ELECTION, Stage.IDLE)

    @property
    def has_theorems(self) -> bool:
        """Return whether there is no fault, or a leader crash that a perfect detector reports."""
        return self.fault in BASELINE_FAULTS and not self.beats

    @property
    def link_delay_s(self) -> float:
        """Return the delay of every hop, or NaN if more than that sets it apart from `none`."""
        is_usual = not self.conditions and not self.beats and not self.delayed_fault
        if is_usual and (self.spec.is_none or self.spec.is_only_delay):
            return self.spec.delay_s
        return np.nan

    @property
    def initiator_rank(self) -> int:
        """Return where its initiators stand among others: the single ones come first."""
        return [*SINGLE_INITIATORS, self.initiators].index(self.initiators)

    # -- in words --------------------------------------------------------------------------------

    def _join(self, fault: str) -> str:
        words = [fault, *self.conditions]
        if self.beats:
            words.append("heartbeats")
        return " · ".join(words)

    @property
    def label(self) -> str:
        """Return the name for readers."""
        return self._join(fault_label(self.delayed_fault or self.fault))

    @property
    def title(self) -> str:
        """Return the label in words, for sentences."""
        words = [fault_title(self.fault), *self.conditions]
        if self.beats:
            words.append("with heartbeats")
        return ", ".join(words)

    @property
    def heading(self) -> str:
        """Return the title of a table or panel, as in `first election, one node starts`."""
        words = [fault_title(self.fault)]
        if self.stage is Stage.FIRST_ELECTION or not self.beats or self.initiators != "all":
            words.append(self.describe_initiators())
        stated = (ONE_INITIATOR, f"initiators {self.initiators}")
        words += [HEADING_WORDS.get(it, it) for it in self.conditions if it not in stated]
        return ", ".join([*words, *self.remarks])

    @property
    def scope(self) -> str:
        """Say how its values differ from those of one failover, if they do."""
        if self.is_first:
            return ""
        parts = []
        fewest, most = self.failovers
        if most > 1:
            parts.append(f"sum of {most if fewest == most else f'up to {most}'} failovers")
        if self.spec.hits_first_election:
            parts.append("counted from the start")
        return "; ".join(parts)

    def describe_initiators(self) -> str:
        verb = "start" if self.is_first else "notice"
        if self.initiators in SINGLE_INITIATORS:
            return f"{SINGLE_INITIATORS[self.initiators]} {verb}s"
        if self.initiators in ("all", "some"):
            return f"{self.initiators} nodes {verb}"
        return f"initiators {self.initiators}"


NamedConditions = dict[str, Conditions]


def choose_plainest(candidates: Iterable[Conditions], stage: Stage) -> list[Conditions]:
    """Return the conditions of a stage under which the links are disturbed least."""

    def severity(fault: FaultSpec) -> tuple[int, float, str]:
        # Loss or a random delay disturbs more than any constant delay
        delay = np.inf if np.isnan(fault.delay_s) else fault.delay_s
        return len(fault.link_faults), delay, fault.key

    own = [it for it in candidates if it.stage is stage]
    mildest = min((it.spec for it in own), key=severity, default=None)
    return [it for it in own if it.spec == mildest]


# -- which conditions a name has -----------------------------------------------------------------


def distinguishing_conditions(trials: pd.DataFrame, conditions: pd.DataFrame) -> pd.DataFrame:
    """Describe the conditions that distinguish trials which would otherwise share a cell.

    Such a condition is named by its value, whichever trials ran first. A usual one is left empty.
    """
    beats = has_heartbeats(trials)
    described = pd.DataFrame(index=trials.index)
    for name, values in conditions.loc[:, conditions.nunique() > 1].items():
        alike = EQUAL_AMONG.get(str(name), ONE_CELL)
        keys = [trials[key] for key in alike]
        if name != "engine":
            keys.append(beats)
        if values.groupby(keys, sort=False).nunique().max() > 1:
            described[name] = values.map(partial(_describe_condition, str(name)))
    if "topology" in described and (trials["overlay"] != "").any():
        # An overlay on the grid is not the default, in which that algorithm has its own links
        described.loc[conditions["topology"] == DEFAULTS.topology, "topology"] = "topology grid"
    return described


def omit_link_delay(trials: pd.DataFrame, described: pd.DataFrame, delay: str) -> pd.DataFrame:
    """Describe the real processes that lack the link `delay` of a run, and not all the others."""
    if not delay:
        return described
    words = described.get("latency", pd.Series("", trials.index))
    words = words.mask(mark_measured(trials), BARE_PIPES).mask(mark_delayed(trials), "")
    return described.assign(latency=words)


def _describe_condition(name: str, value: str) -> str:
    """Return a condition in words, or an empty string for its usual value."""
    if value in USUAL_CONDITIONS[name]:
        return ""
    return ONE_INITIATOR if (name, value) == ("initiators", "one") else f"{name} {value}"


def normalize_detector(parameters: str) -> str:
    """Return one text for all spellings of a detector's parameters."""
    given = join_parameters(read_detector_parameters(parameters))
    return normalize_parameters(given, {}).replace(f"{DIRECT}=on", DIRECT)


def describe_all_conditions(trials: pd.DataFrame, loose: Iterable[str] = ()) -> pd.DataFrame:
    """Describe the conditions of each trial in words that are equal in every run.

    These are all unusual ones except `dead`, and of `LOOSE_CONDITIONS` only the `loose` ones.
    """
    found = read_conditions(trials)
    found["detector"] = found["detector"].map(normalize_detector)
    strict = found.columns.drop(["dead", "topology", *LOOSE_CONDITIONS])
    described = pd.DataFrame(index=trials.index)
    for name in (*strict, *loose):
        described[name] = (f"{name} " + found[name]).mask(
            found[name].isin(USUAL_CONDITIONS[name]), ""
        )
    return described.assign(topology=found["topology"])


# -- names ---------------------------------------------------------------------------------------


def name_conditions(
    trials: pd.DataFrame, described: pd.DataFrame
) -> "tuple[pd.Series[str], NamedConditions]":
    """Return the name of each trial's fault and conditions, and the object behind each name.

    `described` has the conditions of each trial in words; some of its strings are empty.
    """
    parts = pd.DataFrame({"fault": trials["fault_spec"], "beats": has_heartbeats(trials)})
    if (is_cut := mark_every_cut(trials)).any():
        # The cuts of one shape are one cell, whatever their followers are called
        cuts = trials.loc[is_cut, ["fault_spec", "cut_shape"]].itertuples(index=False)
        parts.loc[is_cut, "fault"] = [read_fault(text).with_cut(shape) for text, shape in cuts]
        parts["shape"] = is_cut.map({True: SHUFFLED, False: ""})
    parts = parts.join(described)
    numbers = parts.groupby([*parts], sort=False).ngroup()
    firsts = parts[~numbers.duplicated()].itertuples(index=False, name=None)
    groups = trials[["initiated_by", "starts", "option_ids", "leader_faults"]].groupby(numbers)
    made = [
        _make_conditions(*first, own=own) for first, (_, own) in zip(firsts, groups, strict=True)
    ]
    names = numbers.map(dict(enumerate(it.name for it in made))).astype("str")
    return names, {it.name: it for it in made}


def _make_conditions(fault: str, beats: bool, *words: str, own: pd.DataFrame) -> Conditions:
    """Return what some trials share."""
    initiators = own["initiated_by"].iloc[0]
    # The best and the worst ids bring their own initiators
    is_plain = read_fault(fault).is_none and not beats
    if initiators == "all" and is_plain and (own["starts"] == "some").any():
        initiators = "some"
    return Conditions(
        fault,
        tuple(filter(None, words)),
        beats,
        initiators=initiators,
        has_random_ids=bool((own["option_ids"] == "random").all()),
        failovers=(int(own["leader_faults"].min()), int(own["leader_faults"].max())),
    )


def separate_link_delay(trials: pd.DataFrame, named: NamedConditions) -> NamedConditions:
    """Take the link delay of an older run out of its faults, which keep their names.

    Before schema 6, real processes stored `--latency 20ms` as the fault `delay:20ms`. It is taken
    for a condition if it is the only delay, most trials have it, and every fault ran with it.
    """
    is_older = trials["schema"] < NEW_RULES_SCHEMA
    if not is_older.any():
        return named
    measured = trials.loc[mark_measured(trials), "fault"]
    faults = {name: named[name].spec for name in measured.unique()}
    delayed = {name: fault for name, fault in faults.items() if "delay" in fault.values}
    delays = {fault.values["delay"].number for fault in delayed.values()}
    covered = {fault.undelayed for fault in delayed.values()}
    covers_all = all(fault.undelayed in covered for fault in faults.values())
    if len(delays) != 1 or not covers_all or measured.isin(delayed).mean() <= 0.5:
        return named
    separated = dict(named)
    for name, fault in delayed.items():
        separated[name] = replace(named[name], fault=fault.undelayed, delayed_fault=fault.text)
    return separated
