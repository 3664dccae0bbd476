"""Alarms: how often the gate would fail although nothing has changed, measured.

`python -m tests.tools.mutants.false_alarms` runs as many trials of each situation as the baseline has. From these it
draws a baseline
and a new version again and again, and lets the gate compare them. Names of algorithms choose among the situations.
"""

import sys
import time
from importlib import import_module

import numpy as np

from algorithms import ALGORITHMS
from bench._support.host.worker_pool import map_in_order
from bench.regress.baseline import read_baseline
from bench.regress.gate import baseline_samples
from bench.regress.sampled.mean_comparison import (
    FALSE_ALARM_RATE,
    INITIAL_TRIALS,
    INITIAL_Z_THRESHOLD,
    simulate_trials,
    widen_threshold,
    z_threshold,
)
from bench.regress.sampled.new_samples import CHECKED_TRIALS
from tests.tools.mutants.plants import BASELINE

GATES = 5000  # with 2 million comparisons of means, some 5 alarms are expected


def summarise(trials):
    """Means and standard deviations, as `samples.summarise` makes them."""
    return trials.mean(axis=1), trials.std(axis=1)


def exceeds(before, now, most, limit):
    """In which gates a mean has grown by more than `limit` standard errors, as `samples.compare` counts them."""
    (old, old_spread), (new, new_spread) = summarise(before), summarise(now)
    widest = np.maximum(old_spread, new_spread)
    sides = ((old_spread, most), (new_spread, now.shape[1]))
    error = np.sqrt(sum((widest if trials <= INITIAL_TRIALS else spread) ** 2 / trials for spread, trials in sides))
    limit = widen_threshold(limit, most + now.shape[1])
    moved = new - old
    return ((moved > 1e-3) & (moved > limit * error)).any(axis=1)


def count_alarms(given):
    """In how many of `GATES` gates a situation raises a false alarm."""
    situation, most, limit = given
    seen = simulate_trials((situation, range(most)))
    kinds = sorted({kind for one in seen for kind in one})
    table = np.array([[one.get(kind, 0) for kind in kinds] for one in seen], float)
    rng, alarms = np.random.default_rng(situation.n), 0
    for _ in range(GATES // 50):  # 50 gates at a time fit into the cache
        before, now = (table[rng.integers(most, size=(50, most))] for _ in range(2))
        look = now[:, : max(CHECKED_TRIALS)]
        alarms += np.sum(exceeds(before, look, most, INITIAL_Z_THRESHOLD) | exceeds(before, now, most, limit))
    return int(alarms)


def main():
    """Print how many false alarms a gate raises; exit 1 if they are more than it promises."""
    began, names = time.monotonic(), sys.argv[1:] or [*ALGORITHMS]
    known, every = read_baseline(BASELINE).entries, {name: name for name in ALGORITHMS}
    limit = z_threshold([*baseline_samples(every, known).values()])
    samples = baseline_samples({name: name for name in names}, known)
    things = [
        (situation, before.trials, limit)
        for situation, before in samples.items()
        if any(it.spread for it in before.counts.values())
    ]
    alarms = 0
    for (situation, *_), found in zip(things, map_in_order(count_alarms, things), strict=True):
        alarms += found
        if found:
            print(f"{situation.algorithm}{situation.name}: {found} of {GATES}", flush=True)
    rate, noise = alarms / GATES, 2 * alarms**0.5 / GATES
    print(f"{rate:.5f} ± {noise:.5f} false alarms a gate, {len(things)} situations, {time.monotonic() - began:.0f} s")
    sys.exit(rate - noise > FALSE_ALARM_RATE)


if __name__ == "__main__":
    import_module("tests.tools.mutants.false_alarms").main()  # workers know its functions by this name alone
