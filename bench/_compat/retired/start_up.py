"""Keep the functions with which commands once started their processes."""

from contextlib import nullcontext
from importlib import import_module
from multiprocessing.connection import Connection
from typing import Any

loading = nullcontext


def needs_nodes(words: list[str]) -> bool:
    """Return whether a command line is likely to need node processes."""
    return words[:1] == ["run"] and not any("simulate" in word for word in words)


def load_pandas() -> None:
    import_module("pandas")


def load_matplotlib() -> None:
    import_module("bench.trace")
    import_module("matplotlib.figure")


def serve(connection: Connection) -> None:
    """Answer a parent's requests as a launcher."""
    import_module("bench.engines.processes.control.launcher").Launcher(connection).serve()


def does_wait(planned: Any) -> bool:
    """Return whether a planned trial mostly waits for heartbeat timeouts."""
    return bool(import_module("bench.engines.processes.scheduler").mostly_waits(planned.scenario))
