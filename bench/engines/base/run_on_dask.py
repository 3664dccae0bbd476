"""Run tasks on the workers of a Dask cluster, and return the results in order.

Wrap every call that goes to Dask with `pack`, because a fresh worker cannot import `bench`.
"""

import logging
import os
import pickle
import platform
import tempfile
import time
import warnings
from collections import deque
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from functools import cache, partial
from hashlib import sha256
from pathlib import Path
from typing import Any, TypeVar

from bench._support.host.background_thread import repeating
from bench._support.host.worker_pool import make_batches
from bench._support.own_packages import SUITE_ROOT
from bench._support.shell_commands import format_argument, format_install_command
from bench.errors import (
    BadInputError,
    ElectionBenchWarning,
    HarnessError,
    UnrepeatableWarning,
    reading,
)
from bench.trial.loader.origin import Origin, adopt, origins, strip_anchor
from bench.trial.resolve import is_users_code, list_origins, refresh
from bench.trial.scenario import find_algorithm, is_program, load_class

Task = TypeVar("Task")
TaskResult = TypeVar("TaskResult")
SCHEDULER_TIMEOUT = 30  # seconds in which a scheduler must answer, and have a worker
JOIN_TIMEOUT = 5  # seconds after the last worker joined, in which another may follow
WATCH_INTERVAL = 5  # seconds without a result, after which the workers are counted
TASKS_AHEAD = 4  # queued per worker, so that none idles
HOST_RESOURCE = "host"  # each machine has one, so that real processes never share it
START_WORKER = "dask worker ADDRESS --nthreads 1 --dashboard-address 127.0.0.1:0"
START_WORKERS = f"{START_WORKER} --nworkers -1"
START_HOST = f"{START_WORKER} --resources {HOST_RESOURCE}=1"
# Dask's nanny ignores PYTHONHASHSEED, and replaces a 0 in its own setting. Python reads 00 as 0
SET_HASH_SEED = """DASK_DISTRIBUTED__NANNY__PRE_SPAWN_ENVIRON='{"PYTHONHASHSEED":"00"}'"""


# -- in a worker -----------------------------------------------------------------------------------

own_files: dict[str, str] = {}  # the user's own algorithms that this worker has, by name


@cache
def hash_source() -> str:
    """Return the checksum of the source that this process runs."""
    root = Path(SUITE_ROOT)
    files: list[Path] = []
    for part in ("algorithms", "bench"):
        files += (root / part).rglob("*.py")
    # A wheel arranges these differently or leaves them out, and workers run none of them
    moved = {root / "bench" / part for part in ("package", "docs", "tools")}
    kept = sorted(path for path in files if moved.isdisjoint(path.parents))
    return sha256(b"".join(path.read_bytes() for path in kept)).hexdigest()


hash_source()  # now: the files may change later


def run_in_worker(
    source: str,
    files: Mapping[str, str],
    work: Callable[[Task], TaskResult],
    tasks: Sequence[Task],
    sent: Iterable[Origin],
) -> list[TaskResult]:
    """Run `work` on the tasks, if this worker has the same source as the client."""
    if source != hash_source():
        where = f"the worker on {platform.node()}"
        raise HarnessError(f"{where} has another version of election-bench; install the same")
    stop_profiler()
    install_files(files)
    adopt(origin for origin in sent if origin.name not in origins)
    return [work(task) for task in tasks]


@cache
def stop_profiler() -> None:
    """Stop Dask's profiler in this worker.

    It interrupts the work a hundred times a second, which took 7 % of the time.
    """
    from distributed import get_worker

    worker = get_worker()
    profiler = worker.periodic_callbacks.get("profile")
    if profiler:
        worker.loop.add_callback(profiler.stop)


def find_load_error(name: str) -> str | None:
    """Return why this worker cannot load an algorithm, or None if it can."""
    from distributed import get_worker

    try:
        find_algorithm(name)
    except ValueError as error:
        return f"worker {get_worker().address}: {error}"
    return None


def install_files(files: Mapping[str, str]) -> None:
    """Write the user's algorithm files to a new working directory of this worker."""
    if files == own_files:
        return
    from distributed import get_worker

    refresh()
    origins.clear()
    os.chdir(tempfile.mkdtemp(dir=get_worker().local_directory))  # Dask deletes it
    for name, text in files.items():
        Path(name).parent.mkdir(parents=True, exist_ok=True)
        Path(name).write_bytes(text.encode(errors="surrogateescape"))
    own_files.clear()
    own_files.update(files)
    load_class.cache_clear()  # perhaps an earlier version
    find_algorithm.cache_clear()


# -- in the command --------------------------------------------------------------------------------


def pack(function: Callable[..., TaskResult], *arguments: Any) -> Callable[[], TaskResult]:
    """Wrap a call so that a worker imports `election_bench` before it unpickles any of it.

    A function is pickled by the name of its module, and a fresh worker cannot import `bench`. Nor
    can the scheduler, which unpickles each task, too. So the wrapper is a built-in function.
    """
    code = "__import__('election_bench') and loads(call)()"
    call = pickle.dumps(partial(function, *arguments))
    return partial(eval, code, {"loads": pickle.loads, "call": call})


class Cluster:
    """A Dask scheduler and its workers, which get the user's own algorithms.

    Raises:
        BadInputError: if any of them cannot be used.
    """

    def __init__(self, address: str, algorithms: Iterable[str]) -> None:
        try:
            from distributed import Client
        except ImportError as error:
            install = format_install_command("distributed")
            raise BadInputError(
                f"--cluster needs Dask ({error}); install it with: {install}"
            ) from None
        logging.getLogger("distributed").setLevel(logging.CRITICAL)  # what matters is raised
        self.address = address
        algorithms = tuple(algorithms)
        check_transferable(algorithms)
        self.origins = [origin.for_other_machine() for origin in list_origins(algorithms)]
        own = [origin.name for origin in self.origins]
        self.files = read_sources(own)
        try:
            self.client = Client(  # type: ignore[no-untyped-call]
                address, timeout=SCHEDULER_TIMEOUT, set_as_default=False
            )
        except (OSError, ValueError) as error:
            reason = f"no Dask scheduler answers at {address!r} ({error})"
            page = Path(__file__).parents[2] / "docs" / "machines.md"
            raise BadInputError(f"--cluster: {reason}; start one as in {page}") from None
        try:
            self.client.wait_for_workers(1, timeout=SCHEDULER_TIMEOUT)
        except OSError:
            raise self.refuse("the scheduler has no worker", START_WORKERS) from None
        self.check_versions()
        if own:
            self.check_seeds(own[0].rpartition(":")[0])
        self.check_threads()
        for name in filter(is_users_code, algorithms):
            reasons = self.run_on_each(self.list_workers(), find_load_error, name)
            if reason := next(filter(None, reasons), ""):
                raise BadInputError(f"--cluster: {reason}")

    def refuse(self, reason: str, start: str) -> BadInputError:
        """Return an error that ends with the command to `start` suitable workers."""
        return BadInputError(f"--cluster: {reason}; {self.advise(start)}")

    def advise(self, start: str) -> str:
        """Return advice that ends with a command to `start` workers for this scheduler."""
        command = start.replace("ADDRESS", format_argument(self.address))
        return f"start workers with this (add --host, or they listen on every interface): {command}"

    def check_scheduler(self, timeout: float = 0) -> None:
        """Raise HarnessError if the connection to the scheduler is lost within `timeout` (s)."""
        deadline = time.monotonic() + timeout
        while self.client.status == "running" and time.monotonic() < deadline:
            time.sleep(0.01)
        if self.client.status != "running":
            raise HarnessError("the Dask scheduler is gone") from None

    # -- what workers must be ----------------------------------------------------------------------

    def check_versions(self) -> None:
        """Raise BadInputError unless all workers run the same source as this command."""
        for worker, source in self.client.run(pack(hash_source), on_error="return").items():
            if source == hash_source():
                continue
            if isinstance(source, OSError):
                hint = "let the firewall pass that port, or choose one with --worker-port"
                if worker.partition("://")[2].startswith(("127.", "[::1]")):
                    hint = "start it on an address other than loopback, with --host"
                raise BadInputError(f"--cluster: the scheduler cannot reach {worker}; {hint}")
            what = "has another version"
            if isinstance(source, ImportError):
                what = "does not have election-bench"
            advice = "install the same version there and start it again"
            raise BadInputError(f"--cluster: worker {worker} {what}; {advice}")

    def check_seeds(self, path: str) -> None:
        """Warn if the workers' hash seed orders sets of strings differently from ours."""
        seeds = set(self.client.run(os.getenv, "PYTHONHASHSEED").values())
        if seeds <= {"0", "00"}:
            return
        why = (
            "may give other results with the same seed, because workers iterate over sets of "
            "strings in another order"
        )
        are_hosts = any(entry["resources"] for entry in self.list_workers().values())
        start = START_HOST if are_hosts else START_WORKERS
        advice = self.advise(f"{SET_HASH_SEED} {start}")
        warnings.warn(f"--cluster: {path} {why}; {advice}", UnrepeatableWarning, 3)

    def check_threads(self) -> None:
        """Raise BadInputError if a worker has several threads."""
        for worker, entry in self.list_workers().items():
            if entry["nthreads"] > 1:
                reason = f"worker {worker} has several threads, which share the GIL"
                raise self.refuse(reason, START_WORKERS)

    def list_workers(self) -> dict[str, Any]:
        """Return the scheduler's information on its workers, by address."""
        return dict(self.client.scheduler_info(n_workers=-1)["workers"])

    def list_hosts(self) -> list[str]:
        """Return the workers for real processes; raise BadInputError unless one per machine."""
        machines = {}
        for address, entry in self.list_workers().items():
            if entry["resources"].get(HOST_RESOURCE):
                machines[address] = entry["host"]
        if not machines or len(set(machines.values())) < len(machines):
            raise self.refuse("real processes need one worker on each machine", START_HOST)
        return list(machines)

    def await_hosts(self, count: int) -> None:
        """Wait until no more workers join; raise BadInputError for fewer than `count` hosts."""
        while self.seconds_since_join() < JOIN_TIMEOUT:
            time.sleep(0.1)
        found = len(self.list_hosts())
        if found < count:
            reason = f"an election across hosts needs {count} or more, and {found} has joined"
            raise self.refuse(reason, START_HOST)

    def seconds_since_join(self) -> float:
        """Return how long ago the last worker joined, by the scheduler's clock."""
        events = self.client.get_events("all")
        joins = [when for when, event in events if event.get("action") == "add-worker"]
        now: float = self.client.run_on_scheduler(time.time)  # type: ignore[no-untyped-call]
        return now - max(joins, default=0)

    # -- what workers do ---------------------------------------------------------------------------

    def map_in_order(
        self, work: Callable[[Task], TaskResult], tasks: Sequence[Task]
    ) -> Iterator[TaskResult]:
        """Run `work` on each task, and yield the results in order.

        If a worker dies, others rerun its tasks.
        """
        workers = max(1, len(self.list_workers()))
        return self.run(work, make_batches(tasks, workers), TASKS_AHEAD * workers)

    def map_on_hosts(
        self, work: Callable[[Task], TaskResult], tasks: Iterable[Task]
    ) -> Iterator[TaskResult]:
        """Run tasks that each need a whole machine, and yield the results in order."""
        batches = [[task] for task in tasks]
        most = TASKS_AHEAD * len(self.list_hosts())
        return self.run(work, batches, most, resources={HOST_RESOURCE: 1})

    def run_on_each_host(self, work: Callable[[Task], TaskResult], task: Task) -> list[TaskResult]:
        """Run the same task on every machine at the same time."""
        return self.run_on_each(self.list_hosts(), work, task)

    def run_on_each(
        self, workers: Iterable[str], work: Callable[[Task], TaskResult], task: Task
    ) -> list[TaskResult]:
        """Run the same task on these workers. One that is lost meanwhile has no result."""
        futures = {worker: self.submit(work, [task], workers=[worker]) for worker in workers}
        results: list[TaskResult] = []
        for host, future in futures.items():
            # The task of a lost machine would wait for its address forever
            while not future.done() and host in self.list_workers():
                time.sleep(0.1)
            if future.done():
                results += future.result()
            else:
                future.cancel()
        if not results:
            raise HarnessError("all workers of the cluster have disconnected")
        return results

    def submit(
        self, work: Callable[[Task], TaskResult], tasks: Sequence[Task], **options: Any
    ) -> Any:
        """Submit a batch of tasks, and return its future."""
        batch = pack(run_in_worker, hash_source(), self.files, work, tasks, self.origins)
        return self.client.submit(batch, pure=False, **options)

    def run(
        self,
        work: Callable[[Task], TaskResult],
        batches: Sequence[Sequence[Task]],
        most: int,
        **options: Any,
    ) -> Iterator[TaskResult]:
        """Submit batches, at most `most` at a time, and yield the results in order."""
        from distributed import KilledWorker
        from distributed.client import FutureCancelledError
        from distributed.comm.core import CommClosedError

        waiting = deque(batches)
        futures = deque[Any]()
        try:
            while waiting or futures:
                while waiting and len(futures) < most:
                    futures.append(self.submit(work, waiting.popleft(), **options))
                yield from self.await_result(futures.popleft(), "resources" in options)
        except (CommClosedError, FutureCancelledError):
            raise HarnessError("the Dask scheduler is gone") from None
        except OSError as error:  # of a task, unless the connection is lost
            self.check_scheduler()
            raise HarnessError(f"a task on the cluster failed: {error}") from None
        except KilledWorker:
            reason = "workers died repeatedly; do they have enough memory?"
            raise HarnessError(reason) from None
        finally:
            for future in futures:
                future.cancel()

    def await_result(self, future: Any, needs_host: bool) -> Any:
        """Return the result of a task, and warn once if no worker is left that could run it.

        The wait goes on, because a nanny or a batch system may replace the workers.
        """
        has_warned = False

        def watch() -> None:
            nonlocal has_warned
            if not has_warned and self.lacks_workers(needs_host):
                has_warned = True
                self.warn_of_no_worker(needs_host)

        # A timeout on `result` would also cancel a slow transfer
        with repeating(watch, WATCH_INTERVAL):
            return future.result()

    def lacks_workers(self, needs_host: bool) -> bool:
        """Return whether the scheduler answers, and has no suitable worker."""
        with suppress(OSError, HarnessError):  # the task reports a lost scheduler
            self.check_scheduler()
            workers = self.list_workers().values()
            if needs_host:
                return not any(it["resources"].get(HOST_RESOURCE) for it in workers)
            return not workers
        return False

    def warn_of_no_worker(self, needs_host: bool) -> None:
        # The time also keeps Python from hiding a later warning as a repetition
        what = f"no worker is left at {time.strftime('%X')}, so the run waits for one"
        kept = "its rows are kept, and Ctrl-C prints how to resume"
        advice = self.advise(START_HOST if needs_host else START_WORKERS)
        warnings.warn(f"--cluster: {what}; {kept}; {advice}", ElectionBenchWarning, 2)


def check_transferable(algorithms: Iterable[str]) -> None:
    """Refuse algorithms that cannot be sent to the workers."""
    for name in algorithms:
        if is_program(name):
            reason = "is a program, which runs on this machine alone; leave it out"
            raise BadInputError(f"--cluster: {name} {reason}")


def read_sources(own: Iterable[str]) -> dict[str, str]:
    """Read the files of the user's algorithms, keyed by their paths on a worker."""
    files = {}
    for origin in list_origins(own):
        for path in origin.checksums:
            with reading(f"--cluster: cannot send {path!r}"):
                # Every byte is kept, or the checksum would differ
                files[strip_anchor(path)] = Path(path).read_bytes().decode(errors="surrogateescape")
    return files
