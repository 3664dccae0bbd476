"""Start Dask schedulers and workers on this machine, on loopback or in network namespaces."""

import json
import os
import subprocess
import sys
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager
from functools import partial
from pathlib import Path

from bench.services.infra.netns import OUTSIDE, VirtualNetwork
from tests import ROOT
from tests.helpers.waiting import wait_until

AS_HOST = ("--resources", "host=1")
CLOCK_STEP = 1000  # seconds by which the monotonic clock of each namespace is ahead of the one before


@contextmanager
def start(
    folder: Path,
    *words: str,
    source: Path = ROOT,
    before: Callable[[], None] | None = None,
    hashes: str = "0",
    wrapper: Sequence[str] = (),
    python: str | Path = sys.executable,
) -> Iterator[subprocess.Popen[bytes]]:
    """Start a scheduler or a worker in a folder of its own; it is killed at the end."""
    folder.mkdir()
    with (folder / "log").open("wb") as log:
        process = subprocess.Popen(
            [*wrapper, python, "-m", "dask", *words, "--no-dashboard"],
            cwd=folder,
            env=os.environ | {"PYTHONPATH": str(source), "PYTHONSAFEPATH": "1", "PYTHONHASHSEED": hashes},
            stdout=log,
            stderr=log,
            preexec_fn=before,
        )
    try:
        yield process
    finally:
        process.kill()
        process.wait()


class Machines:
    """A scheduler and its workers."""

    def __init__(self, stack: ExitStack, folder: Path) -> None:
        self.stack, self.folder = stack, folder
        known = folder / "address.json"
        words = ("scheduler", "--host", "127.0.0.1", "--port", "0", "--scheduler-file", str(known))
        self.scheduler = stack.enter_context(start(folder / "scheduler", *words))
        wait_until(lambda: self.scheduler.poll() is not None or (known.exists() and known.stat().st_size), "Dask")
        assert self.scheduler.poll() is None, (folder / "scheduler" / "log").read_text()
        self.address = json.loads(known.read_text())["address"]

    def add_worker(self, name: str, *words: str, source: Path = ROOT, hashes: str = "0") -> subprocess.Popen[bytes]:
        """Start a worker without a nanny, which would start it again."""
        all_words = ("worker", self.address, "--no-nanny", "--nthreads", "1", *words)
        return self.stack.enter_context(start(self.folder / name, *all_words, source=source, hashes=hashes))


def await_workers(folder: Path, names: Sequence[str]) -> None:
    """Wait until the workers with these folders have joined their scheduler."""
    wait_until(lambda: all("Registered to" in (folder / name / "log").read_text() for name in names), "Dask", 120)


@contextmanager
def namespace_hosts(folder: Path, count: int, latency: str = "") -> Iterator[tuple[str, VirtualNetwork]]:
    """Yield a scheduler's address and the network of its hosts, each a namespace with a clock of its own.

    Packets between hosts take `latency`. The calling process moves into this network for good, so it must have no other
    use. Its own packets are not delayed until it enters a host.
    """
    network = VirtualNetwork(count, latency)
    network.start_delay()
    address = f"tcp://{network.host(OUTSIDE)}:8786"
    names = [f"host{index}" for index in range(count)]
    with ExitStack() as stack:
        stack.enter_context(start(folder / "scheduler", "scheduler", "--host", address))
        for index, name in enumerate(names):
            shifted = ("unshare", "--time", "--fork", "--kill-child", "--monotonic", str(CLOCK_STEP * (index + 1)))
            words = ("worker", address, "--host", network.host(index), "--no-nanny", "--nthreads", "1", *AS_HOST)
            stack.enter_context(start(folder / name, *words, before=partial(network.enter, index), wrapper=shifted))
        await_workers(folder, names)
        yield address, network
