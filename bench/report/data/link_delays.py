"""Fit how the election latency grows with the delay of the links."""

from bench._support.stats import fit_line
from bench.report.data.results import Results


def delay_slopes(delayed: Results) -> dict[str, float]:
    """Return each algorithm's latency growth per second of link delay.

    That is the number of sequential hops. It is the slope of a least-squares fit to the medians.
    Algorithms with fewer than three delays are left out.
    """
    cells = delayed.trials.groupby(["algorithm", "delay"], sort=False)["latency_s"]
    medians = cells.median().reset_index()
    slopes = {}
    for name, rows in medians.groupby("algorithm", sort=False):
        if len(rows) >= 3:
            delays = rows["delay"].tolist()
            latencies = rows["latency_s"].tolist()
            slopes[str(name)] = fit_line(delays, latencies).slope
    return slopes
