"""The implementation of election-bench. Its public Python API is the package `election_bench`."""

import sys
from importlib import import_module
from typing import Any

from bench._compat.finder import install
from bench.errors import (
    REPEATABLE,
    AlgorithmError,
    BadInputError,
    ElectionBenchError,
    HarnessError,
    UnrepeatableWarning,
    __version__,
    reading,
)

__all__ = [
    "REPEATABLE",
    "AlgorithmError",
    "BadInputError",
    "ElectionBenchError",
    "HarnessError",
    "UnrepeatableWarning",
    "__version__",
    "reading",
]
__all__ += ["BadInput", "PageError", "Unrepeatable"]  # old names, served by `_compat`


def __getattr__(name: str) -> Any:
    if name not in (
        "run",
        "read",
        "figures",
        "draw",
        "plot",
        "table",
        "try_service",
        "benchmark_election",
    ):
        raise AttributeError(f"module 'bench' has no attribute {name!r}")
    # Loaded lazily, since node processes import this module, too
    if "bench.api" not in sys.modules:
        import random

        # Importing rich draws from the user's global RNG
        state = random.getstate()
        import_module("bench.api")
        random.setstate(state)
    return getattr(import_module("bench.api"), name)


install()
