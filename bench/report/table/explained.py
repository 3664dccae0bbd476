"""Choose the cells whose times and counts the page explains, and the trial that stands for each."""

from collections.abc import Iterable

from bench.report.data.conditions import Conditions, Stage
from bench.report.data.points import list_points
from bench.report.data.results import Results, once
from bench.report.table.overview import make_overview
from bench.report.table.sections import Section
from bench.runs.plan.median_trials import choose_explained_size
from bench.runs.storage.reader import read_events, stored_events
from bench.trial.events import Log


@once
def list_explained(book: Results, needs_events: bool) -> list[Conditions]:
    """List the first election and the leader crash. Without a crash, the first fault stands in."""
    overview = make_overview(book)
    leading = [section.conditions.name for section in overview.sheet.leading] if overview else []
    listed = sorted(book.plotted.list_conditions(), key=lambda it: it.name not in leading)
    if needs_events:
        trials = book.plotted.valid
        logged = set(trials.loc[trials["trial"].isin(list_stored(book)), "fault"])
        listed = [it for it in listed if it.name in logged]
    firsts = [it for it in listed if it.stage is Stage.FIRST_ELECTION]
    faults = sorted((it for it in listed if not it.is_first), key=lambda it: it.stage)
    return [*firsts[:1], *faults[:1]]


@once
def list_stored(book: Results) -> frozenset[int]:
    """Return the numbers of the trials whose events are stored."""
    return frozenset(stored_events(book.folder))


def select_cells(book: Results, chosen: Iterable[Conditions], needs_events: bool) -> Results:
    """Select the cells under some conditions, each at the size at which the page explains it.

    If a run has the events of more algorithms at another size, as an older one may, it is that one.
    """
    plotted = book.plotted
    trials = plotted.trials
    overview = make_overview(book)
    sizes = {}
    for conditions in chosen:
        own = plotted.valid[plotted.valid["fault"] == conditions.name]
        if needs_events:
            own = own[own["trial"].isin(list_stored(book))]
        algorithms = own.groupby("n")["algorithm"].nunique()
        possible = algorithms.index[algorithms == algorithms.max()] if needs_events else own["n"]
        if len(possible):
            usual = overview.sheet.n if overview else 0
            sizes[conditions.name] = choose_explained_size(usual, set(possible))
    return plotted.select(trials["n"] == trials["fault"].map(sizes))


@once
def select_median_trials(cells: Results) -> Results:
    """Select of each cell the trial that is nearest to its median, among those with events."""
    stored = list_stored(cells.whole)
    chosen = [point.choose_stored(stored) for point in list_points(cells)]
    return cells.select(cells.trials["trial"].isin(chosen))


def order_rows(cells: Results, section: Section) -> list[str]:
    """List the algorithms of a section in the order of the overview."""
    overview = make_overview(cells.whole)
    names = dict.fromkeys([*(overview.names if overview else ()), *section.endings])
    return [name for name in names if name in section.endings]


def read_log(results: Results, trial: int) -> Log:
    """Read the events of a trial. An older log gets the algorithm's quorum from its row."""
    log = read_events(results.folder, trial)
    if log.by_majority is None:
        trials = results.trials
        log.by_majority = bool(trials.loc[trials["trial"] == trial, "has_quorum"].iloc[0])
    return log
