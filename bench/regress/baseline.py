"""Read and write the baseline file, which holds the counts that the gate compares with.

The file has one line per case, so that branches merge easily. It begins with a short table for the
reviewer of a change, which the gate does not compare.
"""

import json
import os
import re
import stat
from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence
from pathlib import Path
from typing import Annotated

import msgspec

from bench._support.atomic_write import locking, replace_file
from bench._support.shell_commands import format_command
from bench._support.text_files import check_nesting, explain_json, explain_unreadable, read_text
from bench.errors import BadInputError
from bench.regress.exact_cases import WorstFound
from bench.regress.idle_trials import IDLE_CASE, IdleCounts
from bench.regress.sampled.asyncio_cases import MIN_STRETCH
from bench.regress.sampled.cases import parse_case_name
from bench.regress.sampled.payload import PAYLOAD
from bench.regress.sampled.samples import CountSample, count_messages
from bench.regress.worst_cases import WORST_FOUND
from bench.trial.loader.infer_class_name import split_name
from bench.trial.row import NEW_RULES_SCHEMA, SCHEMA

BASELINE = Path("results/baseline.json")  # unless the user names another
OWN_BASELINE = Path(__file__).resolve().parents[2] / BASELINE  # the project's, in a clone


class Identity(msgspec.Struct, frozen=True, omit_defaults=True, forbid_unknown_fields=True):
    """What recognises an algorithm and its message types after they are renamed."""

    messages: tuple[str, ...]  # in the order of their declaration
    file: str | None = None  # relative to the baseline's directory; None for a built-in algorithm
    schema: int = 0  # of the version that wrote its entries; 0 before schema 6
    known_failures: tuple[str, ...] = ()  # `deadlock` or classes of exceptions, from `--because`
    known_in: dict[str, tuple[str, ...]] = {}  # the scopes of each; 0.9.0 stored none
    added_cases: Annotated[int, msgspec.Meta(ge=0)] = 0  # how many `ADDED_CASES` that version had
    # The timeout (δ) of an asyncio program, to which the faults of its cases were stretched
    stretch: Annotated[float, msgspec.Meta(ge=MIN_STRETCH, le=1e8)] | None = None

    @property
    def is_obsolete(self) -> bool:
        """Return whether the entries are from before 0.5.0, whose sampled trials ran otherwise."""
        return self.schema < NEW_RULES_SCHEMA


# An exact message count, the means of a sampled case, a worst case, the idle case, the identity of
# an algorithm, the reason why its counts rose, or a line of the table
Entry = int | CountSample | WorstFound | IdleCounts | Identity | str
ExactCount = Annotated[int, msgspec.Meta(ge=0)]
REASON_SUFFIX = " rose because"  # ends the key of an entry that holds a reason
IDENTITY_SUFFIX = " is"
TABLE_MARK = " | "  # between the label and the election, in the key of a line of the table

# A case name: an algorithm, its non-default parameters, and the first word of the description
CASE_NAME = re.compile(
    r"(.+?)"
    r"(?:\[[^\]]*\])*"
    r"(?: (?:all|one|some|strongest-dead|leader-crash|best|worst|mean|heartbeats|on|"
    r"idle|within|return|under|(?:rolling|slow):\S+) .*)"
)
# A bare algorithm label, which may name a class in a file
LABEL = re.compile(r"(.*?\.py:\w+|[^ \[]+)")
ENTRY_KEY = re.compile(r'("(?:[^"\\]|\\.)*")\s*:\s*')
CONFLICT_MARKER = re.compile(r"(<{7}|\|{7}|={7}|>{7})( .*)?")


class EntryError(BadInputError):
    """An entry of a baseline file does not fit the schema."""


class Baseline(msgspec.Struct):
    """The entries of a baseline file, by case name."""

    entries: dict[str, Entry] = {}
    conflicted: list[str] = []  # algorithms that appear in merge conflicts
    one_sided: list[str] = []  # those of them that only one side of the merge has

    @property
    def labels(self) -> list[str]:
        """Return the labels of the algorithms that have entries."""
        return list(dict.fromkeys(map(algorithm_label, self.entries)))

    @property
    def counted(self) -> set[str]:
        """Return the labels of the algorithms that have the count of at least one case."""
        cases = [key for key, it in self.entries.items() if not isinstance(it, str | Identity)]
        return set(map(algorithm_label, cases))

    @property
    def obsolete(self) -> set[str]:
        """Return the algorithms whose sampled cases today's code cannot repeat."""
        return {label for label in self.counted if identity_of(self.entries, label).is_obsolete}

    @property
    def expected(self) -> dict[str, Entry]:
        """Return the cases that today's gate should still have."""
        replaced = self.obsolete
        cases = {key: it for key, it in self.entries.items() if not isinstance(it, str | Identity)}
        return {case: it for case, it in cases.items() if algorithm_label(case) not in replaced}

    @property
    def outdated(self) -> set[str]:
        """Return the algorithms whose trials an earlier version has run, and not stored."""
        samples = {case: it for case, it in self.entries.items() if isinstance(it, CountSample)}
        current = {algorithm_label(case) for case, it in samples.items() if it.totals is not None}
        # Today's version stores no trials either, if no election of the algorithm succeeds
        earlier = (it for it in self.labels if identity_of(self.entries, it).schema < SCHEMA)
        return set(earlier) - current - self.obsolete

    def check_no_conflict(self, path: Path, labels: Mapping[str, str], update: bool) -> None:
        """Reject a file with merge conflicts, unless `update` rewrites all of them."""
        if not self.conflicted:
            return
        known = {label: name for name, label in labels.items()}
        names = [known.get(label) or self.locate(label, path) for label in self.conflicted]
        command = format_command("regress", "-a", ",".join(names), "--baseline", path)
        if not update:
            problem = f"{str(path)!r} has unresolved merge conflicts"
            raise BadInputError(f"--baseline: {problem}; resolve them with: {command} --update")
        left = ", ".join(label for label in self.conflicted if label not in known)
        if left:
            concern = f"the merge conflicts also concern {left}"
            raise BadInputError(f"--update: {concern}; use: {command} --update")

    def locate(self, label: str, path: Path) -> str:
        """Return the name that loads an algorithm of the baseline at `path`."""
        file = identity_of(self.entries, label).file
        if file is None:
            return label
        _, class_name = split_name(label)
        place = os.path.normpath(path.parent / file)
        # Without a directory, a program would be taken for a built-in algorithm
        return f"{place}:{class_name}" if class_name else os.path.join(os.curdir, place)


def identity_of(entries: Mapping[str, Entry], label: str) -> Identity:
    """Return the identity of an algorithm, which is empty if an earlier version wrote it."""
    entry = entries.get(label + IDENTITY_SUFFIX)
    return entry if isinstance(entry, Identity) else Identity(messages=())


def is_table_line(key: str) -> bool:
    return TABLE_MARK in key


def algorithm_label(case: str) -> str:
    """Return the label of the algorithm that a case name belongs to."""
    if is_table_line(case):
        return case.rpartition(TABLE_MARK)[0]
    for suffix in (REASON_SUFFIX, IDENTITY_SUFFIX):
        if case.endswith(suffix):
            return case.removesuffix(suffix)
    found = CASE_NAME.fullmatch(case) or LABEL.match(case)
    return found[1] if found else case


# -- reading -------------------------------------------------------------------------------------


def read_baseline(path: Path) -> Baseline:
    """Read a baseline file. If it has merge conflicts, read the entries of both sides."""
    text = ""
    try:
        text = read_text(path)
        check_nesting(text)
        lines = text.splitlines()
        if any(map(CONFLICT_MARKER.fullmatch, lines)):
            return parse_conflicted(lines, path.resolve().parent)
        raw = msgspec.json.decode(text, type=dict[str, msgspec.Raw])
        entries = {case: decode_entry(case, entry) for case, entry in raw.items()}
    except EntryError as error:
        hint = "correct that line, or delete it and run with --update"
        raise BadInputError(f"--baseline: {str(path)!r}, {error}; {hint}") from None
    except OSError as error:
        raise BadInputError(f"--baseline: {explain_unreadable(path, error)}") from None
    except ValueError as error:
        reason = explain_json(text, error)
        hint = "restore it, or delete it and run with --update"
        raise BadInputError(
            f"--baseline: {str(path)!r} is not a baseline: {reason}; {hint}"
        ) from None
    return Baseline({normalize_case_name(case): entry for case, entry in entries.items()})


def read_stored(path: Path) -> Baseline:
    """Read the baseline, or return an empty one if the file does not exist."""
    if not path.exists():
        return Baseline()
    return read_baseline(path)


def decode_entry(case: str, data: msgspec.Raw | str) -> Entry:
    """Decode an entry by the schema that its key implies, or raise `EntryError`."""
    label = algorithm_label(case)
    name = case.removeprefix(label)
    try:
        if case.endswith(REASON_SUFFIX) or is_table_line(case):
            return msgspec.json.decode(data, type=str)
        if case.endswith(IDENTITY_SUFFIX):
            return msgspec.json.decode(data, type=Identity)
        if not re.search(r" n=\d+$", name):
            raise ValueError("a case name ends with its size, as in 'ring all n=4'")
        if name.startswith(WORST_FOUND):
            worst = msgspec.json.decode(data, type=WorstFound, strict=False)
            worst.election.validate(n=int(name.rpartition("=")[2]))
            return worst
        if name == IDLE_CASE:
            return msgspec.json.decode(data, type=IdleCounts, strict=False)
        if " under " not in name:
            return msgspec.json.decode(data, type=ExactCount, strict=False)
        parse_case_name(label, name)
        return msgspec.json.decode(data, type=CountSample, strict=False)
    except ValueError as error:
        reason = str(error).replace(" - at `$.", " in `")
        raise EntryError(f"key {case!r}: {reason}") from None


def normalize_case_name(case: str) -> str:
    """Return a case's current name; early versions stored the absolute path of a file."""
    if not case.startswith("/"):
        return case
    _, _, name = case.rpartition("/")
    return name


def parse_conflicted(lines: Sequence[str], folder: Path = Path()) -> Baseline:
    """Parse both sides of a file in `folder` with merge conflicts, however it is formatted."""
    ours, theirs = map(parse_side, split_sides(lines))
    entries = combine_sides(ours, theirs, folder)
    differing = [case for case in entries if ours.get(case) != theirs.get(case)]
    # Sides that differ only in their layout leave the markers to be removed all the same
    labels = map(algorithm_label, differing or entries)
    one_sided = list_measured(ours) ^ list_measured(theirs)
    return Baseline(entries, list(dict.fromkeys(labels)), sorted(one_sided))


def list_measured(side: Mapping[str, Entry]) -> set[str]:
    """Return the labels of one side's cases. Git may have merged the lines of the table already."""
    return {algorithm_label(case) for case in side if not is_table_line(case)}


def combine_sides(
    ours: Mapping[str, Entry], theirs: Mapping[str, Entry], folder: Path
) -> dict[str, Entry]:
    """Return entries that allow whatever one side of a merge has accepted."""
    entries = {**ours, **theirs}
    for case in ours.keys() & theirs.keys():
        our, their = ours[case], theirs[case]
        if isinstance(our, Identity) and isinstance(their, Identity):
            has_moved = our.file is not None and not (folder / our.file).exists()
            known_in = dict(our.known_in)
            for defect, scopes in their.known_in.items():
                known_in[defect] = tuple(sorted({*known_in.get(defect, ()), *scopes}))
            entries[case] = msgspec.structs.replace(
                our,
                file=their.file if has_moved else our.file,
                known_failures=tuple(dict.fromkeys(our.known_failures + their.known_failures)),
                known_in=known_in,
            )
        else:
            entries[case] = max(our, their, key=entry_size)
    return entries


def split_sides(lines: Sequence[str]) -> tuple[str, str]:
    """Return the text of each side of a merge, without their common ancestor."""
    ours, theirs = list[str](), list[str]()
    sides_after = {"<": [ours], "|": [], "=": [theirs], ">": [ours, theirs]}
    sides = [ours, theirs]
    for line in lines:
        if CONFLICT_MARKER.fullmatch(line):
            sides = sides_after[line[0]]
            continue
        for side in sides:
            side.append(line)
    return "\n".join(ours), "\n".join(theirs)


def parse_side(text: str) -> dict[str, Entry]:
    """Parse one side of a merge, in which a comma between entries may be missing or left over."""
    entries = dict[str, Entry]()
    decoder = json.JSONDecoder()
    end = 0
    while key := ENTRY_KEY.search(text, end):
        try:
            _, end = decoder.raw_decode(text, key.end())
        except ValueError:
            raise ValueError("it has unresolved merge conflicts, and is damaged") from None
        case = msgspec.json.decode(key[1], type=str)
        entries[case] = decode_entry(case, text[key.end() : end])
    return entries


def count_entry(entry: Entry) -> int:
    """Return the messages of an entry: the mean of a sample, and 0 if it is no case."""
    match entry:
        case int():
            return entry
        case WorstFound() | IdleCounts():
            return entry.messages
        case CountSample():
            return count_messages(entry)
    return 0


def entry_size(entry: Entry) -> float:
    """Return how much traffic an entry allows, to order two entries of the same case."""
    if isinstance(entry, CountSample) and PAYLOAD in entry.counts:
        return entry.counts[PAYLOAD].mean
    return count_entry(entry)


# -- writing -------------------------------------------------------------------------------------


def write_update(
    path: Path, read: Baseline, entries: Mapping[str, Entry], labels: Collection[str]
) -> None:
    """Write the entries that an update of some `labels` has made of the baseline that it `read`.

    The gate takes minutes, in which another update or git may change the file. Their changes to
    other algorithms are kept. A change to the same algorithm was never compared, and is refused.
    """
    path.parent.mkdir(exist_ok=True)
    with locking(path.resolve()):
        current = read_stored(path)
        again = "nothing was written; run the command again"
        if current.conflicted and current != read:
            raise BadInputError(
                f"--update: {str(path)!r} got merge conflicts meanwhile, so {again}"
            )
        ours = {*labels, *list_changed(read.entries, entries)}
        theirs = list_changed(read.entries, current.entries)
        if both := ours & theirs & list_changed(current.entries, entries):
            whose = f"the entries of {', '.join(sorted(both))} in {str(path)!r}"
            raise BadInputError(f"--update: {whose} have changed meanwhile, so {again}")
        kept = {key: it for key, it in current.entries.items() if algorithm_label(key) not in ours}
        own = {key: it for key, it in entries.items() if algorithm_label(key) in ours}
        write_baseline(path, kept | own)


def list_changed(before: Mapping[str, Entry], now: Mapping[str, Entry]) -> set[str]:
    """Return the labels of the algorithms whose entries would be written differently."""
    encode = msgspec.json.encode
    changed = (key for key in {*before, *now} if encode(before.get(key)) != encode(now.get(key)))
    return set(map(algorithm_label, changed))


def write_baseline(path: Path, entries: Mapping[str, Entry]) -> None:
    """Write a baseline file with one line per entry: the table first, and then the cases.

    If a case disappears, a backup of the former file is kept beside it.
    """
    tables = defaultdict[str, list[str]](list)  # by label
    for key in filter(is_table_line, entries):
        tables[algorithm_label(key)].append(key)
    cases = sorted(key for key in entries if not is_table_line(key))
    blocks = [*(tables[label] for label in sorted(tables)), cases]
    # Git merges changes to two algorithms only if an unchanged line is between them
    text = "{\n" + ",\n\n".join(format_block(keys, entries) for keys in blocks) + "\n}\n"
    # Follow a symbolic link instead of replacing it
    place = path.resolve()
    drops_cases = bool(list_dropped(read_stored(place).entries, entries))
    mode = stat.S_IMODE(place.stat().st_mode) if place.exists() else None
    replace_file(place, text.encode(), keep=drops_cases, mode=mode)


def format_block(keys: Sequence[str], entries: Mapping[str, Entry]) -> str:
    """Format some entries as lines of a JSON object."""
    encode = msgspec.json.encode
    return ",\n".join(f" {encode(key).decode()}: {encode(entries[key]).decode()}" for key in keys)


def list_dropped(former: Mapping[str, Entry], entries: Mapping[str, Entry]) -> list[str]:
    """List the keys that only the former entries have, without the lines of the table."""
    return [key for key in former if key not in entries and not is_table_line(key)]
