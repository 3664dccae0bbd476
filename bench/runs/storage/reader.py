"""Read and validate the files of a run, which may be damaged or untrusted."""

import os
import re
from collections.abc import Iterable
from functools import partial
from operator import attrgetter
from pathlib import Path
from typing import Any

import msgspec

from bench._support.plural import pluralize
from bench._support.shell_commands import format_command
from bench._support.text_files import check_nesting, decode_text, explain_json
from bench.errors import BadInputError, reading
from bench.runs.storage.csv_values import InvalidCellError, cell_type
from bench.runs.storage.lost_points import list_maxima
from bench.runs.storage.manifest import Manifest
from bench.runs.storage.rerun_commands import format_resume
from bench.runs.storage.rounded_seeds import may_be_rounded, restore_seeds
from bench.runs.storage.tolerant_csv_reader import (
    Layout,
    format_problems,
    read_file,
    read_table,
    scan_table,
)
from bench.trial.events import Log, decode_events
from bench.trial.execution_record import TrialVerdict
from bench.trial.failure_detector import parse_detector
from bench.trial.faults.catalogue import FAULTS
from bench.trial.row import LEADER_VALUES, SCHEMA, KindCount, Row, SystemTrial, Trial

KIND_COLUMNS = ("trial", "kind", "class", "count", "bytes")
# Columns with numbers and commas
LIST_COLUMNS = {"ids", "initiators", "dead", "option_ids", "option_initiators"}
WORD_COLUMNS = {"engine", "verdict", "stop"}  # columns with one word of ours
VERDICTS = tuple(TrialVerdict)
MAX_NAME_BYTES = 255  # of a directory
MAX_LISTED_TRIALS = 12  # trials that a message names


def find_run(path: str | Path) -> Path:
    """Return the directory of a run, given it, a link to it, or a file in it."""
    found = Path(path).expanduser().resolve()
    if not os.path.isfile(found):
        return found
    return follow_pointer(found) or found.parent


def follow_pointer(path: Path) -> Path | None:
    """Return the run that a file names in place of a symbolic link, or None if it is no such file.

    The run may be gone if the file is `latest`.
    """
    if not path.is_file() or path.stat().st_size > MAX_NAME_BYTES:
        return None
    name = path.read_text(encoding="utf-8", errors="replace")
    if not re.fullmatch(r"[^/\\\n\0]+", name):
        return None
    run = path.parent / name
    return run if path.name == "latest" or (run / "manifest.json").exists() else None


# -- tables --------------------------------------------------------------------------------------


def _list_kinds(*row_types: type[msgspec.Struct]) -> dict[str, type]:
    """Return the cell type of each column, by its name in the file."""
    kinds = dict[str, type]()
    for row_type in row_types:
        for field in msgspec.structs.fields(row_type):
            kinds[field.encode_name] = cell_type(field.type)
    return kinds


def _convert_row(cells: dict[str, Any]) -> Trial | SystemTrial:
    for column in LIST_COLUMNS & cells.keys():
        # pandas writes the single position 3 as 3.0 if other cells are empty
        cells[column] = cells[column].replace(" ", "").removesuffix(".0")
    for column in WORD_COLUMNS & cells.keys():
        cells[column] = cells[column].lower()
    # The messages of real systems cannot be counted
    kind: type[Trial | SystemTrial] = SystemTrial
    if "messages" in cells or "within_model" in cells:
        kind = Trial
    row: Trial | SystemTrial = msgspec.convert(cells, kind, strict=False)
    _check_row(row)
    return row


def _check_row(row: Trial | SystemTrial) -> None:
    """Check what every report relies on."""
    if row.detector:
        try:
            parse_detector(row.detector, 1.0)
        except ValueError:
            right = "a detector, such as perfect"
            raise InvalidCellError("detector", row.detector, right) from None
    for fault in row.fault.split("+"):
        name, _, _ = fault.partition(":")
        if name not in FAULTS:
            raise InvalidCellError("fault", row.fault, "a fault of the catalogue")
    if row.ids.strip("0123456789,"):
        raise InvalidCellError("ids", row.ids, "a list of numbers")
    if row.verdict not in VERDICTS:
        raise InvalidCellError("verdict", row.verdict, f"one of {', '.join(VERDICTS)}")
    if row.n < 1:
        raise InvalidCellError("n", str(row.n), "a number of nodes")


ROW_KINDS = _list_kinds(SystemTrial, Trial)
del ROW_KINDS[LEADER_VALUES]
# A report does not need their cells, or treats a row without them as an older one
OPTIONAL_COLUMNS = frozenset(
    ("quiet_s", "load", "churn", "leaders", "elections", "service_cpu", "service_writes_s")
)
TRIALS_TABLE = Layout(
    kinds=ROW_KINDS,
    required=[field.name for field in msgspec.structs.fields(Row) if field.required],
    optional=OPTIONAL_COLUMNS,
    convert=_convert_row,
    identify=attrgetter("trial", "run", "algorithm", "n", "fault", "seed"),
    floats=dict.fromkeys(name for name, kind in ROW_KINDS.items() if kind is float),
)
KINDS_TABLE = Layout(
    kinds=_list_kinds(KindCount),
    required=KIND_COLUMNS,
    optional=(),
    convert=lambda cells: msgspec.convert(cells, KindCount, strict=False),
    identify=attrgetter("trial", "kind"),
)


def _read_manifest_or_empty(folder: Path) -> Manifest:
    try:
        return read_manifest(folder)
    except BadInputError:
        return Manifest()


def read_trials_layout(folder: Path) -> Layout[Trial | SystemTrial]:
    """Return the layout of a run's `trials.csv`, with the manifest's maxima and node properties."""
    manifest = _read_manifest_or_empty(folder)
    layout = TRIALS_TABLE._replace(maxima=list_maxima(manifest))
    columns = manifest.list_property_columns()
    if not columns:
        return layout
    kinds = ROW_KINDS | dict.fromkeys(columns, float)
    return layout._replace(kinds=kinds, convert=partial(_convert_with_values, columns))


def _convert_with_values(columns: Iterable[str], cells: dict[str, Any]) -> Trial | SystemTrial:
    values = {column: cells.pop(column) for column in columns if column in cells}
    return _convert_row(cells | {LEADER_VALUES: values})


def _count_finished(folder: Path) -> int:
    """Return how many trials a finished run had, or 0 if it is unfinished.

    Earlier versions did not record the number; their finished runs count as 1.
    """
    manifest = _read_manifest_or_empty(folder)
    return (manifest.trials or 1) if manifest.finished else 0


def read_rows(folder: Path) -> list[Trial | SystemTrial]:
    """Read the finished trials of a run in stored order."""
    path = folder / "trials.csv"
    rows = read_table(path, read_trials_layout(folder), whole=_count_finished(folder) > 0)
    if any(may_be_rounded(row.seed) for row in rows):
        with reading(f"cannot read {str(path)!r}"):
            rows = restore_seeds(rows, _read_manifest_or_empty(folder))
    # The first row of each number
    numbered = {row.trial: row for row in reversed(rows)}
    twice = len(rows) - len(numbered)
    runs = {row.run for row in rows}
    # One may be damage to a digit, which stays in the same run
    if twice > 1 or (twice == 1 and len(runs) > 1):
        see = format_command("report", "RUN", "RUN")
        repeated = pluralize(twice, "row has", "rows have")
        reason = f"{repeated} the number of another trial, as if tables had been joined"
        raise BadInputError(f"cannot read {str(path)!r}: {reason}; name the runs instead: {see}")
    return [row for row in rows if row is numbered[row.trial]]


def read_kinds(folder: Path) -> list[KindCount]:
    """Read the message counts by kind for all trials of a run."""
    return read_table(folder / "kinds.csv", KINDS_TABLE, whole=_count_finished(folder) > 0)


def check_readable(folder: Path, every_cell: bool = False) -> None:
    """Refuse a run if a row in it cannot be read.

    Every command does that before it writes what follows from the rows. One that writes the rows
    themselves again needs `every_cell`.
    """
    there = _count_finished(folder)
    whole = there > 0
    trials = scan_table(folder / "trials.csv", read_trials_layout(folder), whole)
    # To run its trials again loses nothing, but a page with fewer would replace one with all
    if len(trials.rows) + len(trials.problems) < there and not every_cell:
        again = format_resume(folder, read_manifest(folder))
        left = "no trial"
        if trials.rows:
            left = f"only {len(trials.rows):,} of {there:,} trials"
        raise BadInputError(
            f"{str(folder / 'trials.csv')!r} has {left}, although the run was finished; "
            f"nothing was written; put the file back, or run the missing trials again: {again}"
        )
    unread = {
        folder / "trials.csv": trials.problems,
        folder / "kinds.csv": scan_table(folder / "kinds.csv", KINDS_TABLE, whole).problems,
    }
    for path, found in unread.items():
        serious = [one for one in found if every_cell or one.drops_row]
        if serious:
            hint = "delete the line" if serious[0].drops_row else "empty the cell"
            problem = format_problems(path, serious)
            raise BadInputError(f"{problem}; nothing was written; correct it, or {hint}")


# -- events --------------------------------------------------------------------------------------


def events_path(folder: Path, trial: int) -> Path:
    return folder / "events" / f"{trial}.jsonl.gz"


def stored_events(folder: Path) -> list[int]:
    """List the trials of a run whose event logs are stored, ascending."""
    paths = (folder / "events").glob("*.jsonl.gz")
    names = [path.name.partition(".")[0] for path in paths]
    return sorted(int(name) for name in names if name.isdecimal())


def read_events(folder: Path, trial: int) -> Log:
    path = events_path(folder, trial)
    try:
        return decode_events(read_file(path))
    except FileNotFoundError:
        kept = _name_trials(stored_events(folder))
        raise BadInputError(
            f"{folder.name} did not keep the events of trial {trial}; it has {kept}"
        ) from None
    except (OSError, ValueError) as error:
        raise BadInputError(f"cannot read {str(path)!r}: {error}") from None


def _name_trials(trials: list[int]) -> str:
    if not trials:
        return "none"
    named = ", ".join(map(str, trials[:MAX_LISTED_TRIALS]))
    more = ", ..." if len(trials) > MAX_LISTED_TRIALS else ""
    return f"those of {named}{more}"


# -- the manifest --------------------------------------------------------------------------------


def read_manifest(folder: Path) -> Manifest:
    """Read and validate the manifest of a run."""
    path = folder / "manifest.json"
    text = ""
    try:
        text = decode_text(read_file(path))
        check_nesting(text)
        found = msgspec.json.decode(text, type=dict[str, Any])
        schema = found.get("schema")
        if schema not in range(1, SCHEMA + 1):
            known = f"this version reads 1 to {SCHEMA}"
            raise BadInputError(f"{str(folder)!r} has schema {schema}; {known}")
        return Manifest.parse(found)
    except FileNotFoundError:
        why = "it has no manifest.json" if folder.is_dir() else "there is no such directory"
        raise BadInputError(
            f"{str(folder)!r} is not a run, because {why}; {_name_runs(folder)}"
        ) from None
    except OSError as error:
        raise BadInputError(f"cannot read {str(path)!r}: {error.strerror}") from None
    except (ValueError, msgspec.DecodeError) as error:
        reason = explain_json(text, error)
        raise BadInputError(f"cannot read {str(path)!r}: {reason}") from None


def _name_runs(folder: Path) -> str:
    """Name the runs next to a directory that is not one."""
    runs = sorted(path.parent.name for path in folder.parent.glob("*/manifest.json"))
    if not runs:
        return f"{str(folder.parent)!r} has none"
    return f"there are {', '.join(runs[-5:])}"
