"""Say who had spurious elections, for the opening line on stability."""

import math
from collections.abc import Iterator
from typing import NamedTuple

from bench._support.plural import pluralize
from bench.report.data.results import Results
from bench.report.table.outcomes import BEFORE_FAULT, Cases, Symptom, format_length
from bench.report.table.overview import Overview
from bench.report.table.pattern_cells import is_fault
from bench.report.table.patterns import count_other_patterns
from bench.report.table.sections import Section, list_sections
from bench.trial.format_names_and_units import capitalize_title, name_some

WHAT_COUNTS = "An election counts if it ends a healthy leader’s term, even if that node wins again."
SPURIOUS = Symptom.SPURIOUS_ELECTION


class Unstable(NamedTuple):
    """A section that had spurious elections."""

    title: str
    section: Section
    cases: dict[str, Cases]  # by algorithm

    @property
    def most(self) -> tuple[float, str]:
        """Return the most of them in one trial, and its algorithm."""
        return max((it.most_elections, name) for name, it in self.cases.items())

    @property
    def longest(self) -> tuple[float, str]:
        """Return the longest downtime (s), and its algorithm; -1 s if no trial has one."""
        timed = [(it.longest_s, name) for name, it in self.cases.items() if it.longest_s >= 0]
        return max(timed, default=(-1.0, ""))

    @property
    def is_plain(self) -> bool:
        """Return whether nothing but a crash of the leader gives a reason for an election."""
        fault = self.section.conditions.spec
        return fault.is_leader_crash or not is_fault(fault)


def describe_spurious_elections(overview: Overview) -> Iterator[str]:
    """Name the sections with the most of them, with the longest downtime, or another algorithm."""
    book = overview.book
    found = [*_list_unstable(book.main), *_list_unstable(book.simulation, " (simulated)")]
    uncited = {it.section.conditions.name for it in found}  # several sizes count once
    if overview.is_digest:  # which leaves the failure patterns to "All cells"
        found = [it for it in found if it.is_plain or it.section.conditions.spec.only_watches]
    if not found:
        return
    worst = {
        ("most", max(it.most for it in found)[0]),
        ("longest", max(it.longest for it in found)[0]),
    }
    named = set[object]()
    # A fault must not take the blame for what also happens without one
    for it in sorted(found, key=lambda it: (not it.is_plain, -it.most[0])):
        facts = {*it.cases, *worst.intersection([("most", it.most[0]), ("longest", it.longest[0])])}
        if facts - named:
            named |= facts
            uncited.discard(it.section.conditions.name)
            yield f"{it.title}: {_describe(book, it)}."
    if uncited:
        yield f"Spurious elections also occurred under {count_other_patterns(len(uncited))}."
    yield WHAT_COUNTS
    if any("random-pauses" in it.section.conditions.spec.names for it in found):
        yield "Under random-pauses, a leader that was only paused counts as healthy."


def _list_unstable(part: Results, remark: str = "") -> Iterator[Unstable]:
    for section in list_sections(part):
        endings = section.endings.items()
        cases = {name: it.symptoms[SPURIOUS] for name, it in endings if SPURIOUS in it.symptoms}
        if cases:
            is_blamed = any(it.blamed for it in cases.values())
            when = capitalize_title(section.short_title if is_blamed else BEFORE_FAULT)
            yield Unstable(f"{when}, {pluralize(section.n, 'node')}{remark}", section, cases)


def _describe(book: Results, unstable: Unstable) -> str:
    """Count the trials, and give the most elections and the longest downtime that is theirs."""
    labels = {name: book.variant(name).label for name in unstable.cases}
    owners = {name: f" ({label})" if len(labels) > 1 else "" for name, label in labels.items()}
    endings = unstable.section.endings

    def count(*names: str) -> str:
        affected = sum(len(unstable.cases[name].numbers) for name in names)
        return f"{affected:,} of {pluralize(sum(endings[it].trials for it in names), 'trial')}"

    # One count for all would let the worst algorithm look like the others
    worst = max(labels, key=lambda it: len(unstable.cases[it].numbers) / endings[it].trials)
    text = f"{labels[worst]} had spurious elections in {count(worst)}"
    if others := [name for name in labels if name != worst]:
        text += f", and {name_some([labels[it] for it in others])} in {count(*others)}"
    most, name = unstable.most
    text += f". The most in one trial was {int(most):,}{owners[name]}"
    downtime, name = unstable.longest
    if not name:
        return text
    if math.isinf(downtime):
        return f"{text}, and a trial{owners[name]} ended without a leader"
    length = format_length(downtime, endings[name].has_slow_links)
    text += f", and the longest downtime {length}{owners[name]}"
    has_fault = unstable.section.conditions.spec.node_faults
    return text if has_fault else f"{text}, including the first election"
