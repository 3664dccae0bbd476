"""Spell out the links of a cut among nodes of which none has crashed, and run Raft under a cut."""

from pathlib import Path

from bench import api
from bench.trial.faults.partitions import resolve_links
from bench.trial.faults.plan import Cut, Leader
from bench.trial.faults.whom import Roles
from bench.trial.network.link_sets import list_links


def resolve_cut(kind, live, leader):
    return resolve_links(Cut(Leader(), kind), Roles(live, live, leader))


def cut_links(kind, live, leader):
    return list_links(resolve_cut(kind, live, leader))


def run_cuts(folder: Path, fault: str, n: int = 3, **options):
    options = {"engine": "simulate", "delta": "1ms"} | options
    options = {"profile": "pipes"} | options
    results = api.run(algorithms="raft", nodes=n, faults=fault, trials=1, out=folder / "run", **options)
    return results.trials.iloc[0]
