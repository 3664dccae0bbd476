"""Build the command of a fresh interpreter that runs this copy of the suite.

`python -m bench.…` does not do: an installation has `bench` only once `election_bench` is imported.
"""

import sys

from bench._support.own_packages import API_HOME

IMPORT_SUITE = (
    f"import sys; sys.path.insert(0, {API_HOME!r}); import election_bench; del sys.path[0]"
)


def python_command(module: str, function: str, *arguments: object) -> list[str]:
    """Return the command that calls a function of the suite with `arguments` as strings."""
    code = f"{IMPORT_SUITE}; from {module} import {function}; {function}(*sys.argv[1:])"
    # -P keeps the working directory off the path: it may have a `random.py`
    return [sys.executable, "-P", "-c", code, *map(str, arguments)]
