"""Select the subsets of a run that only one figure or table shows."""

from collections import Counter
from dataclasses import replace

import pandas as pd

from bench.engines.base.interface import PageSection
from bench.report.data.conditions import Conditions
from bench.report.data.grouping import ServiceVariant, mark_faults, name_variants
from bench.report.data.results import Results, once
from bench.trial.execution_record import EventKind
from bench.trial.fault_log import list_targets
from bench.trial.format_names_and_units import BASELINE_FAULTS

MAX_PANELS = 6  # faults that each get a panel in a figure by size


@once
def name_settings(results: Results) -> Results:
    """Return the trials of real systems, with non-default settings in their names.

    No median then pools different settings.
    """
    trials = results.trials
    parts = pd.DataFrame({"algorithm": trials["algorithm"], "settings": trials["parameters"]})
    names, variants = name_variants(parts, ServiceVariant)
    older = results.before and results.before.named_like(trials, names, variants)
    return replace(results, trials=trials.assign(algorithm=names), variants=variants, before=older)


@once
def select_leases(results: Results) -> Results:
    """Return the subset that shows how short a lease can be: several TTLs of real systems.

    Leaders there crashed, or were paused and perhaps `unseated`. Column `ttl` is in seconds.
    """
    trials = results.systems.trials
    is_relevant = mark_faults(trials, lambda fault: fault.kind in ("leader-crash", "pause:leader"))
    trials = trials[is_relevant]
    texts = trials["parameters"].str.extract(r"\bttl=([\d.]+)", expand=False)
    ttl = texts.astype(float)
    is_paused = mark_faults(trials, lambda fault: fault.pauses)
    several = ttl[is_paused].nunique() > 1
    paused = paused_ids(trials)
    unseated = paused.notna() & (trials["leader"] != paused)
    trials = trials.assign(ttl=ttl, unseated=unseated)
    return replace(results, trials=trials[ttl.notna() & several])


def select_named_sizes(results: Results) -> Results | None:
    """Return the trials of the section `sizes`, or None if no grid names it."""
    is_named = results.trials["section"] == PageSection.SIZES
    return results.select(is_named) if is_named.any() else None


@once
def select_by_size(results: Results) -> Results:
    """Return the trials of the plots by size: those of the section `sizes`, if there are any.

    Otherwise they have one detector, the perfect one if that ran, and no delayed links unless there
    is nothing else. Of many faults they have only the first election and the leader crash.
    """
    main = results.main
    if named := select_named_sizes(main):
        return named
    shown = [main.conditions(fault) for fault in main.faults]
    shown = [it for it in shown if not it.beats] or shown
    shown = [it for it in shown if not it.link_delay_s > 0] or shown
    if len(shown) > MAX_PANELS:
        shown = [it for it in shown if it.fault in BASELINE_FAULTS] or shown
    return main.select(main.find_trials(lambda it: it in shown))


def select_failure_patterns(results: Results) -> Results:
    """Return the trials under faults that theorems do not cover, except a delay or an idle time."""

    def is_pattern(it: Conditions) -> bool:
        return not (it.has_theorems or it.spec.is_idle or (it.spec.is_only_delay and not it.beats))

    return results.select(results.find_trials(is_pattern))


def select_delayed(results: Results) -> Results:
    """Return the subset that is plotted by link delay, which is in column `delay` (s).

    It has the first elections at the size with the most delays, and is empty without delays. A
    simulated one has link delays of its own, and is left out.
    """
    delays = {fault: results.conditions(fault).link_delay_s for fault in results.faults}
    rows = results.finished[["fault", "n", "latency_s", "wall_s"]]
    rows = rows.assign(delay=rows["fault"].map(delays)).dropna(subset=["delay", "latency_s"])
    slow = rows["delay"] > 0
    tried = rows[slow].groupby("n")["delay"].nunique()
    n = tried.idxmax() if len(tried) else 0
    shown = slow | rows["wall_s"].notna()
    chosen = rows.loc[shown & (rows["n"] == n), "delay"]
    return replace(results, trials=results.trials.loc[chosen.index].assign(delay=chosen))


def select_projected(results: Results) -> Results:
    """Return the subset of the cells that have projections; it is empty without them."""
    faults = {cell.fault for cell in results.projections.cells} if results.projections else ()
    return results.select(results.find_trials(lambda it: it.is_bare_fault and it.fault in faults))


def select_idle(results: Results) -> Results:
    """Return the trials of the fault under which most algorithms measured idle traffic."""
    is_idle = results.trials["idle_messages_s"].notna()
    met = results.trials[is_idle].groupby("fault", sort=False)["algorithm"].nunique()
    return results.select(is_idle & results.trials["fault"].isin(met.nlargest(1).index))


@once
def select_simulated_loss(book: Results) -> Results:
    """Return the sweeps of the loss in `book.simulation`, with their cells without loss."""
    trials = book.simulation.trials
    if trials.empty:
        return book.simulation
    rates = {}
    kinds = {}  # what the elections of one sweep share
    for fault in book.simulation.faults:
        own = book.conditions(fault)
        kinds[fault] = (own.spec.node_faults, own.options, own.beats)
        if own.spec.loss:
            rates[fault] = own.spec.loss
    series = [trials["algorithm"], trials["n"], trials["fault"].map(kinds)]
    is_swept = trials["fault"].map(rates).groupby(series).transform("nunique") > 1
    return drop_simulated(book, trials[~is_swept])


@once
def select_other_simulated(book: Results) -> Results:
    """Return `book.simulation` without the lossy trials of a sweep, which has its own plot."""
    swept = select_simulated_loss(book).trials
    return drop_simulated(book, swept[mark_faults(swept, lambda fault: fault.loss > 0)])


def drop_simulated(book: Results, dropped: pd.DataFrame) -> Results:
    """Return `book.simulation` without some trials. Its labels omit what the others share."""
    return book.select(~book.trials.index.to_series().isin(dropped.index)).simulation


# -- the largest size of each fault ---------------------------------------------------------------


def find_largest_size(results: Results, fault: str) -> int:
    """Return the largest n at which most algorithms have finished trials, or else any trials."""
    finished = results.trials["finished"].to_numpy()
    cells = {key: rows for key, rows in results.cell_rows.items() if key.fault == fault}
    sizes = Counter(key.n for key, rows in cells.items() if finished[rows].any())
    sizes = sizes or Counter(key.n for key in cells)
    return int(max(sizes, key=lambda n: (sizes[n], n)))


def count_messages_by_kind(results: Results, fault: str) -> pd.DataFrame:
    """Return mean messages per trial at the largest common n, by algorithm, kind, class.

    Messages that decide the election come before those that announce it.
    """
    trials = trials_at_largest_n(results, fault)
    kinds = results.kinds
    kinds = kinds[kinds["class"] != "detector"]
    kinds = kinds.merge(trials[["trial", "algorithm"]], on="trial")
    groups = kinds.groupby(["algorithm", "kind", "class"], sort=False)
    sums = groups["count"].sum().reset_index()
    sizes = trials["algorithm"].value_counts()
    number_of_trials = sums["algorithm"].map(sizes)
    sums["messages"] = sums["count"] / number_of_trials
    return sums.sort_values("class", ascending=False, kind="stable")


def paused_ids(trials: pd.DataFrame) -> "pd.Series[float]":
    """Return the id that was paused in each trial of a real system; NaN if none was."""
    # The log has positions, and column `leader` has ids: those of real systems are one higher
    paused = [list_targets(text, EventKind.PAUSE) for text in trials["fault_log"]]
    return pd.Series([it[0] + 1 if it else None for it in paused], trials.index, dtype=float)


def trials_at_largest_n(results: Results, *faults: str) -> pd.DataFrame:
    """Return the finished trials of `faults`, or of all, at the largest common n.

    That size may differ between faults.
    """
    rows = results.finished
    chosen = faults or results.ran
    sizes = {fault: find_largest_size(results, fault) for fault in chosen}
    n = rows["fault"].map(sizes)
    return rows[rows["n"] == n]
