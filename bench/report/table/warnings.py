"""List what went wrong anywhere in a run. Every output shows these, whatever size it shows."""

from collections import defaultdict
from collections.abc import Hashable, Iterator
from dataclasses import replace
from itertools import islice
from typing import NamedTuple

import pandas as pd

from algorithms import ALGORITHMS
from bench._support.plural import pluralize
from bench._support.shell_commands import format_command
from bench.engines.base.clock import UNATTRIBUTED_WAIT, describe_short_times
from bench.engines.base.handler_errors import identify_error
from bench.report.data.classification import (
    OUTCOMES,
    UNELECTED,
    Symptom,
    mark_cut_off,
    mark_early,
    mark_symptoms,
)
from bench.report.data.grouping import CELL_COLUMNS, mark_every_cut, mark_faults
from bench.report.data.results import Results, keep_rows
from bench.report.narrative.clocks import name_clocks
from bench.report.narrative.run_metadata import (
    format_busy_machine,
    format_unfinished,
    shorten_run_path,
)
from bench.report.table.outcomes import BEFORE_FAULT, list_endings
from bench.trial.execution_record import StopReason
from bench.trial.format_names_and_units import (
    fault_title,
    format_availability,
    join_names,
    name_some,
)
from bench.trial.judge_election import PERIODIC_HINT
from bench.trial.withheld import explain_withheld

MAX_NAMED_CELLS = 3


class RunWarning(NamedTuple):
    """A sentence about the whole run."""

    text: str
    is_error: bool = False  # whether it shows a bug, rather than a result or a limit
    is_tally: bool = False  # whether it counts trials, which a matrix of real systems shows too
    is_exception: bool = False  # whether it quotes a node's exception


def list_warnings(results: Results, counts_failures: bool = True) -> Iterator[RunWarning]:
    """Yield the warnings of a run, the gravest first."""
    book = results.textbook
    for part in (book, results.cuts.select(~results.cuts.trials["real"])):
        if part.trials["broken"].any():
            yield RunWarning(f"{describe_violations(part)}.", is_error=True)
    for exception in describe_exceptions(results):
        yield RunWarning(exception, is_exception=True)
    failures = explain_no_leader(results) or (counts_failures and describe_failures(results))
    for text in (failures, describe_livelocks(book), results.left_out):
        if text:
            yield RunWarning(f"{text}.", is_tally=True)
    for text in (
        *describe_withheld(book),
        describe_disconnection(book.main),
        describe_unpaired(book.main),
        describe_other_clock(book.main),
        *describe_waits(results),
        format_unfinished(results),
        format_busy_machine(results),
    ):
        if text:
            yield RunWarning(text)
    yield from map(RunWarning, describe_searches(results))


def describe_exceptions(results: Results) -> Iterator[str]:
    """Yield the first few exceptions of nodes, each once, with a command that shows it."""
    valid = results.valid
    has_raised = ~valid["real"] & (valid["error"] != "")
    raised = valid.loc[has_raised, ["n", "trial", "algorithm", "error"]]
    groups = defaultdict[Hashable, list[tuple[int, int, str]]](list)
    for n, trial, algorithm, error in raised.itertuples(index=False, name=None):
        groups[algorithm, identify_error(error)].append((n, trial, error))
    for trials in islice(groups.values(), MAX_NAMED_CELLS):
        _, trial, error = min(trials)
        count = pluralize(len(trials), "trial")
        command = format_command("trace", shorten_run_path(results.folder), trial)
        yield f"A node raised an exception in {count}: {error}; inspect: {command}"


def describe_unpaired(book: Results) -> str | None:
    """Name the algorithms that an older run lacks, which would otherwise look unchanged."""
    if book.before is None:
        return None
    labels = [book.variant(it).label for it in book.algorithms if it not in book.before.algorithms]
    reason = "the older run has no trials with the same parameters and conditions"
    return f"Not compared: {name_some(labels)}, for which {reason}." if labels else None


def describe_other_clock(book: Results) -> str | None:
    """Say that an older run has another clock, which would otherwise pass for a change."""
    if book.before is None:
        return None
    old, new = name_clocks(book.before.trials), name_clocks(book.trials)
    if not old or old == new:
        return None
    return f"The older run used the {old}, and this one the {new}: compare counts, not times."


def describe_waits(results: Results) -> Iterator[str]:
    """Name the algorithms with a wait that the virtual clock cannot attribute."""
    variants = [results.variant(name) for name in results.algorithms]
    settings = results.metadata.settings
    moved = [it for it in variants if settings and it.algorithm in settings.waiting]
    if labels := name_some([replace(it, clock="").label for it in moved]):
        yield f"{labels} ran on the wall clock, because the virtual clock {UNATTRIBUTED_WAIT}."
    valid = results.valid
    names = valid.loc[valid["unattributed_s"].notna(), "algorithm"]
    if labels := name_some([results.variant(name).label for name in names.unique()]):
        yield f"In {pluralize(len(names), 'trial')}, {describe_short_times(labels)}."


def describe_disconnection(results: Results) -> str | None:
    """Say whose graph fell apart, so that its failures are not taken for the algorithm's."""
    valid = results.valid
    names = valid.loc[valid["disconnected"].isin([True]), "algorithm"]
    if names.empty:
        return None
    labels = name_some([results.variant(name).label for name in names.unique()])
    trials = pluralize(int(valid["algorithm"].isin(names).sum()), "trial")
    cause = "a node that was down was the only way between its parts"
    text = f"The graph fell apart in {len(names):,} of {trials} of {labels}: {cause}."
    has_overlay = (valid["overlay"] != "").any()
    spared = ", while an overlay's messages still cross that node" if has_overlay else ""
    return f"{text} No algorithm for graphs can elect one leader then{spared}."


def describe_withheld(results: Results) -> Iterator[str]:
    """Say whose elections failed for want of something that the suite never gave them."""
    valid = results.valid
    for withheld in filter(None, valid["withheld"].dropna().unique()):
        names = valid.loc[valid["withheld"] == withheld, "algorithm"]
        labels = name_some([results.variant(name).label for name in names.unique()])
        yield f"In {pluralize(len(names), 'trial')} of {labels}, {explain_withheld(withheld)}."


def describe_searches(results: Results) -> Iterator[str]:
    """Name the algorithms whose best or worst case was searched, or is left to chance."""
    variants = [results.variant(name) for name in results.algorithms]
    for case, searched in results.metadata.searched.items():
        labels = ", ".join(variant.label for variant in variants if variant.algorithm in searched)
        if labels:
            yield f"{labels}: the {case} ids found in simulation, not a proved {case} case."
    for case, beyond in (("best", "fewer"), ("worst", "more")):
        trials = keep_rows(results.valid, results.valid["option_ids"] == case)
        varies = trials.groupby(CELL_COLUMNS)["messages"].transform("nunique") > 1
        names = trials.loc[varies, "algorithm"].unique()
        if labels := ", ".join(results.variant(name).label for name in names):
            outcome = f"this is no {case} case: a trial with other ids may send {beyond}"
            yield f"{labels}: chance also decides the messages, so {outcome}."


def describe_failures(results: Results) -> str | None:
    """Count the trials of each symptom that is a failure, with their faults."""
    valid = keep_rows(results.valid, ~mark_every_cut(results.valid))
    parts = []
    for symptom in (*UNELECTED, Symptom.SPLIT_BRAIN):
        failed = valid[mark_symptoms(valid, symptom)]
        is_early = mark_early(failed, symptom)
        elections = map(results.conditions, failed.loc[~is_early, "fault"].unique())
        places = [BEFORE_FAULT] if is_early.any() else []
        places += dict.fromkeys(fault_title(election.fault) for election in elections)
        if places:
            parts.append(f"{len(failed):,} had {symptom.noun} ({_list_some(places)})")
    if not parts:
        return None
    text = f"Of the run's {pluralize(len(valid), 'trial')}, {join_names(parts)}"
    if cut_off := mark_cut_off(valid).sum():
        text += f"; the horizon stopped {cut_off:,}"
    return text


def _list_some(texts: list[str]) -> str:
    """Join the first few texts, and count the others."""
    named = texts[:MAX_NAMED_CELLS]
    if len(texts) > MAX_NAMED_CELLS:
        named.append(f"and {len(texts) - MAX_NAMED_CELLS:,} more")
    return "; ".join(named)


def explain_no_leader(results: Results) -> str:
    """Explain why no trial elected a leader, or return an empty string if one did."""
    trials = results.trials
    nobody = "No trial of this run ended with one leader"
    if trials["elected"].any():
        return ""
    if trials.empty:
        return f"{nobody}: it was ended before the first one; go on with run --resume"
    if trials["invalid"].all():
        text = f"{nobody} in a way that counts"
        if trials["stop"].isin([StopReason.ERROR, StopReason.KILLED]).any():
            return text
        return f"{text}; choose another target for the fault"
    errors = (trials["stop"] == StopReason.ERROR).sum()
    if errors:
        text = f"{nobody}: {errors:,} ended in an error"
        # That of a node has a warning of its own
        first = next(filter(None, trials.loc[trials["real"], "error"]), "")
        return f"{text} ({first})" if first else text
    if (trials["no_majority"] & mark_faults(trials, lambda fault: fault.is_final)).all():
        return f"{nobody}: no majority was left alive"
    if mark_symptoms(results.valid, Symptom.ENDLESS_MESSAGES).all():
        return ""  # they all had one
    if (trials["stop"] == StopReason.HORIZON).all() and (trials["guard"] == "").any():
        why = "all reached the horizon before quiescence"
        return f"{nobody}: {why}; if they are only slow, allow more time with --horizon"
    endings = list_endings(results).values()
    counts = {it.value: sum(ending.count_trials(it) for ending in endings) for it in OUTCOMES}
    seen = ", ".join(f"{word} in {count:,}" for word, count in counts.items() if count)
    return f"{nobody}: {seen}" if seen else nobody


def describe_violations(results: Results) -> str:
    """Say which trials violated a property although their algorithm's assumptions held."""
    broken = results.trials[results.trials["broken"]]
    is_cut_off = (broken["stop"] == StopReason.HORIZON) & (broken["violations"] == 0)
    is_endless = is_cut_off & mark_symptoms(broken, Symptom.ENDLESS_MESSAGES)
    parts = []
    for trials, describe in (
        (broken[~is_cut_off], _describe_bug),
        (broken[is_cut_off & ~is_endless], _describe_cut_off),
        (broken[is_endless], _describe_endless),
    ):
        if not trials.empty:
            what = f"{pluralize(len(trials), 'trial')} {describe(results, trials)}"
            parts.append(f"{what}: {_format_broken_cells(results, trials)}")
    return ". ".join(parts) or "No property was violated"


def _describe_bug(results: Results, broken: pd.DataFrame) -> str:
    culprit = _format_culprit(results, broken)
    return f"violated a safety or liveness property, which is a bug {culprit}"


def _describe_cut_off(results: Results, broken: pd.DataFrame) -> str:
    """Say that the horizon or a guard ended these trials, which were safe until then."""
    if (broken["guard"] != "").all():
        culprit = _format_culprit(results, broken)
        return f"ran into the limit of {broken['guard'].iloc[0]}, which suggests a bug {culprit}"
    if (broken["option_horizon"] != "auto").all():
        return "did not terminate within --horizon, which may be too short"
    causes = f"--horizon must be longer, or there is a bug {_format_culprit(results, broken)}"
    return f"did not terminate within the automatic horizon, so {causes}"


def _describe_endless(_: Results, broken: pd.DataFrame) -> str:
    kinds = name_some(list(broken["endless_message"].unique()))
    return f"agreed on a leader, but never stopped sending (mostly {kinds}; {PERIODIC_HINT})"


def _format_culprit(results: Results, broken: pd.DataFrame) -> str:
    """Say whether the error is in the suite's algorithms or in the user's."""
    variants = map(results.variant, broken["algorithm"].unique())
    ours = [variant.algorithm in ALGORITHMS for variant in variants]
    if all(ours):
        return "in this suite"
    if any(ours):
        return "in each of them"
    return "in the algorithm or in its model"


def _format_broken_cells(results: Results, broken: pd.DataFrame) -> str:
    """List three algorithms and faults of broken trials, and count the others."""
    is_early = mark_early(broken, Symptom.SPLIT_BRAIN)  # also if the fault never came
    cells = broken[["algorithm", "fault"]].assign(is_early=is_early).drop_duplicates()
    places = []
    for name, fault, failed_first in cells.itertuples(index=False, name=None):
        algorithm = results.variant(name).label
        election = results.conditions(fault).title
        places.append(f"{algorithm} {'before' if failed_first else 'under'} “{election}”")
    return _list_some(places)


def describe_livelocks(results: Results) -> str | None:
    """Describe the cells with a livelock, lowest availability first, or return None."""
    columns = ["algorithm", "fault", "n", "symptoms", "availability", "leader_changes"]
    trials = results.trials.loc[~results.trials["invalid"], columns]
    found = []
    keys = ["algorithm", "fault", "n"]
    sizes = trials.groupby(keys).size().to_dict()
    livelocked = trials[mark_symptoms(trials, Symptom.LIVELOCK)]
    for (name, fault, n), stuck in livelocked.groupby(keys, sort=False):
        availability = stuck["availability"].median()
        who = f"{results.variant(str(name)).label} under “{results.conditions(str(fault)).title}”"
        count = f"n = {n}, {len(stuck):,} of {sizes[name, fault, n]:,} trials"
        changes = f"{stuck['leader_changes'].median():,.0f} leader changes"
        cost = f"a median of {changes} and {format_availability(availability)}% availability"
        found.append((availability, f"{who} ({count}), with {cost}"))
    if not found:
        return None
    return f"Livelock: {_list_some([text for _, text in sorted(found)])}"
