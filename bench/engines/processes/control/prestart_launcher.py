"""Start the launcher's interpreter early, before its parent has a request for it.

Starting it takes about as long as loading the algorithms, so a command that will probably need node
processes does both concurrently. The launcher is a fresh interpreter, so that no node inherits the
libraries of the command line.
"""

import gc
import os
import signal
import sys
from socket import socketpair

# The root of this suite, which the launcher needs before it can import `bench._support.import_path`
SUITE = os.path.abspath(os.path.join(__file__, *[os.pardir] * 5))
prestarted: list[tuple[int, int]] = []  # results of `launch` that no engine uses yet


def launch(
    module: str = "bench.engines.processes.control.launcher", **options: int
) -> tuple[int, int]:
    """Start a launcher, the `main` of `module`; return its connection's descriptor and its pid.

    The `options` are those of `os.posix_spawn`.
    """
    # The launcher itself runs this file before it can find `bench`
    from bench._support.host.children import start_child
    from bench.errors import REPEATABLE

    ours, theirs = socketpair()
    with theirs:
        theirs.set_inheritable(True)
        pid = start_child(
            [sys.executable, "-P", __file__, str(theirs.fileno()), str(os.getpid()), module],
            os.environ | REPEATABLE,
            file_actions=[
                (os.POSIX_SPAWN_OPEN, 0, os.devnull, os.O_RDONLY, 0),
                (os.POSIX_SPAWN_DUP2, 2, 1),
            ],
            setsigmask=[signal.SIGINT],  # Ctrl-C in the terminal: the parent decides
            **options,
        )
    return ours.detach(), pid


def needs_nodes(words: list[str]) -> bool:
    """Return whether a command line is likely to need node processes."""
    return words[:1] == ["run"] and not any("simulate" in word for word in words)


def add_working_directory() -> None:
    """Append the working directory to the import path, last: it may have a `random.py`."""
    try:
        here = os.getcwd()
    except FileNotFoundError:  # the folder was deleted
        return
    from bench._support.import_path import add_folder  # which the launcher finds only now

    # A checkout that is not installed is found by its folder
    if here != SUITE:
        sys.path[:] = [path for path in sys.path if path not in ("", here)]
        add_folder(here)
    elif "" not in sys.path and here not in sys.path:
        sys.path.append(here)


if __name__ == "__main__":
    if SUITE not in sys.path:
        sys.path.insert(0, SUITE)
    add_working_directory()
    gc.disable()  # imports create no garbage, and looking for it took a tenth of the start
    __import__(sys.argv[3], fromlist=["main"]).main()
