"""Say in one sentence each why some cells are not ranked, and which flag mends that."""

import math
from collections.abc import Callable, Iterable, Iterator, Sequence

from algorithms import ALGORITHMS
from bench.report.data.measures import SUSPICIONS, Caveat
from bench.report.data.results import Results
from bench.report.table.cells import PERFECT_DETECTOR, Cell, Detection
from bench.report.table.sections import Column
from bench.trial.failure_detector import choose_times
from bench.trial.format_names_and_units import format_range, format_setting, join_names, name_some
from bench.trial.labels import unique_labels

PERIOD_PARAMETERS = ("heartbeat", "period")  # what the built-in algorithms call it


def list_caveats(
    results: Results,
    columns: Sequence[Column],
    label: Callable[[str], str] | None = None,
    where: str = "",
    has_advice: bool = True,
) -> Iterator[str]:
    """Yield a sentence for each caveat in some columns, whose keys `label` makes readable.

    `where` says at which of their values the cores decide, as in ` (n = 32)`.
    """
    label = label or (lambda name: results.variant(name).label)
    labelled = [{label(name): cell for name, cell in column.items()} for column in columns]
    if names := name_those(labelled, Caveat.PERIODIC):
        yield f"Heartbeats decide the elections of {names}, and are not counted."
    if names := name_those(labelled, Caveat.AWAITS_FAULT_END):
        yield f"No latency for {names} where {Caveat.AWAITS_FAULT_END.value}; see the downtime."
    if names := name_those(labelled, Caveat.CPU_BOUND):
        flag = "raise --latency" if results.link_delay else "add --latency 20ms"
        if results.link_delay in results.trials["topology"].unique():
            flag = "add -e simulate"  # the graph has the delays, and they are the experiment
        cause = f"This machine's CPU slows {names}{where}"
        yield f"{cause}; to let the links decide, {flag}." if has_advice else f"{cause}."
    if name_those(labelled, Caveat.NO_MAJORITY):
        yield "With no majority alive, each model decides what a quorum is, so nothing is ranked."
    for column in labelled:
        timed = {name: cell for name, cell in column.items() if cell.has_value}
        if {cell.caveat is Caveat.DETECTION for cell in timed.values()} == {True, False}:
            advice = f"; to compare their times, {_advise(timed, results)}" if has_advice else ""
            yield f"{_describe_detection(timed)}{advice}."
            return


def describe_measured_values(results: Results) -> Iterator[str]:
    """Yield a line for each user's class whose parameters ran with their measured values.

    Someone who edits a default in a copy of a built-in algorithm would otherwise see no effect.
    """
    measured = results.metadata.measured
    own = [algorithm for algorithm in measured if algorithm not in ALGORITHMS]
    # By its file, since a copy has the name of its original
    for algorithm, label in unique_labels(own).items():
        values = join_names([f"{name}={text}" for name, text in measured[algorithm].items()])
        how = "--param or a subclass overrides a measured value"
        yield f"{label} is measured with {values}, in place of its defaults; {how}."


def list_omissions(labelled: Iterable[tuple[str, Cell]]) -> Iterator[str]:
    """Yield what the messages and the latencies among some cells leave out."""
    omitting = [(label, cell) for label, cell in labelled if cell.omitted]
    if any(not cell.measure.is_time for _, cell in omitting):
        # Without their number, which grows with the length of a fault
        yield f"Not counted: heartbeats, and suspicions, {SUSPICIONS}."
    if waiting := [(label, cell) for label, cell in omitting if cell.measure.is_time]:
        labels, cells = zip(*waiting, strict=True)
        who = name_some([*dict.fromkeys(labels)])
        verb = "waits" if len(set(labels)) == 1 else "wait"
        times = format_range([cell.omitted for cell in cells], cells[0].format_value)
        yield f"Not in the latency: {who} first {verb} {times} ms for a timeout."


def name_those(columns: Iterable[Column], caveat: Caveat) -> str:
    """Name the keys of the cells with a caveat; return an empty string if there are none."""
    names = (name for column in columns for name, cell in column.items() if cell.caveat is caveat)
    return name_some([*dict.fromkeys(names)])


def _describe_detection(column: Column) -> str:
    """Say who detects faults otherwise than the fastest."""
    odd = [name for name, cell in column.items() if cell.caveat is Caveat.DETECTION]
    usual = [name for name in column if name not in odd]
    verb = "detects" if len(odd) == 1 else "detect"
    detector = column[usual[0]].detection.words
    if detector == PERFECT_DETECTOR:
        detector = "the perfect detector, without a timeout"
    theirs = f"which {'uses' if len(usual) == 1 else 'use'} {detector}"
    return f"{name_some(odd)} {verb} faults differently from {name_some(usual)} ({theirs})"


def _advise(column: Column, results: Results) -> str:
    """Say how to give all cells the same timing, without asking for what already ran."""
    detections = [cell.detection for cell in column.values()]
    flags = [flag for detection in detections for flag in _list_flags(detection)]
    steps = []
    if any(it.words == PERFECT_DETECTOR for it in detections):
        if _repeats_with_heartbeats(results.whole):
            steps.append("see the trials with heartbeats")
        else:
            flags.insert(0, "--detector heartbeat")
    if any(it.timing and not all(_compare_with_default(it)) for it in detections):
        steps.append("leave the detector its default period and timeout")
    if flags:
        steps.append(f"use {' '.join(dict.fromkeys(flags))}")
    if own := name_some([name for name, cell in column.items() if _needs_editing(cell)]):
        usual = choose_times(0, 0, detections[0].delta_s)
        period, timeout = map(format_setting, (usual.period, usual.timeout))
        steps.append(f"give {own} a heartbeat every {period} ms and a timeout of {timeout} ms")
    return ", and ".join(steps) or "give them the same --delta"


def _repeats_with_heartbeats(results: Results) -> bool:
    """Return whether each fault that a perfect detector reported also ran with heartbeats."""
    faulty = [it for it in map(results.conditions, results.faults) if not it.is_first]
    return {it.fault for it in faulty} == {it.fault for it in faulty if it.beats}


def _compare_with_default(detection: Detection) -> tuple[bool, bool]:
    """Return whether the period and the timeout are those of the default heartbeat detector."""
    usual = choose_times(0, 0, detection.delta_s)
    has_period = math.isclose(detection.period_s, usual.period, rel_tol=1e-3)
    return has_period, math.isclose(detection.timeout_s, usual.timeout, rel_tol=1e-3)


def _list_flags(detection: Detection) -> Iterator[str]:
    """Yield the flags that give own heartbeats the default timing, which holds at any δ."""
    has_period, has_timeout = _compare_with_default(detection)
    if known := ALGORITHMS.get(detection.owner):
        for name in known.parameters:
            if name in PERIOD_PARAMETERS and not has_period:
                yield f"--param {detection.owner}.{name}=1"
            if name == "timeout" and not has_timeout:
                yield f"--param {detection.owner}.{name}=5"


def _needs_editing(cell: Cell) -> bool:
    """Return whether a user's algorithm has a timing of its own, which no known flag sets."""
    is_users = cell.detection.owner not in ("", *ALGORITHMS)
    return is_users and not all(_compare_with_default(cell.detection))
