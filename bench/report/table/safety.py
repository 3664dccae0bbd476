"""State who survived which failure patterns, at any size of a run, and at what cost."""

from collections import defaultdict
from collections.abc import Collection, Sequence
from typing import NamedTuple

from bench._support.plural import pluralize
from bench.report.data.aggregates import MIN_INTERVAL_TRIALS
from bench.report.data.figure_subsets import select_simulated_loss
from bench.report.data.results import Results
from bench.report.table.findings import (
    TOO_FEW,
    Finding,
    choose_leading,
    choose_worst,
    describe_worst,
)
from bench.report.table.measures import FAILOVER, MESSAGES
from bench.report.table.outcomes import WORST_FIRST
from bench.report.table.sections import Section, list_sections
from bench.report.table.sheets import Sheet
from bench.trial.faults.spec import FaultSpec, read_fault
from bench.trial.format_names_and_units import fault_title, join_names, name_some

NO_FAILURE = "no split brain or failed election"
MAX_LISTED = 2  # failure patterns; of more, a finding gives the number
KINDS = {"partition": "partitions", "pause": "pauses", "loss": "message loss", "cascade": "crashes"}

Faults = defaultdict[str, set[str]]  # by algorithm


class Tally(NamedTuple):
    """The failure patterns that each algorithm met and survived, and the faults that it failed."""

    ran: Faults
    survived: Faults
    failed: Faults

    def list_safest(self, names: Sequence[str]) -> list[str]:
        """List those without a failure. One that was spared some faults is not as safe."""
        sound = [name for name in names if not self.failed[name]]
        most = max((len(self.ran[name]) for name in sound), default=0)
        return [name for name in sound if len(self.ran[name]) == most]

    def tells_apart(self, patterns: Collection[str]) -> bool:
        """Return whether an algorithm failed under one of some patterns, or without any."""
        fatal = set[str]().union(*self.failed.values())
        return any(fault in patterns or _is_harmless(read_fault(fault)) for fault in fatal)


def find_safest(book: Results, sheet: Sheet) -> Finding | None:
    """Name the algorithms that never failed; return None if no fault ran and nothing failed.

    The faults are those of the page's matrix, so they include a simulated sweep of the loss.
    """
    lossy = list_sections(select_simulated_loss(book))
    sections = [*list_sections(book.primary), *lossy]
    tally = _tally(sections)
    everyone = book.primary.algorithms
    worst = choose_worst([it for it in sections if any(end.is_failure for end in it.outcomes)])
    failure = f"{worst.setup.title}: {describe_worst(book, worst)}" if worst else ""
    names = tally.list_safest(everyone)
    if not names:
        return Finding("Safety", "", "Failed" if len(everyone) == 1 else "All failed", failure)
    patterns = sorted(set.intersection(*(tally.survived[name] for name in names)))
    if not (patterns or failure):
        return None

    who = name_some([*map(sheet.label, names)])
    detail = _describe_survival(sections, names, patterns)
    has_partition = any(read_fault(fault).partitions for fault in patterns)
    if worst and tally.tells_apart(patterns):
        detail += "" if has_partition else "; not tested under a network partition"
        more = [_name_kinds(patterns, is_loss_simulated=bool(lossy))]
        more += [_describe_others(sheet, worst, names), _describe_cost(sheet, names)]
        return Finding("Safest", "", who, detail, "".join(more))
    answer = "No failure" if has_partition else "Partitions not tested"
    if names != everyone:
        answer = who if has_partition else f"{who}, partitions not tested"
    return Finding("Safety", "", answer, detail, failure and f"; {failure}")


def _describe_survival(
    sections: Sequence[Section], names: Sequence[str], patterns: Sequence[str]
) -> str:
    """Say what some algorithms survived, and if that was in only a few trials."""
    text = f"{NO_FAILURE} {_describe_patterns(patterns)}"
    counts = [it.endings[name].trials for it in sections for name in names if name in it.endings]
    return f"{text}, {TOO_FEW}" if max(counts) < MIN_INTERVAL_TRIALS else text


def _describe_others(sheet: Sheet, worst: Section, names: Sequence[str]) -> str:
    """Say who failed under the worst fault, unlike the algorithms `names`."""
    outcome = min(worst.outcomes, key=WORST_FIRST.index)
    others = [name for name, ending in worst.endings.items() if ending.outcome is outcome]
    are_all = len(others) > 1 and {*others, *names} >= {*sheet.results.algorithms}
    who = "all others" if are_all else name_some([*map(sheet.label, others)])
    return f", whereas {who} had {outcome.value} ({worst.setup.title})"


def _tally(sections: Sequence[Section]) -> Tally:
    ran, survived, failed = Faults(set), Faults(set), Faults(set)
    for section in sections:
        election = section.setup.election
        for name, ending in section.endings.items():
            if ending.outcome.is_failure:
                failed[name].add(election.fault)
            if _is_harmless(election.spec):
                continue
            ran[name].add(election.fault)
            if ending.is_tested:
                survived[name].add(election.fault)
    return Tally(ran, survived, failed)


def _is_harmless(fault: FaultSpec) -> bool:
    return fault.is_none or fault.is_idle or fault.is_only_delay


def _describe_patterns(faults: Collection[str]) -> str:
    if not faults:
        return "in the trials that ran"
    if len(faults) > MAX_LISTED:
        return f"in {pluralize(len(faults), 'failure pattern')}"
    return f"under {join_names(map(fault_title, faults))}"


def _name_kinds(faults: Collection[str], is_loss_simulated: bool) -> str:
    """Name the kinds of the faults that `_describe_patterns` only counts, in brackets."""
    if len(faults) <= MAX_LISTED:
        return ""
    names = {name for fault in faults for name in read_fault(fault).names}
    words = KINDS | {"loss": "simulated message loss"} if is_loss_simulated else KINDS
    kinds = {"crashes" if "crash" in name else words.get(name, name) for name in names}
    return f" ({join_names(sorted(kinds))})"


def _describe_cost(sheet: Sheet, names: Sequence[str]) -> str:
    """Say what a leader crash costs the safest algorithm, if there is only one."""
    name, *others = names
    for section in choose_leading(sheet.sections):
        if not others and not section.setup.is_first and name in section.endings:
            costs = [section.columns[measure][name].quantity for measure in (FAILOVER, MESSAGES)]
            if all(costs):
                return f"; its failover takes {join_names(costs)} among {sheet.n:,} nodes"
    return ""
