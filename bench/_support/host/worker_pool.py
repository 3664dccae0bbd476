"""Map a function over tasks on all cores, in batches."""

import os
import signal
from collections import Counter, deque
from collections.abc import Callable, Generator, Sequence
from contextlib import closing, suppress
from multiprocessing.connection import wait
from traceback import format_exc
from typing import Generic, TypeVar, cast

from bench._support.host.fork import die_with_parent
from bench._support.host.fresh_interpreter import TERMINAL_SIGNALS, Connection, SpawnedProcess
from bench._support.host.info import count_cores
from bench._support.host.platforms import HAS_FORK, IS_WINDOWS
from bench.errors import HarnessError

Task = TypeVar("Task")
TaskResult = TypeVar("TaskResult")
MAX_BATCH_ATTEMPTS = 3  # then the run is aborted
MAX_BATCH_SIZE = 32
MAX_WINDOWS_WORKERS = 61  # as in `concurrent.futures`: one call can wait for no more pipes


def worker_main(
    pipe: Connection, work: Callable[[Task], TaskResult], batch: Sequence[Task], parent: int
) -> None:
    """Process batches, sending back the results of each or its exception.

    A worker ignores terminal signals and dies with its parent.
    """
    for name in TERMINAL_SIGNALS:
        signal.signal(name, signal.SIG_IGN)
    signal.signal(signal.SIGTERM, signal.SIG_DFL)
    die_with_parent(parent)
    if HAS_FORK:  # or a child of `work` would hide the worker's death from the parent
        os.register_at_fork(after_in_child=pipe.close)
    with suppress(EOFError, OSError):  # the parent has closed the pipe
        while True:
            answer: list[TaskResult] | Exception
            try:
                answer = [work(task) for task in batch]
            except Exception as error:
                error.add_note(format_exc())
                answer = error
            pipe.send(answer)
            other_work, batch = pipe.recv()
            work = other_work or work


def make_batches(
    tasks: Sequence[Task], workers: int, max_size: int = MAX_BATCH_SIZE
) -> list[Sequence[Task]]:
    """Split tasks into batches, at least eight per worker if there are enough."""
    size = len(tasks) // (8 * workers)
    size = max(1, min(max_size, size))
    return [tasks[first : first + size] for first in range(0, len(tasks), size)]


def map_in_order(
    work: Callable[[Task], TaskResult], tasks: Sequence[Task], max_batch_size: int = MAX_BATCH_SIZE
) -> Generator[TaskResult, None, None]:
    """Do what `WorkerPool.map_in_order` does, on new workers that end with it."""
    with closing(WorkerPool()) as pool:
        yield from pool.map_in_order(work, tasks, max_batch_size)


class WorkerPool:
    """Worker processes that stay between two maps, because each takes 0.13 s to start."""

    def __init__(self) -> None:
        self.idle: list[SpawnedProcess] = []

    def map_in_order(
        self,
        work: Callable[[Task], TaskResult],
        tasks: Sequence[Task],
        max_batch_size: int = MAX_BATCH_SIZE,
    ) -> Generator[TaskResult, None, None]:
        """Apply `work` to each task on all cores, and yield the results in order.

        If a worker is killed, for example by the OOM killer, its batch is retried, for at most
        `MAX_BATCH_ATTEMPTS` attempts.
        """
        cores = min(count_cores(), MAX_WINDOWS_WORKERS) if IS_WINDOWS else count_cores()
        batches = make_batches(tasks, cores, max_batch_size)
        with closing(BatchQueue(work, batches, self.idle)) as queue:
            for number in range(len(batches)):
                while number not in queue.done:
                    queue.fill(cores)
                    queue.collect()
                yield from queue.done.pop(number)

    def close(self) -> None:
        """Terminate the workers."""
        while self.idle:
            self.idle.pop().end()


class BatchQueue(Generic[Task, TaskResult]):
    """The batches of one map, which are identified by number, and the workers that run them.

    Each worker has its own pipe. With a shared one, as in `concurrent.futures`, the parent would
    wait forever for the rest of a message whose sender was killed.
    """

    def __init__(
        self,
        work: Callable[[Task], TaskResult],
        batches: Sequence[Sequence[Task]],
        idle: list[SpawnedProcess],
    ) -> None:
        self.work = work
        self.batches = batches
        self.idle = idle  # the pool's workers that have no batch
        self.waiting = deque(range(len(batches)))
        self.done: dict[int, list[TaskResult]] = {}
        self.killed = Counter[int]()  # killed workers, by batch
        self.workers: dict[Connection, tuple[SpawnedProcess, int]] = {}  # each with its batch

    def fill(self, most: int) -> None:
        """Give waiting batches to idle or new workers, until `most` are busy."""
        while self.waiting and len(self.workers) < most:
            if self.idle:
                self.assign_next(self.idle.pop(), self.work)
                continue
            number = self.waiting.popleft()
            process = SpawnedProcess(worker_main, self.work, self.batches[number], os.getpid())
            self.workers[process.pipe] = (process, number)

    def collect(self) -> None:
        """Wait until a worker answers or dies, and give it the next batch."""
        for pipe in cast(list[Connection], wait(list(self.workers))):
            process, number = self.workers[pipe]
            try:
                answer = pipe.recv()
            except (EOFError, OSError):
                del self.workers[pipe]
                process.end()
                self.retry(number)
                continue
            if isinstance(answer, Exception):
                raise answer
            self.done[number] = answer
            del self.workers[pipe]
            if self.waiting:
                self.assign_next(process)
            else:
                self.idle.append(process)

    def assign_next(
        self, process: SpawnedProcess, work: Callable[[Task], TaskResult] | None = None
    ) -> None:
        """Give a worker the next batch, and the `work` if it comes from another map."""
        number = self.waiting.popleft()
        self.workers[process.pipe] = (process, number)
        with suppress(OSError):  # it was killed, which `collect` will notice
            process.pipe.send((work, self.batches[number]))

    def retry(self, number: int) -> None:
        """Requeue a batch whose worker was killed."""
        self.killed[number] += 1
        if self.killed[number] == MAX_BATCH_ATTEMPTS:
            reason = "a worker was killed again and again; is there enough memory?"
            raise HarnessError(reason) from None
        self.waiting.appendleft(number)

    def close(self) -> None:
        """Terminate the workers that are still busy."""
        for process, _ in self.workers.values():
            process.end()
