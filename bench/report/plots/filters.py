"""Select the trials of a figure from a whole run, by their conditions and never by a label."""

import pandas as pd

from bench.report.data import figure_subsets as subsets
from bench.report.data.axes import find_axes
from bench.report.data.conditions import Conditions, Stage, choose_plainest
from bench.report.data.grouping import CELL_COLUMNS
from bench.report.data.measures import DOWNTIME, FAILOVER
from bench.report.data.results import Results, once
from bench.report.data.statistic import P99
from bench.report.data.winners import select_one_graph
from bench.report.plots.figure_spec import Filter
from bench.report.table.by_axis import Panel
from bench.report.table.explained import list_explained, select_cells, select_median_trials
from bench.report.table.overview import make_overview
from bench.report.table.patterns import make_pattern_chart
from bench.report.table.questions import MAX_SIZE_ROWS, list_size_rows
from bench.trial.fault_log import has_ending

PLAIN_CRASHES = {"leader-crash", "crash"}
SIDE_BY_SIDE = 2  # faults or sizes
# What a simulated trial must share with a measured one to stand for it
SAME_CONDITIONS = ["algorithm", "n", "fault_spec", "detector", "link_delay", "delta_s", "starts"]

# -- filters -------------------------------------------------------------------------------------


@once
def elections(run: Results) -> Results:
    """Select the faults of the plots by size: usually no fault and a leader crash."""
    return subsets.select_by_size(run.textbook.plotted)


@once
def elections_of_all_detectors(run: Results) -> Results:
    plotted = run.textbook.plotted
    return plotted.select(plotted.trials["fault_spec"].isin(elections(run).trials["fault_spec"]))


def undelayed_elections(run: Results) -> Results:
    """Select them on bare pipes if the run has that, since a link delay costs CPU time."""
    bare = run.textbook.bare_pipes
    return elections(run) if bare.trials.empty else subsets.select_by_size(bare)


@once
def other_crashes(run: Results) -> Results:
    """Select the leader crashes that ran at several sizes, and are not among those elections."""
    plotted = run.textbook.plotted
    crashes = _under(plotted, choose_plainest(plotted.list_conditions(), Stage.LEADER_CRASH))
    trials = crashes.trials
    is_shown = trials.index.isin(elections_of_all_detectors(run).trials.index)
    return crashes.select((trials.groupby("fault")["n"].transform("nunique") > 1) & ~is_shown)


@once
def patterns_at_several_sizes(run: Results) -> Results:
    """Select a sweep of sizes under several faults, each of which gets a row of plots."""
    part = subsets.select_named_sizes(run.textbook.plotted) or run.textbook.plotted
    sections = [row.sections[0] for row in list_size_rows(part)]
    if len({section.conditions.fault for section in sections}) < 2:
        return _nothing(run)
    # A digest has room for first elections and a crash in its fewer panels
    overview = make_overview(run.textbook)
    if overview and overview.is_digest and all(section.is_scored for section in sections):
        return _nothing(run)
    return part


def many_patterns_at_several_sizes(run: Results) -> Results:
    part = patterns_at_several_sizes(run)
    return part if len(list_size_rows(part)) > MAX_SIZE_ROWS else _nothing(run)


@once
def patterns(run: Results) -> Results:
    """Select the failure patterns: every fault that the theorems do not cover."""
    return subsets.select_failure_patterns(run.textbook.plotted)


def all_if_any_fails(run: Results) -> Results:
    """Select all trials of algorithms, if a fault ran or an election failed."""
    chart = make_pattern_chart(run.textbook)
    return run.textbook if chart and chart.is_drawn else _nothing(run)


def one_fault(run: Results) -> Results:
    """Select a leader crash or else another fault, at the size of the overview."""
    return at_table_size(_select_downtimes)(run)


def one_fault_at_small_sizes(run: Results) -> Results:
    trials = _select_downtimes(run).trials
    sizes = sorted(trials["n"].unique())[:SIDE_BY_SIDE]
    return _add_simulated(run.textbook, trials[trials["n"].isin(sizes)])


def failovers(run: Results) -> Results:
    """Select two faults that replaced a leader, at the size with the most such cells."""
    plotted = run.textbook.plotted
    trials = plotted.trials
    cells = plotted.finished.dropna(subset=FAILOVER.column).drop_duplicates(CELL_COLUMNS)
    n = cells["n"].mode().max()
    faults = cells.loc[cells["n"] == n, "fault"]
    part = plotted.select((trials["n"] == n) & trials["fault"].isin(faults))
    return _under(part, _choose_faults(part))


def explained_times(run: Results) -> Results:
    """Select the first election and the leader crash, where the run has events of them."""
    return select_cells(run.textbook, list_explained(run.textbook, True), needs_events=True)


def explained_counts(run: Results) -> Results:
    return select_cells(run.textbook, list_explained(run.textbook, False), needs_events=False)


def other_explained_times(run: Results) -> Results:
    """Select the faults with stored events that the open page does not explain."""
    book = run.textbook
    shown = [it.name for it in list_explained(book, True)]
    others = [it for it in book.plotted.list_conditions() if it.name not in shown]
    return select_cells(book, (it for it in others if not it.is_first), needs_events=True)


def median_trials(run: Results) -> Results:
    """Select the stored median trial of each algorithm under two faults, eventful ones first."""
    book = run.textbook
    logged = select_cells(book, book.plotted.list_conditions(), needs_events=True)
    eventful = _under(logged, _list_eventful(logged))
    part = logged if eventful.trials.empty else eventful
    chosen = _choose_faults(part) or part.list_conditions()[:1]
    return select_median_trials(_under(part, chosen))


def one_graph(run: Results) -> Results:
    return select_one_graph(run.textbook.plotted)


def link_delays(run: Results) -> Results:
    return subsets.select_delayed(run.textbook.plotted)


def projected(run: Results) -> Results:
    return subsets.select_projected(run.textbook.plotted)


def idle(run: Results) -> Results:
    """Select whole cells, so that `has_all_algorithms` can still reach the rest of the run."""
    plotted = run.textbook.plotted
    measured = pd.MultiIndex.from_frame(subsets.select_idle(plotted).trials[CELL_COLUMNS])
    is_kept = pd.MultiIndex.from_frame(plotted.trials[CELL_COLUMNS]).isin(measured)
    return plotted.select(pd.Series(is_kept, plotted.trials.index))


def idle_alone(run: Results) -> Results:
    """Select the idle traffic if the run asks for nothing else, at several sizes."""
    part = idle(run)
    has_sizes = part.trials["n"].nunique() > 1
    return part if has_sizes and _only_watches(run.textbook.plotted) else _nothing(run)


def cuts(run: Results) -> Results:
    return run.cuts


def systems(run: Results) -> Results:
    """Select the real systems at their usual settings; if none of those finished, at all."""
    trials = run.systems.trials
    is_usual = trials["parameters"] == ""
    has_usual = trials["finished"][is_usual].any()
    return subsets.name_settings(run.systems.select(is_usual) if has_usual else run.systems)


def simulated_elections(run: Results) -> Results:
    """Select the simulated trials besides a sweep of the loss, or that sweep if it is all."""
    others = subsets.select_other_simulated(run.textbook)
    return subsets.select_by_size(run.textbook.simulation if others.trials.empty else others)


def simulated_patterns(run: Results) -> Results:
    return subsets.select_failure_patterns(run.textbook.simulation)


def simulated_loss(run: Results) -> Results:
    return subsets.select_simulated_loss(run.textbook)


# -- filters of a filter -------------------------------------------------------------------------


def largest(select: Filter) -> Filter:
    """Keep each fault at the largest size at which most algorithms finished."""
    return lambda run: _keep_largest(select(run))


def at_table_size(select: Filter) -> Filter:
    """Keep the size of the overview, or the largest if no trial has that."""

    def keep(run: Results) -> Results:
        part = select(run)
        sizes = part.trials["n"]
        overview = make_overview(run.textbook)
        if overview and overview.sheet.n in sizes.to_numpy():
            return part.select(sizes == overview.sheet.n)
        return part.select(sizes == sizes.max())

    return keep


def first_fault(select: Filter) -> Filter:
    """Keep the first fault under which a trial finished."""

    def keep(run: Results) -> Results:
        part = select(run)
        return _under(part, [*map(part.conditions, part.ran[:1])])

    return keep


def having(column: str, select: Filter) -> Filter:
    """Keep nothing unless a column is positive in some finished trial."""

    def keep(run: Results) -> Results:
        part = select(run)
        return part if (part.finished[column] > 0).any() else _nothing(run)

    return keep


# -- conditions for `when` -----------------------------------------------------------------------


def is_no_sweep_at_one_size(part: Results) -> bool:
    """Return whether a plot by size says more than that along the run's sweep."""
    return part.trials["n"].nunique() > 1 or not find_axes(part.whole.main).sweeps


def counts_elections(part: Results) -> bool:
    """Return whether its messages by size answer the run. Those of an idle cluster are a rate."""
    return is_no_sweep_at_one_size(part) and not _only_watches(part)


def is_whole_run(part: Results) -> bool:
    """Return whether the run has no other size and no other pattern."""
    return len(part.main.trials) == len(part.whole.main.trials)


def has_all_algorithms(part: Results) -> bool:
    """Return whether no algorithm is missing, which would look as if it had no such cost."""
    return len(part.algorithms) == len(part.whole.plotted.algorithms)


def has_eventful_fault(part: Results) -> bool:
    return bool(_list_eventful(part))


def lacks_downtime(part: Results) -> bool:
    """Return whether the rows are so old that the failover time must stand in."""
    return not part.has_downtime


def has_tail(part: Results) -> bool:
    return bool(part.finished.value_counts(CELL_COLUMNS).max() >= P99.min_trials)


# -- choices for `panels` ------------------------------------------------------------------------


def first_elections(panels: list[Panel]) -> list[Panel]:
    """Choose the first elections, or else the leader crashes, or else the first panel."""
    scored = _choose_scored(panels)
    return [panel for panel in scored if panel.sections[0].conditions.is_first] or scored


def times_of_all_initiators(panels: list[Panel]) -> list[Panel]:
    """Choose the times of first elections and leader crashes; with one initiator only if alone."""
    times = _choose_scored([panel for panel in panels if panel.measure.is_time])
    return [panel for panel in times if panel.sections[0].conditions.initiators != "one"] or times


# -- their parts ---------------------------------------------------------------------------------


def _only_watches(part: Results) -> bool:
    return all(it.spec.only_watches for it in part.list_conditions())


def _choose_scored(panels: list[Panel]) -> list[Panel]:
    return [panel for panel in panels if panel.sections[0].is_scored] or panels[:1]


def _list_eventful(part: Results) -> list[Conditions]:
    """List the faults besides plain crashes, of which the critical path says all."""
    ended = set(part.trials.loc[part.trials["fault_log"].map(has_ending).astype(bool), "fault"])
    faults = [it for it in part.list_conditions() if not it.is_first]
    return [it for it in faults if it.name in ended or not set(it.spec.names) <= PLAIN_CRASHES]


def _choose_faults(results: Results) -> list[Conditions]:
    """Choose a leader crash and a partition. Other faults of nodes stand in for a missing one."""
    listed = results.list_conditions()
    crashes = choose_plainest(listed, Stage.LEADER_CRASH)
    others = [it for it in listed if it.stage is Stage.OTHER_FAULT]
    others.sort(key=lambda it: (not it.spec.partitions, not it.spec.unseats_leader))
    return [*crashes[:1], *others, *crashes[1:]][:SIDE_BY_SIDE]


@once
def _select_downtimes(run: Results) -> Results:
    """Return the trials of the first of those faults, if any of them has a downtime."""
    plotted = run.textbook.plotted
    part = _under(plotted, _choose_faults(plotted)[:1])
    return part if part.valid[DOWNTIME.column].notna().any() else _nothing(run)


def _add_simulated(book: Results, trials: pd.DataFrame) -> Results:
    simulated = book.simulation.trials
    cells = pd.MultiIndex.from_frame(trials[SAME_CONDITIONS])
    is_alike = pd.MultiIndex.from_frame(simulated[SAME_CONDITIONS]).isin(cells)
    return _keep(book, trials, simulated[is_alike])


@once
def _keep_largest(part: Results) -> Results:
    """Keep whole cells, so that a figure can still mark those in which trials failed."""
    sizes = {fault: subsets.find_largest_size(part, fault) for fault in part.ran}
    return part.select(part.trials["n"] == part.trials["fault"].map(sizes))


def _under(results: Results, chosen: list[Conditions]) -> Results:
    return results.select(results.trials["fault"].isin([it.name for it in chosen]))


def _keep(results: Results, *parts: pd.DataFrame) -> Results:
    return results.select(results.trials["trial"].isin(pd.concat(it["trial"] for it in parts)))


@once
def _nothing(run: Results) -> Results:
    return run.select(run.trials["trial"] < 0)
