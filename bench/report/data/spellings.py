"""Let equal cells have equal columns, however their faults and options were typed.

Text is replaced only where two spellings meet: in one run, in a merge, or in a comparison.
"""

from collections.abc import Hashable, Mapping
from functools import cache

import pandas as pd

from bench.report.data.grouping import read_tuples
from bench.runs.option_keys import Defaults, find_same_algorithms, name_parameters, normalize_option
from bench.runs.storage.manifest import Manifest
from bench.trial.faults.spec import read_fault
from bench.trial.parameter_units import split_parameters
from bench.trial.row import OPTION_COLUMNS

# The option whose value each column holds
TYPED_COLUMNS = {column: option for option, column in OPTION_COLUMNS.items()}
TYPED_COLUMNS |= {"fault_spec": "faults", "link_delay": "latency", "topology": "topology"}

Texts = tuple[str, ...]  # the value of a column, and then those on which its meaning depends
Keys = dict[Texts, Hashable]


def unify_spellings(trials: pd.DataFrame, manifest: Manifest) -> None:
    """Give the trials of a run one spelling of each algorithm, fault and option, in place."""
    same = find_same_algorithms([manifest])
    _replace(trials, ["algorithm"], {(name,): first for name, first in same.items()})
    for columns in _list_columns():
        keys = _list_keys(trials, columns, manifest, manifest.defaults)
        ranked = sorted(keys, key=lambda texts: _rank_spelling(columns[0], texts[0]))
        _replace(trials, columns, _choose_spellings(keys, {it: keys[it] for it in ranked}))


def adopt_spellings(
    trials: pd.DataFrame,
    model: pd.DataFrame,
    manifests: tuple[Manifest, Manifest],
    of_users: Defaults,
) -> None:
    """Give some trials the spellings that those of another run have for the same, in place.

    At one δ, a time may also be written as a multiple of it. Within a run those stay apart, since
    each has its own curve in a sweep of δ.
    """
    with_delta = [["option_detector", "option_delta"], ["parameters", "algorithm", "option_delta"]]
    for columns in (*_list_columns(), *with_delta):
        ours = _list_keys(trials, columns, manifests[0], of_users)
        theirs = _list_keys(model, columns, manifests[1], of_users)
        # A spelling that both runs have is paired already
        missed = {texts: key for texts, key in ours.items() if texts not in theirs}
        _replace(trials, columns, _choose_spellings(missed, theirs))


def name_comparable_parameters(trials: pd.DataFrame) -> list[str]:
    """Return the parameters of each trial, in a text that is equal for equal values."""
    return list(map(cache(name_parameters), trials["algorithm"], trials["parameters"]))


def _list_columns() -> list[list[str]]:
    """List each column of typed text, with those on which its meaning depends."""
    return [*([column] for column in TYPED_COLUMNS), ["parameters", "algorithm"]]


def _list_keys(
    trials: pd.DataFrame, columns: list[str], manifest: Manifest, of_users: Defaults
) -> Keys:
    """Return the key of each distinct value of some columns, of which the first is typed text."""
    column = columns[0]
    keys: Keys = {}
    for texts in dict.fromkeys(read_tuples(trials, columns)):
        row = dict(zip(columns, texts, strict=True))
        delta = row.get("option_delta", "auto")
        if column == "parameters":
            key = name_parameters(row["algorithm"], row[column], of_users, delta)
        else:
            key = normalize_option(TYPED_COLUMNS[column], row[column], manifest.measurements, delta)
        keys[texts] = (key, *texts[1:])
    return keys


def _rank_spelling(column: str, text: str) -> int:
    """Return a key that sorts first what states the most values, so that a sweep keeps them."""
    match column:
        case "fault_spec":
            return -len(read_fault(text).values)
        case "parameters":
            return -len(split_parameters(text))
        case "option_ids":  # a name holds for every size
            return text.count(",")
    return 0


def _choose_spellings(keys: Keys, models: Keys) -> dict[Texts, str]:
    """Return for each text the first of the `models` that has its key, if any does."""
    firsts = {key: texts[0] for texts, key in reversed(models.items())}
    return {texts: firsts[key] for texts, key in keys.items() if key in firsts}


def _replace(trials: pd.DataFrame, columns: list[str], spellings: Mapping[Texts, str]) -> None:
    """Replace texts in the first of some columns."""
    # Most runs have nothing to replace, and may have millions of rows
    if all(texts[0] == text for texts, text in spellings.items()):
        return
    texts = [spellings.get(row, row[0]) for row in read_tuples(trials, columns)]
    trials[columns[0]] = pd.Series(texts, trials.index, dtype="str")
