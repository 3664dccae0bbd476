"""Build the matrix of failover times by real system and fault, and the answer above it."""

import re
from collections import Counter
from collections.abc import Iterator
from itertools import groupby, product
from math import inf
from typing import NamedTuple

import pandas as pd

import bench.services as services
from bench.report.data.cell_table import GroupedTrials, tabulate_cells
from bench.report.data.grouping import mark_faults
from bench.report.data.measures import FAILOVER
from bench.report.data.ranking import TOO_FEW, has_too_few_trials, tied_for_best
from bench.report.data.results import Results
from bench.report.systems.claims import FastestFailover, NotRecommended
from bench.report.systems.failover_race import Racer, list_racers
from bench.report.systems.fault_columns import (
    column_order,
    divide_columns,
    list_chart_columns,
)
from bench.report.systems.matrix_cells import UNKNOWN, MatrixCell, make_matrix_cell
from bench.report.systems.recipe_rating import choose_recipe, rate_recipes
from bench.report.table.system_cells import SystemCell, list_system_cells
from bench.trial.faults.spec import FaultSpec
from bench.trial.format_names_and_units import fault_title, format_time, join_names

Spots = dict[tuple[str, str], MatrixCell]  # by system and kind of fault


def list_matrix_cells(systems: Results) -> dict[tuple[str, int], Spots]:
    """Return every cell, by settings and size."""
    views: dict[tuple[str, int], list[SystemCell]] = {}
    for cell in list_system_cells(systems):
        views.setdefault((cell.key.parameters, cell.key.n), []).append(cell)
    older = list_system_cells(systems.before) if systems.before else []
    past = {cell.key: make_matrix_cell(cell) for cell in older}

    spots: dict[tuple[str, int], Spots] = {view: {} for view in views}
    for view, cells in views.items():
        for cell, column in zip(cells, _name_columns(cells), strict=True):
            spots[view][cell.key.algorithm, column] = _add_past(
                make_matrix_cell(cell), past.get(cell.key)
            )
    return spots


def _name_columns(cells: list[SystemCell]) -> Iterator[str]:
    """Yield the kind of each cell's fault, or all of it if a system ran several of that kind."""
    counts = Counter((cell.key.algorithm, cell.conditions.spec.kind) for cell in cells)
    ambiguous = {kind for (_, kind), count in counts.items() if count > 1}
    for cell in cells:
        kind = cell.conditions.spec.kind
        yield cell.conditions.name if kind in ambiguous else kind


SETTING_NAMES = {  # as a reader knows them
    "": "benchmark",
    "defaults=yes": "library defaults",
    "contained=on": "as PID 1",
    "client=go": "Python client, Go’s retries",
    "client=go,ttl=15": "the same, 15/10/2 s",
    "client=go,renew=107,retry=26,ttl=137": "the same, 137/107/26 s",
}
GROUP_NAMES = ("Locks and leases", "Servers", "Others")
# The same without `--param`, when the first two do not compete on equal terms
DEFAULT_GROUP_NAMES = ("Locks, tuned to a TTL of 3 or 4 s", "Servers at their defaults", "Others")
MAX_DESCRIBED = 4  # systems that do not recover from a fault, in a sentence each
MAX_WATCHED = 30  # systems in a chart that is open from the start

SystemRow = tuple[str, list[MatrixCell | None]]  # a system, with a cell for each column
SystemGroup = tuple[str, list[SystemRow]]  # systems of one kind


class Matrix(NamedTuple):
    """The real systems of a run at one of their settings and one size."""

    settings: str
    n: int
    recommendation: str | None  # the lock or lease to use
    winner: str  # a sentence on the systems that fail over fastest
    best: list[str]  # their names
    never: str  # and one on those that had not recovered when their trials ended
    heads: list[str]
    groups: list[SystemGroup]
    chart: list[int]  # the columns that are also drawn as bars
    tables: list[tuple[str, list[int]]]  # the columns that are shown together, with their title
    spared: set[tuple[str, int]]  # (system, column) where the fault does not apply
    race: list[Racer]  # the same systems, to watch
    claims: list[FastestFailover]  # what `winner` says

    @property
    def answer(self) -> str:
        """Return the one statement that heads the page."""
        return self.recommendation or self.never or self.winner

    @property
    def cells(self) -> list[MatrixCell]:
        """Return all cells that were tried."""
        rows = [row for _, members in self.groups for _, row in members]
        return [cell for row in rows for cell in row if cell]

    @property
    def stand_ins(self) -> set[str]:
        """Return the systems whose backend only imitates the real one."""
        rows = [row for _, members in self.groups for row in members]
        return {name for name, cells in rows if any(cell and cell.uses_stand_in for cell in cells)}

    @property
    def has_stale_leader(self) -> bool:
        return any(cell.is_stale for cell in self.cells)

    @property
    def has_unknown_time(self) -> bool:
        return any(cell.text == UNKNOWN for cell in self.cells)

    def groups_in(self, columns: list[int]) -> list[SystemGroup]:
        """Return the groups with only those systems that have a cell in `columns`."""
        groups = []
        for title, rows in self.groups:
            tried = [(name, row) for name, row in rows if any(row[at] for at in columns)]
            if tried:
                groups.append((title, tried))
        return groups

    def chart_scale(self, rows: list[SystemRow]) -> float:
        """Return the seconds that fill the width of a group's bars."""
        drawn = [row[column] for _, row in rows for column in self.chart]
        lengths = [cell.time + cell.overlap for cell in drawn if cell and not cell.failure]
        return max(lengths, default=0) or 1


def list_matrices(systems: Results) -> list[Matrix]:
    """Build a matrix for each combination of settings and size, the usual ones first."""
    places = list_matrix_cells(systems)
    matrices = []
    for settings, n in sorted(places, key=_view_order):
        cells = places[settings, n]
        met = dict.fromkeys(kind for _, kind in cells)  # each once
        kinds = sorted(met, key=column_order)
        heads = {kind: fault_title(kind) for kind in kinds}

        trials = systems.trials
        has_settings = trials["parameters"] == settings
        has_size = trials["n"] == n
        part = systems.select(has_settings & has_size)
        rated = rate_recipes(part).rename(index=_drop_settings)
        winner, found = _find_winner(part, rated)
        group_names = GROUP_NAMES if settings else DEFAULT_GROUP_NAMES
        matrix = Matrix(
            settings=SETTING_NAMES.get(settings, settings),
            n=n,
            recommendation=_recommend(rated),
            winner=winner,
            best=[*found[0].names] if found else [],
            claims=found,
            never=_list_failures(cells, heads),
            heads=list(heads.values()),
            groups=_group_systems(cells, kinds, group_names),
            chart=list_chart_columns(kinds),
            tables=list(divide_columns(kinds)),
            spared=_inapplicable_cells(cells, kinds),
            race=list_racers(part.trials),
        )
        matrices.append(matrix)
    return matrices


def _inapplicable_cells(cells: Spots, kinds: list[str]) -> set[tuple[str, int]]:
    """Return the (system, column) pairs in which the fault does not apply."""
    names = {name for name, _ in cells}
    pairs = product(names, range(len(kinds)))
    return {(name, at) for name, at in pairs if not services.supports_faults(name, kinds[at])}


def _add_past(cell: MatrixCell, past: MatrixCell | None) -> MatrixCell:
    """Note in a cell what an older run said there, if it said something else."""
    if past is None:
        return cell
    changes = []
    if past.text != cell.text:
        changes.append(past.text)
    if past.two != cell.two:
        changes.append(past.two_leaders if past.two else past.more or "without two leaders")
    return cell._replace(before=", ".join(changes))


def _list_failures(cells: Spots, heads: dict[str, str]) -> str:
    """Describe the systems that did not recover from a fault; only count them if many."""
    failed: dict[tuple[str, str], list[str]] = {}  # how each system fails, and under which faults
    counts = Counter[str]()
    for (name, kind), cell in cells.items():
        if cell.failure:
            failed.setdefault((name, cell.more), []).append(kind)
            counts[heads[kind]] += 1
    if len(failed) <= MAX_DESCRIBED:
        sentences = []
        for (name, _), kinds in failed.items():
            faults = [heads[kind] for kind in kinds]
            sentences.append(_format_failure(name, cells[name, kinds[0]], faults))
        return " ".join(sentences)

    names = {name for name, _ in failed}
    every = len({name for name, _ in cells})
    parts = join_names([f"{count} under “{head}”" for head, count in counts.most_common()])
    return f"{len(names)} of {every} had no single leader when their trials ended: {parts}."


def _format_failure(name: str, cell: MatrixCell, faults: list[str]) -> str:
    """Describe a system that did not recover from some faults; `cell` is that of the first."""
    others = ""
    if len(faults) == 2:
        others = ", and another fault"
    elif len(faults) > 2:
        others = f", and {len(faults) - 1} other faults"
    what = f"{cell.more} for more than {format_time(cell.time)}"
    return f"{name}: {what}, when the trials ended ({faults[0]}{others})."


# -- the order of rows and columns ---------------------------------------------------------------


def _view_order(place: tuple[str, int]) -> tuple[int, list[str | float], int]:
    """Return the sort key of a view: usual settings first, `ttl=10` after `ttl=2`."""
    settings, n = place
    rank = [*SETTING_NAMES, settings].index(settings)
    parts: list[str | float] = []
    for at, word in enumerate(re.split(r"(\d+(?:\.\d+)?)", settings)):
        is_number = at % 2 == 1  # every other part is one
        parts.append(float(word) if is_number else word)
    return rank, parts, n


def _group_systems(spots: Spots, kinds: list[str], titles: tuple[str, ...]) -> list[SystemGroup]:
    """Group the rows of the matrix, each group sorted by its time under the first fault.

    Among a user's own services, those that do not recover from some fault come first.
    """
    failed = Counter(name for (name, _), cell in spots.items() if cell.failure)

    def rank(name: str) -> tuple[int, int, float, str]:
        cell = spots.get((name, kinds[0]))
        # Those that did not meet it are last
        time = cell.time if cell and not cell.failure else inf
        group = _find_group(name)
        failures = failed[name] if GROUP_NAMES[group] == "Others" else 0
        return group, -failures, time, name

    names = sorted({name for name, _ in spots}, key=rank)
    groups = []
    for group, members in groupby(names, _find_group):
        rows = []
        for name in members:
            cells = [spots.get((name, kind)) for kind in kinds]
            rows.append((name, cells))
        groups.append((titles[group], rows))
    return groups


def _find_group(name: str) -> int:
    """Return the index of a system's group in `GROUP_NAMES`."""
    adapter = services.get_adapter(name)
    if adapter is None:
        return 2
    return 0 if adapter.tuned else 1


# -- the sentence above it -----------------------------------------------------------------------


def _recommend(rated: pd.DataFrame) -> str | None:
    """Name the recipe to use, or return None if none qualifies or they cannot be ranked."""
    eligible = rated[rated["against"] == ""]
    if len(eligible) < 2 or has_too_few_trials(eligible):
        return None
    name = choose_recipe(eligible)
    crash = format_time(eligible["crash"][name])
    pause = format_time(eligible["hang"][name])
    times = f"{crash} after a crash and {pause} after a pause"
    return f"Recommended: {name}. Its median failover time is {times}."


def _find_winner(part: Results, rated: pd.DataFrame) -> tuple[str, list[FastestFailover]]:
    """Return the systems that fail over fastest, as sentences and as a list.

    Locks and leases are ranked by the slower of a crash and a pause. If none can be recommended,
    all systems are ranked by a crash. The sentence names the winners if they are few, otherwise
    only the first.
    """
    times = rated[rated["against"] == ""]
    rejected = rated[rated["against"] != ""]
    what = "after a crash or a pause"
    of = ""
    if len(rated) < part.trials["algorithm"].nunique():
        of = "locks and leases"
    if times.empty:
        times = _rate_crashes(part)
        rejected = rated.iloc[:0]
        what = "after a crash"
        of = ""
    if times.empty:
        return "", []
    if has_too_few_trials(times):
        least = format_time(times["time"].min())
        most = format_time(times["time"].max())
        return f"{TOO_FEW}: {what}, failover takes {least} to {most}.", []

    near = tied_for_best(times)
    slowest = float(times.loc[near, "time"].max())
    as_fast = rejected[rejected["time"] <= slowest]
    by_reason = as_fast.groupby("against")
    others = [NotRecommended(tuple(rows.index), str(reason)) for reason, rows in by_reason]
    soonest = FastestFailover(
        names=tuple(near),
        of=of,
        what=what,
        n=int(part.trials["n"].iloc[0]),
        settings=part.trials["parameters"].iloc[0],
        time=slowest,
        others=tuple(others),
    )
    return soonest.words, [soonest]


def _drop_settings(name: str) -> str:
    """Return a system's name without its settings, which the page shows elsewhere."""
    return name.partition(" (")[0]


def _crashes_or_pauses(fault: FaultSpec) -> bool:
    """Return whether a fault begins with a crash or a pause of the leader, on plain links."""
    is_stop = fault.node_faults[:1] in (("leader-crash",), ("pause",))
    return is_stop and fault.unseats_leader and not fault.link_faults


def _rate_crashes(part: Results) -> pd.DataFrame:
    """Return the failover time after a crash, for each system that always recovered.

    A system that did not recover from a pause is left out: the matrix shows that it fails.
    """
    trials = part.trials[~part.trials["invalid"]]
    is_injected = mark_faults(trials, _crashes_or_pauses)
    injected = trials[is_injected]
    accepted_late = injected["stale_accepted"] > 0
    sound = injected["elected"] & ~accepted_late
    always_sound = sound.groupby(injected["algorithm"]).transform("all")
    injected = injected[always_sound]
    crashes = injected[mark_faults(injected, lambda fault: fault.is_leader_crash)]
    cells = tabulate_cells(GroupedTrials(crashes, ["algorithm"]), FAILOVER)
    return cells.rename(columns={"value": "time"}).sort_index()
