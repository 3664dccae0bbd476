"""Seed `random` and `numpy.random` in each process that runs a user's algorithm.

Forked nodes would otherwise inherit one state, and all draw the same numbers. This covers the draws
that no search of the user's code can find, such as those of a library. See `redirect_rngs.py` for
the others.
"""

import random
import sys
from collections.abc import Iterable
from importlib import import_module
from pathlib import Path
from typing import Any
from zlib import crc32

from bench.trial.loader.import_graph import read_imports


def seed_global_rngs(text: str, others: Iterable[Any] = ()) -> None:
    """Seed `random`, `numpy.random` if it is loaded, and the `others` with a text."""
    number = crc32(text.encode())
    for rng in others:
        seed_rng(rng, number)
    if "numpy.random" in sys.modules:
        # Unlike `sys.modules`, this waits if another thread is still importing it
        import_module("numpy.random").seed(number)
    random.seed(text)


def draw_from_global_rngs() -> list[float]:
    """Return the next number of `random`, and that of `numpy.random` if it is loaded."""
    return [sys.modules[it].random() for it in ("random", "numpy.random") if it in sys.modules]


def seed_rng(rng: Any, seed: int) -> None:
    """Seed an RNG of Python or numpy with a number of 32 bits."""
    if hasattr(rng, "seed"):
        rng.seed(seed)
    else:  # a `Generator`
        rng.bit_generator.state = type(rng.bit_generator)(seed).state


def load_numpy_random(files: Iterable[Path]) -> None:
    """Load `numpy.random` if one of a user's files may use it, so that it can be seeded.

    Otherwise it might be loaded only by the first draw, which no seed would control.
    """
    for file in files:
        imports_numpy = any(it.words[:1] == ["numpy"] for it in read_imports(file))
        if imports_numpy and b"random" in file.read_bytes():
            import_module("numpy.random")
