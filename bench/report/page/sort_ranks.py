"""Rank the entries of a column from best to worst, so that the page can sort its tables."""

import json
import math
import re
from collections.abc import Sequence
from enum import IntEnum, auto
from typing import NamedTuple

from bench.report.table.entries import NO_VALUE, NOT_RUN
from bench.report.table.grids import Entry
from bench.report.table.outcomes import TO_THE_END, WORST_FIRST, Outcome
from bench.report.table.pattern_cells import NOT_SEEN, NOT_TIMED

EMPTY_TEXTS = ("", NO_VALUE, NOT_SEEN.text, NOT_RUN.text, NOT_TIMED.text, Outcome.NOT_TESTED.value)
NUMBER = r"\d+(?:,\d{3})*(?:\.\d+)?"
VALUE = re.compile(rf"([<>≥]?) ?(-?{NUMBER})")
FRACTION = re.compile(rf"({NUMBER})(?:/| of )({NUMBER})")
TIME = re.compile(rf"({NUMBER}) (µs|ms|s)\b")
SECONDS = {"µs": 1e-6, "ms": 1e-3, "s": 1.0}
# A livelock is one way to have no leader
SEVERITIES = {outcome.value: severity for severity, outcome in enumerate(reversed(WORST_FIRST))}
SEVERITIES["livelock"] = SEVERITIES[Outcome.NO_LEADER.value]


class Extent(IntEnum):
    """What a text says of a value. The less it limits the value, the later it sorts."""

    MEASURED = auto()
    AT_LEAST = auto()
    UNLIMITED = auto()  # words in place of a value, such as `to the end` or `fails`


class SortKey(NamedTuple):
    """The place of a text in its column."""

    severity: int = 0  # of the worst outcome that it names in place of a value
    extent: Extent = Extent.UNLIMITED
    value: float = math.inf
    words: str = ""


def rank_entries(entries: Sequence[Entry]) -> str:
    """Return the rank of each entry as JSON. An empty entry has none."""
    return _format_ranks([_make_key(entry) for entry in entries])


def rank_names(names: Sequence[str]) -> str:
    """Return the alphabetical rank of each name as JSON."""
    return _format_ranks([_make_word_key(name) for name in names])


def _format_ranks(keys: Sequence[SortKey | None]) -> str:
    ranks = {key: rank for rank, key in enumerate(sorted({key for key in keys if key}))}
    return json.dumps([ranks[key] if key else None for key in keys], separators=(",", ":"))


def _make_key(entry: Entry) -> SortKey | None:
    text = entry.text
    if text in EMPTY_TEXTS:
        return None
    if value := VALUE.match(text):
        return _make_value_key(text, *value.groups())
    if outcomes := [word for word in SEVERITIES if word in text]:
        worst = max(outcomes, key=SEVERITIES.__getitem__)
        _, _, details = " ".join(entry.lines).partition(worst)
        return _make_outcome_key(SEVERITIES[worst], details)
    return _make_word_key(text)


def _make_value_key(text: str, relation: str, number: str) -> SortKey:
    """Return the key of a text that begins with a value, as in `3/5`, `≥ 40` or `120–∞`."""
    value = _read_number(number)
    if fraction := FRACTION.match(text):
        value = _divide(fraction)
    elif time := TIME.match(text.lstrip("<>≥ ")):
        value = _read_seconds(time)
    if relation == "<":
        value = math.nextafter(value, 0)
    is_open = relation in ("≥", ">") or re.match(r"\S+∞", text)
    return SortKey(extent=Extent.AT_LEAST if is_open else Extent.MEASURED, value=value)


def _make_outcome_key(severity: int, details: str) -> SortKey:
    """Return the key of an outcome: by how long it lasted, or else by how many trials had it."""
    if TO_THE_END in details:
        return SortKey(severity)
    extent = Extent.AT_LEAST if "≥" in details else Extent.MEASURED
    if time := TIME.search(details):
        return SortKey(severity, extent, _read_seconds(time))
    fraction = FRACTION.match(details.removeprefix(" in "))
    return SortKey(severity, extent, _divide(fraction) if fraction else 1.0)


def _make_word_key(text: str) -> SortKey:
    """Return the key of words, in which `5% loss` precedes `10% loss`."""
    return SortKey(words=re.sub(r"\d+", lambda digits: digits[0].zfill(9), text.casefold()))


def _read_number(text: str) -> float:
    return float(text.replace(",", ""))


def _read_seconds(time: re.Match[str]) -> float:
    return _read_number(time[1]) * SECONDS[time[2]]


def _divide(fraction: re.Match[str]) -> float:
    return _read_number(fraction[1]) / max(1.0, _read_number(fraction[2]))
