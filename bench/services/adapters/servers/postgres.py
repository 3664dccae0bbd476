"""PostgreSQL: a single server."""

import secrets
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any, ClassVar

from bench.services.model import PASSWORD_FILE, Server, System, View, first_line

# Debian does not put these on PATH
POSTGRES_BIN = max(Path("/usr/lib/postgresql").glob("*/bin"), default=Path("/usr/bin"))
# Counts the databases and roles that clients created
COUNT_CLIENT_OBJECTS = """
SELECT (SELECT count(*) FROM pg_database WHERE datname <> 'postgres' AND NOT datistemplate)
    + (SELECT count(*) FROM pg_roles WHERE rolname <> 'postgres' AND rolname !~ '^pg_')
"""
AUTH_METHOD = "scram-sha-256"
INITDB_OPTIONS = f"--no-sync --username=postgres --auth={AUTH_METHOD} --pwfile={PASSWORD_FILE}"
SERVER_OPTIONS = "-c dynamic_shared_memory_type=mmap -c log_connections=on"


class Postgres(System):
    name = "postgres"
    serves_programs = True
    elects = False
    programs = {str(POSTGRES_BIN / "postgres"): "apt install postgresql  # 54 MB"}
    packages: ClassVar[tuple[str, ...]] = ("psycopg",)
    client = "psycopg"
    user = "postgres"
    leaves_memory = True
    farewell = 3  # SIGQUIT: immediate shutdown, which frees shared memory

    def __init__(self, parameters: Mapping[str, Any]) -> None:
        super().__init__(parameters)
        self.sessions: dict[int, Any] = {}  # of the writing clients, by server
        # Also in a private network. A superuser can run any command under the server's account
        self.password = secrets.token_hex(16)
        self.url = f"postgresql://postgres:{self.password}@{{}}/postgres"
        self.credentials = {"PGPASSWORD": self.password}

    def prepare(self, server: Server) -> None:
        (server.folder / PASSWORD_FILE).write_text(self.password)

    def command(self, server: Server) -> list[str]:
        start = f"{POSTGRES_BIN}/initdb {INITDB_OPTIONS} data >/dev/null"
        run = f"exec {POSTGRES_BIN}/postgres -D data -h {server.host} -p {server.ports[0]} -k ''"
        return ["sh", "-c", f"[ -d data ] || {start} && {run} {SERVER_OPTIONS}"]

    def view(self, server: Server) -> View:
        with self.connect(server) as connection:
            (follows,) = connection.execute("SELECT pg_is_in_recovery()").fetchone() or (True,)
        return View(not follows, True)

    def connect(self, server: Server, database: str = "postgres") -> Any:
        """Open a new client connection to `server`."""
        import psycopg

        return psycopg.connect(
            host=server.admin,
            port=server.ports[0],
            user="postgres",
            password=self.password,
            dbname=database,
            connect_timeout=1,
            autocommit=True,
        )

    def forget(self, server: Server) -> bool:
        with self.connect(server, "template1") as connection:
            connection.execute("DROP DATABASE postgres WITH (FORCE)")  # with its sessions and locks
            connection.execute("CREATE DATABASE postgres")
            # Cluster-wide objects are not worth dropping; the caller restarts the server instead
            (others,) = connection.execute(COUNT_CLIENT_OBJECTS).fetchone()
        return not others

    def write(self, server: Server, value: str) -> bool:
        from psycopg.errors import ReadOnlySqlTransaction

        if server.index not in self.sessions or self.sessions[server.index].closed:
            session = self.sessions[server.index] = self.connect(server)
            with suppress(ReadOnlySqlTransaction):  # a replica gets the table from its primary
                session.execute("CREATE TABLE IF NOT EXISTS writes (value text)")
        self.sessions[server.index].execute("INSERT INTO writes VALUES (%s)", (value,))
        return True

    def read(self, server: Server) -> set[str]:
        return {value for (value,) in self.connect(server).execute("SELECT value FROM writes")}

    def version(self) -> str:
        return "postgresql " + first_line(str(POSTGRES_BIN / "postgres"), "--version").split()[2]
