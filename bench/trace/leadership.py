"""Say who led when in a trace, and which overlaps of leaders its row counts."""

from collections.abc import Iterator

from bench.trial.events import Log
from bench.trial.leader_periods import Period, list_periods
from bench.trial.two_leaders import TwoLeaders


def list_shown_periods(log: Log) -> Iterator[Period]:
    """Yield the periods that the views of a trial show; a new one begins with the measurement."""
    periods = list(list_periods(log, log.elects_by_majority))
    if log.left_out and periods and periods[-1].end - periods[-1].begin == 1:
        periods.pop()  # the log may lack the rest of its last instant
    for period in periods:
        if period.begin < log.watched_from:
            yield period._replace(end=min(period.end, log.watched_from))
        if period.end > log.watched_from:
            yield period._replace(begin=max(period.begin, log.watched_from))


def name_overlap(log: Log, period: Period) -> TwoLeaders | None:
    """Return what the leaders of a shown period are called, if the row counts them as several."""
    return period.two_leaders if period.begin >= log.watched_from else None
