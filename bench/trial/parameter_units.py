"""Convert parameters that are given in real units to the multiples of delta that algorithms use.

A numeric parameter also accepts a duration (`timeout=150ms`) or a fraction of another parameter
(`spread=timeout`, `heartbeat=timeout/10`). Text that the parameter itself accepts is left alone.
"""

import re
from collections.abc import Mapping
from contextlib import suppress
from math import inf

from algorithms.model import Parameter
from bench.trial.network.latency import format_duration, seconds

Declared = Mapping[str, Parameter]
# The words of a switch for Python's truth values, and those of some real systems
TRUTH_WORDS = {"True": ("on", "yes"), "False": ("off", "no")}


def accepts(parameter: Parameter, text: str) -> bool:
    """Return whether a parameter can parse `text` as it is."""
    try:
        parameter.parse(text)
    except ValueError:
        return False
    return True


def spell_truth(parameter: Parameter | None, text: str) -> str:
    """Return `True` or `False` in a parameter's own word, and any other text as it is."""
    words = (text, *TRUTH_WORDS.get(text, ()))
    return next((word for word in words if parameter and accepts(parameter, word)), text)


def split_parameters(text: str) -> dict[str, str]:
    """Return the values of `name=value,name=value`, as a row holds it, by name."""
    words = (word.strip().partition("=") for word in re.split(r",(?=[^,]*=)", text))
    return {name: value for name, equals, value in words if equals}


def join_parameters(texts: Mapping[str, str]) -> str:
    """Return parameters as a row holds them."""
    return ",".join(f"{name}={text}" for name, text in sorted(texts.items()))


def normalize_value(text: str) -> str:
    """Return one text for all spellings of a number or a duration, such as `0.2s` and `200ms`."""
    with suppress(ValueError):
        return str(int(text))  # all digits count, as of a seed
    with suppress(ValueError):
        return f"{float(text):.12g}"
    with suppress(ValueError):
        return format_duration(seconds(text))
    return text


def normalize_parameters(text: str, declared: Declared) -> str:
    """Return one text for all parameters of a row that mean the same; defaults are left out."""
    defaults = {name: normalize_value(parameter.default) for name, parameter in declared.items()}
    values = {name: normalize_value(value) for name, value in split_parameters(text).items()}
    return join_parameters({name: it for name, it in values.items() if it != defaults.get(name)})


def is_duration(text: str) -> bool:
    """Return whether a value has a unit of time, unlike a multiple of delta."""
    try:
        seconds(text)
    except ValueError:
        return False
    return True


def durations(declared: Declared, texts: Mapping[str, str]) -> dict[str, float]:
    """Return the parameters that are given as a duration, in seconds."""
    found = {}
    for name, text in texts.items():
        if name in declared and not accepts(declared[name], text):
            with suppress(ValueError):
                found[name] = seconds(text)
    return found


def max_delta(declared: Declared, texts: Mapping[str, str]) -> float:
    """Return the largest delta (s) at which every duration reaches its parameter's minimum."""
    limit = inf
    for name, duration in durations(declared, texts).items():
        if declared[name].least > 0 and duration > 0:
            limit = min(limit, duration / declared[name].least)
    return limit


def resolve_units(
    declared: Declared, texts: Mapping[str, str], delta: float | None = None
) -> dict[str, str]:
    """Return `texts` with durations and fractions replaced by multiples of `delta` (s).

    Without `delta`, it is 1 ms or as much less as the durations need.

    Raises:
        ValueError: if a parameter does not accept its duration.
    """
    if delta is None:
        delta = min(0.001, max_delta(declared, texts))
    resolved = dict(texts)
    for name, duration in durations(declared, texts).items():
        resolved[name] = str(round(duration / delta, 9))
        if not accepts(declared[name], resolved[name]):
            given = f"{texts[name]!r}, which is {duration / delta:g} delta of {delta * 1e3:g} ms"
            raise ValueError(f"{name} cannot be {given}; it accepts {declared[name].accepts}")
    for name, text in texts.items():
        fraction = re.fullmatch(r"(\w+)(?:/([1-9][\d.]*))?", text)
        if not fraction or not {name, fraction[1]} <= declared.keys():
            continue
        if not accepts(declared[name], text):
            whole = resolved.get(fraction[1], declared[fraction[1]].default)
            # Otherwise the text stays, and the parameter refuses it in its own words
            with suppress(ValueError):
                resolved[name] = str(float(whole) / float(fraction[2] or 1))
    return resolved
