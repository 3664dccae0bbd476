"""ZooKeeper: servers that elect a leader among themselves, and keep a tree of small files."""

from collections.abc import Mapping
from pathlib import Path
from typing import Any

from algorithms.parameter import milliseconds
from bench.services.model import Server, System, View, talk

JARS = "/usr/share/java"


class ZooKeeper(System):
    """Followers notice at once that a connection is closed, but wait five ticks for a leader that
    is silent.
    """

    name = "zookeeper"
    needs_quorum = True
    own_source = "`zoo.cfg`"
    serves_programs = True
    decides = "followers see the closed connection"
    programs = dict.fromkeys(
        ("java", f"{JARS}/zookeeper.jar"), "apt install zookeeper  # 42 MB, and Java 190 MB"
    )
    client = "kazoo.client"
    servers = 3
    alone = True
    wants = 3
    patience = 90  # for three JVMs to start on a busy machine
    tick: float = milliseconds(
        2000, 10, "length of a tick in ms; followers leave a leader that is silent for five ticks"
    )
    shortest: float = milliseconds(
        0, 0, "shortest session that clients may have, in ms (minSessionTimeout); 0: two ticks"
    )

    def __init__(self, parameters: Mapping[str, Any]) -> None:
        super().__init__(parameters)
        self.silence = 5 * self.tick / 1000

    def prepare(self, server: Server) -> None:
        addresses = (
            f"server.{it.index}={it.host}:{it.ports[1]}:{it.ports[2]}" for it in server.peers
        )
        settings = (
            f"tickTime={self.tick:.0f}",
            f"minSessionTimeout={self.shortest or 2 * self.tick:.0f}",
            "maxSessionTimeout=40000",  # as with the default tick; a short tick would lower it
            f"dataDir={server.folder}",
            f"clientPort={server.ports[0]}",
            f"clientPortAddress={server.bind_address}",
            *("initLimit=10", "syncLimit=5", "maxClientCnxns=0"),
            *("4lw.commands.whitelist=srvr,cons", "admin.enableServer=false", *addresses),
        )
        (server.folder / "zoo.cfg").write_text("\n".join(settings))
        (server.folder / "myid").write_text(str(server.index))

    def command(self, server: Server) -> list[str]:
        return [
            *("java", "-Xmx128m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Xshare:auto"),
            "-Dorg.slf4j.simpleLogger.showDateTime=true",
            "-Dorg.slf4j.simpleLogger.dateTimeFormat=HH:mm:ss.SSS",
            *("-cp", f"{JARS}/zookeeper.jar:{JARS}/slf4j-simple.jar"),
            *("org.apache.zookeeper.server.quorum.QuorumPeerMain", "zoo.cfg"),
        ]

    def view(self, server: Server) -> View:
        told = talk(server, b"srvr", hang_up=False).decode()
        fields = dict(line.split(": ", 1) for line in told.splitlines() if ": " in line)
        return View(fields["Mode"] in ("leader", "standalone"), True, int(fields["Zxid"], 16) >> 32)

    def forget(self, server: Server) -> bool:
        from kazoo.client import KazooClient  # optional: Java clients do not need it

        client = KazooClient(f"{server.admin}:{server.ports[0]}")
        client.start(timeout=5)
        try:
            for name in {*client.get_children("/")} - {"zookeeper"}:
                client.delete(f"/{name}", recursive=True)
        finally:
            client.stop()
            client.close()
        return True

    def version(self) -> str:
        return "zookeeper " + next(Path(JARS).glob("zookeeper-[0-9]*.jar")).stem.partition("-")[2]
