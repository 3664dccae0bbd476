"""Import matplotlib in a child process of a notebook."""

import os
import sys
from contextlib import suppress


def tolerate_missing_backend() -> None:
    """Import matplotlib even if `MPLBACKEND` names a backend that is not installed.

    Notebooks set that variable for all their child processes.
    """
    if "MPLBACKEND" not in os.environ or "matplotlib" in sys.modules:
        return
    backend = os.environ.pop("MPLBACKEND")
    import matplotlib as mpl

    os.environ["MPLBACKEND"] = backend
    with suppress(ValueError):
        mpl.rcParams["backend"] = backend
