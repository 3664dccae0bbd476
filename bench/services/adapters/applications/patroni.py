"""PostgreSQL with Patroni, and clients that write: how long writes fail, and which acknowledged
ones are lost.

A server is a machine with PostgreSQL, Patroni and a member of the etcd that Patroni elects through.
"""

import json
import re
import subprocess
import sys
from collections.abc import Mapping
from copy import copy
from shlex import join
from typing import Any

from algorithms.model import switch
from algorithms.parameter import seconds
from bench.services.adapters.servers.etcd import Etcd
from bench.services.adapters.servers.postgres import AUTH_METHOD, POSTGRES_BIN, Postgres
from bench.services.model import Server, View, ask

PG_HBA_RULES = [f"host all all all {AUTH_METHOD}", f"host replication all all {AUTH_METHOD}"]
# One self-signed certificate is the authority, and identifies etcd's members and clients
MAKE_CERTIFICATE = (
    *("openssl", "req", "-x509", "-nodes", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256"),
    *("-subj", "/CN=etcd", "-addext", "subjectAltName=IP:127.0.0.1"),
    *("-keyout", "etcd.key", "-out", "etcd.crt"),
)


class Patroni(Postgres):
    """The replicas wait until the key of the primary has expired, after `ttl`; a primary that
    leaves hands over at once.
    """

    name = "patroni"
    own_source = "[dynamic configuration](https://patroni.readthedocs.io/en/latest/dynamic_configuration.html)"
    elects = True
    decides = "ttl = {ttl} s"
    programs = {**Postgres.programs, **Etcd.programs, "openssl": "apt install openssl"}
    packages = ("patroni", "psycopg")
    wants = 4
    detaches = True
    user = ""
    farewell = 9
    patience = 120.0
    period = 0.05
    ttl: float = seconds(30, 20, "how long a silent leader keeps its key in etcd, in seconds")
    loop_wait: float = seconds(
        10, 1, "seconds between two renewals of the leader key by Patroni's main loop"
    )
    synchronous: bool = switch(
        "whether the primary waits for a replica before it acknowledges a write"
    )

    def __init__(self, parameters: Mapping[str, Any]) -> None:
        super().__init__(parameters)
        self.silence = self.ttl

    def prepare(self, server: Server) -> None:
        super().prepare(server)
        host, port, rest = server.host, *server.ports[:2]
        account = {"username": "postgres", "password": self.password}
        dcs = {
            "ttl": int(self.ttl),
            "loop_wait": int(self.loop_wait),
            "synchronous_mode": self.synchronous,
        }
        postgres = {
            "listen": f"{server.bind_address}:{port}",
            "connect_address": f"{host}:{port}",
            "bin_dir": str(POSTGRES_BIN),
            "data_dir": "postgres",
            "authentication": dict.fromkeys(("superuser", "replication", "rewind"), account),
            "pgpass": "pgpass",  # by default it is written into the home directory
            "pg_hba": PG_HBA_RULES,
            "use_pg_rewind": True,
            # The default may delay a new replica by minutes
            "basebackup": [{"checkpoint": "fast"}],
            "parameters": {"unix_socket_directories": "", "dynamic_shared_memory_type": "mmap"},
        }
        rest_api = {
            "listen": f"{server.bind_address}:{rest}",
            "connect_address": f"{host}:{rest}",
            "authentication": account,
        }
        etcd: dict[str, Any] = {"hosts": [f"{it.host}:{it.ports[2]}" for it in server.peers]}
        # Whoever can write Patroni's keys can configure PostgreSQL, and so run commands
        if not self.is_private:
            if server.index == 0:
                subprocess.run(MAKE_CERTIFICATE, cwd=server.folder, capture_output=True, check=True)
            certificate, key = locate_certificate(server)
            etcd |= {"protocol": "https", "cacert": certificate, "cert": certificate, "key": key}
        settings = {
            "scope": "main",
            "name": f"s{server.index}",
            "restapi": rest_api,
            "etcd3": etcd,
            "bootstrap": {"dcs": dcs, "initdb": ["no-sync", {"auth": AUTH_METHOD}]},
            "postgresql": postgres,
        }
        (server.folder / "patroni.yml").write_text(json.dumps(settings))

    def command(self, server: Server) -> list[str]:
        members = [copy(it) for it in server.peers]
        for member in members:
            member.ports, member.peers = member.ports[2:], members
        etcd = Etcd({}).command(members[server.index])
        if not self.is_private:
            etcd = [word.replace("http://", "https://") for word in etcd]
            certificate, key = locate_certificate(server)
            for side in ("--", "--peer-"):
                etcd += [f"{side}cert-file={certificate}", f"{side}key-file={key}"]
                etcd += [f"{side}trusted-ca-file={certificate}", f"{side}client-cert-auth"]
        # Patroni hands the password to initdb in a temporary file, which a kill would leave behind
        patroni = f"TMPDIR=$PWD exec {sys.executable} -m patroni patroni.yml"
        return ["sh", "-c", f"{join(etcd)} 2>etcd.log & {patroni}"]

    def view(self, server: Server) -> View:
        state = ask(f"{server.admin}:{server.ports[1]}", "/patroni")
        leads = state["role"] == "primary" and state["state"] == "running"
        return View(leads, "cluster_unlocked" not in state, state["timeline"])

    def read_settings(self, server: Server) -> Mapping[str, float]:
        # Patroni reports adjusted values only in its log
        log = (server.folder / "log").read_text(errors="replace")
        changed = re.findall(r"(loop_wait|retry_timeout) from \d+ to (\d+)", log)
        adjusted = {name: float(value) for name, value in changed}
        return {"ttl": self.ttl, "loop_wait": self.loop_wait} | adjusted

    def is_ready(self, server: Server) -> bool:
        members = ask(f"{server.admin}:{server.ports[1]}", "/cluster")["members"]
        standbys = [member["role"] for member in members if member["state"] == "streaming"]
        all_stream = len(standbys) == len(server.peers) - 1
        return all_stream and ("sync_standby" in standbys) == self.synchronous


def locate_certificate(server: Server) -> tuple[str, str]:
    """Return the paths of etcd's certificate and of its key, which all servers share."""
    folder = server.peers[0].folder
    return f"{folder}/etcd.crt", f"{folder}/etcd.key"
