"""Elections whose handlers start children that would run for long.

A process starts its children once, in the ways that `WAYS` names in its environment. They run in the directory
`$FAMILY/PID`, which then gets a file `started`.
"""

import atexit
import multiprocessing
import os
import subprocess
import time
from concurrent.futures import ProcessPoolExecutor
from contextlib import chdir
from functools import partial
from pathlib import Path

from algorithms.complete.bully import Bully
from algorithms.model import Announcement, Model, Node

SLEEP = ["sleep", "1000"]


def start_executor(method):
    pool = ProcessPoolExecutor(1, multiprocessing.get_context(method))
    pool.submit(abs, 1).result()
    return pool


def start_pool(method):
    pool = multiprocessing.get_context(method).Pool(1)
    pool.apply(abs, [1])
    return pool


def make_semaphore():
    """Make what each pool of `spawn` has, and note its name."""
    lock = multiprocessing.get_context("spawn").Lock()
    Path("semaphore").write_text(lock._semlock.name.lstrip("/"))
    return lock


METHODS = ("fork", "spawn", "forkserver")
STARTS = {
    "child": lambda: subprocess.Popen(SLEEP),
    "orphan": lambda: os.system("sleep 1000 &"),
    "session": lambda: subprocess.Popen(SLEEP, start_new_session=True),
    "daemon": lambda: subprocess.run(["sh", "-c", "sleep 1000 &"], start_new_session=True, check=True),
    "semaphore": make_semaphore,
    **{f"executor-{method}": partial(start_executor, method) for method in METHODS},
    **{f"pool-{method}": partial(start_pool, method) for method in METHODS},
}


def start_children():
    home = Path(os.environ["FAMILY"], str(multiprocessing.current_process().pid))
    if not home.exists():
        home.mkdir()
        with chdir(home):
            children = [STARTS[way]() for way in os.environ["WAYS"].split()]
        atexit.register(len, children)  # which keeps the pools
        (home / "started").touch()


class Won(Announcement, frozen=True):
    id: int


class Parent(Node):
    """The node with the highest id starts the children, and wins."""

    model = Model(
        topology="complete",
        timing="asynchronous",
        channels="reliable",
        failures="none",
        knows=("neighbours",),
        start="all",
    )
    messages = (Won,)

    def on_start(self):
        if self.id > max(self.ports, default=0):
            self.prepare()
            self.elect(self.id)
            self.broadcast(Won(self.id))

    def prepare(self):
        start_children()

    def on_won(self, port, msg):
        self.elect(msg.id)


class Hanging(Parent):
    def prepare(self):
        start_children()
        time.sleep(1000)


class Raising(Parent):
    def prepare(self):
        start_children()
        raise ValueError("planted")


class ParentBully(Bully):
    """Each node starts children."""

    def on_start(self):
        start_children()
        super().on_start()
