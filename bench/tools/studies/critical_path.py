"""Test the critical path by intervention: change one thing, repeat the seed, and compare with its prediction.

    python -m bench.tools.studies.critical_path [--seed 1] [--trials 10] [--misses] [ALGORITHM ...]

Without arguments, it rewrites its tables in bench/docs/studies/accuracy.md. `--misses` lists each miss.
"""

import argparse
import sys
from collections import Counter
from collections.abc import Iterator
from concurrent.futures import ProcessPoolExecutor
from functools import partial
from itertools import product
from typing import NamedTuple

from algorithms import ALGORITHMS
from bench.errors import BadInputError
from bench.runs.options.settings import choose_settings
from bench.runs.plan.trial_numbering import Schedule
from bench.tools.docs.formatting import format_table, rewrite_section
from bench.trace.causes import group_parts
from bench.trial.scenario import Scenario
from tests import ROOT
from tests.helpers.interventions import Change, Played, change_in_each_way, list_unnamed_losses, play

PAGE = ROOT / "bench/docs/studies/accuracy.md"
STYLES = [
    *(f"tests/user_algorithms/{name}.py" for name in ("main_loop", "ack_ring", "polling", "rotation", "lease")),
    *(f"tests/user_algorithms/timeout_styles.py:{name}" for name in ("HeardFlag", "TwoStages")),
    *(f"bench/docs/programs/{name}.py" for name in ("vote", "majority_lease")),
]
CRASH_UNDER_LOSS = "leader-crash+loss:0.2"
FAILOVERS = (
    "leader-crash",
    "crash:leader/f1",
    "pause:leader,for=1s",
    "partition:leader-alone,for=1s",
    CRASH_UNDER_LOSS,
)
# An outage that ends with a heal, and one that a false suspicion begins
HARD_CASES = ("leader-crash+partition:halves,for=600ms", "loss:0.9,on=leader,for=1s")
FAULTS = (*FAILOVERS, *HARD_CASES)
NAMED = "those that the path names"
UNNAMED = "all others of the outages"
LINKS = ("20ms", "uniform:10ms:30ms")


class Outcome(NamedTuple):
    """One change of one trial, without its logs."""

    fault: str
    is_built_in: bool
    is_same_order: bool
    is_trivial: bool
    miss: str  # its kind, or an empty string for a hit
    description: str


class Findings(NamedTuple):
    outcomes: list[Outcome]
    deliveries: Counter[tuple[str, str]]  # by which lost messages were delivered, and what the downtime did


def classify_miss(before: Played, after: Played) -> str:
    """Say which of the known limits of a prediction applies to a trial."""
    if before.has_polls:
        return "polls"
    if any(outage[0].begin not in before.fault_times for outage in before.path.outages):
        return "no fault began it"
    if before.has_periodic_wait:
        return "a periodic wait"
    return "another chain" if before.list_chain() != after.list_chain() else "other"


def describe(trial: Played, change: Change) -> str:
    scenario = trial.scenario
    path = "; ".join(f"{it.label} {1e3 * it.seconds:.1f}" for it in group_parts(trial.path.parts))
    which = f"{scenario.algorithm}, {scenario.fault}, {scenario.latency}, seed {scenario.seed}, {change.what}"
    return f"{which}: predicted {change.predicted_ms:.2f}, measured {change.measured_ms:.2f}: {path}"


def list_deliveries(trial: Played) -> Iterator[tuple[str, str]]:
    """Deliver the lost messages that the path names, and then instead all others of its outages."""
    named = [send for part in trial.path.parts for send in part.lost]
    for which, sends in ((NAMED, named), (UNNAMED, list_unnamed_losses(trial))):
        if sends:
            changed = play(trial.scenario, delivered=sends)
            gain = trial.downtime_ms - changed.downtime_ms if changed else -1
            yield which, "the same" if abs(gain) < 1e-3 else "shorter" if gain > 0 else "longer"


def plan_trials(algorithm: str, fault: str, latency: str, **sampling: int) -> list[Scenario]:
    options = {"algorithms": algorithm, "faults": fault, "latency": latency, **sampling}
    try:
        settings = choose_settings(options | {"engine": "simulate", "nodes": 5, "horizon": "5s"}, "default")
    except BadInputError:  # some algorithms need the perfect detector, which reports only crashes
        return []
    return [planned.scenario for planned in Schedule(settings, {})]


def study_cell(cell: tuple[str, str, str], **sampling: int) -> Findings:
    algorithm, fault, _ = cell
    findings = Findings([], Counter())
    for trial in filter(None, map(play, plan_trials(*cell, **sampling))):
        for change in change_in_each_way(trial):
            is_miss = change.is_same_order and not change.is_hit
            miss, description = (classify_miss(trial, change.trial), describe(trial, change)) if is_miss else ("", "")
            findings.outcomes.append(
                Outcome(fault, algorithm in ALGORITHMS, change.is_same_order, change.is_trivial, miss, description)
            )
        if fault == CRASH_UNDER_LOSS:
            findings.deliveries.update(list_deliveries(trial))
    return findings


def make_row(title: str, changes: list[Outcome]) -> list[str]:
    same = [it for it in changes if it.is_same_order]
    counted = [it for it in same if not it.is_trivial]
    hits = sum(not it.miss for it in counted)
    counts = (f"{len(it):,}" for it in (changes, same, counted))
    return [title, *counts, f"{hits:,} ({hits / len(counted):.1%})" if counted else ""]


def format_predictions(outcomes: list[Outcome]) -> str:
    def select(*faults: str) -> list[Outcome]:
        return [it for it in outcomes if it.fault in faults]

    rows = {f"`{fault}`": select(fault) for fault in FAILOVERS}
    rows["**these five**"] = select(*FAILOVERS)
    rows["these five, built-in algorithms only"] = [it for it in select(*FAILOVERS) if it.is_built_in]
    rows |= {f"`{fault}`": select(fault) for fault in HARD_CASES}
    rows["**all**"] = outcomes
    heads = ["fault", "changes", "same order", "with an effect", "predicted within 10%"]
    table = format_table(heads, [make_row(title, changes) for title, changes in rows.items()])
    misses = Counter(it.miss for it in outcomes if it.miss)
    kinds = ", ".join(f"{kind} {count}" for kind, count in misses.most_common())
    return f"{table}\n\nMisses by kind: {kinds or 'none'}.\n"


def format_deliveries(deliveries: Counter[tuple[str, str]]) -> str:
    effects = ("shorter", "the same", "longer")
    rows = [[which, *(deliveries[which, effect] for effect in effects)] for which in (NAMED, UNNAMED)]
    return format_table(["lost messages that arrive", *(f"downtime {it}" for it in effects)], rows) + "\n"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("algorithms", nargs="*", default=[*ALGORITHMS, *STYLES])
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--trials", type=int, default=10)
    parser.add_argument("--misses", action="store_true")
    options = parser.parse_args()
    with ProcessPoolExecutor() as pool:
        study = partial(study_cell, seed=options.seed, trials=options.trials)
        findings = list(pool.map(study, product(options.algorithms, FAULTS, LINKS)))
    outcomes = [outcome for it in findings for outcome in it.outcomes]
    if options.misses:
        print(*sorted(f"{it.miss}: {it.description}" for it in outcomes if it.miss), sep="\n")
    deliveries = sum((it.deliveries for it in findings), Counter())
    sections = {"path-predictions": format_predictions(outcomes), "path-losses": format_deliveries(deliveries)}
    for name, text in sections.items():
        print(text)
        if not sys.argv[1:]:
            rewrite_section(PAGE, name, text)


if __name__ == "__main__":
    main()
