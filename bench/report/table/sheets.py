"""Assemble the table of a run: for each size a scorecard, a matrix of failures, and findings."""

from collections.abc import Iterator, Sequence
from typing import NamedTuple

import pandas as pd

from bench._support.plural import pluralize
from bench.report.data.grouping import trial_conditions
from bench.report.data.results import Results
from bench.report.narrative.run_metadata import (
    format_delta,
    list_unlabelled_parameters,
    list_unusual_options,
)
from bench.report.table.findings import Finding, list_caveats, list_findings
from bench.report.table.growth import describe_growth
from bench.report.table.measures import MESSAGES
from bench.report.table.outcomes import MEANINGS, Outcome
from bench.report.table.sections import Section, list_sections, order_algorithms
from bench.report.table.setups import Setup, Stage
from bench.trial.format_names_and_units import (
    ENGINE_LABELS,
    format_count,
    format_range,
    format_setting,
    format_trial_counts,
    join_names,
)
from bench.trial.loader.labels import list_needs
from bench.trial.network.latency import choose_delta
from bench.trial.network.topology import GRAPHS

RESTART_MARK = "↻"
RESTART_NOTE = (
    f"{RESTART_MARK} Survives a fault only because the suite restarts its election at each new "
    "suspicion."
)
MAX_LISTED = 3  # setups that a sheet names as left out
MAX_DETECTORS = 3  # that the conditions name


class Sheet(NamedTuple):
    """What a report says about one size."""

    results: Results
    n: int
    sections: list[Section]
    growth: dict[tuple[Setup, str], str]  # of the messages, by setup and algorithm
    findings: list[Finding]
    conditions: str  # that all sections share; each title has the others
    left_out: list[str]  # what the run has besides

    @property
    def scorecard(self) -> list[Section]:
        return [section for section in self.sections if section.is_scored]

    @property
    def patterns(self) -> list[Section]:
        """Return the failure patterns that the scorecard does not show."""
        return [section for section in self.sections if not section.is_scored]

    def list_algorithms(self, sections: Sequence[Section]) -> list[str]:
        """List the algorithms that ran in some sections."""
        ran = {name for section in sections for name in section.endings}
        return [name for name in order_algorithms(self.results) if name in ran]

    def label(self, name: str) -> str:
        return self.results.variant(name).label

    def list_needs(self, name: str) -> list[str]:
        """List what an algorithm assumes, as far as the run recorded it."""
        variant = self.results.variant(name)
        if known := variant.built_in:
            return list_needs(known.model)
        return self.results.metadata.needs.get(variant.algorithm, [])

    def is_restarted(self, name: str) -> bool:
        """Return whether an algorithm survives a fault only because the suite runs it again."""
        return self.results.is_one_shot(name)

    def label_under_faults(self, name: str) -> str:
        """Return the label of an algorithm, with a mark if it `is_restarted`."""
        return self.label(name) + (RESTART_MARK if self.is_restarted(name) else "")

    def list_growth(self, section: Section) -> dict[str, str]:
        """Return how the messages of a section grow with n, by algorithm, where that is known."""
        names = [name for name, cell in section.columns[MESSAGES].items() if not cell.caveat]
        orders = {name: self.growth.get((section.setup, name), "") for name in names}
        return {name: order for name, order in orders.items() if order}

    def list_caveats(self, sections: Sequence[Section], is_matrix: bool = False) -> list[str]:
        """Explain the marks in the cells that some sections show; a matrix has only their times."""
        columns = []
        for section in sections:
            shown = section.scored if section.is_scored and not is_matrix else [section.time]
            columns += [section.columns[measure] for measure in shown]
        return list_caveats(self.results, columns)

    def list_outcomes(self, sections: Sequence[Section]) -> dict[Outcome, str]:
        """Return the outcomes that occur in some sections, with their meanings."""
        seen = {outcome for section in sections for outcome in section.outcomes}
        return {outcome: meaning for outcome, meaning in MEANINGS.items() if outcome in seen}


def list_sheets(results: Results) -> list[Sheet]:
    """Return a sheet for each size of some algorithms' trials, ascending."""
    sections = list_sections(results)
    # An idle cluster has a plot of its own
    elections = [section for section in sections if section.setup.stage is not Stage.IDLE]
    shown = elections or sections
    growth = _list_growth(results, shown)
    sheets = []
    for n in sorted({section.n for section in shown}):
        own = [section for section in shown if section.n == n]
        sheet = Sheet(
            results=results,
            n=n,
            sections=own,
            growth=growth,
            findings=list_findings(results, own),
            conditions=describe_conditions(results, own),
            left_out=list(_list_left_out(sections, own)),
        )
        sheets.append(sheet)
    return sheets


def default_sheet(sheets: Sequence[Sheet]) -> Sheet:
    """Return the sheet with the most cells; of several, the one with the most nodes."""

    def extent(sheet: Sheet) -> tuple[int, int]:
        cells = sum(len(section.endings) for section in sheet.sections)
        return cells, sheet.n

    return max(sheets, key=extent)


def _list_growth(results: Results, sections: Sequence[Section]) -> dict[tuple[Setup, str], str]:
    """Describe the growth of the messages where theorems count them: without heartbeats."""
    growth = {}
    for setup in {section.setup for section in sections if section.is_scored}:
        if setup.election.beats and not setup.is_first:
            continue
        own = results.finished["fault"] == setup.name
        counts = results.finished.loc[own, ["algorithm", "n", "dead", "messages"]]
        for name, trials in counts.groupby("algorithm"):
            variant = results.variant(str(name))
            growth[setup, str(name)] = describe_growth(variant, setup, trials)
    return growth


def _list_left_out(sections: Sequence[Section], shown: Sequence[Section]) -> Iterator[str]:
    """Yield the sizes, the setups and the failures of a run that some of its sections lack."""
    shown_sizes = {section.n for section in shown}
    other_sizes = {section.n for section in sections} - shown_sizes
    if other_sizes:
        yield f"{join_names(map(format_count, sorted(other_sizes)))} nodes"

    shown_setups = {section.setup for section in shown}
    other_setups = [section.setup for section in sections if section.setup not in shown_setups]
    titles = dict.fromkeys(setup.title for setup in other_setups)  # each once
    if len(titles) > MAX_LISTED:
        yield pluralize(len(titles), "other setup")
    else:
        yield from titles

    # The choice of a size must not hide a failure
    for outcome in (Outcome.SPLIT_BRAIN, Outcome.NO_LEADER):
        affected = [section for section in sections if outcome in section.outcomes]
        is_shown = any(outcome in section.outcomes for section in shown)
        if affected and not is_shown:
            yield f"{outcome.value} among {affected[0].n:,} nodes ({affected[0].setup.title})"


def describe_conditions(
    results: Results,
    sections: Sequence[Section],
    statistic: str = "Medians",
    counts: Sequence[int] = (),
) -> str:
    """Say where the trials of some sections ran, with which ids, links and failure detector.

    `counts` are the trials behind each value, if they are not those of the messages.
    """
    trials = results.trials
    is_shown = trials["fault"].isin([section.setup.name for section in sections])
    trials = trials[is_shown & trials["n"].isin([section.n for section in sections])]
    conditions = trial_conditions(trials, results.metadata)
    cells = [cell for section in sections for cell in section.columns[MESSAGES].values()]
    counts = [*filter(None, counts or (cell.trials for cell in cells))] or [0]
    if trials["real"].all():  # they have their own ids, links and failure detectors
        return f"{statistic} of {format_trial_counts(counts)} of real systems."
    engines = join_names(ENGINE_LABELS[engine] for engine in sorted(set(trials["engine"])))
    parts = [f"{statistic} of {format_trial_counts(counts)} {engines}"]
    parts += _describe_shared(conditions, results)
    parts += list_unusual_options(results, trials)
    parts += list_unlabelled_parameters(results, trials)
    if delta := format_delta(trials):
        parts.append(f"timeouts are multiples of {delta}")
    detectors = _list_detectors(sections)
    if len(detectors) > MAX_DETECTORS:
        parts.append(f"faults are detected with {len(detectors)} different timings")
    elif detectors:
        parts.append(f"faults are detected by {', or '.join(sorted(detectors))}")
    return f"{'; '.join(parts)}."


def _list_detectors(sections: Sequence[Section]) -> set[str]:
    """Return how the nodes of some sections detect faults; a first election has none to detect."""
    detectors = set[str]()
    for section in sections:
        if not section.setup.is_first:
            detectors.update(cell.detector for cell in section.columns[MESSAGES].values())
    return detectors


def _list_default_delays(conditions: pd.DataFrame, trials: pd.DataFrame) -> set[str]:
    """Describe the link delays of simulated trials that were given none."""
    # With simulated cores, a hop takes only its CPU time
    has_cores = conditions["cores"] != ""
    delays = {"0"} if has_cores.any() else set()
    bounds = trials.loc[conditions.index[~has_cores], "delta_s"]
    # A `delay` fault raises an automatic δ, but not the delay to which it adds
    bounds = bounds.mask(conditions["delta"] == "auto", bounds.clip(upper=choose_delta("")))
    if len(bounds):
        delays.add(f"up to {format_range(bounds, format_setting)} ms")
    return delays


def _describe_shared(conditions: pd.DataFrame, results: Results) -> Iterator[str]:
    """Yield the conditions that have the same value in all trials."""
    shared = conditions.iloc[0][conditions.nunique() == 1]
    is_shown = results.trials.index.to_series().isin(conditions.index)
    if "ids" in shared:
        yield "random ids" if shared["ids"] == "random" else f"ids {shared['ids']}"
    if shared.get("latency"):
        yield f"link delay {shared['latency']}"
    elif results.simulated and "latency" in shared:
        delays = _list_default_delays(conditions, results.trials)
        yield f"link delay {' or '.join(sorted(delays))}"
    elif delay := results.select(is_shown).link_delay:
        exceptions = "" if results.is_delayed[is_shown].all() else " unless a title says otherwise"
        yield f"link delay {delay}{exceptions}"
    elif not results.simulated and not results.spans_hosts:
        yield "links are pipes"
    if shared.get("dead"):
        yield f"dead from the start: {shared['dead']}"
    if shared.get("cores"):
        yield f"cores {shared['cores']}"
    elif results.simulated and "cores" in shared:
        yield "no CPU time"
    graphs = conditions.loc[conditions["topology"].isin(GRAPHS), "topology"].unique()
    if len(graphs) == 1:
        yield f"graph {graphs[0]}"
