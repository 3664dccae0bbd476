"""Say what a run has seen of each property of an election, from fixed templates.

Each property gets one sentence, which names no best algorithm. The tables have the counts.
"""

from collections.abc import Iterator, Sequence
from itertools import chain
from typing import NamedTuple

import pandas as pd

from bench._support.plural import pluralize
from bench.report.data.classification import Outcome, mark_outcome, mark_served, mark_unreached
from bench.report.data.grouping import map_faults
from bench.report.data.measures import Caveat
from bench.report.data.results import Results
from bench.report.table.outcomes import (
    format_length,
    mark_lasting,
    mark_slow_links,
    mark_two_leaders,
)
from bench.report.table.sections import Section
from bench.report.table.sheets import default_sheet, list_sheets
from bench.report.table.winner_sentences import describe_winners
from bench.trial.cut_outcome import CutOutcome
from bench.trial.execution_record import EventKind, TrialVerdict
from bench.trial.fault_log import list_targets
from bench.trial.faults.spec import FaultSpec, read_fault
from bench.trial.format_names_and_units import (
    capitalize,
    fault_title,
    format_range,
    join_names,
    name_some,
    spell_number,
)

NO_FAULT = "without a fault"
CRASH = "after a crash"
PARTITION = "in a network partition"
LOSS = "under message loss"
BEFORE_FAULT = "before the fault"
DISCONNECTED = "on a graph that fell apart"
NO_MAJORITY = f"with {Caveat.NO_MAJORITY.value}"
UNPLANNED = (BEFORE_FAULT, DISCONNECTED)  # so an algorithm that was spared them lacks no test
CRASHES = {"leader-crash", "winner-crash", "cascade", "crash", "crash-at"}
# A failure is told where it is gravest. Other situations follow in the order in which they ran
GRAVEST_FIRST = (NO_FAULT, CRASH, PARTITION)


class Finding(NamedTuple):
    """What was seen of one property."""

    topic: str
    text: str

    @property
    def sentence(self) -> str:
        return f"{self.topic}: {self.text}"


def list_findings(book: Results) -> list[Finding]:
    """Describe the algorithms of a run's main table, also by their simulated trials."""
    trials = book.trials
    trials = trials[trials["algorithm"].isin(book.main.algorithms) & ~trials["invalid"]]
    if trials.empty:
        return []
    situations = map_faults(trials, _name_situation).mask(trials["no_majority"], NO_MAJORITY)
    situations = situations.mask(trials["disconnected"].isin([True]), DISCONNECTED)
    situations = situations.mask(mark_unreached(trials), BEFORE_FAULT)
    cells = [trials[key] for key in ("algorithm", "fault", "n")]
    is_untested = mark_outcome(trials, Outcome.NOT_TESTED).groupby(cells).transform("all")
    trials = trials.assign(situation=situations, in_untested_cell=is_untested)
    clauses = {
        "Uniqueness": _describe_uniqueness(book, trials),
        "Fault tolerance": chain(
            _describe_fault_tolerance(book, trials),
            _describe_cuts(book, trials),
            _describe_quorum_cost(book, trials),
        ),
        "Termination": _describe_termination(book, trials),
    }
    findings = [Finding(topic, f"{capitalize('; '.join(own))}.") for topic, own in clauses.items()]
    if winners := describe_winners(book):
        findings.insert(0, Finding("Who won", " ".join(map(capitalize, winners))))
    return findings


def _list_node_faults(fault: FaultSpec) -> set[str]:
    return set(fault.node_faults) - {"observe"}


def _name_situation(fault: FaultSpec) -> str:
    hits = _list_node_faults(fault)
    others = [part.name for part in fault.link_faults if part.name != "delay"]
    if fault.partitions:
        return PARTITION
    if fault.pauses:
        return "after a pause"
    if "loss" in others:
        return LOSS
    restarts = "crash-recover" in hits or (hits == {"crash"} and "crash.for" in fault.values)
    if restarts and len(hits) == 1 and not others:
        return "after a recovery"
    if others or not hits <= CRASHES:
        return f"under {join_names([*sorted(hits), *others])}"
    return CRASH if hits else NO_FAULT


# -- the three properties ------------------------------------------------------------------------


def _describe_uniqueness(book: Results, trials: pd.DataFrame) -> Iterator[str]:
    """Say who had two leaders. Declaring a quorum only lets the old one be called stale."""
    is_split = mark_outcome(trials, Outcome.SPLIT_BRAIN)
    has_two = mark_two_leaders(trials)
    kinds = {"had two leaders": is_split, "had a second, stale leader": has_two & ~is_split}
    scope = _exclude_cuts(book)
    situations = [] if scope else [PARTITION]
    previous = None
    for what, marks in kinds.items():
        for situation, own, seen in _list_situations(trials, marks):
            situations.append(situation)
            # "All but" must not clear one whose second leader goes by the other name
            is_alone = has_two[trials["situation"] == situation].sum() == seen.sum()
            who = _name_algorithms(book, own, trials, situation if is_alone else None)
            where, there = _locate(situation, own, seen)
            # In a partition, the length is mostly that of the fault
            length = "" if situation == PARTITION else _describe_length(there[seen[there.index]])
            opening = "" if where == previous else f"{where}, "
            previous = where
            yield f"{opening}{who} {_qualify(what, there, seen)}{length}"
    # Older rows, and clocks of several hosts, cannot always tell
    known = trials[trials["overlap_anywhere"].notna()]
    if not has_two.any():
        yield "not measured" if known.empty else f"{scope}no trial had two leaders at once"
    spared = known[~known["algorithm"].isin(trials.loc[has_two, "algorithm"])]
    yield from _describe_gaps(book, spared, trials, situations)
    untested = spared[spared["in_untested_cell"]]
    if not untested.empty:
        faults = name_some([f"“{title}”" for title in _list_titles(book, untested)])
        yield f"{faults} ended too soon to test {_name_algorithms(book, untested, trials)}"


def _describe_fault_tolerance(book: Results, trials: pd.DataFrame) -> Iterator[str]:
    """Say who had a leader again after a crash, or else after the faults that ran, and how soon."""
    sheets = [it for it in list_sheets(book.main) if any(map(_hits_nodes, it.sections))]
    if not sheets:
        yield "not tested, since no node failed: add -f leader-crash"
        return
    sheet = default_sheet(sheets)
    sections = _choose_plainest_faults(sheet.sections)
    is_shown = trials["fault"].isin([section.conditions.name for section in sections])
    shown = trials[is_shown & (trials["n"] == sheet.n)]
    if shown.empty:
        yield "not tested, since no fault found its target"
        return

    # Those that never had a quorum get a clause of their own
    shown = shown[~_mark_without_quorum(shown).groupby(shown["algorithm"]).transform("all")]
    if shown.empty:
        return

    recovered = mark_served(shown) & (shown["faults_fired"] > 0)
    first, *others = _list_titles(book, shown)
    what = "had a leader after " + (f"each of {1 + len(others)} faults" if others else f"“{first}”")
    has_restarts = any(list_targets(log, EventKind.RECOVER) for log in shown["fault_log"])
    hardship = NO_MAJORITY if sections[0].lacks_majority and not has_restarts else ""
    if _is_leader_crash(sections[0]):
        recovered &= shown["failover_time_s"].notna()
        what = "replaced a crashed leader"
        hardship = " or ".join(sorted(set(shown["situation"]) - {CRASH, *UNPLANNED}))
    where = hardship and f"{hardship}, "
    size = pluralize(sheet.n, "node")
    fraction = recovered.groupby(shown["algorithm"]).transform("mean")
    time = _describe_time(sections, set(shown.loc[fraction == 1, "algorithm"]))
    is_unreached = mark_unreached(shown).groupby(shown["algorithm"]).transform("all")
    groups = {
        f"{what} in {time}" if time else what: shown[fraction == 1],
        f"{what}, but not in every trial": shown[fraction.between(0, 1, inclusive="neither")],
        f"{what} in no trial": shown[(fraction == 0) & ~is_unreached],
        "reached the horizon before any fault": shown[is_unreached],
    }
    scope = f" (median, {size})" if time else f" ({size})"
    for words, own in groups.items():
        if not own.empty:
            yield f"{where}{_name_algorithms(book, own, trials)} {words}{scope}"
            where = scope = ""


def _describe_cuts(book: Results, trials: pd.DataFrame) -> Iterator[str]:
    """Say who had a stable leader only once a partition had healed."""
    cut = trials[trials["cut_outcome"] != ""]
    kinds = {
        CutOutcome.NO_LEADER: "had no leader",
        CutOutcome.KEEPS_CHANGING: "kept changing leaders",
    }
    for outcome, what in kinds.items():
        marks = cut["cut_outcome"] == outcome
        own = cut[cut["algorithm"].isin(cut.loc[marks, "algorithm"])]
        if not own.empty:
            who = _name_algorithms(book, own, trials)
            yield f"until the links healed, {who} {_qualify(what, own, marks)}"


def _mark_without_quorum(trials: pd.DataFrame) -> "pd.Series[bool]":
    """Mark the trials that ended without a leader, as they must with too few nodes for a quorum."""
    return trials["has_quorum"] & trials["no_quorum"].isin([True]) & ~mark_served(trials)


def _describe_quorum_cost(book: Results, trials: pd.DataFrame) -> Iterator[str]:
    own = trials[_mark_without_quorum(trials)]
    if not own.empty:
        who = _name_algorithms(book, own, trials)
        yield f"{NO_MAJORITY}, {who} had no leader: that is the cost of a quorum"


def _choose_plainest_faults(sections: Sequence[Section]) -> list[Section]:
    """Prefer faults that leave a majority, then a leader crash, then one with nothing else."""

    def order(section: Section) -> tuple[bool, bool, bool]:
        is_crash = _is_leader_crash(section)
        is_alone = (
            is_crash and section.is_scored and _name_situation(section.conditions.spec) == CRASH
        )
        return section.lacks_majority, not is_crash, not is_alone

    faulty = list(filter(_hits_nodes, sections))
    return [it for it in faulty if order(it) == min(map(order, faulty))]


def _is_leader_crash(section: Section) -> bool:
    return _list_node_faults(section.conditions.spec) == {"leader-crash"}


def _hits_nodes(section: Section) -> bool:
    return bool(_list_node_faults(section.conditions.spec))


def _describe_time(sections: Sequence[Section], names: set[str]) -> str:
    """Give the range of some algorithms' medians after a leader crash, if each has one."""
    cells = [cell for it in sections for name, cell in it.columns[it.time].items() if name in names]
    if not (_is_leader_crash(sections[0]) and cells and all(cell.has_value for cell in cells)):
        return ""
    return f"{format_range([cell.value for cell in cells], cells[0].format_value)} ms"


def _describe_termination(book: Results, trials: pd.DataFrame) -> Iterator[str]:
    """Say whose elections did not end with one leader that all live nodes agree on."""
    is_excused = _mark_without_quorum(trials)
    if is_excused.all():
        yield "not tested, since no trial kept a majority"
        return
    trials = trials[~is_excused]
    is_served = mark_served(trials)
    is_unstable = trials["livelock"].isin([True])
    is_unfinished = is_served & ~is_unstable & ~trials["elected"]
    is_uninformed = is_unfinished & (trials["verdict"] == TrialVerdict.SPLIT)
    failures = {
        "left a node that did not know the leader": is_uninformed,
        "ended without a leader": ~is_served & ~is_unstable,
        "kept changing leaders": is_unstable,
        "had a leader but did not finish": is_unfinished & ~is_uninformed,
    }
    has_failed = ~is_served | is_unstable | is_unfinished
    situations = []
    for situation, own, seen in _list_situations(trials, has_failed):
        situations.append(situation)
        who = _name_algorithms(book, own, trials, situation)
        first, *others = [words for words, marks in failures.items() if marks[own.index].any()]
        what = "failed to agree on a stable leader" if others else first
        where, there = _locate(situation, own, seen)
        yield f"{where}, {who} {_qualify(what, there, seen)}"
    if not situations:
        every = "every other" if is_excused.any() else "every"
        yield f"{_exclude_cuts(book)}{every} trial ended with one leader"
    spared = trials[~trials["algorithm"].isin(trials.loc[has_failed, "algorithm"])]
    yield from _describe_gaps(book, spared, trials, situations)


# -- their parts ---------------------------------------------------------------------------------


def _exclude_cuts(book: Results) -> str:
    """Return the words that keep a claim about all trials from covering those of `cut:every`."""
    settings = book.metadata.settings
    faults = [fault for grid in settings.grids for fault in grid.faults] if settings else []
    return (
        "apart from the cuts below, " if any(read_fault(it).is_every_cut for it in faults) else ""
    )


def _list_titles(book: Results, trials: pd.DataFrame) -> list[str]:
    faults = (book.elections[name].fault for name in trials["fault"].unique())
    return [*dict.fromkeys(map(fault_title, faults))]


def _list_situations(
    trials: pd.DataFrame, marks: "pd.Series[bool]"
) -> "Iterator[tuple[str, pd.DataFrame, pd.Series[bool]]]":
    """Yield each situation in which a further algorithm has marked trials.

    With it come the trials there of all algorithms that have some, and their marks.
    """
    marked = trials[marks]
    named = set[str]()
    for situation in dict.fromkeys([*GRAVEST_FIRST, *marked["situation"].unique()]):
        names = set(marked.loc[marked["situation"] == situation, "algorithm"])
        if names - named:
            own = trials[(trials["situation"] == situation) & trials["algorithm"].isin(names)]
            yield situation, own, marks[own.index]
        named |= names


def _locate(
    situation: str, trials: pd.DataFrame, marks: "pd.Series[bool]"
) -> tuple[str, pd.DataFrame]:
    """Name a situation, and return the trials that this name covers.

    Of several rates of loss, it names the lowest at which each algorithm has a marked trial.
    """
    if situation != LOSS:
        return _add_drift(situation, trials, marks)
    rates = map_faults(trials, lambda fault: fault.loss)
    for rate in sorted(set(rates)):
        if set(trials.loc[marks & (rates == rate), "algorithm"]) == set(trials["algorithm"]):
            return f"with {100 * rate:g}% message loss", trials[rates == rate]
    return f"with up to {100 * rates.max():g}% message loss", trials


def _add_drift(
    situation: str, trials: pd.DataFrame, marks: "pd.Series[bool]"
) -> tuple[str, pd.DataFrame]:
    """Narrow a situation to the clock drift that all marked trials had. A lease is safe without."""
    drifts = map_faults(trials, lambda fault: fault.drift)
    least = drifts[marks].min()
    if not least > 0 or "drift" in situation:
        return situation, trials
    or_more = " or more" if drifts.max() > least else ""
    return f"{situation} with {100 * least:g}% clock drift{or_more}", trials[drifts >= least]


def _qualify(what: str, trials: pd.DataFrame, marks: "pd.Series[bool]") -> str:
    """Add to what was seen how often, unless it was in every trial."""
    always = marks[trials.index].groupby(trials["algorithm"]).all()
    if always.all():
        return what
    return f"{'sometimes or always' if always.any() else 'sometimes'} {what}"


def _describe_length(trials: pd.DataFrame) -> str:
    """Say for how long two nodes led. Two leaders of one term need not overlap."""
    longest = trials["overlap_anywhere"].max()
    if not longest > 0:
        return ""
    if mark_lasting(trials).any():
        return " until the trial ended" if mark_lasting(trials).all() else ""
    length = format_length(longest, bool(mark_slow_links(trials).all()))
    return f" for {'up to ' if len(trials) > 1 and '<' not in length else ''}{length}"


def _describe_gaps(
    book: Results, spared: pd.DataFrame, trials: pd.DataFrame, situations: Sequence[str]
) -> Iterator[str]:
    """Say which of the `situations` the algorithms that never failed did not meet."""
    for situation in dict.fromkeys(situations):
        met = trials.loc[trials["situation"] == situation, "algorithm"]
        own = spared[~spared["algorithm"].isin(met)]
        if own.empty or situation in UNPLANNED:
            continue
        if met.empty:  # the others are there because some algorithm failed in them
            yield "a partition was not tested"
        else:
            verb = "were" if own["algorithm"].nunique() > 1 else "was"
            yield f"{_name_algorithms(book, own, trials)} {verb} not tested {situation}"


def _name_algorithms(
    book: Results, own: pd.DataFrame, trials: pd.DataFrame, situation: str | None = None
) -> str:
    """Name the algorithms of some trials; with a `situation` that all met, perhaps by the rest."""
    everyone = book.main.algorithms
    names = set(own["algorithm"])
    labels = [book.variant(name).label for name in everyone if name in names]
    others = [book.variant(name).label for name in everyone if name not in names]
    if not others and len(labels) > 2:
        noun = "variants" if any(book.variant(it).settings for it in everyone) else "algorithms"
        return f"all {spell_number(len(labels))} {noun}"
    there = trials[trials["situation"] == situation]
    are_tested = set(there["algorithm"]) == {*everyone} and not there["in_untested_cell"].any()
    if are_tested and 0 < 2 * len(others) < len(labels):
        return f"all but {name_some(others)}"
    return name_some(labels)
