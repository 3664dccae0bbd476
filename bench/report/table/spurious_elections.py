"""Say who had spurious elections in a cluster in which no node failed."""

import math
from collections.abc import Iterator
from typing import NamedTuple

import pandas as pd

from bench._support.plural import pluralize
from bench.report.data.results import Results
from bench.report.table.idle import list_idle_sections
from bench.report.table.outcomes import format_length
from bench.report.table.sections import Section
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
    def names(self) -> list[str]:
        return list(self.trials["algorithm"].unique())


def describe_spurious_elections(book: Results) -> Iterator[str]:
    """Name the sections with the most of them, with the longest downtime, or another algorithm."""

    def order(it: Unstable) -> tuple[bool, float]:
        # A fault of the links must not take the blame for what also happens without one
        return bool(it.section.conditions.spec.link_faults), -it.trials[COUNT].max()

    found = [*_list_unstable(book.main), *_list_unstable(book.simulation, " (simulated)")]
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


def _list_unstable(part: Results, remark: str = "") -> Iterator[Unstable]:
    for section in list_idle_sections(part):
        trials = part.valid
        is_own = (trials["fault"] == section.conditions.name) & (trials["n"] == section.n)
        title = f"{capitalize_title(section.short_title)}, {pluralize(section.n, 'node')}{remark}"
        unstable = trials[is_own & (trials[COUNT] > 0)]
        if not unstable.empty:
            yield Unstable(title, section, unstable)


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
    if "observe" in unstable.section.conditions.spec.names:
        return text
    return f"{text}, including the first election"
