"""Say in one sentence each why some cells are not ranked, and which flag mends that."""

import math
from collections.abc import Callable, Iterable, Iterator, Sequence

from algorithms import ALGORITHMS
from bench.report.data.measures import Caveat
from bench.report.data.results import Results
from bench.report.table.cells import Cell, Detection
from bench.report.table.sections import Column
from bench.trial.failure_detector import choose_times
from bench.trial.format_names_and_units import join_names, name_some

PERIOD_PARAMETERS = ("heartbeat", "period")  # what the built-in algorithms call it


def list_caveats(
    results: Results,
    columns: Sequence[Column],
    label: Callable[[str], str] | None = None,
    where: str = "",
) -> Iterator[str]:
    """Yield a sentence for each caveat in some columns, whose keys `label` makes readable.

    `where` says at which of their values the cores decide, as in ` (n = 32)`.
    """
    label = label or (lambda name: results.variant(name).label)
    labelled = [{label(name): cell for name, cell in column.items()} for column in columns]
    if names := name_those(labelled, Caveat.PERIODIC):
        yield f"Heartbeats decide the elections of {names}, and are not counted."
    if names := name_those(labelled, Caveat.CPU_BOUND):
        flag = "raise --latency" if results.link_delay else "add --latency 20ms"
        if results.link_delay in results.trials["topology"].unique():
            flag = "add -e simulate"  # the graph has the delays, and they are the experiment
        cells = [cell for column in columns for cell in column.values()]
        times = {cell.measure.name.lower() for cell in cells if cell.caveat is Caveat.CPU_BOUND}
        cause = f"This machine's cores decide the {join_names(sorted(times))} of {names}{where}"
        yield f"{cause}; to let the links decide, {flag}."
    if name_those(labelled, Caveat.NO_MAJORITY):
        yield "With no majority alive, each model decides what a quorum is, so nothing is ranked."
    for column in labelled:
        timed = {name: cell for name, cell in column.items() if cell.has_value}
        if {cell.caveat is Caveat.DETECTION for cell in timed.values()} == {True, False}:
            yield _describe_detection(timed)
            return


def name_those(columns: Iterable[Column], caveat: Caveat) -> str:
    """Name the keys of the cells with a caveat; return an empty string if there are none."""
    names = (name for column in columns for name, cell in column.items() if cell.caveat is caveat)
    return name_some([*dict.fromkeys(names)])


def _describe_detection(column: Column) -> str:
    """Say who detects faults otherwise than the fastest, and how to give all the same timing."""
    odd = [name for name, cell in column.items() if cell.caveat is Caveat.DETECTION]
    usual = [name for name in column if name not in odd]
    verb = "detects" if len(odd) == 1 else "detect"
    detector = column[usual[0]].detection.words
    difference = f"{name_some(odd)} {verb} faults otherwise than {name_some(usual)} ({detector})"
    flags = dict.fromkeys(flag for cell in column.values() for flag in _list_flags(cell.detection))
    steps = [f"use {' '.join(flags)}"] if flags else []
    if own := name_some([name for name, cell in column.items() if _needs_editing(cell)]):
        steps.append(f"give {own} a heartbeat every δ and a timeout of 5δ")
    advice = ", and ".join(steps) or "give them the same --delta"
    return f"{difference}; to compare their times, {advice}."


def _compare_with_default(detection: Detection) -> tuple[bool, bool]:
    """Return whether the period and the timeout are those of the default heartbeat detector."""
    usual = choose_times(0, 0, detection.delta_s)
    has_period = math.isclose(detection.period_s, usual.period, rel_tol=1e-3)
    return has_period, math.isclose(detection.timeout_s, usual.timeout, rel_tol=1e-3)


def _list_flags(detection: Detection) -> Iterator[str]:
    """Yield the flags that give a cell the default timing, which holds at any δ."""
    has_period, has_timeout = _compare_with_default(detection)
    if not detection.owner and not (has_period and has_timeout):
        yield "--detector heartbeat"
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
