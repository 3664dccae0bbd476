"""Turn the stored rows of a run into data frames, a chunk at a time.

A row takes several times as much memory as an object as it does in a frame. So a table that is as
this suite wrote it is never held whole. Any other table is left to `bench.runs.storage.reader`,
which repairs or explains it.
"""

import csv
import os
import warnings
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from itertools import islice
from pathlib import Path
from typing import Any, NamedTuple, TypeAlias, get_args, get_type_hints

import pandas as pd

import bench.services as services
from bench._support.host.info import read_memory
from bench.errors import BadInputError, ElectionBenchError, ElectionBenchWarning
from bench.runs.storage.reader import KINDS_TABLE, read_trials_layout
from bench.runs.storage.tolerant_csv_reader import (
    MAX_CELL_CHARS,
    Item,
    Layout,
    parse_line,
    read_header,
)
from bench.trial.row import LEADER_VALUES, KindCount, SystemTrial, Trial
from bench.trial.tolerated_failure_rate import FailureRateTracker

CHUNK_ROWS = 2000
MAX_EXACT_FLOAT32 = 2**24
# Lower bounds of the bytes that a trial needs, so that no run is refused that fits. A run of one
# cell took 1,900 in a report, 1,600 as the second run of `compare`, and 5,200 in a merge. The size
# of a table is no guide: rows of 1,000 nodes take 20 times the disk, but not the memory.
# tests/perf/report_memory.py measures it
MIN_TRIAL_BYTES = 1500
MIN_MERGED_TRIAL_BYTES = 4000
MAX_MEMORY_FACTOR = 5  # a run of many cells, such as one of the default profile, took 7,300
# Column dtypes, without and with missing values
_TYPES: dict[type, Any] = {int: "int64", float: "float64", bool: "bool", str: "str"}
_TYPES_WITH_GAPS: dict[type, Any] = {int: "float64", float: "float64", bool: "boolean"}

TRIAL_COLUMNS = get_type_hints(SystemTrial) | get_type_hints(Trial)
del TRIAL_COLUMNS[LEADER_VALUES]
KIND_COLUMNS = get_type_hints(KindCount)
# No figure, table or sentence reads these, so compact frames leave them out
UNREPORTED_COLUMNS = (
    *("term", "max_rss_kb", "false_suspicions", "announcements", "stale_messages", "sent"),
    *("duplicated", "received", "dropped", "causal_depth", "churn"),
    *("unlucky", "elections"),
)
MIN_COMPACT_BYTES = 20_000_000  # of stored rows; smaller runs keep 64 bits

# Some rows of a column. To make a Series of each took a tenth of the time to load a small run
Chunk: TypeAlias = pd.api.extensions.ExtensionArray


class IrregularTableError(ElectionBenchError):
    """A table is missing, damaged or edited, and needs the tolerant reader."""


class Frames(NamedTuple):
    """The two tables of a run. `trials` also has `invalid_reason`, `broken` and `real`."""

    trials: pd.DataFrame
    kinds: pd.DataFrame


def count_stored_bytes(folder: Path) -> int:
    """Return the size of the two tables of a run."""
    tables = [folder / "trials.csv", folder / "kinds.csv"]
    return sum(path.stat().st_size for path in tables if os.path.isfile(path))


def is_large(folder: Path) -> bool:
    """Return whether a run is so large that compact frames pay."""
    return count_stored_bytes(folder) >= MIN_COMPACT_BYTES


def _count_stored_trials(folder: Path) -> int:
    """Count the rows of `trials.csv` without parsing them; its reader reports any damage."""
    path = folder / "trials.csv"
    if os.path.isfile(path):
        with suppress(OSError), path.open("rb") as file:
            # A spreadsheet may add a million lines without a cell
            return sum(1 for line in islice(file, 1, None) if line.strip(b' ,;\t"\r\n\0'))
    return 0


def check_memory(folders: Iterable[Path], is_merge: bool = False) -> None:
    """Raise BadInputError if these runs cannot fit into memory together; warn if they may not."""
    trials = sum(map(_count_stored_trials, folders))
    needed = trials * (MIN_MERGED_TRIAL_BYTES if is_merge else MIN_TRIAL_BYTES)
    _, available = read_memory()
    advice = f"{available / 1e9:,.2f} GB are available; use a larger machine, or fewer trials a run"
    if needed > available:
        least = f"at least {needed / 1e9:,.2f} GB of memory"
        raise BadInputError(f"{trials:,} trials need {least}, and {advice}")
    if MAX_MEMORY_FACTOR * needed > available:
        most = f"{MAX_MEMORY_FACTOR * needed / 1e9:,.2f} GB of memory"
        warnings.warn(f"{trials:,} trials may need {most}, and {advice}", ElectionBenchWarning, 2)


def stream_frames(folder: Path, finished: bool, compact: bool) -> Frames | None:
    """Read the tables of a run in chunks, or return None if one is irregular.

    With `compact`, a large run gets compact frames (see `make_frames`).
    """
    try:
        rows = _stream_rows(folder / "trials.csv", read_trials_layout(folder), finished)
        counts = _stream_rows(folder / "kinds.csv", KINDS_TABLE, finished)
        frames = make_frames(rows, counts, compact and is_large(folder))
    except IrregularTableError:
        return None
    if not frames.trials["trial"].is_unique or frames.kinds.duplicated(["trial", "kind"]).any():
        return None
    return frames


def _stream_rows(path: Path, layout: Layout[Item], finished: bool) -> Iterator[Item]:
    """Yield the rows of a table; raise IrregularTableError at the first line that is not one."""
    csv.field_size_limit(MAX_CELL_CHARS)
    if not os.path.isfile(path):
        raise IrregularTableError
    try:
        with path.open("rb") as file:
            header = read_header(path, file.readline().decode(), layout)
            if not all(header.names):
                raise IrregularTableError
            for line in file:
                if not line.endswith(b"\n") and not finished:  # the run was killed while writing it
                    return
                row, invalid_cells = parse_line(line.rstrip(b"\r\n").decode(), header, layout)
                if invalid_cells:
                    raise IrregularTableError
                yield row
    except (OSError, ValueError, csv.Error, BadInputError) as error:
        raise IrregularTableError from error


def make_frames(
    rows: Iterable[Trial | SystemTrial], counts: Iterable[KindCount], compact: bool = False
) -> Frames:
    """Build the frames of a run from its rows.

    Compact frames take half the memory: they lack `UNREPORTED_COLUMNS`, times have seven digits,
    and counts have 32 bits where they fit.
    """
    omitted = UNREPORTED_COLUMNS if compact else ()
    wanted = {name: kind for name, kind in TRIAL_COLUMNS.items() if name not in omitted}
    failure_rates = FailureRateTracker()
    columns = defaultdict[str, list[Chunk]](list)
    leader_values = list[pd.DataFrame]()
    for chunk in _split(rows):
        leader_values.append(_tabulate_leader_values(chunk))
        _append_columns(columns, chunk, wanted, compact)
        reasons = [row.invalid_reason or "" for row in chunk]
        columns["invalid_reason"].append(pd.array(reasons, dtype="str"))
        columns["broken"].append(pd.array([row.is_broken for row in chunk], dtype=bool))
        are_real = [isinstance(row, SystemTrial) for row in chunk]
        columns["real"].append(pd.array(are_real, dtype=bool))
        untested = [isinstance(row, SystemTrial) and services.missing_effect(row) for row in chunk]
        columns["untested"].append(pd.array(untested, dtype=bool))
        for row in chunk:
            failure_rates.note(row)
    trials = _join(columns)
    for column, values in pd.concat(leader_values, ignore_index=True).items():
        trials[column] = values
    # A cell that exceeds its tolerated failure rate also shows an error
    trials["broken"] |= trials["trial"].isin([row.trial for row in failure_rates.excess_failures()])

    for some_counts in _split(counts):
        _append_columns(columns, some_counts, KIND_COLUMNS, compact)
    return Frames(trials, _join(columns).rename(columns={"kind_class": "class"}))


def _tabulate_leader_values(rows: Sequence[Trial | SystemTrial]) -> pd.DataFrame:
    """Return the leaders' values, with a column for each node property."""
    return pd.DataFrame([getattr(row, LEADER_VALUES, {}) for row in rows], dtype=float)


def _split(rows: Iterable[Item]) -> Iterator[list[Item]]:
    """Yield the rows in chunks; without rows, yield one empty chunk."""
    rest = iter(rows)
    yield list(islice(rest, CHUNK_ROWS))
    while chunk := list(islice(rest, CHUNK_ROWS)):
        yield chunk


def _append_columns(
    columns: Mapping[str, list[Chunk]],
    rows: Sequence[object],
    kinds: Mapping[str, Any],
    compact: bool,
) -> None:
    """Append each attribute in `kinds` to its column, with its declared type.

    An attribute that a row lacks becomes NaN or an empty string.
    """
    for name, declared in kinds.items():
        alternatives = get_args(declared) or (declared,)
        kind = alternatives[0]  # `float` of `float | None`
        empty = "" if kind is str else None
        values = [getattr(row, name, empty) for row in rows]
        if kind is str:  # equal strings share one object
            shared = dict[object, Any]()
            values = [shared.setdefault(value, value) for value in values]
        types = _TYPES_WITH_GAPS if None in values else _TYPES
        column = pd.array(values, dtype=types[kind])
        # δ is printed with all its digits, so that it can be typed back
        if compact and name != "delta_s":
            column = _narrow(pd.Series(column), kind).array
        columns[name].append(column)


def _narrow(column: "pd.Series[Any]", kind: type) -> "pd.Series[Any]":
    """Convert a column of numbers to 32 bits, unless that would change a count."""
    if kind is float:
        return column.astype("float32")
    if kind is int and not (column.abs() > MAX_EXACT_FLOAT32).any():
        return column.astype("float32" if column.hasnans else "int32")
    return column


def _join(columns: dict[str, list[Chunk]]) -> pd.DataFrame:
    """Move the chunks out of `columns` into one frame."""
    joined = {}
    for name in list(columns):
        chunks = columns.pop(name)
        # Concatenating single chunks would take a tenth of the time to load a small run
        joined[name] = chunks[0] if len(chunks) == 1 else pd.concat(map(pd.Series, chunks)).array
    return pd.DataFrame(joined)
