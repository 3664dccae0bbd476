"""Run the replicas of a recipe: forked processes that elect a leader through a backend.

Each reaches the backend through its own proxy ports.
"""

import os
import signal
import sys
import time
import traceback
from functools import partial
from pathlib import Path
from threading import Thread
from typing import Any

from bench._support.host.fork import fork
from bench.services.infra.process_groups import ProcessGroup, ResourceUsage, Servers, list_family
from bench.services.infra.proxy import Proxy
from bench.services.model import Recipe
from bench.services.workload.leader_operations import Measures, SharedHistory, measure

# seconds before a replica that gave up or exited restarts, as under a process supervisor
RESTART_DELAY = 0.2


class RecipeReplicas(ProcessGroup):
    """The replicas of one trial of at most `horizon` seconds.

    A barrier makes them start the election at the same time.
    """

    def __init__(  # noqa: PLR0913 (what a trial has)
        self,
        recipe: type[Recipe],
        n: int,
        parameters: dict[str, Any],
        servers: Servers,
        folder: Path,
        horizon: float,
    ) -> None:
        super().__init__()
        self.history = SharedHistory(n, horizon)
        self.key = f"election-{time.monotonic_ns()}"
        self.recipe = recipe
        self.parameters = parameters
        self.servers = servers
        self.folder = folder
        addresses = [
            (server.host, port) for server in servers.all for port in server.ports[: recipe.reach]
        ]
        endpoints = [addresses]
        if recipe.apart:
            endpoints = [[address] for address in addresses]
        self.proxy = Proxy(n, endpoints, folder / "proxy.log")
        self.proxy.open()
        # Replicas block on this pipe until its write end is closed
        self.barrier_read, self.barrier_write = os.pipe()
        self.is_started = False
        self.is_closed = False
        for who in range(n):
            self.start(who)
        self.began = time.monotonic_ns()
        os.close(self.barrier_write)
        self.is_started = True

    def start(self, who: int) -> None:
        self.pids[who] = fork(partial(self.run_replica, who), self.folder / f"contender-{who}.log")

    def process_tree(self, who: int) -> list[int]:
        if self.recipe.spawns:
            return list_family(self.pids[who])
        return super().process_tree(who)

    def run_replica(self, who: int) -> None:
        """Run one replica, in its forked process."""
        os.environ.update(self.servers.system.credentials)
        recipe = self.recipe(who, self.proxy.ports[who], self.key, self.parameters)

        def leave(_signal: int, _frame: object) -> None:
            recipe.lost()
            raise SystemExit

        signal.signal(signal.SIGTERM, leave)
        # Client libraries read the wall clock here, so a fault can step this replica's clock alone
        now = time.time
        shifts = self.history.clock_shift
        time.time = lambda: now() + shifts[who] / 1000
        Thread(target=self.history.record_operations, args=(recipe,), daemon=True).start()
        if not self.is_started:
            os.close(self.barrier_write)
        os.read(self.barrier_read, 1)  # blocks until every writer has closed the pipe
        while True:
            try:
                recipe.contend()
            except SystemExit as end:
                if end.code is None:  # raised by `leave`
                    raise
                print(end.code, file=sys.stderr)  # a client library exited with a message
            except Exception:
                traceback.print_exc()
            recipe.lost()
            time.sleep(RESTART_DELAY)

    def supervise(self) -> None:
        """Restart replicas that exited by themselves.

        Some client libraries recommend exiting when the leadership is lost.

        Raises:
            ServerDiedError: if a backend server exited.
        """
        super().supervise()
        self.servers.check_alive()
        for who in self.pids.keys() - self.terminating.keys():
            if self.has_exited(who):
                self.crash(who)
                self.restart_at[who] = time.monotonic() + RESTART_DELAY

    def poll_leaders(self) -> set[int]:
        """Return the replicas that are performing operations now."""
        self.supervise()
        return self.history.active_leaders()

    def last_led_ns(self, who: int) -> int:
        return self.history.last_operation_ns(who)

    def measure_cost(self) -> ResourceUsage:
        return self.servers.measure_cost()

    def read_settings(self) -> dict[str, float]:
        granted = max(self.history.granted) / 1000
        return {"ttl": granted} if granted else {}

    def set_clock(self, who: int, shift: float) -> None:
        self.history.clock_shift[who] += round(1000 * shift)

    def measure(self, begin: int, settled: bool) -> tuple[int, Measures]:
        """Return the end of the trial (ns), and the measures since `begin`."""
        operations = self.history.read()
        end = operations[-1].time if settled else time.monotonic_ns()
        return end, measure(operations, begin, end)

    def close(self) -> None:
        for who in list(self.pids):
            self.crash(who)
        if not self.is_closed:
            os.close(self.barrier_read)
            self.is_closed = True
            self.proxy.close()
