"""Redis: a single server, or a primary with replicas."""

from collections.abc import Mapping
from functools import cached_property

from bench.services.model import Server, System, View, first_line, talk


class Redis(System):
    name = "redis"
    serves_programs = True
    elects = False
    programs = {"redis-server": "apt install redis-server  # 7 MB"}

    @cached_property
    def url(self) -> str:  # type: ignore[override]
        login = f"default:{self.password}@" if self.password else ""  # redis-cli needs the user
        return f"redis://{login}{{}}/0"

    @cached_property
    def credentials(self) -> Mapping[str, str]:  # type: ignore[override]
        if not self.password:
            return {"REDIS_PASSWORD": ""}  # redis-cli would try to log in with an empty one
        return {"REDIS_PASSWORD": self.password, "REDISCLI_AUTH": self.password}

    def prepare(self, server: Server) -> None:
        self.write_config(server, "redis.conf", f"port {server.ports[0]}", 'save ""')

    def write_config(self, server: Server, name: str, *settings: str) -> None:
        """Write the configuration of one process, with its addresses and the password."""
        addresses = " ".join(dict.fromkeys((server.host, server.admin)))
        common = (f"bind {addresses}", "protected-mode no", f'requirepass "{self.password}"')
        (server.folder / name).write_text("\n".join((*common, *settings)))

    def command(self, server: Server) -> list[str]:
        return ["redis-server", "redis.conf"]

    def talk(self, server: Server, text: bytes, port: int = 0) -> bytes:
        """Log in, send `text`, and return the replies to it."""
        login = f'AUTH default "{self.password}"\r\n'.encode()
        return talk(server, login + text, port).removeprefix(b"+OK\r\n")

    def view(self, server: Server) -> View:
        return View(leads=b"master" in self.talk(server, b"ROLE\r\n"), led=True)

    def version(self) -> str:
        return "redis " + first_line("redis-server", "--version").split("v=")[1].split()[0]


class RedisWithoutPassword(Redis):
    """For a program that cannot log in. Other users of the machine can then connect, too."""

    name = "redis-noauth"
    serves_programs = True
    password = ""
