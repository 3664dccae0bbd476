"""Redis Cluster, and clients that write: the primaries of all shards elect a replica in place of
one that is down.

A server here is a machine of the smallest usual cluster: the primary of one shard, and the replica
of its neighbour's. They crash, pause and are isolated together. All that is measured concerns one
shard.
"""

import secrets
from collections.abc import Iterator, Mapping
from typing import Any

from algorithms.parameter import seconds
from bench.services.adapters.servers.redis import Redis
from bench.services.model import Server, View, wait_until

SLOTS, PRIMARY, REPLICA = 16384, 0, 1
CLIENT_PORTS = (0, 2)  # among the ports of a server: those of its primary and of its replica
ROLE = b"ROLE\r\n"
START_PAIR = "setpriv --pdeathsig KILL redis-server 1.conf >1.log & exec redis-server 0.conf"


class RedisCluster(Redis):
    """The others wait for `node_timeout` before they replace a primary; its operator asks them to
    before it leaves.
    """

    name = "redis-cluster"
    own_source = "`redis.conf`"
    elects = True
    decides = "node_timeout = {node_timeout} s"
    wants = 4  # client and cluster bus ports, for the primary and for the replica
    period = 0.05
    node_timeout: float = seconds(
        15, 0.1, "seconds of silence after which a server is down (cluster-node-timeout)"
    )

    def __init__(self, parameters: Mapping[str, Any]) -> None:
        super().__init__(parameters)
        self.silence = self.node_timeout + 1  # the replica waits another 0.5 to 1 s
        # The cluster bus takes no password, and can send a replica to any address to log in. So
        # replicas have an account of their own, which can only replicate
        secret = secrets.token_hex(16)
        self.replica_account = (
            f"user replica on >{secret} +psync +replconf +ping",
            "masteruser replica",
            f"masterauth {secret}",
        )

    def prepare(self, server: Server) -> None:
        n = len(server.peers)
        for own in (PRIMARY, REPLICA):
            nodes = [f"vars currentEpoch {n} lastVoteEpoch 0", ""]
            for it, role in ((it, role) for it in server.peers for role in (PRIMARY, REPLICA)):
                (port, bus), shard = it.ports[2 * role :][:2], (it.index - role) % n
                me = "myself," * (it is server and role == own)
                place = f"{it.index:039x}{role} {it.host}:{port}@{bus} {me}"
                slots = f"{SLOTS * shard // n}-{SLOTS * (shard + 1) // n - 1}"
                end = (
                    f"master - 0 0 {shard} connected {slots}",
                    f"slave {shard:039x}0 0 0 {shard} connected",
                )
                nodes.insert(0, place + end[role])
            (server.folder / f"{own}.nodes").write_text("\n".join(nodes))
            port, bus = server.ports[2 * own :][:2]
            settings = (
                f"port {port}",
                f"cluster-port {bus}",
                'save ""',
                "cluster-enabled yes",
                f"cluster-config-file {own}.nodes",
                f"cluster-announce-ip {server.host}",
                f"cluster-node-timeout {self.node_timeout * 1000:.0f}",
            )
            self.write_config(server, f"{own}.conf", *settings, *self.replica_account)

    def command(self, server: Server) -> list[str]:
        return ["sh", "-c", START_PAIR]

    def ask_both(self, server: Server, text: bytes) -> Iterator[bytes]:
        """Send `text` to each of a server's two processes in turn, and yield its reply."""
        return (self.talk(server, text, port) for port in CLIENT_PORTS)

    def view(self, server: Server) -> View:
        told = [it.decode() for it in self.ask_both(server, b"EXISTS leader\r\nCLUSTER INFO\r\n")]
        # Only the primary of the key's shard accepts the query
        leads = [not it.startswith("-") for it in told]
        answer = told[leads.index(True) if any(leads) else 0]
        fields = dict(line.split(":") for line in answer.split("\r\n") if ":" in line)
        return View(any(leads), fields["cluster_state"] == "ok", int(fields["cluster_my_epoch"]))

    def is_ready(self, server: Server) -> bool:
        return all(b"connected" in it or b"master" in it for it in self.ask_both(server, ROLE))

    def write(self, server: Server, value: str) -> bool:
        replies = self.ask_both(server, f"SADD leader {value}\r\n".encode())
        return any(reply.startswith(b":1") for reply in replies)

    def read(self, server: Server) -> set[str]:
        replies = b"".join(self.ask_both(server, b"SMEMBERS leader\r\n"))
        return {*replies.decode().split("\r\n")}

    def hand_over(self, server: Server) -> None:
        """Trigger a manual failover to the replicas of `server`, and wait until it completes."""
        ours = [str(server.ports[port]).encode() for port in CLIENT_PORTS]
        for other in server.peers:
            for port in CLIENT_PORTS:
                role = self.talk(other, ROLE, port)
                if b"slave" in role and any(it in role for it in ours):
                    self.talk(other, b"CLUSTER FAILOVER\r\n", port)
        wait_until(lambda: not any(b"master" in role for role in self.ask_both(server, ROLE)), 10)
