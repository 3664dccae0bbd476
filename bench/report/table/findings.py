"""Say what a run has seen of each property of an election, from fixed templates.

The sentences name no best algorithm. They count trials, since "not in 5 trials" is not "never".
"""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import NamedTuple

import pandas as pd

from bench._support.plural import pluralize
from bench.report.data.classification import Outcome, mark_outcome, mark_served
from bench.report.data.grouping import map_faults
from bench.report.data.measures import Caveat
from bench.report.data.results import Results
from bench.report.table.outcomes import mark_lasting
from bench.report.table.sections import Section
from bench.report.table.sheets import default_sheet, list_sheets
from bench.report.table.winner_sentences import describe_winners
from bench.trial.execution_record import TrialVerdict
from bench.trial.faults.spec import FaultSpec
from bench.trial.format_names_and_units import (
    capitalize,
    fault_title,
    format_ms,
    format_range,
    format_time,
    format_trial_counts,
    join_names,
    name_some,
)

NO_FAULT = "without a fault"
CRASH = "after a crash"
PARTITION = "in a partition"
DISCONNECTED = "on a graph that fell apart"
NO_MAJORITY = f"with {Caveat.NO_MAJORITY.value}"
CRASHES = {"leader-crash", "winner-crash", "cascade", "crash", "crash-at"}
# A failure is told where it is gravest. Other situations follow in the order in which they ran
GRAVEST_FIRST = (NO_FAULT, CRASH, PARTITION)
NUMBERS = dict(enumerate(["three", "four", "five", "six", "seven", "eight", "nine", "ten"], 3))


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
    cells = [trials[key] for key in ("algorithm", "fault", "n")]
    is_untested = mark_outcome(trials, Outcome.NOT_TESTED).groupby(cells).transform("all")
    trials = trials.assign(situation=situations, in_untested_cell=is_untested)
    sentences = {
        "Uniqueness": _describe_uniqueness(book, trials),
        "Fault tolerance": _describe_fault_tolerance(book, trials),
        "Termination": _describe_termination(book, trials),
    }
    if winners := describe_winners(book):
        sentences = {"Who won": iter(winners)} | sentences
    return [Finding(topic, " ".join(map(capitalize, own))) for topic, own in sentences.items()]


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
        return "under message loss"
    if hits == {"crash-recover"} and not others:
        return "after a recovery"
    if others or not hits <= CRASHES:
        return f"under {join_names([*sorted(hits), *others])}"
    return CRASH if hits else NO_FAULT


# -- the three properties ------------------------------------------------------------------------


def _describe_uniqueness(book: Results, trials: pd.DataFrame) -> Iterator[str]:
    """Say who had two leaders. Declaring a quorum only lets the old one be called stale."""
    is_split = mark_outcome(trials, Outcome.SPLIT_BRAIN)
    has_two = is_split | (trials["overlap_anywhere"] > 0)
    situations = [PARTITION]
    for marks, remark in ((is_split, ""), (has_two & ~is_split, "; the old one was stale")):
        for situation, own, seen in _list_situations(trials, marks):
            situations.append(situation)
            # "All but" must not clear one whose second leader goes by the other name
            is_alone = has_two[trials["situation"] == situation].sum() == seen.sum()
            who = _name_algorithms(book, own, trials, situation if is_alone else None)
            what = f"had two leaders {_count(book, own, seen)}{_describe_length(own[seen])}"
            yield f"{situation}, {who} {what}{remark}."
    # Older rows, and clocks of several hosts, cannot always tell
    known = trials[trials["overlap_anywhere"].notna()]
    if known.empty:
        yield "not measured."
    yield from _describe_spared(book, known, has_two, situations, "had at most one leader in {}")
    is_spared = ~known["algorithm"].isin(trials.loc[has_two, "algorithm"])
    untested = known[is_spared & known["in_untested_cell"]]
    if not untested.empty:
        faults = name_some([f"“{title}”" for title in _list_titles(book, untested)])
        yield f"{faults} ended too soon to test {_name_algorithms(book, untested, trials)}."


def _describe_length(trials: pd.DataFrame) -> str:
    """Say for how long two nodes led. Two leaders of one term need not overlap."""
    longest = trials["overlap_anywhere"].max()
    if not longest > 0:
        return ""
    if mark_lasting(trials).all():
        return ", until the trial ended"
    return f", for {'up to ' if len(trials) > 1 else ''}{format_time(longest)}"


def _describe_fault_tolerance(book: Results, trials: pd.DataFrame) -> Iterator[str]:
    """Say who had a leader again after a crash, or else after the faults that ran, and how soon."""
    sheets = [it for it in list_sheets(book.main) if any(map(_hits_nodes, it.sections))]
    if not sheets:
        yield "not tested: no node failed. Add -f leader-crash."
        return
    sheet = default_sheet(sheets)
    sections = _choose_plainest_faults(sheet.sections)
    is_shown = trials["fault"].isin([section.conditions.name for section in sections])
    shown = trials[is_shown & (trials["n"] == sheet.n)]
    if shown.empty:
        yield "not tested: no fault found its target."
        return

    recovered = mark_served(shown) & (shown["faults_fired"] > 0)
    first, *others = _list_titles(book, shown)
    what = "had a leader after " + (f"each of {1 + len(others)} faults" if others else f"“{first}”")
    hardship = NO_MAJORITY if sections[0].lacks_majority else ""
    if _is_leader_crash(sections[0]):
        recovered &= shown["failover_time_s"].notna()
        what = "replaced a crashed leader"
        hardship = " or ".join(sorted(set(shown["situation"]) - {CRASH, DISCONNECTED}))
    where = f"among {pluralize(sheet.n, 'node')} {hardship}".strip() + ", "
    always = recovered.groupby(shown["algorithm"]).transform("all")
    for own in (shown[always], shown[~always]):
        if not own.empty:
            who = _name_algorithms(book, own, trials)
            time = _describe_time(sections, set(own["algorithm"]))
            yield f"{where}{who} {what} {_count(book, own, recovered[own.index])}{time}."
            where = hardship and f"{hardship}, "


def _choose_plainest_faults(sections: Sequence[Section]) -> list[Section]:
    """Prefer faults that leave a majority, then a leader crash, then one with nothing else."""

    def order(section: Section) -> tuple[bool, bool, bool]:
        is_crash = _is_leader_crash(section)
        is_alone = is_crash and _name_situation(section.conditions.spec) == CRASH
        return section.lacks_majority, not is_crash, not is_alone

    faulty = list(filter(_hits_nodes, sections))
    return [it for it in faulty if order(it) == min(map(order, faulty))]


def _is_leader_crash(section: Section) -> bool:
    return _list_node_faults(section.conditions.spec) == {"leader-crash"}


def _hits_nodes(section: Section) -> bool:
    return bool(_list_node_faults(section.conditions.spec))


def _describe_time(sections: Sequence[Section], names: set[str]) -> str:
    """Give the range of some algorithms' medians, if each has one."""
    cells = [cell for it in sections for name, cell in it.columns[it.time].items() if name in names]
    if not all(cell.has_value for cell in cells):
        return ""
    times = format_range([cell.value for cell in cells], format_ms)
    name = "downtime" if sections[0].has_downtime else "failover time"
    return f", with a median {name} of {times} ms"


def _describe_termination(book: Results, trials: pd.DataFrame) -> Iterator[str]:
    """Say whose elections did not end with one leader that all live nodes agree on."""
    is_served = mark_served(trials)
    is_unstable = trials["livelock"].isin([True])
    is_unfinished = is_served & ~is_unstable & ~trials["elected"]
    is_uninformed = is_unfinished & (trials["verdict"] == TrialVerdict.SPLIT)
    failures = {
        "left some node uninformed": is_uninformed,
        "ended without a leader": ~is_served & ~is_unstable,
        "kept changing leaders": is_unstable,
        "had a leader but did not finish": is_unfinished & ~is_uninformed,
    }
    has_failed = ~is_served | is_unstable | is_unfinished
    situations = []
    for situation, own, seen in _list_situations(trials, has_failed):
        situations.append(situation)
        who = _name_algorithms(book, own, trials, situation)
        what = join_names(
            [words for words, marks in failures.items() if marks[own.index].any()], "or"
        )
        yield f"{situation}, {who} {what} {_count(book, own, seen)}."
    yield from _describe_spared(book, trials, has_failed, situations, "ended {} with one leader")


# -- their parts ---------------------------------------------------------------------------------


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


def _describe_spared(
    book: Results,
    trials: pd.DataFrame,
    has_failed: "pd.Series[bool]",
    situations: Sequence[str],
    template: str,
) -> Iterator[str]:
    """Name the algorithms that never failed, and which of the `situations` they did not meet."""
    failed = trials.loc[has_failed[trials.index], "algorithm"]
    spared = trials[~trials["algorithm"].isin(failed)]
    groups = defaultdict[tuple[str, ...], list[str]](list)
    for name, met in spared.groupby("algorithm", sort=False)["situation"].agg(set).items():
        groups[tuple(it for it in dict.fromkeys(situations) if it not in met)].append(str(name))
    for missed, names in groups.items():
        own = spared[spared["algorithm"].isin(names)]
        text = f"{_name_algorithms(book, own, trials)} {template.format(_count_all(book, own))}"
        if missed:
            text += f", but {'were' if names[1:] else 'was'} not tested {join_names(missed, 'or')}"
        yield f"{text}."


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
        return f"all {NUMBERS.get(len(labels), len(labels))} {noun}"
    there = trials[trials["situation"] == situation]
    are_tested = set(there["algorithm"]) == {*everyone} and not there["in_untested_cell"].any()
    if are_tested and 0 < 2 * len(others) < len(labels):
        return f"all but {name_some(others)}"
    return name_some(labels)


def _name_trials(book: Results, trials: pd.DataFrame, counts: Sequence[int]) -> str:
    """Format some numbers of trials, and say if only these are simulated."""
    text = format_trial_counts(counts)
    is_simulated = trials["wall_s"].isna().all() and not book.simulated
    return text.replace("trial", "simulated trial") if is_simulated else text


def _count_all(book: Results, trials: pd.DataFrame) -> str:
    text = _name_trials(book, trials, [len(trials)])
    return f"all {text}" if len(trials) > 1 else text


def _count(book: Results, trials: pd.DataFrame, marks: "pd.Series[bool]") -> str:
    """Say in how many trials something was seen. A sum would hide how much algorithms differ."""
    by_algorithm = marks.groupby(trials["algorithm"])
    if marks.all():
        return f"in {_count_all(book, trials)}"
    if by_algorithm.ngroups == 1 or not marks.any():
        return f"in {marks.sum():,} of {_name_trials(book, trials, [len(trials)])}"
    sizes = by_algorithm.size().tolist()
    if len(set(sizes)) == 1:
        seen = format_range(by_algorithm.sum(), "{:,}".format)
    else:
        seen = f"{format_range(100 * by_algorithm.mean(), '{:.3g}'.format)}%"
    return f"in {seen} of {_name_trials(book, trials, sizes)} each"
