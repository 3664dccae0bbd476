"""Answer "is mine better?": divide each cost of an algorithm by that of a reference.

`data/ratio.py` has the statistics. This module chooses the pairs and their trials, and withholds
a verdict that would mislead. `ratio_grids.py` and `plots/ratios.py` only show the result.
"""

import math
from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import NamedTuple

from algorithms import ALGORITHMS
from bench.report.data.grouping import is_graph
from bench.report.data.measures import (
    COMPARED_MESSAGES,
    IDLE_MESSAGES,
    MESSAGES,
    SUCCEEDED,
    Measure,
)
from bench.report.data.ratio import Ratio, Standing, estimate_ratio
from bench.report.data.results import Results, once
from bench.report.data.statistic import MEAN, MIN_INTERVAL_TRIALS, Sample
from bench.report.table.captions import SYMPTOMS
from bench.report.table.cells import Cell, list_cells
from bench.report.table.entries import IDLE_HEAD, NO_VALUE
from bench.report.table.outcomes import Symptom
from bench.report.table.pattern_cells import is_fault
from bench.report.table.sections import UNRANKED, Column, Section, list_sections, order_algorithms
from bench.runs.options.reference import check_reference, select_reference
from bench.trial.format_names_and_units import capitalize_title
from bench.trial.parameter_units import split_parameters

TOO_FEW = "too few trials"
# In place of `better` and `worse`, since whoever fails more often is never better
FAILS_MORE = "but fails more"
FAILS_LESS = "but fails less"
MAX_DECIMALS = 9  # beyond them, a ratio has only the rounding errors of its sums


class Side(NamedTuple):
    """One cost of one algorithm."""

    cell: Cell
    sample: Sample | None  # of the trials that may be averaged, if any has the measure

    @property
    def mean(self) -> float:
        """Return the mean; without one, infinity if a trial stayed leaderless, or else NaN."""
        if self.sample:
            return float(self.sample.values.mean())
        return math.inf if self.cell.most == math.inf else math.nan

    @property
    def nonzero_trials(self) -> int:
        return int((self.sample.values > 0).sum()) if self.sample else 0

    @property
    def text(self) -> str:
        if math.isnan(self.mean):
            return "no mean" if self.cell.has_failed else "none"
        if math.isinf(self.mean):
            return "endless"
        value = self.cell._replace(statistic=MEAN).format_value(self.mean)
        return f"{value} ms" if self.cell.measure.is_time else value


class Cost(NamedTuple):
    """One measure of an algorithm beside that of its reference, under equal conditions."""

    own: Side
    other: Side
    ratio: Ratio
    verdict: str  # a `Standing`, or why there is none; empty without a ratio

    @property
    def is_clear(self) -> bool:
        """Return whether one of the two is better."""
        return self.verdict in (Standing.BETTER, Standing.WORSE)

    def format_numbers(self) -> tuple[str, str]:
        """Format the ratio and its interval, which may be empty. Without a ratio, both means."""
        if not math.isnan(self.ratio.value):
            return format_ratio(self.ratio)
        if math.isnan(self.own.mean) and math.isnan(self.other.mean):
            return NO_VALUE, ""
        return f"{self.own.text} vs {self.other.text}", ""

    @property
    def text(self) -> str:
        value, interval = self.format_numbers()
        return " ".join(filter(None, [value, interval and f"({interval})", self.verdict]))


class RatioRow(NamedTuple):
    """The costs of a pair under some conditions, at one size."""

    title: str  # of the conditions
    section: Section
    time: Cost | None  # an idle cluster has none
    traffic: Cost
    failures: list[str]  # of both algorithms

    @property
    def costs(self) -> tuple[Cost | None, Cost]:
        return self.time, self.traffic

    @property
    def is_wrong(self) -> bool:
        """Return whether a trial had split brain, or failed although it had a majority."""
        return any(ending.is_wrong for ending in self.section.endings.values())


class Pair(NamedTuple):
    """An algorithm and its reference, under all conditions in which both ran."""

    results: Results  # with only these two
    labels: tuple[str, str]
    heads: tuple[str, str]  # the names of the costs of its rows
    rows: list[RatioRow]  # by their conditions, and then by ascending size

    @property
    def title(self) -> str:
        return " / ".join(self.labels)

    @property
    def groups(self) -> dict[str, list[RatioRow]]:
        """Return the rows of each size, by the title of their conditions."""
        groups = dict[str, list[RatioRow]]()
        for row in self.rows:
            groups.setdefault(row.title, []).append(row)
        return groups


def format_ratio(ratio: Ratio) -> tuple[str, str]:
    """Format a ratio and its interval, with so many digits that they give its verdict, too."""
    smallest = ratio.low if ratio.has_interval else ratio.value
    magnitude = math.floor(math.log10(smallest))
    decimals = max(0, 2 - magnitude) if magnitude >= 0 else 1 - magnitude
    while decimals < MAX_DECIMALS and _round(ratio, decimals).standing != ratio.standing:
        decimals += 1
    value, low, high = (f"{it:,.{decimals}f}" for it in ratio)
    return value, f"{low} to {high}" if ratio.low < ratio.high else ""


def _round(ratio: Ratio, decimals: int) -> Ratio:
    return Ratio._make(round(it, decimals) for it in ratio)


# -- the pairs -----------------------------------------------------------------------------------


def with_reference(results: Results, word: str | None) -> Results:
    """Return a run with another reference than it has stored, if a word is given.

    Raises:
        BadInputError: if the word names none of its algorithms.
    """
    if word is None:
        return results
    setups = [(it.algorithm, it.parameters) for it in results.textbook.variants.values()]
    check_reference(word, setups, results.metadata.labels)
    return replace(results, manifest=results.manifest | {"reference": word})


@once
def list_pairs(book: Results) -> list[Pair]:
    """List the pairs among the algorithms of a run; none if it has no reference."""
    # Only a reference outside the overview is compared with the further algorithms of `make bench`
    names, references = _choose_sides(book.main)
    if book.metadata.reference and not references:
        names, references = _choose_sides(book)
    pairs = []
    for name in names:
        pairs += [_make_pair(book, name, it) for it in _match_settings(book, name, references)]
    return [pair for pair in pairs if pair.rows]


def select_paired(pairs: Sequence[Pair]) -> Results:
    """Return the trials that are behind the ratios of some pairs."""
    keys = {key for pair in pairs for row in pair.rows for key in row.section.keys}
    return pairs[0].results.whole.select_cells(keys)


def _choose_sides(results: Results) -> tuple[list[str], list[str]]:
    """Return the variants that are compared, and those of their reference."""
    variants = {name: results.variant(name) for name in order_algorithms(results)}
    if word := results.metadata.reference:
        setups = {name: (it.algorithm, it.parameters) for name, it in variants.items()}
        found = select_reference(word, setups.values(), results.metadata.labels)
        references = [name for name in variants if setups[name] in found]
        return [name for name in variants if name not in references], references
    algorithms = list(dict.fromkeys(it.algorithm for it in variants.values()))
    users = [it for it in algorithms if it not in ALGORITHMS]
    built_in = [it for it in algorithms if it in ALGORITHMS]
    if len(users) != 1 or not built_in:
        return [], []
    names = [name for name, it in variants.items() if it.algorithm == users[0]]
    return names, [name for name, it in variants.items() if it.algorithm == built_in[0]]


def _match_settings(results: Results, name: str, references: list[str]) -> list[str]:
    """Keep the references with the parameters of a variant, if a sweep gave both the same ones."""
    own = split_parameters(results.variant(name).parameters)

    def count_differences(reference: str) -> int:
        other = split_parameters(results.variant(reference).parameters)
        return sum(own[key] != other[key] for key in own.keys() & other.keys())

    fewest = min(map(count_differences, references), default=0)
    return [it for it in references if count_differences(it) == fewest]


def _make_pair(results: Results, name: str, reference: str) -> Pair:
    both = results.select(results.trials["algorithm"].isin([name, reference]))
    shared = [it for it in list_sections(both) if _has_equal_conditions(both, it)]
    # A simulation beside real processes adds only the faults that those lack
    sections = [it for it in shared if it.conditions.name in results.main.faults]
    measured = {it.conditions.fault for it in sections}
    sections += [it for it in shared if it.conditions.fault not in measured]
    is_older = both.trials["all_messages"].isna().all()
    traffic = MESSAGES if is_older else COMPARED_MESSAGES
    rows = [
        _make_row(both, title, section, (name, reference), traffic)
        for title, section in zip(_list_titles(sections), sections, strict=True)
    ]
    time = "downtime" if results.has_downtime else "latency or failover"
    labels = results.variant(name).label, results.variant(reference).label
    return Pair(both, labels, (time, traffic.name.lower()), rows)


def _has_equal_conditions(both: Results, section: Section) -> bool:
    """Return whether both ran in a section, and alike: merged runs may give each other options."""
    if len(section.keys) != 2:
        return False
    firsts = both.trials.iloc[[both.cell_rows[key][0] for key in section.keys]]
    graphs = set(firsts.loc[is_graph(firsts["topology"]), "topology"])
    return len(graphs) < 2 and firsts["dead"].nunique() == firsts["option_delta"].nunique() == 1


def _list_titles(sections: list[Section]) -> Iterator[str]:
    """Yield the title of each section's conditions: a short one, unless others share that."""
    uses = Counter((section.short_title, section.n) for section in sections)
    shared = {title for (title, _), count in uses.items() if count > 1}
    for section in sections:
        title = section.title if section.short_title in shared else section.short_title
        unit = f", {IDLE_HEAD}" if section.conditions.spec.only_watches else ""
        yield capitalize_title(title) + unit


# -- the rows ------------------------------------------------------------------------------------


def _make_row(
    both: Results, title: str, section: Section, names: tuple[str, str], traffic: Measure
) -> RatioRow:
    def list_means(measure: Measure) -> Column:
        cells = list_cells(both, measure, MEAN)
        return {key.algorithm: cells[key] for key in section.keys}

    own, other = names
    successes = list_means(SUCCEEDED)
    lead = successes[own].value - successes[other].value

    def compare(column: Column) -> Cost:
        return _compare(_make_side(column[own]), _make_side(column[other]), lead)

    fault = section.conditions.spec
    has_time = is_fault(fault) or not fault.only_watches
    return RatioRow(
        title,
        section,
        time=compare(section.columns[section.time]) if has_time else None,
        traffic=compare(list_means(IDLE_MESSAGES if fault.only_watches else traffic)),
        failures=[text for name in names for text in _list_failures(both, section, name)],
    )


def _make_side(cell: Cell) -> Side:
    """Leave out the trials that failed, which the downtime would count."""
    sample = cell.sample
    if sample is None or not (kept := sample.read("finished")).any():
        return Side(cell, None)
    return Side(cell, sample._replace(values=sample.values[kept], rows=sample.rows[kept]))


def _compare(own: Side, other: Side, lead: float) -> Cost:
    """Judge one cost. `lead` is positive if the algorithm succeeds more often than the other."""
    ratio = estimate_ratio(other.sample, own.sample) if own.sample and other.sample else Ratio()
    # If one trial has all of both downtimes, the pairs agree, and the interval is falsely narrow
    if min(own.nonzero_trials, other.nonzero_trials) < MIN_INTERVAL_TRIALS:
        ratio = Ratio(ratio.value)
    ratio = _round(ratio, MAX_DECIMALS)
    caveats = [it.cell.caveat for it in (own, other) if it.cell.caveat in UNRANKED]
    verdict: str = ratio.standing
    if math.isnan(ratio.value):
        verdict = ""
    elif not ratio.has_interval:
        verdict = TOO_FEW
    elif ratio.standing is Standing.BETTER and lead < 0:
        verdict = FAILS_MORE
    elif ratio.standing is Standing.WORSE and lead > 0:
        verdict = FAILS_LESS
    elif caveats:
        verdict, _, _ = caveats[0].value.partition(",")
    return Cost(own, other, ratio, verdict)


def _list_failures(results: Results, section: Section, name: str) -> Iterator[str]:
    """Yield how many trials of an algorithm a ratio leaves out, or counts despite a symptom."""
    ending = section.endings[name]
    label = results.variant(name).label
    if failed := ending.trials - ending.elected:
        yield f"{label}: {ending.format_share(failed)} failed"
    for symptom in (*SYMPTOMS, Symptom.SPURIOUS_ELECTION):
        if count := ending.count_trials(symptom):
            yield f"{label}: {symptom.value} in {ending.format_share(count)}"
