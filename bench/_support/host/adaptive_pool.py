"""Run mostly idle tasks concurrently, adding workers while the machine has capacity."""

import time
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from multiprocessing.connection import Connection, wait
from typing import Generic, Protocol, TypeVar, cast

from bench._support.host.info import count_cores, read_memory

Task = TypeVar("Task")
TaskResult = TypeVar("TaskResult")
TaskIn = TypeVar("TaskIn", contravariant=True)
ResultOut = TypeVar("ResultOut", covariant=True)

WORKER_START_INTERVAL_S = 0.5  # time for the last worker's load to show
# A new worker needs this much idle CPU, and a quarter of the memory free [measured]
MIN_IDLE_PERCENT = 50


class PooledWorker(Protocol[TaskIn, ResultOut]):
    """A worker that runs one task at a time in its own processes."""

    pipe: Connection  # becomes readable when the task is done

    def fits(self, task: TaskIn) -> bool:
        """Return whether this worker can be reused for `task`."""

    def begin(self, task: TaskIn) -> None:
        """Start a task without waiting for it."""

    def finish(self) -> ResultOut:
        """Wait until the task is done, and return its result."""

    def close(self) -> None:
        """Terminate all processes of the worker."""


def has_spare_capacity(idle: float = MIN_IDLE_PERCENT) -> bool:
    """Return whether the CPUs were `idle` percent idle since the last call.

    A quarter of the memory must be available, too. Niced work yields, so it counts as idle. If this
    process may use only some cores, all foreign load is assumed to fall on those.
    """
    import psutil

    try:
        processors = psutil.cpu_times_percent()
    except OSError:
        return False
    memory, available = read_memory()
    waiting = getattr(processors, "iowait", 0)  # only Linux tells it from idle time
    busy = 100 - processors.idle - waiting - processors.nice
    share = (psutil.cpu_count() or 1) / count_cores()
    return busy * share < 100 - idle and available > memory / 4


def run_concurrently(
    tasks: Sequence[Task],
    start_worker: Callable[[Task], PooledWorker[Task, TaskResult]],
    least: int = 1,
    idle: float = MIN_IDLE_PERCENT,
) -> Iterator[tuple[int, TaskResult]]:
    """Run mostly idle tasks concurrently, and yield (index, result) as each finishes.

    Tasks start in order. The pool begins with one worker, and adds one whenever the machine has
    been `idle` for a while or there are fewer than `least`.
    """
    workers = AdaptivePool(tasks, start_worker)
    opened = -WORKER_START_INTERVAL_S
    try:
        while workers.waiting or workers.working:
            may_open = workers.waiting and time.monotonic() >= opened + WORKER_START_INTERVAL_S
            if may_open and (has_spare_capacity(idle) or len(workers.working) < least):
                opened = workers.open()
            timeout = WORKER_START_INTERVAL_S if workers.waiting else None
            for pipe in wait(list(workers.working), timeout):
                worker, index = workers.working[cast(Connection, pipe)]
                yield index, worker.finish()
                workers.assign_next(worker)
    finally:
        workers.close()


class AdaptivePool(Generic[Task, TaskResult]):
    """The running workers and the waiting tasks, which are identified by index."""

    def __init__(
        self, tasks: Sequence[Task], start_worker: Callable[[Task], PooledWorker[Task, TaskResult]]
    ) -> None:
        self.tasks = tasks
        self.start_worker = start_worker
        self.waiting = list(range(len(tasks)))
        self.working: dict[Connection, tuple[PooledWorker[Task, TaskResult], int]] = {}

    def open(self) -> float:
        """Start another worker, and return the monotonic time at which it was ready.

        It takes a task that fits no running worker, so that workers are reused as much as possible.
        """
        index = self.choose_first()
        self.waiting.remove(index)
        worker = self.start_worker(self.tasks[index])
        opened = time.monotonic()
        self.begin(worker, index)
        return opened

    def choose_first(self) -> int:
        """Return the first waiting task that fits no worker, or else the first one."""
        workers = [worker for worker, _ in self.working.values()]
        for index in self.waiting:
            if not any(worker.fits(self.tasks[index]) for worker in workers):
                return index
        return self.waiting[0]

    def begin(self, worker: PooledWorker[Task, TaskResult], index: int) -> None:
        """Start a task on a worker."""
        self.working[worker.pipe] = (worker, index)
        worker.begin(self.tasks[index])

    def assign_next(self, worker: PooledWorker[Task, TaskResult]) -> None:
        """Give a finished worker the next task that fits it, or close it."""
        for index in self.waiting:
            if worker.fits(self.tasks[index]):
                self.waiting.remove(index)
                self.begin(worker, index)
                return
        del self.working[worker.pipe]
        worker.close()

    def close(self) -> None:
        """Close all workers concurrently, and then raise the first error, if any."""
        with ThreadPoolExecutor() as pool:
            closing = [pool.submit(worker.close) for worker, _ in self.working.values()]
        for closed in closing:
            closed.result()
