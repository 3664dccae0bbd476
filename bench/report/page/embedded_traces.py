"""Embed the stored traces of a run in its HTML report.

One click then plays a trace, and the report needs no other file.
"""

import zlib
from base64 import b64encode
from bisect import bisect_left

import pandas as pd

from bench.report.data.results import Results
from bench.report.table.explained import read_log, select_cells, select_median_trials
from bench.trace.player import format_player

MAX_EMBEDDED_CHARS = 600_000  # characters of the report that traces may take
# By fault and algorithm: n, and the packed player
EmbeddedTraces = dict[str, dict[str, tuple[int, str]]]


def list_played(book: Results) -> pd.DataFrame:
    """Return the fault, algorithm, n and number of the trials whose critical paths the page shows.

    Under conditions without such a path, the median trials are chosen in the same way.
    """
    cells = select_cells(book, book.plotted.list_conditions(), needs_events=True)
    trials = select_median_trials(cells).trials
    orders = {"fault": [it.name for it in cells.list_conditions()], "algorithm": book.algorithms}
    trials = trials.sort_values([*orders], key=lambda it: it.map(orders[str(it.name)].index))
    return trials[["fault", "algorithm", "n", "trial"]]


def pack_traces(results: Results) -> tuple[str, str, EmbeddedTraces]:
    """Pack a player for a stored trial of each algorithm and fault that fits.

    The players differ only in their data. Return their common prefix, their common suffix, and the
    part between for each one. All are compressed.
    """
    players = {}
    for fault, name, n, trial in list_played(results).itertuples(index=False):
        players[fault, name, n] = format_player(read_log(results, trial))
    begin = _common_prefix(list(players.values()))
    rests = [player[len(begin) :] for player in players.values()]
    end = _common_suffix(rests)

    plays: EmbeddedTraces = {}
    room = MAX_EMBEDDED_CHARS
    for (fault, name, n), rest in zip(players, rests, strict=True):
        between = _pack(rest.removesuffix(end))
        if len(between) <= room:
            plays.setdefault(fault, {})[name] = (n, between)
            room -= len(between)
    return _pack(begin), _pack(end), plays


def _common_prefix(texts: list[str]) -> str:
    """Return the longest common prefix of `texts`.

    In alphabetical order, the first and the last text differ earliest.
    """
    first = min(texts, default="")
    last = max(texts, default="")
    lengths = range(len(first) + 1)
    common = bisect_left(lengths, True, key=lambda length: not last.startswith(first[:length])) - 1
    return first[:common]


def _common_suffix(texts: list[str]) -> str:
    """Return the longest common suffix of `texts`."""
    reversed_texts = [text[::-1] for text in texts]
    return _common_prefix(reversed_texts)[::-1]


def _pack(text: str) -> str:
    compressed = zlib.compress(text.encode(), 9)
    return b64encode(compressed).decode()
