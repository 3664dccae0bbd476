"""Start the example programs of the documentation, and their backends."""

import os
import signal
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

import pytest

from bench.services.catalogue import get_backend
from bench.services.harness.resolve_adapter import EXAMPLE_PROGRAMS, resolve_adapter
from bench.services.infra.netns import command_succeeds
from bench.services.infra.process_groups import Servers
from bench.services.workload.service_toml import Service
from tests.helpers.needs import need_system

# runs a command as process 1, and ends it with the process that waits for it
AS_FIRST = ("unshare", "--pid", "--fork", "--kill-child", "--mount-proc")
PYTHON = [name for name in EXAMPLE_PROGRAMS if name != "curator-leader"]
# Runs a program with a `work` that prints its token. It sleeps in steps, as the programs' own does:
# if SIGTERM arrives just before a sleep begins, Python calls the handler only after that sleep.
TELL_TOKEN = """
import runpy, sys, time
def work(token):
    print("token", token, flush=True)
    while True:
        time.sleep(1)
names = runpy.run_path(sys.argv[1])
names["main"].__globals__["work"] = work
names["main"]()
"""


def end(servers: Servers) -> None:
    """End servers. Their own `end` would also kill what pytest itself has started."""
    for who in [*servers.pids]:
        servers.crash(who)
    for holder in servers.port_reservations:
        holder.close()


@contextmanager
def serve(name: str, folder: Path) -> Iterator[tuple[Servers, dict[str, str], list[str]]]:
    """The service of a program, the environment that leads to it, and the program's command."""
    need_system(name)
    if not command_succeeds(*AS_FIRST, "true"):
        pytest.skip("this machine forbids process namespaces")
    recipe = resolve_adapter(name)
    assert recipe is not None
    assert issubclass(recipe, Service)
    ((variable, service),) = recipe.through.items()
    system = get_backend(service)
    servers = Servers(system({}), system.servers, folder)
    try:
        servers.wait_for_leader()
        first = servers.all[0]
        url = servers.system.url.format(f"{first.host}:{first.ports[0]}")
        environment = os.environ | {variable: url, "PYTHONUNBUFFERED": "1"}
        yield servers, environment, [*recipe.program.command]
    finally:
        end(servers)


@contextmanager
def start(command: list[str], environment: dict[str, str], *before: str) -> Iterator[subprocess.Popen[str]]:
    """Run a program, and end it with all that it started."""
    words = [*before, *command]
    streams = {"stdout": subprocess.PIPE, "stderr": subprocess.STDOUT, "text": True}
    with subprocess.Popen(words, env=environment, start_new_session=True, **streams) as process:
        try:
            yield process
        finally:
            with suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
