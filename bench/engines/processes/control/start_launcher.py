"""Start a launcher.

The launcher is a fresh interpreter, so that no node inherits the libraries of the command line.
"""

import gc
import os
import signal
from socket import socketpair
from typing import TYPE_CHECKING

from bench._support.host.python_command import python_command
from bench._support.import_path import add_working_directory

if TYPE_CHECKING:
    from bench._support.host.guard import Guard


def launch(
    guard: "Guard",
    module: str = "bench.engines.processes.control.launcher",
    is_detached: bool = False,
) -> tuple[int, int]:
    """Start a launcher, the `main` of `module`; return its connection's descriptor and its pid.

    One that `is_detached` gets none of the signals to our process group, such as a terminal's.
    """
    # The launcher imports this file, too, and needs none of these
    from bench._support.host.children import start_child
    from bench._support.host.guard import SCRATCH_VARIABLE
    from bench._support.host.limited_prints import output_of_children
    from bench.errors import REPEATABLE

    output = output_of_children() or 2
    group = {"setpgroup": guard.group or 0} if guard.group or is_detached else {}
    ours, theirs = socketpair()
    with theirs:
        theirs.set_inheritable(True)
        pid = start_child(
            python_command(__name__, "begin", theirs.fileno(), os.getpid(), module),
            os.environ | REPEATABLE | {SCRATCH_VARIABLE: guard.scratch},
            file_actions=[
                (os.POSIX_SPAWN_OPEN, 0, os.devnull, os.O_RDONLY, 0),
                (os.POSIX_SPAWN_DUP2, output, 1),
                (os.POSIX_SPAWN_DUP2, 1, 2),
            ],
            setsigmask=[signal.SIGINT],  # Ctrl-C in the terminal: the parent decides
            **group,
        )
    guard.watch(pid)
    return ours.detach(), pid


def begin(_descriptor: str, _parent: str, module: str) -> None:
    """Run the `main` of `module`, which reads the other arguments: the entry point of the child."""
    add_working_directory()
    gc.disable()  # imports create no garbage, and looking for it took a tenth of the start
    __import__(module, fromlist=["main"]).main()
