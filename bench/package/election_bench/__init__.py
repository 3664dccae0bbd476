"""The public Python API of election-bench, a benchmark suite for leader election.

Public are the names in `__all__`: `run`, `read`, `plot`, `table`, `figures`, `draw`, `try_service`
and `benchmark_election` with their results, the model in which algorithms are written, `Raft` as a
base for its variants, `AsyncioNode`, the base classes of adapters for real systems, and the errors.
All modules below this package or `bench` are internal.

An installation has `bench` and `algorithms` below this package, and importing it makes them
importable by those names. Another `algorithms` keeps working; import your own `bench` first.
"""

import os
import sys
from importlib.machinery import PathFinder
from importlib.util import module_from_spec
from typing import TYPE_CHECKING, Any


def load_bench() -> None:
    """Load `bench`, unless it is loaded. Modules that imported another `bench` keep theirs."""
    here = os.path.dirname(os.path.abspath(__file__))
    # An installation has it below this package, and a checkout has this package in `bench/package`
    checkout = os.path.abspath(os.path.join(here, os.pardir, os.pardir, os.pardir))
    spec = PathFinder.find_spec("bench", [here]) or PathFinder.find_spec("bench", [checkout])
    assert spec is not None
    assert spec.origin is not None
    assert spec.loader is not None
    if "bench" in sys.modules:
        loaded = getattr(sys.modules["bench"], "__file__", None)
        if loaded is not None and os.path.realpath(loaded) == os.path.realpath(spec.origin):
            return
        for other in list(sys.modules):
            if other.partition(".")[0] == "bench":
                del sys.modules[other]
    sys.modules["bench"] = module_from_spec(spec)
    spec.loader.exec_module(sys.modules["bench"])


load_bench()

from bench._support.own_packages import import_ours  # noqa: E402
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
    from algorithms.model import *
    from algorithms.quorum.raft import Raft
    from bench.api import benchmark_election, draw, figures, plot, read, run, table, try_service
    from bench.report.data.results import Results
    from bench.services.model import Adapter, ClockedRecipe, Recipe, Server, System
    from bench.services.probe.result import Tried, TriedFault
    from bench.trial.aio.adapter import AsyncioNode

BadInput = BadInputError  # the manual shows both names

# The modules of the names that are loaded on first use, so that commands and nodes start fast. All
# other names of `__all__` are those of `algorithms.model`
LAZY = {
    **dict.fromkeys(
        ("benchmark_election", "draw", "figures", "plot", "read", "run", "table", "try_service"),
        "bench.api",
    ),
    "AsyncioNode": "bench.trial.aio.adapter",
    "Raft": "algorithms.quorum.raft",
    "Results": "bench.report.data.results",
    **dict.fromkeys(("Tried", "TriedFault"), "bench.services.probe.result"),
    **dict.fromkeys(
        ("Adapter", "ClockedRecipe", "Recipe", "Server", "System"), "bench.services.model"
    ),
}

# In full, because type checkers read only a literal list
__all__ = [
    "NEXT",
    "PREVIOUS",
    "Adapter",
    "AlgorithmError",
    "Announcement",
    "Arrangement",
    "AsyncioNode",
    "BadInput",
    "BadInputError",
    "Bounds",
    "Claims",
    "ClockedRecipe",
    "ElectionBenchError",
    "ElectionBenchWarning",
    "Formula",
    "HarnessError",
    "Id",
    "Message",
    "Model",
    "NamedVariant",
    "Node",
    "Periodic",
    "Port",
    "Position",
    "Pulse",
    "Raft",
    "Recipe",
    "Replica",
    "Results",
    "Server",
    "System",
    "Tried",
    "TriedFault",
    "UnrepeatableWarning",
    "Words",
    "__version__",
    "ascending",
    "benchmark_election",
    "choice",
    "count",
    "deepen",
    "draw",
    "everyone",
    "fibonacci",
    "figures",
    "harmonic",
    "hops_to_higher",
    "number",
    "parameter",
    "peaks",
    "per_node",
    "plot",
    "read",
    "replace",
    "run",
    "sides",
    "switch",
    "table",
    "try_service",
]


def __getattr__(name: str) -> Any:
    if name not in __all__:
        raise AttributeError(f"module 'election_bench' has no attribute {name!r}")
    import random  # not before a command has moved the working directory to the end of the path

    # Importing rich draws from the user's global RNG
    state = random.getstate()
    module = import_ours(LAZY.get(name, "algorithms.model"), fromlist=[name])
    random.setstate(state)
    globals()[name] = getattr(module, name)
    return globals()[name]


def __dir__() -> list[str]:
    return __all__
