"""Choose options under which the model checker can search all positions of a game."""

from collections.abc import Mapping
from contextlib import suppress
from typing import Any, NamedTuple

from bench.errors import BadInputError
from bench.verify.options import VerifyOptions, parse_verify_options

FLAGS = {"nodes": "-n", "epochs": "--epochs", "crashes": "--crashes"}
# What is tried after a search that was given up; the first changes the game least
REDUCTIONS = (
    {"epochs": 1},
    {"crashes": 0},
    {"nodes": 3, "epochs": 1},
    {"nodes": 2},
    {"nodes": 2, "epochs": 1},
)


class Default(NamedTuple):
    """Options that replace the usual defaults, and what the page says about them."""

    options: dict[str, str]
    note: str


ONE_TERM = Default(
    {"epochs": "1"},
    "This game has one term, so that the model checker can explore all states. "
    "With --epochs 2, a second term can follow.",
)
NO_CRASH = Default(
    {"crashes": "0"},
    "This game has no crash, so that the model checker can explore all states. "
    "With --crashes 1, a node can crash.",
)
# Of built-in algorithms whose search needs them to finish among three nodes
DEFAULTS = {"bully": ONE_TERM, "raft": ONE_TERM, "randomized": NO_CRASH, "sublinear": NO_CRASH}


class Setup(NamedTuple):
    """The game of one algorithm."""

    options: VerifyOptions
    note: str = ""  # which default is not the usual one
    smaller: Mapping[str, VerifyOptions] = {}  # by the flags that lead to each


def read_setup(given: Mapping[str, Any], has_options: bool) -> Setup:
    """Parse the options of `play`. `DEFAULTS` apply only if the user has set none."""
    note = ""
    if not has_options and (default := DEFAULTS.get(given["algorithms"])):
        given = {**given, **default.options}
        note = default.note
    options = parse_verify_options(given)
    return Setup(options, note, list_smaller(given, options))


def list_smaller(given: Mapping[str, Any], options: VerifyOptions) -> dict[str, VerifyOptions]:
    """Return the smaller games that `play` accepts, by the flags that lead to each."""
    epochs = options.epochs or float("inf")
    current = {"nodes": max(options.nodes), "epochs": epochs, "crashes": options.crashes}
    smaller = {}
    for reduction in REDUCTIONS:
        lower = {name: str(value) for name, value in reduction.items() if value < current[name]}
        if not lower:
            continue
        flags = " ".join(f"{FLAGS[name]} {value}" for name, value in lower.items())
        if options.schedule:
            flags += ", without --replay"
        with suppress(BadInputError):  # as for --crashes 0 beside --recoveries
            smaller[flags] = parse_verify_options({**given, **lower, "replay": None})
    return smaller
