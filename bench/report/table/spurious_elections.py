"""Say who had spurious elections, for the opening line on stability."""

import math
from collections.abc import Iterator
from typing import NamedTuple

import pandas as pd

from bench._support.plural import pluralize
from bench.report.data.results import Results
from bench.report.table.outcomes import Cases, Symptom, format_length
from bench.report.table.overview import make_overview
from bench.report.table.pattern_cells import is_fault
from bench.report.table.sections import Section, list_sections
from bench.trial.format_names_and_units import capitalize_title, name_some

WHAT_COUNTS = "An election counts if it ends a healthy leader’s term, even if that node wins again."
COUNT = "spurious_elections"
DOWNTIME = "downtime_s"


class Unstable(NamedTuple):
    """The trials of a section that had spurious elections."""

    title: str
    section: Section
    trials: pd.DataFrame

    @property
    def is_idle(self) -> bool:
        return self.section.conditions.spec.only_watches

    @property
    def names(self) -> list[str]:
        return list(self.trials["algorithm"].unique())


def describe_spurious_elections(book: Results) -> Iterator[str]:
    """Name the sections with the most of them, with the longest downtime, or another algorithm."""

    def order(it: Unstable) -> tuple[bool, float]:
        # A fault must not take the blame for what also happens without one
        return not _is_plain(it.section), -it.trials[COUNT].max()

    found = [*_list_unstable(book.main), *_list_unstable(book.simulation, " (simulated)")]
    overview = make_overview(book)
    if overview and overview.is_digest:  # which leaves the failure patterns to "All cells"
        found = [it for it in found if _is_plain(it.section) or it.is_idle]
    if not found:
        return
    worst = pd.concat([it.trials[[COUNT, DOWNTIME]] for it in found]).max()
    named = set[tuple[str, object]]()
    for it in sorted(found, key=order):
        facts: set[tuple[str, object]] = {("algorithm", name) for name in it.names}
        facts |= {(key, worst[key]) for key in worst.index if it.trials[key].max() == worst[key]}
        if facts - named:
            named |= facts
            yield f"{it.title}: {_count_trials(book, it)}. {_describe_worst(book, it)}."
    yield WHAT_COUNTS


def _is_plain(section: Section) -> bool:
    """Return whether nothing but a crash of the leader gives a reason for an election."""
    fault = section.conditions.spec
    return not fault.link_faults and (fault.is_leader_crash or not is_fault(fault))


def _list_unstable(part: Results, remark: str = "") -> Iterator[Unstable]:
    trials = part.valid[["trial", "algorithm", COUNT, DOWNTIME]]
    for section in list_sections(part):
        cases = [
            it.symptoms.get(Symptom.SPURIOUS_ELECTION, Cases()) for it in section.endings.values()
        ]
        numbers = [number for it in cases for number in it.numbers]
        if numbers:
            title = (
                f"{capitalize_title(section.short_title)}, {pluralize(section.n, 'node')}{remark}"
            )
            yield Unstable(title, section, trials[trials["trial"].isin(numbers)])


def _count_trials(book: Results, unstable: Unstable) -> str:
    who = name_some([book.variant(name).label for name in unstable.names])
    total = pluralize(sum(unstable.section.endings[it].trials for it in unstable.names), "trial")
    return f"{who} had spurious elections in {len(unstable.trials):,} of {total}"


def _describe_worst(book: Results, unstable: Unstable) -> str:
    """Give the most spurious elections of a trial, and the longest downtime, perhaps of another."""

    def name_owner(name: str) -> str:
        return f" ({book.variant(name).label})" if len(unstable.names) > 1 else ""

    most = unstable.trials.nlargest(1, COUNT).iloc[0]
    text = f"The most in one trial was {int(most[COUNT]):,}{name_owner(most['algorithm'])}"
    timed = unstable.trials.dropna(subset=DOWNTIME)  # unless a guard stopped them
    if timed.empty:
        return text
    name, downtime = timed.nlargest(1, DOWNTIME).iloc[0][["algorithm", DOWNTIME]]
    if math.isinf(downtime):
        return f"{text}, and a trial{name_owner(name)} ended without a leader"
    length = format_length(downtime, unstable.section.endings[name].has_slow_links)
    text += f", and the longest downtime {length}{name_owner(name)}"
    if unstable.section.conditions.spec.node_faults:
        return text
    return f"{text}, including the first election"
