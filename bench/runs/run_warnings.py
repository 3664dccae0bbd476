"""Collect the warnings that a run prints beside its results."""

import re
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Sequence

import bench.services as services
from algorithms.effects import NOTE_SEPARATOR
from bench._support.plural import pluralize
from bench.engines.base.handler_errors import identify_error
from bench.engines.base.interface import Planned
from bench.engines.simulate.asyncio_probes import explain_slow_links
from bench.engines.simulate.nontermination import diagnose_nontermination
from bench.runs.storage.manifest import Excluded
from bench.trial.detector_choice import MAX_DIRECT_NODES, hits_single_links
from bench.trial.execution_record import StopReason, TrialVerdict
from bench.trial.failure_detector import DirectTiming
from bench.trial.fault_log import count_most_down
from bench.trial.faults.spec import read_fault
from bench.trial.judge_election import describe_endless, name_violation
from bench.trial.parameter_units import split_parameters
from bench.trial.resolve import find_variant, is_program
from bench.trial.row import DEADLOCK, Row, SystemTrial, Trial
from bench.trial.scenario import Scenario
from bench.trial.withheld import explain_withheld

QUOTED = re.compile(r"'.*'")  # the value in which two notes of one kind differ
MAX_NAMED = 3  # algorithms or faults in one line
MAX_EXPLAINED = 5  # non-terminating cells that are diagnosed; each takes up to a second


def explain_horizon(row: Row, scenario: Scenario) -> str | None:
    """Explain in one line why a trial did not terminate.

    Return None if it did.
    """
    if not isinstance(row, Trial):
        return None
    if row.no_quorum:
        needed = row.n - scenario.node_class.model.spares(row.n)
        why = f"fewer than {needed} of {row.n} nodes are alive, so no leader can be elected"
        return f"{row.algorithm}, n={row.n}, {row.fault}: no quorum: {why}"
    if row.withheld:
        return f"{row.algorithm}, n={row.n}, {row.fault}: {explain_withheld(row.withheld)}"
    if not row.is_elected and (hint := explain_slow_links(scenario)):
        return f"{row.algorithm}, n={row.n}, {row.fault}: {hint}"
    if row.is_deadlock:
        return f"{row.algorithm}, n={row.n}, {row.fault}: {DEADLOCK}"
    if row.stop != StopReason.HORIZON:
        return None
    if read_fault(row.fault).is_final and count_most_down(row.fault_log) == len(scenario.live):
        return f"{row.algorithm}, n={row.n}, {row.fault}: no node is left; for=TIME restarts them"
    if row.guard:
        reasons = (diagnose_nontermination(scenario), f"stopped at the limit of {row.guard}")
        return f"{row.algorithm}, n={row.n}, {row.fault}: {'; '.join(filter(None, reasons))}"
    cut_off = f"stopped at the horizon of {scenario.horizon:.4g} s; allow more time with --horizon"
    reason = diagnose_nontermination(scenario) or cut_off
    return f"{row.algorithm}, n={row.n}, {row.fault}: {reason}"


def explain_overload(rows: Sequence[Trial]) -> str:
    """Say in one line that this machine could not keep up with some trials, and what helps."""
    first = min(rows, key=lambda row: row.n)
    invalid = f"{pluralize(len(rows), 'trial is', 'trials are')} invalid"
    advice = "--clock virtual" if first.link_delay else "--clock virtual and a --latency below δ"
    if first.option_delta != "auto":
        advice += ", or --delta auto, which measures the δ that this machine needs"
    if any(is_program(row.algorithm) for row in rows):
        advice = "fewer nodes, or a longer --delta"
    return f"n={first.n}: {first.error}, so {invalid}; use {advice}"


def explain_limit(rows: Sequence[Trial]) -> str:
    """Say in one line which limit of the suite made some trials of an algorithm invalid."""
    first = min(rows, key=lambda row: row.n)
    invalid = f"{pluralize(len(rows), 'trial is', 'trials are')} invalid"
    sizes = ",".join(map(str, sorted({row.n for row in rows})))
    return f"{first.algorithm}, n={sizes}: {invalid}, {first.error}"


def format_exclusions(exclusions: Iterable[Excluded]) -> Iterator[str]:
    """Yield one line for each reason why algorithms were left out under some faults."""
    groups = defaultdict[str, list[Excluded]](list)
    for exclusion in exclusions:
        groups[exclusion.reason].append(exclusion)
    for reason, group in groups.items():
        algorithms = abbreviate([it.algorithm for it in group], "algorithms")
        faults = abbreviate([it.fault for it in group], "faults")
        yield f"left out: {algorithms} under {faults} ({reason})"


def abbreviate(names: Iterable[str], plural: str) -> str:
    """List the distinct names, or count them if they would fill the line."""
    distinct = dict.fromkeys(names)
    if len(distinct) > MAX_NAMED:
        return f"{len(distinct)} {plural}"
    return ", ".join(distinct)


def describe_failure(row: Row) -> str:
    """Say how a trial violated a safety or liveness property, in the words of `verify`."""
    if row.error:
        return row.error
    if row.violations:
        return name_violation(is_lease(row))
    if not isinstance(row, Trial):
        return row.verdict
    if row.stop == StopReason.HORIZON:
        progress = pluralize(row.messages, "message")
        if row.epochs:  # a program may have no terms
            progress += f" in {pluralize(row.epochs, 'election')}"
        if row.guard:
            return f"it does not end: the trial was stopped at the limit of {row.guard}"
        if row.endless_message:
            return describe_endless(row.endless_message)
        return f"it does not end: {progress} when the horizon stopped the trial"
    stuck = DEADLOCK if row.is_deadlock else "nothing more happens"
    if row.verdict == TrialVerdict.SPLIT:
        return f"{stuck}, and not all have the same live leader"
    if row.verdict == TrialVerdict.NO_LEADER:
        return f"{stuck}, and no live node leads"
    messages = pluralize(row.in_flight, "message is", "messages are")
    return f"{messages} still in flight, and {row.unaccounted} unaccounted for"


def is_lease(row: Row) -> bool:
    """Return whether a trial's algorithm promises one leader at a time, whatever the terms."""
    if not isinstance(row, Trial):
        return False
    return find_variant(row.algorithm, split_parameters(row.parameters)).model.safety == "lease"


def needs_direct_hint(scenario: Scenario) -> bool:
    """Return whether a trial has a partial partition, but not `heartbeat:direct` by default."""
    if scenario.detector_timing is None:
        return False
    if scenario.n > MAX_DIRECT_NODES and hits_single_links(scenario.faults):
        return True
    return any(
        it.name == "partition" and it.parameters.get("") == "bridge" for it in scenario.faults
    )


def format_direct_hints(cells: Iterable[tuple[str, int]]) -> Iterator[str]:
    """Point to `heartbeat:direct` for these faults and sizes, in one line for each reason."""
    groups = defaultdict[str, list[str]](list)
    for fault, n in sorted(cells):
        is_too_large = n > MAX_DIRECT_NODES and hits_single_links(read_fault(fault).parts)
        groups[f"above {MAX_DIRECT_NODES} nodes, " if is_too_large else ""].append(fault)
    for sizes, faults in groups.items():
        effect = f"{sizes}suspicions are passed on, so one bad link can depose a leader"
        yield f"{abbreviate(faults, 'faults')}: {effect}; --detector heartbeat:direct avoids that"


class RunWarnings:
    """Collects warnings as trials finish."""

    def __init__(self) -> None:
        # Dropped or duplicated messages, by fault plan and fault
        self.affected = Counter[tuple[str, str]]()
        # One trial of each cell that reached the horizon
        self.unfinished = dict[tuple[str, int, str], tuple[Row, Scenario]]()
        # Trials of real systems whose fault had no effect, by cell and reason
        self.untested = Counter[tuple[str, str]]()
        # Faults and sizes whose results depend on a detector that passes suspicions on
        self.indirect = set[tuple[str, int]]()
        # Those that ran with `heartbeat:direct`
        self.direct = set[tuple[str, int]]()
        self.overloaded = list[Trial]()
        self.beyond_limit = defaultdict[str, list[Trial]](list)  # by algorithm
        # The first of all equal notes of an asyncio program
        self.program_notes = dict[tuple[str, ...], str]()

    def note(self, planned: Planned, row: Row) -> None:
        """Note a trial that has just ended."""
        if isinstance(row, SystemTrial) and (reason := services.missing_effect(row)):
            self.untested[f"{row.algorithm}, {row.fault}", reason] += 1
        if not isinstance(row, Trial):
            return
        for text in filter(None, row.notes.split(NOTE_SEPARATOR)):
            said = f"{row.algorithm}, trial {row.trial}: {text}"
            kind = identify_error(QUOTED.sub("", text))
            self.program_notes.setdefault((row.algorithm, *kind), said)
        if row.is_overloaded:
            self.overloaded.append(row)
        elif row.is_beyond_limit:
            self.beyond_limit[row.algorithm].append(row)
        else:
            self.note_election(planned, row)

    def note_election(self, planned: Planned, row: Trial) -> None:
        for fault, injected in (("loss", row.dropped), ("duplicate", row.duplicated)):
            if any(it.name == fault and it.values[""] for it in planned.scenario.faults):
                self.affected[row.fault, fault] += injected
        if isinstance(planned.scenario.detector_timing, DirectTiming):
            self.direct.add((row.fault, row.n))
        elif needs_direct_hint(planned.scenario):
            self.indirect.add((row.fault, row.n))
        if row.cut_shape and not row.is_broken:
            return  # the summary counts its outcome
        # Within the model, a deadlock is reported as a failure instead
        is_excused = row.withheld or (row.is_deadlock and not row.is_broken)
        if row.stop == StopReason.HORIZON or row.no_quorum or is_excused:
            kind = (row.algorithm, row.n, row.fault)
            self.unfinished.setdefault(kind, (row, planned.scenario))

    def messages(self, is_brief: bool = False) -> Iterator[str]:
        """Yield each warning as one line. A brief run has a lost quorum in its table instead."""
        yield from list(self.program_notes.values())[:MAX_EXPLAINED]
        if self.overloaded:
            yield explain_overload(self.overloaded)
        yield from map(explain_limit, self.beyond_limit.values())
        for (plan, fault), injected in self.affected.items():
            if injected == 0:
                yield f"{plan}: {fault} affected no message in any trial, so it changed nothing"
        yield from format_direct_hints(self.indirect - self.direct)
        for (cell, why), count in self.untested.items():
            yield f"{cell}: split brain was not tested in {pluralize(count, 'trial')}: {why}"
        for row, scenario in list(self.unfinished.values())[:MAX_EXPLAINED]:
            if is_brief and isinstance(row, Trial) and row.no_quorum:
                continue
            reason = explain_horizon(row, scenario)
            if reason:
                yield reason
