"""Select the subsets of a run that only one figure or table shows."""

from dataclasses import replace

import pandas as pd

from bench.report.data.grouping import ServiceVariant, mark_faults, name_groups
from bench.report.data.results import Results, paused_ids
from bench.report.data.swept_parameter import mark_swept


def name_settings(results: Results) -> Results:
    """Return the trials of real systems, with non-default settings in their names.

    No median then pools different settings.
    """
    trials = results.trials
    parts = pd.DataFrame({"algorithm": trials["algorithm"], "settings": trials["parameters"]})
    names, variants = name_groups(parts, ServiceVariant)
    older = results.before and results.before.named_like(trials, names, variants)
    return replace(results, trials=trials.assign(algorithm=names), variants=variants, before=older)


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


def select_swept(results: Results) -> Results:
    """Return the trials of a parameter sweep, with the columns of `mark_swept`."""
    swept = mark_swept(results.trials, results.trials["fault_spec"])
    # TTLs have their own figure, and a few variants among many real systems are no sweep
    is_minor = 2 * swept["real"].sum() < results.trials["real"].sum()
    if is_minor or not select_leases(results).trials.empty:
        swept = swept[~swept["real"]]
    return replace(results, trials=swept)


def select_projected(results: Results) -> Results:
    """Return the subset of the cells that have projections; it is empty without them."""
    faults = {cell.fault for cell in results.projections.cells} if results.projections else ()
    return results.select(results.trials["fault"].isin(faults))


def select_idle(results: Results) -> Results:
    """Return the trials of the fault under which most algorithms measured idle traffic."""
    is_idle = results.trials["idle_messages_s"].notna()
    met = results.trials[is_idle].groupby("fault", sort=False)["algorithm"].nunique()
    return results.select(is_idle & results.trials["fault"].isin(met.nlargest(1).index))


def select_simulated_loss(book: Results) -> Results:
    """Return the sweeps of the loss in `book.simulation`, with their cells without loss."""
    trials = book.simulation.trials
    if trials.empty:
        return book.simulation
    rates = {}
    kinds = {}  # what the elections of one sweep share
    for fault in book.simulation.faults:
        election = book.election(fault)
        kinds[fault] = str((election.spec.node_faults, election.conditions, election.beats))
        if loss := election.spec.values.get("loss"):
            rates[fault] = loss.text
    series = [trials["algorithm"], trials["n"], trials["fault"].map(kinds)]
    is_swept = trials["fault"].map(rates).groupby(series).transform("nunique") > 1
    return drop_simulated(book, trials[~is_swept])


def select_other_simulated(book: Results) -> Results:
    """Return `book.simulation` without the lossy trials of a sweep, which has its own plot."""
    swept = select_simulated_loss(book).trials
    return drop_simulated(book, swept[mark_faults(swept, lambda fault: "loss" in fault.values)])


def drop_simulated(book: Results, dropped: pd.DataFrame) -> Results:
    """Return `book.simulation` without some trials. Its labels omit what the others share."""
    return replace(book, trials=book.trials.drop(dropped.index)).simulation
