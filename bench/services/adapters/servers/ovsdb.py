"""ovsdb-server: the database of Open vSwitch and OVN, whose servers elect a leader with Raft."""

import json
import re
import socket

from bench.services.model import Server, System, View


class Ovsdb(System):
    """A follower stands for election 1 to 2 s after the last heartbeat."""

    name = "ovsdb"
    needs_quorum = True
    decides = "1 to 2 s, fixed"
    programs = {"ovsdb-server": "apt install openvswitch-switch  # 31 MB"}
    silence = 2.0  # the election timeout is 1 to 2 s

    def prepare(self, server: Server) -> None:
        schema = {"name": "main", "version": "1.0.0", "tables": {}}
        (server.folder / "schema").write_text(json.dumps(schema))

    def command(self, server: Server) -> list[str]:
        mine, first = (f"tcp:{it.host}:{it.ports[0]}" for it in (server, server.peers[0]))
        make = f"create-cluster db schema {mine}"
        if server.index:
            make = f"join-cluster db main {mine} {first}"
        run = "exec ovsdb-server --unixctl=$PWD/control db"
        return ["sh", "-c", f"[ -f db ] || ovsdb-tool {make} && {run}"]

    def view(self, server: Server) -> View:
        request = {"id": 0, "method": "cluster/status", "params": ["main"]}
        with socket.socket(socket.AF_UNIX) as control:
            control.settimeout(1)
            control.connect(str(server.folder / "control"))
            control.sendall(json.dumps(request).encode())
            answer = b""
            while not answer.endswith(b"}"):
                answer += control.recv(1 << 16) or b"}"  # a truncated reply fails to parse
        told = dict(re.findall(r"^(\w+): (\w+)", json.loads(answer)["result"], re.MULTILINE))
        return View(told["Role"] == "leader", told["Leader"] != "unknown", int(told["Term"]))
