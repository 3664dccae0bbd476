"""Present the projected latencies of a run like the summary of its measured ones."""

import pandas as pd

from bench.report.data.results import Results
from bench.runs.projection.deployments import MATRICES, Deployment
from bench.trial.format_names_and_units import BASELINE_FAULTS


def projected_sizes(results: Results) -> dict[str, list[int]]:
    """Return the sizes that have projections, ascending, by fault; empty without projections."""
    if results.projections is None:
        return {}
    cells = [cell for cell in results.projections.cells if cell.algorithm in results.algorithms]
    measured = {it.fault for it in map(results.conditions, results.ran) if it.is_bare_fault}
    sizes = {}
    for fault in BASELINE_FAULTS:
        own = {cell.n for cell in cells if cell.fault == fault}
        if own and fault in measured:
            sizes[fault] = sorted(own)
    return sizes


def list_clusters(results: Results) -> list[Deployment]:
    """Return the deployments with a machine for each node that a run has projected."""
    assert results.projections is not None
    return [deployment for deployment in MATRICES if deployment in results.projections.delta_s]


def projected_at(results: Results, deployment: Deployment, fault: str, n: int) -> pd.DataFrame:
    """Return the projected latencies (s) of one cell by algorithm, as the fields of `Latency`."""
    assert results.projections is not None
    latencies = {}
    for cell in results.projections.cells:
        if (cell.fault, cell.n) == (fault, n):
            latencies[cell.algorithm] = cell.project(deployment)._asdict()
    return pd.DataFrame.from_dict(latencies, orient="index").rename_axis("algorithm")
