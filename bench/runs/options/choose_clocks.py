"""Decide which algorithms of a run get the virtual clock, and say why any other does not."""

from collections.abc import Callable, Collection, Iterator, Mapping
from itertools import groupby
from typing import Any

from msgspec.structs import replace

from bench.engines.base.clock import (
    Clock,
    counts_only_cpu_time,
    explain_real_time,
    explain_wall_clock,
)
from bench.engines.base.interface import Settings
from bench.engines.base.overlay import has_delays
from bench.errors import BadInputError
from bench.runs.engine_registry import get_engine, has_clock
from bench.runs.options.grids import join_grids
from bench.runs.parse_options import parse_clock
from bench.runs.plan.divide_grids import drop_repeated_cells, keep_algorithms
from bench.trial.scenario import is_program

ONLY_CPU_TIME = (
    "on this system the virtual clock counts only CPU time, and not a handler's sleep or I/O"
)

NeedsWall = Callable[[Settings, str], bool]  # for a grid and one of its algorithms


def choose_clocks(settings: Settings, options: Mapping[str, Any]) -> Settings:
    """Return settings in which a profile's virtual clock has given way where it cannot serve.

    A typed clock never gives way, and raises BadInputError if it is impossible.
    """
    if "clock" in options:
        check_typed_clock(settings, options)
        return settings
    return give_way(settings, lambda grid, name: bool(explain_giving_way(grid, name)))


def move_waiting(settings: Settings, names: Collection[str]) -> Settings:
    """Return settings in which some algorithms have the wall clock because of their waits."""
    return give_way(settings, lambda _, name: name in names, waits=True)


def give_way(settings: Settings, needs_wall: NeedsWall, waits: bool = False) -> Settings:
    """Return settings in which only the algorithms that need it have moved to the wall clock."""
    if not any(needs_wall(grid, name) for grid, name in list_virtual(settings)):
        return settings
    grids = [part for grid in settings.grids for part in divide_by_clock(grid, needs_wall, waits)]
    return join_grids(drop_repeated_cells(grids), settings.project, settings.brief)


def list_virtual(settings: Settings) -> list[tuple[Settings, str]]:
    """List the algorithms that are meant for the virtual clock, each with its grid."""
    virtual = [grid for grid in settings.grids if grid.clock == Clock.VIRTUAL]
    return [(grid, name) for grid in virtual for name in grid.algorithms]


def divide_by_clock(grid: Settings, needs_wall: NeedsWall, waits: bool) -> Iterator[Settings]:
    """Divide a grid, so that only the algorithms that need it get the wall clock."""
    is_virtual = grid.clock == Clock.VIRTUAL
    for moves, names in groupby(grid.algorithms, lambda it: is_virtual and needs_wall(grid, it)):
        part = keep_algorithms(grid, tuple(names))
        if moves:
            part = replace(part, clock=Clock.WALL.value, check_clock=False, waits=waits)
        yield part


def explain_giving_way(grid: Settings, algorithm: str) -> str | None:
    """Return the line that says why an algorithm loses its grid's virtual clock, or None."""
    if grid.clock == Clock.WALL:
        return None
    if reason := explain_wall_clock(keep_algorithms(grid, (algorithm,))):
        who = f"{algorithm} runs" if is_program(algorithm) else "the trials run"
        why, _, _hint = reason.rpartition("; ")
        return describe_giving_way(who if has_delays(grid) else "trials on bare pipes run", why)
    if reason := explain_real_time(algorithm):
        return describe_giving_way(f"{algorithm} runs", f"{reason}; read self.now instead")
    return None


def describe_giving_way(who: str, reason: str) -> str:
    return f"{who} on the wall clock, because the virtual clock cannot serve: {reason}"


def check_typed_clock(settings: Settings, options: Mapping[str, Any]) -> None:
    """Refuse `--clock virtual` where it cannot serve."""
    if parse_clock(options.get("clock", Clock.WALL)) == Clock.WALL:
        return
    measured = [grid for grid in settings.grids if not get_engine(grid.engine).repeatable]
    for grid in measured or settings.grids:
        if not has_clock(grid.engine):
            problem = f"it is only for the engine processes, and not for {grid.engine}"
            raise BadInputError(f"--clock virtual: {problem}; leave it out")
        if reason := explain_wall_clock(grid):
            raise BadInputError(f"--clock virtual: {reason}")


def list_clock_notes(asked: Settings, options: Mapping[str, Any]) -> list[str]:
    """Return a line for each way in which times will differ from what the `asked` clock means."""
    notes = list[str | None]()
    if "clock" in options:
        notes += [warn_of_real_time(name) for _, name in list_virtual(asked)]
    else:
        notes += [explain_giving_way(grid, name) for grid, name in list_virtual(asked)]
    if list_virtual(choose_clocks(asked, options)) and counts_only_cpu_time():
        notes.append(ONLY_CPU_TIME)
    return list(dict.fromkeys(filter(None, notes)))


def warn_of_real_time(algorithm: str) -> str | None:
    reason = explain_real_time(algorithm)
    wrong = f"warning: the times of {algorithm} may be wrong on the virtual clock"
    return reason and f"{wrong}: {reason}; read self.now, or use --clock wall"
