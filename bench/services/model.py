"""Define the base classes of adapters for real systems.

An adapter is one file, of one of three kinds:

    A server that elects    a subclass of `System`: the command that runs one server, and `view`,
                            which asks it who leads. `silence` says how long a silent leader is
                            tolerated. Recipes use it as their backend.
    A recipe                a subclass of `Recipe`: `service` names the backend through which
                            replicas elect. `contend` competes with the client library that users
                            would choose, and calls `lead(token, until)` and `lost()`.
    An application          a subclass of `System` that also has `write` and `read`, for a client
                            that writes continuously.

Settings are attributes declared with `number`, `choice`, `switch` or `count` from
`algorithms.model`, as in an algorithm. Every class under `adapters` that has a `name` is
registered. Users run their own adapter by its file name, and any program through a file such as
`service.toml` (see `bench/services/workload/service_toml.py`).
"""

import json
import math
import re
import secrets
import socket
import subprocess
import sys
import time
from collections.abc import Callable, Mapping
from contextlib import AbstractContextManager, closing, nullcontext
from functools import cached_property
from pathlib import Path
from threading import Event
from typing import Any, ClassVar, NamedTuple

import msgspec

from algorithms.model import Parameter, choice
from algorithms.parameter import collect_parameters, seconds

# Distributions whose name differs from that of their package
DISTRIBUTIONS = {"nats": "nats-py", "patroni": "patroni[etcd3]", "psycopg": "psycopg[binary]"}
LIBRARIES = {"redis": "redis-py"}  # display names of libraries that are named like a server
PASSWORD_FILE = "password"  # in a server's directory; other users could read a command line


class Server(msgspec.Struct, eq=False):
    """One server, as its adapter sees it."""

    index: int  # from 0
    folder: Path  # for its data; private, empty at first, and kept across restarts
    # the address that peers and clients use; partitions affect only this address
    host: str
    admin: str  # the address that the engine queries, reachable during a partition
    ports: list[int]  # as many free ports as the system `wants`; clients use the first
    peers: list["Server"] = []  # all servers, this one included
    # a context manager that moves this thread into the server's network namespace, if it has one
    inside: Callable[[], AbstractContextManager[None]] = nullcontext

    @property
    def bind_address(self) -> str:
        """Return the one address to listen on, so that both `host` and `admin` reach it.

        They differ only in a network namespace of its own, where it may listen everywhere.
        """
        return self.host if self.host == self.admin else "0.0.0.0"


class View(NamedTuple):
    """A server's view of the leader."""

    leads: bool  # whether it is the leader
    led: bool  # whether it knows of any leader
    term: int = 0


class Adapter:
    """Declarations that all adapters share.

    An adapter's docstring is one sentence for the report that explains its failover times.
    """

    # its name on the command line, if it is built in
    name: ClassVar[str] = ""
    # required programs, each with the command that installs it
    programs: ClassVar[Mapping[str, str]] = {}
    # required Python packages; they are imported once, before processes are forked
    packages: ClassVar[tuple[str, ...]] = ()
    # slow submodules of these packages, which are imported then too
    modules: ClassVar[tuple[str, ...]] = ()
    # what `number`, `choice` and the like declare in the class
    parameters: ClassVar[Mapping[str, Parameter]] = {}
    # the library defaults, which `defaults=yes` selects
    own: ClassVar[Mapping[str, str]] = {}
    # where these are documented; for a system, where the defaults of its parameters are
    own_source: ClassVar[str] = ""
    # what determines the failover time after a crash; `{name}` stands for a setting
    decides: ClassVar[str] = ""
    # whether its default settings are this suite's, chosen for a fast failover, or its makers'
    tuned: ClassVar[bool] = False
    # whether a leader needs a quorum to commit, so that a second one is stale, not a split brain
    needs_quorum: ClassVar[bool] = False
    # whether it connects to anything but its own servers, and so cannot have a private network
    needs_host_network: ClassVar[bool] = False

    def __init_subclass__(cls) -> None:
        collect_parameters(cls)

    def __init__(self, parameters: Mapping[str, Any]) -> None:
        for name in self.parameters.keys() & parameters.keys():
            setattr(self, name, parameters[name])

    @classmethod
    def format_summary(cls) -> str:
        """Return the first paragraph of the adapter's module docstring, as one line."""
        text = sys.modules[cls.__module__].__doc__ or ""
        return " ".join(text.partition("\n\n")[0].split())

    @classmethod
    def format_timing_note(cls) -> str:
        """Return the adapter's explanation of its failover times, as one line."""
        text = (cls.__doc__ or "").replace("`", "")
        return " ".join(text.split())

    @classmethod
    def release_version(cls) -> str:
        """Return name and version if no Python package provides them, or an empty string."""
        return ""

    @classmethod
    def format_settings(cls) -> str:
        """Format all settings with their defaults."""
        return ", ".join(f"{name}={it.default}" for name, it in cls.parameters.items())


class System(Adapter):
    """Servers that elect a leader among themselves, or a single one. Times are in seconds."""

    # how many servers a recipe uses
    servers: ClassVar[int] = 1
    # whether a single server suffices when no fault is injected into it
    alone: ClassVar[bool] = False
    # how many ports a server needs
    wants: ClassVar[int] = 1
    # the format of a server's address for clients; `{}` stands for host and port
    url: str = "{}"
    # the environment variables with which its clients log in; never store them
    credentials: Mapping[str, str] = {}
    # whether its servers are in a private network, which other users cannot reach
    is_private: bool = False
    # the module that `forget` needs to wipe a server; it need not be installed
    client: ClassVar[str] = ""
    # whether it elects its own leader; a single server only acts as a backend
    elects: ClassVar[bool] = True
    # whether `election-bench try` can start it for a program
    serves_programs: ClassVar[bool] = False
    # the account for its servers if the suite runs as root; empty to stay root
    user: ClassVar[str] = ""
    # the signal that stops a server at teardown and frees its shared memory
    farewell: ClassVar[int] = 9
    # timeout of a start or an election; a busy machine needs 30 s to start three JVMs
    patience: ClassVar[float] = 60.0
    # interval between leader polls
    period: ClassVar[float] = 0.01
    # for applications: interval between a client's writes
    pace: ClassVar[float] = 0.02
    # whether clients reach the leader over the servers' network, so that every trial needs one
    outside: ClassVar[bool] = False
    # whether a dying server leaves processes behind, so that it needs a PID namespace
    detaches: ClassVar[bool] = False
    # whether a killed server leaks shared memory, so that it needs an IPC namespace
    leaves_memory: ClassVar[bool] = False
    # how long followers may wait for a silent leader before they elect a new one
    silence: float = 10.0
    # how long a trial allows for their back-off after failed elections
    rest: float = 0.0
    # how long a leader without a quorum may keep leading, if that is longer
    belief: ClassVar[float] = 0.0

    @cached_property
    def password(self) -> str:
        """Return the random password of its servers, or an empty string in a private network.

        A server through which a client can run code must require it.
        """
        return "" if self.is_private else secrets.token_hex(16)

    def prepare(self, server: Server) -> None:
        """Write a server's configuration into its directory, once."""

    def command(self, server: Server) -> list[str]:
        """Return the command that runs a server in the foreground."""
        raise NotImplementedError

    def view(self, server: Server) -> View:
        """Ask a server who leads; any exception means that it is unreachable."""
        raise NotImplementedError

    def write_client_config(self, server: Server, variable: str) -> dict[str, str]:
        """Write the files that clients need besides a URL; return the variables that name them."""
        return {}

    def is_ready(self, server: Server) -> bool:
        """Return whether a server that has a leader is also ready for a failover.

        The trial waits for this before the first fault.
        """
        return True

    def crash_victims(self, family: list[int]) -> list[int]:
        """Return the processes that a crash kills, of a server's main process and descendants."""
        return family

    def hand_over(self, server: Server) -> None:
        """Do what operators do before they stop a server.

        Not needed if the server hands over by itself on SIGTERM.
        """

    def read_settings(self, server: Server) -> Mapping[str, float]:
        """Return the effective values of the parameters that the system may adjust."""
        return {}

    def write(self, server: Server, value: str) -> bool:
        """Write a value as an application's client would; return whether it was acknowledged."""
        raise NotImplementedError

    def read(self, server: Server) -> set[str] | None:
        """Return all values that an application has stored, or None if it stores none."""
        return None

    def clear(self, server: Server) -> None:
        """Remove what a dead server left in its network namespace."""

    def forget(self, server: Server) -> bool:
        """Delete all data of exited clients, and return whether the server is as good as new.

        This is worth implementing only if a new server is slow to start.
        """
        return False

    def version(self) -> str:
        """Return name and version of the system, as its first program prints them."""
        program = next(iter(self.programs))
        numbers = re.findall(r"\d\S*", first_line(program, "--version"))
        return f"{Path(program).name} {numbers[0]}"


class Recipe(Adapter):
    """A replica that elects through a backend.

    It calls `lead` and `lost` when it gains and loses the leadership.

    Attributes:
        me: index of this replica, from 0.
        host, port: the address of the backend. Each new connection goes to the next server that
            accepts it.
        ports: `reach` ports for each server if the recipe is `apart`; otherwise only `port`.
        granted: the TTL that the backend granted, if it may differ from the requested one.
        key: what the replicas compete for; new in each trial.
    """

    # the backend
    service: ClassVar[type[System]]
    # whether replicas address each server separately
    apart: ClassVar[bool] = False
    # how many ports of each server they then need
    reach: ClassVar[int] = 1
    # whether `contend` starts a program, which signals must reach too
    spawns: ClassVar[bool] = False
    tuned: ClassVar[bool] = True
    decides: ClassVar[str] = "ttl = {ttl} s"
    ttl: float = seconds(3, 0.5, "how long a silent leader keeps the leadership, in seconds")
    defaults: str = choice(
        "no", "yes", meaning="whether to use the client library's default settings"
    )

    def __init_subclass__(cls) -> None:
        super().__init_subclass__()
        if hasattr(cls, "service"):
            cls.parameters = {**cls.service.parameters, **cls.parameters}

    def __init__(self, me: int, ports: list[int], key: str, parameters: Mapping[str, Any]) -> None:
        super().__init__(parameters)
        self.me = me
        self.host = "127.0.0.1"
        self.port = ports[0]
        self.ports = ports
        self.key = key

        self.token = 0
        self.until = -math.inf
        self.reign = 0
        self.granted = 0.0
        self.leading = Event()

    @classmethod
    def unsupported_reason(cls, fault: str) -> str:
        """Return why the named fault does not apply to this recipe, or an empty string."""
        if cls.service.servers < 2:
            if fault == "service-split":
                return "there is no other server to cut one off from"
            if fault == "delay":
                return "there is no other server to be far from"
        return ""

    @classmethod
    def retry_time(cls, parameters: Mapping[str, Any]) -> float:
        """Return for how many seconds a standby replica may keep trying a silent server."""
        return 0

    def contend(self) -> None:
        """Compete for the leadership, forever.

        If this returns or raises, the replica steps down and starts again.

        SIGTERM raises SystemExit here after the replica has stepped down: release the lock in a
        `finally`.
        """
        raise NotImplementedError

    def check(self) -> None:
        """Let the client library validate the settings, if it can without a backend.

        Any exception ends the command.
        """

    def lead(self, token: int = 0, until: float = math.inf) -> None:
        """Record that this replica is the leader from now on, or still is.

        Parameters:
            token: a fencing token, higher than that of any earlier leader; 0 if there is none.
            until: the local lease deadline, in seconds of `time.monotonic`. The replica stops
                leading
                then, unless this is called again.
        """
        leads_on = self.leading.is_set() and time.monotonic() < self.until
        if not leads_on:
            self.reign += 1
        self.token = token
        self.until = until
        self.leading.set()

    def lost(self) -> None:
        """Record that this replica is no longer the leader."""
        self.until = -math.inf
        self.leading.clear()


class ClockedRecipe(Recipe):
    """A recipe that can step down at a local lease deadline."""

    deadline: str = choice(
        "yes",
        "no",
        meaning="whether a leader stops at a local deadline, when its lease may have expired",
    )

    def renewed(self, began: float, token: int = 0) -> None:
        """Record a successful lease renewal that was requested at `began` (s, monotonic)."""
        until = math.inf
        if self.ttl and self.deadline == "yes":
            until = began + self.ttl
        self.lead(token, until)


def wait_until(condition: Callable[[], bool], patience: float, period: float = 0.01) -> bool:
    """Poll `condition` every `period` s, and return whether it held within `patience` s."""
    end = time.monotonic() + patience
    while not condition():
        if time.monotonic() > end:
            return False
        time.sleep(period)
    return True


def first_line(*command: str) -> str:
    """Run a command, and return the first line of its output."""
    done = subprocess.run(command, capture_output=True, text=True, check=True)
    line, _, _ = done.stdout.partition("\n")
    return line


def talk(server: Server, text: bytes, port: int = 0, hang_up: bool = True) -> bytes:
    """Send `text` over a new connection, and return all that arrives until it closes.

    Some servers close only after the client has; others then send no reply, and need
    `hang_up=False`.
    """
    with socket.create_connection((server.admin, server.ports[port]), timeout=1) as connection:
        connection.sendall(text)
        if hang_up:
            connection.shutdown(socket.SHUT_WR)
        return b"".join(iter(lambda: connection.recv(1 << 16), b""))


def ask(address: str, path: str, body: Mapping[str, Any] | None = None) -> Any:
    """Send an HTTP request, and return the JSON reply; the timeout is 1 s.

    With a `body`, the request is a POST.
    """
    from http.client import HTTPConnection

    with closing(HTTPConnection(address, timeout=1)) as connection:
        connection.request("GET" if body is None else "POST", path, json.dumps(body))
        return json.loads(connection.getresponse().read())
