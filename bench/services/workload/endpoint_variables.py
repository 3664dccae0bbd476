"""Parse and rewrite the environment variables that point a program at its backend."""

import os
import re
import socket
from collections.abc import Mapping
from pathlib import Path

from bench.services.adapters.servers.kubernetes import ACCOUNT_VARIABLE
from bench.services.catalogue import BACKENDS, format_missing, get_backend
from bench.services.model import Server, System

# Groups: scheme and credentials, the servers, and the rest
URL_PARTS = re.compile(r"((?:[\w+.:-]*://)?(?:[^/]*@)?)([^/?#]*)(.*)", re.DOTALL)
# The same groups in the DSN of Go's MySQL driver
TCP_PARTS = re.compile(r"((?:.*@)?tcp\()([^)]*)(\).*)", re.DOTALL)
# The values in `host=db port=5432` and in `Server=db;Port=5432`
HOST_KEY = re.compile(r"((?:^|[\s;])(?:host|server) *= *)([\w.-]+)", re.IGNORECASE)
PORT_KEY = re.compile(r"((?:^|[\s;])port *= *)(\d+)", re.IGNORECASE)
USES_TLS = re.compile(
    r"^(https|rediss|amqps|tls)://|\b(ssl|tls|encrypt)[ _-]?(mode)?=(?!false|disable|no|0)", re.I
)
IN_CLUSTER = "KUBERNETES_SERVICE_HOST:KUBERNETES_SERVICE_PORT"
SERVER = re.compile(r"(\[[\da-fA-F:.%]+\]|[^:,\s]+)(?::(\d+))?")
SERVER_LINE = re.compile(r"^( *)server: *[\"']?([^\s\"']+).*$", re.MULTILINE)
DEFAULT_PORTS = {  # by scheme, for an address without a port
    "redis": 6379,
    "rediss": 6379,
    "postgres": 5432,
    "postgresql": 5432,
    "mysql": 3306,
    "mongodb": 27017,
    "nats": 4222,
    "http": 80,
    "https": 443,
}


class Endpoint:
    """The value of a variable, split into its servers and the text around them.

    Parameters:
        name: of the variable.
        value: its text. It may contain a password, so messages quote only the servers.

    Attributes:
        servers: host and port of each.
        tls_name: the host name that a client expects in the server's certificate, if any.

    Raises:
        ValueError: if it names no server.
    """

    def __init__(self, name: str, value: str) -> None:
        if "+srv://" in value:
            raise ValueError(f"{name} finds its servers in DNS; write their hosts and ports in it")
        found = TCP_PARTS.fullmatch(value) or URL_PARTS.fullmatch(value)
        assert found is not None
        self.name = name
        self.prefix, servers, self.suffix = found.groups()
        scheme = re.split("[:+]", self.prefix.removeprefix("jdbc:"))[0]
        self.servers: list[tuple[str, int]] = []
        for text in servers.split(","):
            server = SERVER.fullmatch(text.strip())
            port = 0
            if server:
                port = int(server[2] or DEFAULT_PORTS.get(scheme, 0))
            if server is None or not 0 < port < 1 << 16:
                right = "it must be like host:port, redis://host:port/0 or host=db port=5432"
                two = f"if two variables have them, write {guess_host_port_names(name)}"
                raise ValueError(f"{name} names no host and port; {right}; {two}")
            self.servers.append((server[1].strip("[]"), port))
        self.tls_name = find_tls_name(value, self.servers[0][0])

    def with_address(self, address: str) -> str:
        """Return the value with its servers replaced by `address` (`host:port`)."""
        return f"{self.prefix}{address}{self.suffix}"

    def assign(self, address: str) -> dict[str, str]:
        """Return the variables that point a program at `address` (`host:port`) instead."""
        return {self.name: self.with_address(address)}

    def unreachable_reason(self) -> str | None:
        """Return an error message if no server accepts a connection, or None if one does."""
        reasons = list[str]()
        for server in self.servers:
            try:
                socket.create_connection(server, timeout=3).close()
                return None
            except OSError as error:
                reasons.append(error.strerror or str(error))
        where = ", ".join(f"{host}:{port}" for host, port in self.servers)
        why = ", ".join(dict.fromkeys(reasons))
        how = f"start it{suggest_backend(self.name)}"
        return f"no server answers at {where}, as {self.name} says ({why}); {how}"


class HostPortEndpoint(Endpoint):
    """A pair of variables for a server's host and port, named `HOST:PORT`."""

    def assign(self, address: str) -> dict[str, str]:
        values = address.rpartition(":")[::2]
        return dict(zip(self.name.split(":"), values, strict=True))


class KeywordEndpoint(Endpoint):
    """A connection string with the keywords `host` or `server`, and `port`."""

    def __init__(self, name: str, value: str, host: str, port: str) -> None:
        super().__init__(name, f"{host}:{port}")
        self.value = value
        self.tls_name = find_tls_name(value, host)

    def with_address(self, address: str) -> str:
        host, _, port = address.rpartition(":")
        value = HOST_KEY.sub(lambda found: found[1] + host, self.value, count=1)
        return PORT_KEY.sub(lambda found: found[1] + port, value, count=1)


class FileEndpoint(Endpoint):
    """A variable that names a file with a server's address, such as KUBECONFIG.

    Rewritten copies of the file are stored in `folder`.
    """

    def __init__(self, name: str, path: Path, folder: Path) -> None:
        try:
            self.text = path.read_text(errors="replace")
        except OSError as error:
            raise ValueError(f"{name} names a file that cannot be read: {error.strerror}") from None
        self.folder = folder
        found = {*SERVER_LINE.findall(self.text)}
        if len(found) != 1:
            how = "kubectl config view --minify --flatten writes a file with one"
            raise ValueError(f"the file in {name} names {len(found)} servers; {how}")
        ((self.indent, self.url),) = found
        super().__init__(name, self.url)
        self.tls_name = None  # the copies name it

    def with_address(self, address: str) -> str:
        """Write a copy of the file that points at `address`, and return its path.

        The server's certificate is still verified against the original name.
        """
        line = f"{self.indent}server: {super().with_address(address)}"
        if self.url.startswith("https") and "tls-server-name:" not in self.text:
            line += f"\n{self.indent}tls-server-name: {self.servers[0][0]}"
        path = self.folder / f"{self.name}-{address.replace(':', '-')}"
        path.touch(0o600)
        path.write_text(SERVER_LINE.sub(lambda _: line, self.text))
        return str(path)


class PodEndpoint(FileEndpoint):
    """The kubeconfig of an API server that was started for the trial, and a pod's variables."""

    def assign(self, address: str) -> dict[str, str]:
        files = dict.fromkeys((self.name, "KUBECONFIG"), self.with_address(address))
        return files | HostPortEndpoint(IN_CLUSTER, address).assign(address)


def find_tls_name(value: str, host: str) -> str | None:
    """Return `host` if it is a name and the connection string `value` asks for TLS."""
    is_name = ":" not in host and not host.replace(".", "").isdigit()
    return host if is_name and USES_TLS.search(value) else None


def suggest_backend(name: str) -> str:
    """Return the end of a hint: how to have a backend started for the variable `name`."""
    fitting = [backend for backend in BACKENDS if backend[:4].upper() in name.upper()]
    if fitting:
        return f", or write {name}={fitting[0]} to have one started"
    return f", or write {name}=BACKEND to have one started: {', '.join(BACKENDS)}"


def guess_host_port_names(name: str) -> str:
    """Guess the names of a host and a port variable from `name`, as `HOST:PORT`."""
    if "HOST" not in name:
        return "HOST:PORT"
    return f"{name}:{re.sub('HOST(NAME)?', 'PORT', name)}"


def make_endpoint(name: str, environment: Mapping[str, str], folder: Path) -> Endpoint:
    """Parse the endpoint in a variable, in the file it names, or in a `HOST:PORT` pair."""
    if ":" in name:
        value = ":".join(environment.get(one, "") for one in name.split(":"))
        return HostPortEndpoint(name, value)
    value = environment.get(name, "")
    host = HOST_KEY.search(value)
    port = PORT_KEY.search(value)
    if host and port:
        return KeywordEndpoint(name, value, host[2], port[2])
    path = Path(value).expanduser()
    if os.path.isfile(path):
        is_ours = environment.get(ACCOUNT_VARIABLE) == str(path.with_name("serviceaccount"))
        return (PodEndpoint if is_ours else FileEndpoint)(name, path, folder)
    if value.startswith(("/", "./", "~/")):
        raise ValueError(f"{name} names {explain_no_file(path)}")
    return Endpoint(name, value)


def explain_no_file(path: Path) -> str:
    """Say what a path is instead of a file, without repeating the value of its variable."""
    try:
        path.stat()
    except FileNotFoundError:
        return "a file that is not there"
    except OSError as error:
        return f"a file that cannot be read: {error.strerror}"
    return "a directory, not a file" if path.is_dir() else "a socket or a device, not a file"


def endpoint_variables(name: str, url: str) -> dict[str, str]:
    """Return the variables that point a program at a server that was started for it."""
    if ":" not in name:
        return {name: url}
    host, port = Endpoint(name, url).servers[0]
    return HostPortEndpoint(name, url).assign(f"{host}:{port}")


def backend_variables(name: str, system: System, server: Server, url: str) -> dict[str, str]:
    """Return the variables for a started backend: its own files or its URL, and its password."""
    location = system.write_client_config(server, name) or endpoint_variables(name, url)
    return {**location, **system.credentials}


def parse_through(text: str) -> dict[str, str]:
    """Parse a list such as `REDIS_URL=redis,DATABASE_URL`.

    Map each variable to the backend to start, or to an empty string for an external one.

    Raises:
        ValueError: if a backend is unknown.
    """
    found = {}
    for word in filter(None, text.split(",")):
        name, equals, service = word.partition("=")
        if equals and service not in BACKENDS:
            names = ", ".join(BACKENDS)
            own = f"start your own server, set {name} to its address, and write only {name}"
            raise ValueError(f"{word!r} names no backend to start; choose from {names}, or {own}")
        if service == "kubernetes" and ":" in name:  # replicas get both kinds of configuration
            name = "KUBECONFIG"
        if service and name.endswith("HOST"):
            how = f"write {guess_host_port_names(name)}={service}, with the variable of the port"
            raise ValueError(f"{name} holds a host and no port; {how}")
        found[name] = service
    return found


def find_unreachable(through: Mapping[str, str], environment: Mapping[str, str]) -> str | None:
    """Return why a variable leads to no server, or None if each is reachable or startable."""
    for name, service in through.items():
        if service:
            if missing := format_missing(get_backend(service)):
                return missing
            continue
        for one in name.split(":"):
            if not environment.get(one):
                how = f"set it to the address of your own server{suggest_backend(name)}"
                return f"the variable {one} is not set; {how}"
        try:
            if closed := make_endpoint(name, environment, Path()).unreachable_reason():
                return closed
        except ValueError as error:
            return str(error)
    return None
