"""Plot a failover: how long each trial takes, who leads meanwhile, and whether it succeeds."""

from collections import defaultdict

import pandas as pd
from matplotlib.figure import Figure

from bench.report.data.conditions import Stage, choose_plainest
from bench.report.data.grouping import CELL_COLUMNS, mark_faults
from bench.report.data.measures import DOWNTIME, FAILOVER, MESSAGES, SUCCEEDED
from bench.report.data.results import Results
from bench.report.plots.drawing.page_figure import CAPTION, plot_table
from bench.report.plots.drawing.panel import MANY_DOTS, MAX_DOTS
from bench.report.plots.drawing.style import FOLDED, report_figure
from bench.report.plots.timeline import Strip, plot_timelines
from bench.report.table.by_axis import Panel, tabulate
from bench.runs.storage.reader import read_events, stored_events
from bench.trial.format_names_and_units import ENGINE_LABELS, join_names

MAX_FAULTS = 2  # which stand side by side

# -- which trials are shown ----------------------------------------------------------------------


def choose_faults(results: Results) -> list[str]:
    """Choose a leader crash and a partition. Other faults of nodes stand in for a missing one."""
    listed = results.list_conditions()
    crashes = choose_plainest(listed, Stage.LEADER_CRASH)
    others = [it for it in listed if it.stage is Stage.OTHER_FAULT]
    others.sort(key=lambda it: (not it.spec.partitions, not it.spec.unseats_leader))
    preferred = [*crashes[:1], *others, *crashes[1:]]
    return [it.name for it in preferred[:MAX_FAULTS]]


def select_crashes(results: Results, main: Results) -> Results:
    """Return the leader crashes that ran at several sizes, unless the `main` plots have them."""
    sizes = results.trials.groupby("fault")["n"].nunique()
    crashes = [it.name for it in choose_plainest(results.list_conditions(), Stage.LEADER_CRASH)]
    faults = [fault for fault in crashes if sizes[fault] > 1 and fault not in main.faults]
    return results.select(results.trials["fault"].isin(faults))


def select_failovers(results: Results) -> Results:
    """Return the trials of two faults that replaced a leader, at one size.

    As in the overview, that is the size with the most cells, and of several the largest.
    """
    trials = results.trials
    cells = results.finished.dropna(subset=FAILOVER.column).drop_duplicates(CELL_COLUMNS)
    n = cells["n"].mode().max()
    faults = cells.loc[cells["n"] == n, "fault"]
    part = results.select((trials["n"] == n) & trials["fault"].isin(faults))
    return part.select(part.trials["fault"].isin(choose_faults(part)))


def select_timelines(results: Results) -> Results:
    """Return a trial of each algorithm under two faults, at the size with the most stored faults.

    Of the trials of a cell whose events are stored, it is the one nearest to the median downtime.
    """
    trials = results.valid
    time = trials[DOWNTIME.column if results.has_downtime else FAILOVER.column].astype(float)
    medians = time.groupby([trials[key] for key in CELL_COLUMNS]).transform("median")
    distances = (time - medians).abs().mask(time == medians, 0.0)
    stored = trials.assign(distance=distances)[trials["trial"].isin(stored_events(results.folder))]
    nearest = stored.sort_values(["distance", "trial"]).drop_duplicates(CELL_COLUMNS)
    is_faulty = mark_faults(nearest, lambda fault: bool(fault.node_faults))
    n = (nearest[is_faulty] if is_faulty.any() else nearest)["n"].mode().min()
    part = results.select(results.trials["trial"].isin(nearest.loc[nearest["n"] == n, "trial"]))
    return part.select(part.trials["fault"].isin(choose_faults(part) or part.faults[:1]))


# -- figures -------------------------------------------------------------------------------------


@report_figure("crashes", CAPTION, rank=5, time=FAILOVER)
def plot_failover_by_n(results: Results) -> Figure:
    """Plot the messages and the failover time (ms) after a leader crash against n."""
    return plot_table(tabulate(results, [MESSAGES, FAILOVER], "n"))


@report_figure(
    "failovers",
    "A dot is a trial, a marker the median, and a whisker its 95% interval.",
    rank=3,
    time=FAILOVER,
)
def plot_failover_by_trial(results: Results) -> Figure:
    """Plot the failover time (ms) of each trial, with a row for each algorithm."""
    table = tabulate(results, [FAILOVER], "algorithm")
    table = table.keep(panel._replace(shows_trials=True) for panel in table.panels)
    figure = plot_table(table.keep(map(_name_size, table.panels)), "Failover time")
    if any(point.cell.trials > MAX_DOTS for panel in table.panels for point in panel.points):
        figure.notes.append(MANY_DOTS)
    return figure


def _name_size(panel: Panel) -> Panel:
    size = f"n = {panel.sections[0].n:,}"
    return panel if size in panel.words else panel._replace(words=(*panel.words, size))


@report_figure(
    "timelines",
    "For each algorithm, the stored trial nearest to the median. ▼: a fault begins or ends.",
    rank=FOLDED,
)
def plot_leaders_by_time(results: Results) -> Figure:
    """Plot the leaders of one trial of each algorithm against the time (ms) since the fault."""
    trials = results.trials
    panels = defaultdict[str, list[Strip]](list)

    def order(names: "pd.Series[str]") -> "pd.Series[int]":
        return names.map(list(results.variants).index)

    for conditions in results.list_conditions():
        own = trials.loc[
            trials["fault"] == conditions.name, ["trial", "algorithm", "n", "has_quorum"]
        ]
        for trial, name, n, has_quorum in own.sort_values("algorithm", key=order).itertuples(
            index=False
        ):
            log = read_events(results.folder, trial)
            strip = Strip(results.variant(name).label, log, has_quorum)
            panels[f"{conditions.heading}, n = {n:,}"].append(strip)
    time = "downtime" if results.has_downtime else "failover time"
    engines = join_names(ENGINE_LABELS[engine] for engine in trials["engine"].unique())
    return plot_timelines(panels, f"The stored trial nearest to the median {time}, {engines}")


@report_figure(
    "simulated_loss",
    "Simulated. Success: all live nodes agree on one leader, with no split brain.",
    rank=FOLDED,
)
def plot_simulated_succeeded_by_loss(results: Results) -> Figure:
    """Plot how many simulated trials succeed against the loss."""
    table = tabulate(results, [SUCCEEDED], "loss")
    return plot_table(table.keep(map(_name_size, table.panels)))
