"""Define the exceptions of the suite, and its version."""

from collections.abc import Iterator
from contextlib import contextmanager

__version__ = "0.12.0"

OUT_OF_MEMORY = "out of memory"
DISK_FULL = "there is no room for the nodes' files"
MORE_MEMORY = "use fewer nodes, or allow more memory"


class ElectionBenchError(Exception):
    """The base class of all errors that the suite raises."""


class BadInputError(ElectionBenchError):
    """The input is invalid; a command exits with code 2.

    The message is one line that names the option and what would be accepted.
    """


class ReadsClockError(BadInputError):
    """The model checker cannot go on, because a node reads `self.now`."""


class UnsupportedProgramError(BadInputError):
    """An asyncio program or its adapter does something that no trial could get past."""


class LoadError(ElectionBenchError, ValueError):
    """A file that the user named is missing or cannot be loaded."""

    @classmethod
    def caused(cls, error: BaseException | None) -> bool:
        """Return whether `error` is such an error, or was raised while one was handled."""
        return error is not None and (isinstance(error, cls) or cls.caused(error.__context__))


@contextmanager
def reading(option: str) -> Iterator[None]:
    """Turn a ValueError into a BadInputError that names `option`."""
    try:
        yield
    except ValueError as error:
        raise BadInputError(f"{option}: {error}") from None


class HarnessError(ElectionBenchError):
    """The suite itself failed, not an algorithm.

    For example, the launcher ended, or workers were killed.
    """


class DiskFullError(HarnessError):
    """The disk that holds the nodes' files is full. The argument is a path on it."""

    def __str__(self) -> str:
        return f"{DISK_FULL} at {self.args[0]}; free some space, or set TMPDIR to another disk"


class AlgorithmError(ElectionBenchError):
    """An algorithm raised an exception while a node handled an event.

    `engines/base/handler_errors.py` formats the message.
    """


class ElectionBenchWarning(UserWarning):
    """The base class of all warnings that the suite gives."""


class UnrepeatableWarning(ElectionBenchWarning):
    """An algorithm may give another result with the same seed."""


# The environment of processes that run algorithms: a set of strings has the same order in all of
# them, and only their parent warns
REPEATABLE = {"PYTHONHASHSEED": "0", "PYTHONWARNINGS": "ignore"}


class HandlerTimeoutError(BaseException):
    """A handler does not return.

    This is not an `Exception`, so that a handler cannot catch it by accident.
    """
