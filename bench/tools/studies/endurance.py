"""Replace the leaders of the recipes continuously, and check their tokens and sessions.

    python -m bench.tools.studies.endurance --for 1h       all recipes in Python, concurrently
    python -m bench.tools.studies.endurance redis-leader   one of them

Each has three replicas. The leader gets SIGTERM after a second, or one in ten SIGKILL, and restarts. Each leader must have
a higher fencing token than all before it, and the backend must not accumulate the sessions of former leaders. The result
goes to `results/studies/endurance.md`.
"""

import signal
import subprocess
import sys
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from pathlib import Path
from queue import SimpleQueue
from tempfile import TemporaryDirectory
from threading import Thread
from typing import NamedTuple

import click
import psutil

from bench._support.text_tables import as_markdown, make_table
from bench.commands.progress import format_duration
from bench.services.model import Server, ask
from bench.trial.network.latency import seconds
from tests.helpers.example_programs import PYTHON, TELL_TOKEN, serve, start

FILE = Path("results/studies/endurance.md")
PAGE = """# Endurance of the recipes

`make study NAME=endurance` replaced each leader after a second, for {duration}. Fencing tokens must keep rising,
and the backend must not accumulate the sessions of former leaders.

{table}
"""
REPLICAS = 3
KILLED = 10  # one leader in so many
LEADERSHIP_TIME = 1.0  # seconds for which each leads
ELECTION_TIMEOUT = 60.0  # seconds within which somebody must lead


def count_connections(server: Server) -> int:
    """Count the clients of a server; a session of PostgreSQL, Redis and ZooKeeper is a connection."""
    here = [it for it in psutil.net_connections("tcp") if it.laddr and it.laddr.port == server.ports[0]]
    return sum(it.status == psutil.CONN_ESTABLISHED for it in here)


def count_leases(server: Server) -> int:
    """Count the leases that etcd keeps."""
    return len(ask(f"{server.host}:{server.ports[0]}", "/v3/lease/leases", {}).get("leases", []))


COUNTS: dict[str, Callable[[Server], int]] = {"etcd-leader": count_leases}


class Outcome(NamedTuple):
    """The result for one recipe."""

    program: str
    leaders: int
    fell: int  # how often a token was not higher than all before it
    first: int  # sessions after the first leaders, on the server that has most
    most: int  # the same at the end


class Claim(NamedTuple):
    """A replica leads, and has a token."""

    replica: subprocess.Popen[str]
    token: int


def listen(replica: subprocess.Popen[str], claims: SimpleQueue[Claim]) -> None:
    """Queue each token that a replica prints."""
    assert replica.stdout is not None
    for line in replica.stdout:
        if line.startswith("token "):
            claims.put(Claim(replica, int(line.split()[1])))


def endure(name: str, until: float) -> Outcome:
    """Replace the leaders of a program until a time of `time.monotonic`."""
    claims = SimpleQueue[Claim]()
    count = COUNTS.get(name, count_connections)
    tokens: list[int] = []
    fell = first = most = 0
    with TemporaryDirectory() as folder, ExitStack() as stack:
        Path(folder).chmod(0o711)
        servers, environment, command = stack.enter_context(serve(name, Path(folder)))
        words = [sys.executable, "-c", TELL_TOKEN, command[-1]]
        replicas: dict[subprocess.Popen[str], ExitStack] = {}

        def begin() -> None:
            own = stack.enter_context(ExitStack())
            replica = own.enter_context(start(words, environment))
            replicas[replica] = own
            Thread(target=listen, args=(replica, claims), daemon=True).start()

        for _ in range(REPLICAS):
            begin()
        while time.monotonic() < until:
            leader = claims.get(timeout=ELECTION_TIMEOUT)
            fell += leader.token <= max(tokens, default=0)
            tokens.append(leader.token)
            most = max(map(count, servers.all))
            if len(tokens) == KILLED:
                first = most
            time.sleep(LEADERSHIP_TIME)
            is_killed = len(tokens) % KILLED == 0
            leader.replica.send_signal(signal.SIGKILL if is_killed else signal.SIGTERM)
            leader.replica.wait(ELECTION_TIMEOUT)
            replicas.pop(leader.replica).close()
            begin()
    return Outcome(name, len(tokens), fell, first, most)


@click.command()
@click.argument("programs", nargs=-1, type=click.Choice(PYTHON))
@click.option("--for", "length", default="10m", help="How long, such as 1h.")
def main(programs: tuple[str, ...], length: str) -> None:
    names = programs or tuple(PYTHON)
    until = time.monotonic() + seconds(length)
    found = list[Outcome]()
    with ThreadPoolExecutor(len(names)) as pool:
        for name, one in [(name, pool.submit(endure, name, until)) for name in names]:
            try:
                found.append(one.result())
            except Exception as error:  # the hours of the others are not lost
                click.echo(f"{name}: {type(error).__name__}: {error}", err=True)
    heads = ["program", "leaders", "tokens that fell", "sessions after ten leaders", "at the end"]
    table = as_markdown(make_table(heads, [[*map(str, one)] for one in found]))
    duration = format_duration(seconds(length))
    text = PAGE.format(duration=duration, table=table)
    click.echo(text)
    if not programs and len(found) == len(names):
        FILE.write_text(text)
    if len(found) < len(names) or any(one.fell or one.leaders < KILLED for one in found):
        raise SystemExit(1)


if __name__ == "__main__":
    main()
