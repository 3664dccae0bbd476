"""Say who deposed healthy leaders in a cluster in which no node failed."""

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


class Unstable(NamedTuple):
    """The trials of a section that had spurious elections."""

    title: str
    section: Section
    trials: pd.DataFrame

    @property
    def names(self) -> list[str]:
        return list(self.trials["algorithm"].unique())


def describe_spurious_elections(book: Results) -> Iterator[str]:
    """Name the section in which most algorithms had some, and then any that adds an algorithm."""

    def order(it: Unstable) -> tuple[bool, int, int]:
        # A fault of the links must not take the blame for what also happens without one
        return bool(it.section.conditions.spec.link_faults), -len(it.names), -len(it.trials)

    found = [*_list_unstable(book.main), *_list_unstable(book.simulation, " (simulated)")]
    named = set[str]()
    for it in sorted(found, key=order):
        if not named.issuperset(it.names):
            named.update(it.names)
            yield f"{it.title}: {_count_trials(book, it)}. {_describe_worst(book, it)}."


def _list_unstable(part: Results, remark: str = "") -> Iterator[Unstable]:
    for section in list_idle_sections(part):
        trials = part.valid
        is_own = (trials["fault"] == section.conditions.name) & (trials["n"] == section.n)
        title = f"{capitalize_title(section.short_title)}, {pluralize(section.n, 'node')}{remark}"
        yield Unstable(title, section, trials[is_own & (trials["spurious_elections"] > 0)])


def _count_trials(book: Results, unstable: Unstable) -> str:
    who = name_some([book.variant(name).label for name in unstable.names])
    total = pluralize(sum(unstable.section.endings[it].trials for it in unstable.names), "trial")
    return f"{who} had spurious elections in {len(unstable.trials):,} of {total}"


def _describe_worst(book: Results, unstable: Unstable) -> str:
    """Give the most spurious elections of a trial, and the downtime of that trial."""
    worst = unstable.trials.sort_values(["spurious_elections", "downtime_s"]).iloc[-1]
    name = worst["algorithm"]
    whose = f" ({book.variant(name).label})" if len(unstable.names) > 1 else ""
    text = f"The worst trial{whose} had {int(worst['spurious_elections']):,}"
    downtime = worst["downtime_s"]
    if math.isinf(downtime):
        return f"{text}, and ended without a leader"
    if math.isnan(downtime):  # a guard stopped it
        return text
    length = format_length(downtime, unstable.section.endings[name].has_slow_links)
    text += f", and {length} of downtime"
    if "observe" in unstable.section.conditions.spec.names:
        return text
    return f"{text}, including the first election"
