"""Restate the conditions of an older run, so that its cells pair with those of the same command.

Before schema 6, a link delay was stored as a fault. Faults on single links had another default
detector: see `detector_choice.py`.
"""

import re
from dataclasses import replace

import pandas as pd

from bench.report.data.detection import list_detectors
from bench.report.data.grouping import map_faults, mark_measured
from bench.report.data.results import Results
from bench.trial.detector_choice import choose_detector
from bench.trial.faults.spec import read_fault

# In a command or a Python call
NAMED_DETECTOR = re.compile(r"--detector\b|\bdetector=|\bheartbeat\.(probe|direct)\b")
RESTATED = "has_restated_detector"  # the column that `restate_detector` adds


def has_old_rules(run: Results) -> bool:
    settings = run.metadata.settings
    return settings is not None and settings.old_rules


def restate_link_delay(run: Results, other: Results) -> Results:
    """Return an older run with the link delay as a condition, where `other` has it as one."""
    if not has_old_rules(run) or has_old_rules(other):
        return run
    trials = run.trials
    faults = map_faults(trials, lambda fault: fault.split_delay()[0])
    delays = map_faults(trials, lambda fault: fault.split_delay()[1])
    # In a simulation, only a matrix was stored as a fault, and as the latency too
    was_option = mark_measured(trials) | (delays == trials["option_latency"])
    is_condition = (delays != "") & delays.isin(other.trials["link_delay"])
    is_condition &= was_option & ~trials["fault_spec"].isin(other.trials["fault_spec"])
    restated = trials.assign(
        fault_spec=trials["fault_spec"].mask(is_condition, faults),
        link_delay=trials["link_delay"].mask(is_condition, delays),
        option_latency=trials["option_latency"].mask(is_condition, delays),
    )
    return replace(run, trials=restated)


def restate_detector(run: Results, other: Results) -> Results:
    """Return an older run with today's default detector as its option, where `other` has that."""
    if not _share_default_detector(run, other):
        return run
    columns = ["fault_spec", "n", "option_detector"]
    cells = list(run.trials[columns].itertuples(index=False, name=None))
    own = set(cells)
    theirs = set(other.trials[columns].itertuples(index=False, name=None))
    new = theirs - own
    detectors = {}
    for cell in own:
        fault, n, detector = cell
        today = choose_detector(detector, read_fault(fault).parts, n)
        is_replaced = cell not in theirs and (fault, n, today) in new
        detectors[cell] = today if is_replaced else detector
    trials = run.trials.assign(option_detector=[detectors[cell] for cell in cells])
    trials[RESTATED] = trials["option_detector"] != run.trials["option_detector"]
    return replace(run, trials=trials)


def _share_default_detector(*runs: Results) -> bool:
    """Return whether runs have one profile, and no command of theirs names a detector."""
    manifests = [run.metadata for run in runs]
    profiles = {it.settings.profile for it in manifests if it.settings}
    return len(profiles) == 1 and not any(NAMED_DETECTOR.search(it.command) for it in manifests)


def select_restated(run: Results) -> pd.DataFrame:
    """Return the trials that ran a detector which `restate_detector` has replaced."""
    trials = run.trials
    if RESTATED not in trials:
        return trials.iloc[:0]
    return trials[trials[RESTATED] & list_detectors(run).notna()]
