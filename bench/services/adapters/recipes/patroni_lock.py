"""An advisory lock in the primary of a PostgreSQL that fails over with Patroni.

PostgreSQL does not write advisory locks to the WAL, so they are not replicated and a failover loses
them. `contend` is the same as for a single server; only the connection differs: the client looks
for the server that accepts writes.
"""

from collections.abc import Mapping
from typing import Any

from bench.services.adapters.applications.patroni import Patroni
from bench.services.adapters.recipes.postgres_lock import PostgresLock


class PatroniCluster(Patroni):
    servers = 3

    def __init__(self, parameters: Mapping[str, Any]) -> None:
        super().__init__({**parameters, "ttl": 30.0})  # Patroni's default, not the lock's TTL


class PatroniLock(PostgresLock):
    """As with a single server; if the primary fails, nobody has the lock until Patroni has replaced
    it.
    """

    name = "patroni-lock"
    service = PatroniCluster
    packages = ("psycopg", "patroni")
    apart = True

    def connection_options(self) -> dict[str, Any]:
        return {
            "host": ",".join([self.host] * len(self.ports)),
            "port": ",".join(map(str, self.ports)),
            "target_session_attrs": "read-write",
            "connect_timeout": 2,
        }
