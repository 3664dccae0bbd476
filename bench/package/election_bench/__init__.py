"""The public Python API of election-bench, a benchmark suite for leader election.

Public are the names in `__all__`: `run`, `read`, `plot`, `table`, `figures`, `draw`, `try_service`
and `benchmark_election` with their results, the model in which algorithms are written, `Raft` as a
base for its variants, the base classes of adapters for real systems, and the errors. All modules
below this package or `bench` are internal.

This package loads `bench` and `algorithms` from the installation, even if the working directory has
modules of those names. Your own `algorithms` keeps working; import your own `bench` first.
"""

import random
import sys
from importlib import import_module
from importlib.machinery import PathFinder
from importlib.util import module_from_spec
from pathlib import Path
from typing import TYPE_CHECKING, Any

HERE = Path(__file__).resolve()
# The directory of `bench`: beside this package in an installation, two above it in a checkout
HOMES = (HERE.parents[1], HERE.parents[3])
HOME = next(home for home in HOMES if (home / "bench" / "_support" / "own_packages.py").exists())


def load_bench() -> None:
    """Load `bench`, unless it is loaded. Modules that imported another `bench` keep theirs."""
    file = HOME / "bench" / "__init__.py"
    if not file.exists() or b"election_bench" not in file.read_bytes():
        overwritten = f"another distribution has overwritten {file.parent}"
        raise ImportError(f"{overwritten}; install election-bench in an environment of its own")
    there = getattr(sys.modules.get("bench"), "__file__", None)
    if there is not None and Path(there).resolve() == file.resolve():
        return
    for other in list(sys.modules):
        if other.partition(".")[0] == "bench":
            del sys.modules[other]
    spec = PathFinder.find_spec("bench", [str(HOME)])
    assert spec is not None
    assert spec.loader is not None
    sys.modules["bench"] = module_from_spec(spec)
    spec.loader.exec_module(sys.modules["bench"])


load_bench()

from bench._support.own_packages import using_our_algorithms  # noqa: E402

with using_our_algorithms():
    from algorithms import model
    from algorithms.model import *  # noqa: F403
    from algorithms.quorum.raft import Raft

from bench.errors import (  # noqa: E402
    AlgorithmError,
    BadInputError,
    ElectionBenchError,
    ElectionBenchWarning,
    HarnessError,
    UnrepeatableWarning,
    __version__,
)

if TYPE_CHECKING:
    from bench.api import benchmark_election, draw, figures, plot, read, run, table, try_service
    from bench.report.data.results import Results
    from bench.services.model import Adapter, ClockedRecipe, Recipe, Server, System
    from bench.services.probe.result import Tried, TriedFault

BadInput = BadInputError  # the manual shows both names

# Loaded on first use, since node processes import this package, too
LAZY = {
    **dict.fromkeys(
        ("benchmark_election", "draw", "figures", "plot", "read", "run", "table", "try_service"),
        "bench.api",
    ),
    "Results": "bench.report.data.results",
    **dict.fromkeys(("Tried", "TriedFault"), "bench.services.probe.result"),
    **dict.fromkeys(
        ("Adapter", "ClockedRecipe", "Recipe", "Server", "System"), "bench.services.model"
    ),
}

__all__ = [
    "Adapter",
    "AlgorithmError",
    "BadInput",
    "BadInputError",
    "ClockedRecipe",
    "ElectionBenchError",
    "ElectionBenchWarning",
    "HarnessError",
    "Raft",
    "Recipe",
    "Results",
    "Server",
    "System",
    "Tried",
    "TriedFault",
    "UnrepeatableWarning",
    "__version__",
    "benchmark_election",
    "draw",
    "figures",
    "plot",
    "read",
    "run",
    "table",
    "try_service",
]
__all__ += model.__all__


def __getattr__(name: str) -> Any:
    if name not in LAZY:
        raise AttributeError(f"module 'election_bench' has no attribute {name!r}")
    # Importing rich draws from the user's global RNG
    state = random.getstate()
    module = import_module(LAZY[name])
    random.setstate(state)
    return getattr(module, name)


def __dir__() -> list[str]:
    return __all__
