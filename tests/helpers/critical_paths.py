"""Run trials, and hold their critical paths against their rows."""

from collections import Counter

from bench.runs.engine_registry import get_engine
from bench.runs.options.settings import choose_settings
from bench.runs.plan.trial_numbering import Schedule

USUAL = {"engine": "simulate", "nodes": 5, "faults": "none", "trials": 1, "latency": "20ms", "delta": "50ms"}


def play_all(algorithms, only=slice(None), **options):
    """Yield the row and the log of each trial, or `only` of some. An option that is None is left out."""
    given = {name: value for name, value in (USUAL | options).items() if value is not None}
    settings = choose_settings(given | {"algorithms": algorithms}, "pipes")
    engine = get_engine(settings.engine)
    for planned in list(Schedule(settings, {}))[only]:
        yield engine.describe(planned.scenario, *engine.play(planned.scenario))


def play(algorithm, **options):
    (played,) = play_all(algorithm, **options)
    return played


def get_explained_seconds(row, path):
    """Return the time of a row that its path explains, or None if it has none."""
    if not path.is_first:
        return row.downtime_s
    return None if row.elect_s is None else (row.detect_s or 0) + row.elect_s + row.agree_s


def sum_by_kind(path):
    """Return the ms of each kind of part."""
    sums = Counter()
    for part in path.parts:
        sums[part.kind] += 1e3 * part.seconds
    return sums
