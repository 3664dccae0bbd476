"""Start a launcher, and be the script that it runs.

The launcher is a fresh interpreter, so that no node inherits the libraries of the command line.
"""

import gc
import os
import signal
import sys
from socket import socketpair

# The root of this suite, which the launcher needs before it can import `bench._support.import_path`
SUITE = os.path.abspath(os.path.join(__file__, *[os.pardir] * 5))


def launch(
    module: str = "bench.engines.processes.control.launcher", **options: int
) -> tuple[int, int]:
    """Start a launcher, the `main` of `module`; return its connection's descriptor and its pid.

    The `options` are those of `os.posix_spawn`.
    """
    # The launcher itself runs this file before it can find `bench`
    from bench._support.host.children import start_child
    from bench._support.host.limited_prints import output_of_children
    from bench.errors import REPEATABLE

    output = output_of_children() or 2
    ours, theirs = socketpair()
    with theirs:
        theirs.set_inheritable(True)
        pid = start_child(
            [sys.executable, "-P", __file__, str(theirs.fileno()), str(os.getpid()), module],
            os.environ | REPEATABLE,
            file_actions=[
                (os.POSIX_SPAWN_OPEN, 0, os.devnull, os.O_RDONLY, 0),
                (os.POSIX_SPAWN_DUP2, output, 1),
                (os.POSIX_SPAWN_DUP2, 1, 2),
            ],
            setsigmask=[signal.SIGINT],  # Ctrl-C in the terminal: the parent decides
            **options,
        )
    return ours.detach(), pid


if __name__ == "__main__":
    if SUITE not in sys.path:
        sys.path.insert(0, SUITE)
    from bench._support.import_path import add_working_directory

    add_working_directory()
    gc.disable()  # imports create no garbage, and looking for it took a tenth of the start
    __import__(sys.argv[3], fromlist=["main"]).main()
