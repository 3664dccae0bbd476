"""Spell out the lists and ranges of values that the options of `run` may hold.

`-f loss:0.1,0.2` is short for `-f loss:0.1,loss:0.2`, and `1ms..5ms/2ms` for `1ms,3ms,5ms`.
"""

import os
import re
from collections.abc import Iterable, Mapping
from decimal import Decimal
from itertools import product
from math import prod
from typing import Any

from bench.errors import BadInputError, reading
from bench.run_options import RUN_OPTIONS
from bench.runs.parse_options import split_words
from bench.trial.faults.catalogue import CRASH_TIMINGS

# A grid has one value of these, so a list of values makes several grids
SWEPT_OPTIONS = tuple(name for name, it in RUN_OPTIONS.items() if it.sweeps)
FILE_OPTIONS = ("latency", "topology")  # the name of a file may have a comma
MAX_COMBINATIONS = 1000

_QUANTITY = r"(\d*\.?\d+)([a-zµ%]*)"
_RANGE = re.compile(rf"{_QUANTITY}\.\.{_QUANTITY}(?:/{_QUANTITY})?")
_VALUE = r"\.?\d[\w.%/-]*"  # a number, a duration or a range; no fault's name begins like that
_VALUES_OF_FAULT = re.compile(rf"(?<=[:=])({_VALUE}(?:,{_VALUE})*)")
_ZERO = r"0\.?0*%?"
# A probability of 0 is the start of a sweep, and no fault
_NO_FAULT = re.compile(rf"(loss|duplicate|reorder):{_ZERO}")


def expand_options(options: Mapping[str, Any]) -> list[dict[str, Any]]:
    """Return the options once for each combination of the values in `SWEPT_OPTIONS`."""
    choices = []
    for name, value in options.items():
        with reading(f"--{name}"):
            choices.append(_list_choices(name, value))
    swept = [f"--{name}" for name, values in zip(options, choices, strict=True) if len(values) > 1]
    with reading(" and ".join(swept)):
        _check_count(prod(map(len, choices)))
    return [dict(zip(options, values, strict=True)) for values in product(*choices)]


def _list_choices(name: str, value: Any) -> list[Any]:
    """List the values of an option that each need a grid of their own."""
    if name == "faults":
        return [expand_faults(",".join(split_words(value)))]
    if name == "nodes" and value:
        return [expand_ranges(split_words(value))]
    if name not in SWEPT_OPTIONS or (name in FILE_OPTIONS and os.path.exists(str(value))):
        return [value]
    words = expand_ranges(split_words(value))
    if name == "initiators" and not all(word[:1].isalpha() for word in words):
        return [value]  # the positions of the nodes that start together
    if not words or (len(words) > 1 and "" in words):
        raise BadInputError(f"--{name}: {value!r} has an empty value; leave it out")
    if name == "loss":
        words = ["" if re.fullmatch(_ZERO, word) else word for word in words]
    return list(dict.fromkeys(words))


def expand_faults(text: str) -> str:
    """Repeat each plan of `--faults` for all combinations of its values."""
    # A comma ends a plan, unless a further value or parameter follows
    continuation = "|".join([r"\.?\d", r"\w+=", *CRASH_TIMINGS])
    plans = list[str]()
    for plan in re.split(rf",(?!{continuation})", text):
        # Fixed texts and lists of values alternate
        choices = [[part] for part in _VALUES_OF_FAULT.split(plan)]
        choices[1::2] = [expand_ranges(split_words(values)) for (values,) in choices[1::2]]
        _check_count(prod(map(len, choices)))
        expanded = ["".join(parts) for parts in product(*choices)]
        plans += map(_drop_zeros, expanded) if len(expanded) > 1 else expanded
    return ",".join(plans)


def _drop_zeros(plan: str) -> str:
    faults = [fault for fault in plan.split("+") if not _NO_FAULT.fullmatch(fault)]
    return "+".join(faults) or "none"


def expand_ranges(words: Iterable[str]) -> list[str]:
    """Replace each word of the form `FROM..TO/STEP` by its values.

    Raises:
        ValueError: if a range has no values, too many, or several units.
    """
    values = []
    for word in words:
        found = _RANGE.fullmatch(word)
        values += _list_range(found) if found else [word]
    return values


def _list_range(found: re.Match[str]) -> list[str]:
    advice = "write FROM..TO/STEP, such as 0..0.3/0.05 or 50ms..300ms/50ms"
    units = set(filter(None, found.group(2, 4, 6)))
    if len(units) > 1:
        raise ValueError(f"the range {found[0]!r} has several units; {advice}")
    unit = "".join(units)
    # Decimals, because three steps of 0.1 must give 0.3
    first, last, step = (Decimal(number or 1) for number in found.group(1, 3, 5))
    if not 0 < step <= last - first:
        raise ValueError(f"the range {found[0]!r} has no room for a step of {step}; {advice}")
    count = int((last - first) / step) + 1
    _check_count(count)
    return [f"{(first + place * step).normalize():f}{unit}" for place in range(count)]


def _check_count(count: int) -> None:
    if count > MAX_COMBINATIONS:
        raise ValueError(f"{count:,} values are too many; a run has room for {MAX_COMBINATIONS:,}")
