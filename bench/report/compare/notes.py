"""Name the differences between two runs that may explain a change, such as the machine."""

from collections.abc import Iterator
from pathlib import Path
from typing import Any

import numpy as np

from algorithms import ALGORITHMS
from bench.report.compare.samples import MARGIN_IF_BUSY, slowdown_margin
from bench.report.data.condition_columns import CONDITIONS
from bench.report.data.condition_keys import LOOSE_CONDITIONS
from bench.report.data.grouping import CELL_COLUMNS, CellKey, depends_on_load
from bench.report.data.results import Results
from bench.report.data.statistic import MEDIAN
from bench.report.data.winners import list_winner_measures
from bench.report.narrative.hosts_network import list_hosts
from bench.report.table.cells import list_cells
from bench.run_options import name_flag
from bench.runs.code_version import CodeVersion, list_changed_measured
from bench.trial.format_names_and_units import format_ms
from bench.trial.loader.checksums import find_changed
from bench.trial.network.measurements import GivenGraph, Measurement, is_same_network
from bench.trial.network.topology import shorten


def note_conditions(before: Results, after: Results, aliases: dict[str, str]) -> list[str]:
    """List other differences between two runs that may explain a change."""
    notes = []
    machines = [_describe_machine(before), _describe_machine(after)]
    if machines[0] != machines[1] and not before.simulated:
        notes.append(f"other machines: {'; '.join(machines)}")
    old, new = _pair_versions(before, after, aliases)
    if changed := list_edited_files(before, after, aliases):
        notes.append(f"other code: {', '.join(changed)}")
    if defaults := old.list_changed_defaults(new):
        notes.append(f"other defaults: {', '.join(defaults)}")
    if values := list_changed_measured(before.metadata, after.metadata, aliases):
        notes.append(f"other measured values: {', '.join(values)}")
    if files := list_other_networks(before, after):
        notes.append(f"another network under the same name: {', '.join(files)}")
    has_wall_times = all(depends_on_load(run.trials) for run in (before, after))
    if has_wall_times and slowdown_margin(before, after) == MARGIN_IF_BUSY:
        factor = f"a factor of {MARGIN_IF_BUSY:g}"
        notes.append(f"the machine was busy: only times that differ by more than {factor} count")
    return [*notes, *_describe_winners(before, after, aliases)]


def list_other_options(before: Results, after: Results) -> list[str]:
    """List the options that differ between paired cells, such as δ."""
    return [*_describe_loose_conditions(before, after), *_describe_delta(before, after)]


def note_renames(aliases: dict[str, str]) -> list[str]:
    """Name the pairs of algorithms that differ in more than their directory."""
    renamed = [(new, old) for new, old in aliases.items() if Path(new).name != Path(old).name]
    return [f"{new} is taken for a new name of {old}" for new, old in renamed]


def list_edited(before: Results, after: Results, aliases: dict[str, str]) -> set[str]:
    """Return the users' algorithms whose files differ, by their names in the first run."""
    old, new = _pair_versions(before, after, aliases)
    users = (old.sources.keys() & new.sources.keys()) - ALGORITHMS.keys()
    return {name for name in users if find_changed({name: old.sources[name]}, new.sources)}


def list_edited_files(before: Results, after: Results, aliases: dict[str, str]) -> list[str]:
    """List the files of the algorithms that differ between two runs."""
    old, new = _pair_versions(before, after, aliases)
    return old.list_changed_files(new)


def list_other_networks(before: Results, after: Results) -> list[str]:
    """List the files that differ under one name. Outputs name a graph without its directory."""

    def by_name(results: Results) -> dict[str, Measurement]:
        stored = results.metadata.measurements.items()
        return {shorten(name) if isinstance(it, GivenGraph) else name: it for name, it in stored}

    theirs = by_name(after)
    own = by_name(before).items()
    return [name for name, it in own if not is_same_network(theirs.get(name, it), it)]


def _describe_winners(before: Results, after: Results, aliases: dict[str, str]) -> Iterator[str]:
    """Yield how each measure of the winners changed, in the cells whose intervals lie apart."""
    before, after = before.textbook, after.textbook
    for measure in list_winner_measures(after):
        if measure not in list_winner_measures(before):
            continue
        old = list_cells(before, measure, MEDIAN)
        for key, new in list_cells(after, measure, MEDIAN).items():
            was = old.get(key._replace(algorithm=aliases.get(key.algorithm, key.algorithm)))
            if was and (was.high < new.low or new.high < was.low) and was.text != new.text:
                cell = f"{after.variant(key.algorithm).label}, {key.fault}, n = {key.n}"
                unit = " ms" if measure.is_time else ""
                yield f"other winners: {cell}: {measure.name.lower()} {was.text} → {new.text}{unit}"


def _describe_machine(results: Results) -> str:
    if results.spans_hosts:
        return ", ".join(list_hosts(results))
    machine = results.metadata.machine
    return f"{machine.cpu}, {machine.cores}, {machine.release}"


def _pair_versions(
    before: Results, after: Results, aliases: dict[str, str]
) -> tuple[CodeVersion, CodeVersion]:
    """Return the code of both runs, with the algorithms under their names in the first."""
    newer = CodeVersion.stored_in(after.metadata).select(aliases)
    return CodeVersion.stored_in(before.metadata), newer


def _describe_loose_conditions(before: Results, after: Results) -> Iterator[str]:
    """Yield the options in which paired cells differ. The engine and δ have notes of their own."""
    old, new = (run.trials.groupby(CELL_COLUMNS) for run in (before, after))
    for name in sorted(set(LOOSE_CONDITIONS) - {"engine", "delta"}):
        column = CONDITIONS[name]
        then, now = old[column].first().align(new[column].first(), join="inner")
        for was, value in sorted(set(zip(then, now, strict=True))):
            is_other_engine = name == "clock" and "" in (was, value)
            if was != value and not is_other_engine:
                both = f"{was or 'the default'} before, and {value or 'the default'} after"
                yield f"other {name_flag(name)}: {both}"


def _describe_delta(before: Results, after: Results) -> list[str]:
    """Return a note if δ, the bound on one hop, differs in a cell that both runs have.

    Engines calibrate it for each run, and nodes wait for multiples of it.
    """
    old = before.trials.groupby(CELL_COLUMNS)["delta_s"].median()
    new = after.trials.groupby(CELL_COLUMNS)["delta_s"].median()
    distances = (new / old).dropna().transform("log").abs()  # real systems have no delta
    if not (distances > np.log(1.05)).any():
        return []
    key: Any = distances.idxmax()
    now = format_ms(new[key])
    then = format_ms(old[key])
    what = f"delta is {now} ms instead of {then} ms at n = {CellKey(*key).n}"
    return [f"{what}: timeouts scale with it, so only a larger change of a time counts"]
